#include "ledger/archive/uncovered.h"

#include "ledger/engine/internal.h"
#include "ledger/model/record.h"

/* Enough for 34 billion records. Later ones are not tracked. */
#define UNCOVERED_BYTES_MAX (UINT64_C(1) << 32)

void uncovered_close(struct uncovered *uncovered)
{
    if (uncovered->base != 0) {
        buffer_deinit(&uncovered->bits);
    }
    *uncovered = (struct uncovered){0};
}

static void bit_put(struct uncovered *uncovered, uint64_t seq, bool value)
{
    struct buffer *bits = &uncovered->bits;
    if (value && uncovered->base == 0) {
        buffer_init(bits, UNCOVERED_BYTES_MAX);
        uncovered->base = seq;
    }
    if (seq < uncovered->base) {
        return;
    }
    const uint64_t at = (seq - uncovered->base) / 8;
    const unsigned bit = 1U << (seq - uncovered->base) % 8;
    while (value && bits->size <= at && !bits->failed) {
        write_u8(bits, 0);
    }
    if (at < bits->size) {
        bits->data[at] = (uint8_t)(value ? bits->data[at] | bit : bits->data[at] & ~bit);
    }
}

static void record_add(struct uncovered *uncovered, uint64_t seq, struct text bytes)
{
    struct reader reader = reader_of(bytes.data, bytes.size);
    struct record record;
    struct command command;
    if (!record_head_read(&reader, seq, &record.decision, &record.form)) {
        return;
    }
    if (record.decision.metadata_form == METADATA_ERASED) {
        bit_put(uncovered, seq, true);
    } else if (record.decision.kind == COMMAND_METADATA_ERASE && record.decision.code == CODE_OK &&
               record_read_full(bytes, seq, &record, &command) == STATUS_OK) {
        bit_put(uncovered, command.metadata_erase.record, false);
    }
}

void uncovered_add_piece(struct uncovered *uncovered, const struct archive_piece *piece)
{
    struct reader records = reader_of(piece->records.data, piece->records.size);
    for (uint64_t seq = piece->first; seq <= piece->last && !records.failed; seq++) {
        record_add(uncovered, seq, read_text(&records, RECORD_BYTES_MAX));
    }
}

enum status uncovered_add_ledger(struct uncovered *uncovered, struct ledger *ledger)
{
    struct store_txn *txn = NULL;
    struct store_walk walk = {.table = TABLE_PAYMENTS};
    enum status status = store_read_begin(ledger->store, &txn);
    for (uint64_t seq = 1; status == STATUS_OK; seq++) {
        struct store_row row;
        status = store_walk_next(txn, &walk, &row);
        if (status == STATUS_OK) {
            record_add(uncovered, seq, row.value);
        }
    }
    store_read_end(txn);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

void uncovered_trim(struct uncovered *uncovered, uint64_t seq)
{
    if (seq < uncovered->base) {
        uncovered_close(uncovered);
        return;
    }
    const uint64_t at = (seq - uncovered->base) / 8;
    if (at < uncovered->bits.size) {
        uncovered->bits.data[at] &= (uint8_t)((2U << (seq - uncovered->base) % 8) - 1);
        uncovered->bits.size = at + 1;
    }
}

struct uncovered_found uncovered_find(const struct uncovered *uncovered)
{
    struct uncovered_found found = {0};
    for (size_t at = 0; at < uncovered->bits.size; at++) {
        const unsigned bits = uncovered->bits.data[at];
        if (bits != 0 && found.count == 0) {
            found.first = uncovered->base + 8 * at + (unsigned)__builtin_ctz(bits);
        }
        found.count += (unsigned)__builtin_popcount(bits);
    }
    return found;
}
