/*
 * One direction of Raft's traffic with one peer.
 *
 * libraft writes to the uv_stream_t that it is given, so an outgoing pump moves the bytes from a
 * socket pair to the TLS stream. It does not read the pair while the stream is full, and closes a
 * stream whose bytes do not arrive for PEER_STALL_MS. When either side ends, the other is closed at
 * once: libraft notices a dead stream only by a failed write.
 *
 * An incoming pump decodes the messages and gives them to endpoint.deliver. An invalid message
 * closes the stream and counts as a refused connection.
 */
#ifndef CONSENSUS_PUMP_H
#define CONSENSUS_PUMP_H

#include "base/list.h"
#include "consensus/transport/endpoint.h"

enum pump_direction { PUMP_OUTGOING, PUMP_INCOMING };

struct pump;

/*
 * Takes the opened stream over (also on failure, which closes it). *raft_end, of an outgoing pump:
 * a uv_pipe_t from raft_malloc, to be uv_close()d and raft_free()d by raft. The pump enters the
 * list `pumps` and leaves it when it is gone. STATUS_NO_MEMORY, STATUS_LIMIT (no descriptors).
 */
enum status MUST_CHECK pump_open(struct list *pumps, struct endpoint *endpoint,
                                 struct stream *stream, enum pump_direction direction,
                                 uint64_t peer, uv_stream_t **raft_end);

/* Cuts both sides; the memory goes later. Harmless when closing already. */
void pump_close(struct pump *pump, enum status reason);

/*
 * raft has written to an outgoing pump. pump_pull then moves that on, where libuv would only find
 * it in the loop's next round. From the loop, outside of raft's calls, before its prepare handles.
 */
void pump_wrote(struct pump *pump);
void pump_pull(struct pump *pump);

/* While paused, an incoming pump reads nothing from the wire. */
void pump_pause(struct pump *pump, bool pause);

/* The pump of a node of the list. */
struct pump *pump_of(struct list *node);
const struct stream *pump_stream(const struct pump *pump); /* NULL once it is gone */
uint64_t pump_peer(const struct pump *pump);               /* its raft id */
/* Bytes that wait for the wire; 0 once the pump is closing. */
size_t pump_backlog(const struct pump *pump);
enum pump_direction pump_direction(const struct pump *pump);

#endif
