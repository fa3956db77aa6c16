/*
 * Decides whether a user is within his rate. Each request costs him 1 / rate seconds, and one
 * number says until when he has spent them. That may lie RATE_BURST_S ahead, and no further.
 */
#include "gateway/session/rate.h"

#include "base/check.h"
#include "base/limits.h"

static const uint64_t SECOND_NS = 1000000000;
static const uint64_t BYTES_BIT = UINT64_C(1) << 63; /* in no user's number */

void rates_init(struct rates *rates)
{
    const int result = pthread_mutex_init(&rates->lock, NULL);
    assert(result == 0);
    map_init(&rates->users, sizeof(uint64_t), sizeof(uint64_t), RATE_USERS_MAX);
    rates->now_ns = 0;
}

void rates_deinit(struct rates *rates)
{
    map_deinit(&rates->users);
    (void)pthread_mutex_destroy(&rates->lock);
}

static bool spend(struct rates *rates, uint64_t user, uint64_t cost_ns)
{
    const uint64_t now_ns = rates->now_ns;
    const uint64_t second = now_ns / SECOND_NS;
    if (second > RATE_BURST_S) {
        map_release(&rates->users, second - RATE_BURST_S - 1); /* they owe nothing */
    }
    uint64_t *spent_ns = map_put(&rates->users, &user, sizeof user, second);
    if (spent_ns == NULL) {
        return false;
    }
    const uint64_t until_ns = (*spent_ns > now_ns ? *spent_ns : now_ns) + cost_ns;
    if (until_ns > now_ns + RATE_BURST_S * SECOND_NS) {
        return false;
    }
    *spent_ns = until_ns;
    return true;
}

bool rates_take(struct rates *rates, uint64_t user, uint64_t rate, uint32_t count, uint64_t now_ns)
{
    assert(user != 0 && rate > 0 && count > 0);
    (void)pthread_mutex_lock(&rates->lock);
    rates->now_ns = now_ns > rates->now_ns ? now_ns : rates->now_ns;
    const bool taken = spend(rates, user, count * SECOND_NS / rate);
    (void)pthread_mutex_unlock(&rates->lock);
    return taken;
}

bool rates_take_bytes(struct rates *rates, uint64_t user, uint64_t rate, size_t size,
                      uint64_t now_ns)
{
    assert((user & BYTES_BIT) == 0 && size <= MESSAGE_BYTES_MAX);
    const uint64_t count = size / RATE_REQUEST_BYTES;
    const uint64_t counted = count / RATE_BURST_S < rate ? count : rate * RATE_BURST_S;
    return count == 0 || rates_take(rates, user | BYTES_BIT, rate, (uint32_t)counted, now_ns);
}
