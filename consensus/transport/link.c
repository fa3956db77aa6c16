/*
 * Keeps a way for the node's own messages to each peer: dials again for ever, and of two accepted
 * connections of a peer takes the newer one. Says when what was asked may be lost.
 */
#include "consensus/transport/link.h"

#include "base/check.h"
#include "base/system/log.h"

#include <stdio.h>
#include <stdlib.h>

enum { FRAME_HEAD_BYTES = 4, RECEIVER_KEEP_BYTES = 1024 * 1024, LINK_WHY_BYTES = 256 };

/* --- sending ------------------------------------------------------------------------------------
 */

static void link_dial(struct link *link, uint32_t delay_ms);

static void link_tell(struct link *link, bool up, const char *why)
{
    log_info("peer", "link to node %u is %s%s", link->peer->id, up ? "up" : "down: ", why);
    link->up = up;
    link->links->on_link(link->links->data, link->peer->id, up);
}

/*
 * One of the two connections broke or was replaced. What this node has asked may be lost on the
 * one, the answer on the other: the owner is told in both cases, also where it can go on at once.
 */
static void link_lost(struct link *link, const char *why)
{
    if (!link->up || link->links->closing) {
        return;
    }
    link_tell(link, false, why);
    if (link->stream != NULL && !stream_closing(link->stream)) {
        link_tell(link, true, "");
    }
}

static void link_stream_data(struct stream *stream, void *data, const uint8_t *bytes, size_t size)
{
    struct link *link = data;
    if (!receipt_take(&link->receipt, bytes, size)) {
        log_warn("peer", "node %u sent data on a link that it may only read", link->peer->id);
        stream_close(stream, STATUS_PROTOCOL, 0);
    }
}

static void link_stream_closed(struct stream *stream, void *data, enum status status)
{
    struct link *link = data;
    struct links *links = link->links;
    assert(link->stream == stream);
    /* What this side closed for a reason of its own has a status, and no error of the stream. */
    const bool broke = status == STATUS_NETWORK || status == STATUS_TLS || status == STATUS_CLOSED;
    const bool has_detail = broke && strcmp(stream_error(stream), status_text(status)) != 0;
    char why[LINK_WHY_BYTES];
    (void)snprintf(why, sizeof why, "%s%s%s", status_text(status), has_detail ? ": " : "",
                   has_detail ? stream_error(stream) : "");
    if (endpoint_revokes(links->endpoint, stream)) {
        (void)snprintf(why, sizeof why, "%s", refusal_text(REFUSAL_REVOKED));
    }
    link->stream = NULL;
    link_check_cancel(&link->check, 0);
    if (!links->closing) {
        /* The next attempt tells a dead peer from a reset connection, so it begins at once. */
        const bool lasted = uv_now(links->endpoint->loop) - link->opened_ms >= PEER_RETRY_MS;
        link_dial(link, lasted ? 0 : PEER_RETRY_MS);
        link_lost(link, why);
    }
    endpoint_release(links->endpoint);
}

static void link_dialed(void *data, struct stream *stream, enum status status)
{
    struct link *link = data;
    struct links *links = link->links;
    assert(!links->closing);
    assert(link->stream == NULL);
    link->dial = NULL;
    if (status != STATUS_OK) {
        bool refused =
            status == STATUS_FOREIGN || status == STATUS_TLS || status == STATUS_PROTOCOL;
        link_dial(link, refused ? PEER_CONNECT_MS : PEER_RETRY_MS);
        /* A proxy in front of a dead peer accepts and closes. A slow peer times out. */
        if ((status == STATUS_NETWORK || status == STATUS_CLOSED) && link->receiver == NULL &&
            links->on_gone != NULL) {
            links->on_gone(links, link->peer->id);
        }
        return;
    }
    if (links->endpoint->metrics != NULL) {
        metric_add(links->endpoint->metrics, METRIC_PEER_CONNECTS, 1);
    }
    const struct stream_callbacks callbacks = {
        .on_open = endpoint_ignore_open,
        .on_data = link_stream_data,
        .on_close = link_stream_closed,
    };
    stream_set_callbacks(stream, &callbacks, link);
    endpoint_hold(links->endpoint);
    link->stream = stream;
    link->opened_ms = uv_now(links->endpoint->loop);
    link->receipt = (struct receipt){0};
    link->check =
        (struct link_check){.endpoint = links->endpoint, .due_ms = link->opened_ms + PEER_CHECK_MS};
    link_tell(link, true, "");
}

static void link_dial(struct link *link, uint32_t delay_ms)
{
    assert(link->dial == NULL);
    if (dial_open(&link->dial, link->links->endpoint, link->peer, CONNECTION_LINK, link->peer->id,
                  delay_ms, link_dialed, link) != STATUS_OK) {
        link->dial = NULL; /* the watch tries again */
    }
}

static void link_watch(struct link *link)
{
    if (link->stream == NULL) {
        if (link->dial == NULL) {
            link_dial(link, 0);
        }
        return;
    }
    link_check_watch(&link->check, link->peer);
    if (receipt_is_missing(&link->receipt) && !stream_closing(link->stream)) {
        log_warn("peer", "data sent to node %u does not arrive: reconnecting the link",
                 link->peer->id);
        stream_close(link->stream, STATUS_TIMEOUT, 0);
    }
}

static void receiver_watch(struct link_receiver *receiver)
{
    const enum status status = receipt_give(receiver->stream, &receiver->came);
    if (status != STATUS_OK) {
        stream_close(receiver->stream, status, 0);
    }
}

/* Begins to connect to each peer that has no link yet. */
static void links_meet(struct links *links)
{
    const struct endpoint *endpoint = links->endpoint;
    for (uint32_t i = 0; i < endpoint->peers_count && !links->closing; i++) {
        struct link *link = &links->links[i];
        if (link->links == NULL &&
            endpoint->peers[i].id != consensus_number(endpoint->identity.raft_id)) {
            link->links = links;
            link->peer = &endpoint->peers[i];
            link_dial(link, 0);
        }
    }
}

static void links_on_watch(uv_timer_t *watch)
{
    struct links *links = watch->data;
    links_meet(links);
    for (uint32_t i = 0; i < links->endpoint->peers_count && !links->closing; i++) {
        struct link *link = &links->links[i];
        if (link->links != NULL) {
            link_watch(link);
        }
        if (link->receiver != NULL) {
            receiver_watch(link->receiver);
        }
    }
}

static struct link *links_find(const struct links *links, uint32_t peer)
{
    const struct consensus_peer *found = endpoint_peer(links->endpoint, peer);
    if (found == NULL || peer == consensus_number(links->endpoint->identity.raft_id)) {
        return NULL;
    }
    uint32_t place = endpoint_peer_place(links->endpoint, peer);
    /* The link is the owner's, whatever the way to it. */
    struct link *link = ((struct link *)(uintptr_t)links->links) + place;
    return link->links == NULL ? NULL : link;
}

enum status links_send(struct links *links, uint32_t peer, const void *bytes, size_t size)
{
    assert(bytes != NULL && size >= 1);
    assert(size <= LINK_FRAME_BYTES_MAX);
    struct link *link = links_find(links, peer);
    if (link == NULL || link->stream == NULL || stream_closing(link->stream)) {
        return STATUS_NETWORK;
    }
    if (stream_write_bytes(link->stream) + FRAME_HEAD_BYTES + size > PEER_WRITE_BYTES_MAX) {
        return STATUS_FULL;
    }
    uint8_t head[FRAME_HEAD_BYTES];
    put_u32(head, (uint32_t)size);
    enum status status = stream_write(link->stream, head, sizeof head);
    if (status == STATUS_OK) {
        status = stream_write(link->stream, bytes, size);
    }
    if (status != STATUS_OK) {
        /* Half a frame may be queued: what follows it could not be understood. */
        stream_close(link->stream, status, 0);
        return STATUS_NETWORK;
    }
    link->receipt.awaited = true;
    return STATUS_OK;
}

bool links_up(const struct links *links, uint32_t peer)
{
    const struct link *link = links_find(links, peer);
    return link != NULL && link->stream != NULL && !stream_closing(link->stream);
}

/* --- receiving ----------------------------------------------------------------------------------
 */

static void receiver_close(struct link_receiver *receiver, enum status reason)
{
    stream_close(receiver->stream, reason, 0);
}

/* Ends a receiver whose messages are no longer wanted. */
static void receiver_drop(struct link_receiver *receiver, const char *why)
{
    struct link *link = receiver->link;
    assert(link != NULL);
    link->receiver = NULL;
    receiver->link = NULL;
    receiver_close(receiver, STATUS_CLOSED);
    link_lost(link, why);
}

static void receiver_refuse(struct link_receiver *receiver, const char *reason)
{
    endpoint_refused(receiver->endpoint, "incoming", stream_peer_address(receiver->stream),
                     receiver->link->peer->id, reason);
    receiver_drop(receiver, reason); /* what it has already sent behind that is not read */
}

/* Hands out the complete frames in front; returns the bytes used, and closes on a damaged one. */
static size_t receiver_parse(struct link_receiver *receiver, const uint8_t *bytes, size_t size)
{
    size_t used = 0;
    while (receiver->link != NULL && size - used >= FRAME_HEAD_BYTES) {
        uint32_t frame_size = get_u32(bytes + used);
        struct link *link = receiver->link;
        if (frame_size == 0 || frame_size > LINK_FRAME_BYTES_MAX) {
            receiver_refuse(receiver, "a frame has an invalid length");
            return size;
        }
        if (size - used - FRAME_HEAD_BYTES < frame_size) {
            break;
        }
        struct links *links = link->links;
        const uint8_t *frame = bytes + used + FRAME_HEAD_BYTES;
        if (!links->on_message(links->data, link->peer->id, frame, frame_size)) {
            if (receiver->link != NULL) { /* else its owner closed it meanwhile */
                receiver_refuse(receiver, "a corrupt message");
            }
            return size;
        }
        used += FRAME_HEAD_BYTES + frame_size;
    }
    return used;
}

static void receiver_data(struct stream *stream, void *data, const uint8_t *bytes, size_t size)
{
    struct link_receiver *receiver = data;
    assert(receiver->stream == stream);
    if (receiver->link == NULL) {
        return;
    }
    receiver->came = true;
    struct buffer *buffer = &receiver->buffer;
    size_t used = 0;
    if (buffer->size == 0) {
        used = receiver_parse(receiver, bytes, size);
    }
    write_bytes(buffer, bytes + used, size - used);
    if (buffer->failed) {
        receiver_close(receiver, STATUS_NO_MEMORY);
        return;
    }
    if (used > 0 || buffer->size < FRAME_HEAD_BYTES ||
        buffer->size - FRAME_HEAD_BYTES < get_u32(buffer->data)) {
        return;
    }
    used = receiver_parse(receiver, buffer->data, buffer->size);
    if (used == buffer->size && buffer->capacity > RECEIVER_KEEP_BYTES) {
        buffer_deinit(buffer); /* one great frame shall not hold memory for ever */
        buffer_init(buffer, LINK_FRAME_BYTES_MAX + FRAME_HEAD_BYTES + 2 * STREAM_READ_BYTES);
        return;
    }
    buffer_consume(buffer, used);
}

static void receiver_closed(struct stream *stream, void *data, enum status status)
{
    struct link_receiver *receiver = data;
    assert(receiver->stream == stream);
    if (receiver->link != NULL) {
        receiver->link->receiver = NULL;
        link_lost(receiver->link, status_text(status));
    }
    struct endpoint *endpoint = receiver->endpoint;
    buffer_deinit(&receiver->buffer);
    free(receiver);
    endpoint_release(endpoint);
}

void links_accept(struct links *links, uint32_t peer, struct stream *stream)
{
    links_meet(links);
    struct link *link = links_find(links, peer);
    assert(link != NULL);
    struct link_receiver *receiver = calloc(1, sizeof *receiver);
    if (receiver == NULL) {
        endpoint_abandon(links->endpoint, stream);
        return;
    }
    receiver->endpoint = links->endpoint;
    receiver->stream = stream;
    buffer_init(&receiver->buffer, LINK_FRAME_BYTES_MAX + FRAME_HEAD_BYTES + 2 * STREAM_READ_BYTES);
    const struct stream_callbacks callbacks = {
        .on_open = endpoint_ignore_open,
        .on_data = receiver_data,
        .on_close = receiver_closed,
    };
    stream_set_callbacks(stream, &callbacks, receiver);
    endpoint_hold(links->endpoint);
    if (links->closing) {
        receiver_close(receiver, STATUS_CLOSED);
        return;
    }
    if (link->receiver != NULL) {
        receiver_drop(link->receiver, "the peer reconnected"); /* the old one hangs */
    }
    receiver->link = link;
    link->receiver = receiver;
    if (link->dial != NULL) {
        dial_hurry(link->dial);
    }
}

/* --- life ---------------------------------------------------------------------------------------
 */

void links_open(struct links *links, struct endpoint *endpoint,
                bool (*on_message)(void *data, uint32_t peer, const uint8_t *bytes, size_t size),
                void (*on_link)(void *data, uint32_t peer, bool up), void *data)
{
    assert(on_message != NULL);
    assert(on_link != NULL);
    *links = (struct links){
        .endpoint = endpoint,
        .on_message = on_message,
        .on_link = on_link,
        .data = data,
    };
    int error = uv_timer_init(endpoint->loop, &links->watch);
    assert(error == 0);
    links->watch.data = links;
    endpoint_hold(endpoint);
    error = uv_timer_start(&links->watch, links_on_watch, PEER_WATCH_MS, PEER_WATCH_MS);
    assert(error == 0);
    links_meet(links);
}

void links_revoke(struct links *links)
{
    for (uint32_t i = 0; i < links->endpoint->peers_count; i++) {
        struct link *link = &links->links[i];
        /* The outgoing stream first, or the link would be reported as up again in between. */
        if (endpoint_revokes(links->endpoint, link->stream)) {
            stream_close(link->stream, STATUS_TLS, 0);
        }
        if (link->receiver != NULL && endpoint_revokes(links->endpoint, link->receiver->stream)) {
            receiver_drop(link->receiver, refusal_text(REFUSAL_REVOKED));
        }
        if (link->stream != NULL && !stream_closing(link->stream)) {
            link_check_cancel(&link->check, 0);
            link_check_watch(&link->check, link->peer);
        }
    }
}

static void links_watch_closed(uv_handle_t *handle)
{
    struct links *links = handle->data;
    endpoint_release(links->endpoint);
}

void links_close(struct links *links)
{
    assert(!links->closing);
    links->closing = true;
    uv_close((uv_handle_t *)&links->watch, links_watch_closed);
    for (uint32_t i = 0; i < links->endpoint->peers_count; i++) {
        struct link *link = &links->links[i];
        if (link->links == NULL) {
            continue;
        }
        link_check_cancel(&link->check, 0);
        if (link->dial != NULL) {
            dial_cancel(link->dial);
            link->dial = NULL;
        }
        if (link->stream != NULL) {
            stream_close(link->stream, STATUS_CLOSED, 0);
        }
        if (link->receiver != NULL) {
            receiver_drop(link->receiver, "");
        }
    }
}
