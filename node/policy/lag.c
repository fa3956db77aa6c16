/* Tracks whether a node reaches the leader's index in time. */
#include "node/policy/lag.h"

void lag_look(struct lag *lag, uint64_t index, uint64_t leader_index, uint64_t now_ns)
{
    const uint64_t limit_ms = lag->is_near ? LAG_BEHIND_MS : LAG_NEAR_MS;
    const bool in_time = now_ns - lag->target_ns <= limit_ms * 1000000;
    if (lag->target_ns == 0) {
        lag->is_near = index + LAG_ENTRIES_SLACK >= leader_index;
    } else if (index >= lag->target_index) {
        lag->is_near = in_time;
    } else {
        lag->is_near = lag->is_near && in_time;
        return;
    }
    lag->target_index = leader_index;
    lag->target_ns = now_ns;
}
