/* Short requests that stand for many legs have a rate, and nobody else waits for them. */
#include "tests/support/bank_rig.h"
#include "tests/support/follow_rig.h"
#include "tests/support/users_rig.h"

#include <stdlib.h>

enum { FITTING = WIDE_LEGS_BURST / LEGS_MAX };

static enum code ask(struct command command)
{
    return driver_do(&driver, &command, NULL);
}

/* alice asks so often for a refund that is the shop's to give: the code of the last item. */
static enum code refunds(enum request_mode mode, uint32_t count)
{
    struct command *commands = calloc(count, sizeof *commands);
    assert_non_null(commands);
    for (uint32_t i = 0; i < count; i++) {
        commands[i] = sent_by(make_refund(100 + i, 10, 0), 1, 1);
    }
    struct call *call = call_make(mode, commands, count);
    driver_call(&driver, call);
    const enum code code =
        call->request.code != CODE_OK ? call->request.code : call_code(call, count - 1);
    call_free(call);
    free(commands);
    return code;
}

static void legs_that_nobody_sent_have_a_rate(void **state)
{
    (void)state;
    struct command wide = make_payment(10, "alice", "shop", 1);
    while (wide.payment.legs_count < LEGS_MAX) {
        add_leg(&wide, "alice", "shop", 1);
    }
    assert_int_equal(ask(wide), CODE_OK);
    assert_int_equal(ask(make_user("alice", ROLE_PAY, NULL)), CODE_OK);
    assert_int_equal(refunds(REQUEST_ATOMIC, FITTING + 1), CODE_BATCH_TOO_LARGE);
    assert_int_equal(refunds(REQUEST_INDEPENDENT, FITTING), CODE_NOT_ALLOWED);
    assert_int_equal(refunds(REQUEST_INDEPENDENT, 100), CODE_OVERLOADED);
    assert_int_equal(refunds(REQUEST_ATOMIC, 100), CODE_OVERLOADED);
    assert_int_equal(ask(sent_by(make_payment(11, "alice", "shop", 1), 1, 1)), CODE_OK);
    driver.now_ns += INT64_C(1000000000);
    assert_int_equal(refunds(REQUEST_INDEPENDENT, FITTING), CODE_NOT_ALLOWED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(legs_that_nobody_sent_have_a_rate, bank_set_up,
                                        bank_tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
