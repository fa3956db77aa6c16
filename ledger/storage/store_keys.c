/*
 * Look-ups and writes in the indexes of ids and references. A block is stored under its run's
 * number and its last key. docs/internals/formats.md has the bytes.
 */
#include "ledger/storage/store_internal.h"

#include "base/check.h"
#include "base/mutant.h"

#include <endian.h>
#include <string.h>

enum { RUNS_ROW_BYTES = 32, RUN_ENTRY_BYTES_MAX = 1 + KEY_BYTES_MAX + RUN_VALUE_BYTES };

static_assert((int)RUN_ENTRY_BYTES_MAX <= (int)KEY_BLOCK_BYTES, "a block has room for any key");
static_assert(KEY_DRAIN_RUNS + KEY_DRAIN_RUNS / KEY_DRAIN_PACE + 2 <= KEY_FILTER_RUNS,
              "every run has a filter");

/* One zero byte, which sorts before all blocks. */
static const struct text runs_key = {.data = "", .size = 1};

/* A block in our own memory: a write may move what LMDB has lent. */
struct block {
    size_t key_size;
    size_t size;
    char key[STORE_KEY_BYTES_MAX];
    char bytes[KEY_BLOCK_BYTES];
};

static struct key_index *index_of(const struct store_txn *txn, enum table table)
{
    return &txn->store->keys[table == TABLE_REFERENCES];
}

/* The first eight bytes as a number, in the order of the keys. */
static uint64_t key_prefix(struct text key)
{
    uint8_t bytes[8] = {0};
    memcpy(bytes, key.data, key.size < sizeof(bytes) ? key.size : sizeof(bytes));
    return be64toh(get_u64(bytes));
}

/* ---- the list of runs ---------------------------------------------------------------------- */

enum status keys_runs(struct store_txn *txn, enum table table, struct runs **runs)
{
    *runs = &txn->runs[table == TABLE_REFERENCES];
    if ((*runs)->loaded) {
        return STATUS_OK;
    }
    struct text row = {0};
    const enum status status = store_get_head(txn, keys_runs_table(table), runs_key, &row);
    if (status != STATUS_OK) {
        **runs = (struct runs){.loaded = status == STATUS_NOT_FOUND};
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    const uint8_t *bytes = (const uint8_t *)row.data;
    if (row.size != RUNS_ROW_BYTES || get_u64(bytes) > get_u64(bytes + 8)) {
        return store_found_damage(txn, keys_runs_table(table), TEXT(""), "invalid list of runs");
    }
    **runs = (struct runs){.loaded = true,
                           .first = get_u64(bytes),
                           .next = get_u64(bytes + 8),
                           .keys = get_u64(bytes + 16),
                           .highest = get_u64(bytes + 24)};
    return STATUS_OK;
}

static enum status runs_write(struct store_txn *txn, enum table table, const struct runs *runs)
{
    uint8_t bytes[RUNS_ROW_BYTES];
    put_u64(bytes, runs->first);
    put_u64(bytes + 8, runs->next);
    put_u64(bytes + 16, runs->keys);
    put_u64(bytes + 24, runs->highest);
    return store_put(txn, keys_runs_table(table), store_text_value(runs_key),
                     (struct text){(const char *)bytes, sizeof(bytes)}, 0);
}

/* ---- blocks -------------------------------------------------------------------------------- */

static struct text block_key(char room[STORE_KEY_BYTES_MAX], uint64_t run, struct text key)
{
    put_u64((uint8_t *)room, htobe64(run));
    if (key.size > 0) {
        memcpy(room + RUN_NUMBER_BYTES, key.data, key.size);
    }
    return (struct text){room, RUN_NUMBER_BYTES + key.size};
}

bool keys_entry(struct text *block, struct store_row *entry)
{
    const size_t size = block->size > 0 ? (uint8_t)block->data[0] : 0;
    const size_t whole = 1 + size + RUN_VALUE_BYTES;
    if (size == 0 || size > KEY_BYTES_MAX || whole > block->size) {
        return false;
    }
    *entry = (struct store_row){.key = {block->data + 1, size},
                                .value = {block->data + 1 + size, RUN_VALUE_BYTES}};
    *block = (struct text){block->data + whole, block->size - whole};
    return true;
}

/* Whole entries, the last of which has the block's key. */
static bool block_valid(const struct store_row *block)
{
    struct text rest = block->value;
    struct store_row entry = {0};
    while (keys_entry(&rest, &entry)) {
    }
    return rest.size == 0 && entry.key.size > 0 && block->value.size <= KEY_BLOCK_BYTES &&
           block->key.size == RUN_NUMBER_BYTES + entry.key.size &&
           memcmp(block->key.data + RUN_NUMBER_BYTES, entry.key.data, entry.key.size) == 0;
}

enum status keys_block(struct store_txn *txn, enum table table, uint64_t run, struct text key,
                       bool after, struct store_row *block)
{
    char room[STORE_KEY_BYTES_MAX];
    const enum table blocks = keys_runs_table(table);
    const enum status status = store_seek(txn, blocks, block_key(room, run, key), after, block);
    if (status != STATUS_OK) {
        return status;
    }
    if (!block_valid(block)) {
        return store_found_damage(txn, blocks, block->key, "invalid block");
    }
    return key_prefix(block->key) == run ? STATUS_OK : STATUS_NOT_FOUND;
}

static void block_copy(struct block *copy, const struct store_row *block)
{
    copy->key_size = block->key.size;
    copy->size = block->value.size;
    memcpy(copy->key, block->key.data, copy->key_size);
    memcpy(copy->bytes, block->value.data, copy->size);
}

static enum status block_write(struct store_txn *txn, enum table table, const struct block *block,
                               unsigned flags)
{
    return store_put(txn, keys_runs_table(table),
                     store_text_value((struct text){block->key, block->key_size}),
                     (struct text){block->bytes, block->size}, flags);
}

/* ---- look-ups ------------------------------------------------------------------------------ */

/* Where a key is. `block` is set only in a table of runs. */
struct place {
    enum table table;
    struct store_row block;
    struct text value;
};

static enum status run_find(struct store_txn *txn, enum table table, uint64_t run, struct text key,
                            struct place *place)
{
    const enum status status = keys_block(txn, table, run, key, false, &place->block);
    if (status != STATUS_OK) {
        return status;
    }
    struct store_row entry;
    for (struct text rest = place->block.value; keys_entry(&rest, &entry);) {
        if (text_equal(entry.key, key)) {
            place->value = entry.value;
            return STATUS_OK;
        }
    }
    return STATUS_NOT_FOUND;
}

static enum status runs_find(struct store_txn *txn, enum table table, const struct runs *runs,
                             struct text key, struct place *place)
{
    if (key_prefix(key) > runs->highest) {
        return STATUS_NOT_FOUND;
    }
    const struct key_filter *filter = &index_of(txn, table)->filter;
    const uint64_t hash = key_filter_hash(filter, key);
    enum status status = STATUS_NOT_FOUND;
    for (uint64_t group = runs->first / KEY_GROUP_RUNS;
         group * KEY_GROUP_RUNS < runs->next && status == STATUS_NOT_FOUND; group++) {
        uint64_t hits = key_filter_runs(filter, hash, group, runs->first, runs->next);
        for (; hits != 0 && status == STATUS_NOT_FOUND; hits &= hits - 1) {
            const uint64_t run = group * KEY_GROUP_RUNS + (uint64_t)__builtin_ctzll(hits);
            status = run_find(txn, table, run, key, place);
        }
    }
    return status;
}

static enum status key_find(struct store_txn *txn, enum table table, const struct runs *runs,
                            struct text key, struct place *place)
{
    place->table = table;
    enum status status = store_get_plain(txn, table, store_text_value(key), &place->value);
    if (status != STATUS_NOT_FOUND || runs->next == 0) {
        return status;
    }
    place->table = keys_runs_table(table);
    status = runs_find(txn, table, runs, key, place);
    if (status != STATUS_NOT_FOUND) {
        return status;
    }
    place->table = keys_old_table(table);
    return store_get_plain(txn, place->table, store_text_value(key), &place->value);
}

enum status keys_get(struct store_txn *txn, enum table table, struct text key, struct text *value)
{
    struct runs *runs = NULL;
    struct place place;
    enum status status = keys_runs(txn, table, &runs);
    if (status == STATUS_OK) {
        status = key_find(txn, table, runs, key, &place);
    }
    if (status == STATUS_OK) {
        *value = place.value;
    } else if (status == STATUS_NOT_FOUND && txn == &txn->store->write) {
        row_key_set(&index_of(txn, table)->absent, key);
    }
    return status;
}

enum status keys_count(struct store_txn *txn, enum table table, uint64_t *count)
{
    struct runs *runs = NULL;
    uint64_t recent = 0;
    uint64_t old = 0;
    enum status status = keys_runs(txn, table, &runs);
    if (status == STATUS_OK) {
        status = store_count_plain(txn, table, &recent);
    }
    if (status == STATUS_OK) {
        status = store_count_plain(txn, keys_old_table(table), &old);
    }
    *count = recent + runs->keys + old;
    return status;
}

/* ---- the start ----------------------------------------------------------------------------- */

static enum status run_load(struct store_txn *txn, enum table table, uint64_t run, uint64_t *keys,
                            uint64_t *blocks)
{
    struct key_filter *filter = &index_of(txn, table)->filter;
    if (!key_filter_begin(filter, run)) {
        return STATUS_NO_MEMORY;
    }
    struct store_row block;
    struct store_row entry = {0};
    enum status status = STATUS_OK;
    while ((status = keys_block(txn, table, run, entry.key, true, &block)) == STATUS_OK) {
        for (; keys_entry(&block.value, &entry); ++*keys) {
            if (block.value.size > 0 || !MUTANT("filter-misses-a-key")) {
                key_filter_add(filter, entry.key);
            }
        }
        ++*blocks;
    }
    if (status != STATUS_NOT_FOUND) {
        return status;
    }
    key_filter_end(filter, run);
    return STATUS_OK;
}

enum status keys_load(struct store_txn *txn, enum table table)
{
    struct runs *runs = NULL;
    uint64_t keys = 0;
    uint64_t blocks = 0;
    uint64_t rows = 0;
    enum status status = keys_runs(txn, table, &runs);
    if (status != STATUS_OK || runs->next == 0) {
        return status;
    }
    for (uint64_t run = runs->first; run < runs->next && status == STATUS_OK; run++) {
        status = run_load(txn, table, run, &keys, &blocks);
    }
    if (status == STATUS_OK) {
        status = store_count_plain(txn, keys_runs_table(table), &rows);
    }
    /* A damaged page can hide blocks, and their keys would then be taken for new ones. */
    if (status == STATUS_OK && (keys != runs->keys || blocks + 1 != rows)) {
        return store_found_damage(txn, keys_runs_table(table), TEXT(""), "blocks are missing");
    }
    return status;
}

/* ---- from the recent tree to a run --------------------------------------------------------- */

/* Adds a row of the recent tree to the block, which is written first if it is full. */
static enum status run_add(struct store_txn *txn, enum table table, uint64_t run,
                           struct block *block, const struct store_row *row)
{
    const struct text last = {block->key + RUN_NUMBER_BYTES, block->key_size - RUN_NUMBER_BYTES};
    if (row->value.size != RUN_VALUE_BYTES || key_compare(table, row->key, last) <= 0) {
        return store_found_damage(txn, table, row->key, "the row is invalid or out of order");
    }
    char entry[RUN_ENTRY_BYTES_MAX];
    const struct text key = {entry + 1, row->key.size};
    const size_t size = 1 + key.size + RUN_VALUE_BYTES;
    entry[0] = (char)key.size;
    memcpy(entry + 1, row->key.data, key.size);
    memcpy(entry + 1 + key.size, row->value.data, RUN_VALUE_BYTES);
    enum status status = STATUS_OK;
    if (block->size > 0 && block->size + size > store_sizes.key_block_bytes) {
        status = block_write(txn, table, block, MDB_APPEND);
        block->size = 0;
    }
    memcpy(block->bytes + block->size, entry, size);
    block->size += size;
    block->key_size = block_key(block->key, run, key).size;
    key_filter_add(&index_of(txn, table)->filter, key);
    return status;
}

/* Writes all `count` rows of the recent tree as blocks. */
static enum status run_write(struct store_txn *txn, enum table table, struct runs *runs,
                             uint64_t count)
{
    struct block block = {.key_size = RUN_NUMBER_BYTES};
    MDB_cursor *cursor = NULL;
    enum status status = store_status(store_cursor(txn, table, &cursor));
    for (uint64_t i = 0; i < count && status == STATUS_OK; i++) {
        MDB_val key;
        MDB_val value;
        const int result = mdb_cursor_get(cursor, &key, &value, i == 0 ? MDB_FIRST : MDB_NEXT);
        if (result != MDB_SUCCESS) {
            return result == MDB_NOTFOUND
                       ? store_damaged(txn->store, table, NULL, "rows are missing")
                       : store_failed(txn->store, table, NULL, result);
        }
        struct store_row row = {.key = store_text_of(key)};
        status = store_row_check(txn->store, table, key, value, &row.value);
        if (status == STATUS_OK) {
            status = run_add(txn, table, runs->next, &block, &row);
        }
    }
    if (status != STATUS_OK) {
        return status;
    }
    MDB_val key;
    MDB_val value;
    if (mdb_cursor_get(cursor, &key, &value, MDB_NEXT) != MDB_NOTFOUND) {
        return store_damaged(txn->store, table, NULL, "it has more rows than LMDB counts");
    }
    const uint64_t highest =
        key_prefix((struct text){block.key + RUN_NUMBER_BYTES, block.key_size - RUN_NUMBER_BYTES});
    runs->highest = highest > runs->highest ? highest : runs->highest;
    return block_write(txn, table, &block, MDB_APPEND);
}

static enum status run_make(struct store_txn *txn, enum table table, struct runs *runs,
                            uint64_t count)
{
    struct key_filter *filter = &index_of(txn, table)->filter;
    if (!key_filter_begin(filter, runs->next)) {
        return STATUS_NO_MEMORY;
    }
    enum status status = run_write(txn, table, runs, count);
    if (status != STATUS_OK) {
        return status;
    }
    key_filter_end(filter, runs->next);
    runs->next++;
    runs->keys += count;
    status = runs_write(txn, table, runs);
    if (status != STATUS_OK) {
        return status;
    }
    /* A cursor must not keep its place in a tree that is gone. */
    mdb_cursor_close(txn->cursors[table]);
    txn->cursors[table] = NULL;
    return store_failed(txn->store, table, NULL, mdb_drop(txn->txn, txn->store->tables[table], 0));
}

/* ---- from the runs to the old tree --------------------------------------------------------- */

static enum status block_drain(struct store_txn *txn, enum table table, struct runs *runs,
                               const struct store_row *stored)
{
    struct block block;
    struct store_row entry;
    block_copy(&block, stored);
    enum status status = store_referred(store_delete(
        txn, keys_runs_table(table), store_text_value((struct text){block.key, block.key_size})));
    struct text rest = {block.bytes, block.size};
    while (status == STATUS_OK && keys_entry(&rest, &entry)) {
        if (rest.size > 0 || !MUTANT("drain-drops-a-key")) {
            status = store_put(txn, keys_old_table(table), store_text_value(entry.key), entry.value,
                               MDB_NOOVERWRITE);
        }
        runs->keys--;
        index_of(txn, table)->drain_credit--;
    }
    return status == STATUS_OK ? runs_write(txn, table, runs) : status;
}

/* The oldest runs give their first blocks in turn, so the old tree is written in about key order.
 */
static enum status runs_drain(struct store_txn *txn, enum table table, struct runs *runs)
{
    struct key_index *index = index_of(txn, table);
    const uint64_t end = (runs->first / store_sizes.drain_runs + 1) * store_sizes.drain_runs;
    if (runs->next < end) {
        return STATUS_OK;
    }
    enum status status = STATUS_OK;
    index->drain_credit += KEY_DRAIN_PACE;
    while (status == STATUS_OK && index->drain_credit > 0 && runs->first < end) {
        const bool in_turn = index->drain_run >= runs->first && index->drain_run < end;
        const uint64_t run = in_turn ? index->drain_run : runs->first;
        struct store_row block;
        index->drain_run = run + 1;
        status = keys_block(txn, table, run, TEXT(""), false, &block);
        if (status == STATUS_OK) {
            status = block_drain(txn, table, runs, &block);
        } else if (status == STATUS_NOT_FOUND && run == runs->first) {
            runs->first++;
            status = runs_write(txn, table, runs);
        } else if (status == STATUS_NOT_FOUND) {
            status = STATUS_OK;
        }
    }
    return status;
}

/* ---- writes -------------------------------------------------------------------------------- */

static enum status key_replace(struct store_txn *txn, enum table table, const struct place *place,
                               struct text key, struct text value)
{
    if (place->table != keys_runs_table(table)) {
        return store_put_plain(txn, place->table, store_text_value(key), value, 0);
    }
    struct block block;
    block_copy(&block, &place->block);
    memcpy(block.bytes + (place->value.data - place->block.value.data), value.data, value.size);
    return MUTANT("run-keeps-old-owner") ? STATUS_OK : block_write(txn, table, &block, 0);
}

/* Ids that are ordered by time touch only the end of the old tree, so they need no runs. */
static bool bypasses_runs(struct key_index *index, enum table table, struct text key)
{
    const uint64_t lead = key_prefix(key) >> 32;
    if (table != TABLE_PAYMENT_IDS || lead < index->frontier || store_sizes.all_ids_in_runs) {
        return false;
    }
    index->frontier = lead;
    return true;
}

static enum status key_add(struct store_txn *txn, enum table table, struct runs *runs,
                           struct text key, struct text value)
{
    if (runs->next > 0 && bypasses_runs(index_of(txn, table), table, key)) {
        return store_put(txn, keys_old_table(table), store_text_value(key), value, MDB_NOOVERWRITE);
    }
    uint64_t count = 0;
    enum status status = store_put_plain(txn, table, store_text_value(key), value, MDB_NOOVERWRITE);
    if (status == STATUS_OK) {
        status = store_count_plain(txn, table, &count);
    }
    if (status == STATUS_OK && count >= store_sizes.run_keys) {
        status = run_make(txn, table, runs, count);
    }
    return status == STATUS_OK ? runs_drain(txn, table, runs) : status;
}

enum status keys_put(struct store_txn *txn, enum table table, struct text key, struct text value,
                     unsigned flags)
{
    assert(value.size == RUN_VALUE_BYTES);
    struct key_index *index = index_of(txn, table);
    const bool absent = text_equal(key, row_key_text(&index->absent));
    index->absent.size = 0;
    struct runs *runs = NULL;
    struct place place;
    enum status status = keys_runs(txn, table, &runs);
    if (status != STATUS_OK) {
        return status;
    }
    status = absent ? STATUS_NOT_FOUND : key_find(txn, table, runs, key, &place);
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? key_add(txn, table, runs, key, value) : status;
    }
    return flags == 0
               ? key_replace(txn, table, &place, key, value)
               : store_found_damage(txn, table, key, "a row that must be new is there already");
}
