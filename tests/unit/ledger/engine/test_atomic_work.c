/* The two caps on the work of a user's atomic batch: what they refuse, and what they never do. */
#include "tests/support/atomic_rig.h"

enum { REPLAYS_FITTING = ATOMIC_UNSENT_LEGS_MAX / (LEGS_MAX - 1) };

static uint64_t holds_make(uint32_t count)
{
    const uint64_t first = next_id;
    for (uint32_t i = 0; i < count; i++) {
        items[i] = make_hold(next_id++, payers[i], "shop", 10, 3600);
    }
    assert_int_equal(batch_do(APP, REQUEST_INDEPENDENT, count), CODE_OK);
    return first;
}

static uint64_t raised_holds_make(uint32_t count, uint32_t raises)
{
    const uint64_t first = holds_make(count);
    for (; raises > 0; raises--) {
        items_follow(count, first, KIND_RAISE, 1);
        assert_int_equal(batch_do(APP, REQUEST_INDEPENDENT, count), CODE_OK);
    }
    return first;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, work_set_up, bank_tear_down)

static void payments_under_many_rules_stop_at_the_cap(void **state)
{
    (void)state;
    enum { FITTING = 440, BEYOND = 500 };
    payers_open(FULL);
    limits_make(IN_FORCE_MAX, "app:*", NULL);
    payments_fill(FULL, 1);
    const uint64_t rows = work_rows(driver.ledger);
    refused_check(APP, FULL);
    assert_true(work_rows(driver.ledger) - rows < 2 * ATOMIC_EXTRA_ROWS_MAX);
    refused_check(APP, BEYOND);
    posted_check(APP, FITTING, FITTING);
    payments_fill(BEYOND, 1);
    posted_check(ADMIN, BEYOND, BEYOND);
    payments_fill(BEYOND, 1);
    posted_check(NOBODY, BEYOND, BEYOND);
}

/* Its successor may have ended the rules, and posted the batch. */
static void a_deposed_leader_calls_no_batch_too_large(void **state)
{
    (void)state;
    enum { BEYOND = 600 };
    payers_open(BEYOND);
    limits_make(IN_FORCE_MAX, "app:*", NULL);
    payments_fill(BEYOND, 1);
    struct call *call = batch_make(APP, REQUEST_ATOMIC, BEYOND);
    driver_submit(&driver, call);
    (void)driver_verify(&driver);
    driver_resign(&driver);
    assert_int_equal(call->request.code, CODE_LEADERSHIP_LOST);
    call_free(call);
}

/* The table in docs/reference/limits.md#atomic-batches, whose sizes are rounded down. */
static void the_sizes_of_the_manual_fit(void **state)
{
    (void)state;
    static const struct {
        uint32_t limits, legs;
        bool dated;
        uint32_t count;
    } sizes[] = {{0, 3, true, FULL},
                 {0, LEGS_MAX, true, 360},
                 {8, 1, true, FULL},
                 {12, 1, false, FULL},
                 {16, 1, false, 3400}};
    payers_open(FULL);
    for (size_t i = 0; i < ARRAY_COUNT(sizes); i++) {
        const uint32_t beyond = sizes[i].count < FULL ? sizes[i].count * 11 / 10 : FULL;
        limits_make(sizes[i].limits - limits_count, "app:*", NULL);
        payments_fill(beyond, sizes[i].legs);
        items_date(sizes[i].dated ? beyond : 0);
        if (beyond > sizes[i].count) {
            refused_check(APP, beyond);
        }
        posted_check(APP, sizes[i].count, sizes[i].count);
    }
}

static void cheap_items_buy_no_allowance(void **state)
{
    (void)state;
    enum { BEYOND = 500 };
    payers_open(BEYOND);
    EXPECT(NOBODY, make_account("a", "EUR", false, -1), OK);
    limits_make(IN_FORCE_MAX, "app:*", NULL);
    for (uint32_t i = 0; i < FULL; i++) {
        items[i] = pay(i < FULL - BEYOND ? "a" : payers[FULL - 1 - i], "shop", 1);
    }
    refused_check(APP, FULL);
    const uint64_t hold = holds_make(1);
    items[0] = change(KIND_RAISE, hold, 1);
    refused_check(APP, FULL);
}

static void lowerings_under_the_keys_own_mandates_stop_at_the_cap(void **state)
{
    (void)state;
    payers_open(1);
    agent_make();
    limits_make(IN_FORCE_MAX, "app:*", "app:agent");
    const uint64_t hold = next_id++;
    EXPECT(AGENT, make_hold(hold, payers[0], "shop", PLENTY, 3600), OK);
    items_fill(FULL, KIND_LOWER, hold);
    refused_check(APP, FULL);
    posted_check(APP, 300, 300);
}

static void dated_wide_payments_stop_at_the_cap(void **state)
{
    (void)state;
    payers_open(WIDE);
    payments_fill(WIDE, LEGS_MAX);
    items_date(WIDE);
    refused_check(APP, WIDE);
}

/* Each release reads fewer rows than is usual for it, but those of its raises take longer. */
static void the_raises_of_holds_weigh_more_than_other_rows(void **state)
{
    (void)state;
    payers_open(WIDE);
    limits_make(1, "bob", NULL);
    items_follow(WIDE, raised_holds_make(WIDE, 45), KIND_RELEASE, 0);
    refused_check(APP, WIDE);
}

static void holds_on_many_accounts_count(void **state)
{
    (void)state;
    enum { LEGS = 8, COUNT = FULL / LEGS };
    payers_open(FULL);
    for (uint32_t i = 0; i < COUNT; i++) {
        items[i] = make_hold(next_id++, payers[i * LEGS], "shop", 1, 3600);
        for (uint32_t leg = 1; leg < LEGS; leg++) {
            add_leg(&items[i], payers[i * LEGS + leg], "shop", 1);
        }
    }
    posted_check(APP, COUNT, COUNT); /* 98,304 rows */
    for (uint32_t i = 0; i < FULL / LEGS_MAX; i++) {
        items[i] = make_hold(next_id++, payers[i * LEGS_MAX], "shop", 1, 3600);
        for (uint32_t leg = 1; leg < LEGS_MAX; leg++) {
            add_leg(&items[i], payers[i * LEGS_MAX + leg], "shop", 1);
        }
    }
    refused_check(APP, FULL / LEGS_MAX);
}

/* These payments read fewer rows than is usual for their legs. */
static void counters_that_are_written_count(void **state)
{
    (void)state;
    payers_open(FULL);
    limits_make(1, "app:*", NULL);
    payments_fill(WIDE, LEGS_MAX);
    posted_check(APP, WIDE, WIDE);
    limits_make(23, "app:*", NULL);
    payments_fill(FULL, 4);
    refused_check(APP, FULL / 2);
}

/* Each batch reads well over a second's worth, and the second one begins in debt. */
static void a_request_leaves_at_most_two_seconds_of_debt(void **state)
{
    (void)state;
    enum { COUNT = 1500 };
    payers_open(COUNT + 1);
    limits_make(3, "app:*", NULL);
    const uint64_t first = raised_holds_make(COUNT + 1, LONG_HOLD_CHANGES + 1);
    items_follow(COUNT, first, KIND_RELEASE, 0);
    items[COUNT - 1] = pay(payers[0], "nobody", 1);
    for (uint32_t i = 0; i < 2; i++) {
        enum code code = CODE_OK;
        while ((code = batch_do(APP, REQUEST_ATOMIC, COUNT)) == CODE_OVERLOADED) {
            driver.now_ns += SECOND_NS / 100;
        }
        assert_int_equal(code, CODE_ACCOUNT_NOT_FOUND);
        items[COUNT - 1] = pay(payers[0], "nobody", 1);
    }
    driver.now_ns += SECOND_NS - SECOND_NS / 100;
    EXPECT(APP, change(KIND_RELEASE, first + COUNT, 0), OVERLOADED);
    driver.now_ns += SECOND_NS / 100;
    EXPECT(APP, change(KIND_RELEASE, first + COUNT, 0), OK);
}

/* Without a limit, these mandates have no counters. */
static void matching_mandates_and_their_givers_counts(void **state)
{
    (void)state;
    static char names[IN_FORCE_MAX][16];
    payers_open(WIDE);
    agent_make();
    for (uint32_t i = 0; i < IN_FORCE_MAX; i++) {
        (void)snprintf(names[i], sizeof(names[i]), "app:m%u", i);
        EXPECT(APP, make_mandate(names[i], "app:agent", "app:*", ""), OK);
    }
    payments_fill(WIDE, LEGS_MAX);
    refused_check(AGENT, 100);
    posted_check(AGENT, 10, 10);
}

static void the_batches_of_ordinary_businesses_fit(void **state)
{
    (void)state;
    payers_open(FULL);
    limits_make(3, "app:*", NULL);
    uint64_t first = 0;
    for (uint32_t held = 0; held < 2; held++) {
        first = next_id;
        payments_fill(FULL, 1);
        for (uint32_t i = 0; i < 2 * FULL; i++) {
            add_leg(&items[i / 2], payers[(i / 2 + 1 + i % 2) % FULL], "shop", 10);
            items[i / 2].payment.kind = held == 1 ? KIND_HOLD : KIND_PLAIN;
            items[i / 2].payment.hold_seconds = held * UINT64_C(3600);
        }
        posted_check(APP, FULL, FULL);
    }
    items_follow(FULL, first, KIND_CAPTURE, 20); /* a total, so that each leg frees a part */
    posted_check(APP, FULL, FULL);
    payments_fill(FULL, 1);
    items_date(FULL);
    posted_check(APP, FULL, FULL);
    items_follow(FULL, holds_make(FULL), KIND_CAPTURE, 7);
    posted_check(APP, FULL, FULL);
    items_follow(WIDE, raised_holds_make(WIDE, LONG_HOLD_CHANGES + 1), KIND_RELEASE, 0);
    posted_check(APP, WIDE, WIDE);
    for (uint32_t i = 0; i < FULL; i++) {
        items[i] = pay("bank", payers[i], 1000);
    }
    posted_check(NOBODY, FULL, FULL);
    payments_fill(FULL, 1);
    for (uint32_t i = 0; i < FULL; i++) {
        items[i].payment.up_to = items[i].payment.legs[0].up_to = true;
    }
    posted_check(APP, FULL, FULL);
}

static void such_batches_also_fit_under_mandates(void **state)
{
    (void)state;
    payers_open(FULL);
    agent_make();
    limits_make(1, "bob", NULL);
    limits_make(3, "app:*", "app:agent");
    payments_fill(FULL, 1);
    items_date(FULL);
    posted_check(AGENT, FULL, FULL);
    limits_make(5, "app:*", "app:agent");
    payments_fill(FULL, 1);
    posted_check(AGENT, FULL, FULL);
}

static void wide_payments_and_their_refunds_fit_also_when_resent(void **state)
{
    (void)state;
    payers_open(FULL);
    limits_make(IN_FORCE_MAX, "bob", NULL);
    payments_fill(FULL, 1);
    posted_check(APP, FULL, FULL);
    for (uint32_t i = 0; i < IN_FORCE_MAX; i++) {
        char id[16];
        (void)snprintf(id, sizeof(id), "app:l%u", i);
        EXPECT(NOBODY, make_rule_end(id), OK);
    }
    const uint64_t first = next_id;
    payments_fill(WIDE, LEGS_MAX);
    posted_check(APP, WIDE, WIDE);
    posted_check(APP, WIDE, 0);
    items_follow(WIDE, first, KIND_REFUND, 0);
    posted_check(APP, WIDE, WIDE);
    driver_lead(&driver);
    limits_make(IN_FORCE_MAX, "*", NULL);
    posted_check(APP, WIDE, 0);
}

/* The last item has aborted the batch. Under the new rules, the others are far beyond the cap. */
static void aborted_resend_check(uint32_t count)
{
    items[count - 1] = pay(payers[0], "nobody", 1);
    for (uint32_t round = 0; round < 2; round++) {
        struct call *call = batch_make(APP, REQUEST_ATOMIC, count);
        driver_call(&driver, call);
        assert_int_equal(call->request.code, CODE_OK);
        assert_int_equal(call_code(call, 0), CODE_BATCH_ABORTED);
        assert_int_equal(call_code(call, count - 1), CODE_ACCOUNT_NOT_FOUND);
        call_free(call);
        if (round == 0) {
            limits_make(IN_FORCE_MAX, "app:*", NULL);
            driver_lead(&driver);
            driver.ledger->logs_checks = true;
        }
    }
}

static void a_resend_of_an_aborted_batch_executes_nothing(void **state)
{
    (void)state;
    payers_open(WIDE);
    const uint64_t hold = holds_make(1);
    payments_fill(WIDE, 1);
    items[0] = change(KIND_RAISE, hold, 1);
    aborted_resend_check(WIDE);
    const uint64_t rows = work_rows(driver.ledger);
    items[WIDE - 1].payment.legs[0].amount++;
    assert_int_equal(batch_do(APP, REQUEST_ATOMIC, WIDE), CODE_IDEMPOTENCY_MISMATCH);
    assert_true(work_rows(driver.ledger) - rows < (uint64_t)WIDE * WORK_COMMAND_ROWS);
}

/* Release 0.6.2 finds too many counters, so it must get no check. */
static void a_resend_gets_its_outcome_although_it_fits_no_entry_any_more(void **state)
{
    (void)state;
    payers_open(WIDE);
    payments_fill(WIDE, LEGS_MAX);
    aborted_resend_check(WIDE);
    struct call *call = batch_make(APP, REQUEST_ATOMIC, WIDE);
    driver_submit(&driver, call);
    const struct ledger_entry *entry = driver_verify(&driver);
    assert_int_equal(entry->bytes.size, ENTRY_HEADER_BYTES);
    (void)driver_apply_entry(&driver, entry);
    call_free(call);
}

static void items_repeat(uint32_t count, struct command command)
{
    for (uint32_t i = 0; i < count; i++) {
        items[i] = command;
    }
}

static void legs_that_are_not_sent_are_bounded(void **state)
{
    (void)state;
    payers_open(LEGS_MAX);
    payments_fill(LEGS_MAX, LEGS_MAX);
    const uint64_t wide = next_id - LEGS_MAX;
    posted_check(APP, 2, 2);
    items_repeat(FULL, change(KIND_REFUND, wide, 0));
    refused_check(APP, REPLAYS_FITTING + 1); /* the first is new, and counts like its replays */
    posted_check(APP, REPLAYS_FITTING, 1);
    posted_check(APP, REPLAYS_FITTING, 0);
    refused_check(APP, REPLAYS_FITTING + 1);
    posted_check(ADMIN, REPLAYS_FITTING + 1, 0);
    posted_check(NOBODY, REPLAYS_FITTING + 1, 0);
    items[0] = change(KIND_REFUND, wide + 1, 1); /* amounts are no legs */
    items[0].payment.short_form = false;
    for (; items[0].payment.legs_count < LEGS_MAX; items[0].payment.legs_count++) {
        items[0].payment.legs[items[0].payment.legs_count].amount = 1;
    }
    items_repeat(FULL, items[0]);
    refused_check(APP, REPLAYS_FITTING + 1);
    items_repeat(FULL, make_payment(wide + 1, payers[0], "shop", 1));
    assert_int_equal(batch_do(APP, REQUEST_ATOMIC, REPLAYS_FITTING), CODE_IDEMPOTENCY_MISMATCH);
    refused_check(APP, REPLAYS_FITTING + 1);
    /* A hidden payment counts as the widest, although it has one leg. */
    items_repeat(FULL, make_payment(1, payers[0], "shop", 1));
    refused_check(APP, REPLAYS_FITTING + 1);
}

/* The sweep takes nothing in its second leg, so the refund does not debit the unreadable `bob`. */
static void a_simulation_judges_the_amounts_that_earlier_items_leave(void **state)
{
    (void)state;
    payers_open(1);
    EXPECT(NOBODY, make_account("a", "EUR", false, 0), OK);
    EXPECT(NOBODY, pay("bank", payers[0], 10), OK);
    items[0] = pay(payers[0], "shop", 10);
    add_leg(&items[0], "a", "bob", 1);
    items[0].payment.up_to = items[0].payment.legs[0].up_to = items[0].payment.legs[1].up_to = true;
    items[1] = change(KIND_REFUND, next_id - 1, 0);
    struct call *call = batch_make(APP, REQUEST_ATOMIC, 2);
    struct reader outcomes = driver_simulate(&driver, call, 0);
    check_ok(outcome_read(&outcomes, &outcome));
    assert_int_equal(outcome.code, CODE_OK);
    call_free(call);
    posted_check(APP, 2, 2);
}

/* A leader of release 0.6.2 logs such checks. */
static void a_check_has_no_cap(void **state)
{
    (void)state;
    payers_open(LEGS_MAX);
    payments_fill(LEGS_MAX, LEGS_MAX);
    const uint64_t wide = next_id - LEGS_MAX;
    posted_check(APP, 1, 1);
    items_repeat(FULL, change(KIND_REFUND, wide, 0));
    posted_check(APP, 1, 1);
    uint32_t verdicts[2];
    for (uint32_t i = 0; i < 2; i++) {
        struct call *call = batch_make(i == 0 ? APP : ADMIN, REQUEST_ATOMIC, FULL);
        const struct execution execution = {.time_ns = driver.now_ns, .replicated = true};
        check_ok(ledger_begin(driver.ledger));
        check_ok(simulate_check(driver.ledger, &execution, call->request.bytes, &verdicts[i]));
        call_free(call);
    }
    assert_int_equal(verdicts[0], verdicts[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(payments_under_many_rules_stop_at_the_cap),
        TEST(a_deposed_leader_calls_no_batch_too_large),
        TEST(the_sizes_of_the_manual_fit),
        TEST(cheap_items_buy_no_allowance),
        TEST(lowerings_under_the_keys_own_mandates_stop_at_the_cap),
        TEST(dated_wide_payments_stop_at_the_cap),
        TEST(the_raises_of_holds_weigh_more_than_other_rows),
        TEST(holds_on_many_accounts_count),
        TEST(counters_that_are_written_count),
        TEST(a_request_leaves_at_most_two_seconds_of_debt),
        TEST(matching_mandates_and_their_givers_counts),
        TEST(the_batches_of_ordinary_businesses_fit),
        TEST(such_batches_also_fit_under_mandates),
        TEST(wide_payments_and_their_refunds_fit_also_when_resent),
        TEST(a_resend_of_an_aborted_batch_executes_nothing),
        TEST(a_resend_gets_its_outcome_although_it_fits_no_entry_any_more),
        TEST(legs_that_are_not_sent_are_bounded),
        TEST(a_simulation_judges_the_amounts_that_earlier_items_leave),
        TEST(a_check_has_no_cap)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
