/*
 * Replies: the envelope, errors, and which file writes the rest.
 */
#include "gateway/render/render.h"

#include "base/check.h"
#include "base/system/clock.h"
#include "gateway/methods/members.h"
#include "gateway/methods/method_table.h"
#include "gateway/render/render_parts.h"

#include <stdio.h>

/* JSON-RPC classes. The last two rest on the ledger's state without a seq of their own. */
enum {
    CLASS_INVALID_REQUEST = -32600,
    CLASS_INVALID_PARAMS = -32602,
    CLASS_CONFLICT = -32011,
    CLASS_NOT_FOUND = -32012
};

struct json_writer reply_begin(const struct rpc_request *request, struct buffer *out)
{
    struct json_writer writer = json_writer_of(out);
    const struct text start = TEXT("{\"jsonrpc\":\"2.0\",\"id\":");
    write_bytes(out, start.data, start.size);
    if (request == NULL) {
        json_null(&writer);
    } else {
        json_request_id(&writer, &request->id);
    }
    return writer;
}

void reply_end(struct json_writer *writer)
{
    json_object_close(writer);
}

void position_write(struct json_writer *writer, const struct position_shown *position)
{
    json_field_unsigned(writer, "seq", position->seq);
    json_field_unsigned(writer, "term", position->term);
    json_field_time(writer, "time", position->time_ns);
}

/* Whether the request itself is at fault: what is wrong with a field then begins with its path. */
static bool blames_field(const struct code_info *info)
{
    return info->rpc_number == CLASS_INVALID_REQUEST || info->rpc_number == CLASS_INVALID_PARAMS ||
           info->rpc_number == CLASS_CONFLICT;
}

void error_write(struct json_writer *writer, const struct error_shown *error)
{
    const struct code_info *info = code_info(error->code);
    assert(info != NULL);
    const struct text said = error->message.size > 0 ? error->message : text_of(info->text);
    json_key(writer, "error");
    json_object_open(writer);
    if (error->param.size == 0 || !blames_field(info)) {
        error_json(writer, error, info, said);
    } else {
        uint8_t message_bytes[FAILURE_PARAM_BYTES_MAX + FAILURE_MESSAGE_BYTES_MAX];
        struct buffer message = scratch_of(message_bytes, sizeof message_bytes);
        write_bytes(&message, error->param.data, error->param.size);
        write_bytes(&message, ": ", 2);
        write_bytes(&message, said.data, said.size);
        error_json(writer, error, info, (struct text){(const char *)message.data, message.size});
    }
    json_object_close(writer);
}

void error_reply(const struct rpc_request *request, const struct error_shown *error,
                 struct buffer *out)
{
    struct json_writer writer = reply_begin(request, out);
    error_write(&writer, error);
    reply_end(&writer);
}

/* What `data` says of the object that the refusal is about. */
static void about_fill(const struct outcome *outcome, struct error_shown *error)
{
    switch ((int)outcome->code) {
    case CODE_INSUFFICIENT_FUNDS:
        error->sweep = outcome_sweep_short(outcome);
        error->available_unseen = outcome->subject.size == 0;
        error->currency = outcome->currency;
        error->available = outcome->available;
        error->needed = outcome->needed;
        error->account = outcome->subject;
        break;
    case CODE_OVERFLOW:
    case CODE_EXCEEDS_ORIGINAL:
        error->currency = outcome->currency;
        error->available = outcome->available;
        error->needed = outcome->needed;
        break;
    case CODE_LIMIT_EXCEEDED:
    case CODE_APPROVAL_NEEDED:
        error->limited = outcome->subject.size > 0 ? outcome : NULL;
        break;
    case CODE_HOLD_ENDED:
        error->status =
            outcome->status == PAYMENT_PLAIN ? NULL : payment_status_text(outcome->status);
        break;
    case CODE_CONDITION_FAILED:
    case CODE_ACCOUNT_FROZEN:
    case CODE_ACCOUNT_CLOSED:
    case CODE_ACCOUNT_EXPIRED:
        error->account = outcome->subject;
        break;
    case CODE_NOT_ALLOWED:
        /* The leg's account, and the method unless the request itself names that account. */
        error->account = outcome->field != FIELD_NONE ? outcome->subject : TEXT("");
        if (error->account.size == 0 ||
            (outcome->kind == COMMAND_PAYMENT && outcome->field != FIELD_DEBIT &&
             outcome->field != FIELD_CREDIT)) {
            error->method = command_row(outcome->kind)->method;
        }
        break;
    case CODE_NOT_APPROVED:
        error->by = outcome->subject;
        break;
    case CODE_CHANGED_MEANWHILE:
        error->changed_seq = outcome->original.seq;
        break;
    case CODE_ACCOUNT_NOT_EMPTY:
        error->stands = outcome->rows_count > 0 ? &outcome->rows[0] : NULL;
        break;
    default:
        error->original = outcome->original;
    }
}

void outcome_error_write(struct json_writer *writer, const struct outcome *outcome,
                         const char *prefix, const struct position_shown *state, bool terse)
{
    const struct code_info *info = code_info(outcome->code);
    assert(info != NULL);
    uint8_t message_bytes[OUTCOME_MESSAGE_BYTES_MAX];
    struct buffer message = scratch_of(message_bytes, sizeof message_bytes);
    uint8_t param_bytes[FAILURE_PARAM_BYTES_MAX];
    struct buffer param = scratch_of(param_bytes, sizeof param_bytes);
    if (!terse) {
        outcome_message(outcome, &message);
    }
    outcome_path(outcome, prefix, &param);
    struct error_shown error = {
        .code = outcome->code,
        .message = {.data = (const char *)message.data, .size = message.size},
        .param = {.data = (const char *)param.data, .size = param.size},
        .unrecorded = outcome->seq == 0,
        .keeps_id = outcome->keeps_id,
    };
    if (!terse) {
        about_fill(outcome, &error);
    }
    char payment[UUID_TEXT_BYTES];
    if (uuid_valid(&outcome->payment) && !outcome_sweep_short(outcome) && !terse) {
        uuid_format(&outcome->payment, payment);
        error.payment = text_of(payment);
    }
    if (outcome->seq != 0) {
        error.has_position = true;
        error.position = (struct position_shown){
            .seq = outcome->seq, .term = outcome->term, .time_ns = outcome->time_ns};
        error.has_replayed = true;
        error.replayed = outcome->replayed;
    } else if (info->rpc_number == CLASS_CONFLICT || info->rpc_number == CLASS_NOT_FOUND ||
               outcome->code == CODE_ACCOUNT_NOT_EMPTY) {
        error.has_position = state->seq != 0;
        error.position = *state;
    }
    error_write(writer, &error);
}

void render_failure(const struct rpc_request *request, const struct failure *failure,
                    struct buffer *out)
{
    struct error_shown error = {.code = failure->code,
                                .message = text_of(failure->message),
                                .param = text_of(failure->param)};
    if (failure->code == CODE_NOT_ALLOWED && request != NULL && request->has_method) {
        error.method = method_name(request->method);
    }
    error_reply(request, &error, out);
}

void render_code(const struct rpc_request *request, enum code code, struct buffer *out)
{
    struct error_shown error = {.code = code,
                                .trace = request == NULL ? TEXT("") : text_of(request->trace)};
    if (code == CODE_BATCH_TOO_LARGE) {
        error.param = TEXT("items");
    }
    error_reply(request, &error, out);
}

void render_login(const struct rpc_request *request, const struct login *login, struct buffer *out)
{
    struct json_writer writer = reply_begin(request, out);
    json_key(&writer, "result");
    json_object_open(&writer);
    login_json(&writer, login);
    json_object_close(&writer);
    reply_end(&writer);
}

void render_clients(const struct rpc_request *request, const struct busy_clients *busy,
                    struct buffer *out)
{
    struct json_writer writer = reply_begin(request, out);
    json_key(&writer, "result");
    json_object_open(&writer);
    clients_json(&writer, busy);
    json_object_close(&writer);
    reply_end(&writer);
}

/* Writes the result of a method of the cluster, from this node's view of it. */
static void cluster_result_write(struct json_writer *writer, const struct rpc_request *request,
                                 const struct gateway_backend *backend)
{
    struct cluster_status status = {.leader = 0};
    if (request->clock_set && backend->clock_allow != NULL) {
        backend->clock_allow(backend->data);
    }
    backend->status(backend->data, &status);
    assert(status.nodes_count <= NODES_MAX);
    json_object_open(writer);
    if (request->method == METHOD_CLUSTER_STATUS) {
        status_json(writer, &status);
    } else if (request->method == METHOD_CLUSTER_CLOCK) {
        clock_json(writer, &status);
    } else {
        members_json(writer, &status, members_are_so(&status, &request->members));
    }
    json_object_close(writer);
}

void render_immediate(const struct call *call, const struct gateway_backend *backend,
                      struct buffer *out)
{
    const struct rpc_request *request = &call->rpc;
    assert(request->has_method);
    struct json_writer writer = reply_begin(request, out);
    json_key(&writer, "result");
    if (request->method == METHOD_CLUSTER_STATUS || request->method == METHOD_CLUSTER_CLOCK ||
        request->members.want != MEMBERS_AS_THEY_ARE) {
        cluster_result_write(&writer, request, backend);
    } else if (request->method == METHOD_EVENT_UNSUBSCRIBE) {
        json_object_open(&writer);
        subscription_write(&writer, request->subscription, &call->query.after);
        json_object_close(&writer);
    } else if (request->method == METHOD_RPC_DISCOVER) {
        discover_write(&writer);
    } else {
        assert(request->method == METHOD_PAYMENT_BATCH);
        assert(request->refused_count == request->items_count && call->answer.size == 0);
        struct told told;
        const bool whole = batch_write(&writer, call, &told);
        assert(whole);
    }
    reply_end(&writer);
}

/*
 * Programs written for level 1 expect a final error here. Only the leader's rejection proves that
 * the ledger is at that level: this node may lag, and the payment may have been posted since.
 */
static void odd_reference_reply(const struct rpc_request *request, struct buffer *out)
{
    char param[FAILURE_PARAM_BYTES_MAX] = "reference";
    if (request->method == METHOD_PAYMENT_BATCH) {
        (void)snprintf(param, sizeof param, "items[%u].reference", request->odd_reference - 1);
    }
    struct failure failure;
    failure_set(&failure, CODE_FIELD_INVALID, param,
                "must be in NFC, without control or invisible characters or outer spaces, until "
                "`payledger cluster upgrade` raises the feature level");
    render_failure(request, &failure, out);
}

struct told render_told(const struct call *call, struct buffer *out)
{
    assert(call->rpc.has_method);
    if (call->code == CODE_NOT_SUPPORTED_YET && call->rpc.odd_reference != 0) {
        odd_reference_reply(&call->rpc, out);
        return (struct told){.code = CODE_FIELD_INVALID};
    }
    if (call->code != CODE_OK) {
        render_code(&call->rpc, call->code, out);
        return (struct told){.code = call->code};
    }
    size_t start = out->size;
    struct told told = {.code = CODE_OK};
    bool executes = call->kind == CALL_EXECUTE;
    if (executes ? execute_write(call, out, &told) : read_write(call, out, &told)) {
        return told;
    }
    /* Damaged bytes. What was executed may stand in the ledger: nobody may say that it does not. */
    const enum code code = executes ? CODE_UNKNOWN : CODE_INTERNAL;
    buffer_truncate(out, start);
    render_code(&call->rpc, code, out);
    return (struct told){.code = code};
}
