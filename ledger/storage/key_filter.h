/*
 * Bloom filters that tell which runs may contain a key. They exist only in memory, and are built
 * from the runs themselves. The filters of 64 consecutive runs are interleaved, one bit of each
 * word for each run, so one look-up serves them all.
 *
 * One thread adds runs while any thread asks. Only the newest KEY_FILTER_RUNS runs have a filter;
 * any other run may contain any key.
 */
#ifndef LEDGER_KEY_FILTER_H
#define LEDGER_KEY_FILTER_H

#include "base/bytes.h"
#include "ledger/storage/store_sizes.h"

#include <stdatomic.h>

enum { KEY_GROUP_RUNS = 64, KEY_FILTER_GROUPS = KEY_FILTER_RUNS / KEY_GROUP_RUNS };

struct key_filter {
    uint64_t seed;
    uint32_t sections;            /* of each filter; all bits of a key are in one section */
    _Atomic uint64_t first, next; /* the runs from `first` to before `next` have a filter */
    _Atomic uint64_t *_Atomic groups[KEY_FILTER_GROUPS];
    uint64_t used[KEY_FILTER_GROUPS]; /* the bits of each group that a run has had */
    uint64_t *building;               /* the bits of the run that is being added */
};

/* Takes no memory before the first run. */
void key_filter_init(struct key_filter *filter, uint32_t run_keys);
void key_filter_deinit(struct key_filter *filter);

/* Call begin, add for each key, then end. The run may replace one of the same number that no
 * reader can see. Begin returns false if memory is short. */
bool key_filter_begin(struct key_filter *filter, uint64_t run);
void key_filter_add(struct key_filter *filter, struct text key);
void key_filter_end(struct key_filter *filter, uint64_t run);
/* Fills a new filter faster: call load instead of end for each run, and then interleave once. No
 * thread may use the filter before that. */
void key_filter_load(struct key_filter *filter, uint64_t run);
void key_filter_interleave(struct key_filter *filter);

uint64_t key_filter_hash(const struct key_filter *filter, struct text key);
/* Prefetches what key_filter_runs will read for this hash. */
void key_filter_warm(const struct key_filter *filter, uint64_t hash);
/* Bit n is set if run 64 * group + n is in [first, next) and may contain the key of this hash. */
uint64_t key_filter_runs(const struct key_filter *filter, uint64_t hash, uint64_t group,
                         uint64_t first, uint64_t next);

#endif
