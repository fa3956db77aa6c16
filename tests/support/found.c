/* An object without a binary form is kept as a copy of its struct, followed by its texts. */
#include "tests/support/found.h"

#include "base/check.h"
#include "gateway/render/render.h"

#include <string.h>

static void assert_same_json(const struct found *found, struct reader encoded)
{
    struct event_shown event;
    struct found decoded = {.kind = found->kind, .event = &event};
    if (found->kind == FOUND_PAYMENT) {
        decoded.payment = &event.payment;
    }
    const enum status status = found->kind == FOUND_PAYMENT
                                   ? payment_shown_read(&encoded, &event.payment)
                                   : event_shown_read(&encoded, &event);
    assert(status == STATUS_OK);
    struct buffer json;
    buffer_init(&json, ANSWER_BYTES_MAX);
    struct json_writer writer = json_writer_of(&json);
    (void)render_found(&writer, found, &json);
    const size_t size = json.size;
    (void)render_found(&writer, &decoded, &json);
    assert(json.size == 2 * size && memcmp(json.data, json.data + size, size) == 0);
    buffer_deinit(&json);
}

static size_t found_keep(void *data, const struct found *found, struct buffer *answer)
{
    (void)data;
    const size_t begin = answer->size;
    if (found->kind == FOUND_ACCOUNT_PAST) {
        write_bytes(answer, found->account_past, sizeof(*found->account_past));
        write_text(answer, found->account_past->id);
        write_text(answer, found->account_past->currency);
    } else if (found->kind == FOUND_STATEMENT) {
        write_bytes(answer, found->statement, sizeof(*found->statement));
        write_text(answer, found->statement->id);
        write_text(answer, found->statement->currency);
    } else if (found->kind == FOUND_LINE) {
        write_bytes(answer, found->line, sizeof(*found->line));
        write_text(answer, found->line->original_reference);
        write_text(answer, found->line->reference);
        write_text(answer, found->line->counterpart);
        write_text(answer, found->line->metadata.json);
        write_text(answer, found->line->original_metadata.json);
    } else if (found->kind == FOUND_USER) {
        user_shown_write(answer, found->user, found->maker);
    } else if (found->kind == FOUND_RULE) {
        rule_shown_write(answer, found->rule);
    } else {
        const size_t size = found_encode(found, answer);
        if (found->kind == FOUND_PAYMENT || found->kind == FOUND_EVENT) {
            assert_same_json(found, reader_of(answer->data + begin, answer->size - begin));
        }
        return size;
    }
    return answer->size - begin;
}

enum status found_scan(struct ledger *ledger, const struct query *query, struct buffer *answer)
{
    struct query keeping = *query;
    keeping.on_found = found_keep;
    return ledger_scan(ledger, &keeping, answer);
}

static void struct_read(struct reader *reader, void *object, size_t size)
{
    const uint8_t *bytes = read_bytes(reader, size);
    assert(bytes != NULL);
    memcpy(object, bytes, size);
}

void found_account_past(struct reader *reader, struct account_past *account)
{
    struct_read(reader, account, sizeof(*account));
    account->id = read_text(reader, ACCOUNT_ID_BYTES_MAX);
    account->currency = read_text(reader, CURRENCY_CODE_BYTES_MAX);
}

void found_statement(struct reader *reader, struct statement_head *statement)
{
    struct_read(reader, statement, sizeof(*statement));
    statement->id = read_text(reader, ACCOUNT_ID_BYTES_MAX);
    statement->currency = read_text(reader, CURRENCY_CODE_BYTES_MAX);
}

void found_line(struct reader *reader, struct line_shown *line)
{
    struct_read(reader, line, sizeof(*line));
    line->original_reference = read_text(reader, REFERENCE_BYTES_MAX);
    line->reference = read_text(reader, REFERENCE_BYTES_MAX);
    line->counterpart = read_text(reader, ACCOUNT_ID_BYTES_MAX);
    line->metadata.json = read_text(reader, METADATA_BYTES_MAX);
    line->original_metadata.json = read_text(reader, METADATA_BYTES_MAX);
}
