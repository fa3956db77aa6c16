/*
 * The sizes at which the store reorganizes its keys and accounts. They affect only speed and
 * memory: a store that was written with one set of sizes opens with any other.
 */
#ifndef LEDGER_STORE_SIZES_H
#define LEDGER_STORE_SIZES_H

#include <stdbool.h>
#include <stdint.h>

enum {
    RUN_VALUE_BYTES = 8,
    KEY_SMALL_RUN_KEYS = 4096,
    KEY_RUN_KEYS = 64 * 1024,
    KEY_DRAIN_RUNS = 256,
    /* Keys drained for each new key. A drain therefore ends before KEY_FILTER_RUNS runs exist. */
    KEY_DRAIN_PACE = 3,
    KEY_FILTER_RUNS = 384,
    KEY_FILTER_BITS = 24,  /* for each key: at most 72 MiB for each of the two indexes */
    KEY_BLOCK_BYTES = 960, /* four blocks of ids fill a page */
    /* The filter of an old tree has a word for each key of one drain, which makes 128 MiB. */
    KEY_OLD_READ_PACE = 16,    /* keys that are read into it for each new key */
    KEY_OLD_PER_WORD_MAX = 32, /* a fuller filter would let most keys pass */

    CHANGES_ACCOUNTS_MIN = 64 * 1024,
    CHANGES_BLOCK_BYTES = 4076, /* with its checksum, one overflow page */
    CHANGES_ACCOUNTS_PER_BLOCK = 24,
    CHANGES_SLICE_BLOCKS = 512,

    /* With their maps, the copies of counters take 20 MiB, and those of the other tables 7 MiB. */
    COUNTER_COPIES = 128 * 1024 - 1,
    LIMIT_COPIES = 2048 - 1,
    ID_COPIES = 16 * 1024 - 1 /* for two full batches */
};

struct store_sizes {
    uint32_t small_run_keys;  /* recent keys that become a small run; at most KEY_SMALL_RUN_KEYS */
    uint32_t run_keys;        /* keys of small runs that become a large one; at most KEY_RUN_KEYS */
    uint32_t drain_runs;      /* large runs that are drained together */
    uint32_t key_block_bytes; /* at most KEY_BLOCK_BYTES; a block has at least one key */
    uint32_t accounts_min;    /* a ledger with fewer accounts has no change log */
    uint32_t change_block_bytes; /* at most CHANGES_BLOCK_BYTES; a block has at least one row */
    uint32_t accounts_per_block; /* the change log may have one block for so many accounts */
    uint32_t slice_blocks;       /* a slice with more blocks is folded */
    uint32_t counter_copies;     /* that the write transaction keeps; at least 1 */
    uint32_t limit_copies;       /* the same for each of rules, mandates and their lists */
    bool all_ids_in_runs;        /* no id goes to the ordered run */
};

/* The constants above. Only tests change them, and only while no store is open. */
extern struct store_sizes store_sizes;

#endif
