/*
 * The ledger against the model in histories that keep changing rules and mandates between payments.
 * The store has room for few copies of them, and the leader often fails over or restarts.
 */
#include "ledger/model/level.h"
#include "ledger/storage/store_sizes.h"
#include "tests/support/check.h"
#include "tests/support/model_world.h"

#define SECOND_NS INT64_C(1000000000)

enum { HISTORIES = 8, OPERATIONS = 2500, IDS_MAX = 3 * OPERATIONS, ACCOUNTS = 31, ITEMS = 12 };

static struct model_world world;

static void run(struct model_command command)
{
    command.sender = MODEL_LOCAL;
    model_submit(&world, REQUEST_SINGLE, &command, 1);
    model_settle(&world);
}

static void books_open(void)
{
    for (int i = 0; i < 3; i++) {
        run((struct model_command){.kind = COMMAND_CURRENCY_CREATE, .currency = i, .scale = 2});
    }
    run((struct model_command){.kind = COMMAND_LEVEL_RAISE, .level = LEVEL_NEWEST});
    for (int i = 0; i < ACCOUNTS; i++) {
        run(model_account_command(&world, i));
    }
    for (int i = 0; i < MODEL_CARD_USERS; i++) {
        run(model_card_user(i));
    }
}

/* Changes and payments for one entry, and an atomic batch for the same entry or the next. */
static void changes_submit(void)
{
    struct model_command items[ITEMS];
    for (uint32_t i = 0; i < ITEMS; i++) {
        items[i] = model_one_in(&world, 3) ? model_random_card_limit(&world)
                                           : model_random_card_payment(&world);
    }
    model_submit(&world, REQUEST_INDEPENDENT, items, ITEMS);
    model_random_card_chain(&world, items, 2);
    model_submit(&world, REQUEST_ATOMIC, items, 2);
}

static void changing_limits_agree_with_the_model(void **state)
{
    (void)state;
    static const enum command_kind changes[] = {COMMAND_RULE_CREATE,    COMMAND_RULE_UPDATE,
                                                COMMAND_RULE_END,       COMMAND_MANDATE_CREATE,
                                                COMMAND_MANDATE_UPDATE, COMMAND_MANDATE_END};
    uint64_t random = test_seed();
    uint64_t done[ARRAY_COUNT(changes)] = {0};
    uint64_t exceeded = 0;
    uint64_t restarts = 0;
    for (uint32_t history = 0; history < HISTORIES; history++) {
        store_sizes.counter_copies = 1U << history;
        store_sizes.limit_copies = 1U << history / 2 * 2;
        model_engine_open(&world, IDS_MAX);
        world.random = test_random(&random);
        world.cards_percent = 90;
        books_open();
        while (world.operations < OPERATIONS) {
            changes_submit();
            model_step(&world);
            if (model_one_in(&world, 8)) {
                model_new_epoch(&world);
            } else if (model_one_in(&world, 2)) {
                model_settle(&world);
            }
            world.leader.now_ns += model_one_in(&world, 50) ? 86400 * SECOND_NS : 0;
        }
        model_settle(&world);
        for (size_t i = 0; i < ARRAY_COUNT(changes); i++) {
            done[i] += world.done[changes[i]];
        }
        exceeded += world.by_code[CODE_LIMIT_EXCEEDED];
        restarts += world.restarts;
        model_engine_close(&world);
    }
    for (size_t i = 0; i < ARRAY_COUNT(changes); i++) {
        assert_true(done[i] > 0);
    }
    assert_true(exceeded > 0 && restarts > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(changing_limits_agree_with_the_model)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
