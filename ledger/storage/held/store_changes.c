/*
 * The blocks of a change log, and the row that counts them. Every block that this row
 * counts must be there, so a damaged page cannot hide a change. docs/internals/formats.md has the
 * bytes.
 */
#include "ledger/storage/store_internal.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/storage/limits/payer_row.h"

#include <stdlib.h>
#include <string.h>

enum { ENTRY_HEAD_BYTES = 8, ENTRY_SIZE_BITS = 16, COUNTS_BYTES = 4 + 2 * CHANGES_SLICES };

static_assert(ENTRY_HEAD_BYTES + ACCOUNT_ROW_BYTES_MAX <= CHANGES_BLOCK_BYTES,
              "a block has room for any account");
static_assert((int)PAYER_ROW_BYTES_MAX <= (int)ACCOUNT_ROW_BYTES_MAX, "and for any payer");
static_assert(CHANGES_SLICE_BLOCKS +
                      ACCOUNTS_CACHED_MAX / CHANGES_SLICES /
                          (CHANGES_BLOCK_BYTES / (ENTRY_HEAD_BYTES + ACCOUNT_ROW_BYTES_MAX)) <
                  UINT16_MAX,
              "a slice's count fits");

static const uint64_t counts_key = 0;

static enum table log_table(enum held_kind kind)
{
    return kind == HELD_ACCOUNTS ? TABLE_ACCOUNT_CHANGES : TABLE_PAYER_CHANGES;
}

static uint64_t block_key(uint32_t slice, uint32_t serial)
{
    return ((uint64_t)slice + 1) << 32 | serial;
}

static uint32_t slice_of(const struct changes *changes, uint64_t number)
{
    return (uint32_t)((number - 1) & (changes->slots - 1)) / slice_slots(changes->slots);
}

/* Where a reader keeps the last entry of the account's slot. */
static const char **entry_of(const struct changes *changes, uint64_t number)
{
    const uint64_t place = (number - 1) & (changes->slots - 1) & (slice_slots(changes->slots) - 1);
    return &changes->entries[slice_of(changes, number)][place];
}

static enum status damaged(struct store_txn *txn, enum held_kind kind, uint64_t key,
                           const char *what)
{
    return store_found_damage(txn, log_table(kind), key_of_number(&key), what);
}

static enum status counts_read(struct store_txn *txn, enum held_kind kind, struct changes *changes)
{
    struct text row = {0};
    uint64_t rows = 0;
    enum status status = store_get_head(txn, log_table(kind), key_of_number(&counts_key), &row);
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    const uint32_t slots = row.size == COUNTS_BYTES ? get_u32((const uint8_t *)row.data) : 0;
    if (slots < ACCOUNTS_CACHED_MIN || slots > ACCOUNTS_CACHED_MAX || (slots & (slots - 1)) != 0) {
        return damaged(txn, kind, counts_key, "invalid block counts");
    }
    changes->slots = slots;
    memcpy(changes->blocks, row.data + sizeof(slots), sizeof(changes->blocks));
    for (int slice = 0; slice < CHANGES_SLICES; slice++) {
        changes->total += changes->blocks[slice];
    }
    status = store_count(txn, log_table(kind), &rows);
    return status == STATUS_OK && rows != changes->total + 1
               ? damaged(txn, kind, counts_key, "LMDB counts other blocks than this row")
               : status;
}

enum status changes_of(struct store_txn *txn, enum held_kind kind, struct changes **changes)
{
    if (txn->changes[kind] == NULL) {
        const size_t room = txn == &txn->store->write ? CHANGES_BLOCK_BYTES : 0;
        txn->changes[kind] = calloc(1, sizeof(struct changes) + room);
        const enum status status = txn->changes[kind] != NULL
                                       ? counts_read(txn, kind, txn->changes[kind])
                                       : STATUS_NO_MEMORY;
        if (status != STATUS_OK) {
            free(txn->changes[kind]);
            txn->changes[kind] = NULL;
            return status;
        }
    }
    *changes = txn->changes[kind];
    return STATUS_OK;
}

void changes_end(struct store_txn *txn)
{
    for (int kind = 0; kind < HELD_KINDS; kind++) {
        struct changes *changes = txn->changes[kind];
        const bool has_entries = changes != NULL && changes->total > 0;
        for (int slice = 0; has_entries && slice < CHANGES_SLICES; slice++) {
            free((void *)changes->entries[slice]);
        }
        free(changes);
        txn->changes[kind] = NULL;
    }
}

/* ---- reading ------------------------------------------------------------------------------- */

static enum status block_read(struct store_txn *txn, enum held_kind kind, uint32_t slice,
                              uint32_t serial,
                              enum status (*take)(struct store_txn *txn, enum held_kind kind,
                                                  uint64_t number, struct text row))
{
    const uint64_t key = block_key(slice, serial);
    struct text block = {0};
    enum status status = store_get(txn, log_table(kind), store_number_key(&key), &block);
    if (status == STATUS_NOT_FOUND) {
        return damaged(txn, kind, key, "the block is missing");
    }
    for (size_t at = 0; status == STATUS_OK && at < block.size;) {
        const uint8_t *entry = (const uint8_t *)block.data + at;
        const size_t left = block.size - at;
        const uint64_t head = left >= ENTRY_HEAD_BYTES ? get_u64(entry) : 0;
        const uint64_t number = head >> ENTRY_SIZE_BITS;
        const size_t size = (uint16_t)head;
        if (size == 0 || size > left - ENTRY_HEAD_BYTES || number == 0 ||
            slice_of(txn->changes[kind], number) != slice) {
            return damaged(txn, kind, key, "invalid block");
        }
        status = take(txn, kind, number, (struct text){block.data + at + ENTRY_HEAD_BYTES, size});
        at += ENTRY_HEAD_BYTES + size;
    }
    return status;
}

enum status changes_read(struct store_txn *txn, enum held_kind kind, uint32_t slice,
                         enum status (*take)(struct store_txn *txn, enum held_kind kind,
                                             uint64_t number, struct text row))
{
    struct changes *changes = NULL;
    enum status status = changes_of(txn, kind, &changes);
    for (uint32_t serial = 0; status == STATUS_OK && serial < changes->blocks[slice]; serial++) {
        status = block_read(txn, kind, slice, serial, take);
    }
    return status;
}

static enum status entry_note(struct store_txn *txn, enum held_kind kind, uint64_t number,
                              struct text row)
{
    const char **entry = entry_of(txn->changes[kind], number);
    if (*entry == NULL || !MUTANT("oldest-change-wins")) {
        *entry = row.data - ENTRY_HEAD_BYTES;
    }
    return STATUS_OK;
}

enum status changes_get(struct store_txn *txn, enum held_kind kind, uint64_t number,
                        struct text *row)
{
    assert(txn != &txn->store->write);
    struct changes *changes = NULL;
    enum status status = changes_of(txn, kind, &changes);
    const uint32_t slice =
        status == STATUS_OK && changes->total > 0 ? slice_of(changes, number) : 0;
    if (status != STATUS_OK || changes->blocks[slice] == 0) {
        return status == STATUS_OK ? STATUS_NOT_FOUND : status;
    }
    if (changes->entries[slice] == NULL) {
        changes->entries[slice] =
            (const char **)calloc(slice_slots(changes->slots), sizeof(const char *));
        status = changes->entries[slice] != NULL ? changes_read(txn, kind, slice, entry_note)
                                                 : STATUS_NO_MEMORY;
        if (status != STATUS_OK) {
            free((void *)changes->entries[slice]);
            changes->entries[slice] = NULL;
            return status;
        }
    }
    const char *entry = *entry_of(changes, number);
    if (entry == NULL || get_u64((const uint8_t *)entry) >> ENTRY_SIZE_BITS != number) {
        return STATUS_NOT_FOUND;
    }
    *row = (struct text){entry + ENTRY_HEAD_BYTES, get_u16((const uint8_t *)entry)};
    return STATUS_OK;
}

/* ---- writing ------------------------------------------------------------------------------- */

static enum status block_write(struct store_txn *txn, enum held_kind kind)
{
    struct changes *changes = txn->changes[kind];
    if (changes->size == 0) {
        return STATUS_OK;
    }
    const uint64_t key = block_key(changes->slice, changes->blocks[changes->slice]);
    const struct text block = {(const char *)changes->block, changes->size};
    changes->blocks[changes->slice]++;
    changes->total++;
    changes->size = 0;
    return store_put(txn, log_table(kind), store_number_key(&key), block, MDB_NOOVERWRITE);
}

enum status changes_append(struct store_txn *txn, enum held_kind kind, uint64_t number,
                           struct text row)
{
    struct changes *changes = txn->changes[kind];
    assert(changes->total == 0 || changes->slots == txn->store->held[kind].slots_count);
    changes->slots = txn->store->held[kind].slots_count;
    const uint32_t slice = slice_of(changes, number);
    assert(slice < CHANGES_SLICES && row.size > 0 && row.size <= ACCOUNT_ROW_BYTES_MAX);
    const bool fits = slice == changes->slice &&
                      changes->size + ENTRY_HEAD_BYTES + row.size <= store_sizes.change_block_bytes;
    const enum status status = fits ? STATUS_OK : block_write(txn, kind);
    uint8_t *entry = changes->block + changes->size;
    put_u64(entry, number << ENTRY_SIZE_BITS | row.size);
    memcpy(entry + ENTRY_HEAD_BYTES, row.data, row.size);
    changes->slice = slice;
    changes->size += ENTRY_HEAD_BYTES + row.size;
    return status;
}

enum status changes_drop(struct store_txn *txn, enum held_kind kind, uint32_t slice)
{
    struct changes *changes = txn->changes[kind];
    enum status status = STATUS_OK;
    assert(changes->size == 0);
    while (status == STATUS_OK && changes->blocks[slice] > 0) {
        const uint64_t key = block_key(slice, --changes->blocks[slice]);
        changes->total--;
        status = store_delete(txn, log_table(kind), store_number_key(&key));
        status =
            status == STATUS_NOT_FOUND ? damaged(txn, kind, key, "the block is missing") : status;
    }
    return status;
}

enum status changes_finish(struct store_txn *txn, enum held_kind kind)
{
    const enum status status = block_write(txn, kind);
    uint8_t bytes[COUNTS_BYTES];
    put_u32(bytes, txn->store->held[kind].slots_count);
    memcpy(bytes + sizeof(uint32_t), txn->changes[kind]->blocks,
           sizeof(txn->changes[kind]->blocks));
    const struct text counts = {(const char *)bytes, sizeof(bytes)};
    return status == STATUS_OK
               ? store_put(txn, log_table(kind), store_number_key(&counts_key), counts, 0)
               : status;
}
