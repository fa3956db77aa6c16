/*
 * Rows by number, in front of a table of the write transaction: direct-mapped, since numbers are
 * dense. A row that changed stays here as dirty until it is written, before another one takes its
 * place or at the commit. Beside it, a hint from names to numbers.
 *
 * It knows no table: who uses it loads and writes the rows. Memory is taken as rows come, and is
 * bounded by the number of slots.
 */
#ifndef LEDGER_CACHE_H
#define LEDGER_CACHE_H

#include "base/bytes.h"

enum { CACHE_NUMBER_BYTES = 8 }; /* of a slot, before its value */

struct cache {
    uint32_t slots_count; /* power of two */
    uint32_t slot_bytes;
    uint32_t slots_used; /* no slot after these has had a row */
    uint32_t dirty_count;
    unsigned char *slots; /* each is a number (0: empty), then a value */
    uint64_t *dirty;      /* one bit for each slot */
    uint64_t *names;      /* hints by the hash of the name; 0: none */
    bool is_sparse;       /* rows may be few and far apart, so huge pages would waste memory */
    uint32_t names_count; /* grows with the rows, so that few rows need few cache lines */
};

/* Takes no memory before the first row. A zeroed cache may be deinited. */
void cache_init(struct cache *cache, uint32_t slots_count, uint32_t value_bytes);
/* Forgets everything, dirty rows too, and may be used again as after init. */
void cache_clear(struct cache *cache);

/* The row of this number; NULL where it is not held. Valid until the next cache_place. */
void *cache_find(const struct cache *cache, uint64_t number);

/* The number and the row that are in this number's slot; 0: none. */
uint64_t cache_occupant(const struct cache *cache, uint64_t number, void **value);
bool cache_is_dirty(const struct cache *cache, uint64_t number);

/* The place for this number's row; a clean row there is forgotten. NULL: no memory. */
void *cache_place(struct cache *cache, uint64_t number);

/* The row, which is held, differs from its table; or no longer. */
void cache_set_dirty(struct cache *cache, uint64_t number, bool dirty);

/*
 * The next dirty row at or after slot *at, which moves behind it; 0 at the end. Rows come in the
 * order of their numbers, as long as there are no more rows than slots.
 */
uint64_t cache_next_dirty(const struct cache *cache, uint32_t *at, void **value);

/* The value of the next slot in use, also one without a row (zeroed then), and moves *at
 * behind it; NULL at the end. For values that own something. */
void *cache_next(const struct cache *cache, uint32_t *at);

/* The number that was noted last for a name with this hash, which may be another's; 0: none. */
uint64_t cache_named(const struct cache *cache, struct text name);
void cache_note_name(struct cache *cache, struct text name, uint64_t number);

/* Prefetch what a look-up will touch. */
void cache_warm_name(const struct cache *cache, struct text name);
void cache_warm_row(const struct cache *cache, uint64_t number);

#endif
