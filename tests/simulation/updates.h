/* The account updates of simulated clients. */
#ifndef TESTS_SIMULATION_UPDATES_H
#define TESTS_SIMULATION_UPDATES_H

#include "ledger/model/command.h"
#include "tests/simulation/world.h"
#include "tests/support/model.h"

/* Writes the params of a random account.update. `number` selects its metadata. */
void updates_write(struct dice *dice, struct buffer *out, uint64_t number);

/* Fills in what the model needs of an update from the log, except for its account. */
void updates_take(const struct account_update *from, struct model_command *command);

#endif
