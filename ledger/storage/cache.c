/*
 * Finds rows of the store by number without a look-up in LMDB, and says which row must be written
 * before another takes its place.
 */
#include "ledger/storage/cache.h"

#include "base/check.h"
#include "base/system/memory.h"

#include <stdlib.h>
#include <string.h>

enum {
    WORD_BITS = 64,
    VALUE_ALIGN = 8, /* values hold pointers and 64-bit numbers */
    NAMES_MIN = 32 * 1024,
    NAMES_PER_SLOT = 2, /* at most half of the hints are in use */
    /* A name's hint is one of eight in one cache line. It holds the upper bits of the name's hash,
     * and the number in the lower NUMBER_BITS. */
    NAME_WAYS = 8,
    NUMBER_BITS = 32
};

static uint32_t slot_of(const struct cache *cache, uint64_t number)
{
    assert(number > 0);
    return (uint32_t)((number - 1) & (cache->slots_count - 1));
}

/* The slot's number. Its value follows. */
static uint64_t *number_at(const struct cache *cache, uint32_t slot)
{
    return (uint64_t *)(void *)(cache->slots + (size_t)slot * cache->slot_bytes);
}

static bool is_dirty(const struct cache *cache, uint32_t slot)
{
    return (cache->dirty[slot / WORD_BITS] >> (slot % WORD_BITS) & 1) != 0;
}

void cache_init(struct cache *cache, uint32_t slots_count, uint32_t value_bytes)
{
    assert(slots_count >= NAME_WAYS && (slots_count & (slots_count - 1)) == 0);
    assert(value_bytes > 0 && value_bytes % VALUE_ALIGN == 0);
    *cache =
        (struct cache){.slots_count = slots_count, .slot_bytes = CACHE_NUMBER_BYTES + value_bytes};
}

void cache_clear(struct cache *cache)
{
    memory_unmap(cache->slots, (size_t)cache->slots_count * cache->slot_bytes);
    memory_unmap(cache->names, cache->names_count * sizeof(*cache->names));
    free(cache->dirty);
    *cache = (struct cache){.slots_count = cache->slots_count,
                            .slot_bytes = cache->slot_bytes,
                            .is_sparse = cache->is_sparse};
}

void *cache_find(const struct cache *cache, uint64_t number)
{
    if (number == 0 || slot_of(cache, number) >= cache->slots_used) {
        return NULL;
    }
    uint64_t *held = number_at(cache, slot_of(cache, number));
    return *held == number ? held + 1 : NULL;
}

uint64_t cache_occupant(const struct cache *cache, uint64_t number, void **value)
{
    const uint32_t slot = slot_of(cache, number);
    if (slot >= cache->slots_used) {
        return 0;
    }
    *value = number_at(cache, slot) + 1;
    return *number_at(cache, slot);
}

bool cache_is_dirty(const struct cache *cache, uint64_t number)
{
    return cache_find(cache, number) != NULL && is_dirty(cache, slot_of(cache, number));
}

static bool tables_take(struct cache *cache)
{
    if (cache->slots != NULL) {
        return true;
    }
    cache->slots = memory_map((size_t)cache->slots_count * cache->slot_bytes);
    cache->dirty = calloc((cache->slots_count + WORD_BITS - 1) / WORD_BITS, sizeof(*cache->dirty));
    cache->names_count = cache->slots_count < NAMES_MIN ? cache->slots_count : NAMES_MIN;
    cache->names = memory_map(cache->names_count * sizeof(*cache->names));
    if (cache->slots == NULL || cache->dirty == NULL || cache->names == NULL) {
        cache_clear(cache);
        return false;
    }
    if (cache->is_sparse) {
        memory_prefer_small(cache->slots, (size_t)cache->slots_count * cache->slot_bytes);
    }
    return true;
}

void *cache_place(struct cache *cache, uint64_t number)
{
    if (!tables_take(cache)) {
        return NULL;
    }
    const uint32_t slot = slot_of(cache, number);
    uint64_t *held = number_at(cache, slot);
    assert(!is_dirty(cache, slot) || *held == number); /* a new page faults twice if read first */
    *held = number;
    cache->slots_used = slot < cache->slots_used ? cache->slots_used : slot + 1;
    return held + 1;
}

void cache_set_dirty(struct cache *cache, uint64_t number, bool dirty)
{
    assert(cache_find(cache, number) != NULL);
    const uint32_t slot = slot_of(cache, number);
    const uint32_t was_dirty = is_dirty(cache, slot);
    cache->dirty[slot / WORD_BITS] ^= (uint64_t)(was_dirty ^ dirty) << (slot % WORD_BITS);
    cache->dirty_count += (uint32_t)dirty - was_dirty;
}

uint64_t cache_next_dirty(const struct cache *cache, uint32_t *at, void **value)
{
    if (cache->dirty_count == 0) {
        return 0;
    }
    while (*at < cache->slots_used) {
        const uint32_t slot = *at;
        const uint64_t word = cache->dirty[slot / WORD_BITS] >> (slot % WORD_BITS);
        if (word == 0) {
            *at = (slot / WORD_BITS + 1) * WORD_BITS;
        } else if ((word & 1) == 0) {
            *at += (uint32_t)__builtin_ctzll(word);
        } else {
            *at = slot + 1;
            *value = number_at(cache, slot) + 1;
            return *number_at(cache, slot);
        }
    }
    return 0;
}

void *cache_next(const struct cache *cache, uint32_t *at)
{
    return *at < cache->slots_used ? number_at(cache, (*at)++) + 1 : NULL;
}

static uint64_t mix(uint64_t value)
{
    const u128 product = (u128)value * UINT64_C(0x9e3779b97f4a7c15);
    return (uint64_t)product ^ (uint64_t)(product >> 64);
}

/* Whoever chooses names that meet here only loses the hint. */
static uint64_t name_hash(struct text name)
{
    const uint8_t *bytes = (const uint8_t *)name.data;
    uint64_t hash = name.size;
    if (name.size < sizeof(hash)) {
        for (size_t at = 0; at < name.size; at++) {
            hash = hash << 8 | bytes[at];
        }
        return mix(mix(hash));
    }
    for (size_t at = 0; at + sizeof(hash) < name.size; at += sizeof(hash)) {
        hash = mix(hash ^ get_u64(bytes + at));
    }
    return mix(mix(hash ^ get_u64(bytes + name.size - sizeof(hash))));
}

/* It depends only on the bits that a hint keeps, so hints can move to a larger table. */
static uint64_t *name_line(const struct cache *cache, uint64_t hash)
{
    return &cache->names[(hash >> NUMBER_BITS) * NAME_WAYS & (cache->names_count - 1)];
}

/* The hint with this hash, else an empty one, else the one to evict. */
static uint64_t *name_hint(const struct cache *cache, uint64_t hash)
{
    uint64_t *line = name_line(cache, hash);
    uint32_t found = 1U << NAME_WAYS;
    for (uint32_t i = 0; i < NAME_WAYS; i++) { /* no early exit, which would be mispredicted */
        found |= (uint32_t)((line[i] == 0) | ((line[i] ^ hash) >> NUMBER_BITS == 0)) << i;
    }
    const uint32_t way = (uint32_t)__builtin_ctz(found);
    return &line[way < NAME_WAYS ? way : hash % NAME_WAYS];
}

uint64_t cache_named(const struct cache *cache, struct text name)
{
    return cache->names == NULL ? 0 : (uint32_t)*name_hint(cache, name_hash(name));
}

static void names_grow(struct cache *cache)
{
    uint64_t *old = cache->names;
    const uint32_t old_count = cache->names_count;
    uint64_t *names = memory_map((size_t)2 * old_count * sizeof(*names));
    if (names == NULL) {
        return;
    }
    cache->names = names;
    cache->names_count *= 2;
    for (uint32_t i = 0; i < old_count; i++) {
        if (old[i] != 0) {
            *name_hint(cache, old[i]) = old[i];
        }
    }
    memory_unmap(old, old_count * sizeof(*old));
}

void cache_note_name(struct cache *cache, struct text name, uint64_t number)
{
    assert(number > 0);
    if (cache->names == NULL || number > UINT32_MAX) {
        return;
    }
    if (cache->names_count < NAMES_PER_SLOT * cache->slots_used) {
        names_grow(cache);
    }
    const uint64_t hash = name_hash(name);
    *name_hint(cache, hash) = hash >> NUMBER_BITS << NUMBER_BITS | number;
}

void cache_warm_name(const struct cache *cache, struct text name)
{
    if (cache->names != NULL) {
        memory_warm(name_line(cache, name_hash(name)), 1);
    }
}

void cache_warm_row(const struct cache *cache, uint64_t number)
{
    if (number != 0 && slot_of(cache, number) < cache->slots_used) {
        const uint32_t slot = slot_of(cache, number);
        memory_warm(number_at(cache, slot), cache->slot_bytes);
        memory_warm(&cache->dirty[slot / WORD_BITS], 1);
    }
}
