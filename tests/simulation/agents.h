/*
 * With --mandates an agent sends many of the clients' payments, while mandates and rules come and
 * go. The oracle judges each by the model's recount, in the order of the canonical log.
 */
#ifndef TESTS_SIMULATION_AGENTS_H
#define TESTS_SIMULATION_AGENTS_H

#include "tests/simulation/answers.h"
#include "tests/support/model.h"

/* The only user: a reader of all accounts. */
#define AGENT ((struct sender){.user = 1, .key = 1})

/* Each fills in method and request. */
void agents_hire(struct operation *operation);
void agents_change(struct operation *operation, struct dice *dice);

/* A command of the log as it was asked for here; fails the run where it was not. */
struct model_command agents_command(const struct command *logged);

#endif
