/*
 * The indexes of payment ids and of references. In one B-tree, each random key would rewrite a
 * page. So an index has several parts, and each key is in exactly one of them:
 *
 * - the batch: the newest keys, in the writer's memory until its commit at the latest;
 * - recent: a small B-tree, the table itself, which takes the batch;
 * - small runs: each holds the keys of one full recent tree, sorted, in appended blocks;
 * - large runs: each is a merge of all small runs, and has a filter;
 * - old: a large B-tree, into which the oldest large runs are drained together, in key order;
 * - ordered: one run for the ids that are ordered by time, which go there from the batch.
 *
 * All but the batch are in LMDB and change in the write transaction, so every reader and every copy
 * sees a whole index. store_get, store_put, store_count, store_next and the walks call this module,
 * so their callers see one table.
 */
#ifndef LEDGER_STORE_KEYS_H
#define LEDGER_STORE_KEYS_H

#include "ledger/storage/key_batch.h"
#include "ledger/storage/key_filter.h"
#include "ledger/storage/store.h"

#include <stdalign.h>

enum {
    KEY_INDEXES = 2,
    RUN_NUMBER_BYTES = 8,
    RUN_ENTRY_BYTES_MAX = 1 + KEY_BYTES_MAX + RUN_VALUE_BYTES,
    ID_ENTRY_BYTES = 1 + sizeof(struct uuid) + RUN_VALUE_BYTES,
    /* The entries of the recent tree and the small runs together. */
    YOUNG_BYTES_MAX = (KEY_RUN_KEYS + 2 * KEY_SMALL_RUN_KEYS) * RUN_ENTRY_BYTES_MAX,
    YOUNG_WORDS = KEY_RUN_KEYS / 2,
    KEY_WORD_PROBES = 5,
    GAP_MISSES_PER_RUN = 32 /* pay for the search of a gap, which reads a block of each run */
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

/* The runs of an index, as one transaction sees them. */
struct runs {
    bool loaded;
    uint64_t first, next; /* the large ones are numbered from `first` to before `next` */
    uint64_t keys;        /* in all of them */
    uint64_t highest;     /* no key in them has a higher key_prefix */
    uint64_t small;       /* the small ones are numbered from 0 to before this */
    uint64_t small_keys;
    uint64_t ordered_keys; /* only of ids */
    struct uuid ordered_first, ordered_last;
};

/* A key's bits in the young filter and in the old one, which keep them in one word. */
static inline uint64_t key_word_bits(uint64_t hash)
{
    uint64_t bits = 0;
    for (int probe = 0; probe < KEY_WORD_PROBES; probe++) {
        bits |= (uint64_t)1 << (hash >> (6 * probe)) % 64;
    }
    return bits;
}

struct old_filter {
    uint64_t *words; /* NULL until the writer begins to read the tree */
    uint64_t words_count;
    struct row_key last; /* the tree is read up to this key */
    uint64_t seen;       /* the tree's keys up to `last` */
    bool trusted;
};

/*
 * Where a part of an index has no key, by key_prefix: above `highest`, and strictly inside a gap.
 * New ids that are ordered by time fall into such a gap even if the part has higher keys.
 */
struct key_reach {
    uint64_t highest;
    uint64_t gap_low, gap_high;
};

/* The memory of an index. Only the filter is shared; the rest belongs to the writer. */
struct key_index {
    struct key_filter filter;
    struct row_key absent; /* the last key that was not found, until the next put */
    uint64_t absent_hash;
    /* The last key that was found, until the next put or the transaction's end. A capture, refund
     * or expiry looks its original up several times. */
    struct row_key present;
    char present_value[RUN_VALUE_BYTES];
    uint32_t last_lead;   /* the leading four bytes of the last id */
    uint32_t time_lead;   /* and of the last one that was ordered by time */
    uint64_t drain_run;   /* gives the next block, unless another is further behind */
    int64_t drain_credit; /* keys that are due to be drained */
    /* For each run of a drain, the key_prefix that it has reached. It affects only the order. */
    uint64_t drained_to[KEY_DRAIN_RUNS];
    /*
     * `young` has two Bloom filters, word by word. [0] has the keys of the recent tree and the
     * small runs, and [1] the ids that were ordered by time since it was cleared. Both include the
     * batch.
     */
    bool young_valid;
    uint32_t young_added;     /* to [1] */
    struct key_reach ordered; /* of the ids of the ordered run that [1] lacks */
    struct key_reach settled; /* of the large runs and the old tree */
    uint64_t gap_lead;        /* for which the gap of `ordered` was sought; UINT64_MAX: none */
    uint64_t gap_misses;      /* ids that were ordered by time, and outside the gap of `settled` */
    alignas(16) uint64_t young[YOUNG_WORDS][2];
    struct key_batch batch;
    struct old_filter old;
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
/* Writes the batch to LMDB. */
enum status MUST_CHECK keys_flush(struct store_txn *txn, enum table table);
/* Must precede a commit. */
enum status MUST_CHECK keys_finish(struct store_txn *txn);

/* ---- store_old.c, only for the writer ------------------------------------------------------ */

bool keys_old_may_have(const struct old_filter *old, uint64_t hash);
void keys_old_warm(const struct old_filter *old, uint64_t hash);
void keys_old_forget(struct old_filter *old);
/* The only way for a key to enter the old tree. */
enum status MUST_CHECK keys_old_put(struct store_txn *txn, enum table table,
                                    const struct store_row *entry);
/* Adds as much of the old tree to its filter as is due for so many new random keys. */
enum status MUST_CHECK keys_old_read(struct store_txn *txn, enum table table, uint64_t new_keys);

/* ---- store_runs.c ---------------------------------------------------------------------------- */

/* Builds the filters, which reads and checks every large run. */
enum status MUST_CHECK keys_load(struct store_txn *txn, enum table table);
/* Makes a small run of the recent tree and these sorted entries, `count` keys together, and a large
 * run if one is due. */
enum status MUST_CHECK keys_run_make(struct store_txn *txn, enum table table, struct runs *runs,
                                     struct text entries, uint64_t count);
/* Drains the keys that are due for one new key. */
enum status MUST_CHECK keys_drain(struct store_txn *txn, enum table table, struct runs *runs);
/* Appends the rows of the recent tree, in order, as the entries of a block. */
enum status MUST_CHECK keys_recent(struct store_txn *txn, enum table table, struct buffer *entries);
/* *runs belongs to the transaction. */
enum status MUST_CHECK keys_runs(struct store_txn *txn, enum table table, struct runs **runs);
/* The first block of a run that ends at or after the key (size 0: the run's first block), or
 * strictly after it. STATUS_NOT_FOUND. */
enum status MUST_CHECK keys_block(struct store_txn *txn, enum table blocks, uint64_t run,
                                  struct text key, bool after, struct store_row *block);
/* Checks, from the upper end, that a large run or the old tree has no row after `id` and below the
 * key_prefix `high`. */
enum status MUST_CHECK keys_gap_confirm(struct store_txn *txn, enum table part, uint64_t run,
                                        struct text id, uint64_t high);
/* STATUS_NOT_FOUND if the table is empty. */
enum status MUST_CHECK keys_block_last(struct store_txn *txn, enum table blocks,
                                       struct store_row *block);
enum status MUST_CHECK keys_runs_write(struct store_txn *txn, enum table table,
                                       const struct runs *runs);
/* Takes the first entry off a block that keys_block gave. False at its end. */
bool keys_entry(struct text *block, struct store_row *entry);
void keys_entry_write(struct buffer *entries, const struct store_row *entry);
/* Appends `all` to `merged`, in order with those entries of `some` that sort before its last. */
enum status MUST_CHECK keys_merge(struct store_txn *txn, enum table table, struct text *some,
                                  struct text all, struct buffer *merged);
/* `last` is the key of the block's last entry. `flags` as for store_put. */
enum status MUST_CHECK keys_block_put(struct store_txn *txn, enum table blocks, uint64_t run,
                                      struct text last, struct text block, unsigned flags);
enum status MUST_CHECK keys_block_delete(struct store_txn *txn, enum table blocks, uint64_t run,
                                         struct text last);
/* Rewrites a block that keys_block gave, with `value` in place of `old`, which points into it. */
enum status MUST_CHECK keys_block_replace(struct store_txn *txn, enum table blocks,
                                          const struct store_row *stored, struct text old,
                                          struct text value);

/* ---- store_ordered.c ----------------------------------------------------------------------- */

/* The block that has the id, if the ordered run has it. STATUS_NOT_FOUND. */
enum status MUST_CHECK keys_ordered_block(struct store_txn *txn, const struct runs *runs,
                                          struct text id, struct store_row *block);
/* Sets the gap to the one after the ids with these leading four bytes, if higher ids follow. */
enum status MUST_CHECK keys_ordered_gap(struct store_txn *txn, const struct runs *runs,
                                        uint32_t lead, struct key_reach *reach);
/* Adds sorted entries of new ids to the ordered run. The caller writes `runs`. */
enum status MUST_CHECK keys_ordered_add(struct store_txn *txn, struct runs *runs,
                                        struct text entries);

/* ---- store_merge.c ------------------------------------------------------------------------- */

/* As keys_recent, for the small runs. */
enum status MUST_CHECK keys_small_merged(struct store_txn *txn, enum table table,
                                         struct buffer *entries);
/* Sets the gap to the one from this id to the next in the large runs or the old tree. */
enum status MUST_CHECK keys_settled_gap(struct store_txn *txn, const struct runs *runs,
                                        struct text id, struct key_reach *reach);
/* As store_next. Cheap if `key` is the one that this read transaction was given last. */
enum status MUST_CHECK keys_next(struct store_txn *txn, enum table table, struct text key,
                                 struct store_row *row);

#endif
