/*
 * payment.approve and payment.reject: each asks for a step of the payment that it names.
 */
#include "base/check.h"
#include "gateway/methods/method_table.h"

static const struct field_spec step_specs[] = {
    {"id", TYPE_UUID, true, "id of the pending payment"},
};

static enum code step_parse(const struct value *params, struct call *call, bool *immediate,
                            struct failure *failure)
{
    (void)immediate;
    struct fields fields =
        fields_read(params, step_specs, ARRAY_COUNT(step_specs), PARENT_NONE, failure);
    struct command command = {.kind = COMMAND_PAYMENT,
                              .sender = call->sender,
                              .payment = {.step = call->rpc.method == METHOD_PAYMENT_APPROVE
                                                      ? STEP_APPROVE
                                                      : STEP_REJECT}};
    fields_uuid(&fields, 0, &command.payment.id);
    if (fields.code != CODE_OK) {
        return fields.code;
    }
    call->rpc.about.payment = command.payment.id;
    call->kind = CALL_EXECUTE;
    request_write_head(&call->request, REQUEST_SINGLE, 1);
    command_write(&call->request, &command);
    return CODE_OK;
}

static const struct field_spec approve_results[] = {
    {"id", TYPE_UUID, true, "id of the payment"},
    FIELDS_KIND,
    {"status", TYPE_STRING, true, "posted, or pending if more approvals are required",
     .schema = "PaymentStatus"},
    FIELDS_POSITION,
    {"replayed", TYPE_BOOLEAN, true, "this request changed nothing"},
    {"balances", TYPE_ARRAY, true, "as returned by payment.create", .schema = "AccountBalance"},
    {"legs", TYPE_ARRAY, false, "refund: per leg: debit, credit, amount, currency",
     .schema = "LegResult"},
};

const struct method method_payment_approve = {
    .name = "payment.approve",
    .right = RIGHT_USER,
    .summary = "Approves a pending payment; the last required approval posts it",
    .parse = step_parse,
    .params = step_specs,
    .params_count = ARRAY_COUNT(step_specs),
    .results = approve_results,
    .results_count = ARRAY_COUNT(approve_results),
};

static const struct field_spec reject_results[] = {
    {"id", TYPE_UUID, true, "id of the payment"},
    {"status", TYPE_STRING, true, "refused", .schema = "PaymentStatus"},
    FIELDS_POSITION,
    {"replayed", TYPE_BOOLEAN, true, "the payment was already refused"},
    {"error", TYPE_OBJECT, true, "the error that a retry of the payment now returns",
     .schema = "RpcError"},
};

const struct method method_payment_reject = {
    .name = "payment.reject",
    .right = RIGHT_USER,
    .summary = "Rejects a pending payment and frees its money",
    .parse = step_parse,
    .params = step_specs,
    .params_count = ARRAY_COUNT(step_specs),
    .results = reject_results,
    .results_count = ARRAY_COUNT(reject_results),
};
