/* The median ignores single appends that waited for a snapshot or for CPU time. */
#include "consensus/log/flush_times.h"

void flush_times_add(struct flush_times *times, uint64_t begin_ns, uint64_t end_ns)
{
    const uint64_t place = times->count++ % FLUSH_TIMES_MAX;
    times->ring[place].end_ns = end_ns;
    times->ring[place].time_ns = end_ns - begin_ns;
}

uint64_t flush_times_median_us(const struct flush_times *times, uint64_t now_ns)
{
    uint64_t sorted[FLUSH_TIMES_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < FLUSH_TIMES_MAX && i < times->count; i++) {
        if (now_ns - times->ring[i].end_ns > FLUSH_TIMES_MS * UINT64_C(1000000)) {
            continue;
        }
        uint32_t at = count++;
        for (; at > 0 && sorted[at - 1] > times->ring[i].time_ns; at--) {
            sorted[at] = sorted[at - 1];
        }
        sorted[at] = times->ring[i].time_ns;
    }
    return count < FLUSH_TIMES_MIN ? 0 : sorted[(count - 1) / 2] / 1000;
}
