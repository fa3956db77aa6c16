/*
 * Raft's ReadIndex: the leader passes a read barrier without a log entry, once a quorum has
 * confirmed its term (docs/internals/reads.md). Whatever goes wrong, the barrier is logged instead.
 */
#ifndef NODE_READ_INDEX_H
#define NODE_READ_INDEX_H

#include "node/state/internal.h"

void read_index_open(struct node *node);
/* Moves the barriers that wait for confirmations to `jobs`, when the node stops. */
void read_index_drain(struct node *node, struct list *jobs);

/* This node's identity and its term at this moment. Zero if it may not confirm. */
struct term_confirmation read_index_confirmation(const struct node *node);

/* Takes a barrier during an epoch. False: the caller keeps it, and it must be logged. */
bool read_index_take(struct node *node, struct job *barrier);
void read_index_on_ask(struct node *node, uint32_t peer, const struct link_item *item);
void read_index_on_tell(struct node *node, uint32_t peer, const struct link_item *item);
/* Logs the barriers that have waited too long, or whose epoch or members have changed. */
void read_index_tick(struct node *node, uint64_t now_ns);

#endif
