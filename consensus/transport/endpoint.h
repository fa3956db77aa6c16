/*
 * What both sides of every peer connection need: who this node is, who the others are, the TLS
 * contexts, and the count of what is still open, so that the memory goes last.
 */
#ifndef CONSENSUS_ENDPOINT_H
#define CONSENSUS_ENDPOINT_H

#include "base/crypto/revoked.h"
#include "consensus/transport/handshake.h"
#include "consensus/transport/names.h"

struct raft_message;

struct endpoint {
    uv_loop_t *loop;
    struct tls_context *client_tls;
    struct tls_context *server_tls;
    struct revoked revoked;
    struct consensus_trust trust;
    uint32_t trip_ms; /* the longest round trip to a peer; 0: short or unknown */
    struct consensus_identity identity;
    struct consensus_standing standing;
    struct consensus_peer peers[NODES_MAX];
    struct name names[NODES_MAX]; /* of the peers, in their places */
    uint64_t raft_ids[NODES_MAX]; /* as each peer last said in a handshake; 0: it never did */
    struct digest refused_by;     /* cluster of who last refused this node; zero: nobody did */
    uint32_t peers_count;
    struct metrics *metrics; /* may be NULL */
    uint32_t references;     /* streams, timers and dials that still point here */
    /* Takes a message of a peer, and what the message owns. */
    void (*deliver)(struct endpoint *endpoint, struct raft_message *message);
    /* May this incarnation of an authenticated peer connect? NULL: any may. */
    enum refusal (*judge)(struct endpoint *endpoint, const struct handshake *other);
    void (*on_idle)(void *data);
    void *idle_data;
    uint64_t refusal_logged_ms;
    uint32_t refusals_unlogged;
};

/* STATUS_TLS with a sentence in error; nothing is open then. */
enum status MUST_CHECK endpoint_open(struct endpoint *endpoint,
                                     const struct consensus_options *options, char *error,
                                     size_t error_size);
/*
 * Reads the files again that the options name, and takes the peers' addresses from there: for
 * connections from now on. STATUS_TLS with a sentence in error; nothing has changed then.
 */
enum status MUST_CHECK endpoint_renew(struct endpoint *endpoint,
                                      const struct consensus_options *options, char *error,
                                      size_t error_size);
/* Has the other side shown a key that is revoked? NULL has not. */
bool endpoint_revokes(const struct endpoint *endpoint, const struct stream *stream);
/* A peer is reached there from now on. */
void endpoint_move(struct endpoint *endpoint, const struct consensus_peer *peer);
/* Only without references. */
void endpoint_close(struct endpoint *endpoint);

void endpoint_hold(struct endpoint *endpoint);
/* Calls on_idle (once) when nothing is held any more. */
void endpoint_release(struct endpoint *endpoint);
/* Calls on_idle as soon as nothing is held: at once, or in a later endpoint_release. */
void endpoint_when_idle(struct endpoint *endpoint, void (*on_idle)(void *data), void *data);

/* NULL for a number that no known node has. */
const struct consensus_peer *endpoint_peer(const struct endpoint *endpoint, uint32_t id);
/* The same for one that may be new: it gets a place, still without an address. NULL: there is no
 * more room. */
const struct consensus_peer *endpoint_meet(struct endpoint *endpoint, uint32_t id);
/* Its place in peers[]. */
uint32_t endpoint_peer_place(const struct endpoint *endpoint, uint32_t id);

/* The raft id of its present life, as far as it has said so. */
uint64_t endpoint_raft_id(const struct endpoint *endpoint, uint32_t id);

/* This node's side of a handshake. */
struct handshake endpoint_handshake(const struct endpoint *endpoint, enum connection_kind kind,
                                    uint64_t to);
/* Is the other side who it must be? certificate_node comes from its verified certificate. Then its
 * raft id is noted, unless its handshake is a refusal. */
enum refusal endpoint_check(struct endpoint *endpoint, const struct handshake *other,
                            uint32_t certificate_node);

/* Does it only ask for the cluster's id (consensus_ask_cluster)? */
bool endpoint_asks(const struct digest *cluster_id);

/* Counts and logs a refused connection; lines are limited to one each PEER_REFUSAL_LOG_MS. */
void endpoint_refused(struct endpoint *endpoint, const char *direction, const char *address,
                      uint32_t peer, const char *reason);

/* Options of every peer stream, still without callbacks. */
struct stream_options endpoint_stream_options(const struct endpoint *endpoint, bool server);

/* For streams whose opening nobody waits for. */
void endpoint_ignore_open(struct stream *stream, void *data);

/* Before a stream is handed over: its taker may close it at once, and nobody is told. */
void endpoint_let_go(struct stream *stream);

/* Closes an opened stream for which its taker has no memory. */
void endpoint_abandon(struct endpoint *endpoint, struct stream *stream);

#endif
