/*
 * A peer's stream of raft messages. The first byte says in which pieces it comes: what is taken,
 * and where it ends, does not depend on them, and no more memory is ever asked of raft than is
 * allowed.
 */
#include "base/check.h"
#include "consensus/transport/heads.h"

#include <raft.h>
#include <stdbool.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool take(struct heads *heads, const uint8_t *bytes, size_t size)
{
    struct reader input = reader_of(bytes, size);
    while (reader_left(&input) > 0) {
        struct raft_message message;
        if (heads_take(heads, &input, &message) != NULL) {
            return false;
        }
        message_drop(&message);
    }
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2) {
        return 0;
    }
    static struct heads whole;
    static struct heads pieces;
    memset(&whole, 0, sizeof whole);
    memset(&pieces, 0, sizeof pieces);
    whole.peer = pieces.peer = 2;
    const bool taken = take(&whole, data + 1, size - 1);
    const size_t piece = 1 + (size_t)data[0];
    bool taken_too = true;
    for (size_t at = 1; at < size && taken_too; at += piece) {
        const size_t left = size - at;
        taken_too = take(&pieces, data + at, left < piece ? left : piece);
    }
    assert(taken == taken_too);
    if (taken) {
        assert(whole.size == pieces.size && whole.wanted == pieces.wanted);
        assert(whole.payload_left == pieces.payload_left);
        assert(whole.payload_left <= (uint64_t)RAFT_INFLIGHT_ENTRIES_MAX * ENTRY_BYTES_MAX);
        assert(whole.wanted <= HEAD_BYTES_MAX);
    }
    heads_close(&whole);
    heads_close(&pieces);
    return 0;
}
