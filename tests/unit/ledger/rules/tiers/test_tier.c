/* Which tiers an account can get, and what the refusal lists. */
#include "ledger/rules/tiers/tier.h"

#include "ledger/model/level.h"
#include "tests/support/limit_rig.h"

#include <stdio.h>

static struct command tier_rule(const char *id, const char *debit, const char *tier)
{
    struct command command = make_rule(id, debit, 100, PERIOD_DAY);
    command.rule_create.has_tier = true;
    command.rule_create.tier = text_of(tier);
    return command;
}

static struct command retier(const char *id, const char *tier)
{
    return (struct command){
        .kind = COMMAND_ACCOUNT_UPDATE,
        .account_update = {.account.text = text_of(id), .has_tier = true, .tier = text_of(tier)}};
}

static struct command opening(const char *id, const char *currency, const char *tier)
{
    struct command command = make_account(id, currency, false, 0);
    command.account_open.tier = text_of(tier);
    return command;
}

static void unknown(struct command command, const char *known)
{
    const uint64_t seq = driver_seq(&driver);
    EXPECT(ADMIN, command, FIELD_INVALID);
    assert_int_equal(outcome.field, FIELD_TIER);
    assert_true(text_equal(outcome.subject, text_of(known)));
    assert_int_equal(driver_seq(&driver), seq);
}

static void level_raise(uint32_t level)
{
    EXPECT(NOBODY, ((struct command){.kind = COMMAND_LEVEL_RAISE, .level_raise.to = level}), OK);
}

static void only_a_rule_that_covers_the_account_names_its_tiers(void **state)
{
    (void)state;
    level_raise(LEVEL_PAYEES);
    EXPECT(ADMIN, make_currency("CHF", 2), OK);
    EXPECT(ADMIN, make_rule("ceiling", "*", 100, PERIOD_DAY), OK);
    EXPECT(ADMIN, opening("c:1", "EUR", "any"), OK);
    EXPECT(ADMIN, tier_rule("a", "c:*", "basic"), OK);
    EXPECT(ADMIN, tier_rule("b", "c:*", ""), OK);
    EXPECT(ADMIN, tier_rule("c", "c:*", "basic"), OK);
    EXPECT(ADMIN, tier_rule("d", "shop", "gold"), OK);
    struct command receives = tier_rule("e", "bank", "blocked");
    receives.rule_create.each_credit = true;
    receives.rule_create.credit = TEXT("c:2");
    EXPECT(ADMIN, receives, OK);
    unknown(opening("c:2", "EUR", "Basic"), "\"basic\", \"\", \"blocked\"");
    unknown(retier("c:1", "gold"), "\"basic\", \"\"");
    unknown(retier("c:1", "blocked"), "\"basic\", \"\"");
    EXPECT(ADMIN, opening("c:2", "EUR", "blocked"), OK);
    EXPECT(ADMIN, opening("c:3", "CHF", "Basic"), OK);
    EXPECT(ADMIN, retier("bank", "Basic"), OK);
    EXPECT(ADMIN, retier("shop", "gold"), OK);
    EXPECT(ADMIN, retier("shop", ""), OK);
}

static void a_stored_tier_stays_and_retries_replay(void **state)
{
    (void)state;
    level_raise(LEVEL_ADVICE);
    EXPECT(ADMIN, tier_rule("a", "*", "basic"), OK);
    EXPECT(ADMIN, opening("c:1", "EUR", "old"), OK);
    EXPECT(ADMIN, retier("alice", "old"), OK);
    level_raise(LEVEL_PAYEES);
    EXPECT(ADMIN, opening("c:1", "EUR", "old"), OK);
    assert_true(outcome.replayed);
    EXPECT(ADMIN, retier("alice", "old"), OK);
    assert_true(outcome.replayed);
    struct command freeze = retier("alice", "old");
    freeze.account_update.has_state = true;
    freeze.account_update.state = ACCOUNT_FROZEN;
    EXPECT(ADMIN, freeze, OK);
    assert_false(outcome.replayed);
    EXPECT(ADMIN, retier("alice", "basic"), OK);
    unknown(retier("alice", "old"), "\"basic\"");
    EXPECT(ADMIN, make_rule_end("a"), OK);
    EXPECT(ADMIN, retier("alice", "old"), OK);
}

static void a_long_list_is_cut_between_two_tiers(void **state)
{
    (void)state;
    level_raise(LEVEL_PAYEES);
    for (int i = 0; i < IN_FORCE_MAX; i++) {
        char name[TIER_BYTES_MAX + 1];
        (void)snprintf(name, sizeof(name), "%0*d", TIER_BYTES_MAX, i);
        EXPECT(ADMIN, tier_rule(name, "*", name), OK);
    }
    EXPECT(ADMIN, retier("alice", "00000000000000000000000000000063"), OK);
    EXPECT(ADMIN, retier("alice", "other"), FIELD_INVALID);
    struct buffer said;
    buffer_init(&said, OUTCOME_MESSAGE_BYTES_MAX);
    outcome_message(&outcome, &said);
    assert_false(said.failed);
    assert_memory_equal(said.data + said.size - 8, "09\", ...", 8);
    buffer_deinit(&said);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LIMIT_TEST(only_a_rule_that_covers_the_account_names_its_tiers),
        LIMIT_TEST(a_stored_tier_stays_and_retries_replay),
        LIMIT_TEST(a_long_list_is_cut_between_two_tiers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
