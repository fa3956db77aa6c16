/* Routing of requests: execute here, wait for a read barrier, or forward to the leader. */
#ifndef NODE_REQUEST_H
#define NODE_REQUEST_H

#include "node/apply/pipeline.h"
#include "node/state/internal.h"

/* ---- submit.c */
void submit_open(struct node *node);
/* Moves the jobs that still wait here to `jobs`, when the node stops. */
void submit_drain(struct node *node, struct list *jobs);
/* The link to the leader broke: for FAILOVER_WAIT_MS, requests wait for a leader. */
void submit_leader_lost(struct node *node);
/* The leader of this term reports that it is a follower: it has restarted or stepped down. */
bool submit_leader_resigned(struct node *node);
enum status node_submit(void *data, struct call *call);
/* True while requests to execute are refused. Any thread; its data is the node. */
bool node_busy(void *data);
/* True if this client's write would be admitted even so. Any thread. */
bool node_spares(void *data, struct client_share share, uint32_t cost);
bool node_doubted(void *data);
/* Routes jobs that came in through the inbox. */
void node_inbox(struct node *node);
/* Keeps, forwards or refuses a job, whoever it came from. Takes ownership. */
void node_route(struct node *node, struct job *job);
/* A barrier is done: its reads go on to the ledger; with a code other than OK they are refused. */
void node_barrier_done(struct node *node, struct job *barrier, enum code code);
/* Issues a barrier for the waiting reads, if the pipeline of barriers has room. */
void node_barrier_issue(struct node *node);
/* The time until node_barrier_issue has work; PIPELINE_FULL if time alone does not bring any. */
uint64_t node_barrier_wait_ns(const struct node *node);

/* ---- forward.c */
enum status MUST_CHECK forward_open(struct node *node);
void forward_close(struct node *node);
void forward_send(struct node *node, struct job *job, uint32_t peer);
/* The link to a peer broke: what it took is unknown, the rest surely not executed. */
void forward_link_down(struct node *node, uint32_t peer);
/* Each STATUS_PERIOD_MS: a leader that was cut off answers no more. Once another one leads, what
 * the former one was asked is unknown, and need not wait for its deadline. */
void forward_look(struct node *node, uint64_t now_ns);
void forward_on_share(struct node *node, uint32_t peer, const struct link_item *item);
void forward_on_request(struct node *node, uint32_t peer, const struct link_item *item);
/* The same of a node that is no member: nothing is done. */
void forward_on_stranger(struct node *node, uint32_t peer, const struct link_item *item);
void forward_on_answer(struct node *node, uint32_t peer, const struct link_item *item);
/* The answer of a job of another node; frees the job. */
void forward_answer(struct node *node, struct job *job, enum code code);
void forward_tick(struct node *node, uint64_t now_ns);
/* Queues an item for a peer; sent by forward_flush at the end of the loop's round. Lost where the
 * link is down, or as full as what waits here. */
void peer_item(struct node *node, uint32_t peer, const struct link_item *item);
void forward_flush(struct node *node);

#endif
