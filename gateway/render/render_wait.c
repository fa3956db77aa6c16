/*
 * Payments that wait for approval as JSON: who has approved, and the answer to a rejection.
 */
#include "gateway/render/render_parts.h"

void wait_show(struct json_writer *writer, const struct wait_shown *wait)
{
    if (wait->first_seq != 0) { /* a simulation has none */
        json_field_unsigned(writer, "pending_seq", wait->first_seq);
    }
    json_field_time(writer, "ends_at", wait->ends_ns);
    if (wait->count == 0) {
        return;
    }
    json_key(writer, "approvals");
    json_array_open(writer);
    for (uint32_t i = 0; i < wait->count; i++) {
        json_object_open(writer);
        approval_json(writer, &wait->rules[i]);
        json_object_close(writer);
    }
    json_array_close(writer);
}

/* The payment's refusal is the rejection's success. */
static void rejected_write(struct json_writer *writer, const struct outcome *outcome)
{
    const struct position_shown position = {
        .seq = outcome->seq, .term = outcome->term, .time_ns = outcome->time_ns};
    json_key(writer, "result");
    json_object_open(writer);
    json_field_uuid(writer, "id", &outcome->id);
    json_field_string(writer, "status", "refused");
    position_write(writer, &position);
    json_field_boolean(writer, "replayed", outcome->replayed);
    outcome_error_write(writer, outcome, "", &position, false);
    json_object_close(writer);
}

bool step_write(struct json_writer *writer, const struct call *call, struct told *told)
{
    const bool rejects = call->rpc.method == METHOD_PAYMENT_REJECT;
    struct reader reader = reader_of(call->answer.data, call->answer.size);
    struct outcome outcome;
    if ((!rejects && call->rpc.method != METHOD_PAYMENT_APPROVE) ||
        outcome_read(&reader, &outcome) != STATUS_OK) {
        return false;
    }
    struct error_shown error = {.code = outcome.code, .unrecorded = true};
    if (outcome.code == CODE_NOT_ALLOWED) {
        error.method = method_name(call->rpc.method);
        error.message =
            rejects
                ? TEXT("only its approvers, its sender and administrators may reject a payment")
                : TEXT("this user cannot approve the payment: it must be an approver of the rule, "
                       "and must not have sent the payment, directly or through another user");
    } else if (rejects && outcome.code == CODE_OK) {
        error.code = CODE_ORIGINAL_DIFFERS;
        error.message =
            TEXT("the payment is not pending approval; a posted payment can only be refunded");
        error.status = payment_status_text(outcome.status);
    } else if (rejects && outcome.seq != 0) {
        rejected_write(writer, &outcome);
        told->code = CODE_OK;
        return true;
    } else {
        return false;
    }
    error_write(writer, &error);
    told->code = error.code;
    return true;
}
