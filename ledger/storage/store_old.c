/*
 * The writer's Bloom filter of an old tree, which spares a new key the look-up there. A start must
 * not depend on the tree's size, so the writer reads the tree piece by piece while it adds keys. It
 * trusts the filter only if it has then seen as many keys as LMDB counts.
 */
#include "ledger/storage/store_internal.h"

#include "base/mutant.h"
#include "base/system/memory.h"

static uint64_t *word_of(const struct old_filter *old, uint64_t hash)
{
    return &old->words[(hash >> 32) * old->words_count >> 32];
}

/* Returns the key's hash, and prefetches its word, so that other work can hide the cache miss. */
static uint64_t filter_prepare(const struct key_index *index, struct text key)
{
    const uint64_t hash = key_filter_hash(&index->filter, key);
    memory_warm(word_of(&index->old, hash), 1);
    return hash;
}

static void filter_add(struct old_filter *old, uint64_t hash)
{
    *word_of(old, hash) |= key_word_bits(hash);
}

bool keys_old_may_have(const struct old_filter *old, uint64_t hash)
{
    return !old->trusted || (*word_of(old, hash) & key_word_bits(hash)) == key_word_bits(hash);
}

void keys_old_warm(const struct old_filter *old, uint64_t hash)
{
    if (old->trusted) {
        memory_warm(word_of(old, hash), 1);
    }
}

void keys_old_forget(struct old_filter *old)
{
    memory_unmap(old->words, old->words_count * sizeof(uint64_t));
    *old = (struct old_filter){0};
}

enum status keys_old_put(struct store_txn *txn, enum table table, const struct store_row *entry)
{
    struct key_index *index = keys_index(txn, table);
    struct old_filter *old = &index->old;
    const uint64_t hash = old->words != NULL ? filter_prepare(index, entry->key) : 0;
    const enum status status = store_put(txn, keys_old_table(table), store_text_value(entry->key),
                                         entry->value, MDB_NOOVERWRITE);
    if (old->words != NULL && !MUTANT("old-filter-skips-drained")) {
        filter_add(old, hash);
    }
    if (old->last.size > 0 && key_compare(table, entry->key, row_key_text(&old->last)) < 0) {
        old->seen++;
    }
    return status;
}

/* False if a tree of so many keys gains nothing from a filter, or memory is short. */
static bool filter_make(struct old_filter *old, uint64_t keys)
{
    old->words_count = (uint64_t)store_sizes.run_keys * store_sizes.drain_runs;
    if (keys > 0 && keys <= old->words_count * KEY_OLD_PER_WORD_MAX) {
        old->words = memory_map(old->words_count * sizeof(uint64_t));
    }
    return old->words != NULL;
}

enum status keys_old_read(struct store_txn *txn, enum table table, uint64_t new_keys)
{
    struct key_index *index = keys_index(txn, table);
    struct old_filter *old = &index->old;
    if (old->trusted || new_keys == 0) {
        return STATUS_OK;
    }
    const enum table tree = keys_old_table(table);
    uint64_t keys = 0;
    enum status status = store_count_plain(txn, tree, &keys);
    if (status != STATUS_OK || (old->words == NULL && !filter_make(old, keys))) {
        return status;
    }
    struct store_row row;
    status = store_seek(txn, tree, row_key_text(&old->last), true, &row);
    for (uint64_t i = 0; status == STATUS_OK && i < new_keys; i++) {
        uint64_t hashes[KEY_OLD_READ_PACE];
        size_t count = 0;
        while (status == STATUS_OK && count < KEY_OLD_READ_PACE) {
            hashes[count++] = filter_prepare(index, row.key);
            row_key_set(&old->last, row.key);
            status = store_step(txn, tree, &row);
        }
        for (size_t k = 0; k < count; k++) {
            filter_add(old, hashes[k]);
        }
        old->seen += count;
    }
    if (status != STATUS_NOT_FOUND) {
        return status;
    }
    /* A corrupt page hides its keys from look-ups too, so they would be taken for new ones. */
    if (old->seen != keys) {
        return store_damaged(txn->store, tree, NULL, "LMDB counts other rows");
    }
    old->trusted = true;
    return STATUS_OK;
}
