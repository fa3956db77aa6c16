/*
 * A pay user works on long holds beyond its budget, beside a second client's small payments, while
 * leaders die or are cut off. The scenario has clients of its own, and the usual oracle.
 */
#ifndef TESTS_SIMULATION_LONG_HOLDS_H
#define TESTS_SIMULATION_LONG_HOLDS_H

#include "tests/simulation/world.h"

/* Odd seeds run with confirm_results. */
void long_holds_run(struct dice *dice);
bool long_holds_begun(void);
/* A node answered (one JSON text). */
void long_holds_receive(const char *text);

#endif
