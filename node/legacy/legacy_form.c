/*
 * Reads the commands and records of the first release, and writes them in today's form.
 */
#include "node/legacy/legacy_internal.h"

#include "base/check.h"
#include "ledger/model/codec.h"
#include "ledger/model/record.h"

/* An old payment has today's form of a plain payment: kind, id, then only these flags. */
enum { PAYMENT_FLAGS_AT = 1 + sizeof(struct uuid), PAYMENT_FLAGS_MAX = 31 };

/* The second byte of an old record. */
enum { RECORD_KIND_MASK = 15, RECORD_HAS_FIELD = 16 };

static bool currency_create_read(struct reader *reader, struct currency_create *create)
{
    const bool valid = read_currency_code(reader, &create->code);
    create->scale = read_u8(reader);
    return valid && !reader->failed && create->scale <= CURRENCY_SCALE_MAX;
}

static bool account_open_read(struct reader *reader, struct account_open *open)
{
    return read_account_id(reader, &open->id) &&
           read_number(reader, CURRENCIES_MAX, &open->currency.number) &&
           open->currency.number != 0 &&
           terms_read(reader, &open->debit_normal, &open->overdraft.kind, &open->overdraft.limit);
}

bool legacy_command_read(struct reader *reader, struct command *command)
{
    if (reader_left(reader) > PAYMENT_FLAGS_AT && reader->at[0] == COMMAND_PAYMENT) {
        return reader->at[PAYMENT_FLAGS_AT] <= PAYMENT_FLAGS_MAX &&
               command_read(reader, command, NULL) == STATUS_OK;
    }
    const uint8_t kind = read_u8(reader);
    if (kind == COMMAND_CURRENCY_CREATE) {
        *command = (struct command){.kind = COMMAND_CURRENCY_CREATE, .payment = {.legs_count = 0}};
        return currency_create_read(reader, &command->currency_create);
    }
    *command = (struct command){.kind = COMMAND_ACCOUNT_OPEN, .payment = {.legs_count = 0}};
    return kind == COMMAND_ACCOUNT_OPEN && account_open_read(reader, &command->account_open);
}

bool legacy_code_valid(uint8_t code)
{
    return code == CODE_OK || (code >= CODE_ACCOUNT_NOT_FOUND && code <= CODE_BATCH_ABORTED);
}

void legacy_record_write(struct buffer *out, const struct command *command,
                         struct decision *decision)
{
    struct buffer form;
    buffer_init(&form, RECORD_BYTES_MAX);
    command_write(&form, command);
    decision->kind = command->kind;
    decision->keeps_id = decision->code == CODE_BATCH_ABORTED;
    if (form.failed) {
        out->failed = true;
    } else {
        record_write(out, (struct text){(const char *)form.data, form.size}, decision);
    }
    buffer_deinit(&form);
}

/* All that stands before the command. */
static bool head_read(struct reader *reader, struct decision *decision)
{
    const uint8_t code = read_u8(reader);
    const uint8_t flags = read_u8(reader);
    decision->code = (enum code)code;
    decision->kind = (enum command_kind)(flags & RECORD_KIND_MASK);
    decision->term = read_varint(reader);
    decision->time_ns = read_time(reader);
    if ((flags & RECORD_HAS_FIELD) != 0) {
        const uint8_t field = read_u8(reader);
        if (code == CODE_OK || field == FIELD_NONE || field > FIELD_OVERDRAFT) {
            return false;
        }
        decision->field = (enum field)field;
        decision->leg = read_u8(reader);
    }
    if (code == CODE_INSUFFICIENT_FUNDS) {
        decision->available = read_zigzag128(reader);
        decision->needed = read_varint128(reader);
    }
    return !reader->failed && legacy_code_valid(code) &&
           flags <= (RECORD_KIND_MASK | RECORD_HAS_FIELD) &&
           (code == CODE_OK || decision->kind == COMMAND_PAYMENT);
}

bool legacy_record_translate(struct text old, uint64_t seq, struct buffer *out)
{
    struct reader reader = reader_of(old.data, old.size);
    struct decision decision = {.seq = seq};
    struct command command;
    if (!head_read(&reader, &decision)) {
        return false;
    }
    const struct text form = read_text(&reader, RECORD_BYTES_MAX);
    struct reader form_reader = reader_of(form.data, form.size);
    if (reader.failed || !legacy_command_read(&form_reader, &command) ||
        reader_left(&form_reader) != 0 || command.kind != decision.kind) {
        return false;
    }
    legacy_record_write(out, &command, &decision);
    /* The sides have kept their form. The replay computes each balance again and compares it. */
    write_bytes(out, reader.at, reader_left(&reader));
    return true;
}
