/*
 * Disks that are lost for good: the node joins anew, in a new life, and a leader takes it in. One
 * at a time, as with real disks: the next one goes when all nodes vote again. Two nodes may
 * be removed instead, and added later with new disks.
 */
#ifndef TESTS_SIMULATION_JOINS_H
#define TESTS_SIMULATION_JOINS_H

#include "tests/simulation/process.h"

/* From now on, with chance of its own; until joins_end. */
void joins_begin(uint64_t seed);
void joins_end(void);

/* Do all nodes vote, in their present lives? */
bool joins_are_done(void);
uint64_t joins_count(void);
/* So many disks must have what is acknowledged. */
uint32_t joins_majority(void);
/* Was the node told to go? */
bool joins_removed(const struct process *process);

/* The process ends, and starts on an empty disk as `payledgerd join` makes it. */
void joins_replace(struct process *process);

/* The same, but the old disk goes into a further machine, which is apart and down. */
struct process *joins_replace_machine(struct process *process);

/* The leader is asked to remove these two, and afterwards to add them with new disks. */
void joins_two_go(const struct process *one, const struct process *other);
/* While this is set, the two are not added again. */
void joins_stay_shrunk(bool stays);

/* The running process has become another incarnation, with the ledger that it has. */
void joins_renew(struct process *process);

#endif
