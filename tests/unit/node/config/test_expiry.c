/* When an end is near, and what the metrics say of it. */
#include "node/config/expiry.h"

#include "base/check.h"
#include "base/limits.h"
#include "tests/support/check.h"
#include "tests/support/child.h"

#include <string.h>

enum { DAY_S = 86400 };

static void an_end_is_near_for_a_month(void **state)
{
    (void)state;
    const int64_t end_s = 1900000000;
    const struct tls_validity year = {end_s, (int64_t)365 * DAY_S};
    const int64_t warn_s = (int64_t)CERTIFICATE_WARN_DAYS * DAY_S;
    assert_int_equal(expiry_state(year, end_s - warn_s - 1), EXPIRY_FAR);
    assert_int_equal(expiry_state(year, end_s - warn_s), EXPIRY_NEAR);
    assert_int_equal(expiry_state(year, end_s - 1), EXPIRY_URGENT);
    assert_int_equal(expiry_state(year, end_s), EXPIRY_PAST);
}

static void a_short_lifetime_caps_both_limits(void **state)
{
    (void)state;
    const int64_t day_s = DAY_S;
    const int64_t end_s = 1900000000;
    const struct {
        int64_t lifetime_s, near_s, urgent_s;
    } rows[] = {{day_s, 25920, 8640},
                {80 * day_s, 24 * day_s, 7 * day_s},
                {90 * day_s - 1, 30 * day_s, 7 * day_s},
                {90 * day_s, 30 * day_s, 7 * day_s},
                {0, 30 * day_s, 7 * day_s},
                {INT64_MAX, 30 * day_s, 7 * day_s}};
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const struct tls_validity one = {end_s, rows[i].lifetime_s};
        assert_int_equal(expiry_state(one, end_s - rows[i].near_s - 1), EXPIRY_FAR);
        assert_int_equal(expiry_state(one, end_s - rows[i].near_s), EXPIRY_NEAR);
        assert_int_equal(expiry_state(one, end_s - rows[i].urgent_s - 1), EXPIRY_NEAR);
        assert_int_equal(expiry_state(one, end_s - rows[i].urgent_s), EXPIRY_URGENT);
    }
}

/* The root's notice lasts, and a short-lived intermediate CA overtakes it without a reload. */
static void the_most_urgent_certificate_changes_with_time(void **state)
{
    (void)state;
    static struct metrics metrics;
    const int64_t now_s = 1900000000;
    const struct tls_ends ends = {
        .own_s = now_s + (int64_t)800 * DAY_S,
        .cas_count = 2,
        .cas = {{now_s + DAY_S, DAY_S}, {now_s + (int64_t)20 * DAY_S, (int64_t)3650 * DAY_S}}};
    struct expiry expiry = {.ends = ends, .look_at_ns = UINT64_MAX};
    for (int64_t hour = 0; hour < 30; hour++) {
        expiry_tick(&expiry, 0, (now_s + hour * 3600) * 1000000000, &metrics);
        const struct tls_validity due = ends.cas[hour < 17 ? 1 : 0];
        assert_int_equal(metric_get(&metrics, METRIC_CERTIFICATE_DUE_END), due.end_s);
        assert_int_equal(metric_get(&metrics, METRIC_CERTIFICATE_DUE_LIFETIME), due.lifetime_s);
    }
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
                                  .ca_s = begin_s + life->ca_days * DAY_S,
                                  .cas_count = 1,
                                  .cas = {{.end_s = begin_s + life->ca_days * DAY_S}}};
    struct expiry expiry;
    expiry_set(&expiry, &ends, &metrics);
    assert_int_equal(metric_get(&metrics, METRIC_CERTIFICATE_END_NODE), ends.own_s);
    assert_int_equal(metric_get(&metrics, METRIC_CERTIFICATE_END_CA), ends.ca_s);
    for (uint32_t minute = 0; minute < 60 * life->hours; minute++) {
        const int64_t passed_s = 60 * (int64_t)minute;
        expiry_tick(&expiry, (uint64_t)(1000 + passed_s) * 1000000000,
                    (begin_s + passed_s) * 1000000000, &metrics);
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
    assert_int_equal(lines((struct life){-100, 800, 3600, 72}, ""), 0);
    assert_int_equal(lines((struct life){0, 1, 3600, 16}, ""), 0);
    assert_int_equal(
        lines((struct life){-100, 10, 3600, 72}, "this node's certificate expires in 10 days"), 3);
    assert_int_equal(
        lines((struct life){-100, 800, 20, 72}, "the CA's certificate expires in 20 days"), 3);
    assert_int_equal(
        lines((struct life){-100, -3, 3600, 72}, "this node's certificate expired 3 days ago"), 72);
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
        cmocka_unit_test(a_short_lifetime_caps_both_limits),
        cmocka_unit_test(the_most_urgent_certificate_changes_with_time),
        cmocka_unit_test(it_is_told_each_day_before_and_each_hour_after),
        cmocka_unit_test(a_clock_before_the_beginning_is_told_each_hour),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
