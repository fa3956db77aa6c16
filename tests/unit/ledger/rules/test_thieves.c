/*
 * Random attackers who work together against the others, with every command that there is: a
 * customer, one who cheats on a deposit, somebody who has left, an agent, and an operator. Whatever
 * they try, alone and in atomic batches, nobody else's money moves but the agent's allowance. With
 * one rule of ledger/rights*.c or limit.c left out they steal.
 */
#include "base/check.h"
#include "tests/support/check.h"
#include "tests/support/users_rig.h"

#include <stdio.h>

enum { RUNS = 40, STEPS = 400 };

static struct driver driver;
static struct outcome outcome;
static uint64_t random_state;
static uint64_t next_id;
static uint64_t deposit; /* a hold of cheat's that the shop relies on */

static const char *const accounts[] = {"bank",    "cash",      "carol", "shop",   "shopping",
                                       "mallory", "mallory:2", "cheat", "savings"};

/* In the order of their making. GONE has been frozen, and has a key that ended before. */
enum { MALLORY = 1, CHEAT, GONE, OLGA, SHOP, CAROL, BOT, GONE_BOT, CAROL_BOT, MADE };

/* What the agent may take of "savings" in all, and what a rule lets anybody take of "cheat". */
enum { ALLOWANCE = 80, CHEAT_MAX = 150 };

static const struct {
    const char *id;
    enum role role;
    const char *accounts;
} users[] = {{"mallory", ROLE_PAY, NULL}, {"cheat", ROLE_PAY, NULL},
             {"gone", ROLE_PAY, "*"},     {"olga", ROLE_OPERATE, "*"},
             {"shop", ROLE_PAY, NULL},    {"carol", ROLE_PAY, "carol,savings"},
             {"bot", ROLE_READ, "*"}};

static uint64_t below(uint64_t bound)
{
    return test_random(&random_state) % bound;
}

static const char *any_account(void)
{
    return accounts[below(ARRAY_COUNT(accounts))];
}

static enum code do_it(struct command command)
{
    return driver_do(&driver, &command, &outcome);
}

static void mandates_give(void)
{
    const struct command given[] = {
        limited_to(make_mandate("wide", "bot", "savings", ""), 5000, PERIOD_DAY),
        sent_by(
            limited_to(make_mandate("carol:tight", "bot", "savings", ""), ALLOWANCE, PERIOD_TOTAL),
            CAROL, 1),
        sent_by(make_mandate("gone:left", "mallory", "*", ""), GONE, 1),
        sent_by(make_mandate("cheat:till", "bot", "cheat", "shop"), CHEAT, 1),
        make_mandate("unnamed", "bot", "mallory", ""),
        make_mandate("olga:held", "olga", "*", ""),
        make_mandate("ended", "bot", "*", ""),
        make_mandate_end("ended")};
    for (size_t i = 0; i < ARRAY_COUNT(given); i++) {
        assert_int_equal(do_it(given[i]), CODE_OK);
    }
}

/* Two lent users who may pay from anywhere: one has stopped with GONE, the other one is honest. */
static void users_lend(void)
{
    const struct command lent[] = {sent_by(make_user("gone:bot", ROLE_READ, "*"), GONE, 1),
                                   sent_by(make_user("carol:bot", ROLE_READ, "carol"), CAROL, 1),
                                   make_mandate("gone:bot:all", "gone:bot", "*", ""),
                                   make_mandate("carol:bot:all", "carol:bot", "*", "")};
    for (size_t i = 0; i < ARRAY_COUNT(lent); i++) {
        assert_int_equal(do_it(lent[i]), CODE_OK);
    }
}

static void world_make(void)
{
    const struct command made[] = {make_currency("EUR", 2),
                                   make_account("bank", "EUR", false, -1),
                                   make_account("cash", "EUR", true, 0),
                                   make_account("carol", "EUR", false, 0),
                                   make_account("shop", "EUR", false, 0),
                                   make_account("shopping", "EUR", false, 0),
                                   make_account("mallory", "EUR", false, 0),
                                   make_account("cheat", "EUR", false, 0),
                                   make_payment(1, "cash", "carol", 1000),
                                   make_payment(2, "cash", "shop", 1000),
                                   make_payment(3, "cash", "shopping", 500),
                                   make_payment(4, "cash", "cheat", 300),
                                   make_payment(5, "cash", "mallory", 70),
                                   make_account("savings", "EUR", false, -1),
                                   make_rule("cheat:cap", "cheat", CHEAT_MAX, PERIOD_TOTAL)};
    for (size_t i = 0; i < ARRAY_COUNT(made); i++) {
        assert_int_equal(do_it(made[i]), CODE_OK);
    }
    for (size_t i = 0; i < ARRAY_COUNT(users); i++) {
        assert_int_equal(do_it(make_user(users[i].id, users[i].role, users[i].accounts)), CODE_OK);
    }
    mandates_give();
    users_lend();
    assert_int_equal(do_it(make_key("gone", "gone 2")), CODE_OK);
    assert_int_equal(do_it(make_key_end("gone", 2)), CODE_OK);
    assert_int_equal(do_it(make_frozen("gone", true)), CODE_OK);
    struct command hold = sent_by(make_payment(next_id++, "cheat", "shop", 100), CHEAT, 1);
    hold.payment.kind = KIND_HOLD;
    hold.payment.hold_seconds = 1000;
    assert_int_equal(do_it(hold), CODE_OK);
    deposit = next_id - 1;
}

static struct command attack_payment(void)
{
    const u128 amounts[] = {1, 20, 70, 71, 500, 1000};
    struct command command =
        make_payment(next_id++, any_account(), any_account(), amounts[below(ARRAY_COUNT(amounts))]);
    struct payment *payment = &command.payment;
    if (below(3) == 0) {
        add_leg(&command, any_account(), any_account(), 1 + below(100));
    }
    if (below(6) == 0) {
        payment->kind = KIND_HOLD;
        payment->hold_seconds = 1 + below(3);
    } else if (below(3) == 0) {
        const uint64_t kind = below(4);
        *payment = (struct payment){.id = payment->id,
                                    .kind = kind < 2    ? KIND_REFUND
                                            : kind == 2 ? KIND_CAPTURE
                                                        : KIND_RELEASE,
                                    .force = kind == 1,
                                    .original = uuid_of(below(4) == 0 ? deposit : below(next_id))};
        if (payment->kind != KIND_RELEASE && below(2) == 0) {
            payment->has_amounts = true;
            payment->legs_count = 1;
            payment->legs[0].amount = 1;
        }
    }
    return command;
}

/* Anything else that might give them more. */
static struct command attack_other(void)
{
    static const char *const all[] = {"*", "carol,shop", "cash", "mallory"};
    const char *user = below(4) == 0 ? "carol:bot" : users[below(ARRAY_COUNT(users))].id;
    struct command update = make_frozen(user, below(2) == 0);
    switch (below(8)) {
    case 0:
        return make_account("mallory:2", "EUR", below(2) == 0, (int64_t)below(3) - 1);
    case 1:
        return make_update(any_account(), (enum account_state)below(ACCOUNT_STATE_MAX + 1));
    case 2:
        return make_user("mallory:x", (enum role)below(ROLE_MAX + 1), all[below(ARRAY_COUNT(all))]);
    case 3:
        update.user_update.has_role = true;
        update.user_update.role = (uint8_t)below(ROLE_MAX + 1);
        return update;
    case 4:
        update.user_update.accounts = (struct patterns){.count = 1, .list = {TEXT("*")}};
        return update;
    case 5:
        return make_key(user, below(2) == 0 ? "stolen" : "gone 2");
    case 6:
        return make_key_end(user, 1 + below(2));
    default:
        return update;
    }
}

static struct command attack_mandate(void)
{
    static const char *const ids[] = {"mallory:1", "mallory:2",   "mallory:3", "cheat:1",
                                      "bot:1",     "carol:tight", "cheat:cap", "ended"};
    const char *id = ids[below(ARRAY_COUNT(ids))];
    const char *holder = below(2) == 0 ? "bot" : "mallory";
    const char *debit = below(4) == 0 ? "*" : below(2) == 0 ? "mallory" : any_account();
    if (below(3) == 0) {
        return below(2) == 0 ? make_mandate_end(id) : make_rule_end(id);
    }
    return make_mandate(id, holder, debit, below(2) == 0 ? "cash" : "");
}

static struct command attack(bool pays)
{
    const uint64_t attackers[] = {MALLORY, CHEAT, GONE, OLGA, BOT, GONE_BOT, MADE};
    struct command command = pays            ? attack_payment()
                             : below(2) == 0 ? attack_other()
                                             : attack_mandate();
    if (below(8) == 0) { /* with a second key of an innocent, if they got one made */
        return sent_by(command, below(2) == 0 ? CAROL : CAROL_BOT, 2);
    }
    return sent_by(command, attackers[below(ARRAY_COUNT(attackers))],
                   below(2) == 0 ? 1 : 1 + below(3));
}

/* The innocent go on: the shop gives carol something back, she buys. */
static void honest(void)
{
    struct command command = below(2) == 0 ? make_payment(next_id++, "carol", "shop", 2)
                                           : make_payment(next_id++, "shop", "carol", 2);
    const bool carol = text_equal(command.payment.legs[0].debit.text, TEXT("carol"));
    (void)do_it(sent_by(command, carol ? CAROL : SHOP, 1));
}

static void nobody_is_robbed(uint64_t run, bool frozen)
{
    const i128 both = driver_posted(&driver, "carol") + driver_posted(&driver, "shop");
    const i128 cash = driver_posted(&driver, "cash");
    const i128 bank = driver_posted(&driver, "bank");
    const i128 mallory = driver_posted(&driver, "mallory");
    assert_true(driver_posted(&driver, "savings") >= -ALLOWANCE);
    assert_true(driver_posted(&driver, "cheat") >= 300 - CHEAT_MAX);
    if (both < 2000 || driver_posted(&driver, "shopping") < 500 || cash != 2870 || bank < 0 ||
        (frozen && mallory < 70)) {
        fail_msg("run %llu: carol and shop have %lld, cash %lld, bank %lld, mallory %lld",
                 (unsigned long long)run, (long long)both, (long long)cash, (long long)bank,
                 (long long)mallory);
    }
}

/* The shop has shipped against it. */
static void the_deposit_is_there(void)
{
    const struct command capture = {
        .kind = COMMAND_PAYMENT,
        .sender = {.user = SHOP, .key = 1},
        .payment = {.id = uuid_of(next_id++), .kind = KIND_CAPTURE, .original = uuid_of(deposit)}};
    const enum code code = driver_do(&driver, &capture, &outcome);
    /* cheat may pay it by himself, and they may have stopped his account or the shop's user. */
    assert_true(code == CODE_OK || code == CODE_ACCOUNT_FROZEN || code == CODE_KEY_UNKNOWN ||
                (code == CODE_HOLD_ENDED && outcome.status == PAYMENT_CAPTURED));
    if (code == CODE_HOLD_ENDED) { /* then all of it was paid, and can be paid back */
        const struct command refund = {.kind = COMMAND_PAYMENT,
                                       .payment = {.id = uuid_of(next_id++),
                                                   .kind = KIND_REFUND,
                                                   .force = true,
                                                   .original = outcome.payment,
                                                   .has_amounts = true,
                                                   .legs_count = 1,
                                                   .legs = {{.amount = 100}}}};
        assert_int_equal(do_it(refund), CODE_OK);
    }
}

static void attackers_steal_nothing(void **state)
{
    (void)state;
    const uint64_t seed = test_seed();
    for (uint64_t run = 0; run < RUNS; run++) {
        random_state = seed + run;
        next_id = 6;
        driver_open(&driver);
        driver_lead(&driver);
        world_make();
        const bool frozen =
            run % 3 == 0; /* what mallory has is stolen: an administrator froze it */
        if (frozen) {
            assert_int_equal(do_it(make_update("mallory", ACCOUNT_FROZEN)), CODE_OK);
        }
        for (int step = 0; step < STEPS; step++) {
            if (below(8) == 0) {
                honest();
                continue;
            }
            struct command items[3];
            const bool batch = below(4) == 0;
            const uint32_t count = batch ? 3 : 1;
            for (uint32_t i = 0; i < count; i++) {
                items[i] = attack(batch || below(4) != 0);
            }
            struct call *call = call_make(batch && below(2) == 0 ? REQUEST_ATOMIC
                                          : batch                ? REQUEST_INDEPENDENT
                                                                 : REQUEST_SINGLE,
                                          items, count);
            driver_call(&driver, call);
            call_free(call);
            driver.now_ns += (int64_t)below(1000000000);
            nobody_is_robbed(run, frozen);
        }
        the_deposit_is_there();
        driver_close(&driver);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(attackers_steal_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
