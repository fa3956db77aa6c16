/*
 * Bounds what all sessions of a worker hold of unfinished messages. The client that holds most
 * gives way, and its oldest message goes first. Among clients that hold about the same, a quick one
 * is therefore never ended for those that begin large messages and do not finish them.
 */
#include "gateway/session/session.h"

#include "base/check.h"
#include "base/limits.h"

enum {
    REST_MS = 50,          /* less than the leader needs for a full queue of large requests */
    REST_CONNECTIONS = 16, /* each so many of a user's connections add as much again */
    REST_MS_MAX = 250,
    REST_UNITS = 64 /* of input: a smaller message is read during a rest too */
};

static void on_rest_end(uv_timer_t *timer)
{
    struct gateway_worker *worker = timer->data;
    worker_tick(worker);
    LIST_FOREACH(node, &worker->unfinished)
    {
        struct session *session = CONTAINER_OF(node, struct session, unfinished);
        if (session->paused) {
            session_dirty(session);
        }
    }
    worker_flush(worker);
}

void session_rest(struct session *session)
{
    struct gateway_worker *worker = session->worker;
    struct worker_party *party = session->delegate != NULL ? session->delegate : session->party;
    const uint32_t wanted_ms = REST_MS * (1 + party->sessions_count / REST_CONNECTIONS);
    const uint32_t rest_ms = wanted_ms < REST_MS_MAX ? wanted_ms : REST_MS_MAX;
    party->rests_until_ms = worker->now_ms + rest_ms;
    if (!uv_is_active((uv_handle_t *)&worker->rest)) {
        const int result = uv_timer_start(&worker->rest, on_rest_end, rest_ms, 0);
        assert(result == 0);
    }
}

/* Without the timer, nothing would wake a session that rests. */
bool session_rests(const struct session *session)
{
    const struct worker_party *party =
        session->delegate != NULL ? session->delegate : session->party;
    return session->member.held[HOLDING_INPUT] >= REST_UNITS &&
           session->worker->now_ms < party->rests_until_ms &&
           uv_is_active((const uv_handle_t *)&session->worker->rest);
}

/* A session that was shed counts as empty: what it has left goes with its connection. */
static void session_count(struct session *session)
{
    size_t held = session->input.capacity;
    held += session->http != NULL ? http_bytes(session->http) : 0;
    held += session->websocket != NULL ? websocket_bytes(session->websocket) : 0;
    const uint32_t units = session->shed ? 0 : (uint32_t)(held / RESPONSE_UNIT_BYTES);
    if (units == session->member.held[HOLDING_INPUT]) {
        return;
    }
    party_hold(session, HOLDING_INPUT, units);
    if (units == 0) {
        list_remove(&session->unfinished);
    } else if (list_empty(&session->unfinished)) {
        list_push(&session->worker->unfinished, &session->unfinished);
    }
}

/* Ends the session and gives its memory back now: closing may take a while. */
static void session_shed(struct session *session)
{
    party_report(session, SHORTAGE_INPUT);
    session->shed = true;
    if (session->state == SESSION_HTTP && session->requests_count > 0) {
        session_drop(session); /* a 503 would deny a payment that may still be executed */
    } else {
        session_end(session, WEBSOCKET_TRY_LATER, "too much request data is buffered; retry later");
    }
    if (session->state == SESSION_CLOSING) {
        websocket_forget(session->websocket);
    } else if (session->state == SESSION_HTTP) {
        http_next(session->http);
    }
    session_count(session);
    assert(list_empty(&session->unfinished));
}

/* A request without a valid key goes first, because each such connection is a small client. */
static struct session *session_to_shed(struct gateway_worker *worker)
{
    struct worker_party *largest = party_largest(worker, HOLDING_INPUT);
    const struct worker_party *delegate = party_largest_session(largest, HOLDING_INPUT)->delegate;
    struct session *oldest = NULL;
    LIST_FOREACH(node, &worker->unfinished)
    {
        struct session *session = CONTAINER_OF(node, struct session, unfinished);
        if (session->login.refusal != CODE_OK) {
            return session;
        }
        const bool is_minor =
            2 * session->party->held[HOLDING_INPUT] < largest->held[HOLDING_INPUT] ||
            (delegate != NULL && session->delegate != NULL &&
             2 * session->delegate->held[HOLDING_INPUT] < delegate->held[HOLDING_INPUT]);
        oldest = oldest == NULL && !is_minor ? session : oldest;
    }
    assert(oldest != NULL);
    return oldest;
}

void session_hold(struct session *session)
{
    struct gateway_worker *worker = session->worker;
    session_count(session);
    while ((uint64_t)worker->input_units * RESPONSE_UNIT_BYTES > worker->input_bytes_max) {
        session_shed(session_to_shed(worker));
    }
}
