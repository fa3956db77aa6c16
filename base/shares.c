/* Counters by client. A race can leave `top` on a smaller holder until the largest acts again. */
#include "base/shares.h"

#include "base/check.h"

static_assert(SHARE_SLOTS <= UINT16_MAX, "a slot fits struct client_share");

/* A flag in `top`: the largest holder has given everything back since the last search. */
enum { TOP_OUTDATED = UINT16_MAX + 1 };

uint16_t share_slot_of_user(uint64_t number)
{
    return (uint16_t)(number % USER_SHARES);
}

/* Users are numbered upwards, so groups take their slots from the other end. */
uint16_t share_slot_of_delegates(uint64_t parent)
{
    return (uint16_t)(USER_SHARES - 1 - parent % USER_SHARES);
}

uint16_t share_slot_of_connection(uint32_t number)
{
    return (uint16_t)(USER_SHARES + number % CONNECTION_SHARES);
}

uint32_t shares_held(const struct shares *shares, uint16_t slot)
{
    assert(slot < SHARE_SLOTS);
    return atomic_load(&shares->held[slot]);
}

/* Returns the largest holding. */
static uint32_t top_update(struct shares *shares, uint16_t slot, uint32_t held)
{
    const uint32_t top = atomic_load(&shares->top);
    if ((uint16_t)top == slot) {
        return held;
    }
    const uint32_t most = atomic_load(&shares->held[(uint16_t)top]);
    if (held <= most) {
        return most;
    }
    atomic_store(&shares->top, slot | (top & TOP_OUTDATED));
    return held;
}

/* Returns the largest holding. It reads every slot, so it runs only before a client gives way. */
static uint32_t top_search(struct shares *shares)
{
    uint32_t top = 0;
    uint32_t most = 0;
    for (uint32_t slot = 0; slot < SHARE_SLOTS; slot++) {
        const uint32_t held = atomic_load(&shares->held[slot]);
        if (held > most) {
            top = slot;
            most = held;
        }
    }
    atomic_store(&shares->top, top);
    return most;
}

void shares_take(struct shares *shares, uint16_t slot, uint32_t amount)
{
    assert(slot < SHARE_SLOTS);
    (void)top_update(shares, slot, atomic_fetch_add(&shares->held[slot], amount) + amount);
}

void shares_give_back(struct shares *shares, uint16_t slot, uint32_t amount)
{
    assert(slot < SHARE_SLOTS);
    const uint32_t before = atomic_fetch_sub(&shares->held[slot], amount);
    assert(before >= amount);
    if (amount > 0 && before == amount && atomic_load(&shares->top) == slot) {
        atomic_fetch_or(&shares->top, TOP_OUTDATED);
    }
}

bool shares_is_known_minor(struct shares *shares, uint16_t slot, uint32_t wanted)
{
    const uint32_t held = shares_held(shares, slot);
    return 2 * (uint64_t)held + wanted < top_update(shares, slot, held);
}

bool shares_is_minor(struct shares *shares, uint16_t slot, uint32_t wanted)
{
    return shares_is_known_minor(shares, slot, wanted) ||
           ((atomic_load(&shares->top) & TOP_OUTDATED) != 0 &&
            2 * (uint64_t)shares_held(shares, slot) + wanted < top_search(shares));
}
