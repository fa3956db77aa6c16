/*
 * Does what a node writes to a connection reach the other node? TCP only says that the next machine
 * took it: a proxy or a firewall may keep a connection open and pass nothing on, for ever. So who
 * receives says so, with one byte each PEER_WATCH_MS while something comes. Who has written, and
 * hears nothing for PEER_STALL_MS, ends the connection and makes another one.
 *
 * Links and raft's streams have one direction each; receipts are all that comes back.
 */
#ifndef CONSENSUS_RECEIPT_H
#define CONSENSUS_RECEIPT_H

#include "base/net/stream.h"

enum { RECEIPT_BYTE = 6 };

/* The writing side of a connection; the other one only knows whether something came. */
struct receipt {
    bool awaited; /* something was written since the last one */
    uint32_t silent_ms;
};

/* What came back; false: it is no receipt. */
bool receipt_take(struct receipt *receipt, const uint8_t *bytes, size_t size);
/* Each PEER_WATCH_MS; true: what was written does not arrive. */
bool receipt_is_missing(struct receipt *receipt);

/* The receiving side, each PEER_WATCH_MS: *came is false afterwards. As stream_write. */
enum status MUST_CHECK receipt_give(struct stream *stream, bool *came);

#endif
