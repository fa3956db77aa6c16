/*
 * Idempotency: is a request the same as the one that was recorded under its id, or account, or
 * code?
 *
 * The short form and one leg are the same. Accounts are compared by number where the record has
 * one, else by the text that was not found then. Leaving `currency` out is the same as giving the
 * accounts' own; where they had none in common (one was not found, or they differ) a currency on
 * one side only is not compared. Metadata is compared by value (base/text/json_same.h), and {} is
 * none. valid_until is not compared: it says when a payment may run, not what it is, and the first
 * one stands. Any other field on one side only differs.
 * Conditions always differ for another sender that cannot see their accounts.
 *
 * The first difference is named, in the order of the command's fields; of legs first their number,
 * then per leg debit, credit, amount, currency.
 */
#ifndef LEDGER_COMPARE_H
#define LEDGER_COMPARE_H

#include "ledger/model/command.h"
#include "ledger/model/extras.h"
#include "ledger/model/state.h"

/* The first field that differs; FIELD_NONE: they are the same. */
struct difference {
    enum field field;
    uint32_t leg;
};

/* request: resolved on the same view, currencies as given; seen: with the numbers of its time. */
struct difference compare_command(struct view *view, const struct command *request,
                                  const struct command *seen);

/*
 * Omits from a request to create a user, mandate or rule each default that it states and that the
 * existing record has omitted. Returns whether the request has changed.
 */
bool compare_defaults_omit(struct view *view, struct command *request);

static inline bool payment_is_recovered(const struct payment *payment)
{
    return payment->has_valid_until && pinned_flags(payment->valid_until_ns) != 0;
}

/* Takes out of a recovered payment what the recovery has stated, which a retry need not repeat. */
void compare_unpin(const struct payment *request, struct payment *seen);

#endif
