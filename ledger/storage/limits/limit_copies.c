/* A copy is the row's decoded value, followed by a byte that says whether the row exists. */
#include "ledger/storage/limits/limit_copies.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/storage/store_sizes.h"

static uint32_t copies_max(enum table table)
{
    return table == TABLE_COUNTERS      ? store_sizes.counter_copies
           : table == TABLE_PAYMENT_IDS ? ID_COPIES
                                        : store_sizes.limit_copies;
}

void limit_copies_init(struct limit_copies *copies)
{
    for (int i = 0; i < TABLE_COUNT; i++) {
        const enum table table = (enum table)i;
        if (table_is_copied(table) || table == TABLE_PAYMENT_IDS) {
            map_init(&copies->maps[table], COUNTER_KEY_BYTES, table_kinds[table].value_bytes + 1,
                     copies_max(table));
        }
    }
}

void limit_copies_deinit(struct limit_copies *copies)
{
    for (int table = 0; table < TABLE_COUNT; table++) {
        map_deinit(&copies->maps[table]);
    }
}

void limit_copies_clear(struct limit_copies *copies)
{
    for (int table = 0; table < TABLE_COUNT && !MUTANT("limit-copies-outlive-abort"); table++) {
        map_release(&copies->maps[table], UINT64_MAX);
    }
    copies->rules.known &= MUTANT("rules-outlive-abort");
}

bool limit_copies_get(const struct limit_copies *copies, enum table table, struct text key,
                      void *value, enum status *status)
{
    const uint32_t size = table_kinds[table].value_bytes;
    const uint8_t *copy = map_find(&copies->maps[table], key.data, key.size);
    if (copy == NULL) {
        return false;
    }
    *status = copy[size] != 0 ? STATUS_OK : STATUS_NOT_FOUND;
    if (copy[size] != 0) {
        memcpy(value, copy, size);
    }
    return true;
}

void limit_copies_keep(struct limit_copies *copies, enum table table, struct text key,
                       const void *value)
{
    struct map *map = &copies->maps[table];
    const uint32_t size = table_kinds[table].value_bytes;
    const uint64_t tag = ++copies->added[table];
    map_release(map, tag > map->count_max ? tag - map->count_max : 0);
    uint8_t *copy = map_put(map, key.data, key.size, tag);
    if (copy != NULL && value != NULL) {
        memcpy(copy, value, size);
        copy[size] = 1;
    }
}

void limit_copies_written(struct limit_copies *copies, enum table table, struct text key,
                          struct text row)
{
    if ((table == TABLE_RULES || table == TABLE_IN_FORCE) && !MUTANT("rules-outlive-change")) {
        copies->rules.known = false;
    }
    uint8_t *copy = map_find(&copies->maps[table], key.data, key.size);
    if (copy == NULL || MUTANT("limit-copy-outlives-write")) {
        return;
    }
    /* A node that has just started sees the decoded row, and not the value that was encoded. */
    if (table_kinds[table].decode(key, row, copy) == STATUS_OK) {
        copy[table_kinds[table].value_bytes] = 1;
    } else {
        limit_copies_clear(copies); /* the next read reports the row */
    }
}
