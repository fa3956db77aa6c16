/* Each client's budget for work on long holds: whom it refuses, and whom it never does. */
#include "ledger/engine/internal.h"
#include "tests/support/work_rig.h"

#include <stdio.h>

enum { FITTING = LONG_HOLD_ROWS_PER_SECOND / RESTORE_RECORDS_MAX };
enum { CAPPED = LONG_HOLD_REQUEST_ROWS / RESTORE_RECORDS_MAX };

static uint64_t hold;

static int set_up(void **state)
{
    (void)work_set_up(state);
    hold = lowered_hold("bob", "alice");
    some_rule_make();
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, bank_tear_down)

static void overdraw(void)
{
    items_fill(2 * FITTING, KIND_LOWER, hold);
    assert_int_equal(batch_do(ALICE, REQUEST_INDEPENDENT, 2 * FITTING), CODE_OVERLOADED);
}

static enum code simulation(uint64_t user, enum request_mode mode, uint32_t count)
{
    struct call *call = batch_make(user, mode, count);
    (void)driver_simulate(&driver, call, 0);
    const enum code code = call->request.code;
    call_free(call);
    return code;
}

static void a_budget_is_one_clients_and_refills(void **state)
{
    (void)state;
    const uint64_t bobs = lowered_hold("alice", "bob");
    for (uint32_t second = 0; second < 3; second++) {
        const uint64_t seq = driver_seq(&driver);
        overdraw();
        assert_in_range(driver_seq(&driver) - seq, FITTING - 1, FITTING + 1);
        EXPECT(BOB, change(KIND_LOWER, bobs, 1), OK);
        driver.now_ns += (int64_t)(1 + 9 * second) * SECOND_NS; /* idle time saves nothing up */
    }
    overdraw();
    EXPECT(ALICE, change(KIND_RELEASE, hold, 0), OVERLOADED);
    assert_int_equal(outcome.field, FIELD_RELEASE);
    EXPECT(ALICE, pay("alice", "shop", 1), OK);
    items_fill(3 * FITTING, KIND_LOWER, hold);
    assert_int_equal(batch_do(ADMIN, REQUEST_ATOMIC, 3 * FITTING), CODE_OK);
    items_fill(3 * FITTING, KIND_LOWER, hold);
    assert_int_equal(batch_do(NOBODY, REQUEST_INDEPENDENT, 3 * FITTING), CODE_OK);
}

static void only_long_holds_that_the_sender_sees_are_refused(void **state)
{
    (void)state;
    const uint64_t of_16 = hold_make("bob", "alice", KIND_RAISE, LONG_HOLD_CHANGES - 1);
    const uint64_t of_17 = hold_make("bob", "alice", KIND_RAISE, LONG_HOLD_CHANGES);
    const uint64_t hidden = hold_make("bob", "shop", KIND_RAISE, LONG_HOLD_CHANGES);
    const uint64_t unraised = next_id++;
    EXPECT(NOBODY, make_hold(unraised, "bob", "alice", 100, 60), OK);
    items_fill(40, KIND_LOWER, unraised);
    assert_int_equal(batch_do(NOBODY, REQUEST_INDEPENDENT, 40), CODE_OK);
    overdraw();
    EXPECT(ALICE, change(KIND_CAPTURE, of_17, 1), OVERLOADED);
    EXPECT(ALICE, change(KIND_CAPTURE, of_16, 1), OK);
    EXPECT(ALICE, change(KIND_CAPTURE, unraised, 1), OK);
    EXPECT(ALICE, change(KIND_CAPTURE, hidden, 1), PAYMENT_NOT_FOUND);
    struct command part = change(KIND_CAPTURE, hold, 1); /* it frees nothing */
    part.payment.keep = true;
    EXPECT(ALICE, part, OK);
}

/* Two raises around a capture and so many refunds. */
static uint64_t refunded_hold(uint32_t refunds)
{
    const uint64_t refunded = hold_make("bob", "alice", KIND_RAISE, 0);
    struct command part = change(KIND_CAPTURE, refunded, refunds);
    part.payment.keep = true;
    EXPECT(NOBODY, part, OK);
    items_fill(refunds, KIND_REFUND, refunded);
    for (uint32_t i = 0; i < refunds; i++) {
        items[i].payment.all_captures = true;
    }
    assert_int_equal(batch_do(NOBODY, REQUEST_INDEPENDENT, refunds), CODE_OK);
    EXPECT(NOBODY, change(KIND_RAISE, refunded, 1), OK);
    return refunded;
}

static void only_very_many_refunds_make_a_hold_long(void **state)
{
    (void)state;
    const uint64_t of_64 = refunded_hold(LONG_HOLD_RECORDS - 3);
    const uint64_t of_65 = refunded_hold(LONG_HOLD_RECORDS - 2);
    overdraw();
    EXPECT(ALICE, change(KIND_RELEASE, of_65, 0), OVERLOADED);
    EXPECT(ALICE, change(KIND_RELEASE, of_64, 0), OK);
}

/* The batch begins with items that alice may not send, which leave no record to replay. */
static void a_resent_batch_gets_through_and_pays_with_the_freed_money(void **state)
{
    (void)state;
    enum { BARRED = 3000, LOWERINGS = 200, COUNT = BARRED + LOWERINGS + 1 };
    EXPECT(NOBODY, make_account("alice:shop", "EUR", false, 0), OK);
    const uint64_t own = lowered_hold("alice", "alice:shop");
    const uint64_t bobs = lowered_hold("alice", "bob");
    EXPECT(ALICE, pay("alice", "shop", 1000 + 2 * RESTORE_RECORDS_MAX), OK);
    items_fill(BARRED, KIND_LOWER, bobs);
    for (uint32_t i = BARRED; i < COUNT; i++) {
        items[i] = i + 1 < COUNT ? change(KIND_LOWER, own, 1) : pay("alice", "shop", LOWERINGS);
    }
    const uint64_t seq = driver_seq(&driver);
    uint32_t attempts = 1;
    enum code code = CODE_OK;
    for (; (code = batch_do(ALICE, REQUEST_INDEPENDENT, COUNT)) == CODE_OVERLOADED; attempts++) {
        assert_true(attempts <= LOWERINGS / FITTING + 1);
        driver.now_ns += SECOND_NS;
    }
    assert_int_equal(code, CODE_OK);
    assert_true(attempts > 1 && driver_seq(&driver) == seq + LOWERINGS + 1);
}

static void replays_are_never_refused(void **state)
{
    (void)state;
    items_fill(3, KIND_LOWER, hold);
    const struct command done[] = {items[0], items[1], items[2]};
    assert_int_equal(batch_do(ALICE, REQUEST_ATOMIC, 3), CODE_OK);
    overdraw();
    memcpy(items, done, sizeof(done));
    assert_int_equal(batch_do(ALICE, REQUEST_ATOMIC, 3), CODE_OK);
    items[0] = change(KIND_LOWER, hold, 1);
    assert_int_equal(batch_do(ALICE, REQUEST_INDEPENDENT, 3), CODE_OK);
    assert_int_equal(batch_do(ALICE, REQUEST_INDEPENDENT, 1), CODE_OVERLOADED);
}

static void atomic_batches_and_simulations_stop_at_a_fixed_cap(void **state)
{
    (void)state;
    const uint64_t seq = driver_seq(&driver);
    items_fill(BATCH_ITEMS_MAX, KIND_LOWER, hold);
    const uint64_t rows = work_rows(driver.ledger);
    assert_int_equal(batch_do(ALICE, REQUEST_ATOMIC, BATCH_ITEMS_MAX), CODE_BATCH_TOO_LARGE);
    assert_true(work_rows(driver.ledger) - rows < ATOMIC_EXTRA_ROWS_MAX);
    assert_int_equal(driver_seq(&driver), seq);
    overdraw();
    assert_int_equal(batch_do(ALICE, REQUEST_ATOMIC, BATCH_ITEMS_MAX), CODE_OVERLOADED);
    assert_int_equal(simulation(ALICE, REQUEST_INDEPENDENT, 64), CODE_OVERLOADED);
    /* Each of these overdraws the little that the budget has regained. */
    for (uint32_t i = 0; i < 4; i++) {
        const enum request_mode mode = i % 2 == 0 ? REQUEST_ATOMIC : REQUEST_INDEPENDENT;
        items_fill(SIMULATE_ITEMS_MAX, KIND_LOWER, hold);
        enum code code = CODE_OK;
        while ((code = simulation(ALICE, mode, i < 2 ? CAPPED + 2 : CAPPED - 2)) ==
               CODE_OVERLOADED) {
            driver.now_ns += SECOND_NS / 100;
        }
        assert_int_equal(code, i < 2 ? CODE_BATCH_TOO_LARGE : CODE_OK);
        EXPECT(ALICE, change(KIND_LOWER, hold, 1), OVERLOADED);
    }
    driver.now_ns += SECOND_NS + SECOND_NS / 10;
    assert_int_equal(batch_do(ALICE, REQUEST_ATOMIC, CAPPED), CODE_OK);
}

static void an_aborted_batch_of_captures_is_charged(void **state)
{
    (void)state;
    EXPECT(NOBODY, make_account("alice:shop", "EUR", false, 0), OK);
    const uint64_t own = hold_make("alice", "alice:shop", KIND_RAISE, RESTORE_RECORDS_MAX);
    for (uint32_t raises = 0; raises < 2; raises++) {
        enum code code = CODE_OK;
        driver.now_ns += 2 * SECOND_NS;
        for (uint32_t i = 0; i < FITTING + 2; i++) {
            items[0] = raises == 1 ? change(KIND_RAISE, own, 1) : pay("alice", "shop", 1);
            items[1] = change(KIND_CAPTURE, own, 1);
            items[2] = pay("alice", "nobody", 1);
            code = batch_do(ALICE, REQUEST_ATOMIC, 3);
            assert_true(code == CODE_ACCOUNT_NOT_FOUND || i >= FITTING - 2);
        }
        assert_int_equal(code, CODE_OVERLOADED);
    }
}

static void restoring_rules_make(void)
{
    static char names[IN_FORCE_MAX][8];
    for (uint32_t i = 1; i < IN_FORCE_MAX; i++) {
        (void)snprintf(names[i], sizeof(names[i]), "r%u", i);
        struct command rule = make_rule(names[i], "bob", 9 * PLENTY, PERIOD_TOTAL);
        rule.rule_create.restores = true;
        EXPECT(NOBODY, rule, OK);
    }
}

/* More rules have counted its raises than the walk remembers, so one release exceeds the cap. */
static void a_single_request_is_never_refused_for_good(void **state)
{
    (void)state;
    static char names[IN_FORCE_MAX][8];
    const uint64_t costly = hold_make("bob", "alice", KIND_RAISE, 0);
    EXPECT(NOBODY, pay("bank", "bob", RESTORE_RECORDS_MAX), OK);
    for (uint32_t round = 0; round < 3; round++) {
        for (uint32_t i = 1; i < IN_FORCE_MAX; i++) {
            (void)snprintf(names[i], sizeof(names[i]), "r%u-%u", round, i);
            EXPECT(NOBODY, make_rule(names[i], "bob", 9 * (u128)PLENTY, PERIOD_TOTAL), OK);
        }
        items_fill(round == 0 ? RESTORE_RECORDS_MAX - 3 : 1, KIND_RAISE, costly);
        assert_int_equal(
            batch_do(NOBODY, REQUEST_INDEPENDENT, round == 0 ? RESTORE_RECORDS_MAX - 3 : 1),
            CODE_OK);
        for (uint32_t i = 1; i < IN_FORCE_MAX; i++) {
            EXPECT(NOBODY, make_rule_end(names[i]), OK);
        }
    }
    items[0] = change(KIND_RELEASE, costly, 0);
    assert_int_equal(simulation(ALICE, REQUEST_ATOMIC, 1), CODE_OK);
    assert_int_equal(batch_do(ALICE, REQUEST_ATOMIC, 1), CODE_OVERLOADED);
    driver.now_ns += 3 * SECOND_NS;
    assert_int_equal(batch_do(ALICE, REQUEST_ATOMIC, 1), CODE_OK);
}

/* Each release after the first finds the hold ended. */
static void an_ended_hold_is_not_examined(void **state)
{
    (void)state;
    enum { COUNT = 1000 };
    const uint64_t refunded = refunded_hold(LONG_HOLD_RECORDS - 3);
    for (uint32_t i = 0; i < COUNT; i++) {
        items[i] = change(KIND_RELEASE, refunded, 0);
    }
    const uint64_t rows = work_rows(driver.ledger);
    assert_int_equal(batch_do(ALICE, REQUEST_ATOMIC, COUNT), CODE_BATCH_ABORTED);
    assert_true(work_rows(driver.ledger) - rows < (uint64_t)COUNT * LONG_HOLD_RECORDS / 2);
    overdraw();
    EXPECT(NOBODY, change(KIND_RELEASE, hold, 0), OK);
    EXPECT(ALICE, change(KIND_RELEASE, hold, 0), HOLD_ENDED);
}

/* Such a hold is not long, so nothing else limits this work. */
static void a_release_reads_each_limit_once_for_all_raises(void **state)
{
    (void)state;
    restoring_rules_make();
    const uint64_t raised = hold_make("bob", "alice", KIND_RAISE, LONG_HOLD_CHANGES - 1);
    const uint64_t rows = work_rows(driver.ledger);
    EXPECT(ALICE, change(KIND_RELEASE, raised, 0), OK);
    assert_true(work_rows(driver.ledger) - rows < (uint64_t)6 * IN_FORCE_MAX);
}

static uint32_t verdict_of_first_item(void)
{
    struct call *call = batch_make(ALICE, REQUEST_ATOMIC, 1);
    const struct execution execution = {.time_ns = driver.now_ns, .replicated = true};
    uint32_t verdict = 0;
    check_ok(ledger_begin(driver.ledger));
    check_ok(simulate_check(driver.ledger, &execution, call->request.bytes, &verdict));
    call_free(call);
    return verdict;
}

/* The driver fails at a check whose verdict differs. A check of a hopeless batch executes nothing,
 * so the test also checks a batch that can succeed. */
static void a_check_has_no_budget(void **state)
{
    (void)state;
    driver.ledger->logs_checks = true;
    items_fill(CAPPED - 2, KIND_LOWER, hold);
    const uint32_t verdict = verdict_of_first_item();
    items[CAPPED - 2] = pay("alice", "nobody", 1);
    assert_int_equal(batch_do(ALICE, REQUEST_ATOMIC, CAPPED - 1), CODE_ACCOUNT_NOT_FOUND);
    struct call *call = batch_make(ALICE, REQUEST_ATOMIC, CAPPED - 1); /* it logs only a check */
    driver_submit(&driver, call);
    const struct ledger_entry *entry = driver_verify(&driver);
    assert_non_null(entry);
    for (uint32_t i = 0; simulation(ALICE, REQUEST_ATOMIC, CAPPED - 2) != CODE_OVERLOADED; i++) {
        assert_true(i < FITTING);
    }
    assert_false(driver_apply_entry(&driver, entry).disputed);
    assert_int_equal(call_code(call, CAPPED - 2), CODE_ACCOUNT_NOT_FOUND);
    call_free(call);
    assert_int_equal(verdict_of_first_item(), verdict);
}

static uint64_t wide_payment(void)
{
    struct command wide = pay("bob", "alice", 1);
    while (wide.payment.legs_count < LEGS_MAX) {
        add_leg(&wide, "bob", "alice", 1);
    }
    EXPECT(NOBODY, wide, OK);
    return next_id - 1;
}

static void a_simulation_stops_at_its_limit_of_legs(void **state)
{
    (void)state;
    enum { FIT = SIMULATE_LEGS_MAX / LEGS_MAX };
    items_fill(SIMULATE_ITEMS_MAX, KIND_REFUND, wide_payment());
    for (uint32_t i = 0; i < 2; i++) {
        const enum request_mode mode = i == 0 ? REQUEST_INDEPENDENT : REQUEST_ATOMIC;
        assert_int_equal(simulation(ALICE, mode, FIT), CODE_OK);
        const uint64_t first = store_records_read(driver.ledger->txn);
        assert_int_equal(simulation(ALICE, mode, FIT + 1), CODE_BATCH_TOO_LARGE);
        const uint64_t second = store_records_read(driver.ledger->txn);
        assert_int_equal(simulation(ALICE, mode, SIMULATE_ITEMS_MAX), CODE_BATCH_TOO_LARGE);
        assert_int_equal(store_records_read(driver.ledger->txn) - second, second - first);
    }
}

static void a_refusal_takes_nothing_of_the_budget_of_wide_operations(void **state)
{
    (void)state;
    const uint64_t original = wide_payment();
    overdraw();
    items[0] = change(KIND_LOWER, hold, 1);
    items[1] = change(KIND_REFUND, original, 0);
    assert_int_equal(batch_do(ALICE, REQUEST_INDEPENDENT, 2), CODE_OVERLOADED);
    assert_int_equal(batch_do(ALICE, REQUEST_ATOMIC, 2), CODE_OVERLOADED);
    assert_int_equal(driver.ledger->wide_legs, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_budget_is_one_clients_and_refills),
        TEST(only_long_holds_that_the_sender_sees_are_refused),
        TEST(only_very_many_refunds_make_a_hold_long),
        TEST(a_resent_batch_gets_through_and_pays_with_the_freed_money),
        TEST(replays_are_never_refused),
        TEST(atomic_batches_and_simulations_stop_at_a_fixed_cap),
        TEST(an_aborted_batch_of_captures_is_charged),
        TEST(a_single_request_is_never_refused_for_good),
        TEST(an_ended_hold_is_not_examined),
        TEST(a_release_reads_each_limit_once_for_all_raises),
        TEST(a_check_has_no_budget),
        TEST(a_simulation_stops_at_its_limit_of_legs),
        TEST(a_refusal_takes_nothing_of_the_budget_of_wide_operations),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
