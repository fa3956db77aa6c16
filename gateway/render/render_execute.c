/*
 * Outcomes of commands as JSON: what each shows, and payment.batch.
 */
#include "base/check.h"
#include "base/limits.h"
#include "gateway/methods/method_table.h"
#include "gateway/methods/request_about.h"
#include "gateway/render/render_parts.h"
#include "ledger/model/codec.h"
#include "ledger/rules/hold.h"

#include <stdio.h>

/* "items[8191]." */
enum { PREFIX_BYTES = 24 };

static struct position_shown position_of(const struct outcome *outcome)
{
    return (struct position_shown){
        .seq = outcome->seq, .term = outcome->term, .time_ns = outcome->time_ns};
}

static struct position_shown state_of(const struct call *call)
{
    return (struct position_shown){.seq = call->seq, .term = call->term, .time_ns = call->time_ns};
}

void balances_write(struct json_writer *writer, const struct outcome *outcome)
{
    json_key(writer, "balances");
    json_array_open(writer);
    for (uint32_t i = 0; i < outcome->rows_count; i++) {
        json_object_open(writer);
        balance_json(writer, &outcome->rows[i]);
        json_object_close(writer);
    }
    json_array_close(writer);
}

const char *payment_status_text(enum payment_status status)
{
    static const char *const texts[PAYMENT_STATUS_COUNT] = {
        [PAYMENT_PLAIN] = "posted",      [PAYMENT_POSTED] = "posted",
        [PAYMENT_HELD] = "held",         [PAYMENT_CAPTURED] = "captured",
        [PAYMENT_RELEASED] = "released", [PAYMENT_EXPIRED] = "expired",
        [PAYMENT_PENDING] = "pending",   [PAYMENT_APPROVED] = "posted",
        [PAYMENT_REFUSED] = "refused",   [PAYMENT_LAPSED] = "refused",
        [PAYMENT_RAISED] = "raised",     [PAYMENT_LOWERED] = "lowered"};
    return texts[status];
}

void kind_write(struct json_writer *writer, const struct outcome *outcome,
                const struct payment *payment)
{
    if (!payment_is_plain(payment)) {
        json_field_string(writer, "kind", payment_kinds[payment->kind].name);
    }
    if (payment_follows(payment)) {
        json_field_uuid(writer, "original", &payment->original);
    }
    if (payment->force) {
        json_field_boolean(writer, "force", true);
    }
    if (payment->all_captures) {
        json_field_boolean(writer, "all_captures", true);
    }
    if (payment->keep) {
        json_field_boolean(writer, "keep", true);
    }
    if (payment->use_expiring && (payment_is_plain(payment) || payment->kind == KIND_HOLD)) {
        json_field_boolean(writer, "use_expiring", true);
    }
    if (outcome->main.size > 0) {
        json_field_u192(writer, "expiring", outcome->expiring);
    }
}

static void status_field_write(struct json_writer *writer, const char *key,
                               const struct outcome *outcome, const struct payment *payment)
{
    json_field_string(writer, key, payment_status_text(outcome->status));
    if (payment != NULL && payment->has_end) {
        json_field_time(writer, "ends_at", payment->ends_ns);
    } else if (payment != NULL && payment->kind == KIND_HOLD) {
        json_field_time(writer, "ends_at", hold_ends_ns(payment, outcome->time_ns));
    }
}

void payment_status_write(struct json_writer *writer, const struct outcome *outcome,
                          const struct payment *payment)
{
    status_field_write(writer, "status", outcome, payment);
}

void leg_write(struct json_writer *writer, const struct leg *leg)
{
    json_field_text(writer, "debit", leg->debit.text);
    json_field_text(writer, "credit", leg->credit.text);
    json_field_u128(writer, "amount", leg->amount);
    if (leg->up_to) {
        json_field_u128(writer, "asked", leg->asked);
    }
    if (leg->currency.text.size > 0) {
        json_field_text(writer, "currency", leg->currency.text);
    }
}

/* The legs that it has from its original, or whose amounts the ledger decided. */
static void legs_write(struct json_writer *writer, const struct payment *payment)
{
    json_key(writer, "legs");
    json_array_open(writer);
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        json_object_open(writer);
        leg_write(writer, &payment->legs[i]);
        json_object_close(writer);
    }
    json_array_close(writer);
}

/* The payment itself stands behind the outcome where it is not a plain one. */
bool payment_result_write(struct json_writer *writer, const struct outcome *outcome,
                          struct reader *reader, bool terse, bool simulated)
{
    struct payment payment;
    const bool plain = outcome->status == PAYMENT_PLAIN && !simulated;
    const bool waited = payment_waited(outcome->status);
    struct wait_shown wait;
    if ((!plain && payment_read(reader, &payment) != STATUS_OK) ||
        (waited && !wait_shown_read(reader, &wait))) {
        return false;
    }
    struct position_shown position = position_of(outcome);
    json_object_open(writer);
    if (simulated) {
        wait.first_seq = 0;
    } else {
        json_field_uuid(writer, "id", &outcome->id);
    }
    if (!plain) {
        kind_write(writer, outcome, &payment);
    }
    status_field_write(writer, simulated ? "would" : "status", outcome, plain ? NULL : &payment);
    if (waited && !terse) {
        wait_show(writer, &wait);
    }
    if (!simulated) {
        position_write(writer, &position);
    }
    json_field_boolean(writer, "replayed", outcome->replayed);
    if (!terse) {
        balances_write(writer, outcome);
    }
    if (!terse && !plain &&
        (simulated || payment_follows(&payment) || payment.up_to || payment.use_expiring) &&
        payment.legs_count > 0) {
        legs_write(writer, &payment);
    }
    json_object_close(writer);
    return true;
}

static bool currency_created_render(struct json_writer *writer, struct reader *reader)
{
    struct currency_shown view;
    if (currency_shown_read(reader, &view) != STATUS_OK) {
        return false;
    }
    currency_created_json(writer, &view);
    return true;
}

static bool access_render(struct json_writer *writer, struct reader *reader)
{
    struct access_shown view;
    if (access_shown_read(reader, &view) != STATUS_OK) {
        return false;
    }
    access_json(writer, &view);
    return true;
}

/* Decodes the object that follows a command's outcome, and writes its members. */
static bool changed_object_render(struct json_writer *writer, enum shown shown,
                                  struct reader *reader)
{
    switch (shown) {
    case SHOWN_ACCOUNT:
        return account_render(writer, reader);
    case SHOWN_CURRENCY:
        return currency_created_render(writer, reader);
    case SHOWN_LEVEL:
        json_field_unsigned(writer, "level", read_varint(reader));
        return !reader->failed;
    case SHOWN_USER:
        return user_render(writer, reader);
    case SHOWN_MANDATE:
    case SHOWN_RULE:
        return rule_render(writer, reader);
    case SHOWN_PERIOD:
        return period_render(writer, reader);
    case SHOWN_ACCESS:
        return access_render(writer, reader);
    case SHOWN_ERASURE:
        json_field_unsigned(writer, "record", read_varint(reader));
        json_field_time(writer, "record_time", read_time(reader));
        return !reader->failed;
    case SHOWN_PAYMENT:
        break;
    }
    return false;
}

/* The result of a command other than a payment: the object that it changed, and when. */
static bool change_result_write(struct json_writer *writer, const struct outcome *outcome,
                                struct reader *reader, const struct position_shown *state)
{
    const enum shown shown = command_row(outcome->kind)->shown;
    /* A request that changed nothing has no seq of its own, and shows that of the state. */
    const bool unchanged =
        shown == SHOWN_LEVEL ? outcome->replayed : shown != SHOWN_CURRENCY && outcome->seq == 0;
    const struct position_shown position = unchanged ? *state : position_of(outcome);
    json_object_open(writer);
    const bool whole = changed_object_render(writer, shown, reader);
    position_write(writer, &position);
    json_field_boolean(writer, "replayed", outcome->replayed);
    json_object_close(writer);
    return whole;
}

/* "result":... or "error":... of the next outcome in the bytes; a payment's may be terse. */
static bool outcome_field_write(struct json_writer *writer, struct reader *reader,
                                const char *prefix, const struct position_shown *state, bool terse,
                                uint32_t command, struct told *told)
{
    struct outcome outcome;
    if (outcome_read(reader, &outcome) != STATUS_OK) {
        return false;
    }
    told->code = outcome.code;
    if (outcome.code != CODE_OK) {
        if (code_info(outcome.code) == NULL) {
            return false;
        }
        refusals_note(&told->refusals, command, &outcome);
        told->item = (struct item_error){.code = outcome.code,
                                         .leg = (uint16_t)outcome.leg,
                                         .recorded = outcome.seq != 0,
                                         .payment = outcome.id};
        outcome_error_write(writer, &outcome, prefix, state, terse);
        return true;
    }
    json_key(writer, "result");
    return command_row(outcome.kind)->shown == SHOWN_PAYMENT
               ? payment_result_write(writer, &outcome, reader, terse, false)
               : change_result_write(writer, &outcome, reader, state);
}

static void refused_write(struct json_writer *writer, const struct refused_item *item, bool terse)
{
    struct error_shown error = {.code = item->code, .message = item->message, .param = item->param};
    if (terse) {
        error.message = TEXT("");
        error.param = item->param.size <= TERSE_PARAM_BYTES_MAX ? item->param : TEXT("");
    }
    error_write(writer, &error);
}

/* What is left of a batch's answer to be shown. */
struct items {
    struct reader outcomes; /* of the ledger */
    struct reader refused;  /* by the parser */
    struct refused_item next;
    bool has_next;
    uint64_t index;  /* of the next item */
    uint32_t before; /* refused by the parser so far: the ledger never saw them */
    uint32_t replayed;
    uint32_t errors;  /* shown so far */
    struct told told; /* of the ledger's outcomes so far */
    struct position_shown state;
    uint32_t pending;          /* of a brief answer: items that wait for approval */
    struct item_error *listed; /* one for each of `errors`; NULL: they are not listed */
};

static struct items items_of(const struct call *call)
{
    struct items items = {.outcomes = reader_of(call->answer.data, call->answer.size),
                          .refused = reader_of(call->rpc.refused.data, call->rpc.refused.size),
                          .state = state_of(call),
                          .listed = call->rpc.item_errors};
    items.has_next = refused_item_read(&items.refused, &items.next);
    return items;
}

/* Takes the number of replays off the end of a brief answer, which the ledger has given. */
static bool replayed_take(struct items *items)
{
    enum { COUNT_BYTES = 4 };
    if (reader_left(&items->outcomes) < COUNT_BYTES) {
        return false;
    }
    items->outcomes.end -= COUNT_BYTES;
    struct reader count = reader_of(items->outcomes.end, COUNT_BYTES);
    items->replayed = read_u32(&count);
    return true;
}

/* Counts the error of the current item. An item that is rendered again overwrites its entry. */
static void error_add(struct items *items, struct item_error error)
{
    if (items->listed != NULL && items->errors < BATCH_ITEMS_MAX) {
        error.index = (uint16_t)items->index;
        items->listed[items->errors] = error;
    }
    items->errors++;
}

static void refused_next_write(struct json_writer *writer, struct items *items, bool terse)
{
    refused_write(writer, &items->next, terse);
    error_add(items, (struct item_error){.code = items->next.code,
                                         .malformed = true,
                                         .payment = items->next.payment});
    items->has_next = refused_item_read(&items->refused, &items->next);
    items->before++;
}

static bool outcome_next_write(struct json_writer *writer, struct items *items, bool terse)
{
    char prefix[PREFIX_BYTES] = "";
    /* The first byte of an outcome is its code; only errors have a path. */
    if (reader_left(&items->outcomes) > 0 && *items->outcomes.at != CODE_OK) {
        (void)snprintf(prefix, sizeof prefix, "items[%u].", (unsigned)items->index);
    }
    const bool whole = outcome_field_write(writer, &items->outcomes, prefix, &items->state, terse,
                                           (uint32_t)items->index - items->before, &items->told);
    if (whole && items->told.code != CODE_OK) {
        error_add(items, items->told.item);
    }
    return whole;
}

/* The next item, whatever became of it. */
static bool item_write(struct json_writer *writer, struct items *items, bool terse)
{
    json_object_open(writer);
    if (items->has_next && items->next.index == items->index) {
        refused_next_write(writer, items, terse);
    } else if (!outcome_next_write(writer, items, terse)) {
        return false;
    }
    json_object_close(writer);
    items->index++;
    return true;
}

/* Passes the next item of a brief answer where it waits for approval, and notes its index. */
static bool pending_take(struct items *items, uint32_t count, uint16_t indexes[BATCH_ITEMS_MAX])
{
    static_assert(BATCH_ITEMS_MAX <= UINT16_MAX, "an index has 16 bits");
    struct reader peek = items->outcomes;
    struct outcome outcome;
    const uint64_t index = (uint64_t)read_u32(&peek) + items->before;
    if (index < items->index || index >= count || items->pending == BATCH_ITEMS_MAX ||
        (items->has_next && items->next.index <= index) ||
        outcome_read(&peek, &outcome) != STATUS_OK || outcome.status != PAYMENT_PENDING) {
        return false;
    }
    indexes[items->pending++] = (uint16_t)index;
    items->index = index + 1;
    items->outcomes = peek;
    return true;
}

static void pending_write(struct json_writer *writer, const uint16_t *indexes, uint32_t count)
{
    json_key(writer, "pending");
    json_array_open(writer);
    for (uint32_t i = 0; i < count; i++) {
        json_unsigned(writer, indexes[i]);
    }
    json_array_close(writer);
}

/* The next refusal, of the parser or of the ledger, whose outcomes stand behind their index. */
static bool refusal_write(struct json_writer *writer, struct items *items, bool terse)
{
    struct reader peek = items->outcomes;
    const uint64_t index =
        reader_left(&peek) > 0 ? (uint64_t)read_u32(&peek) + items->before : UINT64_MAX;
    const uint32_t errors = items->errors;
    json_object_open(writer);
    if (items->has_next && items->next.index <= index) {
        items->index = items->next.index;
        json_field_unsigned(writer, "index", items->index);
        refused_next_write(writer, items, terse);
    } else {
        items->index = index;
        items->outcomes = peek;
        json_field_unsigned(writer, "index", index);
        if (!outcome_next_write(writer, items, terse)) {
            return false;
        }
    }
    json_object_close(writer);
    items->index++;
    return items->errors > errors;
}

/*
 * Each result is shown whole as long as there is room for terse ones of all items behind it: so the
 * answer has a bound, and nobody is left without his outcome.
 */
static bool item_fit(struct json_writer *writer, const struct rpc_request *request,
                     struct items *items, size_t size_max,
                     bool (*write)(struct json_writer *writer, struct items *items, bool terse))
{
    const struct json_writer writer_before = *writer;
    const struct items items_before = *items;
    const size_t size_before = writer->out->size;
    if (!write(writer, items, request->terse) || items->index > request->items_count) {
        return false;
    }
    const size_t rest = (size_t)(request->items_count - items->index) * TERSE_RESULT_BYTES_MAX;
    if (writer->out->size + rest <= size_max || request->terse) {
        return true;
    }
    buffer_truncate(writer->out, size_before);
    *writer = writer_before;
    *items = items_before;
    return write(writer, items, true);
}

bool batch_write(struct json_writer *writer, const struct call *call, struct told *told)
{
    const struct rpc_request *request = &call->rpc;
    struct items items = items_of(call);
    uint16_t pending[BATCH_ITEMS_MAX];
    const size_t size_max = writer->out->size + BATCH_REPLY_BYTES_MAX;
    if (request->brief && request->refused_count < request->items_count && !replayed_take(&items)) {
        return false;
    }
    json_object_open(writer);
    json_key(writer, request->brief ? "refused" : "results");
    json_array_open(writer);
    while (request->brief && (items.has_next || reader_left(&items.outcomes) > 0)) {
        if (!pending_take(&items, request->items_count, pending) &&
            !item_fit(writer, request, &items, size_max, refusal_write)) {
            return false;
        }
    }
    while (!request->brief && items.index < request->items_count) {
        if (!item_fit(writer, request, &items, size_max, item_write)) {
            return false;
        }
    }
    json_array_close(writer);
    const uint32_t posted = request->items_count - items.errors - items.pending;
    if (items.pending > 0) {
        pending_write(writer, pending, items.pending);
    }
    if (request->brief) {
        json_field_unsigned(writer, "posted", posted);
        json_field_unsigned(writer, "replayed", items.replayed);
    }
    if (items.state.seq != 0) {
        position_write(writer, &items.state);
    }
    json_object_close(writer);
    told->refusals = items.told.refusals;
    told->refusals.items = items.errors;
    return reader_left(&items.outcomes) == 0 && items.replayed <= posted;
}

bool execute_write(const struct call *call, struct buffer *out, struct told *told)
{
    struct json_writer writer = reply_begin(&call->rpc, out);
    if (call->rpc.method == METHOD_PAYMENT_BATCH) {
        json_key(&writer, "result");
        if (!batch_write(&writer, call, told)) {
            return false;
        }
    } else if (!step_write(&writer, call, told)) {
        struct reader reader = reader_of(call->answer.data, call->answer.size);
        struct position_shown state = state_of(call);
        if (!outcome_field_write(&writer, &reader, "", &state, false, 0, told) ||
            reader_left(&reader) != 0) {
            return false;
        }
    }
    reply_end(&writer);
    return true;
}
