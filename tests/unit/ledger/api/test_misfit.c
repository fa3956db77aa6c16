/* A refusal says why the original does not fit, and says the same when it is sent again. */
#include "ledger/api/misfit.h"

#include "base/system/clock.h"
#include "tests/support/bank_rig.h"
#include "tests/support/follow_rig.h"

#include <stdio.h>

static struct outcome outcome;

static enum code ask(struct command command)
{
    return driver_do(&driver, &command, &outcome);
}

static void expect(struct command command, const char *wanted)
{
    for (int i = 0; i < 2; i++) {
        struct buffer message;
        buffer_init(&message, 256);
        assert_true(code_has_misfit(ask(command)));
        outcome_message(&outcome, &message);
        write_u8(&message, 0);
        assert_string_equal((const char *)message.data, wanted);
        buffer_deinit(&message);
    }
}

static void it_says_what_the_original_is(void **state)
{
    (void)state;
    assert_int_equal(ask(make_payment(10, "alice", "shop", 10)), CODE_OK);
    assert_int_equal(ask(make_payment(11, "alice", "shop", 5000)), CODE_INSUFFICIENT_FUNDS);
    assert_int_equal(ask(make_hold(12, "alice", "shop", 10, 60)), CODE_OK);
    assert_int_equal(ask(make_refund(13, 10, 1)), CODE_OK);
    expect(make_capture(20, 10, 1), "it is a payment: only a hold can be captured or released");
    expect(make_refund(21, 11, 1), "that payment was refused: it moved no money");
    expect(make_refund(22, 12, 1), "the hold has not been captured, so there is nothing to refund: "
                                   "release it if it is still open");
    expect(make_refund(23, 13, 1), "it is a refund: only a payment or a capture can be refunded");
    struct command two = make_refund(24, 10, 1);
    two.payment.short_form = false;
    two.payment.legs[two.payment.legs_count++] = (struct leg){.amount = 1};
    expect(two, "that payment has 1 leg: give one amount for each in `amounts`");
}

static void expect_ended(struct command command, const char *how, int64_t time_ns)
{
    char time[TIME_TEXT_BYTES];
    char wanted[128];
    time_format(time_ns, time);
    (void)snprintf(wanted, sizeof wanted, "the hold %s, at %.19sZ", how, time);
    expect(command, wanted);
}

static void it_says_when_the_hold_ended(void **state)
{
    (void)state;
    const int64_t minute_ns = INT64_C(60000000000);
    assert_int_equal(ask(make_hold(10, "alice", "shop", 10, 600)), CODE_OK);
    assert_int_equal(ask(make_hold(11, "alice", "shop", 10, 60)), CODE_OK);
    const int64_t ends_ns = outcome.time_ns + minute_ns;
    driver.now_ns += 2 * minute_ns;
    assert_int_equal(ask(make_capture(12, 10, 1)), CODE_OK);
    const int64_t captured_ns = outcome.time_ns;
    driver.now_ns += minute_ns;
    expect_ended(make_capture(20, 10, 1), "was already captured", captured_ns);
    expect_ended(make_capture(21, 11, 1), "has expired", ends_ns);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(it_says_what_the_original_is, bank_set_up, bank_tear_down),
        cmocka_unit_test_setup_teardown(it_says_when_the_hold_ended, bank_set_up, bank_tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
