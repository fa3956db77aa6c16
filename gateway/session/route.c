/*
 * The paths of the client port. All of them are there only for the node's own names, and what could
 * pay also checks where it was started from: a web page of another host may neither open the
 * WebSocket nor post (docs/reference/protocol.md#routes).
 */
#include "gateway/session/route.h"

#include "base/check.h"
#include "base/limits.h"
#include "base/system/log.h"
#include "base/system/process.h"
#include "gateway/render/render.h"
#include "gateway/session/login.h"
#include "ledger/api/outcome.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { METRICS_BYTES_MAX = 4 * 1024 * 1024 };

#define TEXT_PLAIN     "text/plain; charset=utf-8"
#define V1_METHODS     "GET, POST, OPTIONS"
#define EVENTS_METHODS "GET, OPTIONS"

static void respond_text(struct session *session, uint16_t status, struct text text)
{
    struct http_response response = {.status = status, .content_type = TEXT_PLAIN, .body = text};
    session_respond(session, &response);
}

static enum route_action answer(struct session *session, uint16_t status, const char *text)
{
    respond_text(session, status, text_of(text));
    return ROUTE_ANSWERED;
}

/* Whether the page that started this request, if one did, may. */
static bool origin_allowed(const struct session *session, const struct http_message *request)
{
    return request->origin.data == NULL || /* not a browser */
           route_origin_own(session->worker->options, request->origin, request->host) ||
           route_origin_listed(session->worker->options, request->origin);
}

static enum route_action refuse_origin(struct session *session)
{
    return answer(session, 403,
                  "this origin is not allowed: add it to `origins` in cluster.conf\n");
}

static enum route_action refuse_login(struct session *session)
{
    const enum code code = session->login.refusal;
    if (code == CODE_LOGIN_REQUIRED || code == CODE_KEY_UNKNOWN) {
        return answer(session, 401,
                      code == CODE_KEY_UNKNOWN
                          ? "the API key is unknown, revoked or expired\n"
                          : "an API key is required: send the header Authorization: Bearer KEY\n");
    }
    struct http_response response = {.status = 503, .retry_after_s = 1};
    session_respond(session, &response);
    return ROUTE_ANSWERED;
}

static enum route_action route_upgrade(struct session *session, const struct http_message *request)
{
    if (!origin_allowed(session, request)) {
        return refuse_origin(session);
    }
    const uint16_t status = websocket_check_request(request);
    if (status != 101) {
        return answer(session, status,
                      "POST a JSON-RPC request here, or open a WebSocket (version 13, protocol "
                      "payledger.v1)\n");
    }
    if (atomic_load(&session->worker->draining)) {
        return answer(session, 503, "the node is stopping\n");
    }
    /* Who has sent no key may still do so: session.login. */
    if (session->login.given && login_refusal(session) != CODE_OK) {
        return refuse_login(session);
    }
    return ROUTE_UPGRADE;
}

static enum route_action route_post(struct session *session, const struct http_message *request)
{
    /* The last two are older names that clients of JSON-RPC still send. */
    static const char *const types[] = {"application/json", "application/json-rpc",
                                        "application/jsonrequest"};
    if (!origin_allowed(session, request)) {
        return refuse_origin(session);
    }
    if (request->content_encoding.data != NULL &&
        !http_text_equal(request->content_encoding, "identity")) {
        struct http_response response = {.status = 415,
                                         .content_type = TEXT_PLAIN,
                                         .accept_encoding = "identity",
                                         .body = TEXT("the body must not be compressed\n")};
        session_respond(session, &response);
        return ROUTE_ANSWERED;
    }
    for (size_t i = 0; i < ARRAY_COUNT(types); i++) {
        if (http_media_type_is(request->content_type, types[i])) {
            return ROUTE_MESSAGE;
        }
    }
    return answer(session, 415, "the content type must be application/json\n");
}

static enum route_action route_events(struct session *session, const struct http_message *request)
{
    if (!origin_allowed(session, request)) {
        return refuse_origin(session);
    }
    return ROUTE_STREAM;
}

/* Also what a browser asks before a page of another origin may post (a preflight). */
static enum route_action route_options(struct session *session, const struct http_message *request,
                                       const char *methods)
{
    if (!origin_allowed(session, request)) {
        return refuse_origin(session);
    }
    struct http_response response = {.status = 204, .allow = methods};
    session_respond(session, &response);
    return ROUTE_ANSWERED;
}

/*
 * What is known of each currency. The amounts themselves stay away: Prometheus reads every value as
 * a double, and no amount passes through one. Whether debits equal credits is exact.
 */
static void render_currencies(struct ledger *ledger, struct buffer *out)
{
    struct buffer answer;
    buffer_init(&answer, ANSWER_BYTES_MAX);
    const struct query query = {.kind = QUERY_TOTALS};
    struct answer_head head = {0};
    const enum status status = ledger_scan(ledger, &query, &answer);
    struct reader reader = reader_of(answer.data, answer.size);
    if (status != STATUS_OK || answer_head_read(&reader, &head) != STATUS_OK) {
        log_warn("gateway", "cannot read the currency metrics status=%s", status_name(status));
        buffer_deinit(&answer);
        return;
    }
    const struct reader rows = reader;
    struct currency_shown view = {0};
    bool books_balanced = true;
    write_format(out, "# HELP payledger_currency_balanced 1 while the sum of debits equals the sum "
                      "of credits, posted and held\n# TYPE payledger_currency_balanced gauge\n");
    for (uint32_t i = 0; i < head.count && currency_shown_read(&reader, &view) == STATUS_OK; i++) {
        const bool balanced = u192_equal(view.debits_posted, view.credits_posted) &&
                              u192_equal(view.debits_held, view.credits_held);
        books_balanced = books_balanced && balanced;
        write_format(out, "payledger_currency_balanced{currency=\"%.*s\"} %d\n",
                     (int)view.code.size, view.code.data, balanced ? 1 : 0);
    }
    reader = rows;
    write_format(out, "# HELP payledger_currency_accounts Accounts in this currency\n"
                      "# TYPE payledger_currency_accounts gauge\n");
    for (uint32_t i = 0; i < head.count && currency_shown_read(&reader, &view) == STATUS_OK; i++) {
        write_format(out, "payledger_currency_accounts{currency=\"%.*s\"} %llu\n",
                     (int)view.code.size, view.code.data, (unsigned long long)view.accounts_count);
    }
    write_format(out,
                 "# HELP payledger_books_balanced 1 while all currencies are balanced\n"
                 "# TYPE payledger_books_balanced gauge\n"
                 "payledger_books_balanced %d\n",
                 books_balanced ? 1 : 0);
    buffer_deinit(&answer);
}

/* Each node tells all clocks that it hears: who is wrong shows on every one. */
static void render_clocks(const struct gateway_backend *backend, struct buffer *out)
{
    struct cluster_status status = {0};
    backend->status(backend->data, &status);
    write_format(out, "# HELP payledger_clock_offset_seconds A node's clock minus ledger time\n"
                      "# TYPE payledger_clock_offset_seconds gauge\n");
    for (uint32_t i = 0; i < status.nodes_count; i++) {
        const struct cluster_node *node = &status.nodes[i];
        const int64_t offset_us = node->clock_offset_ns / 1000;
        if (node->reachable) {
            write_format(out, "payledger_clock_offset_seconds{node=\"%u\"} %s%lld.%06lld\n",
                         node->id, offset_us < 0 ? "-" : "", llabs(offset_us / 1000000),
                         llabs(offset_us % 1000000));
        }
    }
}

static void render_tallies(const struct gateway_worker *worker, struct buffer *out)
{
    const struct tally *tallies[WORKERS_MAX];
    for (uint32_t i = 0; i < worker->team_count; i++) {
        tallies[i] = &worker->team[i].tally;
    }
    tally_render(tallies, worker->team_count, out);
}

static enum route_action route_metrics(struct session *session)
{
    const struct gateway_options *options = session->worker->options;
    if (session->remote && login_refusal(session) != CODE_OK) {
        return refuse_login(session);
    }
    if (session->remote && login_viewer(session) != NULL) {
        return answer(session, 403, "metrics require a user who can read all accounts\n");
    }
    struct buffer text;
    buffer_init(&text, METRICS_BYTES_MAX);
    metrics_render(options->metrics, &text);
    process_render(&text);
    render_tallies(session->worker, &text);
    render_clocks(&options->backend, &text);
    if (options->backend.metrics != NULL) {
        options->backend.metrics(options->backend.data, &text);
    }
    if (options->ledger != NULL) {
        render_currencies(options->ledger, &text);
    }
    if (text.failed) {
        buffer_deinit(&text);
        return answer(session, 503, "out of memory\n");
    }
    struct http_response response = {
        .status = 200,
        .content_type = "text/plain; version=0.0.4; charset=utf-8",
        .body = {.data = (const char *)text.data, .size = text.size},
    };
    session_respond(session, &response);
    buffer_deinit(&text);
    turn_wait(session); /* a row of them delays only its sender */
    return ROUTE_ANSWERED;
}

static enum route_action route_ready(struct session *session)
{
    const struct gateway_backend *backend = &session->worker->options->backend;
    struct cluster_status status = {0};
    backend->status(backend->data, &status);
    if (atomic_load(&session->worker->draining)) {
        return answer(session, 503, "not ready: the node is stopping\n");
    }
    if (status.ready) {
        /* Client libraries move only to a node that names itself, so a full node does not. */
        struct http_response response = {.status = 200,
                                         .content_type = TEXT_PLAIN,
                                         .body = TEXT("ready\n"),
                                         .ready_node = session->refused ? 0 : status.node,
                                         .leads = status.leader == status.node};
        session_respond(session, &response);
        return ROUTE_ANSWERED;
    }
    char text[sizeof status.ready_reason + 16];
    const int size = snprintf(text, sizeof text, "not ready: %.*s\n",
                              (int)sizeof status.ready_reason - 1, status.ready_reason);
    assert(size > 0 && (size_t)size < sizeof text);
    return answer(session, 503, text);
}

static enum route_action route_page(struct session *session)
{
    struct http_response response = {
        .status = 200,
        .content_type = "text/html; charset=utf-8",
        .content_security_policy = session->worker->page_policy,
        .body = page_text(),
    };
    session_respond(session, &response);
    return ROUTE_ANSWERED;
}

static enum route_action not_allowed(struct session *session, const char *allow)
{
    struct http_response response = {
        .status = 405,
        .content_type = TEXT_PLAIN,
        .allow = allow,
        .body = TEXT(
            "this HTTP method is not allowed for this path. JSON-RPC requests go to POST /v1\n"),
    };
    session_respond(session, &response);
    return ROUTE_ANSWERED;
}

bool route_watches(const struct http_message *request)
{
    const struct text path = request->path;
    return (text_equal(request->method, TEXT("GET")) ||
            text_equal(request->method, TEXT("HEAD"))) &&
           (text_equal(path, TEXT("/livez")) || text_equal(path, TEXT("/readyz")) ||
            text_equal(path, TEXT("/metrics")));
}

bool route_wants_login(const struct session *session, const struct http_message *request)
{
    return text_equal(request->path, TEXT("/v1")) ||
           text_equal(request->path, TEXT("/v1/events")) ||
           (session->remote && text_equal(request->path, TEXT("/metrics")));
}

enum route_action route(struct session *session, const struct http_message *request)
{
    assert(request->method.data != NULL && request->path.data != NULL);
    const bool get = text_equal(request->method, TEXT("GET"));
    const bool look = get || text_equal(request->method, TEXT("HEAD"));
    const bool options = text_equal(request->method, TEXT("OPTIONS"));
    const struct text path = request->path;
    /* Balancers ask for these by any name, and they tell a foreign page nothing. */
    const bool pulse =
        look && (text_equal(path, TEXT("/livez")) || text_equal(path, TEXT("/readyz")));
    if (!pulse && !route_host_allowed(session->worker->options, request->host)) {
        return answer(session, 421,
                      "this Host header is not allowed: use the node's address, or add the host to "
                      "`origins` in cluster.conf\n");
    }
    if (options && (text_equal(path, TEXT("/v1")) || text_equal(path, TEXT("*")))) {
        return route_options(session, request, V1_METHODS);
    }
    if (text_equal(path, TEXT("/v1"))) {
        if (get) {
            return route_upgrade(session, request);
        }
        if (text_equal(request->method, TEXT("POST"))) {
            return route_post(session, request);
        }
        return not_allowed(session, V1_METHODS);
    }
    if (text_equal(path, TEXT("/v1/events"))) {
        return get       ? route_events(session, request)
               : options ? route_options(session, request, EVENTS_METHODS)
                         : not_allowed(session, EVENTS_METHODS);
    }
    /* Someone who means to pay must not take the page for an answer. */
    if (http_list_has(request->upgrade, "websocket") &&
        http_list_has(request->connection, "upgrade")) {
        return answer(session, 404, "there is no WebSocket here: connect to /v1\n");
    }
    if (text_equal(path, TEXT("/metrics"))) {
        return look ? route_metrics(session) : not_allowed(session, "GET, HEAD");
    }
    if (text_equal(path, TEXT("/livez"))) {
        return look ? answer(session, 200, "ok\n") : not_allowed(session, "GET, HEAD");
    }
    if (text_equal(path, TEXT("/readyz"))) {
        return look ? route_ready(session) : not_allowed(session, "GET, HEAD");
    }
    if (text_equal(path, TEXT("/"))) {
        return look ? route_page(session) : not_allowed(session, "GET, HEAD");
    }
    return answer(
        session, 404,
        "there is no such path. The API is JSON-RPC 2.0, not REST: POST to /v1, for example\n"
        "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"account.get\",\"params\":{\"id\":\"shop\"}}\n"
        "The method rpc.discover lists all methods.\n");
}
