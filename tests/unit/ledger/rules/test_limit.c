/* How much passes under mandates and rules, when, and what a refusal says. */
#include "ledger/rules/limit.h"

#include "tests/support/limit_rig.h"

#include <stdio.h>

static void give(const char *id, u128 max, enum period per)
{
    EXPECT(ADMIN, limited_to(make_mandate(id, "bot", "*", ""), max, per), OK);
}

static void refused(uint64_t user, struct command command, const char *message)
{
    struct buffer said;
    EXPECT(user, command, LIMIT_EXCEEDED);
    buffer_init(&said, 256);
    outcome_message(&outcome, &said);
    write_u8(&said, 0);
    assert_string_equal((const char *)said.data, message);
    buffer_deinit(&said);
}

static struct command hold(u128 amount)
{
    struct command command = pay("alice", "shop", amount);
    command.payment.kind = KIND_HOLD;
    command.payment.hold_seconds = 100;
    return command;
}

/* Follows the payment that was made last. */
static struct command follow(enum payment_kind kind)
{
    const uint64_t id = next_id++;
    return (struct command){
        .kind = COMMAND_PAYMENT,
        .payment = {.id = uuid_of(id), .kind = (uint8_t)kind, .original = uuid_of(id - 1)}};
}

static void a_day_ends_at_midnight_of_log_time(void **state)
{
    (void)state;
    const char *said = "daily has 0.12 EUR left until 2040-02-29T00:00:00Z, 0.20 needed";
    const struct command declined = pay("alice", "shop", 20);
    give("daily", 50, PERIOD_DAY);
    EXPECT(BOT, pay("alice", "shop", 38), OK);
    refused(BOT, declined, said);
    EXPECT(BOT, pay("bob", "shop", 12), OK);
    clock_set("2040-02-28T23:59:59.9Z");
    EXPECT(BOT, pay("alice", "shop", 1), LIMIT_EXCEEDED);
    clock_set("2040-02-29T00:00:00Z");
    refused(BOT, declined, said); /* a late retry pays nothing */
    EXPECT(BOT, pay("alice", "shop", 50), OK);
    clock_set("2040-02-27T00:00:00Z"); /* the leader's clock goes back; log time does not */
    EXPECT(BOT, pay("alice", "shop", 1), LIMIT_EXCEEDED);
    EXPECT(ADMIN, make_mandate_end("daily"), OK);
    refused(BOT, declined, said);
}

static void mandates_never_add_up_and_refusals_count_nowhere(void **state)
{
    (void)state;
    give("all", 100, PERIOD_TOTAL);
    give("monthly", 70, PERIOD_MONTH);
    give("each", 40, PERIOD_PAYMENT);
    EXPECT(ADMIN, make_mandate("free", "bot", "alice", ""), OK);
    struct command split = pay("alice", "shop", 21);
    add_leg(&split, "bob", "shop", 20);
    refused(BOT, split, "each allows 0.40 EUR for each payment, 0.41 needed");
    EXPECT(BOT, pay("shop", "bob", 500), INSUFFICIENT_FUNDS);
    EXPECT(BOT, pay("alice", "shop", 40), OK);
    refused(BOT, pay("alice", "shop", 40),
            "monthly has 0.30 EUR left until 2040-03-01T00:00:00Z, 0.40 needed");
    clock_set("2040-03-01T00:00:00Z");
    EXPECT(BOT, pay("alice", "shop", 40), OK);
    refused(BOT, pay("alice", "shop", 21), "all has 0.20 EUR left, 0.21 needed");
    assert_int_equal(outcome.limit.kind, LIMIT_MANDATE);
}

static void a_rule_counts_each_account_alone_and_binds_all(void **state)
{
    (void)state;
    EXPECT(ADMIN, make_rule("cap", "*", 100, PERIOD_TOTAL), OK);
    struct command both = pay("alice", "shop", 60);
    add_leg(&both, "bob", "shop", 100);
    add_leg(&both, "alice", "cash", 39);
    EXPECT(ADMIN, both, OK);
    refused(NOBODY, pay("bob", "cash", 1), "cap has 0.00 EUR left, 0.01 needed");
    refused(ALICE, pay("alice", "bob", 2), "cap has 0.01 EUR left, 0.02 needed");
    assert_int_equal(outcome.limit.kind, LIMIT_DEBIT_RULE);
    EXPECT(ADMIN, make_rule_end("cap"), OK);
    EXPECT(ALICE, pay("alice", "bob", 2), OK);
}

static void counted_is_counted(void **state)
{
    (void)state;
    EXPECT(ADMIN, make_rule("cap", "alice", 100, PERIOD_TOTAL), OK);
    EXPECT(ALICE, hold(30), OK);
    EXPECT(ADMIN, follow(KIND_RELEASE), OK);
    EXPECT(ALICE, hold(60), OK);
    EXPECT(ADMIN, follow(KIND_CAPTURE), OK);
    EXPECT(ADMIN, follow(KIND_REFUND), OK);
    refused(ALICE, hold(11), "cap has 0.10 EUR left, 0.11 needed");
    EXPECT(BOB, pay("bob", "alice", 11), OK);
    EXPECT(ALICE, follow(KIND_REFUND), LIMIT_EXCEEDED);
}

static void a_hold_does_not_wait_for_approval(void **state)
{
    (void)state;
    struct command rule = make_rule("big", "alice", 10, PERIOD_DAY);
    rule.rule_create.approvers = (struct patterns){.count = 1, .list = {TEXT("bob")}};
    EXPECT(ADMIN, rule, OK);
    EXPECT(ADMIN, make_rule("cap", "alice", 20, PERIOD_DAY), OK);
    EXPECT(ALICE, hold(21), LIMIT_EXCEEDED);
    assert_int_equal(do_by(ALICE, hold(11)), CODE_APPROVAL_NEEDED);
    assert_true(text_equal(outcome.subject, TEXT("big")));
    EXPECT(ALICE, hold(10), OK);
}

static void an_atomic_batch_counts_all_or_nothing(void **state)
{
    (void)state;
    give("daily", 50, PERIOD_DAY);
    const struct command items[] = {sent_by(pay("alice", "shop", 30), BOT, 1),
                                    sent_by(pay("alice", "shop", 30), BOT, 1)};
    struct call *call = call_make(REQUEST_ATOMIC, items, ARRAY_COUNT(items));
    driver_call(&driver, call);
    assert_int_equal(call_code(call, 0), CODE_BATCH_ABORTED);
    assert_int_equal(call_code(call, 1), CODE_LIMIT_EXCEEDED);
    call_free(call);
    EXPECT(BOT, pay("alice", "shop", 50), OK);
}

static void the_most_mandates_rules_and_legs_have_room(void **state)
{
    (void)state;
    enum { ITEMS = OVERLAY_KEYS_MAX / IN_FORCE_MAX / LEGS_MAX };
    static struct command items[ITEMS];
    struct command wide = pay("alice", "shop", 1);
    for (int i = 0; i < IN_FORCE_MAX; i++) {
        char id[16];
        (void)snprintf(id, sizeof(id), "m%d", i);
        give(id, LEGS_MAX, PERIOD_DAY);
        EXPECT(ADMIN, make_rule(id + 1, "*", LEGS_MAX, PERIOD_DAY), OK);
    }
    while (wide.payment.legs_count < LEGS_MAX) {
        add_leg(&wide, "bob", "shop", 1);
    }
    EXPECT(BOT, wide, OK);
    EXPECT(BOT, pay("alice", "shop", 1), LIMIT_EXCEEDED);
    for (int i = 0; i < ITEMS; i++) {
        items[i] = wide;
        items[i].payment.id = uuid_of(next_id++);
    }
    struct call *call = call_make(REQUEST_ATOMIC, items, ITEMS);
    driver_call(&driver, call);
    assert_int_equal(call->request.code, CODE_BATCH_TOO_LARGE); /* for the leader's memory */
    call_free(call);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LIMIT_TEST(a_day_ends_at_midnight_of_log_time),
        LIMIT_TEST(mandates_never_add_up_and_refusals_count_nowhere),
        LIMIT_TEST(a_rule_counts_each_account_alone_and_binds_all),
        LIMIT_TEST(counted_is_counted),
        LIMIT_TEST(a_hold_does_not_wait_for_approval),
        LIMIT_TEST(an_atomic_batch_counts_all_or_nothing),
        LIMIT_TEST(the_most_mandates_rules_and_legs_have_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
