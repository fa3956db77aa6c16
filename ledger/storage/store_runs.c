/*
 * The runs of the indexes of ids and references: how they are stored, made and drained. A block is
 * stored under its run's number and its last key. docs/internals/formats.md has the bytes.
 */
#include "ledger/storage/store_internal.h"

#include "base/check.h"
#include "base/mutant.h"

#include <endian.h>
#include <string.h>

enum { RUNS_ROW_BYTES = 88 };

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
                           .highest = get_u64(bytes + 24),
                           .small = get_u64(bytes + 32),
                           .small_keys = get_u64(bytes + 40),
                           .ordered_keys = get_u64(bytes + 48)};
    memcpy(&(*runs)->ordered_first, bytes + 56, sizeof(struct uuid));
    memcpy(&(*runs)->ordered_last, bytes + 72, sizeof(struct uuid));
    return STATUS_OK;
}

enum status keys_runs_write(struct store_txn *txn, enum table table, const struct runs *runs)
{
    uint8_t bytes[RUNS_ROW_BYTES];
    put_u64(bytes, runs->first);
    put_u64(bytes + 8, runs->next);
    put_u64(bytes + 16, runs->keys);
    put_u64(bytes + 24, runs->highest);
    put_u64(bytes + 32, runs->small);
    put_u64(bytes + 40, runs->small_keys);
    put_u64(bytes + 48, runs->ordered_keys);
    memcpy(bytes + 56, &runs->ordered_first, sizeof(struct uuid));
    memcpy(bytes + 72, &runs->ordered_last, sizeof(struct uuid));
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

void keys_entry_write(struct buffer *entries, const struct store_row *entry)
{
    assert(entry->key.size <= KEY_BYTES_MAX && entry->value.size == RUN_VALUE_BYTES);
    if (buffer_reserve(entries, 1 + entry->key.size + RUN_VALUE_BYTES)) {
        uint8_t *at = entries->data + entries->size;
        at[0] = (uint8_t)entry->key.size;
        memcpy(at + 1, entry->key.data, entry->key.size);
        memcpy(at + 1 + entry->key.size, entry->value.data, RUN_VALUE_BYTES);
        entries->size += 1 + entry->key.size + RUN_VALUE_BYTES;
    }
}

enum status keys_merge(struct store_txn *txn, enum table table, struct text *some, struct text all,
                       struct buffer *merged)
{
    struct store_row entry;
    struct store_row other;
    while (some->size > 0 && keys_entry(&all, &entry)) {
        for (struct text ahead = *some; keys_entry(&ahead, &other); *some = ahead) {
            const int order = key_compare(table, other.key, entry.key);
            if (order == 0) {
                return store_found_damage(txn, table, entry.key, "the key is in the index twice");
            }
            if (order > 0) {
                break;
            }
            keys_entry_write(merged, &other);
        }
        keys_entry_write(merged, &entry);
    }
    write_bytes(merged, all.data, all.size);
    return STATUS_OK;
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

/* Checks the block that a look-up with this status gave. */
static enum status block_checked(struct store_txn *txn, enum table blocks, enum status status,
                                 const struct store_row *block)
{
    return status == STATUS_OK && (!block_valid(block) || (blocks == TABLE_ORDERED_IDS &&
                                                           block->value.size % ID_ENTRY_BYTES != 0))
               ? store_found_damage(txn, blocks, block->key, "invalid block")
               : status;
}

enum status keys_block_last(struct store_txn *txn, enum table blocks, struct store_row *block)
{
    return block_checked(txn, blocks, store_last(txn, blocks, block), block);
}

enum status keys_block(struct store_txn *txn, enum table blocks, uint64_t run, struct text key,
                       bool after, struct store_row *block)
{
    char room[STORE_KEY_BYTES_MAX];
    enum status status = store_seek(txn, blocks, block_key(room, run, key), after, block);
    status = block_checked(txn, blocks, status, block);
    return status == STATUS_OK && key_prefix(block->key) != run ? STATUS_NOT_FOUND : status;
}

enum status keys_gap_confirm(struct store_txn *txn, enum table part, uint64_t run, struct text id,
                             uint64_t high)
{
    char rooms[2][STORE_KEY_BYTES_MAX];
    struct uuid bound = {0};
    struct store_row row;
    put_u64(bound.bytes, htobe64(high));
    struct text end = {(const char *)bound.bytes, sizeof(bound)};
    if (part != TABLE_OLD_IDS) {
        id = block_key(rooms[0], run, id);
        end = block_key(rooms[1], run, end);
    }
    const enum status status = store_previous(txn, part, end, &row);
    if (status == STATUS_OK && key_compare(part, row.key, id) > 0) {
        return store_found_damage(txn, part, row.key, "a seek has skipped the row");
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status keys_block_put(struct store_txn *txn, enum table blocks, uint64_t run, struct text last,
                           struct text block, unsigned flags)
{
    char room[STORE_KEY_BYTES_MAX];
    assert(block.size > 0);
    return store_put(txn, blocks, store_text_value(block_key(room, run, last)), block, flags);
}

enum status keys_block_delete(struct store_txn *txn, enum table blocks, uint64_t run,
                              struct text last)
{
    char room[STORE_KEY_BYTES_MAX];
    return store_referred(store_delete(txn, blocks, store_text_value(block_key(room, run, last))));
}

static void block_copy(struct block *copy, const struct store_row *block)
{
    copy->key_size = block->key.size;
    copy->size = block->value.size;
    memcpy(copy->key, block->key.data, copy->key_size);
    memcpy(copy->bytes, block->value.data, copy->size);
}

enum status keys_block_replace(struct store_txn *txn, enum table blocks,
                               const struct store_row *stored, struct text old, struct text value)
{
    struct block block;
    block_copy(&block, stored);
    memcpy(block.bytes + (old.data - stored->value.data), value.data, value.size);
    return store_put(txn, blocks, store_text_value((struct text){block.key, block.key_size}),
                     (struct text){block.bytes, block.size}, 0);
}

/* ---- the start ----------------------------------------------------------------------------- */

/* Moves on from the row that the table's cursor is at. STATUS_NOT_FOUND. */
static enum status block_next(struct store_txn *txn, enum table blocks, struct store_row *block)
{
    return block_checked(txn, blocks, store_step(txn, blocks, block), block);
}

static uint64_t block_load(struct key_filter *filter, struct text block)
{
    uint64_t keys = 0;
    for (struct store_row entry; keys_entry(&block, &entry); keys++) {
        if (block.size > 0 || !MUTANT("filter-misses-a-key")) {
            key_filter_add(filter, entry.key);
        }
    }
    return keys;
}

enum status keys_load(struct store_txn *txn, enum table table)
{
    struct key_filter *filter = &keys_index(txn, table)->filter;
    const enum table blocks = keys_runs_table(table);
    struct runs *runs = NULL;
    uint64_t keys = 0;
    uint64_t rows_left = 0;
    enum status status = keys_runs(txn, table, &runs);
    if (status != STATUS_OK || runs->next == 0) {
        return status;
    }
    struct store_row block = {0};
    status = store_count_plain(txn, blocks, &rows_left);
    if (status == STATUS_OK) {
        status = store_seek(txn, blocks, runs_key, false, &block);
    }
    if (status == STATUS_OK) {
        status = block_next(txn, blocks, &block);
    }
    for (uint64_t run = runs->first; run < runs->next; run++) {
        if (!key_filter_begin(filter, run)) {
            return STATUS_NO_MEMORY;
        }
        for (; status == STATUS_OK && key_prefix(block.key) == run; rows_left--) {
            keys += block_load(filter, block.value);
            status = block_next(txn, blocks, &block);
        }
        key_filter_load(filter, run);
    }
    key_filter_interleave(filter);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return status;
    }
    /* A damaged page can hide blocks, and their keys would then be taken for new ones. */
    return status == STATUS_OK || keys != runs->keys || rows_left != 1
               ? store_found_damage(txn, blocks, TEXT(""), "blocks are missing")
               : STATUS_OK;
}

/* ---- making runs ----------------------------------------------------------------------------- */

enum status keys_recent(struct store_txn *txn, enum table table, struct buffer *entries)
{
    MDB_cursor *cursor = NULL;
    MDB_val key;
    MDB_val value;
    uint64_t left = 0;
    struct text last = TEXT("");
    enum status status = store_count_plain(txn, table, &left);
    int result = store_cursor(txn, table, &cursor);
    for (MDB_cursor_op step = MDB_FIRST;
         status == STATUS_OK && result == MDB_SUCCESS &&
         (result = IN_LMDB(mdb_cursor_get(cursor, &key, &value, step))) == MDB_SUCCESS;
         step = MDB_NEXT, left--) {
        struct store_row row = {.key = store_text_of(key)};
        status = store_row_check(txn->store, table, key, value, &row.value);
        if (status != STATUS_OK) {
            return status;
        }
        if (row.value.size != RUN_VALUE_BYTES || key_compare(table, row.key, last) <= 0) {
            return store_found_damage(txn, table, row.key, "the row is invalid or out of order");
        }
        keys_entry_write(entries, &row);
        last = row.key;
    }
    if (status != STATUS_OK || result != MDB_NOTFOUND) {
        return status != STATUS_OK ? status : store_failed(txn->store, table, NULL, result);
    }
    return left != 0         ? store_damaged(txn->store, table, NULL, "LMDB counts other rows")
           : entries->failed ? STATUS_NO_MEMORY
                             : STATUS_OK;
}

/* Appends sorted entries to a table of runs, and empties the table that they came from. */
static enum status run_write(struct store_txn *txn, enum table blocks, uint64_t run,
                             const struct buffer *all, enum table from)
{
    struct text entries = text_in(all);
    enum status status = all->failed ? STATUS_NO_MEMORY : STATUS_OK;
    while (status == STATUS_OK && entries.size > 0) {
        struct text block = {entries.data, 0};
        struct store_row last = {0};
        struct store_row entry;
        for (struct text rest = entries; keys_entry(&rest, &entry); entries = rest) {
            const size_t size = (size_t)(rest.data - block.data);
            if (block.size > 0 && size > store_sizes.key_block_bytes) {
                break;
            }
            block.size = size;
            last = entry;
        }
        status = keys_block_put(txn, blocks, run, last.key, block, MDB_APPEND);
    }
    if (status != STATUS_OK) {
        return status;
    }
    /* A cursor must not keep its place in a tree that is gone. */
    mdb_cursor_close(txn->cursors[from]);
    txn->cursors[from] = NULL;
    return store_failed(txn->store, from, NULL,
                        IN_LMDB(mdb_drop(txn->txn, txn->store->tables[from], 0)));
}

static enum status large_run_make(struct store_txn *txn, enum table table, struct runs *runs)
{
    struct key_index *index = keys_index(txn, table);
    struct buffer entries;
    buffer_init(&entries, YOUNG_BYTES_MAX);
    enum status status = key_filter_begin(&index->filter, runs->next)
                             ? keys_small_merged(txn, table, &entries)
                             : STATUS_NO_MEMORY;
    if (status == STATUS_OK) {
        struct store_row entry = {.key = TEXT("")};
        for (struct text rest = text_in(&entries); keys_entry(&rest, &entry);) {
            key_filter_add(&index->filter, entry.key);
        }
        key_filter_end(&index->filter, runs->next);
        runs->highest =
            key_prefix(entry.key) > runs->highest ? key_prefix(entry.key) : runs->highest;
        status =
            run_write(txn, keys_runs_table(table), runs->next, &entries, keys_small_table(table));
    }
    buffer_deinit(&entries);
    runs->next++;
    runs->keys += runs->small_keys;
    runs->small = runs->small_keys = 0;
    index->young_valid = false;
    return status == STATUS_OK ? keys_runs_write(txn, table, runs) : status;
}

enum status keys_run_make(struct store_txn *txn, enum table table, struct runs *runs,
                          struct text entries, uint64_t count)
{
    struct buffer recent;
    struct buffer run;
    buffer_init(&recent, YOUNG_BYTES_MAX);
    buffer_init(&run, YOUNG_BYTES_MAX);
    enum status status = keys_recent(txn, table, &recent);
    struct text rest = text_in(&recent);
    if (status == STATUS_OK) {
        status = keys_merge(txn, table, &rest, entries, &run);
    }
    if (status == STATUS_OK) {
        write_bytes(&run, rest.data, rest.size);
        status = run_write(txn, keys_small_table(table), runs->small, &run, table);
    }
    buffer_deinit(&recent);
    buffer_deinit(&run);
    runs->small++;
    runs->small_keys += count;
    if (status != STATUS_OK) {
        return status;
    }
    return runs->small_keys >= store_sizes.run_keys ? large_run_make(txn, table, runs)
                                                    : keys_runs_write(txn, table, runs);
}

/* ---- from large runs to the old tree ------------------------------------------------------- */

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
            status = keys_old_put(txn, table, &entry);
        }
        runs->keys--;
        keys_index(txn, table)->drain_credit--;
    }
    return status == STATUS_OK ? keys_runs_write(txn, table, runs) : status;
}

/*
 * The run that is furthest behind, or the next in turn among equals. The runs thus advance
 * together, and the part of the old tree that they write stays in the processor's cache.
 */
static uint64_t drain_choose(struct key_index *index, uint64_t first, uint64_t end)
{
    uint64_t best = index->drain_run >= first && index->drain_run < end ? index->drain_run : first;
    for (uint64_t run = best, left = end - first; left > 0; left--) {
        if (index->drained_to[run % KEY_DRAIN_RUNS] < index->drained_to[best % KEY_DRAIN_RUNS]) {
            best = run;
        }
        run = run + 1 < end ? run + 1 : first;
    }
    index->drain_run = best + 1;
    return best;
}

enum status keys_drain(struct store_txn *txn, enum table table, struct runs *runs)
{
    struct key_index *index = keys_index(txn, table);
    const uint64_t end = (runs->first / store_sizes.drain_runs + 1) * store_sizes.drain_runs;
    if (runs->next < end) {
        return STATUS_OK;
    }
    enum status status = STATUS_OK;
    index->drain_credit += KEY_DRAIN_PACE;
    while (status == STATUS_OK && index->drain_credit > 0 && runs->first < end) {
        const uint64_t run = drain_choose(index, runs->first, end);
        uint64_t *drained_to = &index->drained_to[run % KEY_DRAIN_RUNS];
        struct store_row block;
        status = keys_block(txn, keys_runs_table(table), run, TEXT(""), false, &block);
        if (status == STATUS_OK) {
            *drained_to = key_prefix((struct text){block.key.data + RUN_NUMBER_BYTES,
                                                   block.key.size - RUN_NUMBER_BYTES});
            status = block_drain(txn, table, runs, &block);
        } else if (status == STATUS_NOT_FOUND && run == runs->first) {
            *drained_to = 0;
            runs->first++;
            status = keys_runs_write(txn, table, runs);
        } else if (status == STATUS_NOT_FOUND) {
            *drained_to = UINT64_MAX;
            status = STATUS_OK;
        }
    }
    return status;
}
