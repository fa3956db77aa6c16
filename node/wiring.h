/* Connects the parts of a node with each other and with its configuration. */
#ifndef NODE_WIRING_H
#define NODE_WIRING_H

#include "node/state/internal.h"

/* ---- wiring.c */
/* The lists, peers, queues and module states of a zeroed struct node. */
enum status MUST_CHECK node_prepare(struct node *node, const struct config *config,
                                    const struct clock *clock, queue_wake wake);
/* Frees what node_prepare allocated, once no thread uses the node. */
void node_release(struct node *node);
/* Events and calls, while all parts are open. */
void node_work(struct node *node);
/* Before the loop sleeps: what was queued for peers goes out in one write each. */
void node_flush(struct node *node);
/* Each TICK_MS, while all parts are open. */
void node_tick(struct node *node, uint64_t now_ns);
/* What consensus calls; its data is the node. */
struct consensus_callbacks node_consensus_callbacks(void);
/* This node lost a state that raft wants it to have: notes that durably and restarts. */
bool node_on_restore(void *data, const struct consensus_manifest *manifest);

/* ---- reload.c */
/* Reads configuration and certificates again, as far as a running node can take them. False: it
 * took nothing. */
bool node_reload(struct node *node);

/* ---- node.c */
/* What consensus is opened with; texts are borrowed from the configuration. */
void node_consensus_options(struct node *node, const struct config *config,
                            struct consensus_peer *peers, struct consensus_options *options);

#endif
