/* Divides the one amount of a capture, refund, lowering or raise over the legs of its original. */
#ifndef LEDGER_TOTAL_H
#define LEDGER_TOTAL_H

#include "ledger/model/state.h"

/* Whether the payment was sent with one amount that can stand for the several legs of `first`. */
bool total_is_divisible(const struct view *view, const struct payment *payment,
                        const struct payment *first);

/*
 * Divides payment->total, given what is left of each leg. Legs with one debit account share it in
 * proportion. Otherwise a capture takes in leg order, and the others return in reverse order.
 * Returns how much can be divided. A total above that goes to the first leg, and is to be refused.
 */
u128 total_divide(struct view *view, const struct payment *payment, const struct payment *first,
                  const u128 left[LEGS_MAX], int64_t time_ns, u128 shares[LEGS_MAX]);

#endif
