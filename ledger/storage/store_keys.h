/*
 * The indexes of payment ids and of references. In one B-tree, each random key would rewrite a
 * page. So an index has three parts, and each key is in exactly one of them:
 *
 * - recent: a small B-tree, the table itself, which takes the new keys;
 * - runs: each holds the keys of one full recent tree, sorted, in appended blocks;
 * - old: a large B-tree, into which the oldest runs are drained together, in key order.
 *
 * All three are in LMDB and change in the write transaction, so every transaction and every copy
 * sees a whole index. store_get, store_put, store_count, store_next and the walks call this module,
 * so their callers see one table.
 */
#ifndef LEDGER_STORE_KEYS_H
#define LEDGER_STORE_KEYS_H

#include "ledger/storage/key_filter.h"
#include "ledger/storage/store.h"

enum { KEY_INDEXES = 2, RUN_NUMBER_BYTES = 8, RUN_VALUE_BYTES = 8 };

static inline bool keys_indexed(enum table table)
{
    return table == TABLE_PAYMENT_IDS || table == TABLE_REFERENCES;
}

static inline enum table keys_runs_table(enum table table)
{
    return table == TABLE_PAYMENT_IDS ? TABLE_ID_RUNS : TABLE_REFERENCE_RUNS;
}

static inline enum table keys_old_table(enum table table)
{
    return table == TABLE_PAYMENT_IDS ? TABLE_OLD_IDS : TABLE_OLD_REFERENCES;
}

/* The runs of an index, as one transaction sees them. */
struct runs {
    bool loaded;
    uint64_t first, next; /* they are numbered from `first` to before `next` */
    uint64_t keys;        /* in all of them */
    uint64_t highest;     /* no key in them has a higher key_prefix */
};

/* The memory of an index. Only the filter is shared; the rest belongs to the writer. */
struct key_index {
    struct key_filter filter;
    struct row_key absent; /* the last key that was not found, until the next put */
    uint64_t frontier;     /* the highest leading four bytes of an id that bypassed the runs */
    uint64_t drain_run;    /* gives the next block */
    int64_t drain_credit;  /* keys that are due to be drained */
};

/* ---- store_keys.c -------------------------------------------------------------------------- */

/* Builds the filters, which reads and checks every run. */
enum status MUST_CHECK keys_load(struct store_txn *txn, enum table table);
enum status MUST_CHECK keys_get(struct store_txn *txn, enum table table, struct text key,
                                struct text *value);
/* `flags` as for store_put. */
enum status MUST_CHECK keys_put(struct store_txn *txn, enum table table, struct text key,
                                struct text value, unsigned flags);
enum status MUST_CHECK keys_count(struct store_txn *txn, enum table table, uint64_t *count);

/* *runs belongs to the transaction. */
enum status MUST_CHECK keys_runs(struct store_txn *txn, enum table table, struct runs **runs);
/* The first block of a run that ends at or after the key (size 0: the run's first block), or
 * strictly after it. STATUS_NOT_FOUND. */
enum status MUST_CHECK keys_block(struct store_txn *txn, enum table table, uint64_t run,
                                  struct text key, bool after, struct store_row *block);
/* Takes the first entry off a block that keys_block gave. False at its end. */
bool keys_entry(struct text *block, struct store_row *entry);

/* ---- store_merge.c ------------------------------------------------------------------------- */

/* As store_next. Cheap if `key` is the one that this read transaction was given last. */
enum status MUST_CHECK keys_next(struct store_txn *txn, enum table table, struct text key,
                                 struct store_row *row);

#endif
