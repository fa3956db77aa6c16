/*
 * Texts under numbers without gaps that come and leave in their order: the records of the commands
 * in flight.
 */
#ifndef LEDGER_RING_H
#define LEDGER_RING_H

#include "base/bytes.h"

struct ring_slot;

struct ring {
    uint32_t count_max;
    uint32_t capacity; /* power of two, or 0 before the first one */
    uint64_t begin;    /* number of the oldest; without any the next one may have any number */
    uint64_t end;
    struct ring_slot *slots;
};

/* Takes no memory before the first text. A zeroed ring may be deinited. */
void ring_init(struct ring *ring, uint32_t count_max);
void ring_deinit(struct ring *ring);

static inline uint32_t ring_count(const struct ring *ring)
{
    return (uint32_t)(ring->end - ring->begin);
}

/* Adds the text of the number behind the newest; it is borrowed until it leaves. Numbers that were
 * left out have no text. Tags never fall. False: no memory, or count_max texts. */
bool ring_put(struct ring *ring, uint64_t number, struct text text, uint64_t tag);

/* False where the number has no text here. */
bool ring_get(const struct ring *ring, uint64_t number, struct text *text);

/* Lets every text go whose tag is at most this one. */
void ring_release(struct ring *ring, uint64_t tag);

#endif
