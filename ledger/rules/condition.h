/*
 * Conditions: tests of a payment's accounts that must pass for it to be accepted. A refusal gives
 * the index of the condition in decision->leg.
 */
#ifndef LEDGER_CONDITION_H
#define LEDGER_CONDITION_H

#include "ledger/model/commands.h"

/* Whether the payer sees every account that has a condition. Else it could probe a balance. */
bool conditions_seen(struct view *view, const struct user *payer, const struct payment *payment,
                     struct decision *decision);

/* Tests the plan's copies of the accounts, to which the payment has been applied. */
bool conditions_met(const struct payment *payment, const struct plan *plan,
                    struct decision *decision);

#endif
