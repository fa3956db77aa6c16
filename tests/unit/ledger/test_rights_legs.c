/* Which legs a mandate allows, and for how long. */
#include "ledger/rights.h"

#include "tests/support/limit_rig.h"

static void a_mandate_allows_what_it_names(void **state)
{
    (void)state;
    EXPECT(BOT, pay("alice", "shop", 1), NOT_ALLOWED);
    EXPECT(ADMIN, make_account("bot", "EUR", false, -1), OK);
    EXPECT(ADMIN, make_mandate("m", "bot", "alice", "shop"), OK);
    EXPECT(BOT, pay("alice", "shop", 2), OK);
    const uint64_t seq = driver_seq(&driver);
    EXPECT(BOB, pay("alice", "shop", 1), NOT_ALLOWED);
    EXPECT(BOT, pay("shop", "alice", 1), NOT_ALLOWED);
    EXPECT(BOT, pay("bot", "shop", 1), NOT_ALLOWED); /* a reader only sees his own */
    assert_int_equal(outcome.field, FIELD_DEBIT);
    struct command two = pay("alice", "shop", 1);
    add_leg(&two, "alice", "bob", 1);
    EXPECT(BOT, two, NOT_ALLOWED);
    assert_true(outcome.field == FIELD_CREDIT && outcome.leg == 1);
    assert_int_equal(driver_seq(&driver), seq);
}

static void a_limit_in_one_currency_allows_no_other(void **state)
{
    (void)state;
    EXPECT(ADMIN, make_currency("CHF", 2), OK);
    EXPECT(ADMIN, make_account("a:chf", "CHF", false, -1), OK);
    EXPECT(ADMIN, make_account("b:chf", "CHF", false, -1), OK);
    EXPECT(ADMIN, limited_to(make_mandate("m", "bot", "*", ""), 5, PERIOD_DAY), OK);
    EXPECT(BOT, pay("a:chf", "b:chf", 1), NOT_ALLOWED);
    EXPECT(BOT, pay("nobody", "shop", 1), ACCOUNT_NOT_FOUND);
}

static void a_debit_normal_account_must_be_named_by_who_has_it(void **state)
{
    (void)state;
    EXPECT(ADMIN, make_mandate("any", "bot", "alice", ""), OK);
    EXPECT(ADMIN, make_mandate("star", "bot", "alice", "*"), OK);
    EXPECT(ALICE, make_mandate("alice:cash", "bot", "alice", "cash"), OK);
    EXPECT(BOT, pay("alice", "cash", 1), NOT_ALLOWED);
    EXPECT(ADMIN, make_mandate("named", "bot", "alice", "cash"), OK);
    EXPECT(BOT, pay("alice", "cash", 1), OK);
}

static void what_is_lent_stops_with_its_giver(void **state)
{
    (void)state;
    EXPECT(ALICE, make_mandate("alice:m", "bot", "alice", ""), OK);
    EXPECT(ADMIN, make_frozen("alice", true), OK);
    EXPECT(BOT, pay("alice", "shop", 1), NOT_ALLOWED);
    struct command change = make_frozen("alice", false);
    EXPECT(ADMIN, change, OK);
    EXPECT(BOT, pay("alice", "shop", 1), OK);
    change.user_update.has_role = true;
    change.user_update.role = ROLE_READ;
    EXPECT(ADMIN, change, OK);
    EXPECT(BOT, pay("alice", "shop", 1), NOT_ALLOWED);
    change.user_update.role = ROLE_PAY;
    change.user_update.accounts = (struct patterns){.count = 1, .list = {TEXT("alice:*")}};
    EXPECT(ADMIN, change, OK);
    EXPECT(BOT, pay("alice", "shop", 1), NOT_ALLOWED);
}

static void an_administrators_mandate_outlives_him_until_its_time(void **state)
{
    (void)state;
    struct command mandate = make_mandate("m", "bot", "alice", "");
    mandate.rule_create.has_until = true;
    mandate.rule_create.until_ns = driver.now_ns + INT64_C(60000000000);
    EXPECT(ADMIN, mandate, OK);
    EXPECT(ADMIN, make_user("heir", ROLE_ADMIN, NULL), OK);
    EXPECT(ADMIN, make_frozen("admin", true), OK);
    const struct command paid = pay("alice", "shop", 1);
    EXPECT(BOT, paid, OK);
    driver.now_ns = mandate.rule_create.until_ns;
    EXPECT(BOT, pay("alice", "shop", 1), NOT_ALLOWED);
    EXPECT(BOT, paid, OK);
    assert_true(outcome.replayed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LIMIT_TEST(a_mandate_allows_what_it_names),
        LIMIT_TEST(a_limit_in_one_currency_allows_no_other),
        LIMIT_TEST(a_debit_normal_account_must_be_named_by_who_has_it),
        LIMIT_TEST(what_is_lent_stops_with_its_giver),
        LIMIT_TEST(an_administrators_mandate_outlives_him_until_its_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
