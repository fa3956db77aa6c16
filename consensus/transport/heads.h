/*
 * Looks at the heads of raft's messages as they come from a peer, before raft's decoder does: that
 * one takes the lengths in them for granted, reads past the end of short heads and asks for as much
 * memory as they say.
 *
 *     u8 type | u8 zero | u8 version | u8 zero | u32 zero | u64 size of the head | head | payload
 */
#ifndef CONSENSUS_HEADS_H
#define CONSENSUS_HEADS_H

#include "base/limits.h"

#include <stddef.h>
#include <stdint.h>

enum {
    HEAD_PREAMBLE_BYTES = 16,
    HEAD_BYTES_MAX = HEAD_PREAMBLE_BYTES + 56 + RAFT_CONFIGURATION_BYTES_MAX
};

/* Where a stream of messages is. A zeroed one with its peer is at the beginning. */
struct heads {
    uint64_t peer; /* raft id of the sender, whose certificate names the node */
    size_t size;   /* bytes of the head that have come */
    size_t wanted; /* bytes of the whole head; 0: its preamble is not complete */
    uint64_t payload_left;
    uint8_t bytes[HEAD_BYTES_MAX];
};

/*
 * Takes the next bytes of the stream. NULL: raft may have them. Else why they must never reach it;
 * the stream is of no use then. raft decodes a head only when its last byte has come, so that it
 * may have the bytes of a piece as soon as the whole piece was taken here.
 */
const char *heads_take(struct heads *heads, const uint8_t *bytes, size_t size);

#endif
