/* The weights of a whole atomic batch. test_atomic_work.c has those of single items. */
#include "tests/support/atomic_rig.h"

enum { APART = 5000, APART_LEGS = 5 };
static char others[2 * APART * APART_LEGS][12];

static void others_open(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        (void)snprintf(others[i], sizeof(others[i]), "app:o%u", i);
        items[i % APART] = make_account(others[i], "EUR", false, -1);
        if ((i + 1) % APART == 0 || i + 1 == count) {
            assert_int_equal(batch_do(NOBODY, REQUEST_INDEPENDENT, i % APART + 1), CODE_OK);
        }
    }
}

/* Each item has ten accounts of its own. Returns the first id. */
static uint64_t apart_fill(bool is_reverse)
{
    for (uint32_t i = 0; i < APART * APART_LEGS; i++) {
        const char *debit = others[2 * i + is_reverse];
        const char *credit = others[2 * i + !is_reverse];
        if (i % APART_LEGS == 0) {
            items[i / APART_LEGS] = pay(debit, credit, 10);
        } else {
            add_leg(&items[i / APART_LEGS], debit, credit, 10);
        }
    }
    return next_id - APART;
}

/* This date changes the sums of every tier, as one of the last month does every two years. */
static void apart_post(uint64_t user)
{
    for (uint32_t i = 0; i < APART; i++) {
        items[i].payment.has_effective_at = true;
        items[i].payment.effective_at_ns = driver.now_ns - INT64_C(700) * 86400 * SECOND_NS;
    }
    posted_check(user, APART, APART);
}

/* Fills the ledger with rules on what the payees of payments_fill receive. */
static void credit_rules_make(uint32_t count, enum period per, uint32_t exceptions)
{
    for (uint32_t i = 0; i < count; i++) {
        char id[16];
        (void)snprintf(id, sizeof(id), "app:l%u", limits_count++);
        struct command rule = make_rule(id, "*", (u128)PLENTY * PLENTY, per);
        rule.rule_create.each_credit = true;
        rule.rule_create.credit = TEXT("*");
        for (struct patterns *except = &rule.rule_create.except; except->count < exceptions;) {
            except->list[except->count++] = TEXT("app:none:*");
        }
        EXPECT(NOBODY, rule, OK);
    }
}

/* Each leg has a payee of its own, so a balance rule passes over the legs for each of them. */
static void wide_fill(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        items[i] = pay("app:0", others[0], 10);
        for (uint32_t leg = 1; leg < LEGS_MAX; leg++) {
            add_leg(&items[i], "app:0", others[leg], 10);
        }
    }
}

static void balance_rules_are_work_without_a_counter(void **state)
{
    (void)state;
    payers_open(FULL);
    others_open(LEGS_MAX);
    credit_rules_make(2, PERIOD_BALANCE, 0);
    payments_fill(FULL, 1);
    posted_check(APP, FULL, FULL);
    credit_rules_make(IN_FORCE_MAX - 2, PERIOD_BALANCE, 0);
    wide_fill(10);
    posted_check(APP, 10, 10);
    wide_fill(20);
    refused_check(APP, 20);
}

static void exceptions_are_work(void **state)
{
    (void)state;
    payers_open(FULL);
    credit_rules_make(40, PERIOD_PAYMENT, EXCEPTIONS_MAX);
    payments_fill(FULL, 1);
    refused_check(APP, FULL);
    for (uint32_t i = 0; i < 40; i++) {
        char id[16];
        (void)snprintf(id, sizeof(id), "app:l%u", i);
        EXPECT(NOBODY, make_rule_end(id), OK);
    }
    credit_rules_make(40, PERIOD_PAYMENT, 0);
    payments_fill(FULL, 1);
    posted_check(APP, FULL, FULL);
}

static void five_thousand_items_of_five_legs_fit_with_one_date(void **state)
{
    (void)state;
    payers_open(1);
    others_open(ARRAY_COUNT(others));
    agent_make();
    limits_make(2, "app:*", NULL);
    limits_make(1, "app:*", "app:agent");
    const uint64_t paid = apart_fill(false);
    apart_post(AGENT);
    (void)apart_fill(true);
    for (uint32_t i = 0; i < APART * APART_LEGS; i++) {
        struct payment *payment = &items[i / APART_LEGS].payment;
        payment->up_to = payment->legs[i % APART_LEGS].up_to = true;
    }
    apart_post(AGENT);
    items_follow(APART, paid, KIND_REFUND, 0);
    apart_post(AGENT);
    const uint64_t held = apart_fill(false);
    for (uint32_t i = 0; i < APART; i++) {
        items[i].payment.kind = KIND_HOLD;
        items[i].payment.hold_seconds = 3600;
    }
    posted_check(AGENT, APART, APART);
    items_follow(APART, held, KIND_CAPTURE, 1);
    for (uint32_t i = 0; i < APART * APART_LEGS; i++) { /* each leg frees a part */
        struct payment *payment = &items[i / APART_LEGS].payment;
        payment->short_form = false;
        payment->legs_count = APART_LEGS;
        payment->legs[i % APART_LEGS].amount = 1;
    }
    apart_post(APP);

    (void)apart_fill(false);
    items[APART - 1] = pay(payers[0], "nobody", 1);
    assert_int_equal(batch_do(AGENT, REQUEST_ATOMIC, APART), CODE_ACCOUNT_NOT_FOUND);
}

/* The first item aborts the batch. No account has the names of the others. */
static void unknown_fill(uint32_t count, uint32_t legs)
{
    items[0] = pay(payers[0], "nobody", 1);
    for (uint32_t i = 0; i < 2 * (count - 1) * legs; i += 2) {
        (void)snprintf(others[i], sizeof(others[i]), "%x", i + 0x100);
        (void)snprintf(others[i + 1], sizeof(others[i]), "%x", i + 0x101);
        if (i / 2 % legs == 0) {
            items[1 + i / 2 / legs] = pay(others[i], others[i + 1], 1);
        } else {
            add_leg(&items[1 + i / 2 / legs], others[i], others[i + 1], 1);
        }
    }
}

static void aborted_check(uint64_t user, uint32_t count)
{
    const uint64_t seq = driver_seq(&driver);
    assert_int_equal(batch_do(user, REQUEST_ATOMIC, count), CODE_BATCH_ABORTED);
    assert_int_equal(driver_seq(&driver) - seq, count);
}

static void the_names_of_an_aborted_batch_count(void **state)
{
    (void)state;
    payers_open(WIDE);
    unknown_fill(300, LEGS_MAX);
    refused_check(APP, 300);
    aborted_check(ADMIN, 300);
    unknown_fill(FULL, 1);
    aborted_check(APP, FULL);
    payments_fill(WIDE, LEGS_MAX);
    items[0] = pay(payers[0], "nobody", 1);
    aborted_check(APP, WIDE);
}

/* Its first item exceeds a payee's limit, and the others would have it rejected without a record.
 */
static void probe_check(uint32_t count)
{
    const uint64_t seq = driver_seq(&driver);
    items[0] = pay(payers[0], "bob", 2);
    struct call *call = batch_make(APP, REQUEST_ATOMIC, count);
    driver_call(&driver, call);
    assert_int_equal(call->request.code, CODE_OK);
    assert_int_equal(call_code(call, 0), CODE_LIMIT_EXCEEDED);
    assert_int_equal(call_code(call, count - 1), CODE_BATCH_ABORTED);
    assert_int_equal(driver_seq(&driver), seq + 1);
    call_free(call);
}

static void the_refusal_of_a_hidden_payee_is_always_recorded(void **state)
{
    (void)state;
    payers_open(1);
    struct command rule = make_rule("most", "*", 501, PERIOD_BALANCE);
    rule.rule_create.each_credit = true;
    rule.rule_create.credit = TEXT("bob");
    EXPECT(NOBODY, rule, OK);
    unknown_fill(300, LEGS_MAX);
    probe_check(300);
    items[1] = items[2] = pay(payers[0], "shop", 1);
    items[2].payment.legs[0].amount = 2;
    probe_check(3);
    EXPECT(APP, items[1], OK);
    items[0] = pay(payers[0], "bob", 2);
    items[1] = pay(payers[0], "shop", 1);
    aborted_check(APP, 2); /* a batch that can be logged is logged whole */

    payments_fill(1, LEGS_MAX);
    EXPECT(APP, items[0], OK);
    const uint64_t wide = next_id - 1;
    items_fill(WIDE, KIND_REFUND, wide);
    items[0] = pay(payers[0], "bob", 2);
    aborted_check(APP, WIDE);
    items_fill(WIDE, KIND_REFUND, wide); /* these no longer fit the budget for wide operations */
    probe_check(WIDE);
}

static void a_hidden_payee_is_not_asked_beyond_the_budget_for_wide_operations(void **state)
{
    (void)state;
    payers_open(1);
    struct command rule = make_rule("most", "*", 0, PERIOD_BALANCE);
    rule.rule_create.each_credit = true;
    rule.rule_create.credit = TEXT("bob");
    EXPECT(NOBODY, rule, OK);
    payments_fill(1, LEGS_MAX);
    EXPECT(APP, items[0], OK);
    items_fill(1, KIND_REFUND, next_id - 1);
    items[1] = pay(payers[0], "bob", 1);
    driver.ledger->wide_legs = WIDE_LEGS_BURST;
    assert_int_equal(batch_do(APP, REQUEST_ATOMIC, 2), CODE_OVERLOADED);
    driver.now_ns += SECOND_NS;
    assert_int_equal(batch_do(APP, REQUEST_ATOMIC, 2), CODE_LIMIT_EXCEEDED);
}

static void references_count_if_they_must_be_normalized(void **state)
{
    (void)state;
    enum { BYTES = 72 };
    static char texts[FULL][BYTES + 1];
    payers_open(FULL);
    limits_make(12, "app:*", NULL);
    for (uint32_t odd = 0; odd < 2; odd++) {
        payments_fill(FULL, 1);
        items_date(FULL);
        for (uint32_t i = 0; i < FULL; i++) {
            (void)snprintf(texts[i], sizeof(texts[i]), "%0*u%s", BYTES - 2, i,
                           odd == 1 ? "\xC3\xBC" : "ue");
            items[i].payment.has_reference = true;
            items[i].payment.reference = text_of(texts[i]);
        }
        assert_int_equal(batch_do(APP, REQUEST_ATOMIC, FULL),
                         odd == 1 ? CODE_BATCH_TOO_LARGE : CODE_OK);
    }
}

/* No single item takes more than is usual. */
static void all_items_together_have_a_cap(void **state)
{
    (void)state;
    payers_open(FULL);
    others_open(APART);
    limits_make(9, "app:*", NULL);
    payments_fill(FULL, 1);
    for (uint32_t i = 0; i < FULL * (APART_LEGS - 1); i++) {
        add_leg(&items[i % FULL], payers[i % FULL], others[i % APART], 10);
    }
    items_date(FULL);
    refused_check(APP, FULL);
    posted_check(APP, APART, APART);
}

static void raised_holds_pay_for_their_accounts(void **state)
{
    (void)state;
    enum { COUNT = 1000 };
    payers_open(1);
    others_open(2 * COUNT * APART_LEGS);
    limits_make(1, "bob", NULL);
    const uint64_t first = apart_fill(false);
    for (uint32_t i = 0; i < COUNT; i++) {
        items[i].payment.kind = KIND_HOLD;
        items[i].payment.hold_seconds = 3600;
    }
    posted_check(APP, COUNT, COUNT);
    items_follow(COUNT, first, KIND_RAISE, 1);
    for (uint32_t i = 0; i < COUNT; i++) {
        items[i].payment.short_form = false;
        items[i].payment.legs_count = APART_LEGS;
    }
    posted_check(APP, COUNT, COUNT);
    items_follow(COUNT, first, KIND_RELEASE, 0);
    refused_check(APP, COUNT);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, work_set_up, bank_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(five_thousand_items_of_five_legs_fit_with_one_date),
        TEST(balance_rules_are_work_without_a_counter),
        TEST(exceptions_are_work),
        TEST(a_hidden_payee_is_not_asked_beyond_the_budget_for_wide_operations),
        TEST(the_refusal_of_a_hidden_payee_is_always_recorded),
        TEST(the_names_of_an_aborted_batch_count),
        TEST(references_count_if_they_must_be_normalized),
        TEST(raised_holds_pay_for_their_accounts),
        TEST(all_items_together_have_a_cap)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
