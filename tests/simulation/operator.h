/* The operator, who does nothing but run `payledgerd proceed` where a node names that command. */
#ifndef TESTS_SIMULATION_OPERATOR_H
#define TESTS_SIMULATION_OPERATOR_H

#include "tests/simulation/process.h"

/* Often, once the faults have ended. Ends only the waits that the fault model allows. */
void operator_look(void);

/*
 * Runs until a new payment is applied without this node, or a node names a wait whose end would
 * lose a payment. Ends any other wait with `proceed`. False if neither happens in time.
 */
bool operator_sees_through(const struct process *away, uint64_t limit_s);

#endif
