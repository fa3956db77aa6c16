/* Decides from the gaps between the core's ticks whether a process is short of time. */
#include "node/policy/pace.h"

static const uint64_t millisecond_ns = 1000000;

void pace_look(struct pace *pace, uint64_t now_ns)
{
    if (pace->looked_ns == 0) {
        pace->looked_ns = now_ns;
        pace->begun_ns = now_ns;
        return;
    }
    const uint64_t gap_ns = now_ns - pace->looked_ns;
    const uint64_t most_ns = PACE_GAP_MS_MAX * millisecond_ns;
    pace->looked_ns = now_ns;
    if (gap_ns > PACE_GAP_MS * millisecond_ns) {
        pace->lost_ns += gap_ns < most_ns ? gap_ns : most_ns;
    }
    const uint64_t window_ns = now_ns - pace->begun_ns;
    if (window_ns >= PACE_WINDOW_MS * millisecond_ns) {
        pace->lost_percent = (uint32_t)(pace->lost_ns * 100 / window_ns);
        pace->begun_ns = now_ns;
        pace->lost_ns = 0;
    }
}

bool pace_is_short(const struct pace *pace)
{
    return pace->lost_percent >= PACE_LOST_PERCENT;
}
