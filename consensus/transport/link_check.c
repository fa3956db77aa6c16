/* In TLS 1.3 the client finishes first, so the peer's rejection arrives on an open stream. */
#include "consensus/transport/link_check.h"

void link_check_cancel(struct link_check *check, uint64_t due_ms)
{
    struct stream *stream = check->stream;
    if (check->dial != NULL) {
        dial_cancel(check->dial);
    }
    check->dial = NULL;
    check->stream = NULL;
    check->due_ms = due_ms;
    if (stream != NULL) {
        stream_close(stream, STATUS_CLOSED, 0);
    }
}

static void trial_end(struct link_check *check, enum status status)
{
    check->failures = status == STATUS_OK ? 0 : check->failures + 1;
    if (status == STATUS_OK || status == STATUS_TLS) {
        check->result = status;
    } else if (check->failures >= PEER_CHECK_FAILURES) {
        check->result = STATUS_NETWORK;
    }
    const uint64_t retry_ms = check->result == STATUS_OK ? PEER_RETRY_MS : PEER_CONNECT_MS;
    link_check_cancel(check, uv_now(check->endpoint->loop) +
                                 (status == STATUS_OK ? PEER_CHECK_MS : retry_ms));
}

static void trial_on_data(struct stream *stream, void *data, const uint8_t *bytes, size_t size)
{
    (void)data;
    (void)bytes;
    (void)size;
    stream_close(stream, STATUS_PROTOCOL, 0);
}

static void trial_on_close(struct stream *stream, void *data, enum status status)
{
    struct link_check *check = data;
    if (check->stream == stream) {
        check->stream = NULL;
        trial_end(check, status == STATUS_TLS ? STATUS_TLS : STATUS_OK);
    }
    endpoint_release(check->endpoint);
}

static void trial_on_dialed(void *data, struct stream *stream, enum status status)
{
    static const struct stream_callbacks callbacks = {
        .on_open = endpoint_ignore_open, .on_data = trial_on_data, .on_close = trial_on_close};
    struct link_check *check = data;
    check->dial = NULL;
    if (status != STATUS_OK) {
        trial_end(check, status);
        return;
    }
    stream_set_callbacks(stream, &callbacks, check);
    endpoint_hold(check->endpoint);
    check->stream = stream;
    check->due_ms = uv_now(check->endpoint->loop) + PEER_VERDICT_MS;
}

void link_check_watch(struct link_check *check, const struct consensus_peer *peer)
{
    if (check->dial != NULL || uv_now(check->endpoint->loop) < check->due_ms) {
        return;
    }
    if (check->stream != NULL) {
        trial_end(check, STATUS_OK);
    } else if (dial_open(&check->dial, check->endpoint, peer, CONNECTION_TRIAL, peer->id, 0,
                         trial_on_dialed, check) != STATUS_OK) {
        check->dial = NULL; /* the next call tries again */
    }
}
