/*
 * What a worker has answered: how often with which code, and how long it took. Only the worker's
 * thread writes, without a lock or a bus transaction; whoever renders /metrics reads all workers'.
 */
#ifndef GATEWAY_TALLY_H
#define GATEWAY_TALLY_H

#include "base/bytes.h"
#include "base/status.h"

#include <stdatomic.h>

enum request_class { CLASS_PAY, CLASS_CHANGE, CLASS_READ, CLASS_LIST, CLASS_COUNT };

/* Upper bounds in microseconds. Never changed: whoever has kept the figures goes on with them. */
#define TALLY_BOUNDS_US                                                                            \
    {                                                                                              \
        100, 200, 500, 1000, 2000, 5000, 10000, 20000, 50000, 100000, 200000, 500000, 1000000,     \
            2000000, 5000000                                                                       \
    }
enum { TALLY_BOUNDS = 15 };

struct tally {
    _Atomic uint64_t answers[CODE_VALUE_MAX + 1];
    _Atomic uint64_t items[CODE_VALUE_MAX + 1]; /* of batches that were answered with a result */
    _Atomic uint64_t times[CLASS_COUNT][TALLY_BOUNDS + 1]; /* the last: longer than all bounds */
    _Atomic uint64_t sums_us[CLASS_COUNT];
    _Atomic uint64_t unlogged; /* requests without a line in the log */
};

/* Only the owner's thread. */
static inline void tally_add(_Atomic uint64_t *value, uint64_t delta)
{
    atomic_store_explicit(value, atomic_load_explicit(value, memory_order_relaxed) + delta,
                          memory_order_relaxed);
}

void tally_time(struct tally *tally, enum request_class class, uint64_t time_us);

/* The sum of some as Prometheus text. */
void tally_render(const struct tally *const *tallies, uint32_t count, struct buffer *out);

#endif
