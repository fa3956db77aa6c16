/*
 * No history of valid requests fails the scrub. A second ledger gets the model's random requests
 * under a rule with approvers, so that every kind of payment also waits. Many states last only
 * briefly, so a pass in pieces runs all along, and whole passes run often.
 */
#include "ledger/model/level.h"
#include "ledger/scrub/scrub.h"
#include "tests/support/check.h"
#include "tests/support/model_world.h"

enum { HISTORIES = 8, REQUESTS = 1200, ACCOUNTS = 31 };
enum { PIECE_EVERY = 10, PIECE_ROWS = 300, WHOLE_PASS_EVERY = 3 * PIECE_EVERY };
enum { APPROVER = 5, WAITING_MAX = 8, SECOND_NS = 1000000000 };

static struct model_world world;
static struct driver second;
static struct uuid waiting[WAITING_MAX];
static uint32_t approved;

static enum code second_run(const struct command *command)
{
    static struct outcome outcome;
    second.now_ns = world.leader.now_ns;
    const enum code code = driver_do(&second, command, &outcome);
    if (code == CODE_OK && command->kind == COMMAND_PAYMENT && !outcome.replayed) {
        approved += outcome.status == PAYMENT_APPROVED ? 1 : 0;
        if (outcome.status == PAYMENT_PENDING) {
            waiting[model_below(&world, WAITING_MAX)] = command->payment.id;
        }
    }
    return code;
}

static void both_run(struct model_command command)
{
    static struct command real;
    model_real_command(&world.model, &command, &real);
    (void)second_run(&real);
    model_submit(&world, REQUEST_SINGLE, &command, 1);
    model_settle(&world);
}

static void books_open(void)
{
    for (int i = 0; i < 3; i++) {
        both_run((struct model_command){.kind = COMMAND_CURRENCY_CREATE, .currency = i});
    }
    both_run((struct model_command){.kind = COMMAND_LEVEL_RAISE, .level = LEVEL_ADVICE});
    for (int i = 0; i < ACCOUNTS; i++) {
        both_run(model_account_command(&world, i));
    }
    for (int i = 0; i < MODEL_CARD_USERS; i++) {
        both_run(model_card_user(i));
    }
    const bool is_each = !model_one_in(&world, 3);
    const struct model_command rule = {.kind = COMMAND_RULE_CREATE,
                                       .grant = {.id = MODEL_RULES - 1,
                                                 .holder = MODEL_NONE,
                                                 .debit = MODEL_NONE,
                                                 .credit = MODEL_NONE,
                                                 .max = is_each ? 150 : 5000,
                                                 .per = is_each ? PERIOD_PAYMENT : PERIOD_TOTAL,
                                                 .approvers = 1U << APPROVER,
                                                 .need = 1,
                                                 .within_seconds = 5}};
    static struct command real;
    model_real_command(&world.model, &rule, &real);
    assert_int_equal(second_run(&real), CODE_OK);
}

static void approver_decide(void)
{
    struct command step = {.kind = COMMAND_PAYMENT, .sender = {.user = APPROVER, .key = 1}};
    step.payment.id = waiting[model_below(&world, WAITING_MAX)];
    step.payment.step = model_one_in(&world, 5) ? STEP_REJECT : STEP_APPROVE;
    if (uuid_valid(&step.payment.id)) {
        (void)second_run(&step);
    }
}

static void history_run(void)
{
    struct scrub *scrub = NULL;
    check_ok(scrub_open(&scrub, second.ledger, SCRUB_IN_PIECES));
    for (int i = 0; i < REQUESTS; i++) {
        world.leader.now_ns += (int64_t)model_below(&world, SECOND_NS / 8);
        both_run(model_random_command(&world));
        if (model_one_in(&world, 2)) {
            approver_decide();
        }
        if (i % PIECE_EVERY != 0) {
            continue;
        }
        struct position position;
        bool done = false;
        check_ok(ledger_commit(second.ledger));
        if (scrub_step(scrub, PIECE_ROWS, &done) != STATUS_OK ||
            (i % WHOLE_PASS_EVERY == 0 && scrub_all(second.ledger, &position) != STATUS_OK)) {
            fail_msg("seq %llu: %s", (unsigned long long)driver_seq(&second),
                     ledger_damage(second.ledger));
        }
    }
    scrub_close(scrub);
}

static void valid_requests_never_fail_the_scrub(void **state)
{
    (void)state;
    uint64_t random = test_seed();
    for (int i = 0; i < HISTORIES; i++) {
        model_engine_open(&world, (uint64_t)2 * REQUESTS);
        world.random = test_random(&random);
        world.cards_percent = i % 4 == 3 ? 30 : 90;
        driver_open(&second);
        driver_lead(&second);
        books_open();
        history_run();
        driver_close(&second);
        model_engine_close(&world);
    }
    assert_true(approved > HISTORIES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(valid_requests_never_fail_the_scrub)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
