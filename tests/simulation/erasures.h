/*
 * With --erasures, half of the payments have metadata, clients erase some of it, and nodes take
 * timed snapshots. Recent records are erased most often, so that erasures meet updates, approvals
 * and state transfers that are under way.
 */
#ifndef TESTS_SIMULATION_ERASURES_H
#define TESTS_SIMULATION_ERASURES_H

#include "ledger/model/entry.h"
#include "tests/simulation/process.h"

/* Before the nodes start. Restores are made in `root`. */
void erasures_begin(const char *root);
bool erasures_begun(void);

/* An erasure of a record that is in the log. False: none is wanted now, or there is no record. */
bool erasures_draw(struct dice *dice, struct metadata_erase *erase);
void erasures_params_write(struct buffer *out, const struct metadata_erase *erase);

/* A command of the canonical log. Fails the run if it copies a text that was erased before. */
void erasures_logged(const struct command *command, uint64_t seq,
                     const struct entry_header *header);
/* A node's record. The first one of each seq stands for a backup from before its erasure. */
void erasures_seen(uint64_t seq, struct text record);

/* On a settled cluster: each node has erased exactly what the log says, and so has each restore. */
void erasures_end(void);

#endif
