/* The rows of users, of their names and of their keys (docs/internals/formats.md). */
#include "ledger/model/user_row.h"

#include "base/check.h"

#include <string.h>

enum { ROLE_BITS = 3, ROW_FROZEN = 4, ROW_MAY_SHIFT = 3 };
/* The first byte is full, so these bits share the second with the number of patterns. */
enum {
    ROW_PATTERNS_BITS = 15,
    ROW_MAY_RATE = 16,
    ROW_MAY_EXPIRE = 32,
    ROW_MAY_FORCE_PAY = 64,
    ROW_MAY_PERIOD = 128
};
static_assert((int)USER_PATTERNS_MAX <= (int)ROW_PATTERNS_BITS, "the bits are free");

size_t user_row_write(uint8_t row[USER_ROW_BYTES_MAX], const struct user *user)
{
    uint8_t *at = row;
    assert(user->patterns_count <= USER_PATTERNS_MAX && user->keys_count <= USER_KEYS_MAX);
    at[0] = (uint8_t)(user->role | (user->frozen ? ROW_FROZEN : 0) | user->may << ROW_MAY_SHIFT);
    at[1] = (uint8_t)(user->patterns_count | ((user->may & MAY_PERIOD) != 0 ? ROW_MAY_PERIOD : 0) |
                      ((user->may & MAY_FORCE_PAY) != 0 ? ROW_MAY_FORCE_PAY : 0) |
                      ((user->may & MAY_EXPIRE) != 0 ? ROW_MAY_EXPIRE : 0) |
                      ((user->may & MAY_RATE) != 0 ? ROW_MAY_RATE : 0));
    at[2] = user->keys_count;
    at[3] = user->id_size;
    put_u32(at + 4, user->keys_made);
    put_u64(at + 8, user->seq);
    put_u64(at + 16, user->term);
    put_u64(at + 24, (uint64_t)user->time_ns);
    put_u64(at + 32, user->changed_seq);
    put_u64(at + 40, user->rate);
    put_u32(at + 48, (uint32_t)user->maker);
    at += USER_ROW_FIXED_BYTES;
    for (uint32_t i = 0; i < user->keys_count; i++) {
        put_u32(at, user->keys[i].number);
        put_u64(at + 4, (uint64_t)user->keys[i].until_ns);
        at += USER_ROW_KEY_BYTES;
    }
    for (uint32_t i = 0; i < user->patterns_count; i++) {
        at[0] = user->pattern_sizes[i];
        memcpy(at + 1, user->patterns[i], user->pattern_sizes[i]);
        at += 1 + user->pattern_sizes[i];
    }
    memcpy(at, user->id, user->id_size);
    return (size_t)(at - row) + user->id_size;
}

static bool keys_read(struct reader *reader, struct user *user)
{
    uint32_t last = 0;
    for (uint32_t i = 0; i < user->keys_count; i++) {
        user->keys[i].number = read_u32(reader);
        user->keys[i].until_ns = (int64_t)read_u64(reader);
        if (user->keys[i].number <= last || user->keys[i].until_ns < 0) {
            return false;
        }
        last = user->keys[i].number;
    }
    return last <= user->keys_made;
}

static bool patterns_read(struct reader *reader, struct user *user)
{
    for (uint32_t i = 0; i < user->patterns_count; i++) {
        const uint8_t size = read_u8(reader);
        const struct text pattern = {.data = (const char *)read_bytes(reader, size), .size = size};
        if (pattern.data == NULL || size > ACCOUNT_ID_BYTES_MAX || !pattern_valid(pattern)) {
            return false;
        }
        user->pattern_sizes[i] = size;
        memcpy(user->patterns[i], pattern.data, size);
    }
    return true;
}

enum status user_row_read(struct text row, uint64_t number, struct user *user)
{
    struct reader reader = reader_of(row.data, row.size);
    const uint8_t flags = read_u8(&reader);
    *user = (struct user){.number = number,
                          .role = flags & ROLE_BITS,
                          .may = flags >> ROW_MAY_SHIFT,
                          .frozen = (flags & ROW_FROZEN) != 0,
                          .patterns_count = read_u8(&reader)};
    user->may |= (uint16_t)(((user->patterns_count & ROW_MAY_PERIOD) != 0 ? MAY_PERIOD : 0) |
                            ((user->patterns_count & ROW_MAY_FORCE_PAY) != 0 ? MAY_FORCE_PAY : 0) |
                            ((user->patterns_count & ROW_MAY_EXPIRE) != 0 ? MAY_EXPIRE : 0) |
                            ((user->patterns_count & ROW_MAY_RATE) != 0 ? MAY_RATE : 0));
    user->patterns_count &= ROW_PATTERNS_BITS;
    user->keys_count = read_u8(&reader);
    user->id_size = read_u8(&reader);
    user->keys_made = read_u32(&reader);
    user->seq = read_u64(&reader);
    user->term = read_u64(&reader);
    user->time_ns = (int64_t)read_u64(&reader);
    user->changed_seq = read_u64(&reader);
    user->rate = read_u64(&reader);
    user->maker = read_u32(&reader);
    if (reader.failed || !user_may_fits(user) || user->rate > SEQ_MAX || user->maker >= number ||
        user->patterns_count > USER_PATTERNS_MAX || user->keys_count > USER_KEYS_MAX ||
        user->seq == 0 || user->changed_seq < user->seq || user->changed_seq > SEQ_MAX ||
        !keys_read(&reader, user) || !patterns_read(&reader, user) ||
        reader_left(&reader) != user->id_size) {
        return STATUS_CORRUPT;
    }
    const struct text id = {.data = (const char *)read_bytes(&reader, user->id_size),
                            .size = user->id_size};
    if (id.data == NULL || !account_id_valid(id)) {
        return STATUS_CORRUPT;
    }
    memcpy(user->id, id.data, id.size);
    return STATUS_OK;
}

size_t key_row_write(uint8_t row[KEY_ROW_BYTES], const struct key_owner *owner)
{
    assert(owner->user != 0 && owner->user < USER_LOCAL && owner->key != 0 &&
           owner->key <= UINT32_MAX && owner->seq != 0);
    put_u32(row, (uint32_t)owner->user);
    put_u32(row + 4, (uint32_t)owner->key);
    put_u64(row + 8, owner->seq);
    return KEY_ROW_BYTES;
}

enum status key_row_read(struct text row, struct key_owner *owner)
{
    if (row.size != KEY_ROW_BYTES) {
        return STATUS_CORRUPT;
    }
    const uint8_t *at = (const uint8_t *)row.data;
    *owner =
        (struct key_owner){.user = get_u32(at), .key = get_u32(at + 4), .seq = get_u64(at + 8)};
    return owner->user != 0 && owner->key != 0 && owner->seq != 0 ? STATUS_OK : STATUS_CORRUPT;
}

size_t access_row_write(uint8_t row[ACCESS_ROW_BYTES_MAX], const struct access_rules *rules)
{
    assert(rules->admins_count <= ADMINS_MAX);
    row[0] = rules->closed ? 1 : 0;
    for (uint32_t i = 0; i < rules->admins_count; i++) {
        put_u32(row + 1 + 4 * (size_t)i, rules->admins[i]);
    }
    return 1 + 4 * (size_t)rules->admins_count;
}

enum status access_row_read(struct text row, struct access_rules *rules)
{
    const uint8_t *at = (const uint8_t *)row.data;
    if (row.size < 1 || row.size > ACCESS_ROW_BYTES_MAX || row.size % 4 != 1 || at[0] > 1) {
        return STATUS_CORRUPT;
    }
    *rules = (struct access_rules){.closed = at[0] == 1, .admins_count = (uint32_t)(row.size / 4)};
    for (uint32_t i = 0; i < rules->admins_count; i++) {
        rules->admins[i] = get_u32(at + 1 + 4 * (size_t)i);
        if (rules->admins[i] == 0) {
            return STATUS_CORRUPT;
        }
    }
    return STATUS_OK;
}
