/*
 * The ledger against the model in short histories of feature level 7. Rules limit what accounts
 * receive and hold, while time crosses the ends of weeks and years. The histories go on until they
 * have reached every case of the lists below.
 */
#include "ledger/engine/internal.h"
#include "ledger/model/level.h"
#include "tests/support/check.h"
#include "tests/support/model_world.h"

#include <stdio.h>

#define SECOND_NS INT64_C(1000000000)

enum { HISTORIES = 6, HISTORIES_MAX = 200, OPERATIONS = 3000, IDS_MAX = 3 * OPERATIONS };
enum { ACCOUNTS = 22, TOO_EARLY = 40, SINGLES = 30, DRIVER_STEP_NS = 1000 };

static struct model_world world;

static void submit(struct model_command command)
{
    model_submit(&world, REQUEST_SINGLE, &command, 1);
    model_settle(&world);
}

static void run(struct model_command command)
{
    command.sender = MODEL_LOCAL;
    submit(command);
}

/* Level 6 rejects the new fields. It accepts any tier, and such a tier stays. */
static void early_run(void)
{
    static struct command real;
    for (int i = 0; i < TOO_EARLY; i++) {
        world.model.level = LEVEL_PAYEES;
        const struct model_command command = model_random_card_limit(&world);
        const struct model_grant *grant = &command.grant;
        world.model.level = LEVEL_ADVICE;
        const bool creates =
            command.kind == COMMAND_RULE_CREATE || command.kind == COMMAND_MANDATE_CREATE;
        if (!creates ||
            !(grant->each_credit || grant->except_count > 0 || grant->per > PERIOD_TOTAL)) {
            submit(command);
            submit(model_random_card_change(&world));
            continue;
        }
        model_real_command(&world.model, &command, &real);
        struct call *call = call_make(REQUEST_SINGLE, &real, 1);
        assert_int_equal(request_judge(world.leader.ledger, &call->request),
                         CODE_NOT_SUPPORTED_YET);
        call_free(call);
    }
}

static void books_open(bool begins_early)
{
    for (int i = 0; i < 3; i++) {
        run((struct model_command){.kind = COMMAND_CURRENCY_CREATE, .currency = i, .scale = 2});
    }
    run((struct model_command){.kind = COMMAND_LEVEL_RAISE, .level = LEVEL_ADVICE});
    for (int i = 0; i < ACCOUNTS; i++) {
        run(model_account_command(&world, i));
    }
    for (int i = 0; i < MODEL_CARD_USERS; i++) {
        run(model_card_user(i));
    }
    if (begins_early) {
        early_run();
    }
    run((struct model_command){.kind = COMMAND_LEVEL_RAISE, .level = LEVEL_PAYEES});
}

/* Jumps to the last moments of a period, so that holds are freed in the next one. */
static void time_pass(void)
{
    static const enum period periods[] = {PERIOD_DAY, PERIOD_WEEK, PERIOD_WEEK, PERIOD_YEAR};
    if (model_one_in(&world, 25)) {
        const enum period per = periods[model_below(&world, ARRAY_COUNT(periods))];
        const int64_t early_ns = model_one_in(&world, 2) ? 2 * SECOND_NS : DRIVER_STEP_NS;
        world.leader.now_ns = model_period_end(per, world.leader.now_ns + early_ns) - early_ns -
                              (int64_t)model_below(&world, 2);
    } else if (model_one_in(&world, 3)) {
        world.leader.now_ns += (int64_t)model_below(&world, 2 * SECOND_NS);
    }
}

/* A limit changes in the same entry as the payments that it judges. */
static void changes_submit(void)
{
    struct model_command items[3];
    for (uint32_t i = 0; i < ARRAY_COUNT(items); i++) {
        items[i] = i == 1 ? model_random_card_limit(&world) : model_random_card_payment(&world);
    }
    model_submit(&world, REQUEST_INDEPENDENT, items, ARRAY_COUNT(items));
    model_random_card_chain(&world, items, 2);
    model_submit(&world, REQUEST_ATOMIC, items, 2);
    world.operations += 4;
}

/* Each payment starts an entry, and so is simulated first. Later draws can follow it. */
static void singles_run(void)
{
    const int account = 3 * (int)model_below(&world, ACCOUNTS / 3 + 1);
    model_settle(&world);
    run((struct model_command){.kind = COMMAND_ACCOUNT_UPDATE,
                               .account = account,
                               .has_state = true,
                               .tier = model_random_tier(&world)});
    run(model_random_card_limit(&world));
    for (int i = 0; i < SINGLES; i++) {
        submit(model_random_card_payment(&world));
    }
    world.operations += SINGLES;
    model_compare_limits(&world, account);
}

/* ---- what the histories must reach ---------------------------------------------------------- */

static struct {
    const char *name;
    uint64_t count;
} cases[64];

static void reach(uint32_t *at, const char *name, uint64_t count)
{
    assert_true(*at < ARRAY_COUNT(cases));
    cases[*at].name = name;
    cases[(*at)++].count += count;
}

static bool is_passage(const struct model_payment *sent)
{
    return sent->follows == FIELD_NONE && sent->legs_count > 1 &&
           (sent->legs[0].credit == sent->legs[1].debit ||
            sent->legs[1].credit == sent->legs[0].debit);
}

static void refusals_count(uint32_t *at, const struct model_record *kept)
{
    const struct model_payment *sent = kept->payment;
    const struct model_outcome *outcome = &kept->outcome;
    const struct model_grant *rule = &world.model.rules.by_id[outcome->rule].grant;
    const bool is_limit = outcome->code == CODE_LIMIT_EXCEEDED;
    const bool by_balance = outcome->of_payee && rule->per == PERIOD_BALANCE;
    const bool by_counter = outcome->of_payee && !by_balance && rule->per != PERIOD_PAYMENT;
    const bool is_excess = sent->follows == FIELD_CAPTURE;
    reach(at, "a payment beyond a balance", by_balance && sent->hold_seconds == 0);
    reach(at, "a hold beyond a balance", by_balance && sent->hold_seconds != 0);
    reach(at, "a raise beyond a balance", by_balance && sent->follows == FIELD_RAISE);
    reach(at, "an excess beyond a balance", by_balance && is_excess);
    reach(at, "a forced payment beyond a balance", by_balance && sent->force && !is_excess);
    reach(at, "a sweep beyond a balance", by_balance && model_is_sweep(sent));
    reach(at, "a purchase with credit beyond a balance", by_balance && sent->use_expiring);
    reach(at, "a hold that is not netted",
          by_balance && is_passage(sent) && sent->hold_seconds != 0);
    reach(at, "an expiring account beyond its balance",
          by_balance && outcome->about >> MODEL_ORDINARY != 0);
    reach(at, "a balance of a tier", by_balance && rule->tier > MODEL_TIER_EMPTY);
    reach(at, "more room than max", by_balance && (u128)outcome->available > rule->max);
    reach(at, "a payee's limit per payment", outcome->of_payee && rule->per == PERIOD_PAYMENT);
    reach(at, "a raise beyond a payee's counter", by_counter && sent->follows == FIELD_RAISE);
    reach(at, "an excess beyond a payee's counter", by_counter && is_excess);
    reach(at, "a payee's counter that restores", by_counter && rule->restores);
    reach(at, "a payee's counter of all tiers", by_counter && rule->counts_all_tiers);
    reach(at, "a payee's rule with except", outcome->of_payee && rule->except_count > 0);
    reach(at, "a payer's rule with except",
          is_limit && !rule->each_credit && rule->except_count > 0);
    reach(at, "a limit per week", is_limit && rule->per == PERIOD_WEEK);
    reach(at, "a limit per year", is_limit && rule->per == PERIOD_YEAR);
    reach(at, "a mandate per week or year",
          is_limit && rule->holder != MODEL_NONE && rule->per > PERIOD_TOTAL);
}

/* Accepted, although a leg is larger than what a rule per balance has left. */
static void spared_count(uint32_t *at, const struct model_record *kept)
{
    const struct model_payment *sent = kept->payment;
    const bool is_spared = kept->outcome.spared_by != 0;
    const struct model_grant *rule =
        &world.model.rules.by_id[is_spared ? kept->outcome.spared_by - 1 : 0].grant;
    const bool is_bound = is_spared && rule->except_count == 0;
    const bool is_new = sent->follows == FIELD_NONE;
    reach(at, "a netted payment", is_bound && !sent->force && is_passage(sent));
    reach(at, "a refund above a balance", is_bound && sent->follows == FIELD_REFUND);
    reach(at, "a capture above a balance", is_bound && sent->follows == FIELD_CAPTURE);
    reach(at, "a lower above a balance", is_bound && sent->follows == FIELD_LOWER);
    reach(at, "a forced payment above a balance",
          is_bound && is_new && sent->force && sent->legs_count == 1);
    reach(at, "an excepted leg above a balance",
          is_spared && is_new && !sent->force && sent->legs_count == 1);
}

/* Returns a case that no history has reached yet, or NULL. */
static const char *cases_count(void)
{
    uint32_t at = 0;
    for (uint64_t id = 0; id < world.model.records_count; id++) {
        if (world.model.records[id].payment != NULL) {
            at = 0;
            refusals_count(&at, &world.model.records[id]);
            spared_count(&at, &world.model.records[id]);
        }
    }
    reach(&at, "an unknown tier", world.unknown_tiers);
    reach(&at, "a balance of the payer", world.invalid[FIELD_PER]);
    reach(&at, "a balance of a debit-normal account", world.invalid[FIELD_CREDIT]);
    reach(&at, "an except that leaves nothing", world.invalid[FIELD_EXCEPT]);
    reach(&at, "restores without a counter", world.invalid[FIELD_RESTORES]);
    reach(&at, "a simulation that skips a payee's rule", world.simulated_past_payee);
    reach(&at, "an aborted batch", world.by_code[CODE_BATCH_ABORTED]);
    reach(&at, "an expiry", world.model.expiries_count);
    reach(&at, "a restart", world.restarts);
    while (at > 0 && cases[at - 1].count > 0) {
        at--;
    }
    return at > 0 ? cases[at - 1].name : NULL;
}

static void payee_histories_agree_with_the_model(void **state)
{
    (void)state;
    uint64_t random = test_seed();
    uint64_t hidden = 0;
    const char *missing = NULL;
    for (uint32_t history = 0; history < HISTORIES || missing != NULL; history++) {
        if (history == HISTORIES_MAX) {
            fail_msg("no history has %s", missing);
        }
        model_engine_open(&world, IDS_MAX);
        world.random = test_random(&random);
        world.cards_percent = 90;
        books_open(history % 4 == 0);
        while (world.operations < OPERATIONS) {
            changes_submit();
            model_step(&world);
            time_pass();
            if (model_one_in(&world, 40)) {
                model_new_epoch(&world);
            } else if (model_one_in(&world, 2)) {
                singles_run();
            }
        }
        model_settle(&world);
        missing = cases_count();
        model_engine_close(&world);
        hidden += world.payees_hidden;
    }
    assert_true(hidden > 0);
    for (uint32_t i = 0; cases[i].name != NULL; i++) {
        (void)printf("  %s: %llu\n", cases[i].name, (unsigned long long)cases[i].count);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(payee_histories_agree_with_the_model)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
