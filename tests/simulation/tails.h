/* What a power cut does to the end of a Raft log: a visible tear, or acknowledged writes lost. */
#ifndef TESTS_SIMULATION_TAILS_H
#define TESTS_SIMULATION_TAILS_H

#include "tests/simulation/process.h"

/* Leaves the marker file that a start leaves when it finds a torn tail. */
void tails_tear(const struct process *process);

/* From now on, one node at a time may lose acknowledged writes (--lost-tails). */
void tails_begin(void);
bool tails_begun(void);
/* After a power cut: perhaps drops the last entries of this node's log. */
void tails_drop(struct process *process, struct dice *dice);
/* Whether a node has lost writes and is not repaired yet. */
bool tails_are_lost(void);

#endif
