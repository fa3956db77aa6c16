/* Keys are kept in the order of their arrival, and sorted by a bottom-up merge sort. */
#include "ledger/storage/key_batch.h"

#include "ledger/model/table.h"

#include <endian.h>

uint64_t key_prefix(struct text key)
{
    uint8_t bytes[8] = {0};
    if (key.size >= sizeof(bytes)) {
        return be64toh(get_u64((const uint8_t *)key.data));
    }
    memcpy(bytes, key.data, key.size);
    return be64toh(get_u64(bytes));
}

void key_batch_init(struct key_batch *batch)
{
    buffer_init(&batch->bytes, (size_t)KEY_SMALL_RUN_KEYS * (KEY_BYTES_MAX + RUN_VALUE_BYTES));
    key_batch_clear(batch);
}

void key_batch_deinit(struct key_batch *batch)
{
    buffer_deinit(&batch->bytes);
}

void key_batch_clear(struct key_batch *batch)
{
    buffer_clear(&batch->bytes);
    batch->count = 0;
    batch->by_time_count = 0;
}

bool key_batch_add(struct key_batch *batch, uint64_t hash, struct text key, struct text value,
                   bool by_time)
{
    assert(batch->count < KEY_SMALL_RUN_KEYS && value.size == RUN_VALUE_BYTES);
    const size_t at = batch->bytes.size;
    write_bytes(&batch->bytes, key.data, key.size);
    write_bytes(&batch->bytes, value.data, RUN_VALUE_BYTES);
    if (batch->bytes.failed) {
        return false;
    }
    batch->keys[batch->count++] = (struct batch_key){
        .rank = hash, .at = (uint32_t)at, .size = (uint16_t)key.size, .by_time = by_time};
    batch->by_time_count += by_time ? 1 : 0;
    return true;
}

struct text key_batch_key(const struct key_batch *batch, const struct batch_key *key)
{
    return (struct text){(const char *)batch->bytes.data + key->at, key->size};
}

char *key_batch_find(const struct key_batch *batch, uint64_t hash, struct text key)
{
    for (uint32_t i = batch->count; i > 0; i--) {
        const struct batch_key *held = &batch->keys[i - 1];
        if (held->rank == hash && text_equal(key_batch_key(batch, held), key)) {
            return (char *)batch->bytes.data + held->at + held->size;
        }
    }
    return NULL;
}

/* Ranks the keys by the eight bytes after those that all of them share. */
static void ranks_set(struct key_batch *batch)
{
    const struct text first = key_batch_key(batch, &batch->keys[0]);
    size_t shared = first.size;
    for (uint32_t i = 1; i < batch->count; i++) {
        const struct text key = key_batch_key(batch, &batch->keys[i]);
        size_t same = 0;
        while (same < shared && same < key.size && key.data[same] == first.data[same]) {
            same++;
        }
        shared = same;
    }
    for (uint32_t i = 0; i < batch->count; i++) {
        const struct text key = key_batch_key(batch, &batch->keys[i]);
        batch->keys[i].rank = key_prefix((struct text){key.data + shared, key.size - shared});
    }
}

static bool is_before(const struct key_batch *batch, const struct batch_key *a,
                      const struct batch_key *b)
{
    if (a->rank != b->rank) {
        return a->rank < b->rank;
    }
    return key_compare(TABLE_REFERENCES, key_batch_key(batch, a), key_batch_key(batch, b)) < 0;
}

/* Merges from[left, middle) with from[middle, end). Arithmetic replaces the unpredictable branch.
 */
static void merge(const struct key_batch *batch, const struct batch_key *from, struct batch_key *to,
                  uint32_t left, uint32_t middle, uint32_t end)
{
    uint32_t right = middle;
    to += left;
    while (left < middle && right < end) {
        const uint32_t takes_right = is_before(batch, &from[right], &from[left]);
        *to++ = from[left + (right - left) * takes_right];
        right += takes_right;
        left += 1 - takes_right;
    }
    memcpy(to, &from[left < middle ? left : right], (middle - left + end - right) * sizeof(*to));
}

const struct batch_key *key_batch_sort(struct key_batch *batch)
{
    const uint32_t count = batch->count;
    struct batch_key *from = batch->keys;
    struct batch_key *to = batch->spare;
    if (count > 1) {
        ranks_set(batch);
    }
    for (uint32_t width = 1; width < count; width *= 2) {
        for (uint32_t left = 0; left < count; left += 2 * width) {
            const uint32_t middle = left + width < count ? left + width : count;
            merge(batch, from, to, left, middle, middle + width < count ? middle + width : count);
        }
        struct batch_key *sorted = to;
        to = from;
        from = sorted;
    }
    return from;
}
