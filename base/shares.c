/* Counters by client. A race can leave `top` on a smaller holder until the largest acts again. */
#include "base/shares.h"

#include "base/check.h"

static_assert(SHARE_SLOTS <= UINT16_MAX, "a slot fits struct client_share");

uint16_t share_slot_of_user(uint64_t number)
{
    return (uint16_t)(number % USER_SHARES);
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
    if (top == slot) {
        return held;
    }
    const uint32_t most = atomic_load(&shares->held[top]);
    if (held <= most) {
        return most;
    }
    atomic_store(&shares->top, slot);
    return held;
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
}

bool shares_is_minor(struct shares *shares, uint16_t slot, uint32_t wanted)
{
    const uint32_t held = shares_held(shares, slot);
    return 2 * (uint64_t)held + wanted < top_update(shares, slot, held);
}
