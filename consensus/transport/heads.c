/*
 * The table of raft 0.22's messages (its uv_encoding.c). The lengths in a head must add up, and
 * what follows it has a bound.
 */
#include "consensus/transport/heads.h"

#include "base/bytes.h"
#include "base/check.h"

#include <raft.h>
#include <string.h>

enum {
    APPEND_BYTES = 48, /* and an item for each entry */
    APPEND_ITEM_BYTES = 16,
    APPEND_RESULT_BYTES = 32,
    VOTE_BYTES = 40,
    VOTE_RESULT_BYTES = 24,
    INSTALL_BYTES = 56, /* and the configuration */
    TIMEOUT_NOW_BYTES = 24
};

static_assert(APPEND_BYTES + APPEND_ITEM_BYTES * RAFT_INFLIGHT_ENTRIES_MAX <=
                  HEAD_BYTES_MAX - HEAD_PREAMBLE_BYTES,
              "the head of the longest run of entries has room");

static const char wrong_length[] = "a Raft message has invalid lengths";

/* Can a head of this type be so long? */
static bool size_fits(uint8_t type, uint64_t size)
{
    switch (type) {
    case RAFT_APPEND_ENTRIES:
        return size >= APPEND_BYTES && (size - APPEND_BYTES) % APPEND_ITEM_BYTES == 0 &&
               (size - APPEND_BYTES) / APPEND_ITEM_BYTES <= RAFT_INFLIGHT_ENTRIES_MAX;
    case RAFT_APPEND_ENTRIES_RESULT:
        return size == APPEND_RESULT_BYTES;
    case RAFT_REQUEST_VOTE:
        return size == VOTE_BYTES;
    case RAFT_REQUEST_VOTE_RESULT:
        return size == VOTE_RESULT_BYTES;
    case RAFT_INSTALL_SNAPSHOT:
        return size > INSTALL_BYTES && size % 8 == 0 &&
               size - INSTALL_BYTES <= RAFT_CONFIGURATION_BYTES_MAX;
    case RAFT_TIMEOUT_NOW:
        return size == TIMEOUT_NOW_BYTES;
    default:
        return false;
    }
}

static const char *append_check(struct heads *heads, const uint8_t *head, size_t size)
{
    const uint64_t count = (size - APPEND_BYTES) / APPEND_ITEM_BYTES;
    if (get_u64(head + 32) != count) {
        return wrong_length;
    }
    const uint8_t *item = head + 40;
    for (uint64_t i = 0; i < count; i++, item += APPEND_ITEM_BYTES) {
        const uint8_t type = item[8];
        const uint32_t entry_size = get_u32(item + 12);
        if (type != RAFT_COMMAND && type != RAFT_BARRIER && type != RAFT_CHANGE) {
            return "a Raft entry has an unknown type";
        }
        if (entry_size == 0 || entry_size % 8 != 0 || entry_size > ENTRY_BYTES_MAX) {
            return "a Raft entry has an invalid length";
        }
        heads->payload_left += entry_size;
    }
    return NULL;
}

static const char *install_check(struct heads *heads, const uint8_t *head, size_t size)
{
    const size_t configuration_size = size - INSTALL_BYTES;
    if (get_u64(head + 32) != configuration_size) {
        return wrong_length;
    }
    heads->payload_left = get_u64(head + 40 + configuration_size);
    const bool fits =
        heads->payload_left > 0 && heads->payload_left <= RAFT_CONFIGURATION_BYTES_MAX;
    return fits ? NULL : "a Raft snapshot has an invalid length";
}

static const char *head_check(struct heads *heads)
{
    const uint8_t *head = heads->bytes + HEAD_PREAMBLE_BYTES;
    const size_t size = heads->wanted - HEAD_PREAMBLE_BYTES;
    switch (heads->bytes[0]) {
    case RAFT_APPEND_ENTRIES:
        return append_check(heads, head, size);
    case RAFT_REQUEST_VOTE:
        return get_u64(head + 8) == heads->peer ? NULL : "a vote request names another node";
    case RAFT_INSTALL_SNAPSHOT:
        return install_check(heads, head, size);
    default:
        return NULL;
    }
}

/* The preamble, or the whole head, has come. */
static const char *part_check(struct heads *heads)
{
    if (heads->wanted > 0) {
        const char *reason = head_check(heads);
        if (reason != NULL || heads->payload_left == 0) {
            return reason;
        }
        heads->payload_size = heads->payload_left;
        heads->payload = raft_malloc(heads->payload_size);
        return heads->payload == NULL ? "out of memory" : NULL;
    }
    const uint64_t size = get_u64(heads->bytes + 8);
    if (!size_fits(heads->bytes[0], size)) {
        return wrong_length;
    }
    heads->wanted = HEAD_PREAMBLE_BYTES + (size_t)size;
    assert(heads->wanted <= sizeof heads->bytes);
    return NULL;
}

static size_t copy_up_to(struct reader *input, uint8_t *to, size_t size_max)
{
    const size_t size = reader_left(input) < size_max ? reader_left(input) : size_max;
    memcpy(to, read_bytes(input, size), size);
    return size;
}

static const char *message_finish(struct heads *heads, struct raft_message *message)
{
    const char *reason = decode_message(heads->bytes, heads->payload, message);
    if (reason != NULL) {
        message->type = 0;
        return reason;
    }
    message->server_id = heads->peer;
    heads->payload = NULL;
    heads->size = 0;
    heads->wanted = 0;
    return NULL;
}

const char *heads_take(struct heads *heads, struct reader *input, struct raft_message *message)
{
    assert(heads->peer != 0);
    message->type = 0;
    while (reader_left(input) > 0) {
        if (heads->payload != NULL) {
            uint8_t *to = heads->payload + (heads->payload_size - heads->payload_left);
            heads->payload_left -= copy_up_to(input, to, heads->payload_left);
        } else {
            const size_t wanted = heads->wanted > 0 ? heads->wanted : HEAD_PREAMBLE_BYTES;
            assert(heads->size < wanted);
            heads->size += copy_up_to(input, heads->bytes + heads->size, wanted - heads->size);
            const char *reason = heads->size == wanted ? part_check(heads) : NULL;
            if (reason != NULL) {
                return reason;
            }
        }
        if (heads->size == heads->wanted && heads->payload_left == 0) {
            return message_finish(heads, message);
        }
    }
    return NULL;
}

void heads_close(struct heads *heads)
{
    raft_free(heads->payload);
    heads->payload = NULL;
}
