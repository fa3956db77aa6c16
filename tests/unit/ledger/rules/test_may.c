/* What `may` gives a pay user, and what it must not give. */
#include "tests/support/check.h"
#include "tests/support/follow_rig.h"
#include "tests/support/limit_rig.h"

enum { MAY_EVERYTHING = MAY_CLOSE | MAY_FREEZE | MAY_UNFREEZE | MAY_FORCE | MAY_TIER };

static struct command make_may(const char *user, uint8_t may)
{
    return (struct command){
        .kind = COMMAND_USER_UPDATE,
        .user_update = {.user = {.text = text_of(user)}, .has_may = true, .may = may}};
}

static struct command forced(uint64_t original)
{
    struct command refund = make_refund(next_id++, original, 0);
    refund.payment.force = true;
    return refund;
}

static struct command approval(uint64_t id)
{
    return (struct command){.kind = COMMAND_PAYMENT,
                            .payment = {.id = uuid_of(id), .step = STEP_APPROVE}};
}

static int set_up(void **state)
{
    (void)limit_set_up(state);
    EXPECT(NOBODY, ((struct command){.kind = COMMAND_LEVEL_RAISE, .level_raise.to = 3}), OK);
    return 0;
}

static void each_state_needs_its_own_permission(void **state)
{
    (void)state;
    static const uint8_t needs[] = {
        [ACCOUNT_OPEN] = MAY_UNFREEZE, [ACCOUNT_FROZEN] = MAY_FREEZE, [ACCOUNT_CLOSED] = MAY_CLOSE};
    EXPECT(ALICE, make_account("alice:pot", "EUR", false, 0), OK);
    for (enum account_state to = ACCOUNT_OPEN; to <= ACCOUNT_CLOSED; to++) {
        EXPECT(ADMIN, make_may("alice", MAY_EVERYTHING & ~needs[to]), OK);
        EXPECT(ALICE, make_update("alice:pot", to), NOT_ALLOWED);
        EXPECT(ADMIN, make_may("alice", needs[to]), OK);
        EXPECT(ALICE, make_update("shop", to), NOT_ALLOWED);
        EXPECT(ALICE, make_update("nobody", to), NOT_ALLOWED);
        EXPECT(ALICE, make_update("alice:pot", to), OK);
    }
    EXPECT(ALICE, make_update("alice:pot", ACCOUNT_CLOSED), OK);
    assert_true(outcome.replayed);
    EXPECT(ALICE, make_update("alice", ACCOUNT_CLOSED), ACCOUNT_NOT_EMPTY);
    EXPECT(ADMIN, make_may("alice", MAY_EVERYTHING), OK);
    EXPECT(ALICE, make_update("alice:pot", ACCOUNT_OPEN), NOT_ALLOWED);
    EXPECT(ALICE, make_update("alice:pot", ACCOUNT_FROZEN), NOT_ALLOWED);
    struct command overdraft = make_update("alice", ACCOUNT_OPEN);
    overdraft.account_update.has_overdraft = true;
    EXPECT(ALICE, overdraft, NOT_ALLOWED);
}

static void only_an_administrator_grants_it_and_only_to_a_pay_user(void **state)
{
    (void)state;
    enum { OPERATOR = BOB + 1 };
    EXPECT(ADMIN, make_user("operator", ROLE_OPERATE, NULL), OK);
    struct command freeze = make_may("alice", MAY_FORCE);
    freeze.user_update.has_frozen = freeze.user_update.frozen = true;
    EXPECT(OPERATOR, freeze, NOT_ALLOWED);
    EXPECT(ALICE, make_may("alice", MAY_FORCE), NOT_ALLOWED);
    EXPECT(ADMIN, make_may("bot", MAY_FORCE), FIELD_INVALID);
    assert_int_equal(outcome.field, FIELD_MAY);
    EXPECT(ADMIN, make_may("alice", MAY_FREEZE), OK);
    struct command reader = make_user("alice:app", ROLE_READ, "alice");
    reader.user_create.may = MAY_FREEZE;
    EXPECT(ALICE, reader, NOT_ALLOWED);
    EXPECT(ADMIN, reader, FIELD_INVALID);

    struct command role = {
        .kind = COMMAND_USER_UPDATE,
        .user_update = {.user.text = TEXT("alice"), .has_role = true, .role = ROLE_READ}};
    EXPECT(ADMIN, role, OK);
    role.user_update.role = ROLE_PAY;
    EXPECT(ADMIN, role, OK);
    EXPECT(ALICE, make_update("alice", ACCOUNT_FROZEN), NOT_ALLOWED);
}

static void force_is_not_delegated_and_needs_the_debited_account(void **state)
{
    (void)state;
    enum { APP = BOB + 1 };
    EXPECT(ADMIN, make_payment(10, "bob", "alice", 100), OK);
    EXPECT(ADMIN, make_payment(11, "alice", "shop", 1100), OK);
    EXPECT(ADMIN, make_payment(12, "shop", "bob", 1100), OK);
    EXPECT(ALICE, forced(10), NOT_ALLOWED);
    EXPECT(ADMIN, make_may("alice", MAY_FORCE), OK);
    EXPECT(ALICE, make_user("alice:app", ROLE_READ, "alice"), OK);
    EXPECT(ALICE, make_mandate("alice:all", "alice:app", "alice", ""), OK);
    EXPECT(APP, forced(10), NOT_ALLOWED);
    assert_int_equal(outcome.field, FIELD_NONE);
    EXPECT(ADMIN, make_mandate("shop", "alice", "shop", ""), OK);
    EXPECT(ALICE, forced(11), NOT_ALLOWED);
    EXPECT(ADMIN, make_update("alice", ACCOUNT_FROZEN), OK);
    EXPECT(ALICE, forced(10), OK);
    assert_true(driver_posted(&driver, "alice") == -100);
}

/* bob's top-up of 500 from the debit-normal `cash` is the payment before the first free id. */
static void force_respects_a_foreign_account_that_it_lowers(void **state)
{
    (void)state;
    const uint64_t top_up = next_id - 1;
    EXPECT(ADMIN, make_may("bob", MAY_FORCE), OK);
    EXPECT(BOB, forced(top_up), NOT_ALLOWED);
    EXPECT(ADMIN, make_mandate("payouts", "bob", "bob", "cash"), OK);
    EXPECT(BOB, pay("bob", "cash", 200), OK);
    EXPECT(BOB, forced(top_up), INSUFFICIENT_FUNDS);
    EXPECT(ADMIN, pay("cash", "shop", 200), OK);

    struct command rule = make_rule("check", "bob", 0, PERIOD_PAYMENT);
    rule.rule_create.approvers = (struct patterns){1, {TEXT("admin")}};
    EXPECT(ADMIN, rule, OK);
    EXPECT(BOB, forced(top_up), OK);
    EXPECT(ADMIN, make_update("cash", ACCOUNT_FROZEN), OK);
    EXPECT(ADMIN, approval(next_id - 1), ACCOUNT_FROZEN);
    EXPECT(BOB, forced(top_up), ACCOUNT_FROZEN);
    EXPECT(ADMIN, make_update("cash", ACCOUNT_OPEN), OK);

    EXPECT(BOB, forced(top_up), OK);
    EXPECT(ADMIN, make_may("bob", 0), OK);
    EXPECT(ADMIN, approval(next_id - 1), NOT_APPROVED);
    EXPECT(ADMIN, make_may("bob", MAY_FORCE), OK);
    EXPECT(ADMIN, make_update("bob", ACCOUNT_FROZEN), OK);
    EXPECT(BOB, forced(top_up), OK);
    EXPECT(ADMIN, approval(next_id - 1), OK);
    assert_true(driver_posted(&driver, "bob") == -200);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, bank_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_state_needs_its_own_permission),
        TEST(only_an_administrator_grants_it_and_only_to_a_pay_user),
        TEST(force_is_not_delegated_and_needs_the_debited_account),
        TEST(force_respects_a_foreign_account_that_it_lowers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
