/*
 * Decoded copies of the rows that a payment under limits reads: rules, mandates, the lists of those
 * in force, and counters. They belong to the write transaction, and always equal its rows, because
 * each write goes to LMDB first and then here. The oldest copy of a table makes room for a new one.
 *
 * Payment ids that were found have copies too, because each pass over an atomic batch looks up the
 * same originals. Such a row never changes.
 */
#ifndef LEDGER_LIMIT_COPIES_H
#define LEDGER_LIMIT_COPIES_H

#include "ledger/model/rule.h"
#include "ledger/storage/map.h"

struct limit_copies {
    struct map maps[TABLE_COUNT]; /* only of those tables */
    uint64_t added[TABLE_COUNT];  /* copies so far: the tag of the newest */
    struct rules rules;           /* filled by state_rules */
};

static inline bool table_is_copied(enum table table)
{
    return table == TABLE_MANDATES || table == TABLE_RULES || table == TABLE_COUNTERS ||
           table == TABLE_IN_FORCE;
}

/* For a zeroed struct. It takes no memory before the first copy. */
void limit_copies_init(struct limit_copies *copies);
void limit_copies_deinit(struct limit_copies *copies);
void limit_copies_clear(struct limit_copies *copies);

/* False: there is no copy. Otherwise *status is STATUS_OK with the value, or STATUS_NOT_FOUND. */
bool limit_copies_get(const struct limit_copies *copies, enum table table, struct text key,
                      void *value, enum status *status);
/* Keeps what was read from LMDB. value NULL: the row is absent. Without memory it keeps nothing. */
void limit_copies_keep(struct limit_copies *copies, enum table table, struct text key,
                       const void *value);
/* Takes an encoded row that was just written to LMDB. */
void limit_copies_written(struct limit_copies *copies, enum table table, struct text key,
                          struct text row);

#endif
