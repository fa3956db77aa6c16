/*
 * Each row that a command made, changed or deleted is put back to what it was before, as an old
 * page in place of a new one would: the scrub must find it. So must it find another row's value in
 * its place. What a new command or a new table leaves unguarded is named.
 */
#include "ledger/scrub/scrub.h"

#include "ledger/engine/internal.h"
#include "ledger/model/commands.h"
#include "ledger/model/level.h"
#include "ledger/storage/limits/payer_row.h"
#include "ledger/storage/store_internal.h"
#include "ledger/storage/store_parties.h"
#include "tests/support/check.h"
#include "tests/support/model_world.h"

#include <stdio.h>
#include <string.h>

enum {
    COMMANDS_MIN = 600, /* and so many more until each kind has been done KIND_MIN times */
    COMMANDS_MAX = 4000,
    KIND_MIN = 3,
    ROWS_MAX = 4 * COMMANDS_MAX,
    TRIES = 2 /* for each table, kind of command, and new row, changed row or kind of user row */
};

struct old_row {
    enum table table;
    enum command_kind kind;       /* of the command that touched it last */
    struct text key, now, before; /* values of size 0: there was no row */
};

struct rows {
    uint32_t count;
    struct old_row rows[ROWS_MAX];
};

static struct model_world world;
static struct rows lists[2];
static struct rows gone; /* rows that were deleted */
static struct rows *rows = &lists[0];
static uint64_t done[COMMAND_KINDS];
static char bytes[64 << 20]; /* of all keys and values */
static size_t bytes_used;

/* Which rows there are is said by nobody else, or by the store itself. */
static bool is_guarded(enum table table)
{
    return table != TABLE_META && table != TABLE_DIGESTS && table != TABLE_DIGEST_MARKS &&
           table != TABLE_TURNOVERS;
}

static struct text keep(struct text text)
{
    char *kept = bytes + bytes_used;
    assert_true(bytes_used + text.size <= sizeof(bytes));
    memcpy(kept, text.data, text.size);
    bytes_used += text.size;
    return (struct text){.data = kept, .size = text.size};
}

static void row_add(struct rows *list, const struct old_row *row)
{
    assert_true(list->count < ROWS_MAX);
    list->rows[list->count] = *row;
    list->count++;
}

/* Behind, at or before the row of a walk; above 0 at the end of the old ones, too. */
static int compare(const struct rows *old, uint32_t at, enum table table, struct text key)
{
    if (at == old->count || old->rows[at].table != table) {
        return 1;
    }
    return key_compare(table, old->rows[at].key, key);
}

static void row_gone(const struct old_row *row, enum command_kind kind)
{
    struct old_row last = *row;
    last.kind = kind;
    last.before = row->now;
    last.now = (struct text){0};
    row_add(&gone, &last);
}

/* Compares all rows with those before the command. */
static void rows_look(enum command_kind kind)
{
    const struct rows *old = rows;
    struct rows *new = rows == &lists[0] ? &lists[1] : &lists[0];
    struct store_txn *txn = NULL;
    uint32_t at = 0;
    new->count = 0;
    check_ok(ledger_commit(world.leader.ledger));
    check_ok(store_read_begin(world.leader.ledger->store, &txn));
    for (int table = 0; table < TABLE_COUNT; table++) {
        struct store_walk walk = {.table = (enum table)table};
        struct store_row row;
        while (store_walk_next(txn, &walk, &row) == STATUS_OK) {
            for (; compare(old, at, walk.table, row.key) < 0; at++) {
                row_gone(&old->rows[at], kind);
            }
            struct old_row next = {.table = walk.table, .kind = kind};
            if (compare(old, at, walk.table, row.key) == 0) {
                next = old->rows[at++];
            } else {
                next.key = keep(row.key);
            }
            if (!text_equal(next.now, row.value)) {
                next.kind = kind;
                next.before = next.now;
                next.now = keep(row.value);
            }
            row_add(new, &next);
        }
        for (; at < old->count && old->rows[at].table == walk.table; at++) {
            row_gone(&old->rows[at], kind);
        }
    }
    store_read_end(txn);
    rows = new;
}

static void run(const struct model_command *command)
{
    struct command real;
    struct model_outcome expected = {0};
    const uint64_t seq = driver_seq(&world.leader);
    model_real_command(&world.model, command, &real);
    const enum code code = driver_do(&world.leader, &real, NULL);
    const struct position position = ledger_position(world.leader.ledger);
    /* The model only draws the commands, and is not told of the leader's own. */
    world.model.seq = position.seq > seq ? position.seq - 1 : seq;
    model_run(&world.model, command, 1, false, world.leader.term, position.time_ns, &expected);
    model_outcome_free(&expected);
    if (driver_seq(&world.leader) > seq) {
        done[command->kind] += code == CODE_OK ? 1 : 0;
        rows_look(command->kind);
    }
}

static bool all_done(void)
{
    for (int kind = 1; kind < COMMAND_KINDS; kind++) {
        /* A level is raised once at most. */
        if (kind != COMMAND_LEVEL_RAISE && done[kind] < KIND_MIN) {
            return false;
        }
    }
    return true;
}

/* Two rows of each table, for the test that takes one for the other. */
static bool all_have_rows(void)
{
    uint32_t counts[TABLE_COUNT] = {0};
    for (uint32_t i = 0; i < rows->count; i++) {
        counts[rows->rows[i].table]++;
    }
    for (int table = 0; table < TABLE_COUNT; table++) {
        if (is_guarded((enum table)table) && counts[table] < 2) {
            return false;
        }
    }
    return true;
}

static void holds_run_out(void)
{
    world.leader.now_ns += (int64_t)5 * 1000000000; /* some of them */
    struct call *barrier = call_make(REQUEST_BARRIER, NULL, 0);
    driver_call(&world.leader, barrier);
    call_free(barrier);
    rows_look(COMMAND_PAYMENT);
}

/* Random grants alone may all have expired or been spent by the end. */
static void credit_grant(int account, int main)
{
    struct model_payment *grant = model_payment_new(&world);
    *grant = (struct model_payment){.id = world.next_id++,
                                    .reference = MODEL_NONE,
                                    .legs_count = 1,
                                    .legs = {{3, account, MODEL_NONE, 1000000}}};
    world.payments[grant->id] = grant;
    run(&(struct model_command){.kind = COMMAND_ACCOUNT_OPEN,
                                .account = account,
                                .credit = {INT64_C(1) << 60, main, MODEL_PAYS_ANY, 3}});
    run(&(struct model_command){.kind = COMMAND_PAYMENT, .payment = grant});
}

static void fill(void)
{
    struct model_command command;
    for (int i = 0; i < 3; i++) {
        command =
            (struct model_command){.kind = COMMAND_CURRENCY_CREATE, .currency = i, .scale = 2};
        run(&command);
    }
    for (int i = 0; i < 20; i++) {
        command = model_account_command(&world, i);
        run(&command);
    }
    /* Random rules alone may never fill a payer's row, and so reach table `counters`. */
    for (int i = 0; i < PAYER_COUNTERS_MAX + 3; i++) {
        command = (struct model_command){.kind = COMMAND_RULE_CREATE,
                                         .grant = {.id = i,
                                                   .holder = MODEL_NONE,
                                                   .debit = MODEL_NONE,
                                                   .credit = MODEL_NONE,
                                                   .currency = i < 3 ? i : 0,
                                                   .max = 1000000,
                                                   .per = PERIOD_DAY}};
        run(&command);
    }
    for (int i = 0; i < 2; i++) { /* nor may random commands create two users */
        command = (struct model_command){
            .kind = COMMAND_USER_CREATE,
            .sender = MODEL_LOCAL,
            .change = {.user = i, .has_role = true, .role = ROLE_ADMIN, .has_key = true, .key = i}};
        run(&command);
    }
    assert_int_equal(done[COMMAND_USER_CREATE], 2);
    run(&(struct model_command){.kind = COMMAND_LEVEL_RAISE, .level = LEVEL_NEWEST});
    world.cards_percent = 50;
    credit_grant(MODEL_ACCOUNTS - 1, 15);
    credit_grant(MODEL_ACCOUNTS - 2, 18);
    for (uint32_t i = 0; i < COMMANDS_MIN || (i < COMMANDS_MAX && !(all_done() && all_have_rows()));
         i++) {
        command = model_random_command(&world);
        run(&command);
        if (i == COMMANDS_MIN / 2) {
            holds_run_out();
        }
    }
    driver_resign(&world.leader);
}

/* ---- rows put back -------------------------------------------------------------------------- */

static const struct old_row *changed;
static struct text changed_to;

static void row_change(struct store_view *view, struct position *position)
{
    (void)position;
    const MDB_val key = store_text_value(changed->key);
    check_ok(changed_to.size == 0 ? store_delete(view->txn, changed->table, key)
                                  : store_put(view->txn, changed->table, key, changed_to, 0));
}

static void check_found(const struct old_row *row, struct text value, const char *what)
{
    struct position position;
    changed = row;
    changed_to = value;
    world.leader.damaged = true;
    driver_change(&world.leader, row_change);
    const enum status status = scrub_all(world.leader.ledger, &position);
    if (status != STATUS_CORRUPT) {
        fail_msg("%s: the scrub does not notice a row of table %s that %s: see .scrub of both, "
                 "ledger/commands.c and ledger/table.c",
                 command_row(row->kind)->method, table_kinds[row->table].name, what);
    }
    changed_to = row->now;
    driver_change(&world.leader, row_change);
    world.leader.damaged = false;
}

/* Such an id is random, so the store keeps it in a run, where row_change cannot reach it. */
static bool is_expiry_id(const struct old_row *row)
{
    return row->table == TABLE_PAYMENT_IDS && (uint8_t)row->key.data[6] >> 4 == 8;
}

/* A key of `expiries` is deleted while its account is empty, and can be written again. */
static bool is_back(const struct old_row *row)
{
    for (uint32_t i = 0; row->now.size == 0 && i < rows->count; i++) {
        if (compare(rows, i, row->table, row->key) == 0) {
            return true;
        }
    }
    return false;
}

static void old_rows_are_found(const struct rows *list)
{
    uint32_t tries[TABLE_COUNT][COMMAND_KINDS][2 + USER_EVENTS_NARROWED] = {{{0}}};
    for (uint32_t i = list->count; i > 0; i--) {
        const struct old_row *row = &list->rows[i - 1];
        const bool of_user =
            row->table == TABLE_ACCOUNT_EVENTS && account_event_is_of_user(row->key);
        const int sort = of_user ? 1 + ((uint8_t)row->key.data[1] >> 6) : row->before.size > 0;
        if (is_guarded(row->table) && !is_expiry_id(row) && !is_back(row) &&
            tries[row->table][row->kind][sort]++ < TRIES) {
            check_found(row, row->before,
                        row->now.size == 0      ? "it had deleted"
                        : row->before.size == 0 ? "it made, and that is gone"
                                                : "is as it was before");
        }
    }
}

static void what_a_command_did_is_guarded(void **state)
{
    (void)state;
    struct position position;
    if (scrub_all(world.leader.ledger, &position) != STATUS_OK) {
        fail_msg("the scrub of a good ledger: %s", ledger_damage(world.leader.ledger));
    }
    old_rows_are_found(rows);
    old_rows_are_found(&gone);
}

static void another_rows_value_is_found(void **state)
{
    (void)state;
    uint32_t tries[TABLE_COUNT] = {0};
    for (uint32_t i = 1; i < rows->count; i++) {
        const struct old_row *row = &rows->rows[i];
        const struct old_row *other = &rows->rows[i - 1];
        if (is_guarded(row->table) && !is_expiry_id(row) && other->table == row->table &&
            !text_equal(row->now, other->now) && tries[row->table]++ < TRIES) {
            check_found(row, other->now, "has another row's value");
        }
    }
    for (int table = 0; table < TABLE_COUNT; table++) {
        if (is_guarded((enum table)table) && tries[table] == 0) {
            fail_msg("the model's commands make no two rows of table %s", table_kinds[table].name);
        }
    }
}

static int set_up(void **state)
{
    (void)state;
    model_world_open(&world, 2 * COMMANDS_MAX);
    fill();
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    model_world_close(&world);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_a_command_did_is_guarded),
        cmocka_unit_test(another_rows_value_is_found),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
