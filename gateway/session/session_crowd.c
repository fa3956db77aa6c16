/*
 * Who goes when all places for connections are taken: who holds one and asks nothing. Else idle
 * clients, of which one program can open thousands, would keep out those that want to pay. First
 * goes who never asked for anything, the oldest of them; then who has not for the longest time;
 * then the oldest who needs a key and has shown none, however new he is.
 *
 * If there is none of these, the new connection is heard without a place. Once its user is known,
 * it may take a place from the user that has most.
 */
#include "base/check.h"
#include "gateway/session/login.h"
#include "gateway/session/session.h"

static const char REASON[] = "the connection limit is reached, and this connection was idle";

void session_asks(struct session *session)
{
    if (session_is_guest(session) || session->refused) {
        return;
    }
    list_remove(&session->crowd);
    list_push(&session->worker->askers, &session->crowd);
    session->asked_ms = session->worker->now_ms;
}

void session_drop(struct session *session)
{
    session->dropped = true;
    session_cut(session, STATUS_FULL);
    stream_close(session->stream, STATUS_FULL, 0);
}

/*
 * Those above all places are heard, too, so that who only asks how the node is gets an answer.
 * Where there are as many of them as may be, the oldest has been heard for longest. Else one client
 * that opens each connection anew would silence all others. What has come and was not read yet is
 * read in this turn of the loop: such a one stays.
 */
static bool refused_drop(struct gateway_worker *worker, bool only_ended)
{
    LIST_FOREACH(node, &worker->refused)
    {
        struct session *session = CONTAINER_OF(node, struct session, crowd);
        if (session->http_busy || session->output.size > 0 ||
            stream_write_bytes(session->stream) > 0 ||
            (only_ended && (session->dropped || !session_ending(session)))) {
            continue;
        }
        if (!only_ended && stream_has_input(session->stream)) {
            return false;
        }
        list_remove(&session->crowd);
        session_drop(session);
        return true;
    }
    return false;
}

bool session_make_way(struct gateway_worker *worker)
{
    return refused_drop(worker, true) || refused_drop(worker, false);
}

/* `most`: the connections of the user that has most. A user with far fewer keeps its idle ones. */
static struct session *longest(const struct list *sessions, uint64_t before_ms, uint32_t most)
{
    LIST_FOREACH(node, sessions)
    {
        struct session *session = CONTAINER_OF(node, struct session, crowd);
        if (session->asked_ms > before_ms) {
            break; /* and so are those behind it */
        }
        const struct worker_party *party = session->party;
        const bool minor = party->user != 0 && 2 * party->held[HOLDING_CONNECTIONS] < most;
        if (session->requests_count == 0 && !session->http_busy && !minor) {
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

static void place_give_up(struct session *session)
{
    assert(!session->refused);
    list_remove(&session->crowd);
    list_push(&session->worker->refused, &session->crowd);
    session->refused = true;
    session->worker->refused_count++;
    party_hold(session, HOLDING_CONNECTIONS, 0);
}

void session_make_room(struct gateway_worker *worker)
{
    const uint64_t now_ms = worker->now_ms;
    const struct session_times *times = worker->times;
    const struct worker_party *largest = party_largest_user(worker, HOLDING_CONNECTIONS);
    const uint32_t most = largest == NULL ? 0 : largest->held[HOLDING_CONNECTIONS];
    struct session *session = NULL;
    if (now_ms >= times->silent_ms) {
        session = longest(&worker->silent, now_ms - times->silent_ms, most);
    }
    if (session == NULL && now_ms >= times->quiet_ms) {
        session = longest(&worker->askers, now_ms - times->quiet_ms, most);
    }
    const bool idle = session != NULL;
    session = idle ? session : stranger_oldest(worker);
    if (session == NULL) {
        return;
    }
    place_give_up(session);
    /* One whose first request or login may be on its way is heard, as if it had come last. */
    const bool is_new = session->state <= SESSION_HTTP && !session->served && !session->http_busy;
    const bool logs_in = session->state == SESSION_WEBSOCKET && most > worker->sessions_max / 2;
    const bool heard = !idle && (is_new || logs_in);
    if (worker->refused_count > worker->refused_max && !refused_drop(worker, true)) {
        session_drop(session);
    } else if (!heard) {
        session_end(session, WEBSOCKET_TRY_LATER, REASON);
    }
}

/* Each connection without a user holds one place, but a subscriber holds feeds as well. */
static struct session *subscriber_newest(struct gateway_worker *worker)
{
    for (struct list *node = worker->sessions.previous;
         worker->feeds_count > 0 && node != &worker->sessions; node = node->previous) {
        struct session *session = CONTAINER_OF(node, struct session, node);
        if (session->party->user == 0 && session->feeds_count > 0 && !session->refused) {
            return session;
        }
    }
    return NULL;
}

/* The session that must give its place to this one, or NULL. */
static struct session *displaced_find(const struct session *session, bool streams)
{
    struct gateway_worker *worker = session->worker;
    struct worker_party *largest = login_is_admin(session)
                                       ? party_largest(worker, HOLDING_CONNECTIONS)
                                       : party_largest_user(worker, HOLDING_CONNECTIONS);
    struct session *holder = party_giving_way(largest, session, HOLDING_CONNECTIONS);
    if (holder != NULL) {
        return holder;
    }
    return streams || session->party->held[HOLDING_CONNECTIONS] > 0 ? NULL
                                                                    : subscriber_newest(worker);
}

static void session_displace(struct session *session)
{
    place_give_up(session);
    if (session->requests_count > 0 || stream_write_bytes(session->stream) > 0) {
        session_drop(session); /* a 503 would deny a payment that may still be executed */
        return;
    }
    session_end(session, WEBSOCKET_TRY_LATER,
                "the connection limit is reached, and this client holds most");
}

bool session_claim(struct session *session, bool streams)
{
    struct gateway_worker *worker = session->worker;
    assert(session->refused);
    if (login_refusal(session) != CODE_OK) {
        return party_largest_user(worker, HOLDING_CONNECTIONS) != NULL;
    }
    if (worker_full(worker)) {
        struct session *displaced = displaced_find(session, streams);
        party_report(displaced != NULL ? displaced : session, SHORTAGE_CONNECTIONS);
        if (displaced == NULL) {
            return false;
        }
        session_displace(displaced);
    }
    session->refused = false;
    worker->refused_count--;
    party_hold(session, HOLDING_CONNECTIONS, 1);
    session_guest_end(session);
    session_asks(session);
    return true;
}
