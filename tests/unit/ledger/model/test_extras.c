/* The rules of money for sweeps, conditions, partial captures and raises. */
#include "ledger/model/level.h"
#include "ledger/rules/divide.h"

#include "tests/support/follow_rig.h"
#include "tests/support/limit_rig.h"

static void level_raise(void)
{
    EXPECT(ADMIN,
           ((struct command){.kind = COMMAND_LEVEL_RAISE, .level_raise.to = LEVEL_PAYMENT_EXTRAS}),
           OK);
}

static struct command up_to(struct command command)
{
    command.payment.up_to = command.payment.legs[0].up_to = true;
    return command;
}

static struct command keeping(uint64_t hold, u128 amount)
{
    struct command command = make_capture(next_id++, hold, amount);
    command.payment.keep = true;
    return command;
}

static struct command raising(uint64_t hold, u128 amount)
{
    struct command command = make_follower(next_id++, hold, amount);
    command.payment.kind = KIND_RAISE;
    return command;
}

static struct command with_max(struct command command, i128 max)
{
    command.payment.has_conditions = true;
    command.payment.conditions_count = 1;
    command.payment.conditions[0] = (struct condition){.side = 1, .has_max = true, .max = max};
    return command;
}

static void level_1_has_none_of_it(void **state)
{
    (void)state;
    struct command hold = make_hold(50, "alice", "shop", 10, 60);
    add_leg(&hold, "alice", "bob", 10);
    EXPECT(ADMIN, hold, OK);
    EXPECT(ADMIN, up_to(pay("alice", "shop", 1)), NOT_SUPPORTED_YET);
    EXPECT(ADMIN, with_max(pay("alice", "shop", 1), 99), NOT_SUPPORTED_YET);
    EXPECT(ADMIN, keeping(50, 1), NOT_SUPPORTED_YET);
    EXPECT(ADMIN, raising(50, 1), NOT_SUPPORTED_YET);
    EXPECT(ADMIN, make_capture(next_id++, 50, 4), ORIGINAL_DIFFERS);
    level_raise();
    EXPECT(ADMIN, make_capture(next_id++, 50, 4), OK);
}

static void an_empty_sweep_takes_no_overdraft_and_no_fee(void **state)
{
    (void)state;
    level_raise();
    EXPECT(ADMIN, make_account("line", "EUR", false, 500), OK);
    struct command sweep = up_to(pay("line", "shop", 100));
    add_leg(&sweep, "alice", "shop", 5);
    EXPECT(ADMIN, sweep, INSUFFICIENT_FUNDS);
    assert_true(outcome.available == 0 && outcome.needed == 1);
}

static void max_counts_incoming_holds(void **state)
{
    (void)state;
    level_raise();
    EXPECT(ADMIN, make_hold(50, "alice", "bob", 100, 60), OK);
    EXPECT(ADMIN, with_max(pay("alice", "bob", 1), 600), CONDITION_FAILED);
    EXPECT(ADMIN, with_max(pay("alice", "bob", 1), 601), OK);
}

static void an_expiry_returns_the_rest_and_keeps_the_reference(void **state)
{
    (void)state;
    level_raise();
    struct command hold = make_hold(50, "alice", "bob", 100, 60);
    struct command again = pay("alice", "bob", 1);
    hold.payment.has_reference = again.payment.has_reference = true;
    hold.payment.reference = again.payment.reference = TEXT("order");
    EXPECT(ALICE, hold, OK);
    EXPECT(ALICE, raising(50, 20), OK);
    EXPECT(ALICE, keeping(50, 1), NOT_ALLOWED);
    EXPECT(BOB, keeping(50, 30), OK);
    clock_set("2040-02-28T12:02:00Z");
    EXPECT(BOB, keeping(50, 1), HOLD_ENDED);
    assert_int_equal(outcome.status, PAYMENT_CAPTURED);
    EXPECT(ALICE, again, REFERENCE_CONFLICT);
    EXPECT(ALICE, pay("alice", "bob", 971), INSUFFICIENT_FUNDS);
    assert_true(outcome.available == 970);
}

static void raises_count_towards_limits(void **state)
{
    (void)state;
    level_raise();
    EXPECT(ADMIN, make_rule("each", "alice", 100, PERIOD_PAYMENT), OK);
    EXPECT(ADMIN, make_rule("daily", "alice", 150, PERIOD_DAY), OK);
    EXPECT(ALICE, make_hold(50, "alice", "bob", 60, 60), OK);
    EXPECT(BOB, keeping(50, 50), OK);
    EXPECT(ALICE, raising(50, 41), LIMIT_EXCEEDED);
    assert_true(outcome.needed == 101);
    EXPECT(ALICE, raising(50, 40), OK);
    EXPECT(ALICE, pay("alice", "bob", 51), LIMIT_EXCEEDED);
    assert_true(outcome.available == 50);
}

static void the_largest_amounts_are_divided_exactly(void **state)
{
    (void)state;
    const u128 most = AMOUNT_LIMIT - 1;
    const u128 weights[] = {most, 0, most, most};
    u128 shares[ARRAY_COUNT(weights)];
    divide_total(most - 1, weights, ARRAY_COUNT(weights), shares);
    assert_true(shares[0] == most / 3 && shares[1] == 0 && shares[2] == most / 3 &&
                shares[3] == most / 3 - 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LIMIT_TEST(level_1_has_none_of_it),
        LIMIT_TEST(an_empty_sweep_takes_no_overdraft_and_no_fee),
        LIMIT_TEST(max_counts_incoming_holds),
        LIMIT_TEST(an_expiry_returns_the_rest_and_keeps_the_reference),
        LIMIT_TEST(raises_count_towards_limits),
        cmocka_unit_test(the_largest_amounts_are_divided_exactly),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
