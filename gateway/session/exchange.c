/*
 * A message becomes one exchange with a call for each of its requests. One that needs the node goes
 * there and comes back; the session may be gone by then, so an exchange outlives its session until
 * its last call is back.
 *
 * Admission stands before all cost: with a full window a request is only read as far as its id.
 */
#include "gateway/session/exchange.h"

#include "base/check.h"
#include "base/limits.h"
#include "base/mutant.h"
#include "base/system/clock.h"
#include "base/system/log.h"
#include "gateway/events/feed.h"
#include "gateway/json/glance.h"
#include "gateway/methods/batch_text.h"
#include "gateway/methods/members.h"
#include "gateway/methods/upgrade.h"
#include "gateway/render/render.h"
#include "gateway/session/exchange_reply.h"
#include "gateway/session/login.h"
#include "gateway/session/request_log.h"
#include "gateway/session/worker_scan.h"

#include <stdlib.h>

/* NULL: no memory, and the session ends. */
static struct exchange *exchange_open(struct session *session, uint32_t calls_count)
{
    struct exchange *exchange = malloc(sizeof *exchange + calls_count * sizeof(struct call));
    if (exchange == NULL) {
        session_end(session, WEBSOCKET_INTERNAL, "out of memory");
        return NULL;
    }
    *exchange = (struct exchange){.session = session};
    list_init(&exchange->node);
    exchange_replies_init(exchange);
    for (uint32_t i = 0; i < calls_count; i++) {
        call_init(&exchange->calls[i]);
        login_stamp(session, &exchange->calls[i]);
        exchange->calls[i].exchange = exchange;
        exchange->calls[i].rpc.item_errors = session->worker->item_errors;
    }
    list_push(&session->exchanges, &exchange->node);
    return exchange;
}

/* ---- the window: requests without an answer ------------------------------------------------- */

/* Why the session may not send a further request of this size; SHORTAGE_NONE: it may. */
static enum shortage window_shortage(struct session *session, uint64_t bytes)
{
    const uint32_t count_max = session->worker->options->session_requests_max;
    assert(count_max > 0 && count_max <= SESSION_REQUESTS_MAX);
    if (session->requests_count >= count_max ||
        session->requests_bytes + bytes > SESSION_REQUEST_BYTES_MAX) {
        return SHORTAGE_WINDOW;
    }
    return responses_admit(session) ? SHORTAGE_NONE : SHORTAGE_MEMORY;
}

static void window_take(struct session *session, const struct call *call)
{
    session->requests_count++;
    session->requests_bytes += call->bytes;
}

static void window_give_back(struct session *session, const struct call *call)
{
    assert(session->requests_count > 0 && session->requests_bytes >= call->bytes);
    session->requests_count--;
    session->requests_bytes -= call->bytes;
}

/* Ends the exchange when all its requests are answered. */
static void exchange_settle(struct exchange *exchange)
{
    if (exchange->reading || exchange->open > 0) {
        return;
    }
    exchange_replies_end(exchange);
    list_remove(&exchange->node);
    if (exchange->late == 0) {
        free(exchange);
    }
}

/* ---- answers ------------------------------------------------------------------------------- */

static void call_render(struct call *call)
{
    struct exchange *exchange = call->exchange;
    struct session *session = exchange->session;
    if (call->kind == CALL_SCAN && call->code == CODE_OK && call->rpc.clock_advances) {
        render_immediate(call, &session->worker->options->backend, exchange_reply_begin(session));
        request_told(session, &call->rpc, call, CODE_OK);
        exchange_reply_end(exchange);
        return;
    }
    const bool executed = call->kind == CALL_EXECUTE;
    request_trace(session, &call->rpc, call->code);
    struct told told = render_told(call, exchange_reply_begin(session));
    if (executed && !session->worker->reply.failed &&
        !exchange_reply_fits(exchange, REPLIES_WHOLE_BYTES_MAX)) {
        call->rpc.terse = true;
        told = render_told(call, exchange_reply_begin(session));
    }
    if (exchange_reply_fits(exchange, executed ? REPLIES_BYTES_MAX : REPLIES_WHOLE_BYTES_MAX)) {
        call->rpc.refusals = told.refusals;
        request_told(session, &call->rpc, call, told.code);
        exchange_reply_end(exchange);
        return;
    }
    if (call->rpc.subscription != 0) {
        exchange_reply_end(exchange); /* it has begun, so it must not be reported as rejected */
        return;
    }
    exchange->full = true;
    session->shortage = SHORTAGE_WINDOW;
    /* Only for want of memory is something executed that can't be told: it stays open. */
    exchange_reply_code(exchange, &call->rpc, call, executed ? CODE_UNKNOWN : CODE_OVERLOADED);
}

/* Renders the answer of a call, which is done then, unless its scan needs another turn. */
static void call_answer(struct call *call)
{
    struct exchange *exchange = call->exchange;
    assert(exchange->session != NULL && exchange->open > 0);
    exchange->open--;
    exchange->place = (uint32_t)(call - exchange->calls);
    const enum code refusal =
        call->kind == CALL_EXECUTE ? CODE_OK : login_read_refusal(exchange->session, call);
    if (session_ending(exchange->session)) {
        /* Nobody will read it; scans for many who are closed at once would hold up the others. */
    } else if (exchange->full && call->kind == CALL_SCAN) {
        exchange->session->shortage = SHORTAGE_WINDOW;
        exchange_reply_code(exchange, &call->rpc, call, CODE_OVERLOADED);
    } else if (refusal != CODE_OK) {
        /* The state that was read may be later than the end of the key. */
        exchange_reply_code(exchange, &call->rpc, call, refusal);
    } else if (call->kind == CALL_SCAN && call->code == CODE_OK && !call->rpc.clock_advances &&
               !worker_scan_turn(call)) {
        exchange->open++;
        exchange_resume(exchange->session, call);
        return;
    } else {
        call_render(call);
    }
    call_deinit(call);
    exchange_settle(exchange);
}

/* What a call holds while it waits for earlier writes, or to be rendered. */
static size_t call_memory(const struct call *call)
{
    return sizeof *call + call->answer.size + call->request.size;
}

/* Gives an open call to the node. False: it was rejected, and is no longer open. */
static bool call_send(struct call *call, bool is_late)
{
    struct session *session = call->exchange->session;
    struct gateway_worker *worker = session->worker;
    const struct gateway_backend *backend = &worker->options->backend;
    atomic_fetch_add(&worker->calls, 1);
    const enum status status = is_late ? STATUS_AGAIN : backend->submit(backend->data, call);
    if (status == STATUS_OK) {
        return true;
    }
    atomic_fetch_sub(&worker->calls, 1);
    list_remove(&call->waiting);
    window_give_back(session, call);
    call->exchange->open--;
    worker->overloaded = worker->overloaded || status == STATUS_FULL;
    session->shortage = call->kind == CALL_EXECUTE ? SHORTAGE_WRITES : SHORTAGE_READS;
    const enum code code = status == STATUS_CLOSED ? CODE_SHUTTING_DOWN : CODE_OVERLOADED;
    exchange_reply_code(call->exchange, &call->rpc, NULL, is_late ? CODE_READ_TIMEOUT : code);
    return false;
}

/* If the call is a write, sends the reads that have waited only for it. */
static void reads_release(struct session *session, struct call *call)
{
    struct call_order *order = &session->order;
    struct call *next = call->kind == CALL_EXECUTE ? call_order_remove(order, call) : NULL;
    for (struct call *read = next; read != NULL; read = next) {
        struct exchange *exchange = read->exchange;
        next = call_order_remove(order, read);
        session->waiting_bytes -= call_memory(read);
        exchange->place = (uint32_t)(read - exchange->calls);
        const uint64_t now_ns = clock_monotonic_ns(session->worker->options->clock);
        if (!call_send(read, now_ns >= read->deadline_ns)) {
            call_deinit(read);
            exchange_settle(exchange);
        }
    }
}

void exchange_answer(struct call *call)
{
    struct exchange *exchange = call->exchange;
    struct session *session = exchange->session;
    list_remove(&call->waiting);
    if (call->given_up) {
        call_deinit(call);
        exchange->late--;
        if (exchange->late == 0 && exchange->open == 0) {
            free(exchange);
        }
        return;
    }
    assert(exchange->open > 0);
    if (session == NULL) {
        exchange->open--;
        call_deinit(call);
        exchange_settle(exchange);
        return;
    }
    request_forget(session, call);
    list_push(&session->answered, &call->node);
    session->waiting_bytes += call_memory(call);
    reads_release(session, call);
    exchange_pump(session);
}

/* The client is answered; the call stays until the node gives it back. */
static void call_give_up(struct call *call)
{
    struct exchange *exchange = call->exchange;
    struct session *session = exchange->session;
    if (session == NULL) {
        return;
    }
    assert(exchange->open > 0);
    reads_release(session, call); /* so a held read, whose deadline is later, never comes here */
    window_give_back(session, call);
    call->given_up = true;
    exchange->late++;
    exchange->open--;
    exchange->place = (uint32_t)(call - exchange->calls);
    if (!session_ending(session)) {
        exchange_reply_code(exchange, &call->rpc, call,
                            call->kind == CALL_EXECUTE ? CODE_UNKNOWN : CODE_READ_TIMEOUT);
    }
    exchange_settle(exchange);
}

void exchange_expire(struct gateway_worker *worker)
{
    const uint64_t now_ns = clock_monotonic_ns(worker->options->clock);
    while (!list_empty(&worker->waiting)) {
        struct call *call = CONTAINER_OF(worker->waiting.next, struct call, waiting);
        if (now_ns < call->deadline_ns + REQUEST_LATE_MS * UINT64_C(1000000)) {
            return;
        }
        list_remove(&call->waiting);
        call_give_up(call);
    }
}

static bool call_scans(const struct call *call)
{
    return call->kind == CALL_SCAN && call->code == CODE_OK &&
           !session_ending(call->exchange->session);
}

static bool request_submit(struct exchange *exchange, struct call *call);

/* advance_to is submitted again until everything that is due has expired. False: answer it now. */
static bool advance_repeats(struct call *call)
{
    struct exchange *exchange = call->exchange;
    if (!call->rpc.clock_advances || call->code != CODE_OK || session_ending(exchange->session) ||
        metric_get(call->worker->options->metrics, METRIC_HOLDS_OVERDUE) == 0) {
        return false;
    }
    exchange->open--;
    exchange->place = (uint32_t)(call - exchange->calls);
    if (!request_submit(exchange, call)) {
        call_deinit(call);
        exchange_settle(exchange);
    }
    return true;
}

/* Rejects a read, before it is scanned or rendered, if its client must not hold more memory. */
static void call_budget(struct session *session, struct call *call)
{
    if (call->kind != CALL_EXECUTE && call->code == CODE_OK && !call->rpc.clock_advances &&
        !responses_admit(session)) {
        session->shortage = SHORTAGE_MEMORY;
        call->code = CODE_OVERLOADED;
    }
}

void exchange_pump(struct session *session)
{
    while (!session_write_full(session) && session->state != SESSION_CLOSED &&
           !list_empty(&session->answered)) {
        struct call *call = CONTAINER_OF(session->answered.next, struct call, node);
        const bool scans = call_scans(call);
        if (!turn_allows(session, scans)) {
            const uint32_t put_off = scans && list_empty(&session->scanning) ? 1 : 0;
            metric_add(session->worker->options->metrics, METRIC_SCANS_PUT_OFF, put_off);
            turn_wait(session);
            break;
        }
        list_remove(&call->node);
        window_give_back(session, call);
        session->waiting_bytes -= call_memory(call);
        call_budget(session, call);
        if (!advance_repeats(call) && !feed_begin(session, call)) {
            call_answer(call);
        }
        turn_charge(session, scans);
    }
    (void)responses_count(session);
}

void exchange_resume(struct session *session, struct call *call)
{
    window_take(session, call);
    list_push(&session->answered, &call->node);
    session->waiting_bytes += call_memory(call);
}

void exchange_abandon(struct session *session)
{
    feeds_drop(session);
    for (struct call *call = session->order.newest; call != NULL; call = call->earlier) {
        if (call->kind != CALL_EXECUTE) {
            list_remove(&call->waiting);
            list_push(&session->answered, &call->node);
        }
    }
    session->order.newest = NULL;
    for (struct list *node; (node = list_pop(&session->answered)) != NULL;) {
        struct call *call = CONTAINER_OF(node, struct call, node);
        assert(call->exchange->open > 0);
        call->exchange->open--;
        call_deinit(call);
    }
    for (struct list *node; (node = list_pop(&session->exchanges)) != NULL;) {
        struct exchange *exchange = CONTAINER_OF(node, struct exchange, node);
        assert(!exchange->reading);
        exchange->session = NULL;
        exchange_settle(exchange);
    }
}

/* ---- requests ------------------------------------------------------------------------------ */

/* Answers a request without having read more of it than its id. */
static void request_refuse(struct exchange *exchange, struct rpc_request *request,
                           const struct value *value, enum code code)
{
    struct envelope envelope = {0};
    struct failure failure = {0};
    const enum code read = envelope_read(value, &envelope, &failure);
    request->id = envelope.id;
    if (text_equal(envelope.method, text_of(method_name(METHOD_SESSION_LOGIN)))) {
        login_spoil(exchange->session);
    }
    if (read != CODE_OK) {
        render_failure(request, &failure, exchange_reply_begin(exchange->session));
        request_told(exchange->session, request, NULL, read);
        exchange_reply_end(exchange);
    } else if (envelope.is_notification) {
        metric_add(exchange->session->worker->options->metrics, METRIC_NOTIFICATIONS, 1);
    } else {
        exchange_reply_code(exchange, request, NULL, code);
    }
}

/* True: the call is the node's, or waits for earlier writes. */
static bool request_submit(struct exchange *exchange, struct call *call)
{
    struct session *session = exchange->session;
    struct gateway_worker *worker = session->worker;
    const struct gateway_options *options = worker->options;
    if (atomic_load(&worker->draining)) {
        exchange_reply_code(exchange, &call->rpc, NULL, CODE_SHUTTING_DOWN);
        return false;
    }
    call->worker = worker;
    call->share = login_share(session);
    const uint64_t timeout_ms = MUTANT("request-timeout-late") ? 6000 : options->request_timeout_ms;
    call->deadline_ns = clock_monotonic_ns(options->clock) + timeout_ms * 1000000;
    exchange->open++;
    window_take(session, call);
    list_push(&worker->waiting, &call->waiting);
    const bool is_write = call->kind == CALL_EXECUTE;
    if (call_order_holds(&session->order, call)) {
        session->waiting_bytes += call_memory(call);
        call_order_add(&session->order, call);
        return true;
    }
    const bool is_sent = call_send(call, false);
    if (is_sent && is_write) {
        call_order_add(&session->order, call);
    }
    return is_sent;
}

static void request_begin(struct exchange *exchange, struct call *call, const struct value *value)
{
    struct session *session = exchange->session;
    const struct gateway_options *options = session->worker->options;
    metric_add(options->metrics, METRIC_REQUESTS, 1);
    call->bytes = value_source(value).size;
    session->shortage = window_shortage(session, call->bytes);
    if (session->shortage != SHORTAGE_NONE) {
        request_refuse(exchange, &call->rpc, value, CODE_OVERLOADED);
        return;
    }
    struct failure failure = {0};
    call->ledger = options->ledger;
    enum prepared prepared = method_prepare(value, call, &failure);
    if (prepared <= PREPARED_FAILURE) {
        login_malformed(session, &failure);
    } else if (login_admit(session, call, !exchange->is_array, &failure) != CODE_OK) {
        prepared = login_defers(call, &failure) ? PREPARED_CALL : PREPARED_FAILURE;
    }
    if (prepared > PREPARED_FAILURE &&
        cluster_prepare(&options->backend, call, &failure) != CODE_OK) {
        prepared = PREPARED_FAILURE;
    }
    if (prepared != PREPARED_FAILURE && !feed_allows(session, call, &failure)) {
        prepared = PREPARED_FAILURE;
    }
    exchange->items += prepared == PREPARED_CALL ? call->rpc.items_count : 0;
    if (exchange->items > ARRAY_ITEMS_MAX) {
        prepared = PREPARED_FAILURE;
        failure_set(&failure, CODE_TOO_MANY_ITEMS, "items",
                    "the batches of one message can have at most 65536 items in total");
    }
    switch (prepared) {
    case PREPARED_CALL:
        if (request_submit(exchange, call)) {
            return;
        }
        break;
    case PREPARED_FAILURE:
        if (call->rpc.has_method && call->rpc.method == METHOD_SESSION_LOGIN) {
            login_spoil(session);
        }
        render_failure(&call->rpc, &failure, exchange_reply_begin(session));
        request_told(session, &call->rpc, NULL, failure.code);
        exchange_reply_end(exchange);
        break;
    case PREPARED_LOGIN:
        exchange->replied = true; /* by login_answer */
        login_begin(session, call);
        break;
    case PREPARED_IMMEDIATE:
        if (call->rpc.method == METHOD_CLUSTER_CLIENTS) {
            usage_render(session->worker, &call->rpc, exchange_reply_begin(session));
        } else {
            render_immediate(call, &options->backend, exchange_reply_begin(session));
        }
        call->rpc.refusals.items = call->rpc.refused_count;
        if (exchange_reply_fits(exchange, REPLIES_WHOLE_BYTES_MAX)) {
            request_told(session, &call->rpc, NULL, CODE_OK);
            exchange_reply_end(exchange);
        } else {
            session->shortage = SHORTAGE_WINDOW;
            exchange_reply_code(exchange, &call->rpc, NULL, CODE_OVERLOADED);
        }
        break;
    case PREPARED_NOTIFICATION:
        metric_add(options->metrics, METRIC_NOTIFICATIONS, 1);
        break;
    }
    call_deinit(call);
}

/*
 * While the node takes nothing more to execute, such a request costs it a glance: without a tree,
 * without memory. What is refused so is not checked any further.
 */
static bool refused_at_a_glance(struct session *session, struct text text)
{
    const struct gateway_backend *backend = &session->worker->options->backend;
    const uint32_t cost = (uint32_t)(text.size / PAYMENT_TEXT_BYTES);
    const bool is_bulk = cost > ENTRY_COMMANDS_ENOUGH && backend->spares != NULL;
    if (backend->busy == NULL || (!is_bulk && !backend->busy(backend->data))) {
        return false;
    }
    if (backend->spares != NULL && backend->spares(backend->data, login_share(session), cost)) {
        return false;
    }
    struct rpc_request request = {.id = {.kind = REQUEST_ID_NULL}};
    struct text name;
    if (!glance(text, &request.id, &name) || !method_find(name, &request.method) ||
        !method_executes(request.method)) {
        return false;
    }
    request.has_method = true;
    metric_add(session->worker->options->metrics, METRIC_REQUESTS, 1);
    session->worker->overloaded = true;
    if (is_bulk) {
        session_rest(session);
    }
    session->shortage = SHORTAGE_WRITES;
    struct buffer *reply = exchange_reply_begin(session);
    request_trace(session, &request, CODE_OVERLOADED);
    render_code(&request, CODE_OVERLOADED, reply);
    request_told(session, &request, NULL, CODE_OVERLOADED);
    if (reply->failed) {
        session_end(session, WEBSOCKET_INTERNAL, "out of memory");
    } else {
        session_reply(session,
                      (struct text){.data = (const char *)reply->data, .size = reply->size});
    }
    return true;
}

/* Large batches in plain form; all else, and all that is refused, goes the long way: false. */
static bool batch_begin(struct session *session, struct text text)
{
    if (text.size < BATCH_TEXT_BYTES_MIN || window_shortage(session, text.size) != SHORTAGE_NONE ||
        atomic_load(&session->worker->draining)) {
        return false;
    }
    struct exchange *exchange = exchange_open(session, 1);
    if (exchange == NULL) {
        return true;
    }
    struct call *call = &exchange->calls[0];
    struct failure ignored;
    if (!batch_text_read(text, call) || login_admit(session, call, true, &ignored) != CODE_OK) {
        call_deinit(call);
        list_remove(&exchange->node);
        free(exchange);
        return false;
    }
    call->bytes = text.size;
    metric_add(session->worker->options->metrics, METRIC_REQUESTS, 1);
    exchange->reading = true;
    if (!request_submit(exchange, call)) {
        call_deinit(call);
    }
    exchange->reading = false;
    exchange_settle(exchange);
    return true;
}

/* Nothing of the text is executed, and each of its requests is told so. */
static void text_refuse(struct exchange *exchange, struct text text, const struct failure *failure)
{
    struct request_id ids[ENVELOPES_MAX] = {{.kind = REQUEST_ID_NULL}};
    const uint32_t ids_count = glance_ids(text, &exchange->is_array, ids);
    if (ids_count == 0) {
        ids[0].kind = REQUEST_ID_NULL;
    }
    const enum shortage shortage = exchange->session->shortage;
    for (uint32_t i = 0; i < ids_count || i == 0; i++) {
        exchange->session->shortage = shortage;
        struct rpc_request request = {.id = ids[i]};
        exchange->place = i;
        render_failure(&request, failure, exchange_reply_begin(exchange->session));
        request_told(exchange->session, &request, NULL, failure->code);
        exchange_reply_end(exchange);
    }
    exchange_settle(exchange);
}

void exchange_begin(struct session *session, struct text text)
{
    const bool admitted = login_refusal(session) == CODE_OK;
    struct message message = {0};
    struct failure failure = {0};
    enum code code = login_admit_bytes(session, text.size, &failure);
    if (code == CODE_OK && admitted &&
        (refused_at_a_glance(session, text) || batch_begin(session, text))) {
        return;
    }
    if (code == CODE_OK) {
        code = message_read(session->worker->reader, text, &message, &failure);
    }
    struct exchange *exchange = exchange_open(session, code == CODE_OK ? message.count : 0);
    if (exchange == NULL) {
        return;
    }
    if (code != CODE_OK) {
        login_malformed(session, &failure);
        text_refuse(exchange, text, &failure);
        return;
    }
    exchange->is_array = message.is_array;
    exchange->reading = true;
    for (const struct value *value = message.first; value != NULL;
         value = message_next(&message, value)) {
        request_begin(exchange, &exchange->calls[exchange->place], value);
        exchange->place++;
    }
    exchange->reading = false;
    exchange_settle(exchange);
}
