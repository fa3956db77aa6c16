/*
 * The view of a payment as bytes: its outcome, what was asked for, the entries that it made, and
 * what was taken of it since.
 */
#include "ledger/api/outcome.h"

#include "base/check.h"
#include "ledger/model/codec.h"

void sender_shown_write(struct buffer *out, const struct sender_shown *view)
{
    write_text(out, text_of(view->id));
}

enum status sender_shown_read(struct reader *reader, struct sender_shown *view)
{
    const struct text id = read_text(reader, ACCOUNT_ID_BYTES_MAX);
    if (reader->failed || (id.size > 0 && !account_id_valid(id))) {
        return STATUS_INVALID;
    }
    memcpy(view->id, id.data, id.size);
    view->id[id.size] = '\0';
    return STATUS_OK;
}

void payment_shown_write(struct buffer *out, const struct payment_shown *view)
{
    assert(out != NULL && view != NULL);
    assert(view->outcome.kind == COMMAND_PAYMENT);
    outcome_write(out, &view->outcome);
    payment_write(out, &view->payment);
    for (uint32_t i = 0; payment_shown_has_entries(view) && i < 2 * view->payment.legs_count; i++) {
        write_zigzag128(out, view->entries[i].balance);
        write_varint(out, view->entries[i].number);
    }
    for (uint32_t i = 0; view->outcome.code == CODE_OK && i < view->payment.legs_count; i++) {
        write_varint128(out, view->taken[i]);
        if (view->payment.kind == KIND_HOLD) {
            write_varint128(out, view->refunded[i]);
        }
        if (view->payment.has_end) {
            write_varint128(out, payment_shown_raised(view, i));
        }
        if (payment_shown_has_changes(view)) {
            write_varint128(out, view->lowered[i]);
            write_varint128(out, view->excess[i]);
        }
    }
    if (view->outcome.code == CODE_OK && payment_follows(&view->payment)) {
        write_text(out, view->original_reference);
    }
    if (payment_waited(view->outcome.status)) {
        wait_shown_write(out, &view->wait);
    }
    sender_shown_write(out, &view->by);
}

enum status payment_shown_read(struct reader *reader, struct payment_shown *view)
{
    assert(reader != NULL && view != NULL);
    if (outcome_read(reader, &view->outcome) != STATUS_OK ||
        view->outcome.kind != COMMAND_PAYMENT ||
        payment_read(reader, &view->payment) != STATUS_OK ||
        view->payment.short_form != view->outcome.short_form) {
        return STATUS_INVALID;
    }
    for (uint32_t i = 0; payment_shown_has_entries(view) && i < 2 * view->payment.legs_count; i++) {
        view->entries[i].balance = read_zigzag128(reader);
        view->entries[i].number = read_varint(reader);
        if (reader->failed || (view->entries[i].number == 0 && view->entries[i].balance != 0)) {
            return STATUS_INVALID; /* what is not shown has no balance */
        }
    }
    for (uint32_t i = 0; view->outcome.code == CODE_OK && i < view->payment.legs_count; i++) {
        view->taken[i] = read_varint128(reader);
        view->refunded[i] = view->payment.kind == KIND_HOLD ? read_varint128(reader) : 0;
        view->raised[i] = view->payment.has_end ? read_varint128(reader) : 0;
        view->lowered[i] = payment_shown_has_changes(view) ? read_varint128(reader) : 0;
        view->excess[i] = payment_shown_has_changes(view) ? read_varint128(reader) : 0;
        if (reader->failed || view->raised[i] != payment_shown_raised(view, i) ||
            view->taken[i] > view->payment.legs[i].amount + view->raised[i] + view->excess[i]) {
            return STATUS_INVALID;
        }
    }
    view->original_reference = TEXT("");
    if (view->outcome.code == CODE_OK && payment_follows(&view->payment)) {
        view->original_reference = read_text(reader, REFERENCE_BYTES_MAX);
    }
    if (payment_waited(view->outcome.status) && !wait_shown_read(reader, &view->wait)) {
        return STATUS_INVALID;
    }
    return sender_shown_read(reader, &view->by);
}
