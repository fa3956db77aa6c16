/*
 * The indexes of payment ids and of references. In one B-tree, each random key would rewrite a
 * page. So an index has four parts, and each key is in exactly one of them:
 *
 * - recent: a small B-tree, the table itself, which takes the new keys;
 * - small runs: each holds the keys of one full recent tree, sorted, in appended blocks;
 * - large runs: each is a merge of all small runs, and has a filter;
 * - old: a large B-tree, into which the oldest large runs are drained together, in key order.
 *
 * All four are in LMDB and change in the write transaction, so every transaction and every copy
 * sees a whole index. store_get, store_put, store_count, store_next and the walks call this module,
 * so their callers see one table.
 */
#ifndef LEDGER_STORE_KEYS_H
#define LEDGER_STORE_KEYS_H

#include "ledger/storage/key_filter.h"
#include "ledger/storage/store.h"

enum {
    KEY_INDEXES = 2,
    RUN_NUMBER_BYTES = 8,
    RUN_VALUE_BYTES = 8,
    RUN_ENTRY_BYTES_MAX = 1 + KEY_BYTES_MAX + RUN_VALUE_BYTES,
    /* The entries of the recent tree and the small runs together. */
    YOUNG_BYTES_MAX = (KEY_RUN_KEYS + 2 * KEY_SMALL_RUN_KEYS) * RUN_ENTRY_BYTES_MAX,
    YOUNG_WORDS = KEY_RUN_KEYS / 2
};

static inline bool keys_indexed(enum table table)
{
    return table == TABLE_PAYMENT_IDS || table == TABLE_REFERENCES;
}

static inline enum table keys_small_table(enum table table)
{
    return table == TABLE_PAYMENT_IDS ? TABLE_ID_SMALL_RUNS : TABLE_REFERENCE_SMALL_RUNS;
}

static inline enum table keys_runs_table(enum table table)
{
    return table == TABLE_PAYMENT_IDS ? TABLE_ID_RUNS : TABLE_REFERENCE_RUNS;
}

static inline enum table keys_old_table(enum table table)
{
    return table == TABLE_PAYMENT_IDS ? TABLE_OLD_IDS : TABLE_OLD_REFERENCES;
}

static inline struct text entries_text(const struct buffer *entries)
{
    return (struct text){(const char *)entries->data, entries->size};
}

/* The runs of an index, as one transaction sees them. */
struct runs {
    bool loaded;
    uint64_t first, next; /* the large ones are numbered from `first` to before `next` */
    uint64_t keys;        /* in all of them */
    uint64_t highest;     /* no key in them has a higher key_prefix */
    uint64_t small;       /* the small ones are numbered from 0 to before this */
    uint64_t small_keys;
};

/* The memory of an index. Only the filter is shared; the rest belongs to the writer. */
struct key_index {
    struct key_filter filter;
    struct row_key absent; /* the last key that was not found, until the next put */
    uint64_t frontier;     /* the highest leading four bytes of an id that bypassed the runs */
    uint64_t drain_run;    /* gives the next block */
    int64_t drain_credit;  /* keys that are due to be drained */
    /* `young` is a Bloom filter of the recent tree and the small runs as they were when it was
     * built, and of every key added since. No other key has a key_prefix above settled_highest. */
    uint64_t settled_highest;
    uint32_t young_room; /* keys until it is built again; 0: it is not valid */
    uint64_t young[YOUNG_WORDS];
};

/* ---- store_keys.c -------------------------------------------------------------------------- */

struct key_index *keys_index(const struct store_txn *txn, enum table table);
/* Must follow a write transaction that was not committed. */
void keys_forget(struct store *store);
enum status MUST_CHECK keys_get(struct store_txn *txn, enum table table, struct text key,
                                struct text *value);
/* `flags` as for store_put. */
enum status MUST_CHECK keys_put(struct store_txn *txn, enum table table, struct text key,
                                struct text value, unsigned flags);
enum status MUST_CHECK keys_count(struct store_txn *txn, enum table table, uint64_t *count);

/* ---- store_runs.c ---------------------------------------------------------------------------- */

/* The first eight bytes as a number, in the order of the keys. */
uint64_t key_prefix(struct text key);
/* Builds the filters, which reads and checks every large run. */
enum status MUST_CHECK keys_load(struct store_txn *txn, enum table table);
/* Makes and drains the runs that are due, after a key was added to the recent tree. */
enum status MUST_CHECK keys_settle(struct store_txn *txn, enum table table, struct runs *runs);
/* Appends the rows of the recent tree, in order, as the entries of a block. */
enum status MUST_CHECK keys_recent(struct store_txn *txn, enum table table, struct buffer *entries);
/* *runs belongs to the transaction. */
enum status MUST_CHECK keys_runs(struct store_txn *txn, enum table table, struct runs **runs);
/* The first block of a run that ends at or after the key (size 0: the run's first block), or
 * strictly after it. STATUS_NOT_FOUND. */
enum status MUST_CHECK keys_block(struct store_txn *txn, enum table blocks, uint64_t run,
                                  struct text key, bool after, struct store_row *block);
/* Takes the first entry off a block that keys_block gave. False at its end. */
bool keys_entry(struct text *block, struct store_row *entry);
void keys_entry_write(struct buffer *entries, const struct store_row *entry);
/* Rewrites a block that keys_block gave, with `value` in place of `old`, which points into it. */
enum status MUST_CHECK keys_block_replace(struct store_txn *txn, enum table blocks,
                                          const struct store_row *stored, struct text old,
                                          struct text value);

/* ---- store_merge.c ------------------------------------------------------------------------- */

/* As keys_recent, for the small runs. */
enum status MUST_CHECK keys_small_merged(struct store_txn *txn, enum table table,
                                         struct buffer *entries);
/* As store_next. Cheap if `key` is the one that this read transaction was given last. */
enum status MUST_CHECK keys_next(struct store_txn *txn, enum table table, struct text key,
                                 struct store_row *row);

#endif
