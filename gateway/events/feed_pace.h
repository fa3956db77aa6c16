/*
 * How much time readers of past events get: one pace for all workers of a node, of which one at a
 * time reads. Times are those of the monotonic clock.
 */
#ifndef GATEWAY_FEED_PACE_H
#define GATEWAY_FEED_PACE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* Zeroed: nobody has read yet. */
struct feed_pace {
    _Atomic uint64_t free_ns; /* when the next turn may begin */
    /* Of whoever has the turn. */
    uint64_t begin_ns;
    uint64_t scarce_ns; /* until then processors count as scarce */
};

/* True: the caller has the turn, and ends it with feed_pace_rest. Any thread. */
bool feed_pace_take(struct feed_pace *pace, uint64_t now_ns);

/* Until when this turn may read. `scarce`: payments have just had to wait for a processor. */
uint64_t feed_pace_end_ns(struct feed_pace *pace, bool scarce);

/* The turn is over: the longer it really took, the later comes the next one. */
void feed_pace_rest(struct feed_pace *pace, uint64_t now_ns);

#endif
