/*
 * With --mandates an agent sends many of the clients' payments, while keys, mandates and rules come
 * and go. The oracle judges each by the model's recount, in the order of the canonical log.
 */
#ifndef TESTS_SIMULATION_AGENTS_H
#define TESTS_SIMULATION_AGENTS_H

#include "tests/simulation/answers.h"
#include "tests/support/model.h"

/* The only user: a reader of all accounts or, in every third seed, a wallet. A wallet has the role
 * pay and some permissions of `may`. It keeps its key. */
struct sender agents_sender(void);
/* The sender of a batch, a simulation or an account update: mostly the wallet, if there is one. */
struct sender agents_wallet(struct dice *dice);
/* Whether this run has the agent. Only then do clients use the fields of feature level 3. */
bool agents_hired(void);
/* Does the canonical log have the end of this key? */
bool agents_key_ended(const struct sender *sender);

/* The share of requests that agents_change should make now. */
uint32_t agents_change_percent(void);

/* Each fills in method and request. */
void agents_hire(struct operation *operation, struct dice *dice);
void agents_hire_wallet(struct operation *operation, struct dice *dice);
void agents_change(struct operation *operation, struct dice *dice);
/* A restoring rule on the total of each account. */
void agents_limit_all(struct operation *operation, uint64_t max);

/* A command of the log as it was asked for here; fails the run where it was not. */
struct model_command agents_command(const struct command *logged);

#endif
