/*
 * The newest keys of an index, which the writer has not yet put into LMDB. They are written in key
 * order, which costs a fraction of one B-tree insert for each. It knows no table.
 */
#ifndef LEDGER_KEY_BATCH_H
#define LEDGER_KEY_BATCH_H

#include "base/bytes.h"
#include "ledger/storage/store_sizes.h"

struct batch_key {
    uint64_t rank; /* the key's hash; during a sort, eight of its bytes */
    uint32_t at;   /* of the key in `bytes`; its value follows it */
    uint16_t size;
    bool by_time; /* an id that is ordered by time */
};

struct key_batch {
    struct buffer bytes;
    uint32_t count;
    uint32_t by_time_count;
    struct batch_key keys[KEY_SMALL_RUN_KEYS];
    struct batch_key spare[KEY_SMALL_RUN_KEYS];
};

/* The first eight bytes as a number, in the order of the keys. */
uint64_t key_prefix(struct text key);

void key_batch_init(struct key_batch *batch);
void key_batch_deinit(struct key_batch *batch);
void key_batch_clear(struct key_batch *batch);

/* The key must be new, and the batch not full. False: no memory. */
bool key_batch_add(struct key_batch *batch, uint64_t hash, struct text key, struct text value,
                   bool by_time);
/* The key's value, which may be overwritten, or NULL. This is a linear search. */
char *key_batch_find(const struct key_batch *batch, uint64_t hash, struct text key);
struct text key_batch_key(const struct key_batch *batch, const struct batch_key *key);

/* The `count` keys in order. The batch must be cleared before the next add or find. */
const struct batch_key *key_batch_sort(struct key_batch *batch);

#endif
