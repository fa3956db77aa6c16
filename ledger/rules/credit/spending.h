/*
 * Payments that touch expiring accounts. With `use_expiring` the leader divides the amount over
 * the credit of the debit account and, in the last leg, that account itself. Every node divides it
 * again. Any other leg with an expiring account names it directly, which needs `expire`.
 */
#ifndef LEDGER_CREDIT_SPENDING_H
#define LEDGER_CREDIT_SPENDING_H

#include "ledger/model/commands.h"

/* Fills in the legs of a new payment or hold with use_expiring. Without credit it keeps one leg. */
void spending_resolve(struct view *view, struct payment *payment, int64_t time_ns);
/* Are its legs those that spending_resolve gives on this view? */
bool spending_is_resolved(struct view *view, const struct payment *payment, int64_t time_ns);
/* Adds `amount` to the shares of a hold's legs: the room of each in turn, then the last leg. */
void spending_add(struct view *view, const struct payment *hold, int64_t time_ns, u128 amount,
                  u128 shares[LEGS_MAX]);
/* Sets payment->examined for whatever has use_expiring and legs. */
void spending_cost_note(struct view *view, struct payment *payment, int64_t time_ns);

/*
 * Checks on a plan whose accounts are loaded. False: the decision has the refusal.
 * spending_accounts_open refuses new amounts for a closed main account and for expired accounts.
 * spending_none_frozen replaces the check of freezes, unless the payment is a refund.
 */
bool spending_accounts_open(const struct payment *payment, const struct plan *plan,
                            struct decision *decision);
bool spending_none_frozen(const struct payment *payment, const struct plan *plan,
                          struct decision *decision);

/* After hold_add_up: does the plan newly hold money that an expiring account does not have? */
bool spending_holds_too_much(const struct plan *plan);

/* Makes the refusal of a payment whose total was divided that of one leg, as it was sent. */
void spending_refusal_merge(const struct payment *payment, struct decision *decision);

/* Before the plan's accounts are written: keeps table `expiries` in step with their balances. */
void spending_effect(struct view *view, const struct payment *payment, struct plan *plan,
                     const struct decision *decision);
/* After they are written: notes in the decision what credit the main account has left. */
void spending_note_credit(struct view *view, const struct payment *payment,
                          struct decision *decision);

#endif
