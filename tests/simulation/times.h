/*
 * What the machines' clocks do wrong, and what log time must be nevertheless: later with each
 * entry, and never ahead of the true time while a majority of the clocks is right.
 */
#ifndef TESTS_SIMULATION_TIMES_H
#define TESTS_SIMULATION_TIMES_H

#include "ledger/model/entry.h"
#include "tests/simulation/process.h"

/* Draws whether the wrong clocks of this run stay in a minority. */
void times_begin(void);

/* A clock is set to some wrong time, or to the right one, or its machine sleeps. */
void times_disturb(struct process *process, struct dice *dice);
/* False if this run keeps wrong clocks in a minority, and removing these two could end that. */
bool times_allow_shrink(const struct process *one, const struct process *other);
/* All clocks are right again. */
void times_end(void);

/* A committed entry, in the order of the log. */
void times_look(const struct entry_header *header);
/* From now on log time must also be at most so far behind the true one; 0: no more. */
void times_expect(uint64_t behind_ns);
/* The leader's clock is right, or it need not be: a majority of the clocks was wrong. */
bool times_settled(void);

#endif
