/* Limits that restore what a hold frees, and the scrub of the rows that holds change later. */
#include "ledger/engine/internal.h"
#include "ledger/scrub/scrub.h"
#include "tests/support/check.h"
#include "tests/support/follow_rig.h"
#include "tests/support/limit_rig.h"

enum { DAY_SECONDS = 86400, HOLD = 10, MANY = 100000 };

static struct command restoring(struct command command)
{
    command.rule_create.restores = true;
    return command;
}

static struct command of_tier(struct command command, const char *tier)
{
    command.rule_create.has_tier = true;
    command.rule_create.tier = text_of(tier);
    return command;
}

static struct command make_tier(const char *account, const char *tier)
{
    return (struct command){.kind = COMMAND_ACCOUNT_UPDATE,
                            .account_update = {.account = {.text = text_of(account)},
                                               .has_tier = true,
                                               .tier = text_of(tier)}};
}

static struct command make_raise(uint64_t id, u128 amount)
{
    struct command raise = make_follower(id, HOLD, amount);
    raise.payment.kind = KIND_RAISE;
    return raise;
}

static struct command make_hold_refund(u128 amount)
{
    struct command refund = make_refund(next_id++, HOLD, amount);
    refund.payment.all_captures = true;
    return refund;
}

static void available_is(uint64_t user, int64_t available)
{
    EXPECT(user, pay("alice", "shop", MANY), LIMIT_EXCEEDED);
    assert_int_equal((int64_t)outcome.available, available);
}

static int set_up(void **state)
{
    (void)limit_set_up(state);
    EXPECT(NOBODY, ((struct command){.kind = COMMAND_LEVEL_RAISE, .level_raise.to = 3}), OK);
    EXPECT(NOBODY, pay("bank", "alice", 2 * (u128)MANY), OK);
    return 0;
}

static void a_release_an_expiry_and_a_partial_capture_restore(void **state)
{
    (void)state;
    EXPECT(ADMIN, restoring(make_rule("daily", "alice", 150, PERIOD_DAY)), OK);
    EXPECT(ALICE, make_hold(HOLD, "alice", "shop", 100, 60), OK);
    available_is(ALICE, 50);
    EXPECT(ADMIN, make_release(next_id++, HOLD), OK);
    available_is(ALICE, 150);
    EXPECT(ALICE, make_hold(HOLD + 1, "alice", "shop", 100, 60), OK);
    EXPECT(ADMIN, make_capture(HOLD + 2, HOLD + 1, 30), OK);
    available_is(ALICE, 120);
    EXPECT(ADMIN, make_refund(next_id++, HOLD + 2, 0), OK);
    available_is(ALICE, 120);
    EXPECT(ALICE, make_hold(HOLD + 3, "alice", "shop", 100, 60), OK);
    struct command part = make_capture(next_id++, HOLD + 3, 20);
    part.payment.keep = true;
    EXPECT(ADMIN, part, OK);
    available_is(ALICE, 20);
    clock_set("2040-02-28T12:02:00Z");
    available_is(ALICE, 100);
    EXPECT(ADMIN, make_rule("strict", "alice", 50, PERIOD_DAY), OK);
    EXPECT(ALICE, make_hold(HOLD + 4, "alice", "shop", 50, 60), OK);
    EXPECT(ADMIN, make_release(next_id++, HOLD + 4), OK);
    EXPECT(ALICE, pay("alice", "shop", 1), LIMIT_EXCEEDED);
}

static void only_the_period_that_counted_gets_anything_back(void **state)
{
    (void)state;
    EXPECT(ADMIN, restoring(limited_to(make_mandate("m", "bot", "alice", ""), 150, PERIOD_DAY)),
           OK);
    EXPECT(BOT, make_hold(HOLD, "alice", "shop", 100, 9 * (uint64_t)DAY_SECONDS), OK);
    clock_set("2040-02-29T00:00:00Z");
    EXPECT(BOT, pay("alice", "shop", 100), OK);
    EXPECT(BOT, make_raise(next_id++, 40), OK);
    available_is(BOT, 10);
    EXPECT(ADMIN, make_capture(next_id++, HOLD, 70), OK);
    available_is(BOT, 50);
}

static void each_tier_keeps_its_counter_and_gets_back_its_own_part(void **state)
{
    (void)state;
    EXPECT(ADMIN, of_tier(restoring(make_rule("basic", "alice", 100, PERIOD_DAY)), ""), OK);
    EXPECT(ADMIN, of_tier(restoring(make_rule("gold", "alice", 500, PERIOD_DAY)), "gold"), OK);
    EXPECT(ALICE, make_hold(HOLD, "alice", "shop", 80, 60), OK);
    EXPECT(ALICE, make_tier("alice", "gold"), NOT_ALLOWED);
    EXPECT(ADMIN, make_tier("alice", "gold"), OK);
    EXPECT(ALICE, make_raise(next_id++, 300), OK);
    available_is(ALICE, 200);
    EXPECT(ADMIN, make_tier("alice", ""), OK);
    available_is(ALICE, 20);
    EXPECT(ADMIN, make_capture(next_id++, HOLD, 60), OK);
    available_is(ALICE, 40);
    EXPECT(ADMIN, make_tier("alice", "gold"), OK);
    available_is(ALICE, 500);
}

static void a_change_of_tier_cannot_make_a_freeze_fail(void **state)
{
    (void)state;
    struct command freeze = make_update("alice", ACCOUNT_FROZEN);
    struct command late = make_tier("alice", "silver");
    freeze.account_update.has_if_seq = late.account_update.has_if_seq = true;
    freeze.account_update.if_seq = late.account_update.if_seq = driver_seq(&driver);
    EXPECT(ADMIN, make_tier("alice", "gold"), OK);
    EXPECT(ADMIN, late, CHANGED_MEANWHILE);
    EXPECT(ADMIN, freeze, OK);
}

static void the_end_of_a_hold_reads_a_bounded_number_of_raises(void **state)
{
    (void)state;
    enum { RAISES = RESTORE_RECORDS_MAX + 7, MAX = 2 * RAISES };
    struct command *raises = calloc(RAISES, sizeof(*raises));
    assert_non_null(raises);
    for (uint32_t i = 0; i < RAISES; i++) {
        raises[i] = make_raise(next_id++, 1);
    }
    EXPECT(ADMIN, restoring(make_rule("daily", "alice", MAX, PERIOD_DAY)), OK);
    EXPECT(ALICE, make_hold(HOLD, "alice", "shop", 100, 60), OK);
    struct call *call = call_make(REQUEST_INDEPENDENT, raises, RAISES);
    driver_call(&driver, call);
    call_free(call);
    free(raises);
    available_is(ALICE, MAX - 100 - RAISES);
    EXPECT(ADMIN, make_release(next_id++, HOLD), OK);
    available_is(ALICE, MAX - 7);
}

static void a_pending_refund_counts_against_its_hold_until_it_is_rejected(void **state)
{
    (void)state;
    struct command rule = make_rule("check", "shop", 50, PERIOD_PAYMENT);
    rule.rule_create.approvers = (struct patterns){1, {TEXT("bob")}};
    rule.rule_create.exempt_forced = true;
    struct command capture = make_capture(HOLD + 1, HOLD, 80);
    capture.payment.keep = true;
    EXPECT(ADMIN, rule, OK);
    EXPECT(ALICE, make_hold(HOLD, "alice", "shop", 100, 60), OK);
    EXPECT(ADMIN, capture, OK);
    for (int of_hold = 0; of_hold < 2; of_hold++) {
        const struct command refund =
            of_hold ? make_hold_refund(60) : make_refund(next_id++, HOLD + 1, 60);
        const struct command reject = {.kind = COMMAND_PAYMENT,
                                       .payment = {.id = refund.payment.id, .step = STEP_REJECT}};
        EXPECT(ADMIN, refund, OK);
        assert_int_equal(outcome.status, PAYMENT_PENDING);
        EXPECT(ADMIN, make_hold_refund(21), EXCEEDS_ORIGINAL);
        EXPECT(ADMIN, make_refund(next_id++, HOLD + 1, 21), EXCEEDS_ORIGINAL);
        EXPECT(BOB, reject, NOT_APPROVED);
    }
    struct command forced = make_hold_refund(80);
    forced.payment.force = true;
    EXPECT(ADMIN, forced, OK);
    assert_int_equal(outcome.status, PAYMENT_POSTED);
}

/* Payments above 50 need approval within a day. Returns the seq of the limit. */
static uint64_t approvals_set_up(struct command limit)
{
    struct command rule = make_rule("big", "alice", 50, PERIOD_PAYMENT);
    rule.rule_create.approvers = (struct patterns){1, {TEXT("bob")}};
    EXPECT(ADMIN, rule, OK);
    limit.rule_create.restores_unapproved = true;
    EXPECT(ADMIN, limit, NOT_SUPPORTED_YET);
    EXPECT(ADMIN, ((struct command){.kind = COMMAND_LEVEL_RAISE, .level_raise.to = 4}), OK);
    EXPECT(ADMIN, limit, OK);
    return outcome.seq;
}

static struct command make_step(uint64_t id, enum payment_step step)
{
    return (struct command){.kind = COMMAND_PAYMENT,
                            .payment = {.id = uuid_of(id), .step = (uint8_t)step}};
}

static void a_payment_that_ends_unapproved_restores_once(void **state)
{
    (void)state;
    (void)approvals_set_up(limited_to(make_mandate("m", "bot", "alice", ""), 500, PERIOD_MONTH));
    for (uint64_t id = 20; id < 24; id++) {
        const struct command payment = make_payment(id, "alice", "shop", 100);
        struct command dated = payment;
        dated.payment.has_effective_at = true;
        EXPECT(BOT, id == 22 ? dated : payment, OK);
    }
    EXPECT(BOB, make_step(20, STEP_APPROVE), OK);
    available_is(BOT, 100);
    EXPECT(BOB, make_step(21, STEP_REJECT), NOT_APPROVED);
    EXPECT(BOB, make_step(21, STEP_REJECT), NOT_APPROVED);
    available_is(BOT, 200);
    const struct period_set closing = {.has_closed_before = true, .closed_before_ns = 1};
    EXPECT(ADMIN, ((struct command){.kind = COMMAND_PERIOD_SET, .period_set = closing}), OK);
    EXPECT(BOB, make_step(22, STEP_APPROVE), PERIOD_CLOSED);
    available_is(BOT, 300);
    clock_set("2040-02-29T13:00:00Z");
    available_is(BOT, 400);
    EXPECT(BOT, make_payment(24, "alice", "shop", 100), OK);
    clock_set("2040-03-01T00:00:00Z");
    EXPECT(BOT, pay("alice", "shop", 30), OK);
    EXPECT(BOB, make_step(24, STEP_REJECT), NOT_APPROVED);
    available_is(BOT, 470);
}

/* ---- the scrub ------------------------------------------------------------------------------ */

static struct counter counter_then;
static struct followed followed_then;
static uint64_t hold_seq;

static void rows_put_back(struct store_view *store, struct position *position)
{
    (void)position;
    uint8_t key[COUNTER_KEY_BYTES];
    if (hold_seq != 0) {
        state_followed_put(&store->view, hold_seq, &followed_then);
    } else {
        view_put(&store->view, TABLE_COUNTERS,
                 counter_key(key, counter_then.rule_seq, counter_then.account), &counter_then);
    }
}

static void old_row_is_found(void)
{
    struct position position;
    check_ok(ledger_commit(driver.ledger));
    check_ok(scrub_all(driver.ledger, &position));
    driver_change(&driver, rows_put_back);
    assert_int_equal(scrub_all(driver.ledger, &position), STATUS_CORRUPT);
    driver.damaged = true;
}

static void the_scrub_finds_a_counter_that_lacks_a_release(void **state)
{
    (void)state;
    struct view *view = &driver.ledger->store_view.view;
    uint64_t alice = 0;
    EXPECT(ADMIN, restoring(make_rule("daily", "alice", 150, PERIOD_DAY)), OK);
    const uint64_t rule_seq = outcome.seq;
    EXPECT(ALICE, make_hold(HOLD, "alice", "shop", 100, 60), OK);
    check_ok(ledger_begin(driver.ledger));
    assert_true(state_account_number(view, TEXT("alice"), &alice));
    state_counter(view, rule_seq, alice, &counter_then);
    hold_seq = 0;
    EXPECT(ADMIN, make_release(next_id++, HOLD), OK);
    old_row_is_found();
}

static void the_scrub_finds_a_counter_that_lacks_a_rejection(void **state)
{
    (void)state;
    struct view *view = &driver.ledger->store_view.view;
    uint64_t alice = 0;
    const uint64_t rule_seq = approvals_set_up(make_rule("daily", "alice", 150, PERIOD_DAY));
    EXPECT(ALICE, make_payment(20, "alice", "shop", 100), OK);
    check_ok(ledger_begin(driver.ledger));
    assert_true(state_account_number(view, TEXT("alice"), &alice));
    state_counter(view, rule_seq, alice, &counter_then);
    hold_seq = 0;
    EXPECT(BOB, make_step(20, STEP_REJECT), NOT_APPROVED);
    old_row_is_found();
}

static void the_scrub_finds_a_hold_that_lacks_the_refund_of_a_capture(void **state)
{
    (void)state;
    EXPECT(ALICE, make_hold(HOLD, "alice", "shop", 100, 60), OK);
    hold_seq = outcome.seq;
    EXPECT(ADMIN, make_capture(HOLD + 1, HOLD, 0), OK);
    EXPECT(ADMIN, make_hold_refund(30), OK);
    check_ok(ledger_begin(driver.ledger));
    state_followed(&driver.ledger->store_view.view, hold_seq, 1, &followed_then);
    EXPECT(ADMIN, make_refund(next_id++, HOLD + 1, 71), EXCEEDS_ORIGINAL);
    EXPECT(ADMIN, make_refund(next_id++, HOLD + 1, 70), OK);
    EXPECT(ADMIN, make_hold_refund(0), EXCEEDS_ORIGINAL);
    old_row_is_found();
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, bank_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_release_an_expiry_and_a_partial_capture_restore),
        TEST(only_the_period_that_counted_gets_anything_back),
        TEST(each_tier_keeps_its_counter_and_gets_back_its_own_part),
        TEST(a_change_of_tier_cannot_make_a_freeze_fail),
        TEST(the_end_of_a_hold_reads_a_bounded_number_of_raises),
        TEST(a_pending_refund_counts_against_its_hold_until_it_is_rejected),
        TEST(the_scrub_finds_a_counter_that_lacks_a_release),
        TEST(a_payment_that_ends_unapproved_restores_once),
        TEST(the_scrub_finds_a_counter_that_lacks_a_rejection),
        TEST(the_scrub_finds_a_hold_that_lacks_the_refund_of_a_capture),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
