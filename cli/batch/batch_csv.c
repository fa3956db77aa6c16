/*
 * A line of CSV: its columns by the names of the head, amounts as people write them. An amount has
 * all decimals of its currency: 500 might as well be minor units, 500.00 is nothing else.
 */
#include "cli/batch/batch_parse.h"

#include "base/check.h"
#include "base/system/clock.h"
#include "cli/console/amount.h"
#include "ledger/model/reference.h"

#include <stdio.h>
#include <string.h>

static_assert(REFERENCE_BYTES_MAX == 128, "as said below");

enum column {
    COLUMN_ID,
    COLUMN_DEBIT,
    COLUMN_CREDIT,
    COLUMN_AMOUNT,
    COLUMN_CURRENCY,
    COLUMN_REFERENCE,
    COLUMN_VALID_UNTIL,
    COLUMN_COUNT
};

static const char *const column_names[COLUMN_COUNT] = {
    "id", "debit", "credit", "amount", "currency", "reference", "valid_until"};

/* Copies one field without its quotes; *at ends at the comma behind it or at the line's end. */
static bool csv_field(struct text line, size_t *at, struct buffer *out)
{
    const bool quoted = *at < line.size && line.data[*at] == '"';
    *at += quoted ? 1 : 0;
    while (*at < line.size) {
        const char byte = line.data[*at];
        if (!quoted && byte == ',') {
            return true;
        }
        if (byte == '"') {
            const bool twice = *at + 1 < line.size && line.data[*at + 1] == '"';
            if (!quoted || !twice) {
                *at += 1;
                return quoted && (*at == line.size || line.data[*at] == ',');
            }
            *at += 1;
        }
        write_u8(out, (uint8_t)byte);
        *at += 1;
    }
    return !quoted;
}

/* Splits one line (RFC 4180, without line breaks inside of fields). */
static enum status csv_split(struct batch_parser *parser, struct text fields[CSV_FIELDS_MAX],
                             uint32_t *count)
{
    const struct text line = parser->text;
    struct buffer *out = &parser->unquoted;
    buffer_clear(out);
    /* With room for the whole line the buffer does not move under the fields. */
    if (!buffer_reserve(out, line.size + 1)) {
        return STATUS_NO_MEMORY;
    }
    *count = 0;
    size_t at = 0;
    for (;;) {
        const size_t begin = out->size;
        if (*count == CSV_FIELDS_MAX) {
            return batch_fail(parser, "more than %d fields", CSV_FIELDS_MAX);
        }
        if (!csv_field(line, &at, out)) {
            return batch_fail(parser, "field %u: unbalanced quotes", *count + 1);
        }
        fields[*count] = (struct text){(const char *)out->data + begin, out->size - begin};
        *count += 1;
        if (at == line.size) {
            return STATUS_OK;
        }
        at += 1;
    }
}

enum status batch_csv_head(struct batch_parser *parser)
{
    struct text fields[CSV_FIELDS_MAX];
    uint32_t count = 0;
    enum status status = csv_split(parser, fields, &count);
    if (status != STATUS_OK) {
        return status;
    }
    bool seen[COLUMN_COUNT] = {false};
    for (uint32_t i = 0; i < count; i++) {
        int column = 0;
        while (column < COLUMN_COUNT && !text_equal(fields[i], text_of(column_names[column]))) {
            column += 1;
        }
        if (column == COLUMN_COUNT || seen[column]) {
            return batch_fail(parser, "column '%.*s' is %s", batch_shown(fields[i]), fields[i].data,
                              column == COLUMN_COUNT
                                  ? "unknown: use debit, credit, amount, currency, id, reference, "
                                    "valid_until, separated by commas"
                                  : "given twice");
        }
        seen[column] = true;
        parser->columns[i] = (uint8_t)column;
    }
    for (int column = COLUMN_DEBIT; column <= COLUMN_CURRENCY; column++) {
        if (!seen[column]) {
            return batch_fail(parser, "column '%s' is missing in the header", column_names[column]);
        }
    }
    parser->columns_count = count;
    return STATUS_OK;
}

static enum status amount_read(struct batch_parser *parser, struct text amount,
                               struct text currency, u128 *minor)
{
    uint8_t scale = 0;
    char whole[AMOUNT_TEXT_BYTES];
    if (!parser->options->scale(parser->options->data, currency, &scale)) {
        return STATUS_AGAIN;
    }
    enum amount_error error = amount_parse(amount, scale, minor);
    if (error != AMOUNT_OK) {
        return batch_fail(parser, "amount '%.*s': %s (%.*s has %u)", batch_shown(amount),
                          amount.data, amount_error_text(error), (int)currency.size, currency.data,
                          (unsigned)scale);
    }
    if (*minor == 0) {
        return batch_fail(parser, "amount '%.*s': must be greater than zero", batch_shown(amount),
                          amount.data);
    }
    amount_format((i128)*minor, scale, whole);
    const enum status status =
        text_equal(amount, text_of(whole)) ? STATUS_OK : batch_excuse(parser);
    if (status == STATUS_NOT_FOUND) {
        return batch_fail(parser, "amount '%.*s': %.*s has %u decimals, write %s",
                          batch_shown(amount), amount.data, (int)currency.size, currency.data,
                          (unsigned)scale, whole);
    }
    return status;
}

static enum status values_check(struct batch_parser *parser, const struct text values[COLUMN_COUNT])
{
    for (int column = COLUMN_DEBIT; column <= COLUMN_CREDIT; column++) {
        if (!account_id_valid(values[column])) {
            return batch_fail(parser, "%s '%.*s': " ACCOUNT_ID_FORM, column_names[column],
                              batch_shown(values[column]), values[column].data);
        }
    }
    int64_t ignored_ns = 0;
    const struct text valid_until = values[COLUMN_VALID_UNTIL];
    if (valid_until.size > 0 && !time_parse(valid_until, &ignored_ns)) {
        return batch_fail(parser, "valid_until '%.*s': must be like 2026-11-23T10:15:30Z",
                          batch_shown(valid_until), valid_until.data);
    }
    const struct text currency = values[COLUMN_CURRENCY];
    if (!currency_code_valid(currency)) {
        return batch_fail(parser, "currency '%.*s': must be like EUR", batch_shown(currency),
                          currency.data);
    }
    const struct text reference = values[COLUMN_REFERENCE];
    const char *fault = !json_utf8_valid(reference)            ? "must be UTF-8"
                        : reference.size > REFERENCE_BYTES_MAX ? "must have at most 128 bytes"
                        : memchr(reference.data, 0, reference.size) != NULL
                            ? "must not contain U+0000"
                            : NULL;
    if (fault != NULL) {
        return batch_fail(parser, "reference: %s", fault);
    }
    return STATUS_OK;
}

static enum status values_identify(struct batch_parser *parser,
                                   const struct text values[COLUMN_COUNT], u128 minor,
                                   struct batch_item *item)
{
    if (values[COLUMN_ID].size > 0) {
        return batch_own_id(parser, values[COLUMN_ID], item);
    }
    enum status status = batch_content_begin(parser, 1);
    if (status != STATUS_OK) {
        return status;
    }
    batch_content_leg(parser, values[COLUMN_DEBIT], values[COLUMN_CREDIT], values[COLUMN_CURRENCY],
                      minor);
    return batch_content_end(parser, values[COLUMN_REFERENCE], item);
}

enum status batch_csv_line(struct batch_parser *parser)
{
    struct text fields[CSV_FIELDS_MAX];
    struct text values[COLUMN_COUNT];
    uint32_t count = 0;
    enum status status = csv_split(parser, fields, &count);
    if (status != STATUS_OK) {
        return status;
    }
    if (count != parser->columns_count) {
        return batch_fail(parser, "%u fields, but the header has %u", count, parser->columns_count);
    }
    for (int column = 0; column < COLUMN_COUNT; column++) {
        values[column] = TEXT("");
    }
    for (uint32_t i = 0; i < count; i++) {
        values[parser->columns[i]] = fields[i];
    }
    /* The same cell comes in another form from another machine. */
    char room[PLAIN_FORM_ROOM];
    values[COLUMN_REFERENCE] = reference_to_send(values[COLUMN_REFERENCE], room);
    u128 minor = 0;
    struct batch_item item = {.offset = parser->file->json.size};
    status = values_check(parser, values);
    if (status == STATUS_OK) {
        status = amount_read(parser, values[COLUMN_AMOUNT], values[COLUMN_CURRENCY], &minor);
    }
    if (status == STATUS_OK) {
        status = values_identify(parser, values, minor, &item);
    }
    if (status != STATUS_OK) {
        return status;
    }
    struct json_writer writer = json_writer_of(&parser->file->json);
    json_object_open(&writer);
    if (values[COLUMN_ID].size > 0) {
        json_field_text(&writer, "id", values[COLUMN_ID]);
    }
    json_field_text(&writer, "debit", values[COLUMN_DEBIT]);
    json_field_text(&writer, "credit", values[COLUMN_CREDIT]);
    json_field_u128(&writer, "amount", minor);
    json_field_text(&writer, "currency", values[COLUMN_CURRENCY]);
    for (int column = COLUMN_REFERENCE; column <= COLUMN_VALID_UNTIL; column++) {
        if (values[column].size > 0) {
            json_field_text(&writer, column_names[column], values[column]);
        }
    }
    json_object_close(&writer);
    return batch_item_end(parser, &item);
}
