/* Which appends the median flush time counts. */
#include "consensus/log/flush_times.h"

#include "tests/support/check.h"

#define MS UINT64_C(1000000)

static void only_the_usual_recent_time_counts(void **state)
{
    (void)state;
    struct flush_times times = {0};
    flush_times_add(&times, 0, 900 * MS);
    flush_times_add(&times, 900 * MS, 902 * MS);
    assert_int_equal(flush_times_median_us(&times, 1000 * MS), 0);
    flush_times_add(&times, 902 * MS, 903 * MS);
    assert_int_equal(flush_times_median_us(&times, 1000 * MS), 2000);
    for (uint32_t i = 0; i < FLUSH_TIMES_MAX + 5; i++) {
        flush_times_add(&times, 1000 * MS, 1080 * MS);
    }
    assert_int_equal(flush_times_median_us(&times, 2000 * MS), 80000);
    assert_int_equal(flush_times_median_us(&times, (2000 + FLUSH_TIMES_MS) * MS), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_the_usual_recent_time_counts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
