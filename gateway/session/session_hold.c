/*
 * Bounds what all sessions of a worker hold of unfinished messages. The client that holds most
 * gives way, and its oldest message goes first. Among clients that hold about the same, a quick one
 * is therefore never ended for those that begin large messages and do not finish them.
 */
#include "gateway/session/session.h"

#include "base/check.h"
#include "base/limits.h"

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
