/* Changes of accounts: what they allow, what a retry is told, and what they refuse to payments. */
#include "ledger/api/outcome.h"

#include "base/check.h"
#include "tests/support/bank_rig.h"
#include "tests/support/check.h"

static struct outcome outcome;

/* alice has 1000 from bank; bob and shop have nothing. */
static void change(const char *id, enum account_state state, enum code code)
{
    const struct command command = make_update(id, state);
    assert_int_equal(driver_do(&driver, &command, &outcome), code);
}

static uint64_t next_id = 100;

static enum code pay(const char *debit, const char *credit, u128 amount)
{
    const struct command command = make_payment(next_id++, debit, credit, amount);
    return driver_do(&driver, &command, &outcome);
}

static void a_frozen_account_is_paid_and_does_not_pay(void **state)
{
    (void)state;
    change("alice", ACCOUNT_FROZEN, CODE_OK);
    assert_true(outcome.seq == driver_seq(&driver) && !outcome.replayed);
    assert_int_equal(pay("alice", "bob", 1), CODE_ACCOUNT_FROZEN);
    assert_true(outcome.field == FIELD_DEBIT && text_equal(outcome.subject, TEXT("alice")));
    assert_int_equal(pay("bank", "alice", 1), CODE_OK);
    /* It may pass on what the same payment brings, and no more. */
    struct command command = make_payment(next_id++, "bank", "alice", 50);
    add_leg(&command, "alice", "bob", 50);
    assert_int_equal(driver_do(&driver, &command, NULL), CODE_OK);
    command.payment.id = uuid_of(next_id++);
    command.payment.legs[1].amount = 51;
    assert_int_equal(driver_do(&driver, &command, &outcome), CODE_ACCOUNT_FROZEN);
    assert_int_equal(outcome.leg, 1);
    change("alice", ACCOUNT_OPEN, CODE_OK);
    assert_int_equal(pay("alice", "bob", 1), CODE_OK);
}

static void an_unlimited_account_can_be_frozen(void **state)
{
    (void)state;
    change("bank", ACCOUNT_FROZEN, CODE_OK);
    assert_int_equal(pay("bank", "bob", 1), CODE_ACCOUNT_FROZEN);
}

static void only_an_empty_account_is_closed(void **state)
{
    (void)state;
    const uint64_t seq = driver_seq(&driver);
    change("alice", ACCOUNT_CLOSED, CODE_ACCOUNT_NOT_EMPTY);
    assert_true(driver_seq(&driver) == seq && outcome.seq == 0);
    assert_true(outcome.field == FIELD_STATE && outcome.rows_count == 1);
    assert_true(outcome.rows[0].posted == 1000 && outcome.rows[0].held == 0);
    change("bob", ACCOUNT_CLOSED, CODE_OK);
    assert_int_equal(pay("alice", "bob", 1), CODE_ACCOUNT_CLOSED);
    assert_int_equal(outcome.field, FIELD_CREDIT);
    assert_int_equal(pay("bob", "alice", 1), CODE_ACCOUNT_CLOSED);
    assert_int_equal(outcome.field, FIELD_DEBIT);
    change("bob", ACCOUNT_OPEN, CODE_OK);
    assert_int_equal(pay("alice", "bob", 1), CODE_OK);
}

static void what_is_so_already_takes_no_seq(void **state)
{
    (void)state;
    change("alice", ACCOUNT_FROZEN, CODE_OK);
    const uint64_t seq = driver_seq(&driver);
    change("alice", ACCOUNT_FROZEN, CODE_OK);
    assert_true(outcome.replayed && outcome.seq == 0 && driver_seq(&driver) == seq);
}

static void a_late_retry_undoes_nothing(void **state)
{
    (void)state;
    struct command freeze = make_update("alice", ACCOUNT_FROZEN);
    freeze.account_update.has_if_seq = true;
    freeze.account_update.if_seq = 1; /* before she was opened */
    assert_int_equal(driver_do(&driver, &freeze, &outcome), CODE_CHANGED_MEANWHILE);
    const uint64_t opened = outcome.original.seq;
    assert_true(opened == 2 && outcome.field == FIELD_IF_SEQ);
    freeze.account_update.if_seq = opened;
    assert_int_equal(driver_do(&driver, &freeze, &outcome), CODE_OK);
    const uint64_t frozen = outcome.seq;
    /* Its answer was lost, and it is sent again. */
    assert_int_equal(driver_do(&driver, &freeze, &outcome), CODE_OK);
    assert_true(outcome.replayed);
    /* Once more, after somebody else has thawed her. */
    change("alice", ACCOUNT_OPEN, CODE_OK);
    assert_int_equal(driver_do(&driver, &freeze, &outcome), CODE_CHANGED_MEANWHILE);
    assert_true(outcome.original.seq == frozen + 1);
    assert_int_equal(pay("alice", "bob", 1), CODE_OK);
}

static void an_overdraft_binds_what_is_paid_from_then_on(void **state)
{
    (void)state;
    struct command command = {.kind = COMMAND_ACCOUNT_UPDATE,
                              .account_update = {.account = {.text = TEXT("shop")},
                                                 .has_overdraft = true,
                                                 .overdraft = {.limit = 500}}};
    assert_int_equal(driver_do(&driver, &command, NULL), CODE_OK);
    assert_int_equal(pay("shop", "bob", 400), CODE_OK);
    command.account_update.overdraft.limit = 0;
    assert_int_equal(driver_do(&driver, &command, NULL), CODE_OK);
    assert_int_equal(pay("shop", "bob", 1), CODE_INSUFFICIENT_FUNDS);
    assert_true(outcome.available == -400);
    assert_int_equal(pay("alice", "shop", 100), CODE_OK);
}

static void an_opening_is_compared_with_itself(void **state)
{
    (void)state;
    struct command command = make_update("alice", ACCOUNT_FROZEN);
    command.account_update.has_overdraft = true;
    command.account_update.overdraft.limit = 7;
    assert_int_equal(driver_do(&driver, &command, NULL), CODE_OK);
    command = make_account("alice", "EUR", false, 0);
    assert_int_equal(driver_do(&driver, &command, &outcome), CODE_OK);
    assert_true(outcome.replayed && outcome.seq == 2);
    command = make_account("alice", "EUR", false, 7);
    assert_int_equal(driver_do(&driver, &command, &outcome), CODE_ALREADY_EXISTS);
    assert_int_equal(outcome.field, FIELD_OVERDRAFT);
}

static void nobody_is_not_changed(void **state)
{
    (void)state;
    change("ghost", ACCOUNT_FROZEN, CODE_NOT_FOUND);
    assert_true(outcome.field == FIELD_ID && text_equal(outcome.subject, TEXT("ghost")));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, bank_set_up, bank_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_frozen_account_is_paid_and_does_not_pay),
        TEST(an_unlimited_account_can_be_frozen),
        TEST(only_an_empty_account_is_closed),
        TEST(what_is_so_already_takes_no_seq),
        TEST(a_late_retry_undoes_nothing),
        TEST(an_overdraft_binds_what_is_paid_from_then_on),
        TEST(an_opening_is_compared_with_itself),
        TEST(nobody_is_not_changed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
