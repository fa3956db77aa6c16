/*
 * Splits a peer's stream into Raft messages, and checks the lengths in each head before anything
 * is allocated or decoded.
 *
 *     u8 type | u8 zero | u8 version | u8 zero | u32 zero | u64 size of the head | head | payload
 */
#ifndef CONSENSUS_HEADS_H
#define CONSENSUS_HEADS_H

#include "base/limits.h"
#include "consensus/transport/decode.h"

enum {
    HEAD_PREAMBLE_BYTES = 16,
    HEAD_BYTES_MAX = HEAD_PREAMBLE_BYTES + 56 + RAFT_CONFIGURATION_BYTES_MAX
};

/* Where a stream of messages is. A zeroed one with its peer is at the beginning. */
struct heads {
    uint64_t peer;    /* raft id of the sender, whose certificate names the node */
    size_t size;      /* bytes of the head that have come */
    size_t wanted;    /* bytes of the whole head; 0: its preamble is not complete */
    uint8_t *payload; /* from raft_malloc, while it arrives */
    size_t payload_size, payload_left;
    uint8_t bytes[HEAD_BYTES_MAX];
};

/*
 * Takes bytes from `input` until it is empty or a message is complete. The caller then owns
 * `message`, whose type is otherwise 0. Returns NULL, or why the stream must be closed.
 */
const char *heads_take(struct heads *heads, struct reader *input, struct raft_message *message);

/* Frees a message that has arrived in part. */
void heads_close(struct heads *heads);

#endif
