/*
 * With --cards, clients also send what levels 5 and 6 add: expiring credit, forced payments and
 * captures, lowered holds, totals over several sources, and changes of limits.
 */
#ifndef TESTS_SIMULATION_CARDS_H
#define TESTS_SIMULATION_CARDS_H

#include "tests/simulation/answers.h"
#include "tests/support/model.h"

void cards_begin(void);
bool cards_begun(void);

/* Opens an expiring account, moves its expiry, or freezes it. */
void cards_change(struct operation *operation, struct dice *dice);
/* Writes the members after the id of a random payment, and tells the oracle to expect it. */
void cards_payment_write(struct dice *dice, struct buffer *out, uint64_t number);
/* Sometimes an expiring account, and otherwise `ordinary`. */
int cards_account(struct dice *dice, int ordinary);

/* Whether a node's clock may be past an expiry that this ledger time is not. */
bool cards_expire_after(int64_t time_ns);
/* Whether the log has every expiry that is due by the leader's clock. */
bool cards_settled(void);

#endif
