/*
 * confirm_results: a response to a write waits until a quorum has applied the write with the same
 * digest, and has not disputed its checks (ledger/engine/check.c). The node that made the response
 * must be in that quorum. Events wait for such a quorum too. Without the setting, these functions
 * hold nothing back.
 */
#ifndef NODE_CONFIRM_H
#define NODE_CONFIRM_H

#include "node/state/internal.h"

enum status MUST_CHECK confirm_open(struct node *node);
void confirm_close(struct node *node);

/* A client's write was admitted. Any thread. */
void confirm_begin(struct node *node, struct job *job);
/* Takes the job, whose outcomes came from node `source`, and responds once they are confirmed. */
void confirm_answer(struct node *node, struct job *job, uint32_t source);

/* This node has applied an entry. */
void confirm_on_entry(struct node *node, const struct position *position, bool disputed);
/* Sends the peer this node's newest report, unless it has it. Before each answer to that peer. */
void confirm_tell(struct node *node, uint32_t peer);
/* Before the links are flushed: adds what cannot wait, and what has company. */
void confirm_flush(struct node *node);
void confirm_on_applied(struct node *node, uint32_t peer, const struct link_applied *applied);
/* A peer without the setting confirms through its status messages. */
void confirm_on_status(struct node *node, uint32_t peer, const struct link_status *status);
/* Releases the events up to this seq. It stands in for reports after a start, and far behind. */
void confirm_on_agreed(struct node *node, uint64_t seq);
/* The peer may restart with another ledger, which would not confirm the responses that it made. */
void confirm_link_down(struct node *node, uint32_t peer);
/* Responds `unknown` to the jobs whose deadline has passed. */
void confirm_tick(struct node *node, uint64_t now_ns);

/* Whether a quorum disputes a response that this node made as leader of the present term. */
bool confirm_leader_disputed(const struct node *node);

#endif
