/*
 * The log entry (docs/internals/formats.md). A reader of the log checks as
 * much as a reader of the network: an entry that is not of this form stops the node, and must not
 * be able to do worse.
 */
#include "ledger/model/entry.h"

#include "base/check.h"
#include "ledger/model/codec.h"
#include "ledger/model/level.h"

#include <string.h>

/* Where the header's fields stand. */
enum {
    AT_VERSION = 0,
    AT_FLAGS = 1,
    AT_LEVEL = 2, /* here in every version of the form */
    AT_COUNT = 4,
    AT_TERM = 8,
    AT_FIRST_SEQ = 16,
    AT_TIME = 24,
    AT_ID = 32,
    AT_DIGEST_SEQ = 48,
    AT_DIGEST = 56,
    AT_COMMANDS_BYTES = 88,
    AT_ZERO_32 = 92
};
static_assert(AT_ZERO_32 + 4 == ENTRY_HEADER_BYTES, "the header is as long as its fields");
static_assert(ENTRY_HEADER_BYTES % ENTRY_ALIGN_BYTES == 0, "an entry without commands is aligned");

/*
 * The head of an item is one byte: the expected code of a command (below ITEM_GROUP), or a group's,
 * then followed by its count, or a check's. What is above is not given out.
 */
enum { ITEM_GROUP = 0x80, ITEM_CHECK = 0x81 };
static_assert((int)CODE_VALUE_MAX < (int)ITEM_GROUP, "codes and group heads are told apart");

static size_t entry_aligned(size_t size)
{
    return (size + ENTRY_ALIGN_BYTES - 1) / ENTRY_ALIGN_BYTES * ENTRY_ALIGN_BYTES;
}

void entry_begin(struct buffer *out)
{
    assert(out != NULL && out->size == 0);
    static const uint8_t zeros[ENTRY_HEADER_BYTES];
    write_bytes(out, zeros, sizeof(zeros));
}

void entry_item_write(struct buffer *out, const struct entry_item *item)
{
    assert(out != NULL && item != NULL);
    if (item->kind == ENTRY_ITEM_GROUP) {
        assert(item->group_count >= 1 && item->group_count <= BATCH_ITEMS_MAX);
        write_u8(out, ITEM_GROUP);
        write_varint(out, item->group_count);
        return;
    }
    if (item->kind == ENTRY_ITEM_CHECK) {
        write_u8(out, ITEM_CHECK);
        write_u32(out, item->verdict);
        write_text(out, item->request);
        return;
    }
    assert(code_stored(item->expected));
    write_u8(out, (uint8_t)item->expected);
}

enum status entry_item_read(struct reader *items, struct entry_item *item)
{
    assert(items != NULL && item != NULL);
    const uint8_t head = read_u8(items);
    if (items->failed) {
        return STATUS_INVALID;
    }
    if (head < ITEM_GROUP) {
        if (!code_stored((enum code)head)) {
            return STATUS_INVALID;
        }
        *item = (struct entry_item){.kind = ENTRY_ITEM_COMMAND, .expected = (enum code)head};
        return STATUS_OK;
    }
    if (head == ITEM_CHECK) {
        *item = (struct entry_item){.kind = ENTRY_ITEM_CHECK, .verdict = read_u32(items)};
        item->request = read_text(items, ENTRY_BYTES_MAX);
        return items->failed ? STATUS_INVALID : STATUS_OK;
    }
    uint64_t count;
    if (head > ITEM_GROUP || !read_number(items, BATCH_ITEMS_MAX, &count) || count < 1) {
        return STATUS_INVALID;
    }
    *item = (struct entry_item){.kind = ENTRY_ITEM_GROUP, .group_count = (uint32_t)count};
    return STATUS_OK;
}

void entry_item_set_expected(struct buffer *out, size_t offset, enum code expected)
{
    if (out->failed) {
        return;
    }
    assert(offset < out->size && out->data[offset] < ITEM_GROUP);
    assert(code_stored(expected));
    out->data[offset] = (uint8_t)expected;
}

static bool header_valid(const struct entry_header *header)
{
    if (header->level < LEVEL_OLDEST || header->count > ENTRY_COMMANDS_MAX || header->term == 0 ||
        header->time_ns < 0) {
        return false;
    }
    const bool only_checks = header->count == 0 && header->level >= LEVEL_LEADER_CHECKED;
    if ((header->count == 0) != (header->commands_bytes == 0) && !only_checks) {
        return false;
    }
    if (header->first_seq > SEQ_MAX - header->count || header->digest_seq > SEQ_MAX) {
        return false;
    }
    if (header->count == 0) {
        return true;
    }
    /* The leader had applied the digest's entry before it gave out this entry's numbers. */
    return header->time_ns > 0 && header->first_seq > header->digest_seq;
}

void entry_finish(struct buffer *out, const struct entry_header *header)
{
    assert(out != NULL && header != NULL);
    if (out->failed) {
        return;
    }
    assert(out->size >= ENTRY_HEADER_BYTES);
    struct entry_header complete = *header;
    complete.commands_bytes = (uint32_t)(out->size - ENTRY_HEADER_BYTES);
    assert(header_valid(&complete));

    uint8_t *at = out->data;
    at[AT_VERSION] = ENTRY_VERSION;
    put_u16(at + AT_LEVEL, complete.level);
    put_u32(at + AT_COUNT, complete.count);
    put_u64(at + AT_TERM, complete.term);
    put_u64(at + AT_FIRST_SEQ, complete.first_seq);
    put_u64(at + AT_TIME, (uint64_t)complete.time_ns);
    memcpy(at + AT_ID, complete.id.bytes, sizeof(complete.id.bytes));
    put_u64(at + AT_DIGEST_SEQ, complete.digest_seq);
    memcpy(at + AT_DIGEST, complete.digest.bytes, sizeof(complete.digest.bytes));
    put_u32(at + AT_COMMANDS_BYTES, complete.commands_bytes);

    static const uint8_t zeros[ENTRY_ALIGN_BYTES];
    write_bytes(out, zeros, entry_aligned(out->size) - out->size);
    assert(out->failed || out->size % ENTRY_ALIGN_BYTES == 0);
}

uint16_t entry_level(const void *data, size_t size)
{
    return data != NULL && size >= ENTRY_HEADER_BYTES ? get_u16((const uint8_t *)data + AT_LEVEL)
                                                      : 0;
}

enum status entry_read(const void *data, size_t size, struct entry_header *header,
                       struct reader *items)
{
    assert(header != NULL && items != NULL);
    if (data == NULL || size < ENTRY_HEADER_BYTES || size > ENTRY_BYTES_MAX) {
        return STATUS_INVALID;
    }
    const uint8_t *at = data;
    const uint16_t level = entry_level(data, size);
    if (level > LEVEL_NEWEST) {
        return STATUS_NEWER;
    }
    if (at[AT_VERSION] != ENTRY_VERSION || at[AT_FLAGS] != 0 || get_u32(at + AT_ZERO_32) != 0) {
        return STATUS_INVALID;
    }
    struct entry_header read = {
        .level = level,
        .term = get_u64(at + AT_TERM),
        .first_seq = get_u64(at + AT_FIRST_SEQ),
        .count = get_u32(at + AT_COUNT),
        .time_ns = (int64_t)get_u64(at + AT_TIME),
        .digest_seq = get_u64(at + AT_DIGEST_SEQ),
        .commands_bytes = get_u32(at + AT_COMMANDS_BYTES),
    };
    memcpy(read.id.bytes, at + AT_ID, sizeof(read.id.bytes));
    memcpy(read.digest.bytes, at + AT_DIGEST, sizeof(read.digest.bytes));
    if (!header_valid(&read) || read.commands_bytes > size - ENTRY_HEADER_BYTES) {
        return STATUS_INVALID;
    }
    const size_t used = ENTRY_HEADER_BYTES + (size_t)read.commands_bytes;
    if (entry_aligned(used) != size) {
        return STATUS_INVALID;
    }
    for (size_t i = used; i < size; i++) {
        if (at[i] != 0) {
            return STATUS_INVALID;
        }
    }
    *header = read;
    *items = reader_of(at + ENTRY_HEADER_BYTES, read.commands_bytes);
    return STATUS_OK;
}

void entry_write_barrier(struct buffer *out, uint64_t term, const struct uuid *id)
{
    assert(id != NULL && term > 0);
    const struct entry_header header = {.level = LEVEL_OLDEST, .term = term, .id = *id};
    entry_begin(out);
    entry_finish(out, &header);
}

bool entry_id(const void *data, size_t size, struct uuid *id)
{
    assert(id != NULL);
    struct entry_header header;
    struct reader items;
    if (entry_read(data, size, &header, &items) != STATUS_OK) {
        return false;
    }
    *id = header.id;
    return true;
}
