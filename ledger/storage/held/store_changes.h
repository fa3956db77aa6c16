/*
 * The change logs of accounts and of payers' counters. In a large ledger, each changed row would
 * rewrite a page of its table. A commit therefore appends the changed rows to the table's log,
 * which has one sequence of blocks for each slice of the cache's slots. From time to time the
 * writer folds a slice: it writes the slice's rows to the table and deletes its blocks.
 *
 * An account's current row is the log's last row for its slot, if that row is its own, or else the
 * one in the table. The log is in LMDB, so each transaction reads its own version of it and shares
 * nothing with the writer.
 */
#ifndef LEDGER_STORE_CHANGES_H
#define LEDGER_STORE_CHANGES_H

#include "ledger/storage/store.h"
#include "ledger/storage/store_sizes.h"

enum held_kind { HELD_ACCOUNTS, HELD_PAYERS, HELD_KINDS };

static inline enum table held_table(enum held_kind kind)
{
    return kind == HELD_ACCOUNTS ? TABLE_ACCOUNTS : TABLE_PAYERS;
}

static inline bool table_is_held(enum table table)
{
    return table == TABLE_ACCOUNTS || table == TABLE_PAYERS;
}

static inline enum held_kind held_kind_of(enum table table)
{
    return table == TABLE_ACCOUNTS ? HELD_ACCOUNTS : HELD_PAYERS;
}

enum { SLICE_SLOTS_MIN = 4096, CHANGES_SLICES = 256 };

/* The log as one transaction sees it. */
struct changes {
    uint32_t slots; /* of the cache that wrote it; 0: none has */
    uint32_t total; /* blocks */
    uint16_t blocks[CHANGES_SLICES];
    /* Of a reader: the last entry of each slot, for the slices that it has used. */
    const char **entries[CHANGES_SLICES];
    /* Of the writer: the block that it is filling. */
    uint32_t slice;
    size_t size;
    uint8_t block[];
};

static inline uint32_t slice_slots(uint32_t slots)
{
    return slots / CHANGES_SLICES > SLICE_SLOTS_MIN ? slots / CHANGES_SLICES : SLICE_SLOTS_MIN;
}

/* *changes belongs to the transaction. */
enum status MUST_CHECK changes_of(struct store_txn *txn, enum held_kind kind,
                                  struct changes **changes);
void changes_end(struct store_txn *txn);

/* For read transactions. STATUS_NOT_FOUND: the table has the current row. */
enum status MUST_CHECK changes_get(struct store_txn *txn, enum held_kind kind, uint64_t number,
                                   struct text *row);

/* Calls `take` for each row of a slice, oldest first. It must not write. */
enum status MUST_CHECK changes_read(struct store_txn *txn, enum held_kind kind, uint32_t slice,
                                    enum status (*take)(struct store_txn *txn, enum held_kind kind,
                                                        uint64_t number, struct text row));

/* The next three follow changes_of in the write transaction. */
enum status MUST_CHECK changes_append(struct store_txn *txn, enum held_kind kind, uint64_t number,
                                      struct text row);
/* The table must have the current rows of the slice. */
enum status MUST_CHECK changes_drop(struct store_txn *txn, enum held_kind kind, uint32_t slice);
/* Must follow the last append or drop before a commit. */
enum status MUST_CHECK changes_finish(struct store_txn *txn, enum held_kind kind);

#endif
