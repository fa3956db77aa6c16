/* The result of payment.simulate as JSON, from the same outcomes as a real batch has. */
#include "gateway/methods/method_table.h"
#include "gateway/render/render_parts.h"

#include <stdio.h>

/* The text of a real payment would blame a missing mandate when read access is what is missing. */
static void forbidden_write(struct json_writer *writer, const struct outcome *outcome,
                            const char *prefix)
{
    uint8_t param_bytes[FAILURE_PARAM_BYTES_MAX];
    struct buffer param = scratch_of(param_bytes, sizeof param_bytes);
    outcome_path(outcome, prefix, &param);
    const struct error_shown error = {
        .code = outcome->code,
        .message = TEXT("a simulation requires permission to make the payment, and read access to "
                        "every account that it lowers"),
        .param = {(const char *)param.data, param.size},
        .account = outcome->subject};
    error_write(writer, &error);
}

/* Only an earlier, real refusal has a seq and a consumed id. */
static void refusal_write(struct json_writer *writer, struct outcome *outcome, uint32_t index,
                          const struct position_shown *state)
{
    char prefix[32];
    (void)snprintf(prefix, sizeof(prefix), "items[%u].", index);
    if (outcome->code == CODE_NOT_ALLOWED && outcome->field != FIELD_NONE) {
        forbidden_write(writer, outcome, prefix);
        return;
    }
    if (outcome->seq > state->seq) {
        outcome->seq = 0;
        outcome->keeps_id = false;
    }
    outcome->original.seq = outcome->original.seq > state->seq ? 0 : outcome->original.seq;
    outcome_error_write(writer, outcome, prefix, state, false);
}

bool simulation_write(struct json_writer *writer, const struct call *call,
                      const struct answer_head *head, struct reader *reader)
{
    const struct position_shown state = {head->seq, head->term, head->time_ns};
    struct reader malformed = reader_of(call->rpc.refused.data, call->rpc.refused.size);
    struct refused_item next;
    bool has_next = refused_item_read(&malformed, &next);
    json_object_open(writer);
    json_key(writer, "results");
    json_array_open(writer);
    for (uint32_t i = 0; i < call->rpc.items_count; i++) {
        struct outcome outcome;
        const bool is_malformed = has_next && next.index == i;
        if (!is_malformed && outcome_read(reader, &outcome) != STATUS_OK) {
            return false;
        }
        if (!is_malformed && outcome.code == CODE_OK) {
            if (!payment_result_write(writer, &outcome, reader, false, true)) {
                return false;
            }
            continue;
        }
        json_object_open(writer);
        json_field_string(writer, "would", "refused");
        json_field_boolean(writer, "replayed", !is_malformed && outcome.replayed);
        if (is_malformed) {
            error_write(writer, &(struct error_shown){.code = next.code,
                                                      .message = next.message,
                                                      .param = next.param,
                                                      .unrecorded = true});
            has_next = refused_item_read(&malformed, &next);
        } else {
            refusal_write(writer, &outcome, i, &state);
        }
        json_object_close(writer);
    }
    json_array_close(writer);
    position_write(writer, &state);
    json_object_close(writer);
    return true;
}
