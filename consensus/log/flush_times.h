/* How long recent appends to the Raft log took until they were on the disk. */
#ifndef CONSENSUS_LOG_FLUSH_TIMES_H
#define CONSENSUS_LOG_FLUSH_TIMES_H

#include <stdint.h>

enum {
    FLUSH_TIMES_MAX = 64,   /* the newest so many count, */
    FLUSH_TIMES_MS = 30000, /* for so long */
    FLUSH_TIMES_MIN = 3     /* with fewer, one pause of the process would look like a slow disk */
};

/* Zeroed: there was no append yet. */
struct flush_times {
    uint64_t count;
    struct {
        uint64_t end_ns, time_ns;
    } ring[FLUSH_TIMES_MAX];
};

/* All times are monotonic. */
void flush_times_add(struct flush_times *times, uint64_t begin_ns, uint64_t end_ns);
/* 0 if there were too few appends lately. */
uint64_t flush_times_median_us(const struct flush_times *times, uint64_t now_ns);

#endif
