/*
 * A key comes. Happy path: the ledger here knows whose it is, and the session goes on at once. Else
 * it joins those that wait for the next read barrier; there is one for all of them, and only so
 * often: strangers with wrong keys can't keep the leader busy.
 */
#include "gateway/session/login.h"

#include "base/check.h"
#include "base/crypto/key.h"
#include "base/system/clock.h"
#include "gateway/methods/method.h"
#include "gateway/render/render.h"
#include "gateway/session/request_log.h"

#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

/* ---- of a worker ---------------------------------------------------------------------------- */

/* Those that wait go on. */
static void logins_end(struct gateway_worker *worker, enum code code)
{
    struct list done;
    list_init(&done);
    list_move_all(&done, &worker->logins.asked);
    for (struct list *node; (node = list_pop(&done)) != NULL;) {
        struct session *session = CONTAINER_OF(node, struct session, login.node);
        session->login.failure = code;
        session_go_on(session);
    }
}

/* Asks for one state for all that wait. */
static void on_timer(uv_timer_t *timer)
{
    struct gateway_worker *worker = timer->data;
    struct logins *logins = &worker->logins;
    const struct gateway_options *options = worker->options;
    assert(!logins->out);
    worker_tick(worker);
    logins->next_ms = worker->now_ms + (uint64_t)LOGIN_BARRIER_MS * options->workers;
    list_move_all(&logins->asked, &logins->waiting);
    call_init(&logins->call);
    logins->call.worker = worker;
    logins->call.share.urgent = true;
    logins->call.kind = CALL_READ;
    logins->call.query.kind = QUERY_DIGEST;
    logins->call.deadline_ns =
        clock_monotonic_ns(options->clock) + (uint64_t)options->request_timeout_ms * 1000000;
    atomic_fetch_add(&worker->calls, 1);
    const enum status status = options->backend.submit(options->backend.data, &logins->call);
    logins->out = status == STATUS_OK;
    if (!logins->out) {
        atomic_fetch_sub(&worker->calls, 1);
        logins_end(worker, status == STATUS_CLOSED ? CODE_SHUTTING_DOWN : CODE_OVERLOADED);
    }
    worker_flush(worker);
}

/* The timer asks, never this turn: whoever waits is still being looked at. */
static void logins_ask(struct gateway_worker *worker)
{
    struct logins *logins = &worker->logins;
    if (logins->out || list_empty(&logins->waiting)) {
        return;
    }
    const uint64_t now_ms = worker->now_ms;
    const uint64_t pause_ms = now_ms < logins->next_ms ? logins->next_ms - now_ms : 0;
    const int result = uv_timer_start(&logins->timer, on_timer, pause_ms, 0);
    assert(result == 0);
}

void logins_answer(struct gateway_worker *worker)
{
    struct logins *logins = &worker->logins;
    const enum code code = logins->call.code;
    assert(logins->out);
    logins->out = false;
    call_deinit(&logins->call);
    logins_end(worker, code);
    logins_ask(worker);
}

void logins_expire(struct gateway_worker *worker)
{
    struct logins *logins = &worker->logins;
    const uint64_t late_ns = REQUEST_LATE_MS * UINT64_C(1000000);
    if (logins->out &&
        clock_monotonic_ns(worker->options->clock) >= logins->call.deadline_ns + late_ns) {
        list_move_all(&logins->asked, &logins->waiting);
        logins_end(worker, CODE_READ_TIMEOUT);
    }
}

void logins_open(struct gateway_worker *worker)
{
    struct logins *logins = &worker->logins;
    list_init(&logins->waiting);
    list_init(&logins->asked);
    const int result = uv_timer_init(&worker->loop, &logins->timer);
    assert(result == 0);
    logins->timer.data = worker;
}

void logins_close(struct gateway_worker *worker)
{
    uv_close((uv_handle_t *)&worker->logins.timer, NULL);
}

/* ---- a key comes ---------------------------------------------------------------------------- */

/* fingerprint NULL: what came can be no key. */
static bool login_give(struct session *session, const struct digest *fingerprint)
{
    struct session_login *login = &session->login;
    const bool same = login->given && login->is_key && fingerprint != NULL &&
                      digest_equal(&login->fingerprint, fingerprint);
    assert(list_empty(&login->node));
    login->given = true;
    login->failure = CODE_OK;
    if (!same) {
        login->found = false;
        login->is_key = fingerprint != NULL;
        login->fingerprint = fingerprint != NULL ? *fingerprint : (struct digest){.bytes = {0}};
    }
    if (login_refusal(session) == CODE_OK || login->found || !login->is_key) {
        return true;
    }
    list_push(&session->worker->logins.waiting, &login->node);
    logins_ask(session->worker);
    return false;
}

bool login_take(struct session *session, struct text authorization)
{
    struct digest fingerprint;
    if (authorization.data == NULL) {
        session->login.given = false;
        return true;
    }
    return login_give(session,
                      key_authorization(authorization, &fingerprint) ? &fingerprint : NULL);
}

void login_take_early(struct session *session, struct text authorization)
{
    (void)login_take(session, authorization);
    list_remove(&session->login.node);
    (void)login_refusal(session);
    party_update(session);
}

void login_begin(struct session *session, const struct call *call)
{
    session->login.request = call->rpc.id;
    if (login_give(session, &call->rpc.fingerprint)) {
        login_answer(session);
    }
}

void login_spoil(struct session *session)
{
    if (session->state == SESSION_WEBSOCKET) {
        const bool known = login_give(session, NULL);
        assert(known);
    }
}

void login_answer(struct session *session)
{
    struct buffer *reply = &session->worker->reply;
    struct rpc_request request = {
        .id = session->login.request, .has_method = true, .method = METHOD_SESSION_LOGIN};
    const enum code code = login_refusal(session);
    party_update(session);
    if (session->refused && !session_claim(session, false)) {
        session_end(session, WEBSOCKET_TRY_LATER, "the connection limit is reached");
        return;
    }
    request_trace(session, &request, code);
    buffer_clear(reply);
    if (code == CODE_OK) {
        render_login(&request, &session->login.who, reply);
    } else {
        render_code(&request, code, reply);
    }
    request_told(session, &request, NULL, code);
    if (reply->failed) {
        session_end(session, WEBSOCKET_INTERNAL, "out of memory");
        return;
    }
    session_guest(session);
    session_asks(session);
    session_reply(session, (struct text){.data = (const char *)reply->data, .size = reply->size});
}

/* ---- where it comes from -------------------------------------------------------------------- */

/* The address in 16 bytes; false: of another family. */
static bool address_read(const struct sockaddr_storage *from, struct in6_addr *address)
{
    if (from->ss_family == AF_INET6) {
        struct sockaddr_in6 ip6;
        memcpy(&ip6, from, sizeof ip6);
        *address = ip6.sin6_addr;
        return true;
    }
    struct sockaddr_in ip4;
    memcpy(&ip4, from, sizeof ip4);
    *address = (struct in6_addr){.s6_addr = {[10] = 0xff, [11] = 0xff}};
    memcpy(&address->s6_addr[12], &ip4.sin_addr, sizeof ip4.sin_addr);
    return from->ss_family == AF_INET;
}

bool login_from_elsewhere(int fd)
{
    struct sockaddr_storage storage = {0};
    struct in6_addr theirs;
    struct in6_addr ours;
    socklen_t size = sizeof storage;
    if (getpeername(fd, (struct sockaddr *)&storage, &size) != 0 ||
        !address_read(&storage, &theirs)) {
        return true;
    }
    size = sizeof storage;
    if (getsockname(fd, (struct sockaddr *)&storage, &size) != 0 ||
        !address_read(&storage, &ours)) {
        return true;
    }
    const bool loopback = IN6_IS_ADDR_LOOPBACK(&theirs) ||
                          (IN6_IS_ADDR_V4MAPPED(&theirs) && theirs.s6_addr[12] == 127);
    /* Who uses one of this machine's own addresses for both ends is on it, too. */
    return !loopback && memcmp(&theirs, &ours, sizeof ours) != 0;
}
