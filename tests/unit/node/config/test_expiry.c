/* When an end is near, and what the metrics say of it. */
#include "node/config/expiry.h"

#include "base/limits.h"
#include "tests/support/check.h"
#include "tests/support/child.h"

#include <string.h>

enum { DAY_S = 86400 };

static void an_end_is_near_for_a_month(void **state)
{
    (void)state;
    const int64_t end_s = 1900000000;
    const int64_t warn_s = (int64_t)CERTIFICATE_WARN_DAYS * DAY_S;
    assert_int_equal(expiry_state(end_s, end_s - warn_s - 1), EXPIRY_FAR);
    assert_int_equal(expiry_state(end_s, end_s - warn_s), EXPIRY_NEAR);
    assert_int_equal(expiry_state(end_s, end_s - 1), EXPIRY_NEAR);
    assert_int_equal(expiry_state(end_s, end_s), EXPIRY_PAST);
}

/* So many hours with certificates that end in so many days; the lines of the log are counted. */
struct life {
    int64_t begin_days; /* of the own one */
    int64_t own_days;
    int64_t ca_days;
    uint32_t hours;
};

static void live(void *data)
{
    const struct life *life = data;
    static struct metrics metrics;
    const int64_t begin_s = 1900000000;
    const struct tls_ends ends = {.own_begin_s = begin_s + life->begin_days * DAY_S,
                                  .own_s = begin_s + life->own_days * DAY_S,
                                  .ca_s = begin_s + life->ca_days * DAY_S};
    struct expiry expiry;
    expiry_set(&expiry, &ends, &metrics);
    assert_int_equal(metric_get(&metrics, METRIC_CERTIFICATE_END_NODE), ends.own_s);
    assert_int_equal(metric_get(&metrics, METRIC_CERTIFICATE_END_CA), ends.ca_s);
    for (uint32_t minute = 0; minute < 60 * life->hours; minute++) {
        const int64_t passed_s = 60 * (int64_t)minute;
        expiry_tick(&expiry, (uint64_t)(1000 + passed_s) * 1000000000,
                    (begin_s + passed_s) * 1000000000);
    }
}

static uint32_t lines(struct life life, const char *first)
{
    static char output[64 * 1024];
    assert_int_equal(child_run(live, &life, output, sizeof output), CHILD_RETURNED);
    uint32_t count = 0;
    for (const char *at = output; (at = strchr(at, '\n')) != NULL; at++) {
        count++;
    }
    if (strstr(output, first) == NULL) {
        fail_msg("'%s' is not in '%s'", first, output);
    }
    return count;
}

static void it_is_told_each_day_before_and_each_hour_after(void **state)
{
    (void)state;
    assert_int_equal(lines((struct life){-1, 800, 3600, 72}, ""), 0);
    assert_int_equal(
        lines((struct life){-1, 10, 3600, 72}, "this node's certificate expires in 10 days"), 3);
    assert_int_equal(
        lines((struct life){-1, 800, 20, 72}, "the CA's certificate expires in 20 days"), 3);
    assert_int_equal(
        lines((struct life){-1, -3, 3600, 72}, "this node's certificate expired 3 days ago"), 72);
}

/* It is 1970 there; the ends are far. */
static void a_clock_before_the_beginning_is_told_each_hour(void **state)
{
    (void)state;
    assert_int_equal(lines((struct life){20000, 20800, 23600, 5}, "clock is 20000 days before"), 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_end_is_near_for_a_month),
        cmocka_unit_test(it_is_told_each_day_before_and_each_hour_after),
        cmocka_unit_test(a_clock_before_the_beginning_is_told_each_hour),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
