/*
 * Answers of queries as JSON. Each says the seq, term and time of the state that was read;
 * payment.get gives the payment's own.
 */
#include "base/check.h"
#include "base/limits.h"
#include "gateway/methods/method_table.h"
#include "gateway/methods/payment_conditions.h"
#include "gateway/render/render_parts.h"
#include "ledger/api/query.h"
#include "ledger/model/codec.h"

#include <stdio.h>

static struct position_shown position_of(const struct answer_head *head)
{
    return (struct position_shown){.seq = head->seq, .term = head->term, .time_ns = head->time_ns};
}

void by_write(struct json_writer *writer, const struct sender_shown *by)
{
    if (by->id[0] != '\0') {
        json_field_string(writer, "by", by->id);
    }
}

/* Of the two sides of a leg, as far as they are shown. */
static void entries_write(struct json_writer *writer, const struct entry_shown entries[2],
                          const u128 *held)
{
    const uint32_t first = entries[0].number != 0 ? 0 : 1;
    const uint32_t end = entries[1].number != 0 ? 2 : 1;
    for (uint32_t i = first; i < end; i++) {
        json_field_i128(writer, i == 0 ? "debit_balance" : "credit_balance", entries[i].balance);
    }
    for (uint32_t i = first; i < end; i++) {
        json_field_unsigned(writer, i == 0 ? "debit_entry" : "credit_entry", entries[i].number);
    }
    for (uint32_t i = first; held != NULL && i < end; i++) {
        json_field_u128(writer, i == 0 ? "debit_held" : "credit_held", held[i]);
    }
}

static void changes_write(struct json_writer *writer, const struct payment_shown *hold,
                          uint32_t leg)
{
    if (hold->lowered[leg] != 0) {
        json_field_u128(writer, "lowered", hold->lowered[leg]);
    }
    if (hold->excess[leg] != 0) {
        json_field_u128(writer, "excess", hold->excess[leg]);
    }
}

static void legs_write(struct json_writer *writer, const struct payment_shown *view,
                       const u128 *held)
{
    json_key(writer, "legs");
    json_array_open(writer);
    for (uint32_t i = 0; i < view->payment.legs_count; i++) {
        const struct leg *leg = &view->payment.legs[i];
        json_object_open(writer);
        leg_write(writer, leg);
        if (payment_shown_has_entries(view)) {
            entries_write(writer, &view->entries[2 * i], held == NULL ? NULL : &held[2 * i]);
        }
        if (view->outcome.code == CODE_OK && payment_shown_raised(view, i) != 0) {
            json_field_u128(writer, "raised", view->raised[i]);
        }
        if (view->outcome.code == CODE_OK && payment_shown_has_changes(view)) {
            changes_write(writer, view, i);
        }
        if (view->outcome.code == CODE_OK && view->payment.kind == KIND_HOLD &&
            view->taken[i] != 0) {
            json_field_u128(writer, "captured", view->taken[i]);
        }
        if (view->outcome.code == CODE_OK && payment_shown_refunded(view, i) != 0) {
            json_field_u128(writer, "refunded", payment_shown_refunded(view, i));
        }
        json_object_close(writer);
    }
    json_array_close(writer);
}

/* Who the payment is, and what became of it. */
static void payment_head_write(struct json_writer *writer, const struct payment_shown *view,
                               const struct position_shown *position)
{
    const struct outcome *outcome = &view->outcome;
    json_field_uuid(writer, "id", &outcome->id);
    kind_write(writer, outcome, &view->payment);
    if (view->original_reference.size > 0) {
        json_field_text(writer, "original_reference", view->original_reference);
    }
    if (outcome->code == CODE_OK) {
        payment_status_write(writer, outcome, &view->payment);
    } else {
        json_field_string(writer, "status", "refused");
    }
    if (payment_waited(outcome->status)) {
        wait_show(writer, &view->wait);
    }
    by_write(writer, &view->by);
    position_write(writer, position);
}

/* What its client said of it. */
static void payment_tail_write(struct json_writer *writer, const struct payment *payment)
{
    if (payment->has_total) {
        json_field_u128(writer, "total", payment->total);
    }
    conditions_json_write(writer, payment);
    if (payment->has_valid_until) {
        json_field_time(writer, "valid_until", payment->valid_until_ns);
    }
    if (payment->has_effective_at) {
        json_field_time(writer, "effective_at", payment->effective_at_ns);
    }
    if (payment->has_reference) {
        json_field_text(writer, "reference", payment->reference);
    }
    if (payment->has_metadata && metadata_is_erased(payment->metadata)) {
        json_field_boolean(writer, "metadata_erased", true);
    } else if (payment->has_metadata) {
        json_key(writer, "metadata");
        json_raw_line(writer, payment->metadata);
    }
}

static struct position_shown position_then(const struct outcome *outcome)
{
    return (struct position_shown){
        .seq = outcome->seq, .term = outcome->term, .time_ns = outcome->time_ns};
}

void payment_write_then(struct json_writer *writer, const struct payment_shown *view,
                        const u128 *held)
{
    const struct position_shown position = position_then(&view->outcome);
    payment_head_write(writer, view, &position);
    legs_write(writer, view, held); /* with all balances */
    if (view->outcome.code != CODE_OK) {
        outcome_error_write(writer, &view->outcome, "", &position, false);
    }
    payment_tail_write(writer, &view->payment);
}

static void payment_json(struct json_writer *writer, const struct payment_shown *view)
{
    const struct position_shown position = position_then(&view->outcome);
    payment_head_write(writer, view, &position);
    legs_write(writer, view, NULL);
    if (view->outcome.code == CODE_OK) {
        balances_write(writer, &view->outcome);
    } else {
        outcome_error_write(writer, &view->outcome, "", &position, false);
    }
    payment_tail_write(writer, &view->payment);
}

/* ---- scans, which run on this thread and write JSON at once --------------------------------- */

static void found_json(struct json_writer *writer, const struct found *found)
{
    switch (found->kind) {
    case FOUND_ACCOUNT:
        account_json(writer, found->account);
        break;
    case FOUND_CURRENCY:
        currency_json(writer, found->currency);
        break;
    case FOUND_PAYMENT:
        payment_json(writer, found->payment);
        break;
    case FOUND_EVENT:
        event_write(writer, found->event);
        break;
    case FOUND_ACCOUNT_PAST:
        account_past_json(writer, found->account_past);
        break;
    case FOUND_STATEMENT:
        statement_json(writer, found->statement);
        break;
    case FOUND_LINE:
        line_json(writer, found->line);
        break;
    case FOUND_USER:
        user_json(writer, found->user, found->maker);
        break;
    case FOUND_RULE:
        (found->rule->rule.holder != 0 ? mandate_json : rule_json)(writer, &found->rule->rule,
                                                                   found->rule);
        break;
    }
}

size_t render_found(void *data, const struct found *found, struct buffer *answer)
{
    struct json_writer *writer = data;
    assert(writer->out == answer);
    const size_t begin = answer->size;
    write_u32(answer, 0);
    writer->comma = false;
    found_json(writer, found);
    if (answer->failed) {
        return 0;
    }
    const size_t size = answer->size - begin - sizeof(uint32_t);
    put_u32(answer->data + begin, (uint32_t)size);
    return size + TEXT("{},").size;
}

bool found_copy(struct json_writer *writer, struct reader *reader)
{
    const uint32_t size = read_u32(reader);
    const uint8_t *members = read_bytes(reader, size);
    if (members == NULL || size == 0) {
        return false;
    }
    json_raw(writer, (struct text){(const char *)members, size});
    return true;
}

bool found_array_copy(struct json_writer *writer, const char *key, uint32_t count,
                      struct reader *reader)
{
    bool valid = true;
    json_key(writer, key);
    json_array_open(writer);
    for (uint32_t i = 0; valid && i < count; i++) {
        json_object_open(writer);
        valid = found_copy(writer, reader);
        json_object_close(writer);
    }
    json_array_close(writer);
    return valid;
}

/* ---- objects from the ledger thread or a peer, in binary form ------------------------------- */

bool account_render(struct json_writer *writer, struct reader *reader)
{
    struct account_shown view;
    if (account_shown_read(reader, &view) != STATUS_OK) {
        return false;
    }
    account_json(writer, &view);
    return true;
}

bool rule_render(struct json_writer *writer, struct reader *reader)
{
    struct rule_shown view;
    if (rule_shown_read(reader, &view) != STATUS_OK) {
        return false;
    }
    found_json(writer, &(struct found){.kind = FOUND_RULE, .rule = &view});
    return true;
}

bool user_render(struct json_writer *writer, struct reader *reader)
{
    struct user user;
    struct text maker;
    if (user_shown_read(reader, &user, &maker) != STATUS_OK) {
        return false;
    }
    user_json(writer, &user, maker);
    return true;
}

static bool payment_render(struct json_writer *writer, struct reader *reader)
{
    struct payment_shown view;
    if (payment_shown_read(reader, &view) != STATUS_OK) {
        return false;
    }
    payment_json(writer, &view);
    return true;
}

/* ---- results -------------------------------------------------------------------------------- */

static void cursor_write(struct json_writer *writer, const struct query *query,
                         const struct answer_head *head, uint64_t cursor)
{
    json_key(writer, "cursor");
    if (cursor == 0) {
        json_null(writer);
        return;
    }
    if (query->kind != QUERY_STATEMENT && query->kind != QUERY_PAYMENT_LIST && !query->effective) {
        json_u128(writer, cursor);
        return;
    }
    char text[48];
    (void)snprintf(text, sizeof text, "%llu-%llu", (unsigned long long)cursor,
                   (unsigned long long)head->seq);
    json_string(writer, text);
}

static bool page_write(struct json_writer *writer, const char *key, const struct query *query,
                       const struct answer_head *head, struct reader *reader)
{
    const bool valid = found_array_copy(writer, key, head->count, reader);
    cursor_write(writer, query, head, head->cursor);
    return valid;
}

/* The ledger thread only estimates the size of this page, so it is cut here. */
static bool totals_write(struct json_writer *writer, const struct query *query,
                         const struct answer_head *head, struct reader *reader)
{
    const size_t end = query->limit == 0 ? SIZE_MAX : writer->out->size + LIST_BYTES_MAX;
    uint32_t shown = 0;
    json_key(writer, "totals");
    json_array_open(writer);
    for (; shown < head->count && writer->out->size < end; shown++) {
        struct currency_shown view;
        if (currency_shown_read(reader, &view) != STATUS_OK) {
            return false;
        }
        const struct u192 before = query->has_before ? read_u192(reader) : (struct u192){0};
        json_object_open(writer);
        total_json(writer, &view, query->has_before ? &before : NULL);
        json_object_close(writer);
    }
    json_array_close(writer);
    const bool cut = shown < head->count;
    if (cut) {
        *reader = reader_of(NULL, 0);
    }
    cursor_write(writer, query, head, cut ? query->cursor + shown : head->cursor);
    return true;
}

/* Writes the members of a result that come before the position of the state. False on damage. */
static bool members_write(struct json_writer *writer, const struct query *query,
                          const struct answer_head *head, struct reader *reader)
{
    switch (query->kind) {
    case QUERY_ACCOUNT_GET:
        return head->count == 1 &&
               (query_is_scan(query) ? found_copy : account_render)(writer, reader);
    case QUERY_PAYMENT_GET:
        return head->count == 1 && payment_render(writer, reader);
    case QUERY_INFO:
        info_json(writer, head);
        return true;
    case QUERY_PERIOD:
        return period_render(writer, reader);
    case QUERY_DIGEST:
        digest_json(writer, head);
        return true;
    case QUERY_TOTALS:
        return totals_write(writer, query, head, reader);
    case QUERY_ACCOUNT_LIST:
        return page_write(writer, "accounts", query, head, reader);
    case QUERY_CURRENCY_LIST:
        return page_write(writer, "currencies", query, head, reader);
    case QUERY_USER_LIST:
        return page_write(writer, "users", query, head, reader);
    case QUERY_MANDATE_LIST:
        return page_write(writer, "mandates", query, head, reader);
    case QUERY_RULE_LIST:
        return page_write(writer, "rules", query, head, reader);
    case QUERY_PAYMENT_LIST:
    case QUERY_FOLLOWER_LIST:
    case QUERY_HOLD_LIST:
    case QUERY_ID_LIST:
        return page_write(writer, "payments", query, head, reader);
    case QUERY_STATEMENT:
        return found_copy(writer, reader) &&
               (query->effective ? effective_lines_write(writer, head, reader)
                                 : page_write(writer, "lines", query, head, reader));
    case QUERY_EVENT_LIST:
        return events_write(writer, query, head, reader);
    case QUERY_SIMULATE:
    case QUERY_SUM:
        break;
    }
    return false;
}

static bool result_write(struct json_writer *writer, const struct call *call,
                         const struct answer_head *head, struct reader *reader)
{
    const struct query *query = &call->query;
    if (query->kind == QUERY_SIMULATE) {
        return simulation_write(writer, call, head, reader);
    }
    if (query->kind == QUERY_SUM) {
        return sum_result_write(writer, query, head, reader);
    }
    json_object_open(writer);
    if (query->kind == QUERY_EVENT_LIST && query->begin_only) {
        struct event_cursor begin;
        if (!event_cursor_read(reader, &begin)) {
            return false;
        }
        subscription_write(writer, call->rpc.subscription, &begin);
        provisional_write(writer, query, head);
    } else if (!members_write(writer, query, head, reader)) {
        return false;
    } else if (query->kind != QUERY_PAYMENT_GET) { /* a payment has its own position */
        const struct position_shown position = position_of(head);
        provisional_write(writer, query, head);
        position_write(writer, &position);
    }
    json_object_close(writer);
    return true;
}

/* The field that a refused query was about. */
static struct text refused_param(enum code code, const struct query *query)
{
    if (code == CODE_CURSOR_INVALID || code == CODE_CURSOR_FOREIGN) {
        return TEXT("cursor");
    }
    if (code == CODE_READ_TIMEOUT || code == CODE_KEY_UNKNOWN || code == CODE_NOT_ALLOWED ||
        code == CODE_OVERLOADED) {
        return TEXT("");
    }
    if (query->kind == QUERY_SUM || query->kind == QUERY_SIMULATE) {
        return query->kind == QUERY_SUM ? TEXT("currency") : TEXT("items");
    }
    if (query->reference_size > 0 || query->of_main) {
        return query->of_main ? TEXT("main") : TEXT("reference");
    }
    return query->kind == QUERY_PAYMENT_LIST || query->kind == QUERY_RULE_LIST ? TEXT("account")
           : query->kind == QUERY_FOLLOWER_LIST                                ? TEXT("original")
           : query->kind == QUERY_HOLD_LIST                                    ? TEXT("party")
                                                                               : TEXT("id");
}

/* The object that is not there, by its id: "there is no such account: bob". */
static void absent_message(const struct query *query, struct buffer *out)
{
    if (query->kind == QUERY_SUM) {
        const struct text code = sum_currency(query);
        write_format(out, "there is no such currency: %.*s", (int)code.size, code.data);
    } else if (query->reference_size > 0) {
        write_format(out, "there is no posted payment with the reference %.*s",
                     (int)query->reference_size, query->reference);
    } else if (query->kind == QUERY_PAYMENT_GET || query->kind == QUERY_FOLLOWER_LIST) {
        char id[UUID_TEXT_BYTES];
        uuid_format(&query->id, id);
        write_format(out, "there is no such payment: %s", id);
    } else if (query->account_size > 0) {
        const bool past = query->kind == QUERY_ACCOUNT_GET && query->to.kind != POINT_NOW;
        write_format(out, "there is no such account%s: %.*s", past ? " at that point" : "",
                     (int)query->account_size, query->account);
    }
}

bool read_write(const struct call *call, struct buffer *out, struct told *told)
{
    assert(call->kind != CALL_EXECUTE);
    struct reader reader = reader_of(call->answer.data, call->answer.size);
    struct answer_head head;
    if (answer_head_read(&reader, &head) != STATUS_OK) {
        return false;
    }
    told->code = head.code;
    if (head.code != CODE_OK) {
        if (code_info(head.code) == NULL) {
            return false;
        }
        struct error_shown error = {.code = head.code,
                                    .param = refused_param(head.code, &call->query),
                                    .has_position = head.code == CODE_NOT_FOUND ||
                                                    head.code == CODE_CURSOR_FOREIGN,
                                    .position = position_of(&head)};
        uint8_t message_bytes[FAILURE_MESSAGE_BYTES_MAX];
        struct buffer message = scratch_of(message_bytes, sizeof message_bytes);
        if (head.code == CODE_POINT_NOT_REACHED) {
            char text[FAILURE_MESSAGE_BYTES_MAX];
            write_format(&message, "%s",
                         unreached_message(&call->query, head.unreached, text).data);
            error.param = text_of(unreached_param(&call->query, head.unreached));
            error.has_position = true;
        } else if (head.code == CODE_NOT_FOUND) {
            absent_message(&call->query, &message);
        } else if (head.code == CODE_OVERFLOW) {
            write_format(&message, "a balance by effective time is beyond the limit of 2^126");
            error.param = TEXT("effective_before");
            error.unrecorded = true;
        } else if (head.code == CODE_OVERLOADED) {
            write_format(&message, "the budget for work on long holds is used up; retry later");
        } else if (head.code == CODE_BATCH_TOO_LARGE) {
            write_format(&message, "a simulation can have at most 256 legs in all, and limited "
                                   "work on long holds. Send fewer items");
        } else if (head.code == CODE_NOT_ALLOWED && call->query.kind == QUERY_ID_LIST) {
            write_format(
                &message,
                "too many payments of other users match this prefix: give a longer prefix");
        }
        if (!message.failed) {
            error.message = (struct text){(const char *)message.data, message.size};
        }
        error_reply(&call->rpc, &error, out);
        return true;
    }
    struct json_writer writer = reply_begin(&call->rpc, out);
    json_key(&writer, "result");
    if (!result_write(&writer, call, &head, &reader) || reader_left(&reader) != 0) {
        return false;
    }
    reply_end(&writer);
    return true;
}
