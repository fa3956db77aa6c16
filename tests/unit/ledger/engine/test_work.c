/*
 * Random histories with long holds, wide replays, rules, mandates and credit, beside the model. No
 * entry may read far more rows than it was charged (tests/support/model_work.c).
 */
#include "ledger/engine/internal.h"
#include "ledger/model/level.h"
#include "tests/support/check.h"
#include "tests/support/model_world.h"

#include <lmdb.h>
#include <stdio.h>

#define SECOND_NS INT64_C(1000000000)

enum { HISTORIES = 4, HISTORIES_MAX = 60, OPERATIONS = 5000, IDS_MAX = 2 * OPERATIONS };
enum { ACCOUNTS = 31, ITEMS_MAX = 300, RAISES_MAX = 60, KEPT = 4, LIMITS_MAX = 24 };
enum { PAYER = 3, FUNDER = 15, PAYEE = 12 }; /* the first two have no overdraft limit */
enum { WALLET = 1, TILL = 3 };               /* senders, of model_card_user */

static struct model_world world;
static struct model_command items[ITEMS_MAX + 1];
static uint64_t holds[KEPT];
static struct model_command wide[2];
static uint64_t lmdb_reads;

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker requires these names */
int __real_mdb_get(MDB_txn *txn, MDB_dbi table, MDB_val *key, MDB_val *value);
int __wrap_mdb_get(MDB_txn *txn, MDB_dbi table, MDB_val *key, MDB_val *value);
int __real_mdb_cursor_get(MDB_cursor *cursor, MDB_val *key, MDB_val *value, MDB_cursor_op op);
int __wrap_mdb_cursor_get(MDB_cursor *cursor, MDB_val *key, MDB_val *value, MDB_cursor_op op);

int __wrap_mdb_get(MDB_txn *txn, MDB_dbi table, MDB_val *key, MDB_val *value)
{
    lmdb_reads++;
    return __real_mdb_get(txn, table, key, value);
}

/* Steps to a neighbour belong to the look-up before them. */
int __wrap_mdb_cursor_get(MDB_cursor *cursor, MDB_val *key, MDB_val *value, MDB_cursor_op op)
{
    lmdb_reads += op == MDB_PREV ? 0 : 1;
    return __real_mdb_cursor_get(cursor, key, value, op);
}
/* NOLINTEND(bugprone-reserved-identifier) */

static uint64_t lmdb_reads_count(void)
{
    return lmdb_reads;
}

static void run(struct model_command command)
{
    command.sender = command.sender == 0 ? MODEL_LOCAL : command.sender;
    model_submit(&world, REQUEST_SINGLE, &command, 1);
    model_settle(&world);
}

static struct model_command payment_make(int sender, int debit, u128 amount)
{
    struct model_payment *payment = model_payment_new(&world);
    *payment = (struct model_payment){.id = world.next_id++,
                                      .reference = MODEL_NONE,
                                      .short_form = true,
                                      .legs_count = 1,
                                      .legs = {{debit, PAYEE, MODEL_NONE, amount}}};
    assert_true(payment->id < world.ids_max);
    world.payments[payment->id] = payment;
    world.operations++;
    return (struct model_command){.kind = COMMAND_PAYMENT,
                                  .sender = sender,
                                  .sender_key = sender == MODEL_LOCAL ? 0 : 1,
                                  .payment = payment};
}

static struct model_command follower_make(int sender, enum field follows, uint64_t original,
                                          u128 amount)
{
    const struct model_command command = payment_make(sender, 0, amount);
    command.payment->follows = follows;
    command.payment->original = original + 1;
    command.payment->amounts_given = command.payment->short_form = amount > 0;
    command.payment->legs_count = amount > 0 ? 1 : 0;
    return command;
}

static int sender_draw(void)
{
    static const int senders[] = {WALLET, WALLET, WALLET, TILL, TILL, MODEL_LOCAL};
    return senders[model_below(&world, ARRAY_COUNT(senders))];
}

/* It is raised once or many times, and may expire soon. */
static void hold_submit(uint64_t *kept)
{
    const uint32_t raises =
        model_one_in(&world, 2) ? 1 : 1 + (uint32_t)model_below(&world, RAISES_MAX);
    items[0] = payment_make(WALLET, PAYER, 1);
    items[0].payment->hold_seconds = model_one_in(&world, 3) ? 2 : 1000;
    *kept = items[0].payment->id;
    for (uint32_t i = 1; i <= raises; i++) {
        items[i] = follower_make(WALLET, FIELD_RAISE, *kept, i == 1 ? 100000 : 1);
    }
    model_submit(&world, REQUEST_INDEPENDENT, items, raises + 1);
}

/* Many lowerings, or captures and refunds, and then one more payment. Often it is sent twice. */
static void changes_submit(uint64_t hold)
{
    const int sender = sender_draw();
    const bool refunds = model_one_in(&world, 6);
    const uint32_t count =
        1 + (uint32_t)model_below(&world, model_one_in(&world, 3) ? 20 : ITEMS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        const enum field follows = !refunds ? FIELD_LOWER : i == 0 ? FIELD_CAPTURE : FIELD_REFUND;
        items[i] = follower_make(sender, follows, hold, follows == FIELD_CAPTURE ? 300 : 1);
        items[i].payment->keep = follows == FIELD_CAPTURE;
        items[i].payment->all_captures = follows == FIELD_REFUND;
    }
    items[count] = model_one_in(&world, 8) ? follower_make(sender, FIELD_RELEASE, hold, 0)
                                           : payment_make(sender, PAYER, 1);
    const enum request_mode mode = model_one_in(&world, 3) ? REQUEST_ATOMIC : REQUEST_INDEPENDENT;
    for (uint64_t times = 1 + model_below(&world, 2); times > 0; times--) {
        model_submit(&world, mode, items, count + 1);
    }
}

/* Replays of a wide refund, or small requests that take the id of a wide payment. */
static void replays_submit(void)
{
    struct model_command repeated = wide[1];
    if (model_one_in(&world, 3)) {
        repeated = payment_make(WALLET, PAYER, 1);
        repeated.payment->id = wide[0].payment->id;
    }
    const uint32_t count = 1 + (uint32_t)model_below(&world, 100);
    for (uint32_t i = 0; i < count; i++) {
        items[i] = repeated;
    }
    model_submit(&world, model_one_in(&world, 3) ? REQUEST_ATOMIC : REQUEST_INDEPENDENT, items,
                 count);
}

/* About 80 dated payments of 64 legs reach the cap. One may abort the batch before its resend. */
static void dated_submit(void)
{
    const uint32_t count = 70 + (uint32_t)model_below(&world, 40);
    for (uint32_t i = 0; i < count; i++) {
        items[i] = payment_make(WALLET, FUNDER, 1);
        const uint64_t id = items[i].payment->id;
        *items[i].payment = *wide[0].payment;
        items[i].payment->id = id;
        items[i].payment->effective_at_ns = 1;
    }
    if (model_one_in(&world, 2)) {
        items[model_below(&world, count)].payment->legs[0].debit = PAYEE;
    }
    model_submit(&world, REQUEST_ATOMIC, items, count);
    model_submit(&world, REQUEST_ATOMIC, items, count);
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
    wide[0] = payment_make(WALLET, FUNDER, 1);
    wide[0].payment->short_form = false;
    while (wide[0].payment->legs_count < LEGS_MAX) {
        wide[0].payment->legs[wide[0].payment->legs_count++] = wide[0].payment->legs[0];
    }
    wide[1] = follower_make(WALLET, FIELD_REFUND, wide[0].payment->id, 0);
    run(wide[0]);
    run(wide[1]);
    for (int id = (int)model_below(&world, LIMITS_MAX); id >= 0; id--) {
        const bool is_rule = id % 2 == 0;
        run((struct model_command){.kind = is_rule ? COMMAND_RULE_CREATE : COMMAND_MANDATE_CREATE,
                                   .grant = {.id = id,
                                             .holder = is_rule ? MODEL_NONE : TILL - 1,
                                             .debit = is_rule ? PAYER : FUNDER,
                                             .credit = MODEL_NONE,
                                             .max = INT64_MAX,
                                             .per = PERIOD_TOTAL}});
    }
    for (uint32_t i = 0; i < KEPT; i++) {
        hold_submit(&holds[i]);
    }
}

static void costly_submit(void)
{
    uint64_t *hold = &holds[model_below(&world, KEPT)];
    const uint64_t what = model_below(&world, 12);
    if (what == 0) {
        hold_submit(hold);
    } else if (what == 1 && model_one_in(&world, 3)) {
        dated_submit();
    } else if (what < 7) {
        changes_submit(*hold);
    } else if (what < 9) {
        replays_submit();
    } else {
        const uint32_t count = 1 + (uint32_t)model_below(&world, 100);
        for (uint32_t i = 0; i < count; i++) {
            items[i] = payment_make(TILL, what == 9 ? PAYER : FUNDER, 1);
        }
        model_submit(&world, REQUEST_INDEPENDENT, items, count);
    }
}

static bool batch_is_half_placed(void)
{
    bool found = false;
    for (uint32_t i = 0; i < world.calls_count; i++) {
        found =
            found || (world.calls[i]->placed > 0 && world.calls[i]->placed < world.calls[i]->count);
    }
    return found;
}

static void no_entry_reads_far_more_than_it_was_charged(void **state)
{
    (void)state;
    uint64_t random = test_seed();
    uint64_t overtaken = 0;
    uint64_t put_off = 0;
    uint64_t refused_whole = 0;
    uint64_t capped = 0;
    uint64_t cut = 0;
    for (uint32_t history = 0;
         history < HISTORIES || overtaken == 0 || put_off == 0 || capped == 0 || cut == 0;
         history++) {
        assert_true(history < HISTORIES_MAX);
        model_engine_open(&world, IDS_MAX);
        world.random = test_random(&random);
        world.cards_percent = 90;
        world.reads_count = lmdb_reads_count;
        books_open();
        while (world.operations < OPERATIONS) {
            if (model_one_in(&world, 3)) {
                costly_submit();
            }
            model_step(&world);
            if (batch_is_half_placed() && model_one_in(&world, 4)) {
                model_new_epoch(&world);
                cut++;
            }
            world.leader.now_ns += model_one_in(&world, 20) ? SECOND_NS : 0;
            if (world.calls_count > 100 || model_one_in(&world, 10)) {
                model_settle(&world);
            }
        }
        model_settle(&world);
        overtaken += world.overtaken;
        put_off += world.put_off;
        refused_whole += world.refused_whole;
        capped += world.capped;
        model_engine_close(&world);
    }
    (void)printf("  overtaken %llu, put off %llu, refused whole %llu, cut by a failover %llu\n",
                 (unsigned long long)overtaken, (unsigned long long)put_off,
                 (unsigned long long)refused_whole, (unsigned long long)cut);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_entry_reads_far_more_than_it_was_charged)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
