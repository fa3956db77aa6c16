/* Heads of raft's messages: the real ones pass, whatever their pieces; others never do. */
#include "base/bytes.h"
#include "consensus/transport/heads.h"
#include "tests/support/check.h"

#include <raft.h>
#include <string.h>

enum { PEER = 2, MESSAGE_BYTES = 8192 };

struct message {
    uint8_t bytes[MESSAGE_BYTES];
    size_t size;
};

static void put(struct message *message, uint64_t value)
{
    put_u64(message->bytes + message->size, value);
    message->size += sizeof value;
}

/* The preamble, and a head of so many zeroes. */
static struct message plain(uint8_t type, size_t head_size)
{
    struct message message = {.size = HEAD_PREAMBLE_BYTES + head_size};
    message.bytes[0] = type;
    message.bytes[2] = 2; /* the version */
    put_u64(message.bytes + 8, head_size);
    return message;
}

static struct message append(uint32_t count, uint32_t entry_size)
{
    struct message message = plain(RAFT_APPEND_ENTRIES, 32);
    put_u64(message.bytes + 8, 48 + 16ULL * count);
    put(&message, count);
    for (uint32_t i = 0; i < count; i++) {
        put(&message, 7); /* its term */
        put(&message, RAFT_COMMAND | (uint64_t)entry_size << 32);
    }
    put(&message, 0);
    message.size += (size_t)count * entry_size;
    assert_true(message.size <= sizeof message.bytes);
    return message;
}

static struct message vote(uint64_t candidate)
{
    struct message message = plain(RAFT_REQUEST_VOTE, 40);
    put_u64(message.bytes + HEAD_PREAMBLE_BYTES + 8, candidate);
    return message;
}

/* Three members with addresses of one character, as raft writes them: 1 + 8 + 3 * 11, padded. */
static struct message install(uint64_t data_size)
{
    enum { CONFIGURATION_BYTES = 48 };
    struct message message = plain(RAFT_INSTALL_SNAPSHOT, 32);
    put_u64(message.bytes + 8, 56 + CONFIGURATION_BYTES);
    put(&message, CONFIGURATION_BYTES);
    uint8_t *at = message.bytes + message.size;
    *at++ = 1;
    put_u64(at, 3);
    at += 8;
    for (uint8_t id = 1; id <= 3; id++, at += 11) {
        put_u64(at, id);
        at[8] = (uint8_t)('0' + id);
        at[10] = RAFT_VOTER;
    }
    message.size += CONFIGURATION_BYTES;
    put(&message, data_size);
    put(&message, 0);
    message.size += data_size <= 4096 ? data_size : 0;
    return message;
}

/* In pieces of so many bytes. */
static const char *take(struct heads *heads, const struct message *message, size_t piece)
{
    for (size_t at = 0; at < message->size; at += piece) {
        const size_t left = message->size - at;
        struct reader input = reader_of(message->bytes + at, left < piece ? left : piece);
        struct raft_message taken;
        const char *reason = heads_take(heads, &input, &taken);
        if (reason != NULL) {
            heads_close(heads);
            return reason;
        }
        assert_int_equal(taken.type, left <= piece ? message->bytes[0] : 0);
        message_drop(&taken);
    }
    return NULL;
}

static void real_messages_pass_in_pieces_of_any_size(void **state)
{
    (void)state;
    const struct message messages[] = {
        append(0, 0),    plain(RAFT_APPEND_ENTRIES_RESULT, 32), append(3, 8), vote(PEER),
        append(64, 104), plain(RAFT_REQUEST_VOTE_RESULT, 24),   install(96),  install(1),
        append(1, 4096), plain(RAFT_TIMEOUT_NOW, 24),           install(4096)};
    static const size_t pieces[] = {1, 7, 16, 1000, MESSAGE_BYTES};
    for (size_t piece = 0; piece < ARRAY_COUNT(pieces); piece++) {
        struct heads heads = {.peer = PEER};
        for (size_t i = 0; i < ARRAY_COUNT(messages); i++) {
            const char *reason = take(&heads, &messages[i], pieces[piece]);
            if (reason != NULL) {
                fail_msg("message %zu in pieces of %zu: %s", i, pieces[piece], reason);
            }
            /* Each is through with its last byte. */
            assert_int_equal(heads.size, 0);
            assert_int_equal(heads.wanted, 0);
            assert_int_equal(heads.payload_left, 0);
        }
    }
}

static void refused(const struct message *message)
{
    struct heads heads = {.peer = PEER};
    assert_non_null(take(&heads, message, MESSAGE_BYTES));
    heads = (struct heads){.peer = PEER};
    assert_non_null(take(&heads, message, 1));
}

static void heads_of_a_wrong_length_are_refused(void **state)
{
    (void)state;
    static const struct {
        uint8_t type;
        size_t size;
    } wrong[] = {{RAFT_REQUEST_VOTE, 1},
                 {RAFT_REQUEST_VOTE, 32},
                 {RAFT_REQUEST_VOTE, 48},
                 {RAFT_REQUEST_VOTE_RESULT, 16},
                 {RAFT_APPEND_ENTRIES_RESULT, 24},
                 {RAFT_TIMEOUT_NOW, 0},
                 {RAFT_APPEND_ENTRIES, 40},
                 {RAFT_APPEND_ENTRIES, 56},
                 {RAFT_INSTALL_SNAPSHOT, 56},
                 {RAFT_INSTALL_SNAPSHOT, 61},
                 {RAFT_INSTALL_SNAPSHOT, 4160},
                 {0, 24},
                 {7, 24},
                 {255, 24}};
    for (size_t i = 0; i < ARRAY_COUNT(wrong); i++) {
        const struct message message = plain(wrong[i].type, wrong[i].size);
        refused(&message);
    }
    struct message huge = plain(RAFT_APPEND_ENTRIES, 0);
    put_u64(huge.bytes + 8, UINT64_MAX - 15); /* 48 less is a multiple of 16 */
    refused(&huge);
    put_u64(huge.bytes + 8, 48 + 16 * (RAFT_INFLIGHT_ENTRIES_MAX + 1));
    refused(&huge);
}

static void entries_that_do_not_add_up_are_refused(void **state)
{
    (void)state;
    struct message message = append(2, 8);
    put_u64(message.bytes + HEAD_PREAMBLE_BYTES + 32, 3);
    refused(&message);
    put_u64(message.bytes + HEAD_PREAMBLE_BYTES + 32, 2 + (1ULL << 32)); /* raft reads 32 bits */
    refused(&message);
    static const uint32_t sizes[] = {0, 4, 9, ENTRY_BYTES_MAX + 8, UINT32_MAX - 7};
    for (size_t i = 0; i < ARRAY_COUNT(sizes); i++) {
        message = append(2, 8);
        put_u32(message.bytes + HEAD_PREAMBLE_BYTES + 40 + 16 + 12, sizes[i]);
        refused(&message);
    }
    message = append(2, 8);
    message.bytes[HEAD_PREAMBLE_BYTES + 40 + 8] = 4; /* no such type */
    refused(&message);
}

static void nobody_stands_for_another_node(void **state)
{
    (void)state;
    struct message message = vote(PEER + 1);
    refused(&message);
    message = vote(PEER + (1ULL << 32));
    refused(&message);
}

static void snapshots_that_do_not_add_up_are_refused(void **state)
{
    (void)state;
    struct message message = install(0);
    refused(&message);
    message = install(4097);
    refused(&message);
    uint8_t *configuration = message.bytes + HEAD_PREAMBLE_BYTES + 40;
    message = install(96);
    put_u64(configuration - 8, 40);
    refused(&message);
    message = install(96);
    configuration[0] = 2; /* its format */
    refused(&message);
    static const uint64_t counts[] = {0, 4, NODES_MAX + 1, UINT64_MAX};
    for (size_t i = 0; i < ARRAY_COUNT(counts); i++) {
        message = install(96);
        put_u64(configuration + 1, counts[i]);
        refused(&message);
    }
    message = install(96);
    memset(configuration + 9, 'x', 39); /* an address without an end */
    refused(&message);
    for (uint64_t id = 0; id <= 2; id += 2) { /* none, and that of the second member */
        message = install(96);
        put_u64(configuration + 9, id);
        refused(&message);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(real_messages_pass_in_pieces_of_any_size),
        cmocka_unit_test(heads_of_a_wrong_length_are_refused),
        cmocka_unit_test(entries_that_do_not_add_up_are_refused),
        cmocka_unit_test(nobody_stands_for_another_node),
        cmocka_unit_test(snapshots_that_do_not_add_up_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
