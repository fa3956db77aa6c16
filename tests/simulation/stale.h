/*
 * Lost writes in a ledger (--stale-rows). One node at a time gets back an older version of one row
 * or one page of any table. No other node may be harmed, and no response to a write and no event
 * may be wrong. Only that node's own reads may be.
 */
#ifndef TESTS_SIMULATION_STALE_H
#define TESTS_SIMULATION_STALE_H

#include "tests/simulation/process.h"

/* Before the nodes start. */
void stale_begin(const char *root);
bool stale_begun(void);
/* Only leaders get stale rows, no node is absent, and no scrub precedes the outvoting. */
void stale_aim_at_leaders(void);
/* Injects no more rows, and runs until the last one is repaired. */
void stale_end(void);
/* For scenarios: the running node finds its ledger corrupt. */
void stale_find(struct process *process);

/* Whether this node's ledger may be wrong now. */
bool stale_is(const struct process *process);
/* Whether it may still have a stale row that neither a scrub nor a result has shown. */
bool stale_was(const struct process *process);
/* Whether a running node has decided an entry wrongly. */
bool stale_has_diverged(void);

/* After each step of a node's ledger thread. */
void stale_step(struct process *process);
/* Scrubs the ledger of a starting node. Returns what is corrupt, or NULL. */
const char *stale_check(const struct process *process);

/* Applies a new entry to a ledger that has no faults, which says what is void. */
void stale_apply(uint64_t index, const uint8_t *bytes, size_t size);
bool stale_is_void(uint64_t seq);
/* Whether that ledger aborted the item at seq with its batch, and so did not judge it. */
bool stale_is_aborted(uint64_t seq);

#endif
