/* A counter begins with its rule and its size, so that a search passes it with one load. */
#include "ledger/storage/limits/payer_row.h"

#include "base/check.h"

#include <string.h>

enum { AT_CHANGED = 8, AT_RESETS = 16, AT_USED = 20, SIZE_SHIFT = 56 };

#define DAY_NS    (INT64_C(86400) * 1000000000)
#define DAY_NEVER UINT32_MAX

static_assert(SEQ_MAX >> SIZE_SHIFT == 0, "a seq leaves a byte for the size");
static_assert(AT_USED + sizeof(u128) == PAYER_COUNTER_BYTES_MAX, "any sum fits");

static size_t size_at(const uint8_t *at)
{
    return at[SIZE_SHIFT / 8];
}

static uint64_t rule_at(const uint8_t *at)
{
    return get_u64(at) & (((uint64_t)1 << SIZE_SHIFT) - 1);
}

static void counter_decode(const uint8_t *at, uint64_t account, struct counter *counter)
{
    const uint32_t day = get_u32(at + AT_RESETS);
    u128 used = 0;
    for (size_t i = size_at(at); i > AT_USED; i--) {
        used = used << 8 | at[i - 1];
    }
    *counter = (struct counter){.rule_seq = rule_at(at),
                                .account = account,
                                .changed_seq = get_u64(at + AT_CHANGED),
                                .resets_ns = day > INT64_MAX / DAY_NS ? INT64_MAX : day * DAY_NS,
                                .used = used};
}

/* Writes PAYER_COUNTER_BYTES_MAX bytes, and returns how many of them count. */
static size_t counter_encode(uint8_t *at, const struct counter *counter)
{
    const bool never = counter->resets_ns == INT64_MAX;
    assert(never || counter->resets_ns % DAY_NS == 0);
    size_t size = AT_USED;
    for (u128 rest = counter->used; rest != 0; rest >>= 8) {
        size++;
    }
    put_u64(at, (uint64_t)size << SIZE_SHIFT | counter->rule_seq);
    put_u64(at + AT_CHANGED, counter->changed_seq);
    put_u32(at + AT_RESETS, never ? DAY_NEVER : (uint32_t)(counter->resets_ns / DAY_NS));
    memcpy(at + AT_USED, &counter->used, sizeof(counter->used));
    return size;
}

bool payer_row_read(struct text row, uint64_t account, struct payer *payer)
{
    const uint8_t *bytes = (const uint8_t *)row.data;
    if (row.size == 0 || bytes[0] > 1) {
        return false;
    }
    payer->has_more = payer_row_has_more(row);
    payer->count = 0;
    for (size_t at = 1; at < row.size; at += size_at(bytes + at)) {
        const size_t size = row.size - at >= AT_USED ? size_at(bytes + at) : 0;
        if (size < AT_USED || size > PAYER_COUNTER_BYTES_MAX || size > row.size - at ||
            payer->count == PAYER_COUNTERS_MAX) {
            return false;
        }
        struct counter *counter = &payer->counters[payer->count++];
        counter_decode(bytes + at, account, counter);
        if (counter->rule_seq == 0 || counter->changed_seq <= counter->rule_seq ||
            counter->resets_ns == 0) {
            return false;
        }
    }
    return true;
}

struct text payer_row_write(uint8_t room[PAYER_ROW_BYTES_MAX], const struct payer *payer)
{
    assert(payer->count <= PAYER_COUNTERS_MAX);
    size_t size = 1;
    room[0] = payer->has_more ? 1 : 0;
    for (uint32_t i = 0; i < payer->count; i++) {
        size += counter_encode(room + size, &payer->counters[i]);
    }
    return (struct text){.data = (const char *)room, .size = size};
}

bool payer_row_has_more(struct text row)
{
    return row.data[0] != 0;
}

/* Where the rule's counter begins; 0: there is none. */
static size_t counter_find(struct text row, uint64_t rule_seq)
{
    const uint8_t *bytes = (const uint8_t *)row.data;
    for (size_t at = 1; at < row.size; at += size_at(bytes + at)) {
        if (rule_at(bytes + at) == rule_seq) {
            return at;
        }
    }
    return 0;
}

bool payer_row_get(struct text row, uint64_t rule_seq, uint64_t account, struct counter *counter)
{
    const size_t at = counter_find(row, rule_seq);
    if (at != 0) {
        counter_decode((const uint8_t *)row.data + at, account, counter);
    }
    return at != 0;
}

struct text payer_row_replace(uint8_t room[PAYER_ROW_BYTES_MAX], struct text row,
                              const struct counter *counter)
{
    const size_t at = counter_find(row, counter->rule_seq);
    if (at == 0) {
        return (struct text){0};
    }
    const size_t rest = at + size_at((const uint8_t *)row.data + at);
    memcpy(room, row.data, at);
    const size_t end = at + counter_encode(room + at, counter);
    memcpy(room + end, row.data + rest, row.size - rest);
    return (struct text){.data = (const char *)room, .size = end + row.size - rest};
}
