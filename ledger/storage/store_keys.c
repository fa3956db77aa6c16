/* Look-ups and writes in the indexes of ids and references. */
#include "ledger/storage/store_internal.h"

#include "base/check.h"
#include "base/mutant.h"
#include "base/system/memory.h"

#include <string.h>

struct key_index *keys_index(const struct store_txn *txn, enum table table)
{
    return &txn->store->keys[table == TABLE_REFERENCES];
}

/* ---- the filter of young keys ---------------------------------------------------------------- */

/* A key's bits are all in one word of its filter. */
static uint64_t *young_words(struct key_index *index, uint64_t hash)
{
    return index->young[(hash >> 32) % YOUNG_WORDS];
}

static void young_add(struct key_index *index, uint64_t hash, bool by_time)
{
    young_words(index, hash)[by_time] |= key_word_bits(hash);
}

static bool reaches(const struct key_reach *reach, uint64_t prefix)
{
    return prefix <= reach->highest &&
           (prefix <= reach->gap_low ||
            (prefix >= reach->gap_high &&
             !(prefix == reach->gap_high && MUTANT("gap-takes-its-end"))));
}

void store_warm_key(struct store_txn *txn, enum table table, struct text key)
{
    struct key_index *index = keys_index(txn, table);
    const uint64_t hash = key_filter_hash(&index->filter, key);
    memory_warm(young_words(index, hash), 1);
    if (reaches(&index->settled, key_prefix(key))) {
        key_filter_warm(&index->filter, hash);
        keys_old_warm(&index->old, hash);
    }
}

/* Clears the filter of the ids that are ordered by time. */
static void young_expire(struct key_index *index, const struct runs *runs)
{
    const struct text last = {(const char *)runs->ordered_last.bytes, sizeof(struct uuid)};
    assert(index->batch.count == 0);
    for (uint32_t i = 0; i < YOUNG_WORDS && index->young_added > 0; i++) {
        index->young[i][1] = 0;
    }
    index->young_added = 0;
    index->ordered.highest = MUTANT("young-skips-ordered") ? 0 : key_prefix(last);
    index->ordered.gap_high = MUTANT("ordered-gap-stays") ? index->ordered.gap_high : 0;
    index->gap_lead = UINT64_MAX;
}

/* It must follow each new large run, which is the only way for a key to become settled. */
static enum status young_build(struct store_txn *txn, enum table table, const struct runs *runs)
{
    struct key_index *index = keys_index(txn, table);
    struct buffer entries;
    struct store_row row = {0};
    buffer_init(&entries, YOUNG_BYTES_MAX);
    young_expire(index, runs);
    enum status status = store_last(txn, keys_old_table(table), &row);
    const uint64_t old = status == STATUS_OK ? key_prefix(row.key) : 0;
    index->settled.highest = old > runs->highest ? old : runs->highest;
    index->settled.gap_high = MUTANT("settled-gap-stays") ? index->settled.gap_high : 0;
    if (status == STATUS_OK || status == STATUS_NOT_FOUND) {
        status = keys_recent(txn, table, &entries);
    }
    if (status == STATUS_OK && !MUTANT("young-skips-small")) {
        status = keys_small_merged(txn, table, &entries);
    }
    if (status == STATUS_OK) {
        memset(index->young, 0, sizeof(index->young));
        for (struct text rest = text_in(&entries); keys_entry(&rest, &row);) {
            young_add(index, key_filter_hash(&index->filter, row.key), false);
        }
        index->young_valid = true;
    }
    buffer_deinit(&entries);
    return status;
}

/* Moves the gaps to where the ids that are ordered by time now arrive. */
static enum status gaps_seek(struct store_txn *txn, const struct runs *runs, struct text id)
{
    struct key_index *index = keys_index(txn, TABLE_PAYMENT_IDS);
    if (index->gap_lead != index->time_lead && reaches(&index->ordered, key_prefix(id))) {
        index->gap_lead = index->time_lead;
        return keys_ordered_gap(txn, runs, index->time_lead, &index->ordered);
    }
    if (runs->next > 0 && reaches(&index->settled, key_prefix(id)) &&
        ++index->gap_misses > GAP_MISSES_PER_RUN * (runs->next - runs->first + 1)) {
        index->gap_misses = 0;
        return keys_settled_gap(txn, runs, id, &index->settled);
    }
    return STATUS_OK;
}

void keys_forget(struct store *store)
{
    for (int i = 0; i < KEY_INDEXES; i++) {
        store->keys[i].young_valid = false;
        store->keys[i].present.size = 0;
        key_batch_clear(&store->keys[i].batch);
        keys_old_forget(&store->keys[i].old);
    }
}

/* ---- look-ups -------------------------------------------------------------------------------- */

/* Where a key is. `block` is set only in a table of runs. */
struct place {
    uint64_t hash;
    char *in_batch; /* the value, if the key is in the batch; there is no table then */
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

/* Searches place->block, which a look-up with this status gave. */
static enum status block_find(enum table blocks, enum status status, struct text key,
                              struct place *place)
{
    place->table = blocks;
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

static enum status run_find(struct store_txn *txn, enum table blocks, uint64_t run, struct text key,
                            struct place *place)
{
    return block_find(blocks, keys_block(txn, blocks, run, key, false, &place->block), key, place);
}

static enum status runs_find(struct store_txn *txn, enum table table, const struct runs *runs,
                             struct text key, struct place *place)
{
    if (key_prefix(key) > runs->highest) {
        return STATUS_NOT_FOUND;
    }
    const struct key_filter *filter = &keys_index(txn, table)->filter;
    enum status status = STATUS_NOT_FOUND;
    for (uint64_t group = runs->first / KEY_GROUP_RUNS;
         group * KEY_GROUP_RUNS < runs->next && status == STATUS_NOT_FOUND; group++) {
        uint64_t hits = key_filter_runs(filter, place->hash, group, runs->first, runs->next);
        for (; hits != 0 && status == STATUS_NOT_FOUND; hits &= hits - 1) {
            const uint64_t run = group * KEY_GROUP_RUNS + (uint64_t)__builtin_ctzll(hits);
            status = run_find(txn, keys_runs_table(table), run, key, place);
        }
    }
    return status;
}

/* The stored parts that may have a key. */
struct parts {
    bool young, ordered, settled;
};

static enum status stored_find(struct store_txn *txn, enum table table, const struct runs *runs,
                               struct text key, struct parts parts, struct place *place)
{
    const bool settled = parts.settled && runs->next > 0;
    enum status status = parts.young ? tree_find(txn, table, key, place) : STATUS_NOT_FOUND;
    if (status == STATUS_NOT_FOUND && parts.ordered) {
        status = keys_ordered_block(txn, runs, key, &place->block);
        status = block_find(TABLE_ORDERED_IDS, status, key, place);
    }
    if (status == STATUS_NOT_FOUND && settled) {
        status = runs_find(txn, table, runs, key, place);
    }
    if (status == STATUS_NOT_FOUND && settled &&
        (txn != &txn->store->write ||
         keys_old_may_have(&keys_index(txn, table)->old, place->hash))) {
        status = tree_find(txn, keys_old_table(table), key, place);
    }
    for (uint64_t run = parts.young ? runs->small : 0; run > 0 && status == STATUS_NOT_FOUND;
         run--) {
        status = run_find(txn, keys_small_table(table), run - 1, key, place);
    }
    return status;
}

static enum status key_find(struct store_txn *txn, enum table table, const struct runs *runs,
                            struct text key, struct place *place)
{
    struct key_index *index = keys_index(txn, table);
    place->hash = key_filter_hash(&index->filter, key);
    place->in_batch = NULL;
    if (txn != &txn->store->write) {
        return stored_find(txn, table, runs, key, (struct parts){true, true, true}, place);
    }
    enum status status = index->young_valid ? STATUS_OK : young_build(txn, table, runs);
    if (status != STATUS_OK) {
        return status;
    }
    const uint64_t prefix = key_prefix(key);
    const uint64_t bits = key_word_bits(place->hash);
    const uint64_t *words = young_words(index, place->hash);
    const bool by_time = (words[1] & bits) == bits;
    const struct parts parts = {.young = (words[0] & bits) == bits,
                                .ordered = by_time || reaches(&index->ordered, prefix),
                                .settled = reaches(&index->settled, prefix)};
    if (!parts.young && !parts.ordered && !parts.settled) {
        return STATUS_NOT_FOUND;
    }
    if (parts.young || by_time) {
        place->in_batch = key_batch_find(&index->batch, place->hash, key);
    } else if (prefix >> 32 == index->time_lead && table == TABLE_PAYMENT_IDS) {
        status = gaps_seek(txn, runs, key);
    }
    if (place->in_batch != NULL) {
        place->value = (struct text){place->in_batch, RUN_VALUE_BYTES};
        return STATUS_OK;
    }
    return status == STATUS_OK ? stored_find(txn, table, runs, key, parts, place) : status;
}

enum status keys_get(struct store_txn *txn, enum table table, struct text key, struct text *value)
{
    struct key_index *index = keys_index(txn, table);
    const bool writes = txn == &txn->store->write;
    if (writes && index->present.size > 0 && text_equal(key, row_key_text(&index->present))) {
        *value = (struct text){index->present_value, RUN_VALUE_BYTES};
        return STATUS_OK;
    }
    struct runs *runs = NULL;
    struct place place;
    enum status status = keys_runs(txn, table, &runs);
    if (status != STATUS_OK) {
        return status;
    }
    status = key_find(txn, table, runs, key, &place);
    if (status == STATUS_OK) {
        *value = place.value;
    }
    if (writes && status == STATUS_OK && value->size == RUN_VALUE_BYTES) {
        row_key_set(&index->present, key);
        memcpy(index->present_value, value->data, RUN_VALUE_BYTES);
    } else if (writes && status == STATUS_NOT_FOUND) {
        row_key_set(&index->absent, key);
        index->absent_hash = place.hash;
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
    *count = recent + runs->small_keys + runs->keys + old + runs->ordered_keys;
    *count += txn == &txn->store->write ? keys_index(txn, table)->batch.count : 0;
    return status;
}

/* ---- writes -------------------------------------------------------------------------------- */

static enum status key_replace(struct store_txn *txn, enum table table, const struct place *place,
                               struct text key, struct text value)
{
    if (place->in_batch != NULL) {
        memcpy(place->in_batch, value.data, RUN_VALUE_BYTES);
        return STATUS_OK;
    }
    if (place->table == table || place->table == keys_old_table(table)) {
        return store_put_plain(txn, place->table, store_text_value(key), value, 0);
    }
    return MUTANT("run-keeps-old-owner")
               ? STATUS_OK
               : keys_block_replace(txn, place->table, &place->block, place->value, value);
}

/*
 * The UUIDv7 of about one minute share their first four bytes, which random ids almost never do. A
 * wrong guess costs only speed.
 */
static bool is_by_time(struct key_index *index, struct text id)
{
    const uint32_t lead = (uint32_t)(key_prefix(id) >> 32);
    const bool by_time = lead == index->last_lead || lead == index->time_lead;
    index->last_lead = lead;
    index->time_lead = by_time ? lead : index->time_lead;
    return by_time;
}

/* The keys that the recent tree would have with those of the batch. */
static enum status recent_count(struct store_txn *txn, enum table table, uint64_t *count)
{
    const struct key_batch *batch = &keys_index(txn, table)->batch;
    const enum status status = store_count_plain(txn, table, count);
    *count += batch->count - batch->by_time_count;
    return status;
}

static enum status recent_add(struct store_txn *txn, enum table table, struct text entries)
{
    enum status status = STATUS_OK;
    for (struct store_row row; status == STATUS_OK && keys_entry(&entries, &row);) {
        status = store_put_plain(txn, table, store_text_value(row.key), row.value, MDB_NOOVERWRITE);
    }
    return status;
}

/* Empties the batch into sorted entries: [1] has the ids that are ordered by time, [0] the others.
 */
static enum status batch_take(struct key_batch *batch, struct buffer entries[2])
{
    const struct batch_key *sorted = key_batch_sort(batch);
    for (uint32_t i = 0; i < batch->count; i++) {
        const struct text key = key_batch_key(batch, &sorted[i]);
        keys_entry_write(&entries[sorted[i].by_time],
                         &(struct store_row){key, {key.data + key.size, RUN_VALUE_BYTES}});
    }
    key_batch_clear(batch);
    return entries[0].failed || entries[1].failed ? STATUS_NO_MEMORY : STATUS_OK;
}

enum status keys_flush(struct store_txn *txn, enum table table)
{
    assert(txn == &txn->store->write);
    struct key_batch *batch = &keys_index(txn, table)->batch;
    if (batch->count == 0) {
        return STATUS_OK;
    }
    struct runs *runs = NULL;
    uint64_t count = 0;
    struct buffer entries[2];
    buffer_init(&entries[0], YOUNG_BYTES_MAX);
    buffer_init(&entries[1], YOUNG_BYTES_MAX);
    enum status status = keys_runs(txn, table, &runs);
    if (status == STATUS_OK && runs->next > 0) {
        status = keys_old_read(txn, table, batch->count - batch->by_time_count);
    }
    status = status == STATUS_OK ? recent_count(txn, table, &count) : status;
    status = status == STATUS_OK ? batch_take(batch, entries) : status;
    if (status == STATUS_OK && entries[1].size > 0) {
        status = keys_ordered_add(txn, runs, text_in(&entries[1]));
        status = status == STATUS_OK ? keys_runs_write(txn, table, runs) : status;
    }
    if (status == STATUS_OK) {
        status = count >= store_sizes.small_run_keys
                     ? keys_run_make(txn, table, runs, text_in(&entries[0]), count)
                     : recent_add(txn, table, text_in(&entries[0]));
    }
    buffer_deinit(&entries[0]);
    buffer_deinit(&entries[1]);
    if (status == STATUS_OK && keys_index(txn, table)->young_added > 2 * store_sizes.run_keys) {
        young_expire(keys_index(txn, table), runs);
    }
    return status;
}

/*
 * Ordered ids usually leave the young filter here, between requests. A request's ids may all have
 * the same time, and each one after that would need a look-up in the ordered run.
 */
enum status keys_finish(struct store_txn *txn)
{
    for (int i = 0; i < KEY_INDEXES; i++) {
        txn->store->keys[i].present.size = 0;
    }
    struct key_index *ids = keys_index(txn, TABLE_PAYMENT_IDS);
    struct runs *runs = NULL;
    enum status status = keys_flush(txn, TABLE_PAYMENT_IDS);
    if (status == STATUS_OK && ids->young_added > store_sizes.run_keys / 2) {
        status = keys_runs(txn, TABLE_PAYMENT_IDS, &runs);
        if (status == STATUS_OK) {
            young_expire(ids, runs);
        }
    }
    return status == STATUS_OK && !MUTANT("commit-drops-batch") ? keys_flush(txn, TABLE_REFERENCES)
                                                                : status;
}

static enum status key_add(struct store_txn *txn, enum table table, struct runs *runs,
                           uint64_t hash, struct text key, struct text value)
{
    struct key_index *index = keys_index(txn, table);
    const bool by_time = table == TABLE_PAYMENT_IDS && runs->next + runs->small > 0 &&
                         !store_sizes.all_ids_in_runs && is_by_time(index, key);
    young_add(index, hash, by_time);
    index->young_added += by_time ? 1 : 0;
    if (!key_batch_add(&index->batch, hash, key, value, by_time)) {
        return STATUS_NO_MEMORY;
    }
    uint64_t count = 0;
    enum status status = by_time ? STATUS_OK : recent_count(txn, table, &count);
    if (status == STATUS_OK &&
        (count >= store_sizes.small_run_keys || index->batch.count >= store_sizes.small_run_keys)) {
        status = keys_flush(txn, table);
    }
    return status == STATUS_OK && !by_time ? keys_drain(txn, table, runs) : status;
}

enum status keys_put(struct store_txn *txn, enum table table, struct text key, struct text value,
                     unsigned flags)
{
    assert(value.size == RUN_VALUE_BYTES);
    struct key_index *index = keys_index(txn, table);
    const bool absent = index->young_valid && text_equal(key, row_key_text(&index->absent));
    index->absent.size = index->present.size = 0;
    struct runs *runs = NULL;
    struct place place;
    enum status status = keys_runs(txn, table, &runs);
    if (status != STATUS_OK) {
        return status;
    }
    place.hash = index->absent_hash;
    status = absent ? STATUS_NOT_FOUND : key_find(txn, table, runs, key, &place);
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? key_add(txn, table, runs, place.hash, key, value)
                                          : status;
    }
    return flags == 0
               ? key_replace(txn, table, &place, key, value)
               : store_found_damage(txn, table, key, "a row that must be new is there already");
}
