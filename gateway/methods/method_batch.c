/*
 * payment.batch: up to 8,192 payments in one request.
 *
 * Atomic: a malformed item refuses the whole call. Independent: it gets its own error, which is
 * kept in the call (rpc.refused), and the rest is executed; the answer puts both
 * together in item order.
 */
#include "base/check.h"
#include "gateway/methods/method_table.h"
#include "gateway/methods/request_about.h"

enum { BATCH_MODE, BATCH_ITEMS, BATCH_RESULTS };

static const char *const modes[] = {"independent", "atomic", NULL};
static const char *const result_modes[] = {"all", "refused", NULL};

static const struct field_spec batch_specs[] = {
    [BATCH_MODE] = {"mode", TYPE_CHOICE, true,
                    "independent: each item succeeds or fails alone; atomic: all or none",
                    .choices = modes},
    [BATCH_ITEMS] = {"items", TYPE_ITEMS, true, "1 to 8192 payments"},
    [BATCH_RESULTS] = {"results", TYPE_CHOICE, false,
                       "all (default), or refused: posted payments are only counted",
                       .choices = result_modes},
};

static const struct field_spec batch_results[] = {
    {"results", TYPE_ARRAY, false,
     "per item, in order: {result} as returned by payment.create, or {error}",
     .schema = "BatchOutcome"},
    {"refused", TYPE_ARRAY, false, "with results=refused: {index, error} of each refused item",
     .schema = "BatchRefusal"},
    {"pending", TYPE_ARRAY, false,
     "with results=refused: indexes of the items that are pending approval, if any",
     .schema = "Integer"},
    {"posted", TYPE_INTEGER, false, "with results=refused: number of posted items"},
    {"replayed", TYPE_INTEGER, false,
     "with results=refused: number of posted items that were idempotent replays"},
    {"seq", TYPE_INTEGER, false, "seq of the state after the batch"},
    {"term", TYPE_INTEGER, false, "Raft term"},
    {"time", TYPE_TIME, false, "ledger time"},
};

enum request_mode batch_mode(bool atomic, bool brief)
{
    if (brief) {
        return atomic ? REQUEST_BRIEF_ATOMIC : REQUEST_BRIEF_INDEPENDENT;
    }
    return atomic ? REQUEST_ATOMIC : REQUEST_INDEPENDENT;
}

void batch_head_write(struct buffer *form, size_t head_size, enum request_mode mode, uint32_t count)
{
    struct buffer corrected;
    buffer_init(&corrected, form->size_max);
    request_write_head(&corrected, mode, count);
    write_bytes(&corrected, form->data + head_size, form->size - head_size);
    buffer_swap(form, &corrected);
    buffer_deinit(&corrected);
}

static enum code items_parse(const struct value *items, bool atomic, struct call *call,
                             struct failure *failure)
{
    struct rpc_request *request = &call->rpc;
    struct buffer *out = &call->request;
    assert(out->size == 0);
    const enum request_mode mode = batch_mode(atomic, request->brief);
    request_write_head(out, mode, request->items_count);
    size_t head_size = out->size;
    struct command command; /* payment_parse sets all that is used */
    char metadata[METADATA_BYTES_MAX];
    command.kind = COMMAND_PAYMENT;
    command.sender = call->sender;
    int32_t index = 0;
    for (const struct value *v = value_first(items); v != NULL; v = value_next(v)) {
        enum code code = call->kind == CALL_EXECUTE
                             ? command_fields_parse(call, v, index, metadata, &command, failure)
                             : simulated_parse(v, index, metadata, &command.payment, failure);
        if (code != CODE_OK && request->refused_count == 0) {
            about_malformed(&request->about, v, failure);
            request->about.refusal = atomic ? CODE_OK : code; /* else it is the call's own */
        }
        if (code == CODE_OK) {
            command_write(out, &command);
            if (atomic && request->odd_reference == 0 && command_has_odd_reference(&command)) {
                request->odd_reference = (uint32_t)index + 1;
            }
        } else if (atomic) {
            return code;
        } else {
            struct request_about about = {.refusal = code};
            about_malformed(&about, v, failure);
            refused_item_write(&request->refused, (uint32_t)index, &about.payment, failure);
            request->refused_count++;
        }
        index++;
    }
    assert((uint32_t)index == request->items_count);
    if (out->failed || request->refused.failed) {
        failure_set(failure, CODE_OVERLOADED, NULL, NULL);
        return CODE_OVERLOADED;
    }
    if (request->refused_count > 0 && request->refused_count < request->items_count) {
        /* The head was written for all items. */
        batch_head_write(out, head_size, mode, request->items_count - request->refused_count);
    }
    return CODE_OK;
}

static enum code batch_parse(const struct value *params, struct call *call, bool *immediate,
                             struct failure *failure)
{
    struct fields fields =
        fields_read(params, batch_specs, ARRAY_COUNT(batch_specs), PARENT_NONE, failure);
    uint32_t mode = 0;
    uint32_t result = 0;
    fields_choice(&fields, BATCH_MODE, &mode);
    fields_choice(&fields, BATCH_RESULTS, &result);
    struct rpc_request *request = &call->rpc;
    request->brief = result == 1;
    if (fields.code != CODE_OK) {
        return fields.code;
    }
    const struct value *items = fields.values[BATCH_ITEMS];
    if (value_kind(items) != VALUE_ARRAY) {
        fields_fail(&fields, BATCH_ITEMS, CODE_FIELD_INVALID, "must be an array");
        return fields.code;
    }
    uint32_t count = value_count(items);
    if (count == 0 || count > BATCH_ITEMS_MAX) {
        fields_fail(&fields, BATCH_ITEMS, CODE_TOO_MANY_ITEMS, NULL);
        return fields.code;
    }
    request->items_count = count;
    call->kind = CALL_EXECUTE;
    enum code code = items_parse(items, mode == 1, call, failure);
    if (code == CODE_OK && request->refused_count == count) {
        *immediate = true; /* nothing is left to execute */
    }
    return code;
}

const struct method method_payment_batch = {
    .name = "payment.batch",
    .right = RIGHT_USER,
    .summary = "Posts many payments in one request",
    .parse = batch_parse,
    .params = batch_specs,
    .params_count = ARRAY_COUNT(batch_specs),
    .results = batch_results,
    .results_count = ARRAY_COUNT(batch_results),
};

/* ---- payment.simulate ----------------------------------------------------------------------- */

enum { SIMULATE_MIN_SEQ = BATCH_ITEMS + 1 };

static const struct field_spec simulate_specs[] = {
    [BATCH_MODE] = {"mode", TYPE_CHOICE, true, "as in payment.batch", .choices = modes},
    [BATCH_ITEMS] = {"items", TYPE_ITEMS, true, "1 to 64 payments, whose ids are optional",
                     .schema = "SimulatedItems"},
    FIELDS_READ_MODE,
};

static const struct field_spec simulate_results[] = {
    {"results", TYPE_ARRAY, true, "what each item would do, in order", .schema = "Simulated"},
    FIELDS_POSITION,
};

static enum code simulate_parse(const struct value *params, struct call *call, bool *immediate,
                                struct failure *failure)
{
    (void)immediate;
    struct fields fields =
        fields_read(params, simulate_specs, ARRAY_COUNT(simulate_specs), PARENT_NONE, failure);
    uint32_t mode = 0;
    call_set_query(call, QUERY_SIMULATE);
    fields_choice(&fields, BATCH_MODE, &mode);
    fields_read_mode(&fields, SIMULATE_MIN_SEQ, call);
    if (fields.code != CODE_OK) {
        return fields.code;
    }
    const struct value *items = fields.values[BATCH_ITEMS];
    const bool is_array = value_kind(items) == VALUE_ARRAY;
    const uint32_t count = is_array ? value_count(items) : 0;
    if (count == 0 || count > SIMULATE_ITEMS_MAX) {
        fields_fail(&fields, BATCH_ITEMS, is_array ? CODE_TOO_MANY_ITEMS : CODE_FIELD_INVALID,
                    "must be an array of 1 to 64 payments");
        return fields.code;
    }
    call->rpc.items_count = count;
    fields.code = items_parse(items, mode == 1, call, failure);
    if (fields.code == CODE_OK && call->rpc.refused_count < count) {
        call->query.bytes = (struct text){(const char *)call->request.data, call->request.size};
        if (request_cost(call->query.bytes) > SIMULATE_LEGS_MAX) {
            fields_fail(&fields, BATCH_ITEMS, CODE_BATCH_TOO_LARGE, SIMULATE_TOO_LARGE);
        }
    }
    return fields.code;
}

const struct method method_payment_simulate = {
    .name = "payment.simulate",
    .right = RIGHT_USER,
    .summary = "Shows what payments would do, and changes nothing",
    .parse = simulate_parse,
    .params = simulate_specs,
    .params_count = ARRAY_COUNT(simulate_specs),
    .results = simulate_results,
    .results_count = ARRAY_COUNT(simulate_results),
};
