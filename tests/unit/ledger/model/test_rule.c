/* Windows against the calendar of libc, and their very edges. */
#include "ledger/model/rule.h"

#include "base/system/clock.h"
#include "tests/support/check.h"

#include <time.h>

static int64_t begin_ns(int months, int days)
{
    struct tm date = {.tm_year = 70, .tm_mon = months, .tm_mday = 1 + days};
    return (int64_t)timegm(&date) * 1000000000;
}

static void each_month_ends_where_the_next_begins(void **state)
{
    (void)state;
    for (int month = 0; begin_ns(month + 1, 0) <= TIME_NS_MAX; month++) {
        const int64_t next_ns = begin_ns(month + 1, 0);
        assert_int_equal(period_resets_ns(PERIOD_MONTH, begin_ns(month, 0)), next_ns);
        assert_int_equal(period_resets_ns(PERIOD_MONTH, next_ns - 1), next_ns);
        assert_int_equal(period_resets_ns(PERIOD_DAY, next_ns - 1), next_ns);
        assert_int_equal(period_resets_ns(PERIOD_DAY, next_ns), begin_ns(month + 1, 1));
    }
    assert_int_equal(period_resets_ns(PERIOD_MONTH, TIME_NS_MAX), INT64_MAX);
    assert_int_equal(period_resets_ns(PERIOD_TOTAL, 0), INT64_MAX);
}

static void weeks_begin_on_monday_and_years_in_january(void **state)
{
    (void)state;
    const int64_t day_ns = INT64_C(86400) * 1000000000;
    int64_t week_ns = INT64_MAX;
    int64_t year_ns = INT64_MAX;
    for (int64_t day = TIME_NS_MAX / day_ns; day >= 0; day--) {
        for (int64_t time_ns = day * day_ns; time_ns / day_ns == day; time_ns += day_ns - 1) {
            assert_int_equal(period_resets_ns(PERIOD_WEEK, time_ns), week_ns);
            assert_int_equal(period_resets_ns(PERIOD_YEAR, time_ns), year_ns);
        }
        struct tm date;
        assert_non_null(gmtime_r(&(time_t){day * 86400}, &date));
        week_ns = date.tm_wday == 1 ? day * day_ns : week_ns;
        year_ns = date.tm_yday == 0 ? day * day_ns : year_ns;
    }
    assert_int_equal(period_resets_ns(PERIOD_BALANCE, 0), INT64_MAX);
}

static void an_end_belongs_to_what_comes_after_it(void **state)
{
    (void)state;
    const struct rule mandate = {.has_max = true, .max = 50, .until_ns = 2000};
    const struct counter counter = {.resets_ns = 1000, .used = 38};
    assert_true(counter_left(&counter, &mandate, 999) == 12);
    assert_true(counter_left(&counter, &mandate, 1000) == 50);
    assert_true(rule_is_live(&mandate, 1999));
    assert_false(rule_is_live(&mandate, 2000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_month_ends_where_the_next_begins),
        cmocka_unit_test(weeks_begin_on_monday_and_years_in_january),
        cmocka_unit_test(an_end_belongs_to_what_comes_after_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
