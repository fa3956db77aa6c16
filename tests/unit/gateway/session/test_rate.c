/* A burst, then one request after the other; each user by himself. */
#include "gateway/session/rate.h"

#include "base/limits.h"
#include "tests/support/check.h"

static const uint64_t SECOND_NS = 1000000000;

static void a_burst_is_earned_back_by_the_second(void **state)
{
    (void)state;
    struct rates rates;
    rates_init(&rates);
    assert_false(rates_take(&rates, 1, 2, 2 * RATE_BURST_S + 1, SECOND_NS));
    assert_true(rates_take(&rates, 1, 2, 2 * RATE_BURST_S, SECOND_NS));
    assert_false(rates_take(&rates, 1, 2, 1, SECOND_NS));
    assert_true(rates_take(&rates, 2, 2, 1, 0)); /* another thread's clock was read earlier */
    for (uint64_t second = 2; second < 3 * RATE_BURST_S; second++) {
        assert_false(rates_take(&rates, 1, 2, 3, second * SECOND_NS));
        assert_true(rates_take(&rates, 1, 2, 2, second * SECOND_NS));
    }
    assert_int_equal(rates.users.count, 1); /* the other one is forgotten */
    assert_false(rates_take(&rates, 1, 2, 2 * RATE_BURST_S + 1, 9999 * SECOND_NS));
    assert_true(rates_take(&rates, 1, 2, 2 * RATE_BURST_S, 9999 * SECOND_NS));
    rates_deinit(&rates);
}

static void bytes_are_counted_apart(void **state)
{
    (void)state;
    struct rates rates;
    rates_init(&rates);
    assert_true(rates_take_bytes(&rates, 1, 1, MESSAGE_BYTES_MAX, SECOND_NS)); /* a whole burst */
    assert_false(rates_take_bytes(&rates, 1, 1, RATE_REQUEST_BYTES, SECOND_NS));
    assert_true(rates_take_bytes(&rates, 1, 1, RATE_REQUEST_BYTES - 1, SECOND_NS));
    assert_true(rates_take(&rates, 1, 1, RATE_BURST_S, SECOND_NS));
    assert_true(rates_take_bytes(&rates, 1, 1, RATE_REQUEST_BYTES, 2 * SECOND_NS));
    assert_false(rates_take_bytes(&rates, 1, 1, MESSAGE_BYTES_MAX, RATE_BURST_S * SECOND_NS));
    rates_deinit(&rates);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_burst_is_earned_back_by_the_second),
        cmocka_unit_test(bytes_are_counted_apart),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
