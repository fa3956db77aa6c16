/* The largest remainder method. */
#include "ledger/rules/divide.h"

#include "base/check.h"

/* total * weight / sum by long multiplication, since the product may need 230 bits. */
static u128 share_of(u128 total, u128 weight, u128 sum, u128 *remainder)
{
    u128 share = 0;
    u128 rest = 0;
    for (u128 bit = AMOUNT_LIMIT / 2; bit != 0; bit /= 2) {
        share *= 2;
        rest = 2 * rest + ((weight & bit) != 0 ? total : 0);
        for (; rest >= sum; rest -= sum) { /* at most twice */
            share++;
        }
    }
    *remainder = rest;
    return share;
}

void divide_total(u128 total, const u128 *weights, uint32_t count, u128 *shares)
{
    u128 remainders[LEGS_MAX] = {0};
    u128 sum = 0;
    assert(count <= LEGS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        assert(weights[i] < AMOUNT_LIMIT);
        sum += weights[i];
    }
    assert(total > 0 && total <= sum);
    u128 lacking = total;
    for (uint32_t i = 0; i < count; i++) {
        shares[i] = share_of(total, weights[i], sum, &remainders[i]);
        lacking -= shares[i];
    }
    for (; lacking > 0; lacking--) {
        uint32_t largest = 0;
        for (uint32_t i = 1; i < count; i++) {
            largest = remainders[i] > remainders[largest] ? i : largest;
        }
        assert(remainders[largest] > 0);
        shares[largest]++;
        remainders[largest] = 0;
    }
}
