#include "tests/simulation/stale.h"

#include "base/check.h"
#include "ledger/archive/replay.h"
#include "ledger/engine/internal.h"
#include "ledger/rules/void.h"
#include "ledger/scrub/scrub.h"
#include "ledger/storage/store_internal.h"
#include "node/recovery/recovery.h"
#include "tests/simulation/operator.h"
#include "tests/support/found.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { ROWS_MAX = 1 << 16, REPAIR_S = 60, TIE_S = 12, REFERENCE_MAP_BYTES = 64 * 1024 * 1024 };

enum phase { PHASE_REMEMBER, PHASE_INJECT, PHASE_STALE };

/* A row with its checksum, as LMDB has it. A value of size 0 stands for a row that is absent. */
struct raw_row {
    enum table table;
    MDB_val key, value;
};

static struct {
    bool begun, ended, aims_at_leaders;
    struct dice dice;
    enum phase phase;
    uint64_t at_ns; /* the phase acts from then on */
    struct process *victim;
    uint64_t copies_then[PROCESSES_MAX]; /* 1 + a node's state transfers at its last stale row */
    struct raw_row old[ROWS_MAX];
    uint32_t old_count;
    struct raw_row changed[ROWS_MAX];
    uint32_t changed_count;
    char root[PATH_BYTES_MAX / 2];
    uint32_t ledgers_count;
    struct ledger *sound;
    struct metrics metrics;
} stale;

bool stale_begun(void)
{
    return stale.begun;
}

void stale_aim_at_leaders(void)
{
    stale.aims_at_leaders = true;
}

bool stale_is(const struct process *process)
{
    return stale.phase == PHASE_STALE && process == stale.victim;
}

bool stale_was(const struct process *process)
{
    return stale.copies_then[process->place] == process->copies + 1;
}

static void damage_report(void *node)
{
    node_damaged(node, "a row's checksum is wrong");
}

void stale_find(struct process *process)
{
    stale.copies_then[process->place] = process->copies + 1;
    process_enter(process, damage_report, process->node);
}

bool stale_has_diverged(void)
{
    if (stale.phase != PHASE_STALE || !process_serves(stale.victim)) {
        return false;
    }
    const struct position position = ledger_position(stale.victim->node->ledger);
    struct digest digest;
    return ledger_digest_at(stale.sound, position.seq, &digest) == STATUS_OK &&
           !digest_equal(&digest, &position.digest);
}

static void phase_enter(enum phase phase, uint64_t least_ms, uint64_t most_ms)
{
    stale.phase = phase;
    stale.at_ns = world.now_ns + dice_between(&stale.dice, least_ms, most_ms) * MILLISECONDS;
}

static struct ledger *empty_ledger_open(void)
{
    char path[PATH_BYTES_MAX];
    char error[512] = "";
    struct ledger *ledger = NULL;
    (void)snprintf(path, sizeof(path), "%s/sound%u", stale.root, stale.ledgers_count++);
    const struct ledger_options options = {
        .path = path, .map_bytes = REFERENCE_MAP_BYTES, .metrics = &stale.metrics};
    if (mkdir(path, 0700) != 0 ||
        ledger_open(&ledger, &options, error, sizeof(error)) != STATUS_OK) {
        world_fail("%s: %s", path, error);
    }
    return ledger;
}

void stale_begin(const char *root)
{
    (void)snprintf(stale.root, sizeof(stale.root), "%s", root);
    stale.sound = empty_ledger_open();
    stale.begun = true;
    dice_seed(&stale.dice, world.seed * 19 + 1);
    for (uint32_t i = 0; i < processes_count; i++) {
        processes[i].config.confirm_results = true;
    }
    phase_enter(PHASE_REMEMBER, 0, 1000);
}

/* ---- rows ---------------------------------------------------------------------------------- */

static MDB_val value_copy(MDB_val value)
{
    void *data = malloc(value.mv_size);
    assert(data != NULL);
    return (MDB_val){.mv_size = value.mv_size,
                     .mv_data = memcpy(data, value.mv_data, value.mv_size)};
}

static void rows_visit(struct store *store, void (*visit)(const struct raw_row *row))
{
    for (int table = 0; table < STORE_TABLE_COUNT; table++) {
        struct raw_row row = {.table = (enum table)table};
        MDB_cursor *cursor = NULL;
        const int result = mdb_cursor_open(store->write.txn, store->tables[table], &cursor);
        assert(result == MDB_SUCCESS);
        while (mdb_cursor_get(cursor, &row.key, &row.value, MDB_NEXT) == MDB_SUCCESS) {
            visit(&row);
        }
        mdb_cursor_close(cursor);
    }
}

static void row_remember(const struct raw_row *row)
{
    assert(stale.old_count < ROWS_MAX);
    stale.old[stale.old_count++] = (struct raw_row){
        .table = row->table, .key = value_copy(row->key), .value = value_copy(row->value)};
}

static bool value_equal(MDB_val a, MDB_val b)
{
    return text_equal(store_text_of(a), store_text_of(b));
}

/* Notes the row as absent if it is newer than the remembered rows, which are in LMDB's order. */
static void row_compare(const struct raw_row *row)
{
    for (uint32_t low = 0, high = stale.old_count; low < high;) {
        const uint32_t middle = (low + high) / 2;
        const struct raw_row *old = &stale.old[middle];
        const int order =
            old->table != row->table
                ? (int)old->table - (int)row->table
                : key_compare(row->table, store_text_of(old->key), store_text_of(row->key));
        if (order == 0) {
            return;
        }
        *(order < 0 ? &low : &high) = order < 0 ? middle + 1 : middle;
    }
    assert(stale.changed_count < ROWS_MAX);
    stale.changed[stale.changed_count++] =
        (struct raw_row){.table = row->table, .key = value_copy(row->key)};
}

static void changes_find(struct store *store)
{
    stale.changed_count = 0;
    rows_visit(store, row_compare);
    for (uint32_t i = 0; i < stale.old_count; i++) {
        struct raw_row *old = &stale.old[i];
        MDB_val value;
        if (mdb_get(store->write.txn, store->tables[old->table], &old->key, &value) !=
                MDB_SUCCESS ||
            !value_equal(value, old->value)) {
            assert(stale.changed_count < ROWS_MAX);
            stale.changed[stale.changed_count++] = *old;
        }
    }
}

/* Three times in four, a table that decides commands is preferred to one that only reads use. */
static struct raw_row *change_choose(void)
{
    const uint64_t salt = dice_next(&stale.dice);
    struct raw_row *chosen = NULL;
    uint64_t best = 0;
    for (uint32_t i = 0; i < stale.changed_count; i++) {
        const enum table table = stale.changed[i].table;
        const bool decides =
            table >= TABLE_PAYERS || (table < TABLE_ACCOUNT_EVENTS && table != TABLE_PAYMENTS &&
                                      table != TABLE_DIGESTS && table != TABLE_META);
        struct dice of_table;
        dice_seed(&of_table, salt + table);
        const uint64_t rank = (uint64_t)(decides && salt % 4 != 0) << 48 |
                              dice_below(&of_table, 1 << 24) << 24 |
                              dice_below(&stale.dice, 1 << 24);
        chosen = rank >= best ? &stale.changed[i] : chosen;
        best = rank >= best ? rank : best;
    }
    return chosen;
}

/* The scrub of a start stands for the one that runs in the background. */
static void scrub_run(void *data)
{
    (void)data;
    if (stale.phase == PHASE_STALE && world.now_ns >= stale.at_ns &&
        !(stale.aims_at_leaders && stale_has_diverged())) {
        process_end(stale.victim, DEATH_KILL);
        process_start_after(stale.victim, 0);
    }
}

static void inject(struct process *process, struct ledger *ledger)
{
    struct store *store = ledger->store;
    changes_find(store);
    struct raw_row *row = change_choose();
    if (row == NULL) {
        return;
    }
    world_note(table_kinds[row->table].name, process->id, row->value.mv_size);
    const bool whole_page = dice_chance(&stale.dice, 60); /* a small table has only one */
    for (struct raw_row *one = stale.changed; one < stale.changed + stale.changed_count; one++) {
        const MDB_dbi table = store->tables[one->table];
        if (one == row || (whole_page && one->table == row->table)) {
            const int result = one->value.mv_size == 0
                                   ? mdb_del(store->write.txn, table, &one->key, NULL)
                                   : mdb_put(store->write.txn, table, &one->key, &one->value, 0);
            assert(result == MDB_SUCCESS);
        }
    }
    stale.copies_then[process->place] = process->copies + 1;
    phase_enter(PHASE_STALE, 300, 2000);
    world_after(stale.at_ns - world.now_ns, NULL, scrub_run, NULL);
    ledger->txn = NULL;
    ledger->store_view.txn = NULL;
    if (store_write_commit(store, &ledger->position) != STATUS_OK) {
        process_die(DEATH_STOP, "the stale row was not written");
    }
    store_write_abort(store); /* empties the caches, as time would */
}

/* Half of the faults meet a bare quorum, and a node that later needs a state transfer. */
static void absence_run(void *data)
{
    (void)data;
    const bool happens = !stale.ended && !stale.aims_at_leaders && dice_chance(&stale.dice, 50);
    const uint64_t first = dice_below(&stale.dice, processes_count / 2 + 1);
    for (uint32_t i = 0; happens && i < processes_count / 2; i++) {
        struct process *away = &processes[(stale.victim->place + 1 + first + i) % processes_count];
        process_end(away, DEATH_KILL);
        process_start_after(away, dice_between(&stale.dice, 1000, 5000) * MILLISECONDS);
    }
}

void stale_step(struct process *process)
{
    struct ledger *ledger = process->node->ledger;
    if (stale_is(process) && ledger_told(ledger) >= ledger->position.seq && stale_has_diverged()) {
        world_fail("node %u shows an event that it decided unlike the others", process->id);
    }
    if (!stale.begun || stale.ended || stale.phase == PHASE_STALE || world.now_ns < stale.at_ns ||
        ledger->position.index != ledger->written.index) {
        return;
    }
    if (stale.phase == PHASE_REMEMBER) {
        const uint32_t follower_percent = stale.aims_at_leaders ? 0 : 10;
        const bool chosen =
            dice_chance(&stale.dice, process == process_leader() ? 60 : follower_percent);
        if (chosen && ledger_begin(ledger) == STATUS_OK) {
            stale.victim = process;
            stale.old_count = 0;
            rows_visit(ledger->store, row_remember);
            phase_enter(PHASE_INJECT, 100, 1500);
            world_after(0, NULL, absence_run, NULL);
        }
    } else if (process == stale.victim && ledger_begin(ledger) == STATUS_OK) {
        inject(process, ledger);
    }
}

static void excuses_end(void *data)
{
    if (stale_is(data) && stale.at_ns == UINT64_MAX) {
        phase_enter(PHASE_REMEMBER, 0, 500);
    }
}

/* As `payledgerd check --full` does. The scrub misses a stale row that was updated since. */
static bool rows_follow_from_journal(struct ledger *ledger)
{
    char error[512];
    struct ledger *rebuilt = empty_ledger_open();
    const enum status status = ledger_rebuild(ledger, rebuilt, error, sizeof(error));
    ledger_close(rebuilt);
    return status == STATUS_OK;
}

const char *stale_check(const struct process *process)
{
    struct ledger *ledger = process->node->ledger;
    struct position checked;
    if (scrub_all(ledger, &checked) != STATUS_OK) {
        return ledger_damage(ledger);
    }
    const struct position position = ledger_position(ledger);
    struct digest digest = {0};
    const bool known =
        stale.begun && ledger_digest_at(stale.sound, position.seq, &digest) == STATUS_OK;
    if (!stale_is(process) || (known && !digest_equal(&digest, &position.digest))) {
        return NULL;
    }
    if (!rows_follow_from_journal(ledger)) {
        return "a row differs from what the journal gives";
    }
    stale.at_ns = UINT64_MAX; /* its last wrong responses and entries may still be on their way */
    world_after(SECONDS, NULL, excuses_end, stale.victim);
    return NULL;
}

/* Until then, a healed majority might include a node that lost what only a third one has. */
static bool is_repaired(void)
{
    bool repaired = stale.phase != PHASE_STALE;
    for (uint32_t i = 0; i < processes_count; i++) {
        repaired = repaired && process_serves(&processes[i]);
    }
    return repaired || !stale.begun;
}

/* The nodes that could break a tie stay away, so that the operator has to. */
static void tie_prolong(void)
{
    if (!stale_has_diverged()) {
        return;
    }
    for (uint32_t i = 0; i < processes_count; i++) {
        processes[i].held = !processes[i].up;
    }
    const uint64_t end_ns = world.now_ns + TIE_S * SECONDS;
    while (stale.phase == PHASE_STALE && world.now_ns < end_ns && world_step()) {
        operator_look();
    }
    for (uint32_t i = 0; i < processes_count; i++) {
        processes[i].held = false;
    }
}

void stale_end(void)
{
    stale.ended = true;
    tie_prolong();
    for (uint32_t i = 0; stale.begun && i < processes_count; i++) {
        process_start_after(&processes[i], 0);
    }
    const uint64_t end_ns = world.now_ns + REPAIR_S * SECONDS;
    while (!is_repaired() && world.now_ns < end_ns && world_step()) {
    }
    if (!is_repaired()) {
        world_fail("a node is not repaired after %d s", REPAIR_S);
    }
}

/* ---- the sound ledger ---------------------------------------------------------------------- */

/* A node that cannot show an event takes its ledger for corrupt, and so would every other node. */
static void events_read(uint64_t after)
{
    struct event_filter *const no_filter = NULL;
    struct query query = {.kind = QUERY_EVENT_LIST,
                          .limit = 1,
                          .oldest_first = true,
                          .from = {.kind = POINT_SEQ, .seq = after},
                          .filters = &no_filter,
                          .filters_count = 1};
    struct buffer answer;
    buffer_init(&answer, ANSWER_BYTES_MAX);
    if (ledger_commit(stale.sound) != STATUS_OK || ledger_begin(stale.sound) != STATUS_OK) {
        world_fail("the sound ledger was not written");
    }
    for (; query.from.seq < ledger_position(stale.sound).seq; query.from.seq++) {
        buffer_clear(&answer);
        if (found_scan(stale.sound, &query, &answer) != STATUS_OK) {
            world_fail("a sound ledger cannot show the event after seq %llu",
                       (unsigned long long)query.from.seq);
        }
    }
    buffer_deinit(&answer);
}

void stale_apply(uint64_t index, const uint8_t *bytes, size_t size)
{
    if (!stale.begun) {
        return;
    }
    struct applied applied;
    struct list answered;
    const uint64_t seq_before = ledger_position(stale.sound).seq;
    list_init(&answered);
    if (ledger_apply(stale.sound, index, bytes, size, &applied, &answered) != STATUS_OK) {
        world_fail("the entry at index %llu stops a sound ledger: %s", (unsigned long long)index,
                   ledger_damage(stale.sound));
    }
    if ((applied.different || applied.disputed) && stale.victim == NULL) {
        world_fail("the entry at index %llu is wrong without a fault", (unsigned long long)index);
    }
    if (stale.victim != NULL) {
        events_read(seq_before);
    }
}

bool stale_is_void(uint64_t seq)
{
    return stale.begun && void_newest(&stale.sound->store_view.view, seq - 1, seq) == seq;
}

bool stale_is_aborted(uint64_t seq)
{
    struct decision decision;
    struct text form;
    return stale.begun && state_record(&stale.sound->store_view.view, seq, &decision, &form) &&
           decision.code == CODE_BATCH_ABORTED;
}
