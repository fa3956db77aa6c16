/* What is told of a request once it has its answer: in the metrics, and in the log. */
#include "gateway/session/request_log.h"

#include "base/check.h"
#include "base/crypto/key.h"
#include "base/system/log.h"
#include "gateway/methods/method.h"
#include "gateway/methods/request_about.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum {
    FIELDS_MAX = 16,
    SLOW_MS = 1000, /* from there on a success is a warning, too */
    NUMBER_BYTES = 24
};

/* Nobody knows, or nobody should have to: a person has to look. */
static bool is_grave(enum code code)
{
    return code == CODE_UNKNOWN || code == CODE_INTERNAL;
}

/* The cluster could not serve it. */
static bool is_failure(enum code code)
{
    return code >= CODE_OVERLOADED && code <= CODE_INTERNAL;
}

void request_log_init(struct request_log *log, uint32_t node, uint32_t lines_max)
{
    *log = (struct request_log){.node = node, .lines_max = lines_max};
    /* More than a second has lines, mostly: traces of a former process do not come again soon. */
    const uint64_t wall_ns = (uint64_t)clock_wall_ns(clock_system());
    atomic_store(&log->traces, (uint32_t)(wall_ns / (UINT64_C(1000000000) / 1024)));
}

/* Takes a place in this second. Two threads that begin one together may give it a line more. */
static bool line_take(struct request_log *log, const struct session *session, bool is_error)
{
    struct log_allowance *allowance =
        session->login.refusal == CODE_OK ? &log->admitted : &log->strangers;
    const uint32_t lines_max = atomic_load_explicit(&log->lines_max, memory_order_relaxed);
    const uint64_t second = session->worker->now_ms / 1000;
    if (atomic_load_explicit(&allowance->second, memory_order_relaxed) != second) {
        atomic_store_explicit(&allowance->second, second, memory_order_relaxed);
        atomic_store_explicit(&allowance->lines, 0, memory_order_relaxed);
    }
    const uint32_t lines = atomic_load_explicit(&allowance->lines, memory_order_relaxed);
    if (lines >= (is_error ? lines_max : (lines_max + 1) / 2)) {
        return false;
    }
    atomic_fetch_add_explicit(&allowance->lines, 1, memory_order_relaxed);
    return true;
}

static void trace_give(struct request_log *log, struct rpc_request *request)
{
    (void)snprintf(request->trace, sizeof request->trace, "%u-%08" PRIx32, log->node,
                   atomic_fetch_add_explicit(&log->traces, 1, memory_order_relaxed));
}

void request_trace(struct session *session, struct rpc_request *request, enum code code)
{
    struct request_log *log = session->worker->options->request_log;
    request->trace[0] = '\0';
    if (log != NULL && is_failure(code) && log_takes(is_grave(code) ? LOG_WARN : LOG_INFO) &&
        line_take(log, session, true)) {
        trace_give(log, request);
    }
}

void request_forget(const struct session *session, struct call *call)
{
    if (call->kind == CALL_SCAN) {
        return; /* it has not run yet, and its query borrows the request's bytes */
    }
    if (session_write_full(session) || !list_empty(&session->answered)) {
        buffer_deinit(&call->request);
    }
}

/* ---- the line ------------------------------------------------------------------------------- */

struct fields_list {
    struct log_field fields[FIELDS_MAX];
    uint32_t count;
};

static void add(struct fields_list *list, const char *name, struct text value, bool is_number)
{
    assert(list->count < FIELDS_MAX);
    if (value.size > 0) {
        list->fields[list->count++] =
            (struct log_field){.name = name, .value = value, .is_number = is_number};
    }
}

static void add_number(struct fields_list *list, const char *name, uint64_t value,
                       char text[NUMBER_BYTES])
{
    (void)snprintf(text, NUMBER_BYTES, "%" PRIu64, value);
    add(list, name, text_of(text), true);
}

/* A key has the form of an id, and is sent as one when arguments are mixed up. */
static struct text id_shown(const char *data, size_t size)
{
    const struct text id = {.data = data, .size = size};
    struct digest fingerprint;
    return key_fingerprint(id, &fingerprint) ? TEXT("plk1_...") : id;
}

static struct text account_of(const struct request_about *about, int side)
{
    return id_shown(about->accounts[side], about->accounts_size[side]);
}

/* What the request was about, as far as it was understood. */
static void about_add(struct fields_list *list, const struct rpc_request *request,
                      const struct call *call, const struct request_about *about,
                      char uuid[UUID_TEXT_BYTES])
{
    const struct uuid *payment = &about->payment;
    const bool reads = call != NULL && call->kind != CALL_EXECUTE;
    if (reads && uuid_valid(&call->query.id)) {
        payment = &call->query.id;
    }
    if (uuid_valid(payment)) {
        uuid_format(payment, uuid);
        add(list, "payment", text_of(uuid), false);
    }
    const bool pays = request->items_count > 0 ||
                      (request->has_method && request->method == (enum method_kind)COMMAND_PAYMENT);
    add(list, pays ? "debit" : "account", account_of(about, 0), false);
    add(list, "credit", account_of(about, 1), false);
    if (reads) {
        add(list, "account", id_shown(call->query.account, call->query.account_size), false);
    }
}

/* Who watches asks again and again (pages, probes): only what goes wrong then is worth a line. */
static bool is_watching(const struct rpc_request *request, const struct call *call)
{
    return call == NULL ? request->items_count == 0 && request->method != METHOD_SESSION_LOGIN
                        : call->kind != CALL_EXECUTE && call->read_mode == READ_STALE;
}

static enum log_level level_of(const struct rpc_request *request, const struct call *call,
                               enum code code, uint64_t time_us)
{
    if (is_grave(code) || time_us >= SLOW_MS * 1000) {
        return LOG_WARN;
    }
    return code == CODE_OK && is_watching(request, call) ? LOG_DEBUG : LOG_INFO;
}

/* A batch without one item fit to be sent has no call. */
static uint32_t items_refused(const struct rpc_request *request)
{
    return request->refusals.items > 0 ? request->refusals.items : request->refused_count;
}

static void line_write(enum log_level level, const struct session *session,
                       const struct rpc_request *request, const struct call *call, enum code code,
                       uint64_t time_us)
{
    char numbers[4][NUMBER_BYTES];
    char uuid[UUID_TEXT_BYTES];
    struct fields_list list = {.count = 0};
    const struct code_info *info = code == CODE_OK ? NULL : code_info(code);
    if (request->has_method) {
        add(&list, "method", text_of(method_name(request->method)), false);
    }
    add(&list, "code", text_of(info == NULL ? "ok" : info->name), false);
    if (call != NULL && !request->waited) {
        (void)snprintf(numbers[0], NUMBER_BYTES, "%" PRIu64 ".%" PRIu64, time_us / 1000,
                       time_us % 1000 / 100);
        add(&list, "ms", text_of(numbers[0]), true);
    }
    add(&list, "trace", text_of(request->trace), false);
    add(&list, "rpc", (struct text){.data = request->id.text, .size = request->id.size}, false);
    if (session->login.given && session->login.found) {
        add(&list, "user", text_of(session->login.who.id), false);
    }
    add(&list, "from", text_of(stream_peer_address(session->stream)), false);
    const struct request_about about = call == NULL ? request->about : about_answered(call);
    if (request->items_count > 0) {
        add_number(&list, "items", request->items_count, numbers[1]);
        add_number(&list, "refused", items_refused(request), numbers[2]);
    }
    if (about.refusal != CODE_OK) {
        add(&list, "refusal", text_of(code_info(about.refusal)->name), false);
    }
    about_add(&list, request, call, &about, uuid);
    if (call != NULL && call->seq != 0) {
        add_number(&list, "seq", call->seq, numbers[3]);
    }
    log_fields(level, "request", list.fields, list.count);
}

static void item_line_write(const struct session *session, const struct rpc_request *request,
                            const struct item_error *error, const struct request_about *about)
{
    char index[NUMBER_BYTES];
    char uuid[UUID_TEXT_BYTES];
    struct fields_list list = {.count = 0};
    add(&list, "code", text_of(code_info(error->code)->name), false);
    add(&list, "trace", text_of(request->trace), false);
    add_number(&list, "index", error->index, index);
    if (session->login.given && session->login.found) {
        add(&list, "user", text_of(session->login.who.id), false);
    }
    about_add(&list, request, NULL, about, uuid);
    log_fields(LOG_INFO, "item", list.fields, list.count);
}

/*
 * Logs the refused items of a batch that left no record in the ledger, while this second has room.
 * The innocent items of an aborted atomic batch get no line: the item at fault explains them.
 */
static void item_lines_write(struct request_log *log, const struct session *session,
                             const struct rpc_request *request, const struct call *call)
{
    struct command_walk walk = command_walk_of(call);
    uint32_t malformed = 0;
    for (uint32_t i = 0; i < request->refusals.items; i++) {
        const struct item_error *error = &request->item_errors[i];
        malformed += error->malformed ? 1 : 0;
        if (error->recorded || error->code == CODE_BATCH_ABORTED) {
            continue;
        }
        if (!line_take(log, session, true)) {
            return;
        }
        struct request_about about = {.payment = error->payment};
        if (!error->malformed) {
            about_command_at(&about, &walk, error->index - malformed, error->leg);
        }
        item_line_write(session, request, error, &about);
    }
}

/* ---- counting ------------------------------------------------------------------------------- */

static enum request_class class_of(const struct call *call)
{
    if (call->kind == CALL_EXECUTE) {
        const int method = (int)call->rpc.method;
        return method == COMMAND_PAYMENT || method == METHOD_PAYMENT_BATCH ? CLASS_PAY
                                                                           : CLASS_CHANGE;
    }
    return call->kind == CALL_SCAN ? CLASS_LIST : CLASS_READ;
}

static void refused_count(struct metrics *metrics, enum code code)
{
    metric_add(metrics, METRIC_REQUESTS_REFUSED, 1);
    if (!is_failure(code)) {
        return;
    }
    metric_add(metrics, METRIC_REQUESTS_FAILED, 1);
    if (code == CODE_OVERLOADED) {
        metric_add(metrics, METRIC_OVERLOADED, 1);
    } else if (code == CODE_UNKNOWN) {
        metric_add(metrics, METRIC_UNKNOWN, 1);
    }
}

static void items_count(struct tally *tally, const struct rpc_request *request)
{
    tally_add(&tally->items[CODE_OK], request->items_count - request->refusals.items);
    for (uint32_t i = 0; i < request->refusals.items; i++) {
        tally_add(&tally->items[request->item_errors[i].code], 1);
    }
}

/* Reports the cause of an overload, and sends the client away from a node that stays unready. */
static void failure_note(struct session *session, const struct call *call, enum code code)
{
    const struct gateway_worker *worker = session->worker;
    if (code == CODE_OVERLOADED) {
        const enum shortage of_node =
            call != NULL && call->kind == CALL_EXECUTE ? SHORTAGE_WRITES : SHORTAGE_READS;
        party_report(session, session->shortage != SHORTAGE_NONE ? session->shortage : of_node);
    }
    session->shortage = SHORTAGE_NONE;
    if (is_failure(code) && worker->unready_ms != 0 && !atomic_load(&worker->draining) &&
        worker->now_ms - worker->unready_ms >= worker->times->unready_ms) {
        session->leaves = true;
    }
}

void request_told(struct session *session, struct rpc_request *request, const struct call *call,
                  enum code code)
{
    struct gateway_worker *worker = session->worker;
    const struct gateway_options *options = worker->options;
    struct request_log *log = options->request_log;
    assert((unsigned)code <= CODE_VALUE_MAX);
    uint64_t time_us = 0;
    tally_add(&worker->tally.answers[code], 1);
    party_count_request(session);
    if (code != CODE_OK) {
        session->refused_code = code;
        refused_count(options->metrics, code);
        failure_note(session, call, code);
    }
    const bool has_items =
        request->items_count > 0 && code == CODE_OK && request->method != METHOD_PAYMENT_SIMULATE;
    if (has_items) {
        items_count(&worker->tally, request);
    }
    if (call != NULL && !request->waited) {
        const uint64_t begin_ns =
            call->deadline_ns - (uint64_t)options->request_timeout_ms * 1000000;
        time_us = (clock_monotonic_ns(options->clock) - begin_ns) / 1000;
        tally_time(&worker->tally, class_of(call), time_us);
    }
    const enum log_level level = level_of(request, call, code, time_us);
    if (log == NULL || !log_takes(level)) {
        return;
    }
    const bool is_error = code != CODE_OK || items_refused(request) > 0;
    if (request->trace[0] == '\0') {
        if (!line_take(log, session, is_error)) {
            tally_add(&worker->tally.unlogged, 1);
            return;
        }
        trace_give(log, request);
    }
    line_write(level, session, request, call, code, time_us);
    if (has_items && log_takes(LOG_INFO)) {
        item_lines_write(log, session, request, call);
    }
    request->trace[0] = '\0';
}
