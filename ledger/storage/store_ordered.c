/*
 * The ids that are ordered by time: one run, number 0 of its table, that is changed in place. New
 * ids are merged with its last blocks, which are then appended again, full. An id that is later
 * than that splits a block.
 *
 * Each block but the first begins with a link, a copy of the last entry of the block before it. A
 * look-up therefore notices if a damaged page hides the block that it needs.
 */
#include "ledger/storage/store_internal.h"

#include "base/check.h"
#include "base/mutant.h"

#include <endian.h>
#include <stdlib.h>

enum { IDS_PER_END_BLOCK = 16 }; /* one more block is rewritten for so many new ids */

static struct text id_at(const char *entry)
{
    return (struct text){entry + 1, sizeof(struct uuid)};
}

static int id_compare(struct text id, const void *other)
{
    return memcmp(id.data, other, sizeof(struct uuid));
}

static const char *last_entry(struct text entries)
{
    return entries.data + entries.size - ID_ENTRY_BYTES;
}

static size_t block_entries(void)
{
    const size_t entries = store_sizes.key_block_bytes / ID_ENTRY_BYTES;
    return entries > 2 ? entries : 2;
}

static enum status block_missing(struct store_txn *txn, struct text id)
{
    return store_found_damage(txn, TABLE_ORDERED_IDS, id, "a block is missing");
}

/* The first block that ends at or after the id. STATUS_NOT_FOUND. */
static enum status block_find(struct store_txn *txn, const struct runs *runs, struct text id,
                              struct store_row *block)
{
    const enum status status = keys_block(txn, TABLE_ORDERED_IDS, 0, id, false, block);
    if (status != STATUS_OK) {
        return status;
    }
    const struct text first = id_at(block->value.data);
    return id_compare(first, id.data) > 0 && id_compare(first, &runs->ordered_first) != 0 &&
                   !MUTANT("link-not-checked")
               ? block_missing(txn, id)
               : STATUS_OK;
}

enum status keys_ordered_block(struct store_txn *txn, const struct runs *runs, struct text id,
                               struct store_row *block)
{
    if (runs->ordered_keys == 0 || id.size != sizeof(struct uuid) ||
        id_compare(id, &runs->ordered_first) < 0 || id_compare(id, &runs->ordered_last) > 0) {
        return STATUS_NOT_FOUND;
    }
    const enum status status = block_find(txn, runs, id, block);
    return status == STATUS_NOT_FOUND ? block_missing(txn, id) : status;
}

/* Because of its link, one block has both ends of the gap. */
enum status keys_ordered_gap(struct store_txn *txn, const struct runs *runs, uint32_t lead,
                             struct key_reach *reach)
{
    struct uuid last;
    struct store_row block;
    memset(last.bytes, UINT8_MAX, sizeof(last.bytes));
    put_u32(last.bytes, htobe32(lead));
    const enum status status = keys_ordered_block(
        txn, runs, (struct text){(const char *)last.bytes, sizeof(last)}, &block);
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    for (const char *at = block.value.data;
         at < last_entry(block.value) && id_compare(id_at(at), &last) < 0; at += ID_ENTRY_BYTES) {
        reach->gap_low = key_prefix(id_at(at));
        reach->gap_high = key_prefix(id_at(at + ID_ENTRY_BYTES));
    }
    return STATUS_OK;
}

/* The first entry of `merged` is a link, or the first id of the run. */
static enum status blocks_write(struct store_txn *txn, struct buffer *merged, size_t entries,
                                unsigned flags)
{
    enum status status = merged->failed ? STATUS_NO_MEMORY : STATUS_OK;
    struct text rest = text_in(merged);
    for (bool more = true; more && status == STATUS_OK;) {
        more = rest.size > entries * ID_ENTRY_BYTES;
        const struct text block = {rest.data, more ? entries * ID_ENTRY_BYTES : rest.size};
        status = keys_block_put(txn, TABLE_ORDERED_IDS, 0, id_at(last_entry(block)), block, flags);
        rest = (struct text){last_entry(block), rest.size - block.size + ID_ENTRY_BYTES};
    }
    buffer_clear(merged);
    return status;
}

/*
 * Deletes the last blocks while they end after `first` or are not full, as far as they fit into
 * `room`. *end, which is at the end of `room`, gets their entries after a link.
 */
static enum status end_take(struct store_txn *txn, const struct runs *runs, struct text first,
                            char *room, struct text *end)
{
    for (;;) {
        struct store_row last;
        enum status status = keys_block_last(txn, TABLE_ORDERED_IDS, &last);
        if (status == STATUS_NOT_FOUND) {
            const bool whole = end->size > 0
                                   ? id_compare(id_at(end->data), &runs->ordered_first) == 0
                                   : runs->ordered_keys == 0;
            return whole ? STATUS_OK : block_missing(txn, first);
        }
        if (status != STATUS_OK) {
            return status;
        }
        char link[ID_ENTRY_BYTES];
        memcpy(link, last_entry(last.value), sizeof(link));
        if (id_compare(id_at(link), end->size > 0 ? (const void *)id_at(end->data).data
                                                  : &runs->ordered_last) != 0) {
            return block_missing(txn, id_at(link));
        }
        const size_t shared = end->size > 0 ? ID_ENTRY_BYTES : 0;
        const size_t free_bytes = (size_t)(end->data - room) + shared;
        const bool stays =
            last.value.size > free_bytes || (last.value.size >= block_entries() * ID_ENTRY_BYTES &&
                                             id_compare(id_at(link), first.data) < 0);
        const struct text taken = stays ? (struct text){link, sizeof(link)} : last.value;
        *end = (struct text){memcpy(room + free_bytes - taken.size, taken.data, taken.size),
                             end->size - shared + taken.size};
        if (stays) {
            return STATUS_OK;
        }
        status = keys_block_delete(txn, TABLE_ORDERED_IDS, 0, id_at(link));
        if (status != STATUS_OK) {
            return status;
        }
    }
}

/* Takes the entries that belong into stored blocks. A block's last part replaces it. */
static enum status late_add(struct store_txn *txn, const struct runs *runs, struct text *entries,
                            struct buffer *merged)
{
    enum status status = STATUS_OK;
    while (status == STATUS_OK && entries->size > 0) {
        struct store_row block;
        status = block_find(txn, runs, id_at(entries->data), &block);
        if (status != STATUS_OK) {
            return status == STATUS_NOT_FOUND ? STATUS_OK : status;
        }
        status = keys_merge(txn, TABLE_PAYMENT_IDS, entries, block.value, merged);
        const size_t count = merged->size / ID_ENTRY_BYTES;
        const size_t half = count / 2 + 1;
        const size_t whole = block_entries();
        if (status == STATUS_OK) {
            status = blocks_write(txn, merged, count > whole && half < whole ? half : whole, 0);
        }
    }
    return status;
}

static void runs_count(struct runs *runs, struct text entries)
{
    const struct text first = id_at(entries.data);
    const struct text last = id_at(last_entry(entries));
    if (runs->ordered_keys == 0 || id_compare(first, &runs->ordered_first) < 0) {
        memcpy(&runs->ordered_first, first.data, first.size);
    }
    if (runs->ordered_keys == 0 || id_compare(last, &runs->ordered_last) > 0) {
        memcpy(&runs->ordered_last, last.data, last.size);
    }
    runs->ordered_keys += entries.size / ID_ENTRY_BYTES;
}

enum status keys_ordered_add(struct store_txn *txn, struct runs *runs, struct text entries)
{
    assert(entries.size > 0 && entries.size % ID_ENTRY_BYTES == 0);
    const size_t room_bytes =
        (1 + entries.size / ID_ENTRY_BYTES / IDS_PER_END_BLOCK) * KEY_BLOCK_BYTES;
    char *room = malloc(room_bytes);
    if (room == NULL) {
        return STATUS_NO_MEMORY;
    }
    struct text end = {room + room_bytes, 0};
    struct text rest = entries;
    struct buffer merged;
    buffer_init(&merged, YOUNG_BYTES_MAX);
    enum status status = end_take(txn, runs, id_at(entries.data), room, &end);
    status = status == STATUS_OK ? late_add(txn, runs, &rest, &merged) : status;
    status = status == STATUS_OK ? keys_merge(txn, TABLE_PAYMENT_IDS, &rest, end, &merged) : status;
    if (status == STATUS_OK) {
        write_bytes(&merged, rest.data, rest.size);
        status = blocks_write(txn, &merged, block_entries(), MDB_APPEND);
    }
    runs_count(runs, entries);
    buffer_deinit(&merged);
    free(room);
    return status;
}
