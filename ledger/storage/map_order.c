/* Keeps the treap: keys in order from left to right, hashes falling from the root down. */
#include "ledger/storage/map_order.h"

#include "ledger/storage/map.h"

#include <stdlib.h>

static int compare(const struct map *map, struct text a, struct text b)
{
    if (map->order.number_keys) {
        const uint64_t left = get_u64((const uint8_t *)a.data);
        const uint64_t right = get_u64((const uint8_t *)b.data);
        return left < right ? -1 : left > right;
    }
    const int order = memcmp(a.data, b.data, a.size < b.size ? a.size : b.size);
    return order != 0 ? order : (a.size > b.size) - (a.size < b.size);
}

bool map_order_grow(struct map_order *order, uint32_t nodes_capacity)
{
    struct map_link *links = realloc(order->links, nodes_capacity * sizeof(*links));
    if (links == NULL) {
        return false;
    }
    order->links = links;
    return true;
}

void map_order_insert(struct map *map, uint32_t index)
{
    struct map_link *links = map->order.links;
    const struct text key = map_key(map, index);
    const uint32_t hash = map_hash(map, index);
    uint32_t *place = &map->order.root;
    while (*place != 0 && map_hash(map, *place) >= hash) {
        place = compare(map, key, map_key(map, *place)) < 0 ? &links[*place].before
                                                            : &links[*place].behind;
    }
    /* What stood there is parted into the keys before and behind the new one. */
    uint32_t parted = *place;
    uint32_t *before = &links[index].before;
    uint32_t *behind = &links[index].behind;
    *place = index;
    while (parted != 0) {
        if (compare(map, map_key(map, parted), key) < 0) {
            *before = parted;
            before = &links[parted].behind;
            parted = *before;
        } else {
            *behind = parted;
            behind = &links[parted].before;
            parted = *behind;
        }
    }
    *before = 0;
    *behind = 0;
}

void map_order_remove(struct map *map, uint32_t index)
{
    struct map_link *links = map->order.links;
    const struct text key = map_key(map, index);
    uint32_t *place = &map->order.root;
    while (*place != index) {
        assert(*place != 0);
        place = compare(map, key, map_key(map, *place)) < 0 ? &links[*place].before
                                                            : &links[*place].behind;
    }
    uint32_t before = links[index].before;
    uint32_t behind = links[index].behind;
    while (before != 0 && behind != 0) {
        if (map_hash(map, before) >= map_hash(map, behind)) {
            *place = before;
            place = &links[before].behind;
            before = *place;
        } else {
            *place = behind;
            place = &links[behind].before;
            behind = *place;
        }
    }
    *place = before != 0 ? before : behind;
}

uint32_t map_order_next(const struct map *map, struct text key)
{
    uint32_t found = 0;
    uint32_t at = map->order.root;
    while (at != 0) {
        if (key.size == 0 || compare(map, map_key(map, at), key) > 0) {
            found = at;
            at = map->order.links[at].before;
        } else {
            at = map->order.links[at].behind;
        }
    }
    return found;
}
