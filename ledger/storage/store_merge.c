/*
 * The keys of an index in order: a merge of its two trees and its runs, with a binary heap.
 */
#include "ledger/storage/store_internal.h"

#include "base/check.h"
#include "base/mutant.h"

#include <stdlib.h>

/* A tree or a run, and its next row. */
struct source {
    enum table table;
    uint64_t run;
    struct text rest; /* of the run's current block */
    struct store_row row;
};

struct key_merge {
    enum table table;
    size_t count;
    struct source heap[];
};

/* Moves to the first row after the key. STATUS_NOT_FOUND. */
static enum status source_next(struct store_txn *txn, enum table table, struct source *source,
                               struct text key)
{
    if (source->table == table || source->table == keys_old_table(table)) {
        return store_seek(txn, source->table, key, true, &source->row);
    }
    if (source->rest.size == 0) {
        struct store_row block;
        const enum status status = keys_block(txn, source->table, source->run, key, true, &block);
        if (status != STATUS_OK) {
            return status;
        }
        source->rest = block.value;
    }
    while (keys_entry(&source->rest, &source->row)) {
        if (key.size == 0 || key_compare(table, source->row.key, key) > 0) {
            return STATUS_OK;
        }
    }
    return store_found_damage(txn, source->table, key, "a block is out of order");
}

/*
 * Each seek checks the rows on both sides, as the look-up of any key between them would. A
 * misplaced page can still make it skip intact rows, so a second seek starts at the other end.
 */
enum status keys_settled_gap(struct store_txn *txn, const struct runs *runs, struct text id,
                             struct key_reach *reach)
{
    uint64_t high = UINT64_MAX;
    for (uint64_t run = runs->first; run < runs->next + (MUTANT("gap-skips-old") ? 0 : 1); run++) {
        struct source source = {.table = run < runs->next ? TABLE_ID_RUNS : TABLE_OLD_IDS,
                                .run = run};
        enum status status = source_next(txn, TABLE_PAYMENT_IDS, &source, id);
        if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
            return status;
        }
        if (status == STATUS_OK && key_prefix(source.row.key) < high) {
            high = key_prefix(source.row.key);
        }
        status = keys_gap_confirm(txn, source.table, run, id, high);
        if (status != STATUS_OK) {
            return status;
        }
    }
    reach->gap_low = key_prefix(id);
    reach->gap_high = high;
    return STATUS_OK;
}

static void sift_down(struct key_merge *merge, size_t at)
{
    struct source *heap = merge->heap;
    for (size_t child = 2 * at + 1; child < merge->count; at = child, child = 2 * at + 1) {
        if (child + 1 < merge->count &&
            key_compare(merge->table, heap[child + 1].row.key, heap[child].row.key) < 0) {
            child++;
        }
        if (key_compare(merge->table, heap[child].row.key, heap[at].row.key) >= 0) {
            return;
        }
        const struct source parent = heap[at];
        heap[at] = heap[child];
        heap[child] = parent;
    }
}

/* Replaces the transaction's merge. It has the small runs, and with `whole` all other parts too. */
static enum status merge_begin(struct store_txn *txn, enum table table, struct text key, bool whole)
{
    struct runs *runs = NULL;
    enum status status = keys_runs(txn, table, &runs);
    if (status != STATUS_OK) {
        return status;
    }
    const size_t large = runs->next - runs->first;
    const size_t count = runs->small + (whole ? large + (runs->ordered_keys > 0 ? 3 : 2) : 0);
    const enum table singles[] = {keys_old_table(table), table, TABLE_ORDERED_IDS};
    struct key_merge *merge = malloc(sizeof(*merge) + count * sizeof(struct source));
    if (merge == NULL) {
        return STATUS_NO_MEMORY;
    }
    merge->table = table;
    merge->count = 0;
    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        struct source *source = &merge->heap[merge->count];
        const size_t other = i - runs->small;
        *source = i < runs->small ? (struct source){.table = keys_small_table(table), .run = i}
                  : other < large
                      ? (struct source){.table = keys_runs_table(table), .run = runs->first + other}
                      : (struct source){.table = singles[other - large]};
        status = source_next(txn, table, source, key);
        merge->count += status == STATUS_OK ? 1 : 0;
        status = status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    for (size_t i = merge->count / 2; i > 0; i--) {
        sift_down(merge, i - 1);
    }
    free(txn->merge);
    txn->merge = merge;
    return status;
}

static enum status merge_advance(struct store_txn *txn, struct key_merge *merge, struct text key)
{
    const enum status status = source_next(txn, merge->table, &merge->heap[0], key);
    if (status == STATUS_NOT_FOUND) {
        merge->heap[0] = merge->heap[--merge->count];
    } else if (status != STATUS_OK) {
        return status;
    }
    sift_down(merge, 0);
    return merge->count > 0 && key_compare(merge->table, merge->heap[0].row.key, key) <= 0
               ? store_found_damage(txn, merge->table, key, "the key is in the index twice")
               : STATUS_OK;
}

enum status keys_small_merged(struct store_txn *txn, enum table table, struct buffer *entries)
{
    struct runs *runs = NULL;
    uint64_t count = 0;
    assert(txn == &txn->store->write); /* a reader would continue this partial merge */
    enum status status = keys_runs(txn, table, &runs);
    if (status == STATUS_OK) {
        status = merge_begin(txn, table, TEXT(""), false);
    }
    for (; status == STATUS_OK && txn->merge->count > 0; count++) {
        const struct store_row row = txn->merge->heap[0].row;
        keys_entry_write(entries, &row);
        status = merge_advance(txn, txn->merge, row.key);
    }
    /* A damaged page can hide blocks, and their keys would then be taken for new ones. */
    if (status == STATUS_OK && count != runs->small_keys) {
        return store_found_damage(txn, keys_small_table(table), TEXT(""), "blocks are missing");
    }
    return status == STATUS_OK && entries->failed ? STATUS_NO_MEMORY : status;
}

enum status keys_next(struct store_txn *txn, enum table table, struct text key,
                      struct store_row *row)
{
    struct key_merge *merge = txn->merge;
    const bool continues = txn != &txn->store->write && merge != NULL && merge->table == table &&
                           merge->count > 0 && text_equal(key, merge->heap[0].row.key);
    enum status status = txn == &txn->store->write ? keys_flush(txn, table) : STATUS_OK;
    if (status == STATUS_OK) {
        status = continues ? merge_advance(txn, merge, key) : merge_begin(txn, table, key, true);
    }
    if (status != STATUS_OK) {
        free(txn->merge);
        txn->merge = NULL;
        return status;
    }
    if (txn->merge->count == 0) {
        return STATUS_NOT_FOUND;
    }
    *row = txn->merge->heap[0].row;
    return STATUS_OK;
}
