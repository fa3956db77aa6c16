/*
 * Decides when an outgoing connection to a peer may be used: whoever asked gets it after TLS and
 * handshake, or a reason, once.
 */
#include "consensus/transport/dial.h"

#include "base/check.h"
#include "base/system/log.h"

#include <stdlib.h>
#include <string.h>

enum { DIAL_STALE_MS = 500 }; /* a packet of one that is older was lost, mostly */

struct dial {
    struct endpoint *endpoint;
    const struct consensus_peer *peer;
    enum connection_kind kind;
    uint64_t to;
    dial_done done;
    void *data;
    struct stream *stream; /* NULL before it is begun, and when handed over or gone */
    uv_timer_t timer;      /* first the delay and the wait for an address, then the time limit */
    uint32_t waited_ms;    /* for an address */
    uint64_t connect_ms;   /* when the present address was tried */
    uint32_t tried;        /* addresses */
    bool begun;
    bool greeted;  /* TLS is up at the present address, and the handshake frame is sent */
    bool finished; /* done has been called, or never will be */
    bool timer_closed;
    size_t answer_size;
    uint8_t answer[HANDSHAKE_BYTES];
};

static void dial_free_when_closed(struct dial *dial)
{
    if (!dial->finished || !dial->timer_closed || dial->stream != NULL) {
        return;
    }
    struct endpoint *endpoint = dial->endpoint;
    free(dial);
    endpoint_release(endpoint);
}

static void dial_timer_closed(uv_handle_t *handle)
{
    struct dial *dial = handle->data;
    dial->timer_closed = true;
    dial_free_when_closed(dial);
}

static struct name *dial_name(const struct dial *dial)
{
    return &dial->endpoint->names[endpoint_peer_place(dial->endpoint, dial->peer->id)];
}

static void dial_finish(struct dial *dial, enum status status)
{
    assert(!dial->finished);
    if (status != STATUS_OK && dial->begun) {
        name_failed(dial_name(dial));
    }
    dial->finished = true;
    uv_close((uv_handle_t *)&dial->timer, dial_timer_closed);
    struct stream *stream = dial->stream;
    if (status == STATUS_OK) {
        assert(stream != NULL);
        dial->stream = NULL;
        endpoint_let_go(stream);
        dial->done(dial->data, stream, STATUS_OK);
        return;
    }
    if (stream != NULL) {
        stream_close(stream, status, 0);
    }
    dial->done(dial->data, NULL, status);
}

static void dial_on_open(struct stream *stream, void *data)
{
    struct dial *dial = data;
    assert(dial->stream == stream);
    if (dial->finished) {
        return;
    }
    if (dial->kind == CONNECTION_TRIAL) {
        const bool is_peer = stream_peer_node(stream) == dial->peer->id;
        const enum status trusted =
            endpoint_revokes(dial->endpoint, stream) ? STATUS_TLS : STATUS_OK;
        dial_finish(dial, is_peer ? trusted : STATUS_FOREIGN);
        return;
    }
    dial->greeted = true;
    struct handshake hello = endpoint_handshake(dial->endpoint, dial->kind, dial->to);
    uint8_t frame[HANDSHAKE_BYTES];
    handshake_encode(&hello, frame);
    enum status status = stream_write(stream, frame, sizeof frame);
    if (status != STATUS_OK) {
        dial_finish(dial, status);
    }
}

/* Judges the full answer: OK, or the reason as a refusal text. */
static const char *dial_judge(struct dial *dial, char text[REFUSAL_TEXT_BYTES])
{
    struct handshake answer = {0};
    enum refusal refusal = endpoint_revokes(dial->endpoint, dial->stream)
                               ? REFUSAL_REVOKED
                               : handshake_decode(dial->answer, &answer);
    if (refusal != REFUSAL_NONE) {
        refusal_explain(refusal, &answer, text);
        return text;
    }
    const bool is_peer = consensus_number(answer.from) == dial->peer->id;
    if (is_peer) {
        refusal = endpoint_check(dial->endpoint, &answer, stream_peer_node(dial->stream));
    }
    if (answer.refusal != REFUSAL_NONE) {
        dial->endpoint->refused_by = answer.cluster_id;
        log_debug("peer", "node %u rejected this node", dial->peer->id);
        return refusal_text(answer.refusal);
    }
    if (!is_peer) {
        return "a different node is listening at this address";
    }
    return refusal == REFUSAL_NONE ? NULL : refusal_text(refusal);
}

static void dial_on_data(struct stream *stream, void *data, const uint8_t *bytes, size_t size)
{
    struct dial *dial = data;
    if (dial->finished) {
        return;
    }
    if (size > sizeof dial->answer - dial->answer_size) {
        /* The side that connects speaks first on every kind of connection. */
        endpoint_refused(dial->endpoint, "outgoing", stream_peer_address(stream), dial->peer->id,
                         refusal_text(REFUSAL_PROTOCOL));
        dial_finish(dial, STATUS_PROTOCOL);
        return;
    }
    memcpy(dial->answer + dial->answer_size, bytes, size);
    dial->answer_size += size;
    if (dial->answer_size < sizeof dial->answer) {
        return;
    }
    char text[REFUSAL_TEXT_BYTES];
    const char *reason = dial_judge(dial, text);
    if (reason != NULL) {
        if (!endpoint_asks(&dial->endpoint->identity.cluster_id)) {
            endpoint_refused(dial->endpoint, "outgoing", stream_peer_address(stream),
                             dial->peer->id, reason);
        }
        /* A node that repairs itself reports this cause in /readyz. */
        const bool is_earlier =
            dial->kind == CONNECTION_COPY && strcmp(reason, refusal_text(REFUSAL_EARLIER)) == 0;
        dial_finish(dial, is_earlier ? STATUS_DIVERGED : STATUS_FOREIGN);
        return;
    }
    dial_finish(dial, STATUS_OK);
}

static void dial_connect(struct dial *dial, const char *address);

static const char *dial_address(const struct dial *dial)
{
    return name_address(dial_name(dial), dial->peer->host, uv_now(dial->endpoint->loop));
}

static void dial_on_close(struct stream *stream, void *data, enum status status)
{
    struct dial *dial = data;
    assert(dial->stream == stream);
    if (!dial->finished) {
        if (status == STATUS_TLS) {
            endpoint_refused(dial->endpoint, "outgoing", stream_peer_address(stream),
                             dial->peer->id, stream_error(stream));
        } else {
            log_debug("peer", "connecting to node %u failed: %s", dial->peer->id,
                      stream_error(stream));
        }
    }
    dial->stream = NULL;
    if (!dial->finished && status != STATUS_TLS && dial->tried < dial_name(dial)->found.count) {
        name_failed(dial_name(dial));
        const char *address = dial_address(dial);
        if (address != NULL) {
            dial_connect(dial, address);
            return;
        }
    }
    if (!dial->finished) {
        dial_finish(dial, status == STATUS_OK ? STATUS_NETWORK : status);
    }
    dial_free_when_closed(dial);
}

static void dial_connect(struct dial *dial, const char *address)
{
    dial->tried++;
    dial->connect_ms = uv_now(dial->endpoint->loop);
    dial->answer_size = 0;
    dial->greeted = false;
    struct stream_options options = endpoint_stream_options(dial->endpoint, false);
    options.callbacks = (struct stream_callbacks){
        .on_open = dial_on_open,
        .on_data = dial_on_data,
        .on_close = dial_on_close,
    };
    options.data = dial;
    enum status status = stream_connect(&dial->stream, address, dial->peer->port, &options);
    if (status != STATUS_OK) {
        dial->stream = NULL;
        dial_finish(dial, status);
    }
}

/* A node that cluster.conf does not name has no address before it tells it. And raft goes on to ask
 * for a member whose node has begun another life. */
static bool dial_is_vain(const struct dial *dial)
{
    if (dial->peer->host[0] == '\0') {
        return true;
    }
    const uint64_t said =
        dial->endpoint->raft_ids[endpoint_peer_place(dial->endpoint, dial->peer->id)];
    return dial->kind == CONNECTION_RAFT && said != 0 && said != dial->to;
}

static void dial_on_timer(uv_timer_t *timer)
{
    struct dial *dial = timer->data;
    if (dial->finished) {
        return;
    }
    if (!dial->begun && dial_is_vain(dial)) {
        dial_finish(dial, STATUS_NOT_FOUND);
        return;
    }
    if (!dial->begun) {
        const char *address = dial_address(dial);
        dial->begun = address != NULL;
        dial->waited_ms += PEER_NAME_POLL_MS;
        if (dial->begun || dial->waited_ms < PEER_CONNECT_MS) {
            int error = uv_timer_start(timer, dial_on_timer,
                                       dial->begun ? PEER_CONNECT_MS : PEER_NAME_POLL_MS, 0);
            assert(error == 0); /* a timer that is not closing */
            if (dial->begun) {
                dial_connect(dial, address);
            }
            return;
        }
    }
    log_debug("peer", "connecting to node %u timed out", dial->peer->id);
    dial_finish(dial, STATUS_TIMEOUT);
}

enum status dial_open(struct dial **dial, struct endpoint *endpoint,
                      const struct consensus_peer *peer, enum connection_kind kind, uint64_t to,
                      uint32_t delay_ms, dial_done done, void *data)
{
    assert(peer != NULL);
    assert(done != NULL);
    assert(consensus_number(to) == peer->id);
    struct dial *made = calloc(1, sizeof *made);
    if (made == NULL) {
        return STATUS_NO_MEMORY;
    }
    made->endpoint = endpoint;
    made->peer = peer;
    made->kind = kind;
    made->to = to;
    made->done = done;
    made->data = data;
    int error = uv_timer_init(endpoint->loop, &made->timer);
    assert(error == 0); /* a timer that is not closing */
    made->timer.data = made;
    error = uv_timer_start(&made->timer, dial_on_timer, delay_ms, 0);
    assert(error == 0); /* a timer that is not closing */
    endpoint_hold(endpoint);
    *dial = made;
    return STATUS_OK;
}

void dial_hurry(struct dial *dial)
{
    if (dial->finished) {
        return;
    }
    if (!dial->begun) {
        int error = uv_timer_start(&dial->timer, dial_on_timer, 0, 0);
        assert(error == 0); /* a timer that is not closing */
        return;
    }
    const uint64_t age_ms = uv_now(dial->endpoint->loop) - dial->connect_ms;
    /* A greeting hurries the peer's dial. If that could end a dial that has greeted, two slow dials
     * would end each other for ever. */
    if (dial->stream != NULL && !dial->greeted &&
        age_ms >= DIAL_STALE_MS + 2 * dial->endpoint->trip_ms) {
        stream_close(dial->stream, STATUS_TIMEOUT, 0);
    }
}

void dial_cancel(struct dial *dial)
{
    assert(!dial->finished);
    dial->finished = true;
    uv_close((uv_handle_t *)&dial->timer, dial_timer_closed);
    if (dial->stream != NULL) {
        stream_close(dial->stream, STATUS_CLOSED, 0);
    }
}
