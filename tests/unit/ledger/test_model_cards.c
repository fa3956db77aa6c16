/*
 * The ledger against the model in many short histories of forced payments, lowered holds, changing
 * limits and expiring credit. At the end of each, every purchase is undone and all credit expires.
 */
#include "ledger/engine/internal.h"
#include "ledger/model/level.h"
#include "tests/support/check.h"
#include "tests/support/model_world.h"

#include <stdio.h>

#define SECOND_NS INT64_C(1000000000)

enum { HISTORIES = 10, HISTORIES_MAX = 200, OPERATIONS = 3000, IDS_MAX = 3 * OPERATIONS };
enum { ACCOUNTS = 31, TOO_EARLY = 200 };

static struct model_world world;

static void run(struct model_command command)
{
    command.sender = MODEL_LOCAL;
    model_submit(&world, REQUEST_SINGLE, &command, 1);
    model_settle(&world);
}

static bool needs_level_5(const struct model_command *command)
{
    const struct model_payment *payment = command->payment;
    if (payment != NULL) {
        return payment->use_expiring || payment->follows == FIELD_LOWER ||
               (payment->force && payment->follows != FIELD_REFUND);
    }
    return command->kind == COMMAND_RULE_UPDATE || command->kind == COMMAND_MANDATE_UPDATE ||
           command->credit.expires_ns != 0 || command->change.may >= MAY_FORCE_PAY ||
           (command->kind == COMMAND_RULE_CREATE &&
            (command->grant.counts_forced || command->grant.counts_all_tiers));
}

static bool needs_level_6(const struct model_command *command)
{
    const struct model_payment *payment = command->payment;
    return payment != NULL
               ? payment->force && (payment->hold_seconds != 0 || payment->follows == FIELD_RAISE)
               : command->period.has_date_expiries || command->change.may >= MAY_RATE;
}

/* Below `level` the ledger rejects what is new, and judges the rest as before. */
static void early_run(uint32_t level, bool (*is_new)(const struct model_command *command))
{
    for (int i = 0; i < TOO_EARLY; i++) {
        world.model.level = level;
        const struct model_command command = i < MODEL_CARD_USERS ? model_card_user(0)
                                             : model_one_in(&world, 4)
                                                 ? model_random_card_change(&world)
                                                 : model_random_card_payment(&world);
        world.model.level = level - 1;
        if (!is_new(&command)) {
            model_submit(&world, REQUEST_SINGLE, &command, 1);
            model_settle(&world);
            continue;
        }
        static struct command real;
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
    run((struct model_command){.kind = COMMAND_LEVEL_RAISE, .level = LEVEL_CARDS - 1});
    for (int i = 0; i < ACCOUNTS; i++) {
        run(model_account_command(&world, i));
    }
    if (begins_early) {
        early_run(LEVEL_CARDS, needs_level_5);
    }
    run((struct model_command){.kind = COMMAND_LEVEL_RAISE, .level = LEVEL_CARDS});
    for (int i = 0; i < MODEL_CARD_USERS; i++) {
        run(model_card_user(i));
    }
    if (begins_early) {
        early_run(LEVEL_ADVICE, needs_level_6);
    }
    run((struct model_command){.kind = COMMAND_LEVEL_RAISE, .level = LEVEL_ADVICE});
}

/* Often to the very nanosecond at which an account expires, or beside it. */
static void time_pass(void)
{
    const int index = MODEL_ORDINARY + (int)model_below(&world, MODEL_ACCOUNTS - MODEL_ORDINARY);
    const int64_t at_ns = world.model.books.accounts[index].credit.expires_ns - 1001 +
                          (int64_t)model_below(&world, 3);
    if (at_ns > world.leader.now_ns && at_ns < world.leader.now_ns + 4 * SECOND_NS) {
        world.leader.now_ns = at_ns;
    } else if (model_one_in(&world, 3)) {
        world.leader.now_ns += (int64_t)model_below(&world, 2 * SECOND_NS);
    }
}

/* Requests go first while credit is due, as they do when many accounts end together. */
static void backlog_run(void)
{
    for (uint64_t steps = 1 + model_below(&world, 12); steps > 0; steps--) {
        const struct model_command close = model_random_card_period(&world);
        model_submit(&world, REQUEST_SINGLE, &close, 1);
        world.leader.ledger->ends_wait = true;
        model_step(&world);
    }
}

static void chain_submit(void)
{
    struct model_command chain[3];
    const uint32_t count = 2 + (uint32_t)model_below(&world, 2);
    model_random_card_chain(&world, chain, count);
    model_submit(&world, REQUEST_ATOMIC, chain, count);
    world.operations += count;
}

/* ---- the end of a history ------------------------------------------------------------------- */

static void obstacles_remove(void)
{
    const struct model_rules *rules = &world.model.rules;
    while (rules->standing_count > 0) {
        const struct model_grant grant = rules->by_id[rules->standing[0]].grant;
        run((struct model_command){.kind = grant.holder == MODEL_NONE ? COMMAND_RULE_END
                                                                      : COMMAND_MANDATE_END,
                                   .grant = grant});
    }
    for (int i = 0; i < MODEL_ORDINARY; i++) {
        run((struct model_command){
            .kind = COMMAND_ACCOUNT_UPDATE, .account = i, .has_state = true});
    }
}

/* False if a purchase stays, because it paid into an expiring account that is empty by now. */
static bool purchases_undo(void)
{
    bool all = true;
    for (uint64_t i = 0, count = world.model.list_count; i < count; i++) {
        const struct model_posted posted = world.model.list[i];
        if (!posted.use_expiring || posted.is_expiry || posted.follows != FIELD_NONE) {
            continue;
        }
        struct model_payment *refund = model_payment_new(&world);
        *refund = (struct model_payment){.id = world.next_id++,
                                         .reference = MODEL_NONE,
                                         .follows = FIELD_REFUND,
                                         .force = true,
                                         .all_captures = posted.ends_ns != 0,
                                         .original = posted.id + 1};
        model_submit(&world, REQUEST_SINGLE,
                     &(struct model_command){
                         .kind = COMMAND_PAYMENT, .sender = MODEL_LOCAL, .payment = refund},
                     1);
        model_settle(&world);
        const enum code code = world.model.records[refund->id].outcome.code;
        assert_true(code == CODE_OK || code == CODE_EXCEEDS_ORIGINAL ||
                    posted.legs[0].credit >= MODEL_ORDINARY);
        all = all && (code == CODE_OK || code == CODE_EXCEEDS_ORIGINAL);
    }
    return all;
}

static bool all_is_undone(void)
{
    model_settle(&world);
    world.leader.now_ns += 60 * SECOND_NS; /* beyond every hold and expiry */
    obstacles_remove();
    const bool all = purchases_undo();
    world.leader.now_ns += SECOND_NS;
    model_settle(&world);
    assert_int_equal(model_due(&world.model, INT64_MAX), MODEL_NONE);
    for (int i = 0; i < MODEL_ACCOUNTS; i++) {
        const struct model_account *account = &world.model.books.accounts[i];
        if (model_is_expiring(account)) {
            assert_true(model_posted(account) == account->refused.posted);
        } else if (all) {
            assert_true(model_posted(account) == model_own_money(&world.model, i));
        }
    }
    return all;
}

/* ---- what the histories must reach ---------------------------------------------------------- */

static struct {
    const char *name;
    uint64_t count;
} cases[64];

static void reach(uint32_t *at, const char *name, bool is_reached)
{
    assert_true(*at < ARRAY_COUNT(cases));
    cases[*at].name = name;
    cases[(*at)++].count += is_reached ? 1 : 0;
}

static void accepted_count(uint32_t *at, const struct model_record *kept,
                           const struct model_posted *one)
{
    const struct model_payment *sent = kept->payment;
    const bool by_total = sent->short_form && one->legs_count > 1;
    const bool by_user = kept->sender > 0;
    const bool takes_credit = one->use_expiring && one->legs_count > 1 && one->legs[0].amount > 0;
    const struct model_leg *first = one->legs_count > 0 ? &one->legs[0] : &(struct model_leg){0};
    const int64_t from_ns = world.model.books.accounts[first->debit].credit.expires_ns;
    const int64_t to_ns = world.model.books.accounts[first->credit].credit.expires_ns;
    reach(at, "a user's forced payment",
          by_user && first->amount > 0 && sent->force && sent->original == 0);
    reach(at, "a user's excess", by_user && first->excess > 0 && !one->is_late);
    reach(at, "a capture after the end", one->is_late);
    reach(at, "an excess from credit", by_total && takes_credit && first->excess > 0);
    reach(at, "a user's lower", by_user && one->follows == FIELD_LOWER);
    reach(at, "a lower by total", by_total && one->follows == FIELD_LOWER);
    reach(at, "a capture over several sources",
          by_total && !one->use_expiring && !kept->has_one_payer && one->follows == FIELD_CAPTURE);
    reach(at, "a refund over several sources",
          by_total && !one->use_expiring && !kept->has_one_payer && one->follows == FIELD_REFUND);
    reach(at, "a purchase from two credits",
          takes_credit && one->legs_count > 2 && sent->original == 0 && one->ends_ns == 0);
    reach(at, "credit spent by a mandate",
          takes_credit && kept->sender == 5 && sent->original == 0);
    reach(at, "a raise from credit", by_total && takes_credit && one->follows == FIELD_RAISE);
    reach(at, "a capture of expired credit",
          takes_credit && one->follows == FIELD_CAPTURE && from_ns <= one->made_ns);
    reach(at, "a refund into expired credit",
          takes_credit && one->follows == FIELD_REFUND && to_ns <= one->made_ns);
    reach(at, "a refund of all captures into credit", takes_credit && sent->all_captures);
    reach(at, "a user's grant", by_user && to_ns != 0 && sent->original == 0);
    reach(at, "a forced grant after the expiry",
          to_ns != 0 && to_ns <= one->made_ns && sent->original == 0);
    reach(at, "a user's forced hold", by_user && sent->force && one->ends_ns != 0);
    reach(at, "a forced raise from credit",
          takes_credit && sent->force && one->follows == FIELD_RAISE);
    reach(at, "an expiry", one->is_expiry);
    reach(at, "a dated expiry", one->is_expiry && sent->effective_at_ns != 0);
    reach(at, "an expiry on the nanosecond", one->is_expiry && from_ns == one->made_ns);
}

static void refused_count(uint32_t *at, const struct model_record *kept)
{
    const struct model_payment *sent = kept->payment;
    const enum code code = kept->outcome.code;
    const bool is_excess = sent->force && sent->follows == FIELD_CAPTURE;
    const bool is_advice = sent->force && (sent->hold_seconds != 0 || sent->follows == FIELD_RAISE);
    reach(at, "a forced hold beyond the credit", is_advice && code == CODE_INSUFFICIENT_FUNDS);
    reach(at, "a forced hold beyond a limit", is_advice && code == CODE_LIMIT_EXCEEDED);
    reach(at, "a forced hold of expired credit",
          is_advice && kept->sender <= 0 && code == CODE_ACCOUNT_EXPIRED);
    reach(at, "a forced raise after the end", is_advice && code == CODE_HOLD_ENDED);
    reach(at, "a refused expiry", sent->is_expiry && code != CODE_OK);
    reach(at, "a refund of an expiry",
          sent->original > world.ids_max && code == CODE_ORIGINAL_DIFFERS);
    reach(at, "account_expired", code == CODE_ACCOUNT_EXPIRED);
    reach(at, "a purchase beyond its funds", sent->use_expiring && code == CODE_INSUFFICIENT_FUNDS);
    reach(at, "a purchase beyond a limit", sent->use_expiring && code == CODE_LIMIT_EXCEEDED);
    reach(at, "a purchase from a frozen account",
          sent->use_expiring && code == CODE_ACCOUNT_FROZEN);
    reach(at, "a purchase with a closed account",
          sent->use_expiring && code == CODE_ACCOUNT_CLOSED);
    reach(at, "an excess beyond a limit", is_excess && code == CODE_LIMIT_EXCEEDED);
    reach(at, "an excess beyond the credit", is_excess && code == CODE_INSUFFICIENT_FUNDS);
    reach(at, "an excess without amounts", is_excess && code == CODE_ORIGINAL_DIFFERS);
    reach(at, "a lower of too much", sent->follows == FIELD_LOWER && code == CODE_EXCEEDS_ORIGINAL);
}

/* Returns a case that no history has reached yet, or NULL. */
static const char *cases_count(bool was_undone)
{
    static const struct model_posted none;
    uint32_t at = 0;
    for (uint64_t id = 0; id < world.model.records_count; id++) {
        const struct model_record *kept = &world.model.records[id];
        const struct model_posted *one = model_posted_payment(&world.model, id);
        if (kept->payment != NULL) {
            at = 0;
            accepted_count(&at, kept, one != NULL ? one : &none);
            refused_count(&at, kept);
        }
    }
    reach(&at, "a changed mandate", world.done[COMMAND_MANDATE_UPDATE] > 0);
    reach(&at, "a changed rule", world.done[COMMAND_RULE_UPDATE] > 0);
    reach(&at, "a simulation", world.simulated > 0);
    reach(&at, "a restart", world.restarts > 0);
    reach(&at, "every purchase undone", was_undone);
    while (at > 0 && cases[at - 1].count > 0) {
        at--;
    }
    return at > 0 ? cases[at - 1].name : NULL;
}

static void card_histories_agree_with_the_model(void **state)
{
    (void)state;
    uint64_t random = test_seed();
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
            chain_submit();
            model_step(&world);
            time_pass();
            if (model_due(&world.model, world.leader.now_ns) != MODEL_NONE &&
                model_one_in(&world, 2)) {
                backlog_run();
            }
            if (model_one_in(&world, 2)) {
                model_settle(&world); /* so that later draws know of these payments */
            }
        }
        missing = cases_count(all_is_undone());
        model_engine_close(&world);
    }
    for (uint32_t i = 0; cases[i].name != NULL; i++) {
        (void)printf("  %s: %llu\n", cases[i].name, (unsigned long long)cases[i].count);
    }
}

/* ---- cases that random histories rarely reach ----------------------------------------------- */

enum { MAIN = 0, SHOP = 3, UNUSED = 18, CREDIT = MODEL_ORDINARY };
enum { WALLET = 1, AGENT = 5 }; /* senders, of model_card_user */
#define EXPIRES_NS (9 * SECOND_NS)

/* The ledger and the model must both give this code. Returns what a follower names. */
static uint64_t pay(int sender, struct model_payment sent, enum code code)
{
    struct model_payment *payment = model_payment_new(&world);
    *payment = sent;
    payment->id = world.next_id++;
    payment->reference = MODEL_NONE;
    const struct model_command command = {.kind = COMMAND_PAYMENT,
                                          .sender = sender,
                                          .sender_key = sender > 0 ? 1 : 0,
                                          .payment = payment};
    model_submit(&world, REQUEST_SINGLE, &command, 1);
    model_settle(&world);
    assert_non_null(world.model.records[payment->id].payment);
    assert_int_equal(world.model.records[payment->id].outcome.code, code);
    return payment->id + 1;
}

static struct model_payment plain(int debit, int credit, u128 amount)
{
    return (struct model_payment){
        .short_form = true, .legs_count = 1, .legs = {{debit, credit, MODEL_NONE, amount}}};
}

static struct model_payment purchase(u128 amount, uint64_t hold_seconds)
{
    struct model_payment payment = plain(MAIN, SHOP, amount);
    payment.use_expiring = true;
    payment.hold_seconds = hold_seconds;
    return payment;
}

static struct model_payment follower(enum field follows, uint64_t original, u128 amount)
{
    struct model_payment payment = plain(0, 0, amount);
    payment.follows = follows;
    payment.original = original;
    payment.amounts_given = true;
    return payment;
}

static void state_set(int account, enum account_state state)
{
    run((struct model_command){
        .kind = COMMAND_ACCOUNT_UPDATE, .account = account, .has_state = true, .state = state});
}

/* A total limit on MAIN. */
static void limit_make(struct model_grant grant)
{
    grant.credit = MODEL_NONE;
    grant.per = PERIOD_TOTAL;
    run((struct model_command){.kind = grant.holder == MODEL_NONE ? COMMAND_RULE_CREATE
                                                                  : COMMAND_MANDATE_CREATE,
                               .grant = grant});
}

/* MAIN has no cash, and 100 of credit. */
static int world_open(void **state)
{
    (void)state;
    model_engine_open(&world, IDS_MAX);
    for (int i = 0; i < 3; i++) {
        run((struct model_command){.kind = COMMAND_CURRENCY_CREATE, .currency = i, .scale = 2});
    }
    run((struct model_command){.kind = COMMAND_LEVEL_RAISE, .level = LEVEL_ADVICE});
    run((struct model_command){.kind = COMMAND_ACCOUNT_OPEN, .account = MAIN});
    run((struct model_command){.kind = COMMAND_ACCOUNT_OPEN, .account = UNUSED});
    run((struct model_command){.kind = COMMAND_ACCOUNT_OPEN, .account = SHOP, .unlimited = true});
    run((struct model_command){.kind = COMMAND_ACCOUNT_OPEN,
                               .account = CREDIT,
                               .credit = {EXPIRES_NS, MAIN, MODEL_PAYS_ANY, UNUSED}});
    run(model_card_user(WALLET - 1));
    run(model_card_user(AGENT - 1));
    (void)pay(0, plain(SHOP, CREDIT, 100), CODE_OK);
    return 0;
}

static void states_keep_new_amounts_off_credit(void **state)
{
    (void)state;
    state_set(MAIN, ACCOUNT_CLOSED);
    (void)pay(0, purchase(10, 0), CODE_ACCOUNT_CLOSED);
    state_set(MAIN, ACCOUNT_OPEN);
    struct model_payment raise = follower(FIELD_RAISE, pay(0, purchase(10, 60), CODE_OK), 5);
    raise.short_form = false;
    raise.legs_count = 2;
    state_set(CREDIT, ACCOUNT_FROZEN);
    (void)pay(0, raise, CODE_ACCOUNT_FROZEN);
}

static void a_mandate_never_refuses_an_excess(void **state)
{
    (void)state;
    limit_make((struct model_grant){.holder = AGENT - 1, .max = 50});
    struct model_payment capture =
        follower(FIELD_CAPTURE, pay(AGENT, purchase(40, 60), CODE_OK), 70);
    capture.force = true;
    (void)pay(WALLET, capture, CODE_OK);
    (void)pay(AGENT, purchase(1, 0), CODE_LIMIT_EXCEEDED);
}

/* The rule counts only the second raise, so the second lower gives it nothing. */
static void a_lowered_raise_is_restored_once(void **state)
{
    (void)state;
    const uint64_t hold = pay(0, purchase(10, 60), CODE_OK);
    (void)pay(0, follower(FIELD_RAISE, hold, 10), CODE_OK);
    limit_make((struct model_grant){.holder = MODEL_NONE, .max = 30, .restores = true});
    (void)pay(0, purchase(20, 0), CODE_OK);
    (void)pay(0, follower(FIELD_RAISE, hold, 10), CODE_OK);
    (void)pay(0, follower(FIELD_LOWER, hold, 10), CODE_OK);
    (void)pay(0, follower(FIELD_LOWER, hold, 5), CODE_OK);
    (void)pay(0, purchase(11, 0), CODE_LIMIT_EXCEEDED);
    (void)pay(0, purchase(10, 0), CODE_OK);
}

static void a_new_tier_keeps_the_count(void **state)
{
    (void)state;
    limit_make((struct model_grant){
        .holder = MODEL_NONE, .max = 5, .tier = MODEL_TIER_LAST, .counts_all_tiers = true});
    (void)pay(0, purchase(10, 0), CODE_OK);
    run((struct model_command){
        .kind = COMMAND_ACCOUNT_UPDATE, .account = MAIN, .tier = MODEL_TIER_LAST});
    (void)pay(0, purchase(1, 0), CODE_LIMIT_EXCEEDED);
}

/* The expiry is refused, so the money is still there. Only an administrator can move it. */
static void credit_ends_on_the_nanosecond(void **state)
{
    (void)state;
    struct model_payment forced = purchase(10, 0);
    forced.force = true;
    state_set(UNUSED, ACCOUNT_CLOSED);
    world.leader.now_ns = EXPIRES_NS - 1000; /* the driver adds 1000 */
    const struct model_outcome *outcome = &world.model.records[pay(0, forced, CODE_OK) - 1].outcome;
    assert_true(outcome->time_ns == EXPIRES_NS && outcome->expiring == 0);
    forced = plain(CREDIT, SHOP, 100);
    forced.force = true;
    (void)pay(WALLET, forced, CODE_ACCOUNT_EXPIRED);
    (void)pay(0, forced, CODE_OK);
}

/* The hold ends after the credit, and the leader comes to both at once. */
static void a_dated_expiry_leaves_out_what_returned(void **state)
{
    (void)state;
    run((struct model_command){.kind = COMMAND_PERIOD_SET,
                               .period = {.has_date_expiries = true, .date_expiries = true}});
    (void)pay(0, purchase(30, 20), CODE_OK);
    world.leader.now_ns += 60 * SECOND_NS;
    model_settle(&world);
    assert_int_equal(world.model.expiries_count, 2);
    const struct model_payment *dated = world.model.expiries[0].payment;
    const struct model_payment *late = world.model.expiries[1].payment;
    assert_true(dated->legs[0].amount == 70 && dated->effective_at_ns == EXPIRES_NS - 1);
    assert_true(late->legs[0].amount == 30 && late->effective_at_ns == 0);
}

static void updates_keep_to_the_terms_of_creation(void **state)
{
    (void)state;
    struct model_command mandate = {
        .kind = COMMAND_MANDATE_CREATE,
        .sender = WALLET,
        .sender_key = 1,
        .grant = {.holder = AGENT - 1, .debit = MAIN, .credit = MODEL_NONE, .max = 5}};
    model_submit(&world, REQUEST_SINGLE, &mandate, 1);
    run((struct model_command){.kind = COMMAND_USER_UPDATE,
                               .change = {.has_accounts = true, .accounts = 1U << SHOP}});
    mandate.kind = COMMAND_MANDATE_UPDATE;
    mandate.grant = (struct model_grant){.has_max = true, .max = 6};
    model_submit(&world, REQUEST_SINGLE, &mandate, 1);
    run((struct model_command){
        .kind = COMMAND_ACCOUNT_UPDATE, .account = CREDIT, .has_overdraft = true, .limit = 1});
    assert_int_equal(world.done[COMMAND_MANDATE_CREATE], 1);
    assert_int_equal(world.done[COMMAND_MANDATE_UPDATE] + world.done[COMMAND_ACCOUNT_UPDATE], 0);
}

static int world_close(void **state)
{
    (void)state;
    model_engine_close(&world);
    return 0;
}

static void a_read_waits_for_an_expiry(void **state)
{
    (void)state;
    check_ok(ledger_is_current(world.leader.ledger, EXPIRES_NS - 1));
    check_status(ledger_is_current(world.leader.ledger, EXPIRES_NS), STATUS_AGAIN);
}

static void every_node_recomputes_the_legs(void **state)
{
    (void)state;
    struct ledger *ledger = world.leader.ledger;
    const struct execution execution = {.time_ns = 8 * SECOND_NS};
    for (u128 shifted = 0; shifted < 2; shifted++) {
        struct command command =
            make_payment(2, model_account_name(MAIN), model_account_name(SHOP), 60);
        struct item item = {0};
        struct decision decision;
        command.payment.use_expiring = command.payment.force = true;
        check_ok(ledger_begin(ledger));
        overlay_clear(&ledger->trial, &ledger->store_view.view);
        classify(&ledger->trial.view, execution.time_ns, &command, &item);
        command.payment.legs[0].amount -= shifted;
        command.payment.legs[1].amount += shifted;
        ledger_execute(&ledger->trial.view, &execution, driver_seq(&world.leader) + 1, &command,
                       TEXT("unread"), &decision);
        overlay_clear(&ledger->trial, &ledger->store_view.view);
        assert_int_equal(decision.code == CODE_OK, shifted == 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(states_keep_new_amounts_off_credit, world_open,
                                        world_close),
        cmocka_unit_test_setup_teardown(a_mandate_never_refuses_an_excess, world_open, world_close),
        cmocka_unit_test_setup_teardown(a_lowered_raise_is_restored_once, world_open, world_close),
        cmocka_unit_test_setup_teardown(a_new_tier_keeps_the_count, world_open, world_close),
        cmocka_unit_test_setup_teardown(credit_ends_on_the_nanosecond, world_open, world_close),
        cmocka_unit_test_setup_teardown(a_dated_expiry_leaves_out_what_returned, world_open,
                                        world_close),
        cmocka_unit_test_setup_teardown(updates_keep_to_the_terms_of_creation, world_open,
                                        world_close),
        cmocka_unit_test_setup_teardown(a_read_waits_for_an_expiry, world_open, world_close),
        cmocka_unit_test_setup_teardown(every_node_recomputes_the_legs, world_open, world_close),
        cmocka_unit_test(card_histories_agree_with_the_model)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
