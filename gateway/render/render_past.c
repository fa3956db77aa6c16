/*
 * Answers about the past as JSON: accounts as they were, and statements.
 */
#include "gateway/render/render_parts.h"

#include "base/system/clock.h"

#include <stdio.h>

const char *unreached_param(const struct query *query, enum unreached unreached)
{
    const bool at = query->kind == QUERY_ACCOUNT_GET || query->kind == QUERY_ACCOUNT_LIST ||
                    query->kind == QUERY_SUM;
    return unreached == UNREACHED_FROM ? "from" : at ? "at" : "to";
}

struct text unreached_message(const struct query *query, enum unreached unreached,
                              char text[FAILURE_MESSAGE_BYTES_MAX])
{
    const struct point *point = unreached == UNREACHED_FROM ? &query->from : &query->asked_to;
    char hint[UNIX_HINT_BYTES];
    (void)snprintf(text, FAILURE_MESSAGE_BYTES_MAX,
                   "`%s` is a %s that the ledger has not reached, so the result can still change%s",
                   unreached_param(query, unreached), point->kind == POINT_SEQ ? "seq" : "time",
                   time_unix_hint(point->seq, hint));
    return text_of(text);
}

void provisional_write(struct json_writer *writer, const struct query *query,
                       const struct answer_head *head)
{
    char text[FAILURE_MESSAGE_BYTES_MAX];
    if (head->unreached != UNREACHED_NONE) {
        json_field_boolean(writer, "provisional", true);
        json_field_text(writer, "warning", unreached_message(query, head->unreached, text));
    }
}

void account_past_show(struct json_writer *writer, const struct account_past *view)
{
    json_field_text(writer, "id", view->id);
    json_field_text(writer, "currency", view->currency);
    json_field_unsigned(writer, "scale", view->scale);
    json_field_string(writer, "normal", view->debit_normal ? "debit" : "credit");
    json_field_i128(writer, "posted", view->posted);
    json_field_u128(writer, "held", view->held);
    json_field_unsigned(writer, "entries", view->entries);
    json_field_unsigned(writer, "opened_seq", view->seq);
    json_field_time(writer, "opened_at", view->time_ns);
}

bool account_past_item_write(struct json_writer *writer, struct reader *reader, uint64_t *cursor)
{
    struct account_past view;
    if (account_past_read(reader, &view) != STATUS_OK) {
        return false;
    }
    json_object_open(writer);
    account_past_show(writer, &view);
    json_object_close(writer);
    *cursor = view.seq;
    return true;
}

static bool line_write(struct json_writer *writer, struct reader *reader, uint64_t *cursor)
{
    struct line_shown line;
    if (line_shown_read(reader, &line) != STATUS_OK) {
        return false;
    }
    const struct payment payment = {.kind = line.refund    ? KIND_REFUND
                                            : line.capture ? KIND_CAPTURE
                                                           : KIND_PLAIN,
                                    .original = line.original};
    json_object_open(writer);
    json_field_unsigned(writer, "seq", line.seq);
    json_field_time(writer, "time", line.time_ns);
    json_field_uuid(writer, "payment", &line.payment);
    kind_write(writer, &payment);
    if (line.original_reference.size > 0) {
        json_field_text(writer, "original_reference", line.original_reference);
    }
    if (line.reference.size > 0) {
        json_field_text(writer, "reference", line.reference);
    }
    json_field_u128(writer, "debits", line.debits);
    json_field_u128(writer, "credits", line.credits);
    json_field_i128(writer, "posted", line.posted);
    if (line.counterpart.size > 0) {
        json_field_text(writer, "counterpart", line.counterpart);
    }
    json_object_close(writer);
    *cursor = line.seq;
    return true;
}

bool statement_write(struct json_writer *writer, const struct query *query,
                     const struct answer_head *head, struct reader *reader)
{
    struct statement_head statement;
    if (statement_head_read(reader, &statement) != STATUS_OK) {
        return false;
    }
    json_field_text(writer, "id", statement.id);
    json_field_text(writer, "currency", statement.currency);
    json_field_unsigned(writer, "scale", statement.scale);
    json_field_i128(writer, "opening", statement.opening);
    json_field_i128(writer, "closing", statement.closing);
    return page_write(writer, "lines", query, head, reader, line_write);
}
