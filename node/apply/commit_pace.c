/* The time between two commits. Slow commits are made less often. */
#include "node/apply/commit_pace.h"

#include "base/limits.h"

uint64_t commit_pace_due_ns(const struct commit_pace *pace, bool list_waits)
{
    const uint64_t shortest_ns = COMMIT_PERIOD_MS * UINT64_C(1000000);
    const uint64_t longest_ns = COMMIT_PERIOD_MS_MAX * UINT64_C(1000000);
    uint64_t period_ns = pace->took_ns * COMMIT_REST_TIMES;
    period_ns = period_ns < longest_ns ? period_ns : longest_ns;
    period_ns = period_ns > shortest_ns ? period_ns : shortest_ns;
    const bool rests = pace->delayed_payments && pace->atomic_ns < pace->took_ns;
    const uint64_t rest_ns = rests ? pace->took_ns * COMMIT_EARLY_REST_TIMES : 0;
    return pace->ended_ns + (list_waits && rest_ns < period_ns ? rest_ns : period_ns);
}

uint64_t commit_pace_hurried_ns(const struct commit_pace *pace)
{
    const uint64_t shortest_ns = COMMIT_HURRIED_MS * UINT64_C(1000000);
    const uint64_t rest_ns = pace->took_ns * COMMIT_REST_TIMES;
    const uint64_t hurried_ns = pace->ended_ns + (rest_ns > shortest_ns ? rest_ns : shortest_ns);
    const uint64_t usual_ns = commit_pace_due_ns(pace, true);
    return hurried_ns < usual_ns ? hurried_ns : usual_ns;
}

uint64_t commit_pace_postponed_ns(const struct commit_pace *pace)
{
    const uint64_t regular_ns = commit_pace_due_ns(pace, false);
    const uint64_t paused_ns = pace->last_applied_ns + COMMIT_PERIOD_MS * UINT64_C(1000000);
    const uint64_t latest_ns = pace->first_applied_ns + COMMIT_PERIOD_MS_MAX * UINT64_C(1000000);
    const uint64_t due_ns = paused_ns < latest_ns ? paused_ns : latest_ns;
    return due_ns > regular_ns ? due_ns : regular_ns;
}

void commit_pace_applied(struct commit_pace *pace, uint64_t now_ns)
{
    pace->first_applied_ns = pace->first_applied_ns != 0 ? pace->first_applied_ns : now_ns;
    pace->last_applied_ns = now_ns;
}
