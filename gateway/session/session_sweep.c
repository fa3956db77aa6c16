/*
 * What time does to a session: pings, stalled readers, timeouts. Looked at for all sessions of a
 * worker by one timer, since a timer for each of ten thousand idle clients would cost more than
 * they do.
 */
#include "gateway/session/session.h"

#include "base/check.h"
#include "base/mutant.h"

static bool session_stalled(struct session *session)
{
    const uint64_t now_ms = session->worker->now_ms;
    const size_t queued = stream_write_bytes(session->stream);
    const int64_t taken = (int64_t)session->written_bytes - (int64_t)queued;
    if (queued == 0 || taken > session->taken_bytes) {
        session->progress_ms = now_ms;
    }
    session->taken_bytes = taken; /* TLS adds to what is queued, so that it can also fall */
    return now_ms - session->progress_ms >= session->worker->times->stall_ms;
}

/* True: it is a guest whose time is over, and ends. */
static bool guest_sweep(struct session *session)
{
    const struct gateway_worker *worker = session->worker;
    if (!session_is_guest(session) ||
        worker->now_ms - session->guest_ms <
            worker->times->login_ms + (MUTANT("login-awaited-longer") ? 1000U : 0U)) {
        return false;
    }
    session_end(session, WEBSOCKET_POLICY,
                session->state == SESSION_HTTP ? "unauthenticated connections are not kept open"
                                               : "log in first: session.login");
    return true;
}

static void http_sweep(struct session *session)
{
    const struct session_times *times = session->worker->times;
    const uint64_t age_ms = session->worker->now_ms - session->message_ms;
    if (session->http_busy) {
        return; /* the node answers every call */
    }
    if (guest_sweep(session)) {
        return;
    }
    if (session->http_answered || http_idle(session->http)) {
        /* Empty lines before the first request buy no time. */
        if (session->served ? age_ms >= times->idle_ms
                            : session->worker->now_ms - session->state_ms >= times->open_ms) {
            session_finish(session);
        }
        return;
    }
    if (age_ms >= (http_in_body(session->http) ? times->body_ms : times->open_ms) +
                      (MUTANT("request-awaited-longer") ? 1000U : 0U)) {
        session_refuse(session, 408, "timed out reading the request\n");
    }
}

static void websocket_sweep(struct session *session)
{
    const struct session_times *times = session->worker->times;
    const uint64_t now_ms = session->worker->now_ms;
    session_guest(session);
    if (guest_sweep(session)) {
        return;
    }
    if (session->paused) {
        return; /* its bytes wait for us */
    }
    if (now_ms - session->received_ms >= times->dead_ms) {
        session_end(session, WEBSOCKET_POLICY, "no pong received");
        return;
    }
    if (now_ms - session->received_ms >= times->ping_ms &&
        now_ms - session->pinged_ms >= times->ping_ms) {
        session->pinged_ms = now_ms;
        websocket_write_ping(session->websocket, &session->output);
        session_dirty(session);
    }
}

void session_sweep(struct session *session)
{
    const struct session_times *times = session->worker->times;
    const uint64_t age_ms = session->worker->now_ms - session->state_ms;
    switch (session->state) {
    case SESSION_OPENING:
        if (age_ms >= times->open_ms) {
            session_cut(session, STATUS_TIMEOUT);
        }
        return;
    case SESSION_CLOSING:
        if (age_ms >= times->close_ms) {
            session_cut(session, STATUS_TIMEOUT);
        }
        return;
    case SESSION_STREAMING:
        if (session_stalled(session)) {
            session_cut(session, STATUS_TIMEOUT);
        }
        return;
    case SESSION_HTTP:
    case SESSION_WEBSOCKET:
        break;
    case SESSION_CLOSED:
    case SESSION_STATE_COUNT:
        return;
    }
    if (session_stalled(session)) {
        session_end(session, WEBSOCKET_POLICY, "the client is not reading responses");
    } else if (session->state == SESSION_HTTP) {
        http_sweep(session);
    } else {
        websocket_sweep(session);
    }
}

void session_sweep_unsent(struct gateway_worker *worker)
{
    const uint64_t patience_ms = worker->times->sweep_ms + worker->times->sweep_ms / 2;
    const uint64_t swept_ms = worker->swept_ms;
    uint64_t unsent = 0;
    worker->swept_ms = worker->now_ms;
    LIST_FOREACH(node, &worker->sessions)
    {
        unsent += responses_count(CONTAINER_OF(node, struct session, node));
    }
    atomic_store(&worker->held_bytes, (uint64_t)worker->input_units * RESPONSE_UNIT_BYTES + unsent);
    LIST_FOREACH(node, &worker->sessions)
    {
        struct session *session = CONTAINER_OF(node, struct session, node);
        /* Who held nothing at the last sweep has had no whole period to read, however late this
         * one comes. */
        if (worker->now_ms - session->progress_ms > patience_ms &&
            session->progress_ms < swept_ms && responses_count(session) > 0 &&
            responses_excessive(session)) {
            responses_drop(session);
        }
    }
}
