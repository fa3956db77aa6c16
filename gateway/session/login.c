/*
 * Whose a key is, is asked anew where anything has changed that could matter. What a user may do in
 * the ledger is judged there; here it is only whether he may ask at all.
 */
#include "gateway/session/login.h"

#include "base/check.h"
#include "base/mutant.h"
#include "base/system/clock.h"
#include "gateway/methods/method.h"
#include "gateway/session/rate.h"
#include "ledger/rules/sight.h"

#include <stdio.h>

/* ---- who it is ------------------------------------------------------------------------------ */

static bool is_past(const struct session *session, int64_t until_ns)
{
    const int64_t grace_ns = MUTANT("key-expires-late") ? 1000000000 : 0;
    return until_ns != INT64_MAX &&
           clock_wall_ns(session->worker->options->clock) - grace_ns >= until_ns;
}

static bool login_good(const struct session *session)
{
    return session->login.found && !is_past(session, session->login.who.until_ns);
}

static struct access access_of(const struct session *session)
{
    const struct gateway_backend *backend = &session->worker->options->backend;
    return backend->access == NULL ? (struct access){.closed = false}
                                   : backend->access(backend->data);
}

enum code login_refusal(struct session *session)
{
    const struct gateway_backend *backend = &session->worker->options->backend;
    struct session_login *login = &session->login;
    const struct access access = access_of(session);
    if (!login->given) {
        const bool far = session->remote && !session->worker->options->insecure_open;
        login->refusal = access.closed || far ? CODE_LOGIN_REQUIRED : CODE_OK;
        return login->refusal;
    }
    if (!login->found || login->changed_seq != access.changed_seq) {
        login->changed_seq = access.changed_seq;
        login->found = login->is_key && backend->login != NULL &&
                       backend->login(backend->data, &login->fingerprint, &login->who) == STATUS_OK;
    }
    login->refusal = login_good(session)         ? CODE_OK
                     : login->failure != CODE_OK ? login->failure
                                                 : CODE_KEY_UNKNOWN;
    return login->refusal;
}

/* ---- what he may ---------------------------------------------------------------------------- */

const struct user *login_viewer(const struct session *session)
{
    return session->login.given ? sight_viewer(&session->login.who.user) : NULL;
}

/* NULL where he has the right; else who has. */
static const char *right_lacking(const struct session *session, enum right right)
{
    const enum role role = session->login.who.role;
    switch (right) {
    case RIGHT_ADMIN:
        return role == ROLE_ADMIN ? NULL : "only an administrator may do this";
    case RIGHT_OPERATE:
        return role == ROLE_OPERATE || role == ROLE_ADMIN
                   ? NULL
                   : "only an operator or administrator may do this";
    case RIGHT_OVERSEE:
        return login_viewer(session) == NULL ? NULL
                                             : "only a user who can read all accounts may do this";
    case RIGHT_USER:
    case RIGHT_ANYBODY:
        break;
    }
    return NULL;
}

/* Somebody has logged in, and has a rate. */
static bool is_rated(const struct session *session)
{
    const struct session_login *login = &session->login;
    return login->given && login->refusal == CODE_OK && login->who.user.rate != 0;
}

/* No waiting helps a batch that is larger than the burst. */
static enum code rate_code(const struct session *session, uint32_t count)
{
    return is_rated(session) && count > session->login.who.user.rate * RATE_BURST_S
               ? CODE_TOO_MANY_ITEMS
               : CODE_OVERLOADED;
}

enum code login_rate_refuse(const struct session *session, uint32_t count, struct failure *failure)
{
    const struct user *user = &session->login.who.user;
    char message[FAILURE_MESSAGE_BYTES_MAX];
    (void)snprintf(
        message, sizeof message,
        "%s is limited to %llu requests or batch items per second, with bursts of %llu: send fewer",
        user->id, (unsigned long long)user->rate, (unsigned long long)user->rate * RATE_BURST_S);
    failure_set(failure, rate_code(session, count), count > 1 ? "items" : NULL, message);
    return failure->code;
}

static enum code rate_admit(struct session *session, uint32_t items_count, struct failure *failure)
{
    const struct gateway_worker *worker = session->worker;
    const struct user *user = &session->login.who.user;
    const uint32_t count = items_count > 1 ? items_count : 1;
    if (!is_rated(session) || rates_take(worker->rates, user->number, user->rate, count,
                                         clock_monotonic_ns(worker->options->clock))) {
        return CODE_OK;
    }
    session->shortage = SHORTAGE_RATE;
    return login_rate_refuse(session, count, failure);
}

bool login_defers(struct call *call, const struct failure *failure)
{
    if (failure->code != CODE_TOO_MANY_ITEMS || call->kind != CALL_EXECUTE) {
        return false;
    }
    buffer_deinit(&call->request);
    call->kind = CALL_READ;
    call->query.kind = QUERY_DIGEST;
    return true;
}

static struct sender sender_of(const struct session *session)
{
    const struct session_login *login = &session->login;
    return login->given && login->found ? login->who.sender : (struct sender){.user = 0};
}

uint64_t login_user(const struct session *session)
{
    return sender_of(session).user;
}

uint64_t login_client(const struct session *session)
{
    const struct user *user = &session->login.who.user;
    const uint64_t number = sender_of(session).user;
    return number != 0 && user_is_lent(user) ? user->maker | CLIENT_DELEGATES : number;
}

bool login_is_admin(const struct session *session)
{
    return sender_of(session).user != 0 && session->login.refusal == CODE_OK &&
           right_lacking(session, RIGHT_OPERATE) == NULL;
}

struct client_share login_share(const struct session *session)
{
    return (struct client_share){
        .slot = session->party->slot,
        .delegate = session->delegate != NULL ? (uint16_t)(session->delegate->slot + 1) : 0,
        .urgent = session->requests_count == 0 && login_is_admin(session)};
}

void login_stamp(const struct session *session, struct call *call)
{
    const struct login *who = &session->login.who;
    call->sender = sender_of(session);
    const bool by_key = call->sender.user != 0;
    call->until_ns = by_key ? who->until_ns : INT64_MAX;
}

/* Whether its key was ended, or its user frozen, the ledger says when it reads. */
enum code login_read_refusal(struct session *session, const struct call *call)
{
    const enum code code = login_refusal(session);
    const struct sender now = sender_of(session);
    if (code == CODE_OK && call->code == CODE_OK && call->rpc.method == METHOD_PAYMENT_BATCH) {
        return rate_code(session, call->rpc.items_count); /* see login_defers */
    }
    if (code != CODE_OK || (now.user == call->sender.user && now.key == call->sender.key)) {
        return code;
    }
    if (call->sender.user == 0) {
        return access_of(session).closed ? CODE_LOGIN_REQUIRED : CODE_OK;
    }
    return sender_is_local(&call->sender) || is_past(session, call->until_ns) ? CODE_KEY_UNKNOWN
                                                                              : CODE_OK;
}

enum code login_refuse(struct session *session, struct failure *failure)
{
    const enum code code = session->login.refusal;
    session->unauthorized = code == CODE_LOGIN_REQUIRED || code == CODE_KEY_UNKNOWN;
    failure_set(failure, code, NULL, NULL);
    return code;
}

enum code login_admit_bytes(struct session *session, size_t size, struct failure *failure)
{
    const struct gateway_worker *worker = session->worker;
    const struct user *user = &session->login.who.user;
    if (session->login.refusal != CODE_OK && size > GUEST_MESSAGE_BYTES_MAX) {
        return login_refuse(session, failure);
    }
    if (size < RATE_REQUEST_BYTES || !is_rated(session) ||
        rates_take_bytes(worker->rates, user->number, user->rate, size,
                         clock_monotonic_ns(worker->options->clock))) {
        return CODE_OK;
    }
    session->shortage = SHORTAGE_RATE;
    failure_set(failure, CODE_OVERLOADED, NULL,
                "the requests exceed the user's rate limit in bytes: send less");
    return CODE_OVERLOADED;
}

void login_malformed(struct session *session, struct failure *failure)
{
    if (failure->code != CODE_OVERLOADED) {
        (void)rate_admit(session, 1, failure);
    }
}

/* The methods are told to anybody, but their text is long. */
static enum code discover_admit(struct session *session, struct failure *failure)
{
    if (session->login.refusal == CODE_OK) {
        return rate_admit(session, 1, failure);
    }
    if (session_guest_discovers(session)) {
        return CODE_OK;
    }
    session->shortage = SHORTAGE_RATE;
    failure_set(
        failure, CODE_OVERLOADED, NULL,
        "too many unauthenticated requests for this method: retry later, or send an API key");
    return CODE_OVERLOADED;
}

enum code login_admit(struct session *session, const struct call *call, bool alone,
                      struct failure *failure)
{
    const struct session_login *login = &session->login;
    const enum right right = method_right(&call->rpc);
    if (call->rpc.method == METHOD_SESSION_LOGIN && session->state != SESSION_WEBSOCKET) {
        failure_set(failure, CODE_INVALID_REQUEST, NULL,
                    "session.login is for WebSockets; over HTTP, send Authorization: Bearer KEY "
                    "with each request");
        return CODE_INVALID_REQUEST;
    }
    if (call->rpc.method == METHOD_SESSION_LOGIN && !alone) {
        failure_set(failure, CODE_INVALID_REQUEST, NULL,
                    "session.login cannot be sent in an array");
        return CODE_INVALID_REQUEST;
    }
    if (right == RIGHT_ANYBODY) {
        return call->rpc.method == METHOD_RPC_DISCOVER ? discover_admit(session, failure) : CODE_OK;
    }
    if (login->refusal != CODE_OK) {
        return login_refuse(session, failure);
    }
    if (!login->given) {
        metric_add(session->worker->options->metrics, METRIC_REQUESTS_WITHOUT_KEY, 1);
        return CODE_OK;
    }
    const enum code code = rate_admit(session, call->rpc.items_count, failure);
    const char *lacking = right_lacking(session, right);
    if (code == CODE_OK && lacking != NULL) {
        failure_set(failure, CODE_NOT_ALLOWED, NULL, lacking);
        return CODE_NOT_ALLOWED;
    }
    return code;
}
