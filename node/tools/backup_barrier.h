/* Finds the seq that a backup must reach to contain every acknowledged payment. */
#ifndef NODE_BACKUP_BARRIER_H
#define NODE_BACKUP_BARRIER_H

#include "node/config/config.h"

enum { BARRIER_REASON_BYTES = 512 };

/*
 * Asks the running node for a read barrier, which a quorum must confirm. On success, everything
 * that was acknowledged before the call is at or below *seq, and the node has applied it. Otherwise
 * `reason` says what failed and what to do.
 */
bool backup_barrier(const struct config *config, uint64_t *seq, char reason[BARRIER_REASON_BYTES]);

#endif
