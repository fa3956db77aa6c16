/* Readers of the past take turns, and rest by what a turn really took. */
#include "gateway/events/feed_pace.h"

#include "base/limits.h"
#include "tests/support/check.h"

#define US UINT64_C(1000)
#define MS UINT64_C(1000000)

static void one_reads_and_then_nobody_for_as_long(void **state)
{
    (void)state;
    struct feed_pace pace = {0};
    assert_true(feed_pace_take(&pace, 10 * MS));
    assert_int_equal(feed_pace_end_ns(&pace, false), 10 * MS + FEED_TURN_US * US);
    assert_false(feed_pace_take(&pace, 16 * MS));
    feed_pace_rest(&pace, 17 * MS);
    assert_false(feed_pace_take(&pace, 24 * MS - 1));
    assert_true(feed_pace_take(&pace, 24 * MS));
}

static void scarce_processors_are_remembered_for_a_while(void **state)
{
    (void)state;
    struct feed_pace pace = {0};
    const uint64_t second_ns = (1 + FEED_SCARCE_RESTS) * MS;
    const uint64_t third_ns = (60000 + FEED_SCARCE_MS) * MS;
    assert_true(feed_pace_take(&pace, 0));
    assert_int_equal(feed_pace_end_ns(&pace, true), FEED_SCARCE_TURN_US * US);
    feed_pace_rest(&pace, MS);
    assert_false(feed_pace_take(&pace, second_ns - 1));
    assert_true(feed_pace_take(&pace, second_ns));
    assert_int_equal(feed_pace_end_ns(&pace, false), second_ns + FEED_SCARCE_TURN_US * US);
    feed_pace_rest(&pace, 60000 * MS); /* it was stopped for a minute */
    assert_true(feed_pace_take(&pace, third_ns));
    assert_int_equal(feed_pace_end_ns(&pace, false), third_ns + FEED_TURN_US * US);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_reads_and_then_nobody_for_as_long),
        cmocka_unit_test(scarce_processors_are_remembered_for_a_while),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
