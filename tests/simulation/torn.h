/* Torn tails of the Raft log, and the operator who deals with them. */
#ifndef TESTS_SIMULATION_TORN_H
#define TESTS_SIMULATION_TORN_H

#include "tests/simulation/process.h"

/* Leaves the marker file that a start leaves when it finds a torn tail. */
void torn_mark(const struct process *process);
/* Deletes the marker of each node that reports waiting for a node that will not come. */
void torn_relieve(void);

#endif
