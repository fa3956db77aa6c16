/*
 * From one request of a message to a call: the envelope, the method's row, the row's parser.
 */
#include "gateway/methods/method.h"

#include "base/check.h"
#include "base/text/nearest.h"
#include "gateway/methods/method_table.h"
#include "ledger/model/codec.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Items refused by the parser: index, code and id, and the failure's texts. */
enum {
    REFUSED_ITEM_BYTES_MAX = 48 + FAILURE_PARAM_BYTES_MAX + FAILURE_MESSAGE_BYTES_MAX,
    REFUSED_BYTES_MAX = BATCH_ITEMS_MAX * REFUSED_ITEM_BYTES_MAX
};

static const struct method *const rows[METHOD_COUNT] = {
    [METHOD_CURRENCY_LIST] = &method_currency_list,
    [METHOD_USER_LIST] = &method_user_list,
    [METHOD_MANDATE_LIST] = &method_mandate_list,
    [METHOD_RULE_LIST] = &method_rule_list,
    [METHOD_PERIOD_GET] = &method_period_get,
    [METHOD_ACCOUNT_GET] = &method_account_get,
    [METHOD_ACCOUNT_LIST] = &method_account_list,
    [METHOD_ACCOUNT_STATEMENT] = &method_account_statement,
    [METHOD_ACCOUNT_SUM] = &method_account_sum,
    [METHOD_PAYMENT_BATCH] = &method_payment_batch,
    [METHOD_PAYMENT_SIMULATE] = &method_payment_simulate,
    [METHOD_PAYMENT_APPROVE] = &method_payment_approve,
    [METHOD_PAYMENT_REJECT] = &method_payment_reject,
    [METHOD_PAYMENT_GET] = &method_payment_get,
    [METHOD_PAYMENT_LIST] = &method_payment_list,
    [METHOD_EVENT_LIST] = &method_event_list,
    [METHOD_EVENT_SUBSCRIBE] = &method_event_subscribe,
    [METHOD_EVENT_UNSUBSCRIBE] = &method_event_unsubscribe,
    [METHOD_LEDGER_TOTALS] = &method_ledger_totals,
    [METHOD_LEDGER_INFO] = &method_ledger_info,
    [METHOD_LEDGER_DIGEST] = &method_ledger_digest,
    [METHOD_CLUSTER_STATUS] = &method_cluster_status,
    [METHOD_CLUSTER_CLOCK] = &method_cluster_clock,
    [METHOD_CLUSTER_CLIENTS] = &method_cluster_clients,
    [METHOD_CLUSTER_ADD] = &method_cluster_add,
    [METHOD_CLUSTER_REMOVE] = &method_cluster_remove,
    [METHOD_CLUSTER_LEAD] = &method_cluster_lead,
    [METHOD_SESSION_LOGIN] = &method_session_login,
    [METHOD_RPC_DISCOVER] = &method_rpc_discover,
};

struct method method_row(enum method_kind kind)
{
    assert(kind >= METHOD_FIRST && kind < METHOD_COUNT);
    return (uint32_t)kind < COMMAND_KINDS ? method_of_command(command_row(kind)) : *rows[kind];
}

const char *method_name(enum method_kind method)
{
    return method_row(method).name;
}

bool method_find(struct text name, enum method_kind *method)
{
    for (uint32_t i = METHOD_FIRST; i < METHOD_COUNT; i++) {
        if (text_equal(name, text_of(method_name((enum method_kind)i)))) {
            *method = (enum method_kind)i;
            return true;
        }
    }
    return false;
}

static void method_unknown(struct text name, struct failure *failure)
{
    struct nearest nearest = {.given = name};
    for (uint32_t i = METHOD_FIRST; i < METHOD_COUNT; i++) {
        nearest_offer(&nearest, method_name((enum method_kind)i));
    }
    char message[FAILURE_MESSAGE_BYTES_MAX];
    (void)snprintf(message, sizeof(message), "unknown method%s", nearest.hint);
    failure_set(failure, CODE_METHOD_NOT_FOUND, NULL, nearest.hint[0] != '\0' ? message : NULL);
}

enum right method_right(const struct rpc_request *request)
{
    assert(request->has_method);
    return request->clock_set || request->clock_advances ? RIGHT_ADMIN
                                                         : method_row(request->method).right;
}

bool method_executes(enum method_kind method)
{
    return (uint32_t)method < COMMAND_KINDS || method == METHOD_PAYMENT_BATCH ||
           method == METHOD_PAYMENT_APPROVE || method == METHOD_PAYMENT_REJECT;
}

void call_init(struct call *call)
{
    *call = (struct call){.rpc = {.id = {.kind = REQUEST_ID_NULL}}};
    list_init(&call->node);
    list_init(&call->waiting);
    buffer_init(&call->request, REQUEST_BYTES_MAX);
    buffer_init(&call->answer, ANSWER_BYTES_MAX);
    buffer_init(&call->rpc.refused, REFUSED_BYTES_MAX);
}

static void call_drop_filter(struct call *call)
{
    free(call->filter);
    call->filter = NULL;
}

void call_deinit(struct call *call)
{
    buffer_deinit(&call->request);
    buffer_deinit(&call->answer);
    buffer_deinit(&call->rpc.refused);
    call_drop_filter(call);
}

enum prepared method_prepare(const struct value *value, struct call *call, struct failure *failure)
{
    struct rpc_request *request = &call->rpc;
    request->has_method = false;
    request->clock_set = false;
    request->clock_advances = false;
    request->items_count = 0;
    request->refused_count = 0;
    request->brief = false;
    request->terse = false;
    request->waits = false;
    buffer_clear(&request->refused);
    struct envelope envelope;
    enum code code = envelope_read(value, &envelope, failure);
    request->id = envelope.id;
    if (code != CODE_OK) {
        return PREPARED_FAILURE;
    }
    if (envelope.is_notification) {
        return PREPARED_NOTIFICATION;
    }
    if (!method_find(envelope.method, &request->method)) {
        method_unknown(envelope.method, failure);
        return PREPARED_FAILURE;
    }
    request->has_method = true;
    if (envelope.params != NULL && value_kind(envelope.params) != VALUE_OBJECT) {
        failure_set(failure, CODE_FIELD_INVALID, "params",
                    "params must be an object of named fields");
        return PREPARED_FAILURE;
    }
    buffer_clear(&call->request);
    call_drop_filter(call);
    call->read_mode = READ_LINEARIZABLE;
    call->min_seq = 0;
    bool immediate = false;
    code = method_row(request->method).parse(envelope.params, call, &immediate, failure);
    if (code != CODE_OK) {
        return PREPARED_FAILURE;
    }
    if (immediate) {
        return request->method == METHOD_SESSION_LOGIN ? PREPARED_LOGIN : PREPARED_IMMEDIATE;
    }
    if (call->request.failed) {
        failure_set(failure, CODE_OVERLOADED, NULL, NULL);
        return PREPARED_FAILURE;
    }
    return PREPARED_CALL;
}

void fields_read_mode(struct fields *fields, uint32_t index, struct call *call)
{
    const uint32_t stale_index = index + 1;
    if (fields_has(fields, index) && fields_has(fields, stale_index)) {
        fields_fail(fields, stale_index, CODE_FIELDS_EXCLUSIVE,
                    "min_seq and stale cannot be used together");
        return;
    }
    int64_t min_seq = 0;
    bool stale = false;
    fields_integer(fields, index, 0, JSON_INTEGER_MAX, &min_seq);
    fields_boolean(fields, stale_index, &stale);
    if (fields_has(fields, index)) {
        call->read_mode = READ_MIN_SEQ;
        call->min_seq = (uint64_t)min_seq;
    } else if (stale) {
        call->read_mode = READ_STALE;
    }
}

void fields_final(struct fields *fields, struct call *call)
{
    fields_boolean(fields, fields->count - 1, &call->query.final);
    call->query.asked_to = call->query.to;
    /* Only a read barrier tells how late it is in an idle ledger. */
    if (call->query.final && call->read_mode == READ_MIN_SEQ) {
        call->read_mode = READ_LINEARIZABLE;
    }
}

void call_set_query(struct call *call, enum query_kind kind)
{
    call->query = (struct query){.kind = kind, .asker = call->sender, .limit = LIST_ITEMS_DEFAULT};
    call->kind = query_is_scan(&call->query) ? CALL_SCAN : CALL_READ;
}

void refused_item_write(struct buffer *out, uint32_t index, const struct uuid *payment,
                        const struct failure *failure)
{
    assert(index < BATCH_ITEMS_MAX);
    write_u32(out, index);
    write_u32(out, failure->code);
    write_text(out, text_of(failure->param));
    write_text(out, text_of(failure->message));
    write_bytes(out, payment->bytes, sizeof payment->bytes);
}

bool refused_item_read(struct reader *reader, struct refused_item *item)
{
    if (reader_left(reader) == 0) {
        return false;
    }
    item->index = read_u32(reader);
    item->code = (enum code)read_u32(reader);
    item->param = read_text(reader, FAILURE_PARAM_BYTES_MAX);
    item->message = read_text(reader, FAILURE_MESSAGE_BYTES_MAX);
    item->payment = (struct uuid){0};
    (void)read_uuid(reader, &item->payment); /* false for a zero id */
    assert(!reader->failed);                 /* our own bytes */
    return true;
}
