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

#include <stdio.h>

static struct position_shown position_of(const struct answer_head *head)
{
    return (struct position_shown){.seq = head->seq, .term = head->term, .time_ns = head->time_ns};
}

static void digest_write(struct json_writer *writer, const struct digest *digest)
{
    char text[DIGEST_HEX_BYTES];
    digest_format(digest, text);
    json_field_string(writer, "digest", text);
}

void account_write(struct json_writer *writer, const struct account_shown *view)
{
    bool unlimited = view->overdraft_kind == OVERDRAFT_UNLIMITED;
    json_field_text(writer, "id", view->id);
    json_field_text(writer, "currency", view->currency);
    json_field_unsigned(writer, "scale", view->scale);
    json_field_string(writer, "normal", view->debit_normal ? "debit" : "credit");
    json_field_string(writer, "state", account_state_names[view->state]);
    json_key(writer, "overdraft");
    if (unlimited) {
        json_string(writer, "unlimited");
    } else {
        json_u128(writer, view->overdraft_limit);
    }
    json_field_i128(writer, "posted", view->posted);
    json_field_u128(writer, "held", view->held);
    json_key(writer, "available");
    if (unlimited) {
        json_null(writer);
    } else {
        json_i128(writer, view->available);
    }
    json_field_u192(writer, "debits_posted", view->debits_posted);
    json_field_u192(writer, "credits_posted", view->credits_posted);
    json_field_u128(writer, "debits_held", view->debits_held);
    json_field_u128(writer, "credits_held", view->credits_held);
    json_field_unsigned(writer, "entries", view->entries);
    json_field_unsigned(writer, "changed_seq", view->changed_seq);
    if (view->metadata_seq != 0) {
        json_field_unsigned(writer, "metadata_seq", view->metadata_seq);
    }
    if (view->metadata.size > 0) {
        json_key(writer, "metadata");
        json_raw_line(writer, view->metadata);
    }
    json_field_unsigned(writer, "opened_seq", view->seq);
    json_field_time(writer, "opened_at", view->time_ns);
}

static void currency_write(struct json_writer *writer, const struct currency_shown *view)
{
    json_object_open(writer);
    json_field_text(writer, "code", view->code);
    json_field_unsigned(writer, "scale", view->scale);
    if (view->accounts_count != ACCOUNTS_UNSEEN) {
        json_field_unsigned(writer, "accounts", view->accounts_count);
    }
    json_field_unsigned(writer, "created_seq", view->seq);
    json_field_time(writer, "created_at", view->time_ns);
    json_object_close(writer);
}

static void total_write(struct json_writer *writer, const struct currency_shown *view)
{
    json_object_open(writer);
    json_field_text(writer, "currency", view->code);
    json_field_unsigned(writer, "scale", view->scale);
    json_field_u192(writer, "debits_posted", view->debits_posted);
    json_field_u192(writer, "credits_posted", view->credits_posted);
    json_field_u192(writer, "debits_held", view->debits_held);
    json_field_u192(writer, "credits_held", view->credits_held);
    json_field_unsigned(writer, "accounts", view->accounts_count);
    json_object_close(writer);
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
        if (view->outcome.code == CODE_OK && view->taken[i] != 0) {
            json_field_u128(writer, view->payment.kind == KIND_HOLD ? "captured" : "refunded",
                            view->taken[i]);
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
    kind_write(writer, &view->payment);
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
    if (payment->has_metadata && payment->metadata.size > 0) {
        json_key(writer, "metadata");
        json_raw_line(writer, payment->metadata);
    }
}

static struct position_shown position_then(const struct outcome *outcome)
{
    return (struct position_shown){
        .seq = outcome->seq, .term = outcome->term, .time_ns = outcome->time_ns};
}

static void payment_show(struct json_writer *writer, const struct payment_shown *view)
{
    const struct position_shown position = position_then(&view->outcome);
    json_object_open(writer);
    payment_head_write(writer, view, &position);
    legs_write(writer, view, NULL);
    if (view->outcome.code == CODE_OK) {
        balances_write(writer, &view->outcome);
    } else {
        outcome_error_write(writer, &view->outcome, "", &position, false);
    }
    payment_tail_write(writer, &view->payment);
    json_object_close(writer);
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

/* ---- one view as a value; false on damage --------------------------------------------------- */

/* `cursor` becomes the one that goes on behind the view: currencies have their numbers in the order
 * of the list, accounts the seq of their opening, payments their own. */

static bool account_item_write(struct json_writer *writer, struct reader *reader, uint64_t *cursor)
{
    struct account_shown view;
    if (account_shown_read(reader, &view) != STATUS_OK) {
        return false;
    }
    json_object_open(writer);
    account_write(writer, &view);
    json_object_close(writer);
    *cursor = view.seq;
    return true;
}

static bool payment_item_write(struct json_writer *writer, struct reader *reader, uint64_t *cursor)
{
    struct payment_shown view;
    if (payment_shown_read(reader, &view) != STATUS_OK) {
        return false;
    }
    if (view.outcome.code != CODE_OK && code_info(view.outcome.code) == NULL) {
        return false;
    }
    payment_show(writer, &view);
    *cursor = view.outcome.seq;
    return true;
}

static bool currency_item_write(struct json_writer *writer, struct reader *reader, uint64_t *cursor)
{
    struct currency_shown view;
    if (currency_shown_read(reader, &view) != STATUS_OK) {
        return false;
    }
    currency_write(writer, &view);
    (*cursor)++;
    return true;
}

static bool user_item_write(struct json_writer *writer, struct reader *reader, uint64_t *cursor)
{
    struct user user;
    struct text maker;
    if (user_shown_read(reader, &user, &maker) != STATUS_OK) {
        return false;
    }
    json_object_open(writer);
    user_write(writer, &user, maker);
    json_object_close(writer);
    *cursor = user.number;
    return true;
}

static bool total_item_write(struct json_writer *writer, struct reader *reader, uint64_t *cursor)
{
    struct currency_shown view;
    if (currency_shown_read(reader, &view) != STATUS_OK) {
        return false;
    }
    total_write(writer, &view);
    (*cursor)++;
    return true;
}

/* ---- results -------------------------------------------------------------------------------- */

static void cursor_write(struct json_writer *writer, const struct query *query,
                         const struct answer_head *head, uint64_t cursor)
{
    if (query->kind != QUERY_STATEMENT && query->kind != QUERY_PAYMENT_LIST) {
        json_u128(writer, cursor);
        return;
    }
    char text[48];
    (void)snprintf(text, sizeof text, "%llu-%llu", (unsigned long long)cursor,
                   (unsigned long long)head->seq);
    json_string(writer, text);
}

/* A page ends with the view by which it has LIST_BYTES_MAX; those behind it are read anew. */
bool page_write(struct json_writer *writer, const char *key, const struct query *query,
                const struct answer_head *head, struct reader *reader, view_show show)
{
    const size_t begin = writer->out->size;
    uint64_t cursor = query->cursor;
    uint32_t shown = 0;
    json_key(writer, key);
    json_array_open(writer);
    const bool whole = query->kind == QUERY_TOTALS && query->limit == 0;
    while (shown < head->count && (whole || writer->out->size - begin < LIST_BYTES_MAX)) {
        if (!show(writer, reader, &cursor)) {
            return false;
        }
        shown++;
    }
    json_array_close(writer);
    const bool cut = shown < head->count;
    if (cut) {
        *reader = reader_of(NULL, 0);
    }
    json_key(writer, "cursor");
    if (!cut && head->cursor == 0) {
        json_null(writer);
    } else {
        cursor_write(writer, query, head, cut ? cursor : head->cursor);
    }
    return true;
}

static bool account_get_write(struct json_writer *writer, const struct query *query,
                              const struct answer_head *head, struct reader *reader)
{
    struct account_shown view;
    struct account_past past;
    struct position_shown position = position_of(head);
    const bool is_now = query->to.kind == POINT_NOW;
    if (head->count != 1 || (is_now ? account_shown_read(reader, &view)
                                    : account_past_read(reader, &past)) != STATUS_OK) {
        return false;
    }
    json_object_open(writer);
    if (is_now) {
        account_write(writer, &view);
    } else {
        account_past_show(writer, &past);
    }
    provisional_write(writer, query, head);
    position_write(writer, &position);
    json_object_close(writer);
    return true;
}

static void info_write(struct json_writer *writer, const struct answer_head *head, bool counts)
{
    struct position_shown position = position_of(head);
    json_object_open(writer);
    if (counts) {
        json_field_unsigned(writer, "accounts", head->accounts_count);
        json_field_unsigned(writer, "payments", head->payments_count);
        json_field_unsigned(writer, "currencies", head->currencies_count);
    }
    digest_write(writer, &head->digest);
    position_write(writer, &position);
    json_object_close(writer);
}

static bool list_write(struct json_writer *writer, const struct query *query,
                       const struct answer_head *head, struct reader *reader)
{
    struct position_shown position = position_of(head);
    bool whole = false;
    json_object_open(writer);
    if (query->kind == QUERY_ACCOUNT_LIST) {
        whole =
            page_write(writer, "accounts", query, head, reader,
                       query->to.kind == POINT_NOW ? account_item_write : account_past_item_write);
    } else if (query->kind == QUERY_CURRENCY_LIST) {
        whole = page_write(writer, "currencies", query, head, reader, currency_item_write);
    } else if (query->kind == QUERY_USER_LIST) {
        whole = page_write(writer, "users", query, head, reader, user_item_write);
    } else if (query->kind == QUERY_MANDATE_LIST) {
        whole = page_write(writer, "mandates", query, head, reader, rule_item_write);
    } else if (query->kind == QUERY_RULE_LIST) {
        whole = page_write(writer, "rules", query, head, reader, rule_item_write);
    } else if (query->kind == QUERY_STATEMENT) {
        whole = statement_write(writer, query, head, reader);
    } else if (query->kind == QUERY_TOTALS) {
        whole = page_write(writer, "totals", query, head, reader, total_item_write);
    } else if (query->kind == QUERY_EVENT_LIST) {
        whole = events_write(writer, query, head, reader);
    } else {
        whole = page_write(writer, "payments", query, head, reader, payment_item_write);
    }
    provisional_write(writer, query, head);
    position_write(writer, &position);
    json_object_close(writer);
    return whole;
}

static bool result_write(struct json_writer *writer, const struct call *call,
                         const struct answer_head *head, struct reader *reader)
{
    const struct query *query = &call->query;
    struct event_cursor begin;
    uint64_t cursor = 0;
    switch (query->kind) {
    case QUERY_ACCOUNT_GET:
        return account_get_write(writer, query, head, reader);
    case QUERY_PAYMENT_GET:
        return head->count == 1 && payment_item_write(writer, reader, &cursor);
    case QUERY_SIMULATE:
        return simulation_write(writer, call, head, reader);
    case QUERY_SUM:
        return sum_result_write(writer, query, head, reader);
    case QUERY_INFO:
    case QUERY_DIGEST:
        info_write(writer, head, query->kind == QUERY_INFO);
        return true;
    case QUERY_TOTALS:
    case QUERY_ACCOUNT_LIST:
    case QUERY_CURRENCY_LIST:
    case QUERY_PAYMENT_LIST:
    case QUERY_STATEMENT:
    case QUERY_FOLLOWER_LIST:
    case QUERY_HOLD_LIST:
    case QUERY_ID_LIST:
    case QUERY_USER_LIST:
    case QUERY_MANDATE_LIST:
    case QUERY_RULE_LIST:
        return list_write(writer, query, head, reader);
    case QUERY_EVENT_LIST:
        if (query->begin_only) {
            const bool whole = event_cursor_read(reader, &begin);
            json_object_open(writer);
            subscription_write(writer, call->rpc.subscription, &begin);
            provisional_write(writer, query, head);
            json_object_close(writer);
            return whole;
        }
        return list_write(writer, query, head, reader);
    }
    return false;
}

/* The field that a refused query was about. */
static struct text refused_param(enum code code, const struct query *query)
{
    if (code == CODE_CURSOR_INVALID || code == CODE_CURSOR_FOREIGN) {
        return TEXT("cursor");
    }
    if (code == CODE_READ_TIMEOUT || code == CODE_KEY_UNKNOWN || code == CODE_NOT_ALLOWED) {
        return TEXT("");
    }
    if (query->kind == QUERY_SUM || query->kind == QUERY_SIMULATE) {
        return query->kind == QUERY_SUM ? TEXT("currency") : TEXT("items");
    }
    if (query->reference_size > 0) {
        return TEXT("reference");
    }
    return query->kind == QUERY_PAYMENT_LIST    ? TEXT("account")
           : query->kind == QUERY_FOLLOWER_LIST ? TEXT("original")
           : query->kind == QUERY_HOLD_LIST     ? TEXT("party")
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
        struct buffer message;
        buffer_init(&message, FAILURE_MESSAGE_BYTES_MAX);
        if (head.code == CODE_POINT_NOT_REACHED) {
            char text[FAILURE_MESSAGE_BYTES_MAX];
            write_format(&message, "%s",
                         unreached_message(&call->query, head.unreached, text).data);
            error.param = text_of(unreached_param(&call->query, head.unreached));
            error.has_position = true;
        } else if (head.code == CODE_NOT_FOUND) {
            absent_message(&call->query, &message);
        } else if (head.code == CODE_BATCH_TOO_LARGE) {
            write_format(&message, SIMULATE_TOO_LARGE);
        } else if (head.code == CODE_NOT_ALLOWED && call->query.kind == QUERY_ID_LIST) {
            write_format(
                &message,
                "too many payments of other users match this prefix: give a longer prefix");
        }
        if (!message.failed) {
            error.message = (struct text){(const char *)message.data, message.size};
        }
        error_reply(&call->rpc, &error, out);
        buffer_deinit(&message);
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
