/* The operator, who does nothing but run `payledgerd proceed` where the fault model allows a wait.
 */
#ifndef TESTS_SIMULATION_OPERATOR_H
#define TESTS_SIMULATION_OPERATOR_H

/* Often, once the faults have ended. */
void operator_look(void);

#endif
