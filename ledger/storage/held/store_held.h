/*
 * Rows by account number that the write transaction holds in memory: accounts, and payers'
 * counters. A changed row is written once for each commit, in the order of the keys. A large ledger
 * writes it to the table's change log instead (store_changes.h), which mirrors the slots here. A
 * row that is not here is current in its table, so the writer reads a log only once, at its start.
 */
#ifndef LEDGER_STORE_HELD_H
#define LEDGER_STORE_HELD_H

#include "ledger/storage/cache.h"
#include "ledger/storage/held/store_changes.h"

enum { HELD_SLOT_BYTES = 128, HELD_INLINE_BYTES = 107 };

/* What the commit writes. It was checked when it was read, or was written here. */
struct held_row {
    uint8_t *longer; /* own memory for a row that is longer than `bytes`; NULL: none yet */
    uint16_t size;
    uint16_t capacity; /* of `longer` */
    bool logged;       /* the change log has a row for this slot */
    uint8_t bytes[HELD_INLINE_BYTES];
};

static inline struct text held_text(const struct held_row *held)
{
    assert(held->size > 0);
    const uint8_t *bytes = held->size > HELD_INLINE_BYTES ? held->longer : held->bytes;
    return (struct text){.data = (const char *)bytes, .size = held->size};
}

void held_init(struct store *store, enum held_kind kind, uint32_t slots);
/* Forgets all, also what was not written. */
void held_clear(struct store *store, enum held_kind kind);
/* Takes in the change log. The write transaction has just begun, and holds nothing. */
enum status MUST_CHECK held_load(struct store_txn *txn, enum held_kind kind);
/* Writes what has changed, for a commit. */
enum status MUST_CHECK held_write(struct store_txn *txn, enum held_kind kind);

/* Keeps a row that was just read from its table, unless another would have to be written for it. */
enum status MUST_CHECK held_keep(struct store_txn *txn, enum held_kind kind, uint64_t number,
                                 struct text row);
/* Replaces a row. Unless `is_dirty`, the caller also writes it to its table. */
enum status MUST_CHECK held_put(struct store_txn *txn, enum held_kind kind, uint64_t number,
                                struct text row, bool is_dirty);

#endif
