/* When a node is near the leader's index. */
#include "node/policy/lag.h"
#include "tests/support/check.h"

#define MS UINT64_C(1000000)

/* Looks every 100 ms at a node that is `delay_ms` behind a leader with 10 entries a millisecond. */
static bool is_near_after(struct lag *lag, uint64_t *now_ms, uint64_t span_ms, uint64_t delay_ms)
{
    for (const uint64_t end_ms = *now_ms + span_ms; *now_ms < end_ms; *now_ms += 100) {
        lag_look(lag, 10 * (*now_ms - delay_ms), 10 * *now_ms, *now_ms * MS);
    }
    return lag->is_near;
}

static void under_load_time_counts_and_not_entries(void **state)
{
    (void)state;
    struct lag lag = {0};
    uint64_t now_ms = 100000;
    assert_false(is_near_after(&lag, &now_ms, 20000, LAG_NEAR_MS + 200));
    assert_true(is_near_after(&lag, &now_ms, 2000, 300));
    assert_true(is_near_after(&lag, &now_ms, 20000, LAG_BEHIND_MS - 200));
    assert_false(is_near_after(&lag, &now_ms, 20000, LAG_BEHIND_MS + 200));
}

static void a_node_that_returns_must_reach_the_leader(void **state)
{
    (void)state;
    struct lag lag = {0};
    lag_look(&lag, 90, 100, MS);
    lag_look(&lag, 99, 100, 100 * MS);
    assert_false(lag.is_near);
    lag_look(&lag, 100, 100, 60000 * MS); /* the leader may have moved on meanwhile */
    assert_false(lag.is_near);
    lag_look(&lag, 100, 100, 60100 * MS);
    assert_true(lag.is_near);
}

static void a_node_that_stands_still_is_not_near_for_long(void **state)
{
    (void)state;
    struct lag lag = {0};
    lag_look(&lag, 99, 100, MS);
    assert_true(lag.is_near);
    lag_look(&lag, 99, 100, (LAG_BEHIND_MS + 2) * MS);
    assert_false(lag.is_near);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(under_load_time_counts_and_not_entries),
        cmocka_unit_test(a_node_that_returns_must_reach_the_leader),
        cmocka_unit_test(a_node_that_stands_still_is_not_near_for_long),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
