/*
 * Readers of the past get half a core where there is one to spare. Where payments wait for
 * processors they get short turns and long rests: whoever is far behind has waited long already.
 */
#include "gateway/events/feed_pace.h"

#include "base/check.h"
#include "base/limits.h"

#define TAKEN UINT64_MAX

static bool is_scarce(const struct feed_pace *pace)
{
    return pace->begin_ns < pace->scarce_ns;
}

bool feed_pace_take(struct feed_pace *pace, uint64_t now_ns)
{
    uint64_t free_ns = atomic_load(&pace->free_ns);
    if (now_ns < free_ns || !atomic_compare_exchange_strong(&pace->free_ns, &free_ns, TAKEN)) {
        return false;
    }
    pace->begin_ns = now_ns;
    return true;
}

uint64_t feed_pace_end_ns(struct feed_pace *pace, bool scarce)
{
    assert(atomic_load(&pace->free_ns) == TAKEN);
    if (scarce) {
        pace->scarce_ns = pace->begin_ns + FEED_SCARCE_MS * UINT64_C(1000000);
    }
    return pace->begin_ns + (is_scarce(pace) ? FEED_SCARCE_TURN_US : FEED_TURN_US) * UINT64_C(1000);
}

void feed_pace_rest(struct feed_pace *pace, uint64_t now_ns)
{
    assert(atomic_load(&pace->free_ns) == TAKEN && now_ns >= pace->begin_ns);
    const uint64_t rest_ns_max = FEED_SCARCE_MS * UINT64_C(1000000); /* a process may be stopped */
    const uint64_t rest_ns = (now_ns - pace->begin_ns) * (is_scarce(pace) ? FEED_SCARCE_RESTS : 1);
    atomic_store(&pace->free_ns, now_ns + (rest_ns < rest_ns_max ? rest_ns : rest_ns_max));
}
