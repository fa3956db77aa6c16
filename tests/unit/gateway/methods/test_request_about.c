/* Which of a batch's refusals its line tells, and what is left of it without the request. */
#include "gateway/methods/request_about.h"

#include "gateway/methods/method.h"
#include "tests/support/check.h"

static void note(struct refusals *refusals, uint32_t command, enum code code, uint64_t seq)
{
    const struct outcome outcome = {.code = code, .seq = seq, .leg = command};
    refusals_note(refusals, command, &outcome);
}

static void what_is_in_no_ledger_goes_first(void **state)
{
    (void)state;
    struct refusals refusals = {0};
    note(&refusals, 0, CODE_OK, 7);
    note(&refusals, 1, CODE_BATCH_ABORTED, 0);
    assert_int_equal(refusals.code, CODE_OK);
    note(&refusals, 2, CODE_INSUFFICIENT_FUNDS, 8);
    note(&refusals, 3, CODE_ACCOUNT_FROZEN, 9);
    assert_int_equal(refusals.command, 2);
    note(&refusals, 4, CODE_NOT_ALLOWED, 0);
    note(&refusals, 5, CODE_NOT_ALLOWED, 0);
    note(&refusals, 6, CODE_ACCOUNT_FROZEN, 10);
    assert_int_equal(refusals.code, CODE_NOT_ALLOWED);
    assert_int_equal(refusals.command, 4);
    assert_int_equal(refusals.leg, 4);
}

static void no_account_is_better_than_that_of_another_leg(void **state)
{
    (void)state;
    struct call call;
    call_init(&call);
    call.rpc.about = (struct request_about){.accounts_size = {1, 1}, .accounts = {"a", "b"}};
    call.rpc.refusals.code = CODE_INSUFFICIENT_FUNDS;
    assert_int_equal(about_answered(&call).accounts_size[0], 1);
    call.rpc.refusals.leg = 1;
    assert_int_equal(about_answered(&call).accounts_size[0], 0);
    call_deinit(&call);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_in_no_ledger_goes_first),
        cmocka_unit_test(no_account_is_better_than_that_of_another_leg),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
