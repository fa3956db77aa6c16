/* What simulated clients ask to be paid. */
#ifndef TESTS_SIMULATION_PAYMENTS_H
#define TESTS_SIMULATION_PAYMENTS_H

#include "ledger/model/command.h"
#include "tests/simulation/world.h"

enum {
    SETTLEMENT = 0, /* the account that may be overdrawn without limit */
    MISSING = 30    /* an account that nobody opens */
};

/* Writes the params of a random payment with this number, and tells the oracle to expect it. */
void payments_write(struct dice *dice, struct buffer *out, uint64_t number);

/* What payments_write wrote, as the gateway reads it. It has no amounts of the leader's yet, and is
 * never freed. */
const struct payment *payments_read(struct text json);

#endif
