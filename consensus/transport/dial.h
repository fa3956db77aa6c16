/*
 * An outgoing peer connection until it may be used: TCP, TLS, handshake, all within
 * PEER_CONNECT_MS.
 */
#ifndef CONSENSUS_DIAL_H
#define CONSENSUS_DIAL_H

#include "consensus/transport/endpoint.h"

struct dial;

/*
 * The end of a dial, exactly once, always from the loop. STATUS_OK: the stream is handed over and
 * the callee sets its callbacks before it returns. Else stream is NULL. The dial is gone
 * afterwards.
 */
typedef void (*dial_done)(void *data, struct stream *stream, enum status status);

/*
 * Starts after delay_ms. The peer must outlive the dial. `to` is its number, or for raft its raft
 * id: where the peer has said that it is in another life, the dial fails without a connection.
 * STATUS_NO_MEMORY.
 */
enum status MUST_CHECK dial_open(struct dial **dial, struct endpoint *endpoint,
                                 const struct consensus_peer *peer, enum connection_kind kind,
                                 uint64_t to, uint32_t delay_ms, dial_done done, void *data);

/*
 * The peer has just connected to this node, so it can be reached: one that waits begins now, and
 * one whose packets were lost need not wait for the kernel to send them again.
 */
void dial_hurry(struct dial *dial);

/* Ends it; done is not called. */
void dial_cancel(struct dial *dial);

#endif
