/* What must hold of every node whatever the log says: one leader a term, and no alarm of its own.
 */
#ifndef TESTS_SIMULATION_HEALTH_H
#define TESTS_SIMULATION_HEALTH_H

#include "tests/simulation/oracle.h"

/* Counts terms and elections in *figures. */
void health_watch(struct process *process, struct oracle_figures *figures);

#endif
