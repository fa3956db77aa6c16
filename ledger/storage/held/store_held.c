/* Decides when a held row goes to its table, and when to the change log. */
#include "ledger/storage/store_internal.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/row.h"
#include "ledger/storage/limits/payer_row.h"

#include <stdlib.h>
#include <string.h>

enum { WARM_ROWS = 32 }; /* prefetched at once by a commit */

enum { HELD_STEP_BYTES = 8 };

static_assert(CACHE_NUMBER_BYTES + sizeof(struct held_row) == HELD_SLOT_BYTES,
              "a row takes two cache lines");

void held_init(struct store *store, enum held_kind kind, uint32_t slots)
{
    cache_init(&store->held[kind], slots, sizeof(struct held_row));
    store->held[kind].is_sparse = kind == HELD_PAYERS;
}

void held_clear(struct store *store, enum held_kind kind)
{
    uint32_t at = 0;
    for (struct held_row *held; (held = cache_next(&store->held[kind], &at)) != NULL;) {
        free(held->longer);
    }
    cache_clear(&store->held[kind]);
}

static enum status table_write(struct store_txn *txn, enum held_kind kind, uint64_t number,
                               const struct held_row *held)
{
    return store_put(txn, held_table(kind), store_number_key(&number), held_text(held), 0);
}

static enum status row_hold(struct held_row *held, struct text row)
{
    const bool is_long = row.size > HELD_INLINE_BYTES;
    if (is_long && held->capacity < row.size) {
        const size_t capacity =
            (row.size + HELD_STEP_BYTES - 1) / HELD_STEP_BYTES * HELD_STEP_BYTES;
        uint8_t *bytes = realloc(held->longer, capacity);
        if (bytes == NULL) {
            held->size = 0; /* no row rather than another account's */
            return STATUS_NO_MEMORY;
        }
        held->longer = bytes;
        held->capacity = (uint16_t)capacity;
    }
    memcpy(is_long ? held->longer : held->bytes, row.data, row.size);
    held->size = (uint16_t)row.size;
    return STATUS_OK;
}

/* ---- the change log ------------------------------------------------------------------------ */

static bool row_is_valid(enum held_kind kind, uint64_t number, struct text row)
{
    struct account account;
    struct payer payer;
    return kind == HELD_PAYERS ? payer_row_read(row, number, &payer)
                               : row.size <= ACCOUNT_ROW_BYTES_MAX &&
                                     account_row_read(row, number, &account) == STATUS_OK;
}

static enum status change_hold(struct store_txn *txn, enum held_kind kind, uint64_t number,
                               struct text row)
{
    struct cache *cache = &txn->store->held[kind];
    if (!row_is_valid(kind, number, row)) {
        return store_found_damage(txn, held_table(kind), key_of_number(&number),
                                  "its row in the change log is invalid");
    }
    const bool is_first = cache_find(cache, number) == NULL;
    struct held_row *held = cache_place(cache, number);
    if (held == NULL) {
        return STATUS_NO_MEMORY;
    }
    if (is_first && kind == HELD_ACCOUNTS) {
        cache_note_name(cache, account_row_id(row), number);
    }
    held->logged = !MUTANT("fold-forgets-restart");
    return row_hold(held, row);
}

static enum status slice_fold(struct store_txn *txn, enum held_kind kind, uint32_t slice)
{
    struct cache *cache = &txn->store->held[kind];
    enum status status = STATUS_OK;
    const uint32_t first = slice * slice_slots(cache->slots_count);
    const uint32_t end = first + slice_slots(cache->slots_count);
    for (uint32_t slot = first; slot < end && slot < cache->slots_used && status == STATUS_OK;
         slot++) {
        void *value = NULL;
        const uint64_t number = cache_occupant(cache, slot + 1, &value);
        struct held_row *held = value;
        cache_warm_row(cache, slot + 1 + WARM_ROWS);
        if (held->logged && !(kind == HELD_PAYERS && MUTANT("fold-drops-counters"))) {
            status = table_write(txn, kind, number, held);
            held->logged = false;
            cache_set_dirty(cache, number, false);
        }
    }
    return status == STATUS_OK ? changes_drop(txn, kind, slice) : status;
}

/* Folds the longest slices until at most so many blocks are left, and no slice is too long. */
static enum status log_shorten(struct store_txn *txn, enum held_kind kind, uint64_t blocks_max)
{
    struct changes *changes = NULL;
    enum status status = changes_of(txn, kind, &changes);
    while (status == STATUS_OK && changes->total > 0) {
        uint32_t longest = 0;
        for (uint32_t slice = 1; slice < CHANGES_SLICES; slice++) {
            longest = changes->blocks[slice] > changes->blocks[longest] ? slice : longest;
        }
        if (changes->total <= blocks_max && changes->blocks[longest] <= store_sizes.slice_blocks) {
            break;
        }
        status = slice_fold(txn, kind, longest);
        if (status == STATUS_OK) {
            status = changes_finish(txn, kind);
        }
    }
    return status;
}

static void slots_set(struct store *store, enum held_kind kind, uint32_t slots)
{
    held_clear(store, kind);
    held_init(store, kind, slots);
}

/* A log fits only a cache of the size that wrote it, so a change of size folds it first. */
enum status held_load(struct store_txn *txn, enum held_kind kind)
{
    struct store *store = txn->store;
    struct changes *changes = NULL;
    enum status status = changes_of(txn, kind, &changes);
    if (status == STATUS_OK && changes->slots != 0) {
        slots_set(store, kind, changes->slots);
    }
    for (uint32_t slice = 0; slice < CHANGES_SLICES && status == STATUS_OK; slice++) {
        status = changes_read(txn, kind, slice, change_hold);
    }
    if (status == STATUS_OK && store->slots_wanted != 0 &&
        store->slots_wanted != store->held[kind].slots_count) {
        status = log_shorten(txn, kind, 0);
        slots_set(store, kind, store->slots_wanted);
    }
    return status;
}

/* Prefetches the next changed rows from this slot on, and returns the slot after them. */
static uint32_t dirty_warm(const struct cache *cache, uint32_t at)
{
    void *value = NULL;
    for (int i = 0; i < WARM_ROWS && cache_next_dirty(cache, &at, &value) != 0; i++) {
        memory_warm(value, sizeof(struct held_row));
    }
    return at;
}

enum status held_write(struct store_txn *txn, enum held_kind kind)
{
    struct cache *cache = &txn->store->held[kind];
    uint64_t count = 0;
    if (cache->dirty_count == 0) {
        return STATUS_OK;
    }
    enum status status = store_newest(txn, TABLE_ACCOUNTS, &count);
    const bool logs = count >= store_sizes.accounts_min;
    count = count < cache->slots_count ? count : cache->slots_count;
    if (status == STATUS_OK) {
        status = log_shorten(txn, kind, logs ? count / store_sizes.accounts_per_block : 0);
    }
    void *value = NULL;
    uint32_t at = 0;
    uint32_t warmed = 0;
    for (uint64_t number = cache_next_dirty(cache, &at, &value); number != 0 && status == STATUS_OK;
         number = cache_next_dirty(cache, &at, &value)) {
        struct held_row *held = value;
        if (at > warmed) {
            warmed = dirty_warm(cache, at);
        }
        status = logs ? changes_append(txn, kind, number, held_text(held))
                      : table_write(txn, kind, number, held);
        held->logged = logs;
        cache_set_dirty(cache, number, false);
    }
    return status == STATUS_OK && logs ? changes_finish(txn, kind) : status;
}

/* ---- single rows --------------------------------------------------------------------------- */

/* The number that has this one's slot, if its row there is newer than the table's; 0: none. */
static uint64_t row_in_the_way(const struct cache *cache, uint64_t number, void **value)
{
    const uint64_t other = cache_occupant(cache, number, value);
    const struct held_row *held = *value;
    assert(other != number);
    return other != 0 && ((held->logged && !MUTANT("eviction-forgets-log")) ||
                          cache_is_dirty(cache, other))
               ? other
               : 0;
}

/* Puts the row in its slot; the one that stood there is written where it must be. */
static enum status row_place(struct store_txn *txn, enum held_kind kind, uint64_t number,
                             struct text row)
{
    struct cache *cache = &txn->store->held[kind];
    void *other = NULL;
    const uint64_t other_number = row_in_the_way(cache, number, &other);
    if (other_number != 0) {
        const enum status status = kind == HELD_PAYERS && MUTANT("eviction-drops-counters")
                                       ? STATUS_OK
                                       : table_write(txn, kind, other_number, other);
        if (status != STATUS_OK) {
            return status;
        }
        cache_set_dirty(cache, other_number, false);
    }
    struct held_row *held = cache_place(cache, number);
    if (held == NULL) {
        return STATUS_NO_MEMORY;
    }
    /* Readers would go by the slot's last logged row, so the commit must log a newer one. */
    cache_set_dirty(cache, number, held->logged && !MUTANT("evicted-row-stays-logged"));
    if (kind == HELD_ACCOUNTS) {
        cache_note_name(cache, account_row_id(row), number);
    }
    return row_hold(held, row);
}

/* A read evicts nothing that needs a write, because no commit may follow. */
enum status held_keep(struct store_txn *txn, enum held_kind kind, uint64_t number, struct text row)
{
    void *other = NULL;
    return row_in_the_way(&txn->store->held[kind], number, &other) != 0
               ? STATUS_OK
               : row_place(txn, kind, number, row);
}

enum status held_put(struct store_txn *txn, enum held_kind kind, uint64_t number, struct text row,
                     bool is_dirty)
{
    assert(txn == &txn->store->write);
    struct cache *cache = &txn->store->held[kind];
    struct held_row *held = cache_find(cache, number);
    const enum status status =
        held != NULL ? row_hold(held, row) : row_place(txn, kind, number, row);
    if (status == STATUS_OK && is_dirty) {
        cache_set_dirty(cache, number, true);
    }
    return status;
}
