/*
 * The order of a map's keys, for walks: a treap beside the map's nodes, whose priorities are the
 * keys' hashes. These are seeded at random, so that nobody can choose keys that make it deep.
 * (R. Seidel, C. Aragon: Randomized search trees, Algorithmica 16, 1996.)
 */
#ifndef LEDGER_MAP_ORDER_H
#define LEDGER_MAP_ORDER_H

#include "base/bytes.h"

struct map;

struct map_link {
    uint32_t before; /* subtrees; 0: empty */
    uint32_t behind;
};

struct map_order {
    bool kept;
    bool number_keys; /* 8 bytes in memory order; else ordered byte by byte */
    uint32_t root;
    struct map_link *links; /* by index of the node */
};

/* Links for so many nodes; false: no memory. */
bool map_order_grow(struct map_order *order, uint32_t nodes_capacity);
/* The node has its key and is not in the order; or is. */
void map_order_insert(struct map *map, uint32_t index);
void map_order_remove(struct map *map, uint32_t index);
/* The node of the first key behind this one, which need not be there; size 0: of the first. 0:
 * none.
 */
uint32_t map_order_next(const struct map *map, struct text key);

/* Of a node that is used (map.c). */
struct text map_key(const struct map *map, uint32_t index);
uint32_t map_hash(const struct map *map, uint32_t index);

#endif
