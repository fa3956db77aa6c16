/*
 * Jobs that wait until the ledger has reached their min_seq. Clients choose it, so that any number
 * may wait for a distant one: each stands in the place of its seq, modulo SEQ_WAIT_PLACES, and is
 * looked at once for as many commands, not at every step of the ledger.
 */
#ifndef NODE_SEQ_WAIT_H
#define NODE_SEQ_WAIT_H

#include "node/apply/job.h"

struct seq_wait {
    uint64_t seq; /* reached */
    struct list places[SEQ_WAIT_PLACES];
};

void seq_wait_init(struct seq_wait *wait, uint64_t seq);

/* By job->node. One whose seq is reached already goes to the end of `ready`. */
void seq_wait_add(struct seq_wait *wait, struct job *job, struct list *ready);

/* The ledger has come to seq: who waited for no more goes to the end of `ready`. */
void seq_wait_reach(struct seq_wait *wait, uint64_t seq, struct list *ready);

#endif
