/* node/apply/commit_pace.h: the period, and how far a list shortens it. */
#include "node/apply/commit_pace.h"

#include "base/limits.h"
#include "tests/support/check.h"

static uint64_t gap_ms(uint64_t took_ms, bool delayed_payments, bool list_waits)
{
    const struct commit_pace pace = {
        .ended_ns = 7, .took_ns = took_ms * 1000000, .delayed_payments = delayed_payments};
    return (commit_pace_due_ns(&pace, list_waits) - pace.ended_ns) / 1000000;
}

static void slow_commits_are_made_less_often(void **state)
{
    (void)state;
    assert_int_equal(gap_ms(1, false, false), COMMIT_PERIOD_MS);
    assert_int_equal(gap_ms(200, false, false), 200 * COMMIT_REST_TIMES);
    assert_int_equal(gap_ms(5000, false, false), COMMIT_PERIOD_MS_MAX);
}

static void a_list_waits_only_after_a_commit_that_delayed_payments(void **state)
{
    (void)state;
    assert_int_equal(gap_ms(3, false, true), 0);
    assert_int_equal(gap_ms(3, true, true), 3 * COMMIT_EARLY_REST_TIMES);
    assert_int_equal(gap_ms(100, true, true), COMMIT_PERIOD_MS);
}

static void light_load_postpones_a_commit_until_it_pauses(void **state)
{
    (void)state;
    const uint64_t ms = 1000000;
    struct commit_pace pace = {.ended_ns = 7};
    commit_pace_applied(&pace, 5000 * ms);
    assert_int_equal(commit_pace_postponed_ns(&pace), (5000 + COMMIT_PERIOD_MS) * ms);
    commit_pace_applied(&pace, 5200 * ms);
    assert_int_equal(commit_pace_postponed_ns(&pace), (5200 + COMMIT_PERIOD_MS) * ms);
    commit_pace_applied(&pace, 5900 * ms);
    assert_int_equal(commit_pace_postponed_ns(&pace), (5000 + COMMIT_PERIOD_MS_MAX) * ms);
}

static void a_hurried_commit_still_leaves_two_thirds_to_writes(void **state)
{
    (void)state;
    const uint64_t took_ns = COMMIT_HURRIED_MS * UINT64_C(1000000);
    struct commit_pace pace = {.took_ns = took_ns, .delayed_payments = true};
    assert_int_equal(commit_pace_hurried_ns(&pace), 2 * took_ns);
    pace.took_ns = took_ns / 4;
    assert_int_equal(commit_pace_hurried_ns(&pace), took_ns);
    pace.delayed_payments = false;
    assert_int_equal(commit_pace_hurried_ns(&pace), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_hurried_commit_still_leaves_two_thirds_to_writes),
        cmocka_unit_test(light_load_postpones_a_commit_until_it_pauses),
        cmocka_unit_test(slow_commits_are_made_less_often),
        cmocka_unit_test(a_list_waits_only_after_a_commit_that_delayed_payments),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
