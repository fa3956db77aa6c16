/* Holds, captures and releases: money that is promised is neither spent nor paid twice. */
#include "ledger/rules/hold.h"

#include "tests/support/bank_rig.h"
#include "tests/support/check.h"
#include "tests/support/follow_rig.h"

static struct outcome outcome;

/* alice has 1000. */
static enum code ask(struct command command)
{
    return driver_do(&driver, &command, &outcome);
}

static void what_is_held_is_not_available_to_the_payer_nor_the_payee(void **state)
{
    (void)state;
    assert_int_equal(ask(make_hold(10, "alice", "shop", 700, 60)), CODE_OK);
    assert_int_equal(outcome.status, PAYMENT_HELD);
    assert_true(outcome.rows[0].posted == 1000 && outcome.rows[0].held == 700);
    assert_true(outcome.rows[0].available == 300);
    assert_true(outcome.rows[1].posted == 0 && outcome.rows[1].available == 0);
    assert_int_equal(ask(make_payment(11, "alice", "bob", 301)), CODE_INSUFFICIENT_FUNDS);
    assert_true(outcome.available == 300);
    assert_int_equal(ask(make_payment(12, "shop", "bob", 1)), CODE_INSUFFICIENT_FUNDS);
    assert_int_equal(ask(make_hold(13, "alice", "bob", 301, 60)), CODE_INSUFFICIENT_FUNDS);
    assert_true(outcome.available == 300 && outcome.needed == 301);
    assert_int_equal(ask(make_payment(14, "alice", "bob", 300)), CODE_OK);
}

static void a_capture_gives_the_rest_back_and_ends_the_hold(void **state)
{
    (void)state;
    assert_int_equal(ask(make_hold(10, "alice", "shop", 700, 60)), CODE_OK);
    assert_int_equal(ask(make_capture(11, 10, 701)), CODE_EXCEEDS_ORIGINAL);
    assert_int_equal(ask(make_capture(12, 10, 425)), CODE_OK);
    assert_int_equal(outcome.status, PAYMENT_POSTED);
    assert_true(outcome.rows[0].posted == 575 && outcome.rows[0].held == 0);
    assert_true(driver_posted(&driver, "shop") == 425);
    assert_int_equal(ask(make_capture(13, 10, 1)), CODE_HOLD_ENDED);
    assert_int_equal(outcome.status, PAYMENT_CAPTURED);
    const struct uuid capture = uuid_of(12);
    assert_true(uuid_equal(&outcome.payment, &capture));
    assert_int_equal(ask(make_release(14, 10)), CODE_HOLD_ENDED);
    /* A refund is one of the capture. */
    assert_int_equal(ask(make_refund(15, 10, 1)), CODE_ORIGINAL_DIFFERS);
    assert_true(uuid_equal(&outcome.payment, &capture));
    assert_int_equal(ask(make_refund(16, 12, 426)), CODE_EXCEEDS_ORIGINAL);
    assert_int_equal(ask(make_refund(17, 12, 425)), CODE_OK);
    assert_true(driver_posted(&driver, "alice") == 1000);
}

static void a_release_gives_all_back(void **state)
{
    (void)state;
    assert_int_equal(ask(make_hold(10, "alice", "shop", 1000, 60)), CODE_OK);
    assert_int_equal(ask(make_release(11, 10)), CODE_OK);
    assert_int_equal(outcome.status, PAYMENT_RELEASED);
    assert_true(outcome.rows[0].held == 0 && outcome.rows[0].available == 1000);
    assert_int_equal(ask(make_capture(12, 10, 1)), CODE_HOLD_ENDED);
    assert_int_equal(ask(make_release(13, 99)), CODE_PAYMENT_NOT_FOUND);
    assert_int_equal(ask(make_payment(14, "alice", "shop", 10)), CODE_OK);
    assert_int_equal(ask(make_release(15, 14)), CODE_ORIGINAL_DIFFERS);
    assert_int_equal(ask(make_capture(16, 14, 10)), CODE_ORIGINAL_DIFFERS);
}

static void set_overdraft(const char *account, int64_t limit)
{
    const struct command update = {
        .kind = COMMAND_ACCOUNT_UPDATE,
        .account_update = {.account = {.text = text_of(account)},
                           .has_overdraft = true,
                           .overdraft = {.kind = OVERDRAFT_LIMIT, .limit = (u128)limit}}};
    assert_int_equal(driver_do(&driver, &update, NULL), CODE_OK);
}

/* Money that was promised is there, though the overdraft that it came from is not. */
static void a_capture_never_lacks_funds(void **state)
{
    (void)state;
    set_overdraft("alice", 500);
    assert_int_equal(ask(make_hold(10, "alice", "shop", 1500, 60)), CODE_OK);
    set_overdraft("alice", 0);
    assert_int_equal(ask(make_payment(11, "alice", "bob", 1)), CODE_INSUFFICIENT_FUNDS);
    assert_int_equal(ask(make_capture(12, 10, 1500)), CODE_OK);
    assert_true(driver_posted(&driver, "alice") == -500);
}

/* Nothing that is only held can be passed on. */
static void a_chain_through_an_empty_account_can_not_be_held(void **state)
{
    (void)state;
    struct command chain = make_payment(10, "alice", "shop", 100);
    add_leg(&chain, "shop", "bob", 100);
    assert_int_equal(ask(chain), CODE_OK);
    chain = make_hold(11, "alice", "shop", 100, 60);
    add_leg(&chain, "shop", "bob", 100);
    assert_int_equal(ask(chain), CODE_INSUFFICIENT_FUNDS);
    assert_int_equal(outcome.leg, 1);
}

/* To keep the rest: one batch that captures, and holds anew. */
static void a_batch_captures_its_own_hold(void **state)
{
    (void)state;
    assert_int_equal(ask(make_hold(10, "alice", "shop", 1000, 60)), CODE_OK);
    const struct command batch[4] = {make_capture(11, 10, 400),
                                     make_hold(12, "alice", "shop", 600, 60),
                                     make_capture(13, 12, 0), make_refund(14, 13, 0)};
    struct call *call = call_make(REQUEST_ATOMIC, batch, 4);
    driver_call(&driver, call);
    for (uint32_t i = 0; i < 4; i++) {
        assert_int_equal(call_code(call, i), CODE_OK);
    }
    call_free(call);
    assert_true(driver_posted(&driver, "shop") == 400 && driver_posted(&driver, "alice") == 600);
}

static void a_reference_is_free_again_where_nothing_was_captured(void **state)
{
    (void)state;
    struct command hold = make_hold(10, "alice", "shop", 100, 60);
    hold.payment.has_reference = true;
    hold.payment.reference = TEXT("order 7");
    assert_int_equal(ask(hold), CODE_OK);
    hold.payment.id = uuid_of(11);
    assert_int_equal(ask(hold), CODE_REFERENCE_CONFLICT);
    assert_int_equal(ask(make_release(12, 10)), CODE_OK);
    hold.payment.id = uuid_of(13);
    assert_int_equal(ask(hold), CODE_OK);
    assert_int_equal(ask(make_capture(14, 13, 1)), CODE_OK);
    hold.payment.id = uuid_of(15);
    assert_int_equal(ask(hold), CODE_REFERENCE_CONFLICT);
}

/* What is held is counted below 2^126, whoever holds it. */
static void no_account_has_more_held_than_can_be_counted(void **state)
{
    (void)state;
    struct command hold = make_hold(100, "bank", "shop", AMOUNT_LIMIT - 1, 60);
    while (hold.payment.legs_count < LEGS_MAX) {
        add_leg(&hold, "bank", "shop", AMOUNT_LIMIT - 1);
    }
    for (uint64_t i = 0; i < 256; i++) {
        hold.payment.id = uuid_of(100 + i);
        assert_int_equal(ask(hold), CODE_OK);
    }
    assert_int_equal(ask(make_hold(400, "bank", "shop", 16384, 60)), CODE_OVERFLOW);
    assert_true(outcome.available == 16383 && outcome.needed == 16384);
    assert_int_equal(ask(make_hold(401, "bank", "shop", 16383, 60)), CODE_OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, bank_set_up, bank_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(what_is_held_is_not_available_to_the_payer_nor_the_payee),
        TEST(a_capture_gives_the_rest_back_and_ends_the_hold),
        TEST(a_release_gives_all_back),
        TEST(a_capture_never_lacks_funds),
        TEST(a_chain_through_an_empty_account_can_not_be_held),
        TEST(a_batch_captures_its_own_hold),
        TEST(a_reference_is_free_again_where_nothing_was_captured),
        TEST(no_account_has_more_held_than_can_be_counted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
