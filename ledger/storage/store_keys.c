/* Look-ups and writes in the indexes of ids and references. */
#include "ledger/storage/store_internal.h"

#include "base/check.h"
#include "base/mutant.h"

#include <string.h>

enum { YOUNG_PROBES = 5 };

struct key_index *keys_index(const struct store_txn *txn, enum table table)
{
    return &txn->store->keys[table == TABLE_REFERENCES];
}

/* ---- the filter of young keys ---------------------------------------------------------------- */

/* A key's bits are all in one word. */
static uint64_t *young_word(struct key_index *index, uint64_t hash)
{
    return &index->young[(hash >> 32) % YOUNG_WORDS];
}

static uint64_t young_bits(uint64_t hash)
{
    uint64_t bits = 0;
    for (int probe = 0; probe < YOUNG_PROBES; probe++) {
        bits |= (uint64_t)1 << (hash >> (6 * probe)) % 64;
    }
    return bits;
}

static void young_add(struct key_index *index, struct text key)
{
    const uint64_t hash = key_filter_hash(&index->filter, key);
    *young_word(index, hash) |= young_bits(hash);
}

static bool young_may_have(struct key_index *index, struct text key)
{
    const uint64_t hash = key_filter_hash(&index->filter, key);
    return (*young_word(index, hash) & young_bits(hash)) == young_bits(hash);
}

void store_warm_key(struct store_txn *txn, enum table table, struct text key)
{
    struct key_index *index = keys_index(txn, table);
    const uint64_t hash = key_filter_hash(&index->filter, key);
    __builtin_prefetch(young_word(index, hash));
    if (key_prefix(key) <= index->settled_highest) {
        key_filter_warm(&index->filter, hash);
    }
}

static enum status young_build(struct store_txn *txn, enum table table, const struct runs *runs)
{
    struct key_index *index = keys_index(txn, table);
    struct buffer entries;
    struct store_row row = {0};
    buffer_init(&entries, YOUNG_BYTES_MAX);
    enum status status = store_last(txn, keys_old_table(table), &row);
    const uint64_t old =
        status == STATUS_OK && !MUTANT("young-skips-old") ? key_prefix(row.key) : 0;
    index->settled_highest = old > runs->highest ? old : runs->highest;
    if (status == STATUS_OK || status == STATUS_NOT_FOUND) {
        status = keys_recent(txn, table, &entries);
    }
    if (status == STATUS_OK && !MUTANT("young-skips-small")) {
        status = keys_small_merged(txn, table, &entries);
    }
    if (status == STATUS_OK) {
        memset(index->young, 0, sizeof(index->young));
        for (struct text rest = entries_text(&entries); keys_entry(&rest, &row);) {
            young_add(index, row.key);
        }
        index->young_room = store_sizes.run_keys;
    }
    buffer_deinit(&entries);
    return status;
}

void keys_forget(struct store *store)
{
    for (int i = 0; i < KEY_INDEXES; i++) {
        store->keys[i].young_room = 0;
    }
}

/* ---- look-ups -------------------------------------------------------------------------------- */

/* Where a key is. `block` is set only in a table of runs. */
struct place {
    enum table table;
    struct store_row block;
    struct text value;
};

static enum status tree_find(struct store_txn *txn, enum table tree, struct text key,
                             struct place *place)
{
    place->table = tree;
    return store_get_plain(txn, tree, store_text_value(key), &place->value);
}

static enum status run_find(struct store_txn *txn, enum table blocks, uint64_t run, struct text key,
                            struct place *place)
{
    place->table = blocks;
    const enum status status = keys_block(txn, blocks, run, key, false, &place->block);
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
    const struct key_filter *filter = &keys_index(txn, table)->filter;
    const uint64_t hash = key_filter_hash(filter, key);
    enum status status = STATUS_NOT_FOUND;
    for (uint64_t group = runs->first / KEY_GROUP_RUNS;
         group * KEY_GROUP_RUNS < runs->next && status == STATUS_NOT_FOUND; group++) {
        uint64_t hits = key_filter_runs(filter, hash, group, runs->first, runs->next);
        for (; hits != 0 && status == STATUS_NOT_FOUND; hits &= hits - 1) {
            const uint64_t run = group * KEY_GROUP_RUNS + (uint64_t)__builtin_ctzll(hits);
            status = run_find(txn, keys_runs_table(table), run, key, place);
        }
    }
    return status;
}

static enum status key_find(struct store_txn *txn, enum table table, const struct runs *runs,
                            struct text key, struct place *place)
{
    bool young = true;
    if (txn == &txn->store->write) {
        struct key_index *index = keys_index(txn, table);
        const enum status built =
            index->young_room == 0 ? young_build(txn, table, runs) : STATUS_OK;
        if (built != STATUS_OK) {
            return built;
        }
        young = young_may_have(index, key);
        if (!young && key_prefix(key) > index->settled_highest) {
            return STATUS_NOT_FOUND;
        }
    }
    enum status status = young ? tree_find(txn, table, key, place) : STATUS_NOT_FOUND;
    if (status == STATUS_NOT_FOUND && runs->next > 0) {
        status = runs_find(txn, table, runs, key, place);
    }
    if (status == STATUS_NOT_FOUND && runs->next > 0) {
        status = tree_find(txn, keys_old_table(table), key, place);
    }
    for (uint64_t run = young ? runs->small : 0; run > 0 && status == STATUS_NOT_FOUND; run--) {
        status = run_find(txn, keys_small_table(table), run - 1, key, place);
    }
    return status;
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
        row_key_set(&keys_index(txn, table)->absent, key);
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
    *count = recent + runs->small_keys + runs->keys + old;
    return status;
}

/* ---- writes -------------------------------------------------------------------------------- */

static enum status key_replace(struct store_txn *txn, enum table table, const struct place *place,
                               struct text key, struct text value)
{
    if (place->table == table || place->table == keys_old_table(table)) {
        return store_put_plain(txn, place->table, store_text_value(key), value, 0);
    }
    return MUTANT("run-keeps-old-owner")
               ? STATUS_OK
               : keys_block_replace(txn, place->table, &place->block, place->value, value);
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
    struct key_index *index = keys_index(txn, table);
    young_add(index, key);
    index->young_room -= index->young_room > 0 ? 1 : 0;
    if (runs->next > 0 && bypasses_runs(index, table, key)) {
        return store_put(txn, keys_old_table(table), store_text_value(key), value, MDB_NOOVERWRITE);
    }
    const enum status status =
        store_put_plain(txn, table, store_text_value(key), value, MDB_NOOVERWRITE);
    return status == STATUS_OK ? keys_settle(txn, table, runs) : status;
}

enum status keys_put(struct store_txn *txn, enum table table, struct text key, struct text value,
                     unsigned flags)
{
    assert(value.size == RUN_VALUE_BYTES);
    struct key_index *index = keys_index(txn, table);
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
