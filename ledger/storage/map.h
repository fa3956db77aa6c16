/*
 * A hash map from short byte keys to values of one size, made for the overlay: every key carries
 * the tag of whoever wrote it last, and keys leave in the order of their tags.
 *
 * Open addressing over an array of nodes, so there is no allocation per key; memory grows by
 * doubling up to count_max keys and is kept for the next use. The hash is seeded at random, since
 * clients choose the keys; nothing ever depends on its order.
 */
#ifndef LEDGER_MAP_H
#define LEDGER_MAP_H

#include "ledger/storage/map_order.h"

struct map_slot;
struct map_write;

struct map {
    uint32_t key_bytes_max;
    uint32_t value_offset; /* of the value in a node */
    uint32_t node_bytes;
    uint32_t count_max;
    uint32_t count;
    uint64_t seed;
    struct map_slot *slots;
    uint32_t slots_count; /* power of two, or 0 before the first key */
    unsigned char *nodes; /* node 0 is never used: 0 means none */
    uint32_t nodes_used;
    uint32_t nodes_capacity;
    uint32_t free; /* list of nodes that were given back */
    /* Each (key, tag) that was written, in the order of the tags: a ring of a power of two. A key
     * that was written again later stands there again, and its earlier places mean nothing. */
    struct map_write *writes;
    uint32_t writes_capacity;
    uint32_t writes_begin;
    uint32_t writes_end;
    struct map_order order; /* of the keys, where it is kept */
};

/* Takes no memory before the first key. A zeroed map may be deinited. */
void map_init(struct map *map, uint32_t key_bytes_max, uint32_t value_bytes, uint32_t count_max);
void map_deinit(struct map *map);

/* Before the first key: map_next may be used. Keys are numbers in memory order, or bytes. */
void map_keep_order(struct map *map, bool number_keys);

/* The key's value, aligned for any type; NULL where it is absent. Valid until the next map_put. */
void *map_find(const struct map *map, const void *key, size_t key_size);

/*
 * The value of a key that is written under `tag`, which is never smaller than that of any key in
 * the map; the value of a new key is zeroed. NULL: no memory, or count_max keys.
 */
void *map_put(struct map *map, const void *key, size_t key_size, uint64_t tag);

/* The value of the first key behind this one (size 0: of the first), which *found then borrows
 * until the next map_put; NULL at the end. */
void *map_next(const struct map *map, struct text key, struct text *found);

/* Takes out every key whose last tag is at most this one. */
void map_release(struct map *map, uint64_t tag);

/* The same for a key of this map. */
void map_warm_slot(const struct map *map, const void *key, size_t key_size);
void map_warm_node(const struct map *map, const void *key, size_t key_size);

#endif
