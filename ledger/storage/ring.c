/* An array that begins anew at its end: a number is its place. */
#include "ledger/storage/ring.h"

#include "base/check.h"

#include <stdlib.h>

enum { RING_SLOTS_MIN = 64 };

struct ring_slot {
    struct text text;
    uint64_t tag;
};

static struct ring_slot *slot_of(const struct ring *ring, uint64_t number)
{
    return &ring->slots[number & (ring->capacity - 1)];
}

void ring_init(struct ring *ring, uint32_t count_max)
{
    assert(count_max > 0 && count_max < UINT32_MAX / 4);
    *ring = (struct ring){.count_max = count_max};
}

void ring_deinit(struct ring *ring)
{
    free(ring->slots);
    *ring = (struct ring){0};
}

static bool grow(struct ring *ring)
{
    struct ring grown = *ring;
    grown.capacity = ring->capacity == 0 ? RING_SLOTS_MIN : 2 * ring->capacity;
    grown.slots = malloc(grown.capacity * sizeof(*grown.slots));
    if (grown.slots == NULL) {
        return false;
    }
    for (uint64_t number = ring->begin; number != ring->end; number++) {
        *slot_of(&grown, number) = *slot_of(ring, number);
    }
    free(ring->slots);
    *ring = grown;
    return true;
}

static bool push(struct ring *ring, struct text text, uint64_t tag)
{
    const uint32_t count = ring_count(ring);
    if (count == ring->count_max || (count == ring->capacity && !grow(ring))) {
        return false;
    }
    *slot_of(ring, ring->end) = (struct ring_slot){.text = text, .tag = tag};
    ring->end++;
    return true;
}

bool ring_put(struct ring *ring, uint64_t number, struct text text, uint64_t tag)
{
    if (ring->begin == ring->end) {
        ring->begin = number;
        ring->end = number;
    }
    assert(number >= ring->end && text.data != NULL);
    while (ring->end < number) {
        if (!push(ring, (struct text){0}, tag)) {
            return false;
        }
    }
    return push(ring, text, tag);
}

bool ring_get(const struct ring *ring, uint64_t number, struct text *text)
{
    if (number < ring->begin || number >= ring->end || slot_of(ring, number)->text.data == NULL) {
        return false;
    }
    *text = slot_of(ring, number)->text;
    return true;
}

void ring_release(struct ring *ring, uint64_t tag)
{
    while (ring->begin != ring->end && slot_of(ring, ring->begin)->tag <= tag) {
        ring->begin++;
    }
}
