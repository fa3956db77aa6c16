/*
 * The peer links: for each peer one outgoing connection to send on, and the newest accepted one to
 * receive from. Frames: u32 length, then that many bytes. Outgoing links reconnect for ever, also
 * where a connection is open and what is sent does not arrive (consensus/transport/receipt.h).
 *
 * A link is up while there is one to send on. Where the other breaks or is replaced, answers may be
 * lost: then it is told as down, and up again.
 */
#ifndef CONSENSUS_LINK_H
#define CONSENSUS_LINK_H

#include "consensus/transport/dial.h"
#include "consensus/transport/link_check.h"
#include "consensus/transport/receipt.h"

struct link;

struct link_receiver {
    struct link *link; /* NULL once a newer one took its place */
    struct endpoint *endpoint;
    struct stream *stream;
    struct buffer buffer; /* the beginning of a frame that is not complete */
    bool came;            /* something, since the last receipt */
};

struct link {
    struct links *links;
    const struct consensus_peer *peer;
    struct dial *dial;     /* an attempt under way */
    struct stream *stream; /* to send on; NULL while down */
    struct link_receiver *receiver;
    struct receipt receipt;
    struct link_check check;
    uint64_t opened_ms; /* of the stream */
    bool up;            /* as the owner was told */
};

struct links {
    struct endpoint *endpoint;
    struct link links[NODES_MAX]; /* in the places of endpoint->peers; this node's own is unused */
    uv_timer_t watch;
    bool closing;
    bool (*on_message)(void *data, uint32_t peer, const uint8_t *bytes, size_t size);
    void (*on_link)(void *data, uint32_t peer, bool up);
    void *data;
    /* Both connections with the peer are closed, and a new one was rejected. May be NULL. */
    void (*on_gone)(struct links *links, uint32_t peer);
};

/* Starts to connect to every peer. */
void links_open(struct links *links, struct endpoint *endpoint,
                bool (*on_message)(void *data, uint32_t peer, const uint8_t *bytes, size_t size),
                void (*on_link)(void *data, uint32_t peer, bool up), void *data);
/* Closes those with keys that are revoked by now, and checks that the others would connect again.
 */
void links_revoke(struct links *links);
void links_close(struct links *links);

/* An accepted and checked link of a peer; takes the stream over. */
void links_accept(struct links *links, uint32_t peer, struct stream *stream);

/* As consensus_send. */
enum status MUST_CHECK links_send(struct links *links, uint32_t peer, const void *bytes,
                                  size_t size);
bool links_up(const struct links *links, uint32_t peer);

#endif
