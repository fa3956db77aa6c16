/* Which legs a mandate allows, and for how long. */
#include "ledger/rules/rights.h"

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

static void to_freeze_a_giver_lifts_no_limit(void **state)
{
    (void)state;
    EXPECT(ADMIN, make_mandate("wide", "bot", "alice", ""), OK);
    EXPECT(ALICE, limited_to(make_mandate("alice:m", "bot", "alice", ""), 5, PERIOD_DAY), OK);
    EXPECT(ADMIN, make_frozen("alice", true), OK);
    EXPECT(BOT, pay("alice", "shop", 5), OK);
    EXPECT(BOT, pay("alice", "shop", 1), LIMIT_EXCEEDED);
}

/* The user holds these legs; gives the capture that names all their amounts. */
static struct command capture_of(uint64_t user, struct command hold)
{
    struct command capture = {.kind = COMMAND_PAYMENT,
                              .payment = {.id = uuid_of(next_id++),
                                          .kind = KIND_CAPTURE,
                                          .original = hold.payment.id,
                                          .has_amounts = true,
                                          .legs_count = hold.payment.legs_count}};
    for (uint32_t i = 0; i < hold.payment.legs_count; i++) {
        capture.payment.legs[i].amount = hold.payment.legs[i].amount;
    }
    hold.payment.kind = KIND_HOLD;
    hold.payment.hold_seconds = 1000;
    EXPECT(user, hold, OK);
    return capture;
}

static enum code takes_less(uint64_t user, const char *credit)
{
    struct command capture = capture_of(user, pay("alice", credit, 10));
    capture.payment.legs[0].amount = 9;
    return do_by(user, capture);
}

static void a_payer_cuts_only_legs_to_himself(void **state)
{
    (void)state;
    EXPECT(ALICE, make_account("alice:2", "EUR", false, 0), OK);
    struct command hold = pay("alice", "alice:2", 10);
    add_leg(&hold, "alice", "bob", 50);
    struct command capture = capture_of(ALICE, hold);
    capture.payment.legs[1].amount = 0;
    EXPECT(ALICE, capture, NOT_ALLOWED);
    capture.payment.legs[0].amount = 0;
    capture.payment.legs[1].amount = 50;
    EXPECT(ALICE, capture, OK);
    capture = capture_of(ALICE, pay("alice", "bob", 10));
    capture.payment.legs[0].amount = 9;
    EXPECT(ALICE, capture, NOT_ALLOWED);
    EXPECT(BOB, capture, OK);
}

static void only_an_administrator_makes_a_till_and_never_of_the_payer(void **state)
{
    (void)state;
    EXPECT(ALICE, make_mandate("alice:m", "bot", "alice", "shop"), OK);
    EXPECT(ADMIN, make_mandate("any", "bot", "alice", ""), OK);
    assert_int_equal(takes_less(BOT, "shop"), CODE_NOT_ALLOWED);
    EXPECT(ADMIN, make_mandate("till", "bot", "alice", "shop"), OK);
    assert_int_equal(takes_less(BOT, "shop"), CODE_OK);
    assert_int_equal(takes_less(BOT, "bob"), CODE_NOT_ALLOWED);
    EXPECT(ADMIN, make_mandate("out", "alice", "alice", "cash"), OK);
    assert_int_equal(takes_less(ALICE, "cash"), CODE_NOT_ALLOWED);
    EXPECT(ALICE, make_user("alice:bot", ROLE_READ, NULL), OK);
    EXPECT(ADMIN, make_mandate("hers", "alice:bot", "alice", "shop"), OK);
    assert_int_equal(takes_less(BOB + 1, "shop"), CODE_NOT_ALLOWED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LIMIT_TEST(a_mandate_allows_what_it_names),
        LIMIT_TEST(a_limit_in_one_currency_allows_no_other),
        LIMIT_TEST(a_debit_normal_account_must_be_named_by_who_has_it),
        LIMIT_TEST(what_is_lent_stops_with_its_giver),
        LIMIT_TEST(an_administrators_mandate_outlives_him_until_its_time),
        LIMIT_TEST(to_freeze_a_giver_lifts_no_limit),
        LIMIT_TEST(a_payer_cuts_only_legs_to_himself),
        LIMIT_TEST(only_an_administrator_makes_a_till_and_never_of_the_payer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
