/*
 * Does this process get its time? Its core wakes up every few milliseconds. Where it does so late
 * again and again, it is stopped in turns, its cgroup has used up its share, other programs have
 * the processors, or its memory is being read back from a disk. It then works, but slowly.
 */
#ifndef NODE_PACE_H
#define NODE_PACE_H

#include <stdbool.h>
#include <stdint.h>

enum {
    PACE_WINDOW_MS = 3000,
    PACE_GAP_MS = 50,       /* between two looks: shorter ones are any machine's */
    PACE_GAP_MS_MAX = 1000, /* one that was paused once is not short of time */
    PACE_LOST_PERCENT = 50  /* of a window: from there on it is */
};

struct pace {
    uint64_t looked_ns;    /* 0: never */
    uint64_t begun_ns;     /* of the present window */
    uint64_t lost_ns;      /* in it */
    uint32_t lost_percent; /* of the last whole one */
};

/* At each tick of the core. */
void pace_look(struct pace *pace, uint64_t now_ns);
bool pace_is_short(const struct pace *pace);

#endif
