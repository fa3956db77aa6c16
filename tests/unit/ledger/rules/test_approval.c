/*
 * Payments that wait for approval: the office's random requests against the reference model,
 * then the cases that the office does not have.
 */
#include "base/check.h"
#include "ledger/engine/internal.h"
#include "ledger/read/read.h"
#include "ledger/scrub/scrub.h"
#include "tests/support/driver_fixture.h"
#include "tests/support/follow_rig.h"
#include "tests/support/office.h"
#include "tests/support/users_rig.h"

#define SECOND_NS ((int64_t)1000000000)
#define SELLER    model_account_name(OFFICE_SELLER)
#define SHOP      model_account_name(OFFICE_SHOP)
enum { RUNS = 60, ROUNDS = 300, AT_ONCE_MAX = 5, CASES = 24 };

static struct office office;
static struct outcome outcome;

static enum code do_it(struct command command)
{
    return driver_do(&driver, &command, &outcome);
}

static void office_open(uint32_t level)
{
    const struct command raise = {.kind = COMMAND_LEVEL_RAISE, .level_raise.to = level};
    office_init(&office, level);
    driver_open(&driver);
    driver_lead(&driver);
    assert_int_equal(do_it(raise), CODE_OK);
    for (uint32_t i = 0; i < OFFICE_OPENING; i++) {
        assert_int_equal(do_it(office_opening(&office, i)), CODE_OK);
    }
}

static int set_up(void **state)
{
    (void)state;
    office_open(1);
    return 0;
}

static int office_close(void **state)
{
    office_deinit(&office);
    return tear_down(state);
}

/* With a scrub, and the ledger made anew from its records. */
static void money_is(uint32_t number, int64_t posted, int64_t held)
{
    struct account account;
    check_ok(ledger_begin(driver.ledger));
    check_ok(store_account(driver.ledger->txn, number, &account));
    assert_int_equal((int64_t)account_posted(&account), posted);
    assert_int_equal((int64_t)account_held(&account), held);
}

/* ---- at random ------------------------------------------------------------------------------ */

static enum payment_status wait_of(uint32_t id)
{
    return office.model.records[id].outcome.wait.status;
}

/* Gives how many seqs they take. */
static uint64_t deadlines_run(int64_t time_ns)
{
    uint64_t seqs = 0;
    for (uint32_t i = 1; i <= office.count; i++) {
        bool recorded = false;
        if (wait_of(i) == PAYMENT_PENDING) {
            const struct command end = {.kind = COMMAND_PAYMENT,
                                        .payment = {.id = uuid_of(i + 1), .step = STEP_DEADLINE}};
            (void)office_run(&office, &end, time_ns, &recorded);
        }
        seqs += recorded ? 1 : 0;
    }
    for (; model_due(&office.model, time_ns) != MODEL_NONE; seqs++) {
        (void)model_expire(&office.model, model_due(&office.model, time_ns), &(struct uuid){0}, 1,
                           time_ns);
    }
    return seqs;
}

/* What the ledger made of a payment's amounts. */
static void legs_are(const struct call *call, uint32_t id)
{
    static struct payment shown;
    struct reader reader = reader_of(call->request.outcomes.data, call->request.outcomes.size);
    check_ok(outcome_read(&reader, &outcome));
    if (outcome.code == CODE_OK && outcome.status != PAYMENT_PLAIN) {
        const struct model_posted *one = model_posted_payment(&office.model, id);
        check_ok(payment_read(&reader, &shown));
        assert_int_equal(shown.legs_count, one->legs_count);
        for (uint32_t i = 0; i < one->legs_count; i++) {
            assert_true(shown.legs[i].amount == one->legs[i].amount);
        }
    }
}

/* The clerk sees both accounts, so its simulation says all that the real request does. */
static void simulation_is_real(const struct call *simulation, const struct call *call)
{
    static struct outcome would;
    const struct buffer *bytes = &simulation->request.outcomes;
    struct reader reader = reader_of(bytes->data, bytes->size);
    check_ok(outcome_read(&reader, &would));
    call_outcome(call, 0, &outcome);
    assert_int_equal(would.code, outcome.code);
    assert_int_equal(would.status, outcome.status);
    assert_int_equal(would.rows_count, outcome.rows_count);
    for (uint32_t i = 0; i < would.rows_count; i++) {
        assert_true(would.rows[i].posted == outcome.rows[i].posted &&
                    would.rows[i].held == outcome.rows[i].held);
    }
    if (outcome.code == CODE_OK) {
        legs_are(simulation, office_id(&office, &outcome.id));
    }
}

/* The clerk cannot read the expiring account of a grant, which came without a key. */
static bool follows_grant(const struct payment *payment)
{
    uint32_t id = office_id(&office, &payment->id);
    while (office.payments[id].original != 0) {
        id = (uint32_t)office.payments[id].original - 1;
    }
    return office.senders[id] == 0;
}

/* Several requests in one entry: the later ones see the earlier ones in the overlay alone. */
static void round_run(uint64_t *random)
{
    static struct command commands[AT_ONCE_MAX];
    struct call *calls[AT_ONCE_MAX];
    const uint64_t count = 1 + test_random(random) % AT_ONCE_MAX;
    uint64_t seq = driver_seq(&driver);
    driver.now_ns += (int64_t)(1 + test_random(random) % 3) * SECOND_NS / 8;
    for (uint64_t i = 0; i < count; i++) {
        commands[i] = office_draw(&office, test_random(random), driver.now_ns);
        calls[i] = call_make(REQUEST_SINGLE, &commands[i], 1);
        driver_submit(&driver, calls[i]);
    }
    struct call *simulation = call_make(REQUEST_INDEPENDENT, commands, 1);
    const bool simulates =
        commands[0].kind == COMMAND_PAYMENT && commands[0].payment.step == STEP_NONE &&
        commands[0].sender.user == OFFICE_CLERK && !follows_grant(&commands[0].payment);
    if (simulates) {
        (void)driver_simulate(&driver, simulation, driver.now_ns + 1000);
    }
    driver_settle(&driver);
    const int64_t time_ns = calls[0]->request.time_ns;
    const uint64_t lapsed = deadlines_run(time_ns);
    seq += lapsed;
    for (uint64_t i = 0; i < count; i++) {
        bool recorded = false;
        call_outcome(calls[i], 0, &outcome);
        assert_int_equal(outcome.code, office_run(&office, &commands[i], time_ns, &recorded));
        if (commands[i].kind == COMMAND_PAYMENT && outcome.seq != 0) {
            assert_int_equal(outcome.replayed, !recorded);
            const uint32_t id = office_id(&office, &outcome.id);
            assert_int_equal(payment_waited(outcome.status) ? outcome.status : PAYMENT_PLAIN,
                             wait_of(id));
            legs_are(calls[i], id);
        }
        if (i == 0 && simulates && lapsed == 0) {
            simulation_is_real(simulation, calls[0]);
        }
        seq += recorded ? 1 : 0;
        call_free(calls[i]);
    }
    call_free(simulation);
    seq += deadlines_run(ledger_position(driver.ledger).time_ns); /* returned credit expires */
    assert_int_equal(driver_seq(&driver), seq);
    for (uint32_t account = OFFICE_SELLER; office.model.books.accounts[account].exists; account++) {
        const struct model_account *books = &office.model.books.accounts[account];
        money_is(account, (int64_t)model_posted(books), (int64_t)model_held(books));
    }
}

/* A bit for each kind of case that the runs must reach. */
static uint32_t cases_of(uint32_t id)
{
    const struct model_payment *one = &office.payments[id];
    const struct model_posted *done = model_posted_payment(&office.model, id);
    const struct model_outcome *kept = &office.model.records[id].outcome;
    const enum code code = kept->code;
    const bool goes_back = one->follows == FIELD_NONE && one->legs_count == 2 &&
                           one->legs[0].debit == one->legs[1].credit && !one->legs[0].up_to &&
                           (code == CODE_OK || kept->per == PERIOD_BALANCE);
    const bool approved = done != NULL && wait_of(id) == PAYMENT_APPROVED;
    const bool cases[] = {
        wait_of(id) == PAYMENT_REFUSED,
        wait_of(id) == PAYMENT_LAPSED,
        approved && one->legs[0].up_to && done->legs[0].amount < one->legs[0].amount,
        approved && one->conditions_count > 0,
        approved && one->follows == FIELD_REFUND && done->legs_count > 1 &&
            done->legs[1].amount > 0,
        code == CODE_CONDITION_FAILED,
        approved && one->all_captures,
        approved && one->force,
        payment_turned_down(wait_of(id)) && one->all_captures,
        done != NULL && one->keep,
        done != NULL && one->follows == FIELD_RAISE,
        code == CODE_APPROVAL_NEEDED && one->follows == FIELD_RAISE,
        code == CODE_APPROVAL_NEEDED && one->follows == FIELD_CAPTURE,
        code == CODE_APPROVAL_NEEDED && one->force && one->follows == FIELD_NONE,
        approved && one->force && one->follows == FIELD_NONE && one->legs_count > 1,
        approved && one->force && one->follows == FIELD_NONE,
        approved && one->use_expiring && done->legs_count > 1,
        approved && done->use_expiring && one->follows == FIELD_REFUND,
        payment_turned_down(wait_of(id)) && one->use_expiring && done->legs_count > 1,
        wait_of(id) == PAYMENT_REFUSED && code == CODE_ACCOUNT_EXPIRED,
        done != NULL && one->follows == FIELD_LOWER,
        kept->of_payee && kept->per == PERIOD_TOTAL,
        kept->of_payee && one->hold_seconds == 0 && goes_back, /* it would wait, so is not netted */
        kept->spared_by != 0 && goes_back && !one->force && wait_of(id) == PAYMENT_PLAIN};
    static_assert(ARRAY_COUNT(cases) == CASES, "all are counted");
    uint32_t bits = 0;
    for (uint32_t i = 0; i < CASES; i++) {
        bits |= cases[i] ? 1U << i : 0;
    }
    return bits;
}

static void the_office_agrees_with_its_model(void **state)
{
    uint64_t random = test_seed();
    uint32_t reached = 0;
    for (uint32_t run = 0; run < RUNS || reached != (1U << CASES) - 1; run++) {
        if (run == 10 * RUNS) {
            fail_msg("no run has case %d", __builtin_ctz(~reached));
        }
        office_open(run % 3 == 0 ? 6 : run % 3 == 1 ? 7 : 3 + run / 3 % 2);
        for (uint32_t round = 0; round < ROUNDS; round++) {
            round_run(&random);
            if (test_random(&random) % 50 == 0) {
                driver_resign(&driver);
                driver_lead(&driver);
            }
        }
        for (uint32_t i = 1; i <= office.count; i++) {
            reached |= cases_of(i);
        }
        (void)office_close(state);
    }
}

/* ---- one by one ----------------------------------------------------------------------------- */

static struct command step(enum payment_step which, uint64_t id, uint64_t user)
{
    return sent_by((struct command){.kind = COMMAND_PAYMENT,
                                    .payment = {.id = uuid_of(id), .step = (uint8_t)which}},
                   user, 1);
}

static void waits(struct command command)
{
    assert_int_equal(do_it(command), CODE_OK);
    assert_int_equal(outcome.status, PAYMENT_PENDING);
}

static struct command large(uint64_t id, uint64_t user)
{
    return sent_by(make_payment(id, SELLER, SHOP, 200), user, user == 0 ? 0 : 1);
}

static enum code both_approve(uint64_t id)
{
    waits(step(STEP_APPROVE, id, OFFICE_ANNA));
    return do_it(step(STEP_APPROVE, id, OFFICE_BEN));
}

/* Judged by itself at this time, as where the leader has not come to the end yet. */
static enum code last_approval_at(int64_t time_ns)
{
    struct ledger *ledger = driver.ledger;
    struct command command = step(STEP_APPROVE, 1, OFFICE_BEN);
    struct item item = {0};
    struct decision decision;
    overlay_clear(&ledger->trial, &ledger->store_view.view);
    classify(&ledger->trial.view, 0, &command, &item);
    ledger_execute(&ledger->trial.view, &(struct execution){.time_ns = time_ns},
                   driver_seq(&driver) + 1, &command, TEXT("unread"), &decision);
    overlay_clear(&ledger->trial, &ledger->store_view.view);
    return decision.code;
}

static void at_the_deadline_it_is_too_late(void **state)
{
    (void)state;
    waits(large(1, OFFICE_CLERK));
    const int64_t ends_ns = outcome.time_ns + 4 * SECOND_NS;
    waits(step(STEP_APPROVE, 1, OFFICE_ANNA));
    assert_int_equal(last_approval_at(ends_ns - 1), CODE_OK);
    assert_int_equal(last_approval_at(ends_ns), CODE_NOT_APPROVED);
    driver.now_ns = ends_ns;
    driver_settle(&driver); /* nobody asks for anything */
    money_is(OFFICE_SELLER, 0, 0);
}

static void nothing_goes_round_the_wait(void **state)
{
    (void)state;
    waits(large(1, OFFICE_CLERK));
    assert_int_equal(do_it(make_capture(2, 1, 0)), CODE_ORIGINAL_DIFFERS);
    assert_int_equal(do_it(make_release(3, 1)), CODE_ORIGINAL_DIFFERS);
    assert_int_equal(do_it(make_refund(4, 1, 0)), CODE_ORIGINAL_DIFFERS);
    assert_int_equal(do_it(make_hold(5, SELLER, SHOP, 200, 9)), CODE_APPROVAL_NEEDED);
    assert_int_equal(do_it(make_update(SHOP, ACCOUNT_CLOSED)), CODE_ACCOUNT_NOT_EMPTY);
    const struct command items[] = {make_refund(6, 1, 0), make_refund(7, 1, 0), large(8, 0)};
    for (uint32_t first = 0; first <= 2; first += 2) {
        struct call *call = call_make(REQUEST_ATOMIC, items + first, 3 - first);
        driver_call(&driver, call);
        assert_int_equal(call_code(call, 0),
                         first == 0 ? CODE_ORIGINAL_DIFFERS : CODE_APPROVAL_NEEDED);
        call_free(call);
    }
    assert_int_equal(
        do_it((struct command){.kind = COMMAND_RULE_END,
                               .rule_end = {text_of(model_rule_name(OFFICE_RULE_EACH))}}),
        CODE_OK);
    money_is(OFFICE_SELLER, 0, 200);
    assert_int_equal(both_approve(1), CODE_OK);
    money_is(OFFICE_SELLER, -200, 0);
}

static void a_client_names_nothing_but_the_id(void **state)
{
    (void)state;
    waits(large(1, OFFICE_CLERK));
    struct command forged[] = {large(1, OFFICE_ANNA), step(STEP_DEADLINE, 1, OFFICE_ANNA),
                               step(STEP_APPROVE, 1, OFFICE_ANNA)};
    forged[0].payment.step = STEP_APPROVE;
    for (uint32_t i = 0; i < ARRAY_COUNT(forged); i++) {
        struct call *call = call_make(i < 2 ? REQUEST_SINGLE : REQUEST_ATOMIC, &forged[i], 1);
        driver_call(&driver, call);
        assert_int_equal(call->request.code, CODE_INVALID_REQUEST);
        call_free(call);
    }
}

static void the_sender_needs_his_right_to_the_end(void **state)
{
    (void)state;
    waits(large(1, OFFICE_FRIEND));
    waits(large(2, OFFICE_CLERK));
    waits(large(3, 0));
    struct command anew = office_opening(&office, OFFICE_OPENING - 2);
    assert_int_equal(
        do_it((struct command){.kind = COMMAND_MANDATE_END, .rule_end = {anew.rule_create.id}}),
        CODE_OK);
    anew.rule_create.id = TEXT("user0:another");
    assert_int_equal(do_it(anew), CODE_OK);
    assert_int_equal(both_approve(1), CODE_NOT_APPROVED);
    assert_int_equal(do_it(make_key_end(model_user_name(OFFICE_CLERK - 1), 1)), CODE_OK);
    assert_int_equal(both_approve(2), CODE_NOT_APPROVED);
    assert_int_equal(do_it(make_user("root", ROLE_ADMIN, NULL)), CODE_OK);
    assert_int_equal(do_it(sent_by(make_access(true), OFFICE_BOT + 1, 1)), CODE_OK);
    assert_int_equal(both_approve(3), CODE_NOT_APPROVED);
    waits(large(4, OFFICE_BOT + 1));
    driver.now_ns += 5 * SECOND_NS;
    driver_settle(&driver); /* a deadline needs nobody's key */
    money_is(OFFICE_SELLER, 0, 0);
}

/* He sent them from his own account, so that no mandate has counted them. */
static void a_mandate_that_he_needs_only_now_is_not_overspent(void **state)
{
    (void)state;
    const uint64_t user = OFFICE_BOT + 1;
    assert_int_equal(do_it(make_user("cashier", ROLE_PAY, SELLER)), CODE_OK);
    const struct command limits[] = {
        limited_to(make_mandate("c:total", "cashier", SELLER, ""), 199, PERIOD_TOTAL),
        limited_to(make_mandate("c:each", "cashier", SELLER, ""), 199, PERIOD_PAYMENT),
        limited_to(make_mandate("c:wide", "cashier", SELLER, ""), 200, PERIOD_PAYMENT)};
    for (uint32_t i = 0; i < ARRAY_COUNT(limits); i++) {
        assert_int_equal(do_it(limits[i]), CODE_OK);
    }
    for (uint64_t id = 1; id <= 3; id++) {
        waits(large(id, user));
    }
    struct command demoted = make_frozen("cashier", false);
    demoted.user_update.has_role = true;
    demoted.user_update.role = ROLE_READ;
    assert_int_equal(do_it(demoted), CODE_OK);
    assert_int_equal(both_approve(1), CODE_NOT_APPROVED);
    assert_int_equal(do_it(make_mandate_end("c:total")), CODE_OK);
    assert_int_equal(both_approve(2), CODE_NOT_APPROVED);
    assert_int_equal(do_it(make_mandate_end("c:each")), CODE_OK);
    assert_int_equal(both_approve(3), CODE_OK);
    money_is(OFFICE_SELLER, -200, 0);
}

static u128 refunded(uint64_t seq)
{
    static struct payment_shown view;
    check_ok(read_payment(driver.ledger->txn, seq, &view));
    return view.taken[0];
}

static void a_forced_refund_waits_too(void **state)
{
    (void)state;
    struct command paid = make_payment(1, SHOP, SELLER, 300);
    add_leg(&paid, SHOP, SELLER, 5);
    assert_int_equal(do_it(paid), CODE_OK);
    const uint64_t seq = outcome.seq;
    assert_int_equal(do_it(make_update(SELLER, ACCOUNT_FROZEN)), CODE_OK);
    struct command refund = make_refund(2, 1, 0);
    refund.payment.force = true;
    waits(refund);
    assert_true(refunded(seq) == 0);
    assert_int_equal(do_it(make_refund(3, 1, 0)), CODE_EXCEEDS_ORIGINAL);
    assert_int_equal(both_approve(2), CODE_OK);
    assert_true(refunded(seq) == 300);
    money_is(OFFICE_SELLER, 0, 0);
}

static void a_refusal_frees_the_original_and_the_reference(void **state)
{
    (void)state;
    assert_int_equal(do_it(make_payment(1, SHOP, SELLER, 300)), CODE_OK);
    const uint64_t seq = outcome.seq;
    struct command refund = make_refund(2, 1, 150);
    refund.payment.has_reference = true;
    refund.payment.reference = TEXT("return 7");
    waits(refund);
    refund.payment.id = uuid_of(3);
    assert_int_equal(do_it(refund), CODE_REFERENCE_CONFLICT);
    assert_int_equal(do_it(step(STEP_REJECT, 2, OFFICE_CLEO)), CODE_NOT_APPROVED);
    assert_true(refunded(seq) == 0);
    refund.payment.id = uuid_of(4);
    refund.payment.legs[0].amount = 300;
    waits(refund);
}

static void a_chain_through_an_empty_account_can_not_wait(void **state)
{
    (void)state;
    assert_int_equal(do_it(make_account("empty", "EUR", false, 0)), CODE_OK);
    struct command chain = make_payment(1, SELLER, "empty", 200);
    add_leg(&chain, "empty", SHOP, 200);
    assert_int_equal(do_it(chain), CODE_INSUFFICIENT_FUNDS);
    money_is(OFFICE_SELLER, 0, 0);
}

/* As an old page has it: after the first of the last two approvals. */
static void pending_again(struct store_view *view, struct position *position)
{
    const struct followed old = {
        .status = PAYMENT_PENDING, .newest_seq = position->seq - 1, .legs_count = 1};
    state_followed_put(&view->view, position->seq - 2, &old);
}

static void the_scrub_finds_a_posted_payment_that_waits_again(void **state)
{
    (void)state;
    struct position position;
    waits(large(1, OFFICE_CLERK));
    assert_int_equal(both_approve(1), CODE_OK);
    driver_resign(&driver);
    check_ok(ledger_commit(driver.ledger));
    driver_change(&driver, pending_again);
    driver.damaged = true;
    check_status(scrub_all(driver.ledger, &position), STATUS_CORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_office_agrees_with_its_model),
        cmocka_unit_test_setup_teardown(a_refusal_frees_the_original_and_the_reference, set_up,
                                        office_close),
        cmocka_unit_test_setup_teardown(the_scrub_finds_a_posted_payment_that_waits_again, set_up,
                                        office_close),
        cmocka_unit_test_setup_teardown(at_the_deadline_it_is_too_late, set_up, office_close),
        cmocka_unit_test_setup_teardown(nothing_goes_round_the_wait, set_up, office_close),
        cmocka_unit_test_setup_teardown(a_client_names_nothing_but_the_id, set_up, office_close),
        cmocka_unit_test_setup_teardown(the_sender_needs_his_right_to_the_end, set_up,
                                        office_close),
        cmocka_unit_test_setup_teardown(a_mandate_that_he_needs_only_now_is_not_overspent, set_up,
                                        office_close),
        cmocka_unit_test_setup_teardown(a_forced_refund_waits_too, set_up, office_close),
        cmocka_unit_test_setup_teardown(a_chain_through_an_empty_account_can_not_wait, set_up,
                                        office_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
