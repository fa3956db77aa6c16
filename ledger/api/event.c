/* Types and cursors of events, and their form between the ledger and the gateway. */
#include "ledger/api/event.h"

#include "base/check.h"
#include "base/crypto/crc32c.h"
#include "ledger/model/codec.h"
#include "ledger/model/commands.h"

#include <stdio.h>

enum { CHECK_DIGITS = 8, CHECKED_BYTES = 17 };

static const char *const payment_types[] = {
    [EVENT_HELD - EVENT_HELD] = "payment.held",
    [EVENT_RELEASED - EVENT_HELD] = "payment.released",
    [EVENT_EXPIRED - EVENT_HELD] = "payment.expired",
    [EVENT_REFUSED - EVENT_HELD] = "payment.refused",
    [EVENT_PENDING - EVENT_HELD] = "payment.pending",
    [EVENT_APPROVED - EVENT_HELD] = "payment.approved",
    [EVENT_RAISED - EVENT_HELD] = "payment.raised",
    [EVENT_LOWERED - EVENT_HELD] = "payment.lowered",
};

const char *event_type_name(uint32_t type)
{
    if (type >= EVENT_HELD) {
        return type < EVENT_TYPES ? payment_types[type - EVENT_HELD] : NULL;
    }
    const struct command_row *row = command_row(type);
    return row == NULL ? NULL : row->event;
}

uint32_t event_type_find(struct text name)
{
    for (uint32_t type = 1; type < EVENT_TYPES; type++) {
        const char *own = event_type_name(type);
        if (own != NULL && text_equal(name, text_of(own))) {
            return type;
        }
    }
    return 0;
}

uint32_t event_type_of(const struct decision *decision, const struct payment *payment)
{
    if (decision->kind != COMMAND_PAYMENT) {
        return decision->kind;
    }
    if (decision->wait.status == PAYMENT_PENDING) {
        return payment->step == STEP_NONE ? EVENT_PENDING : EVENT_APPROVED;
    }
    return decision->code != CODE_OK     ? EVENT_REFUSED
           : payment->kind == KIND_HOLD  ? EVENT_HELD
           : payment->kind == KIND_RAISE ? EVENT_RAISED
           : payment->kind == KIND_LOWER ? EVENT_LOWERED
           : payment->kind == KIND_END   ? EVENT_EXPIRED
           : payment_releases(payment)   ? EVENT_RELEASED
                                         : (enum event_type)COMMAND_PAYMENT;
}

/* ---- cursors -------------------------------------------------------------------------------- */

uint32_t event_filter_patterns(const struct event_filter *filter)
{
    return (filter->accounts_count > 0 ? filter->accounts_count : 1) +
           (filter->viewer != NULL ? filter->viewer->patterns_count : 0);
}

struct event_cursor event_cursor_of(uint64_t seq, int64_t time_ns, enum code code)
{
    uint8_t bytes[CHECKED_BYTES];
    put_u64(bytes, seq);
    put_u64(bytes + 8, (uint64_t)time_ns);
    bytes[16] = (uint8_t)code;
    return (struct event_cursor){.seq = seq, .check = crc32c(0, bytes, sizeof bytes)};
}

void event_cursor_format(const struct event_cursor *cursor, char text[EVENT_CURSOR_BYTES])
{
    assert(cursor->seq <= SEQ_MAX);
    (void)snprintf(text, EVENT_CURSOR_BYTES, "%llu-%08x", (unsigned long long)cursor->seq,
                   cursor->check);
}

static bool check_parse(struct text digits, uint32_t *check)
{
    uint32_t read = 0;
    for (size_t i = 0; i < digits.size; i++) {
        const char digit = digits.data[i];
        const bool is_number = digit >= '0' && digit <= '9';
        if (!is_number && (digit < 'a' || digit > 'f')) {
            return false;
        }
        read = read << 4 | (uint32_t)(is_number ? digit - '0' : digit - 'a' + 10);
    }
    *check = read;
    return digits.size == CHECK_DIGITS;
}

bool event_cursor_parse(struct text text, struct event_cursor *cursor)
{
    u128 seq = 0;
    struct event_cursor read;
    if (text.size < CHECK_DIGITS + 2) {
        return false;
    }
    const size_t size = text.size - CHECK_DIGITS - 1;
    if (text.data[size] != '-' || !u128_parse(text.data, size, &seq) || seq > SEQ_MAX ||
        !check_parse((struct text){text.data + size + 1, CHECK_DIGITS}, &read.check)) {
        return false;
    }
    read.seq = (uint64_t)seq;
    *cursor = read;
    return true;
}

void event_cursor_write(struct buffer *out, const struct event_cursor *cursor)
{
    write_varint(out, cursor->seq);
    write_u32(out, cursor->check);
}

bool event_cursor_read(struct reader *reader, struct event_cursor *cursor)
{
    const bool valid = read_number(reader, SEQ_MAX, &cursor->seq);
    cursor->check = read_u32(reader);
    return valid && !reader->failed;
}

/* ---- the form ------------------------------------------------------------------------------- */

void event_shown_write(struct buffer *out, const struct event_shown *event)
{
    assert(event_type_name(event->type) != NULL);
    write_u8(out, (uint8_t)event->type);
    if (!event_is_payment(event->type)) {
        write_varint(out, event->seq);
        write_varint(out, event->term);
        write_time(out, event->time_ns);
        command_write(out, &event->command);
        sender_shown_write(out, &event->by);
        return;
    }
    payment_shown_write(out, &event->payment);
    write_u8(out, event->holds ? 1 : 0);
    for (uint32_t i = 0; event->holds && i < 2 * event->payment.payment.legs_count; i++) {
        write_varint128(out, event->held[i]);
    }
}

static enum status payment_read_held(struct reader *reader, struct event_shown *event)
{
    if (payment_shown_read(reader, &event->payment) != STATUS_OK) {
        return STATUS_INVALID;
    }
    const struct outcome *outcome = &event->payment.outcome;
    const uint8_t holds = read_u8(reader);
    event->holds = holds == 1;
    event->seq = outcome->seq;
    event->term = outcome->term;
    event->time_ns = outcome->time_ns;
    event->code = outcome->code;
    for (uint32_t i = 0; event->holds && i < 2 * event->payment.payment.legs_count; i++) {
        event->held[i] = read_varint128(reader);
    }
    return reader->failed || holds > 1 ? STATUS_INVALID : STATUS_OK;
}

enum status event_shown_read(struct reader *reader, struct event_shown *event)
{
    event->type = read_u8(reader);
    if (reader->failed || event_type_name(event->type) == NULL) {
        return STATUS_INVALID;
    }
    if (event_is_payment(event->type)) {
        return payment_read_held(reader, event);
    }
    event->code = CODE_OK;
    event->holds = false;
    const bool valid = read_number(reader, SEQ_MAX, &event->seq);
    event->term = read_varint(reader);
    event->time_ns = read_time(reader);
    return valid && !reader->failed && command_read(reader, &event->command, NULL) == STATUS_OK &&
                   (uint32_t)event->command.kind == event->type
               ? sender_shown_read(reader, &event->by)
               : STATUS_INVALID;
}
