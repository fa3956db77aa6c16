/* The order of keys in a table, and the keys of the expiry index. */
#include "ledger/model/table.h"

#include "base/check.h"

#include <string.h>

int key_compare(enum table table, struct text a, struct text b)
{
    assert(table < STORE_TABLE_COUNT);
    if (table_kinds[table].key != KEY_BYTES) {
        const uint64_t left = number_of(a);
        const uint64_t right = number_of(b);
        return left < right ? -1 : left > right;
    }
    const size_t size = a.size < b.size ? a.size : b.size;
    const int order = memcmp(a.data, b.data, size);
    if (order != 0) {
        return order;
    }
    return a.size < b.size ? -1 : a.size > b.size;
}

void due_key_write(uint8_t key[DUE_KEY_BYTES], int64_t ends_ns, uint64_t seq)
{
    const uint64_t parts[2] = {(uint64_t)ends_ns, seq};
    assert(ends_ns >= 0);
    for (int i = 0; i < DUE_KEY_BYTES; i++) {
        key[i] = (uint8_t)(parts[i / 8] >> (56 - 8 * (i % 8)));
    }
}

int64_t due_key_ends(struct text key)
{
    uint64_t ends = 0;
    assert(key.size == DUE_KEY_BYTES);
    for (int i = 0; i < 8; i++) {
        ends = ends << 8 | (uint8_t)key.data[i];
    }
    return (int64_t)ends;
}
