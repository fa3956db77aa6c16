/* Decides which totals can be divided, and how. */
#include "ledger/rules/cards/total.h"

#include "base/mutant.h"
#include "ledger/model/level.h"
#include "ledger/rules/credit/spending.h"
#include "ledger/rules/divide.h"

/* Do all legs have the same debit account (side 0), or the same credit account (side 1)? */
static bool legs_share(const struct payment *payment, uint32_t side)
{
    bool same = true;
    for (uint32_t i = 1; same && i < payment->legs_count; i++) {
        same = payment_side(payment, 2 * i + side)->number == payment_side(payment, side)->number;
    }
    return same;
}

bool total_is_divisible(const struct view *view, const struct payment *payment,
                        const struct payment *first)
{
    bool is = payment->short_form && first->legs_count > 1 &&
              (payment->kind != KIND_RAISE || first->use_expiring) &&
              view_level(view) >= LEVEL_PAYMENT_EXTRAS;
    for (uint32_t i = 0; is && i < first->legs_count; i++) {
        is = first->legs[i].amount < AMOUNT_LIMIT;
    }
    /* An account in common gives the legs a currency in common. */
    return is &&
           (legs_share(first, 0) || (view_level(view) >= LEVEL_CARDS && legs_share(first, 1)));
}

static void divide_in_order(u128 total, const u128 *left, uint32_t count, bool reverse,
                            u128 *shares)
{
    for (uint32_t k = 0; k < count; k++) {
        const uint32_t i = reverse ? count - 1 - k : k;
        shares[i] = left[i] < total ? left[i] : total;
        total -= shares[i];
    }
}

u128 total_divide(struct view *view, const struct payment *payment, const struct payment *first,
                  const u128 left[LEGS_MAX], int64_t time_ns, u128 shares[LEGS_MAX])
{
    const uint32_t count = first->legs_count;
    const u128 total = payment->total;
    u128 sum = 0;
    for (uint32_t i = 0; i < count; i++) {
        sum += left[i];
        shares[i] = i == 0 ? total : 0;
    }
    if (total > sum && first->use_expiring &&
        (payment->kind == KIND_RAISE || payment_is_forced_capture(payment))) {
        memcpy(shares, left, count * sizeof(*shares));
        spending_add(view, first, time_ns, total - sum, shares);
        return total;
    }
    if (total <= sum && legs_share(first, 0)) {
        divide_total(total, left, count, shares);
    } else if (total <= sum) {
        divide_in_order(total, left, count,
                        payment->kind != KIND_CAPTURE && !MUTANT("total-returns-in-order"), shares);
    }
    return sum;
}
