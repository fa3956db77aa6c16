/* Refunds: their legs are the original's, and nobody gets back more of a leg than it posted. */
#include "ledger/rules/original.h"

#include "ledger/model/commands.h"
#include "tests/support/bank_rig.h"
#include "tests/support/check.h"

#include <string.h>

static struct outcome outcome;

/* alice pays shop 300 (payment 2), and in one payment bob 90 and fees 10 (payment 3). */
static int set_up(void **state)
{
    assert_int_equal(bank_set_up(state), 0);
    const struct command fees = make_account("fees", "EUR", false, 0);
    assert_int_equal(driver_do(&driver, &fees, NULL), CODE_OK);
    const struct command order = make_payment(2, "alice", "shop", 300);
    assert_int_equal(driver_do(&driver, &order, NULL), CODE_OK);
    struct command split = make_payment(3, "alice", "bob", 90);
    add_leg(&split, "alice", "fees", 10);
    assert_int_equal(driver_do(&driver, &split, NULL), CODE_OK);
    return 0;
}

/* count 0: all that is left. */
static struct command refund(uint64_t id, uint64_t original, uint32_t count, u128 first,
                             u128 second)
{
    struct command command = {.kind = COMMAND_PAYMENT};
    command.payment.id = uuid_of(id);
    command.payment.kind = KIND_REFUND;
    command.payment.original = uuid_of(original);
    command.payment.has_amounts = count > 0;
    command.payment.short_form = count == 1;
    command.payment.legs_count = count;
    command.payment.legs[0].amount = first;
    command.payment.legs[1].amount = second;
    return command;
}

static enum code ask(struct command command)
{
    return driver_do(&driver, &command, &outcome);
}

static void parts_come_back_until_all_is_back(void **state)
{
    (void)state;
    assert_int_equal(ask(refund(10, 2, 1, 100, 0)), CODE_OK);
    assert_int_equal(outcome.status, PAYMENT_POSTED);
    assert_true(driver_posted(&driver, "shop") == 200 && driver_posted(&driver, "alice") == 700);
    assert_int_equal(ask(refund(11, 2, 1, 201, 0)), CODE_EXCEEDS_ORIGINAL);
    assert_int_equal(outcome.field, FIELD_AMOUNTS);
    assert_true(outcome.available == 200 && outcome.needed == 201);
    const struct uuid original = uuid_of(2);
    assert_true(uuid_equal(&outcome.payment, &original));
    assert_int_equal(ask(refund(12, 2, 0, 0, 0)), CODE_OK);
    assert_true(driver_posted(&driver, "shop") == 0 && driver_posted(&driver, "alice") == 900);
    assert_int_equal(ask(refund(13, 2, 0, 0, 0)), CODE_EXCEEDS_ORIGINAL);
    assert_true(outcome.available == 0 && outcome.needed == 300);
    assert_int_equal(outcome.field, FIELD_REFUND);
}

static void each_leg_has_its_own_bound(void **state)
{
    (void)state;
    /* 100 were paid in all, but fees got 10. */
    assert_int_equal(ask(refund(10, 3, 2, 0, 11)), CODE_EXCEEDS_ORIGINAL);
    assert_int_equal(outcome.leg, 1);
    assert_true(outcome.available == 10);
    assert_int_equal(ask(refund(11, 3, 2, 90, 0)), CODE_OK);
    assert_true(driver_posted(&driver, "bob") == 0 && driver_posted(&driver, "fees") == 10);
    assert_int_equal(ask(refund(12, 3, 0, 0, 0)), CODE_OK);
    assert_true(driver_posted(&driver, "fees") == 0 && driver_posted(&driver, "alice") == 700);
}

static void what_is_no_posted_payment_can_not_be_refunded(void **state)
{
    (void)state;
    assert_int_equal(ask(refund(10, 99, 0, 0, 0)), CODE_PAYMENT_NOT_FOUND);
    assert_int_equal(outcome.field, FIELD_REFUND);
    assert_int_equal(ask(make_payment(11, "bob", "alice", 5000)), CODE_INSUFFICIENT_FUNDS);
    assert_int_equal(ask(refund(12, 11, 0, 0, 0)), CODE_ORIGINAL_DIFFERS);
    assert_int_equal(ask(refund(13, 2, 0, 0, 0)), CODE_OK);
    assert_int_equal(ask(refund(14, 13, 0, 0, 0)), CODE_ORIGINAL_DIFFERS);
    assert_int_equal(outcome.field, FIELD_REFUND);
    assert_int_equal(ask(refund(15, 3, 1, 5, 0)), CODE_ORIGINAL_DIFFERS);
    assert_int_equal(outcome.field, FIELD_AMOUNTS);
}

static void the_payee_must_have_the_money(void **state)
{
    (void)state;
    assert_int_equal(ask(make_payment(10, "shop", "bob", 250)), CODE_OK);
    assert_int_equal(ask(refund(11, 2, 0, 0, 0)), CODE_INSUFFICIENT_FUNDS);
    assert_true(text_equal(outcome.subject, TEXT("shop")));
    assert_int_equal(outcome.field, FIELD_REFUND); /* the client named no account */
    assert_true(outcome.available == 50 && outcome.needed == 300);
    assert_int_equal(ask(refund(12, 2, 1, 50, 0)), CODE_OK);
}

static void a_retry_is_the_same_refund(void **state)
{
    (void)state;
    assert_int_equal(ask(refund(10, 2, 0, 0, 0)), CODE_OK);
    assert_int_equal(ask(refund(10, 2, 0, 0, 0)), CODE_OK);
    assert_true(outcome.replayed && driver_posted(&driver, "shop") == 0);
    assert_int_equal(ask(refund(10, 2, 1, 300, 0)), CODE_IDEMPOTENCY_MISMATCH);
    assert_int_equal(outcome.field, FIELD_AMOUNTS);
    assert_int_equal(ask(refund(10, 3, 0, 0, 0)), CODE_IDEMPOTENCY_MISMATCH);
    assert_int_equal(outcome.field, FIELD_REFUND);
    assert_int_equal(ask(make_payment(10, "shop", "alice", 300)), CODE_IDEMPOTENCY_MISMATCH);
    assert_int_equal(ask(refund(2, 3, 0, 0, 0)), CODE_IDEMPOTENCY_MISMATCH);
}

/* A batch may refund what it has just paid; "all that is left" is what its items before it left. */
static void a_batch_refunds_its_own_payments(void **state)
{
    (void)state;
    struct command batch[4] = {make_payment(10, "alice", "shop", 100), refund(11, 10, 1, 30, 0),
                               refund(12, 10, 0, 0, 0), refund(13, 10, 1, 1, 0)};
    struct call *call = call_make(REQUEST_ATOMIC, batch, 4);
    driver_call(&driver, call);
    assert_int_equal(call_code(call, 0), CODE_BATCH_ABORTED);
    assert_int_equal(call_code(call, 3), CODE_EXCEEDS_ORIGINAL);
    call_free(call);
    assert_true(driver_posted(&driver, "alice") == 600);
    batch[3] = refund(14, 2, 0, 0, 0);
    call = call_make(REQUEST_ATOMIC, batch, 4);
    driver_call(&driver, call);
    for (uint32_t i = 0; i < 4; i++) {
        assert_int_equal(call_code(call, i), CODE_OK);
    }
    call_outcome(call, 2, &outcome);
    assert_int_equal(outcome.rows_count, 2);
    call_free(call);
    assert_true(driver_posted(&driver, "alice") == 900 && driver_posted(&driver, "shop") == 0);
}

/* Two in one entry, and two in flight: the second knows what the first took. */
static void two_full_refunds_at_once_pay_once(void **state)
{
    (void)state;
    const struct command first = refund(10, 2, 0, 0, 0);
    const struct command second = refund(11, 2, 0, 0, 0);
    struct call *calls[2] = {call_make(REQUEST_SINGLE, &first, 1),
                             call_make(REQUEST_SINGLE, &second, 1)};
    driver_submit(&driver, calls[0]);
    struct ledger_entry *entry = driver_verify(&driver);
    driver_submit(&driver, calls[1]);
    struct ledger_entry *next = driver_verify(&driver);
    (void)driver_apply_entry(&driver, entry);
    (void)driver_apply_entry(&driver, next);
    assert_int_equal(call_code(calls[0], 0), CODE_OK);
    assert_int_equal(call_code(calls[1], 0), CODE_EXCEEDS_ORIGINAL);
    call_free(calls[0]);
    call_free(calls[1]);
    assert_true(driver_posted(&driver, "alice") == 900);
}

/* What is asked for adds up to more than any payment has, before anything of it is judged. */
static void a_batch_that_wants_too_much_back_stops_no_node(void **state)
{
    (void)state;
    const struct command refunds[] = {refund(10, 2, 1, AMOUNT_LIMIT - 1, 0),
                                      refund(11, 2, 1, AMOUNT_LIMIT - 1, 0),
                                      refund(12, 2, 0, 0, 0)};
    struct call *call = call_make(REQUEST_ATOMIC, refunds, 3);
    driver_call(&driver, call);
    assert_int_equal(call_code(call, 0), CODE_EXCEEDS_ORIGINAL);
    assert_int_equal(call_code(call, 2), CODE_BATCH_ABORTED);
    call_free(call);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, bank_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(parts_come_back_until_all_is_back),
        TEST(each_leg_has_its_own_bound),
        TEST(what_is_no_posted_payment_can_not_be_refunded),
        TEST(the_payee_must_have_the_money),
        TEST(a_retry_is_the_same_refund),
        TEST(a_batch_refunds_its_own_payments),
        TEST(two_full_refunds_at_once_pay_once),
        TEST(a_batch_that_wants_too_much_back_stops_no_node),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
