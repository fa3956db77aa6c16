/*
 * Who goes when all places for connections are taken: who holds one and asks nothing. Else idle
 * clients, of which one program can open thousands, would keep out those that want to pay. First
 * goes who never asked for anything, the oldest of them; then who has not for the longest time;
 * then the oldest who needs a key and has shown none, however new he is.
 */
#include "base/check.h"
#include "gateway/session/login.h"
#include "gateway/session/session.h"

static const char REASON[] = "the connection limit is reached, and this connection was idle";

void session_asks(struct session *session)
{
    if (session_is_guest(session)) {
        return;
    }
    list_remove(&session->crowd);
    list_push(&session->worker->askers, &session->crowd);
    session->asked_ms = session->worker->now_ms;
}

/* Its descriptor is free at once, also where it waits for the other side's end. */
static void session_drop(struct session *session)
{
    session_cut(session, STATUS_FULL);
    stream_close(session->stream, STATUS_FULL, 0);
}

/*
 * Those above all places are heard, too, so that who only asks how the node is gets an answer.
 * Where there are as many of them as may be, the oldest has been heard for longest. Else one client
 * that opens each connection anew would silence all others. What has come and was not read yet is
 * read in this turn of the loop: such a one stays.
 */
bool session_make_way(struct gateway_worker *worker)
{
    LIST_FOREACH(node, &worker->refused)
    {
        struct session *session = CONTAINER_OF(node, struct session, crowd);
        if (session->http_busy || session->output.size > 0 ||
            stream_write_bytes(session->stream) > 0) {
            continue;
        }
        if (stream_has_input(session->stream)) {
            return false;
        }
        list_remove(&session->crowd);
        session_drop(session);
        return true;
    }
    return false;
}

static struct session *longest(const struct list *sessions, uint64_t before_ms)
{
    LIST_FOREACH(node, sessions)
    {
        struct session *session = CONTAINER_OF(node, struct session, crowd);
        if (session->asked_ms > before_ms) {
            break; /* and so are those behind it */
        }
        if (session->requests_count == 0 && !session->http_busy) {
            return session;
        }
    }
    return NULL;
}

/* Without this, who opens connections faster than they count as silent would keep all out. */
static struct session *stranger_oldest(const struct gateway_worker *worker)
{
    LIST_FOREACH(node, &worker->silent)
    {
        struct session *session = CONTAINER_OF(node, struct session, crowd);
        if (login_refusal(session) != CODE_OK) {
            return session;
        }
    }
    return NULL;
}

void session_make_room(struct gateway_worker *worker)
{
    const uint64_t now_ms = worker->now_ms;
    const struct session_times *times = worker->times;
    struct session *session = NULL;
    if (now_ms >= times->silent_ms) {
        session = longest(&worker->silent, now_ms - times->silent_ms);
    }
    if (session == NULL && now_ms >= times->quiet_ms) {
        session = longest(&worker->askers, now_ms - times->quiet_ms);
    }
    const bool idle = session != NULL;
    session = idle ? session : stranger_oldest(worker);
    if (session == NULL) {
        return;
    }
    list_remove(&session->crowd);
    list_push(&worker->refused, &session->crowd);
    session->refused = true; /* it has no place any more, and the next one has it */
    worker->refused_count++;
    /* One whose first request may be on its way is heard, as if it had come last. */
    const bool heard =
        !idle && session->state <= SESSION_HTTP && !session->served && !session->http_busy;
    if (worker->refused_count > worker->refused_max) {
        session_drop(session);
    } else if (!heard) {
        session_end(session, WEBSOCKET_TRY_LATER, REASON);
    }
}
