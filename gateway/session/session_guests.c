/*
 * Connections that must log in first: WebSockets, since a browser can send no key with the
 * handshake, and those of HTTP whose last request had no good key, as that of a probe. They have to
 * be taken from anybody: for a short time, for short messages, and few of them. Also one whose key
 * was ended, or that was open when the cluster was closed, is one of them.
 */
#include "gateway/session/session.h"

#include "base/check.h"
#include "base/limits.h"
#include "gateway/session/login.h"

enum { SECOND_MS = 1000 };

bool session_is_guest(const struct session *session)
{
    return !list_empty(&session->guest);
}

void session_guest_end(struct session *session)
{
    if (session_is_guest(session)) {
        list_remove(&session->guest);
        assert(session->worker->guests_count > 0);
        session->worker->guests_count--;
    }
}

/* Where there are too many the oldest goes: who logs in at once is never the one. */
static void guests_bound(struct gateway_worker *worker)
{
    while (worker->guests_count > worker->sessions_max / GUESTS_PART + 1) {
        struct session *session = CONTAINER_OF(worker->guests.next, struct session, guest);
        session_guest_end(session);
        session_end(session, WEBSOCKET_POLICY, "too many unauthenticated connections");
    }
}

void session_guest(struct session *session)
{
    const bool is_guest = session_is_guest(session);
    assert(session->state == SESSION_HTTP || session->state == SESSION_WEBSOCKET);
    const bool admitted = login_refusal(session) == CODE_OK;
    if (session->state == SESSION_WEBSOCKET) {
        websocket_bound(session->websocket, admitted ? MESSAGE_BYTES_MAX : GUEST_MESSAGE_BYTES_MAX);
    }
    if (admitted != is_guest) {
        return;
    }
    if (is_guest) {
        session_guest_end(session);
        return;
    }
    session->guest_ms = session->worker->now_ms;
    list_push(&session->worker->guests, &session->guest);
    session->worker->guests_count++;
    guests_bound(session->worker);
}

void session_guest_yield(struct session *session)
{
    if (session_is_guest(session)) {
        turn_wait(session);
    }
}

/* So a probe that keeps its connection is not cut off in the middle of a request. */
bool session_guest_leaves(const struct session *session)
{
    const struct gateway_worker *worker = session->worker;
    return session_is_guest(session) &&
           worker->now_ms - session->guest_ms >= worker->times->login_ms / 2;
}

bool session_guest_discovers(struct session *session)
{
    struct gateway_worker *worker = session->worker;
    if (worker->now_ms - worker->discovers_ms >= SECOND_MS) {
        worker->discovers_ms = worker->now_ms;
        worker->discovers_count = 0;
    }
    if (worker->discovers_count == GUEST_DISCOVERS_PER_SECOND) {
        return false;
    }
    worker->discovers_count++;
    return true;
}
