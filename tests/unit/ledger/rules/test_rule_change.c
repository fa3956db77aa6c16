/* Who makes and ends mandates and rules, and what is refused. */
#include "tests/support/limit_rig.h"

#include <stdio.h>

static void an_id_is_never_given_out_anew(void **state)
{
    (void)state;
    const struct command mandate = make_mandate("m", "bot", "alice", "");
    EXPECT(ADMIN, mandate, OK);
    const uint64_t seq = outcome.seq;
    EXPECT(ADMIN, make_rule_end("m"), NOT_FOUND);
    EXPECT(ADMIN, make_mandate_end("m"), OK);
    EXPECT(ADMIN, make_mandate_end("m"), OK);
    EXPECT(ADMIN, mandate, OK);
    assert_true(outcome.replayed && outcome.seq == seq);
    EXPECT(BOT, pay("alice", "shop", 1), NOT_ALLOWED);
    EXPECT(ADMIN, make_mandate("m", "bot", "bob", ""), ALREADY_EXISTS);
    EXPECT(ADMIN, make_rule("m", "bob", 1, PERIOD_DAY), ALREADY_EXISTS);
    assert_int_equal(driver_seq(&driver), seq + 1);
}

static void a_payer_lends_and_ends_only_what_is_his(void **state)
{
    (void)state;
    EXPECT(ALICE, make_mandate("till", "bot", "alice", ""), NOT_ALLOWED);
    EXPECT(ALICE, make_mandate("alice:m", "bot", "*", ""), NOT_ALLOWED);
    EXPECT(ALICE, make_mandate("alice:m", "bob", "alice:*", ""), OK);
    EXPECT(BOB, make_mandate_end("alice:m"), NOT_ALLOWED);
    EXPECT(ALICE, make_mandate_end("alice:m"), OK);
    EXPECT(ADMIN, make_mandate("rent", "bot", "alice", ""), OK);
    EXPECT(ADMIN, make_mandate("alice:own", "alice", "alice", "cash:*"), OK);
    EXPECT(ADMIN, make_mandate("alice:out", "bot", "alice", "cash"), OK);
    EXPECT(ADMIN, make_mandate("alice:bot", "bot", "alice", "shop"), OK);
    EXPECT(ALICE, make_mandate_end("rent"), NOT_ALLOWED);
    EXPECT(ALICE, make_mandate_end("alice:own"), NOT_ALLOWED);
    EXPECT(ALICE, make_mandate_end("alice:out"), NOT_ALLOWED);
    EXPECT(BOB, make_mandate_end("alice:bot"), NOT_FOUND);
    EXPECT(ALICE, make_mandate_end("alice:bot"), OK);
    EXPECT(BOB, make_mandate_end("alice:bot"), NOT_FOUND);
}

static void fields_must_fit_each_other(void **state)
{
    (void)state;
    struct command command = make_mandate("m", "nobody", "alice", "");
    struct rule_create *create = &command.rule_create;
    EXPECT(ADMIN, command, NOT_FOUND);
    create->holder.text = TEXT("bot");
    create->per = PERIOD_DAY;
    EXPECT(ADMIN, command, MISSING_FIELD);
    create->has_max = true;
    EXPECT(ADMIN, command, MISSING_FIELD);
    create->currency.text = TEXT("XXX");
    EXPECT(ADMIN, command, CURRENCY_NOT_FOUND);
    command = make_rule("r", "alice", 0, PERIOD_PAYMENT);
    create->has_need = true;
    create->need = 3;
    EXPECT(ADMIN, command, MISSING_FIELD);
    create->approvers = (struct patterns){.count = 2, .list = {TEXT("bob"), TEXT("nobody")}};
    EXPECT(ADMIN, command, FIELD_INVALID);
    create->need = 2;
    EXPECT(ADMIN, command, NOT_FOUND);
    assert_true(text_equal(outcome.subject, TEXT("nobody")));
    create->approvers.list[1] = TEXT("bot");
    create->has_within_seconds = true;
    EXPECT(ADMIN, command, FIELD_INVALID);
    create->within_seconds = HOLD_SECONDS_MAX;
    EXPECT(ADMIN, command, OK);
}

static void what_has_ended_makes_room(void **state)
{
    (void)state;
    for (int i = 0; i < IN_FORCE_MAX; i++) {
        char id[16];
        (void)snprintf(id, sizeof(id), "m%d", i);
        struct command mandate = make_mandate(id, "bot", "alice", "");
        mandate.rule_create.has_until = i == 7;
        mandate.rule_create.until_ns = time_next_day_ns(driver.now_ns);
        EXPECT(ADMIN, mandate, OK);
        EXPECT(ADMIN, make_rule(id + 1, "*", 1, PERIOD_DAY), OK);
    }
    EXPECT(ADMIN, make_rule("r", "*", 1, PERIOD_DAY), TOO_MANY);
    EXPECT(ADMIN, make_rule_end("7"), OK);
    EXPECT(ADMIN, make_rule("r", "*", 1, PERIOD_DAY), OK);
    EXPECT(ADMIN, make_mandate("m", "bot", "alice", ""), TOO_MANY);
    driver.now_ns = time_next_day_ns(driver.now_ns);
    EXPECT(ADMIN, make_mandate("m", "bot", "alice", ""), OK);
    EXPECT(ADMIN, make_mandate_end("m7"), OK);
}

static void an_owner_lifts_no_limit_on_what_he_may_not_pay(void **state)
{
    (void)state;
    EXPECT(ADMIN, make_mandate("wide", "bot", "*", "out:*"), OK);
    EXPECT(ADMIN, make_mandate("alice:tight", "bot", "alice", "out:*"), OK);
    EXPECT(ADMIN, make_mandate("alice:unopened", "bot", "alice", "out:1"), OK);
    EXPECT(ADMIN, make_mandate("alice:alone", "bot", "alice", "shop:*"), OK);
    EXPECT(ALICE, make_mandate_end("alice:tight"), NOT_ALLOWED);
    EXPECT(ALICE, make_mandate_end("alice:unopened"), NOT_ALLOWED);
    EXPECT(ALICE, make_mandate_end("alice:alone"), OK);
}

static void a_stranger_leaves_room_for_others(void **state)
{
    (void)state;
    EXPECT(ALICE, make_user("alice:bot", ROLE_READ, NULL), OK);
    for (int i = 0; i < 2 * LENT_TO_OTHER_MAX; i++) {
        char id[32];
        (void)snprintf(id, sizeof(id), "alice:%d", i);
        EXPECT(ALICE, make_mandate(id, i % 2 == 0 ? "bot" : "alice:bot", "alice", ""), OK);
    }
    EXPECT(ALICE, make_mandate("alice:m", "bot", "alice", ""), TOO_MANY);
    EXPECT(ALICE, make_mandate("alice:m", "alice:bot", "alice", ""), OK);
    EXPECT(BOB, make_mandate("bob:m", "bot", "bob", ""), OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LIMIT_TEST(an_id_is_never_given_out_anew),
        LIMIT_TEST(a_payer_lends_and_ends_only_what_is_his),
        LIMIT_TEST(fields_must_fit_each_other),
        LIMIT_TEST(what_has_ended_makes_room),
        LIMIT_TEST(an_owner_lifts_no_limit_on_what_he_may_not_pay),
        LIMIT_TEST(a_stranger_leaves_room_for_others),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
