/* Views of the past as bytes, checked like everything that arrives. */
#include "ledger/api/past_shown.h"

#include "base/check.h"
#include "ledger/model/codec.h"

enum { IS_EFFECTIVE = 128 }; /* a flag in an account's side and in a line's kind */

void account_past_write(struct buffer *out, const struct account_past *view)
{
    assert(account_id_valid(view->id) && currency_code_valid(view->currency));
    write_text(out, view->id);
    write_text(out, view->currency);
    write_u8(out, view->scale);
    write_u8(out, (view->debit_normal ? 1 : 0) | (view->effective ? IS_EFFECTIVE : 0));
    write_zigzag128(out, view->posted);
    write_varint128(out, view->held);
    write_varint(out, view->entries);
    write_varint(out, view->seq);
    write_time(out, view->time_ns);
}

enum status account_past_read(struct reader *reader, struct account_past *view)
{
    struct account_past read = {0};
    if (!read_account_id(reader, &read.id) || !read_currency_code(reader, &read.currency)) {
        return STATUS_INVALID;
    }
    read.scale = read_u8(reader);
    const uint8_t flags = read_u8(reader);
    const uint8_t normal = flags & (IS_EFFECTIVE - 1);
    read.effective = flags != normal;
    read.debit_normal = normal == 1;
    read.posted = read_zigzag128(reader);
    read.held = read_varint128(reader);
    read.entries = read_varint(reader);
    if (read.scale > CURRENCY_SCALE_MAX || normal > 1 || !read_number(reader, SEQ_MAX, &read.seq)) {
        return STATUS_INVALID;
    }
    read.time_ns = read_time(reader);
    if (reader->failed) {
        return STATUS_INVALID;
    }
    *view = read;
    return STATUS_OK;
}

void statement_head_write(struct buffer *out, const struct statement_head *head)
{
    assert(account_id_valid(head->id) && currency_code_valid(head->currency));
    write_text(out, head->id);
    write_text(out, head->currency);
    write_u8(out, head->scale);
    write_zigzag128(out, head->opening);
    write_zigzag128(out, head->closing);
}

enum status statement_head_read(struct reader *reader, struct statement_head *head)
{
    struct statement_head read = {0};
    if (!read_account_id(reader, &read.id) || !read_currency_code(reader, &read.currency)) {
        return STATUS_INVALID;
    }
    read.scale = read_u8(reader);
    read.opening = read_zigzag128(reader);
    read.closing = read_zigzag128(reader);
    if (reader->failed || read.scale > CURRENCY_SCALE_MAX) {
        return STATUS_INVALID;
    }
    *head = read;
    return STATUS_OK;
}

/* What a line's payment is to an earlier one; 0: nothing. */
enum { LINE_REFUND = 1, LINE_CAPTURE = 2 };

void line_shown_write(struct buffer *out, const struct line_shown *line)
{
    assert(line->debits != 0 || line->credits != 0);
    assert(line->reference.size <= REFERENCE_BYTES_MAX);
    write_varint(out, line->seq);
    write_time(out, line->time_ns);
    write_uuid(out, &line->payment);
    write_u8(out, (line->refund    ? LINE_REFUND
                   : line->capture ? LINE_CAPTURE
                                   : 0) |
                      (line->effective ? IS_EFFECTIVE : 0));
    if (line->effective) {
        write_time(out, line->effective_ns);
    }
    if (line->refund || line->capture) {
        write_uuid(out, &line->original);
        write_text(out, line->original_reference);
    }
    write_text(out, line->reference);
    write_text(out, line->counterpart);
    write_varint128(out, line->debits);
    write_varint128(out, line->credits);
    write_zigzag128(out, line->posted);
}

enum status line_shown_read(struct reader *reader, struct line_shown *line)
{
    struct line_shown read = {0};
    if (!read_number(reader, SEQ_MAX, &read.seq)) {
        return STATUS_INVALID;
    }
    read.time_ns = read_time(reader);
    if (!read_uuid(reader, &read.payment)) {
        return STATUS_INVALID;
    }
    const uint8_t flags = read_u8(reader);
    const uint8_t kind = flags & (IS_EFFECTIVE - 1);
    read.effective = flags != kind;
    read.effective_ns = read.effective ? read_time(reader) : 0;
    read.refund = kind == LINE_REFUND;
    read.capture = kind == LINE_CAPTURE;
    if (kind > LINE_CAPTURE || (kind != 0 && !read_uuid(reader, &read.original))) {
        return STATUS_INVALID;
    }
    if (kind != 0) {
        read.original_reference = read_text(reader, REFERENCE_BYTES_MAX);
    }
    read.reference = read_text(reader, REFERENCE_BYTES_MAX);
    read.counterpart = read_text(reader, ACCOUNT_ID_BYTES_MAX);
    read.debits = read_varint128(reader);
    read.credits = read_varint128(reader);
    read.posted = read_zigzag128(reader);
    if (reader->failed || (read.debits == 0 && read.credits == 0) ||
        (read.counterpart.size > 0 && !account_id_valid(read.counterpart))) {
        return STATUS_INVALID;
    }
    *line = read;
    return STATUS_OK;
}
