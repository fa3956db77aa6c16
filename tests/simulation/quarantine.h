/*
 * A node that may not vote with its log. It asks its peers, and rejoins or resumes, with the
 * product's code. Only the connection and the cutting of the virtual log are simulated.
 */
#ifndef TESTS_SIMULATION_QUARANTINE_H
#define TESTS_SIMULATION_QUARANTINE_H

#include "tests/simulation/process.h"

/* In the process, at the end of its start. */
void quarantine_begin(struct process *process);

#endif
