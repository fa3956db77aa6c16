/*
 * A line of CSV: its columns by the names of the header, amounts as people write them. An amount
 * needs a decimal mark: 500 might as well be minor units, 500.0 is nothing else.
 */
#include "cli/batch/batch_parse.h"

#include "base/check.h"
#include "base/system/zone.h"
#include "base/text/amount.h"
#include "base/text/date_text.h"
#include "ledger/model/reference.h"

#include <stdio.h>
#include <string.h>

static_assert(REFERENCE_BYTES_MAX == 128, "as said below");

static bool has_byte(struct text text, char byte)
{
    return text.size > 0 && memchr(text.data, byte, text.size) != NULL;
}

/*
 * Whether it ends with the file's usual decimal mark and all decimals. The other mark proves
 * nothing, because 1.50 can be the start of 1.500,00.
 */
static bool amount_is_complete(struct text amount, uint8_t scale, enum amount_mark mark)
{
    const bool point = mark == AMOUNT_MARK_POINT || mark == AMOUNT_MARK_USUALLY_POINT;
    return scale > 0 && mark != AMOUNT_MARK_UNKNOWN && amount.size > scale &&
           amount.data[amount.size - scale - 1] == (point ? '.' : ',');
}

static enum amount_mark mark_of(const struct batch_parser *parser)
{
    const enum amount_mark given = parser->options->layout.mark;
    return given != AMOUNT_MARK_UNKNOWN ? given : csv_mark(&parser->lines);
}

/* A cell that is formatted as money repeats the line's currency. */
static struct text number_of(struct text cell, struct text currency)
{
    char room[CURRENCY_CODE_BYTES_MAX];
    struct text number;
    struct text code;
    if (cell.size > 0 && cell.data[0] == '$' && text_equal(currency, TEXT("USD"))) {
        return blanks_trim((struct text){cell.data + 1, cell.size - 1});
    }
    const bool repeats =
        money_split(cell, &number, &code) && text_equal(currency_upper(code, room), currency);
    return repeats ? number : cell;
}

/* Whether a cell has a code that is not this currency's. The e3 of 1e3 is an exponent. */
static bool names_other_currency(struct text cell, struct text currency)
{
    char room[CURRENCY_CODE_BYTES_MAX];
    struct text number;
    struct text code;
    if (!money_split(cell, &number, &code)) {
        return false;
    }
    code = currency_upper(code, room);
    return currency_code_valid(code) && !text_equal(code, currency) &&
           !(code.data[0] == 'E' && json_is_digit(code.data[1]));
}

static enum status cell_amount(struct batch_parser *parser, struct text amount,
                               struct text currency, u128 *minor)
{
    const struct text number = number_of(amount, currency);
    uint8_t scale = 0;
    if (!parser->options->scale(parser->options->data, currency, &scale)) {
        return STATUS_AGAIN;
    }
    if (names_other_currency(number, currency)) {
        return batch_fail(parser, "amount '%.*s': must be in the line's currency, %.*s",
                          batch_shown(amount), amount.data, (int)currency.size, currency.data);
    }
    const enum amount_error error = amount_typed(number, scale, mark_of(parser), minor);
    if (error != AMOUNT_OK) {
        const bool needs_mark = error == AMOUNT_AMBIGUOUS || error == AMOUNT_GROUPED;
        return batch_fail(parser, "amount '%.*s': %s%s (%.*s has %u decimals)", batch_shown(amount),
                          amount.data, amount_error_text(error),
                          needs_mark ? ", or use --decimal-mark" : "", (int)currency.size,
                          currency.data, (unsigned)scale);
    }
    if (*minor == 0) {
        return batch_fail(parser, "amount '%.*s': must be greater than zero", batch_shown(amount),
                          amount.data);
    }
    const bool clear = scale == 0 || parser->options->layout.major_units ||
                       number.size < amount.size || amount_has_mark(number, scale, mark_of(parser));
    if (!clear) {
        char whole[AMOUNT_TEXT_BYTES];
        amount_format((i128)*minor, scale, whole);
        return batch_fail(parser,
                          "amount '%.*s' could be minor units: %.*s has %u decimals, write %s or "
                          "use --major-units",
                          batch_shown(amount), amount.data, (int)currency.size, currency.data,
                          (unsigned)scale, whole);
    }
    return STATUS_OK;
}

/* Whether only the decimal mark that the separator does not suggest makes a number of this cell. */
static bool is_contrary(const struct batch_parser *parser, struct text cell)
{
    const bool point = mark_of(parser) == AMOUNT_MARK_USUALLY_POINT;
    struct text currency;
    u128 minor = 0;
    while (cell.size > 0 && strchr("-+($ ", cell.data[0]) != NULL) {
        cell = (struct text){cell.data + 1, cell.size - 1};
    }
    while (cell.size > 0 && strchr("-) ", cell.data[cell.size - 1]) != NULL) {
        cell.size -= 1;
    }
    (void)money_split(cell, &cell, &currency);
    cell =
        cell.size > 0 && cell.data[0] == '-' ? (struct text){cell.data + 1, cell.size - 1} : cell;
    return amount_typed(cell, CURRENCY_SCALE_MAX, point ? AMOUNT_MARK_POINT : AMOUNT_MARK_COMMA,
                        &minor) == AMOUNT_SYNTAX &&
           amount_typed(cell, CURRENCY_SCALE_MAX, point ? AMOUNT_MARK_COMMA : AMOUNT_MARK_POINT,
                        &minor) != AMOUNT_SYNTAX;
}

static bool mark_is_assumed(const struct batch_parser *parser)
{
    const enum amount_mark mark = mark_of(parser);
    return mark == AMOUNT_MARK_USUALLY_POINT || mark == AMOUNT_MARK_USUALLY_COMMA;
}

void batch_csv_title(struct batch_parser *parser)
{
    struct csv_row row;
    (void)csv_split(&parser->lines, false, &row);
    for (uint32_t i = 0; i < row.count && mark_is_assumed(parser); i++) {
        if (parser->contrary_line == 0 && is_contrary(parser, row.cells[i])) {
            parser->contrary_line = parser->line;
        }
    }
}

/* The separator settles 1,500 only if no amount contradicts it, even in an ignored column. */
static enum status mark_check(struct batch_parser *parser, const struct csv_row *row,
                              struct text number)
{
    if (!mark_is_assumed(parser) || (parser->assuming_line != 0 && parser->contrary_line != 0)) {
        return STATUS_OK;
    }
    u128 minor = 0;
    if (parser->assuming_line == 0 &&
        amount_typed(number, CURRENCY_SCALE_MAX, AMOUNT_MARK_UNKNOWN, &minor) == AMOUNT_AMBIGUOUS) {
        parser->assuming_line = parser->line;
    }
    for (uint32_t i = 0; i < row->count && i < parser->columns_count; i++) {
        if (parser->contrary_line == 0 &&
            (parser->columns[i] == COLUMN_AMOUNT || parser->columns[i] == COLUMN_IGNORED) &&
            is_contrary(parser, row->cells[i])) {
            parser->contrary_line = parser->line;
        }
    }
    if (parser->assuming_line == 0 || parser->contrary_line == 0) {
        return STATUS_OK;
    }
    const bool point = mark_of(parser) == AMOUNT_MARK_USUALLY_POINT;
    return batch_fail(parser,
                      "the %s in the amount of line %llu could mark thousands or decimals, because "
                      "line %llu is written for a decimal %s: use --decimal-mark",
                      point ? "point" : "comma", (unsigned long long)parser->assuming_line,
                      (unsigned long long)parser->contrary_line, point ? "comma" : "point");
}

/* An empty cell is more likely a deadline that went missing than a payment without one. */
static enum status deadline_check(struct batch_parser *parser, struct text until)
{
    const bool is_named =
        parser->options->layout.values[COLUMN_VALID_UNTIL] != NULL ||
        memchr(parser->columns, COLUMN_VALID_UNTIL, parser->columns_count) != NULL;
    return !is_named || until.size > 0
               ? STATUS_OK
               : batch_fail(parser, "valid_until is empty: give a time. If no line has a deadline, "
                                    "remove the column or skip it with --ignore");
}

static bool effective_read(const struct batch_parser *parser, struct text text, int64_t *time_ns)
{
    const struct batch_options *options = parser->options;
    struct zone zone = {0};
    bool zoned = false;
    return (options->zone == NULL || !time_is_local(text) ||
            options->zone(options->data, &zone, &zoned)) &&
           zone_time_read(&zone, zoned, text, time_ns);
}

/* Leaves a cell that is no date as it is, for values_check to reject. */
static enum status dates_rewrite(struct batch_parser *parser, struct text values[COLUMN_COUNT],
                                 char rooms[2][DATE_TEXT_BYTES])
{
    for (int column = COLUMN_VALID_UNTIL; column <= COLUMN_EFFECTIVE_AT; column++) {
        char *iso = rooms[column - COLUMN_VALID_UNTIL];
        const struct text cell = values[column];
        const enum date_reading reading =
            date_text_read(cell, parser->options->layout.date_order, iso);
        if (reading == DATE_AMBIGUOUS) {
            return batch_fail(parser,
                              "%s '%.*s' could be several dates: use --date-order dmy, mdy or ymd",
                              batch_column_names[column], batch_shown(cell), cell.data);
        }
        values[column] = reading == DATE_READ ? text_of(iso) : cell;
    }
    return STATUS_OK;
}

static enum status values_check(struct batch_parser *parser, const struct text values[COLUMN_COUNT])
{
    for (int column = COLUMN_DEBIT; column <= COLUMN_CREDIT; column++) {
        if (!account_id_valid(values[column])) {
            return batch_fail(parser, "%s '%.*s': " ACCOUNT_ID_FORM, batch_column_names[column],
                              batch_shown(values[column]), values[column].data);
        }
    }
    const struct text until = values[COLUMN_VALID_UNTIL];
    const struct text effective = values[COLUMN_EFFECTIVE_AT];
    int64_t ignored_ns = 0;
    if (until.size > 0 && !time_read(until, &ignored_ns)) {
        return batch_fail(parser, "valid_until '%.*s': must be " TIME_FORMS, batch_shown(until),
                          until.data);
    }
    if (effective.size > 0 && !effective_read(parser, effective, &ignored_ns)) {
        return batch_fail(
            parser, "effective_at '%.*s': must be a date like 2026-12-31, or a time " TIME_FORMS,
            batch_shown(effective), effective.data);
    }
    const struct text currency = values[COLUMN_CURRENCY];
    if (!currency_code_valid(currency)) {
        return batch_fail(parser, "currency '%.*s': must be like EUR", batch_shown(currency),
                          currency.data);
    }
    const struct text reference = values[COLUMN_REFERENCE];
    /* A stray quote must not turn the following payments into a reference. */
    const char *fault = reference.size > REFERENCE_BYTES_MAX ? "is too long: at most 128 bytes"
                        : has_byte(reference, '\n')          ? "must not contain a line break"
                        : !json_utf8_valid(reference)        ? "must be UTF-8"
                        : has_byte(reference, '\0')          ? "must not contain U+0000"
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

/* 31.12.20 can be the start of 31.12.2025, and 2025-12-3 that of 2025-12-31. */
static bool date_may_go_on(struct text cell, const char *order)
{
    char longer[DATE_TEXT_BYTES];
    char iso[DATE_TEXT_BYTES];
    bool found = false;
    for (int digits = 1; digits <= 2 && !has_byte(cell, ':'); digits++) {
        (void)snprintf(longer, sizeof(longer), "%.*s%.*s", batch_shown(cell), cell.data, digits,
                       "00");
        found = found || date_text_read(text_of(longer), order, iso) != DATE_NONE;
    }
    return found;
}

/*
 * Could the line have lost its end without becoming invalid? Half a reference is another reference,
 * so the complete file would pay the line again.
 */
static bool may_be_cut(const struct batch_parser *parser, const struct csv_row *row,
                       struct text currency)
{
    const struct batch_options *options = parser->options;
    if (options->is_prefix == NULL ||
        parser->lines.text.data + parser->lines.text.size != parser->lines.rest.data) {
        return false;
    }
    for (uint32_t i = row->count; i < parser->columns_count; i++) {
        if (parser->columns[i] < COLUMN_COUNT) {
            return true;
        }
    }
    const struct text cell = row->cells[row->count - 1];
    const uint8_t column =
        row->count <= parser->columns_count ? parser->columns[row->count - 1] : COLUMN_UNNAMED;
    uint8_t scale = 0;
    if (row->last_closed || column > COLUMN_COUNT) {
        return false;
    }
    if (column == COLUMN_CURRENCY) {
        return cell.size == 0 || options->is_prefix(options->data, currency);
    }
    if (column == COLUMN_AMOUNT) {
        /* With an unknown currency the line fails anyway. */
        return currency_code_valid(currency) && options->scale(options->data, currency, &scale) &&
               (parser->contrary_line != 0 || !amount_is_complete(cell, scale, mark_of(parser)));
    }
    return cell.size == 0 || (column != COLUMN_ID && column < COLUMN_VALID_UNTIL) ||
           (column == COLUMN_EFFECTIVE_AT && date_may_go_on(cell, options->layout.date_order));
}

/* STATUS_NOT_FOUND: all cells are empty. */
static enum status values_read(struct batch_parser *parser, const struct csv_row *row,
                               struct text values[COLUMN_COUNT])
{
    bool empty = true;
    for (int column = 0; column < COLUMN_COUNT; column++) {
        const char *value = parser->options->layout.values[column];
        values[column] = text_of(value != NULL ? value : "");
    }
    for (uint32_t i = 0; i < row->count; i++) {
        const uint8_t column = i < parser->columns_count ? parser->columns[i] : COLUMN_UNNAMED;
        empty = empty && row->cells[i].size == 0;
        if (column < COLUMN_COUNT) {
            values[column] = row->cells[i];
        } else if (column == COLUMN_UNNAMED && row->cells[i].size > 0) {
            return batch_fail(parser,
                              "field %u, '%.*s', has no name in the header. A cell that contains "
                              "the separator needs quotes",
                              i + 1, batch_shown(row->cells[i]), row->cells[i].data);
        }
    }
    /* Spreadsheets leave out empty cells at the end of a row. */
    for (uint32_t i = row->count; i < parser->columns_count && !empty; i++) {
        if (parser->columns[i] >= COLUMN_DEBIT && parser->columns[i] <= COLUMN_CURRENCY) {
            return batch_fail(parser, "%u fields, but the header has %u", row->count,
                              parser->columns_count);
        }
    }
    return empty ? STATUS_NOT_FOUND : STATUS_OK;
}

enum status batch_csv_line(struct batch_parser *parser)
{
    struct csv_row row;
    struct text values[COLUMN_COUNT];
    const char *fault = csv_split(&parser->lines, true, &row);
    if (fault != NULL) {
        return batch_fail(parser, "field %u: %s", row.count + 1, fault);
    }
    enum status status = values_read(parser, &row, values);
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    /* The same cell comes in another form from another machine. */
    char room[PLAIN_FORM_ROOM];
    char code[CURRENCY_CODE_BYTES_MAX];
    if (json_utf8_valid(values[COLUMN_REFERENCE]) && !has_byte(values[COLUMN_REFERENCE], '\0')) {
        values[COLUMN_REFERENCE] = reference_to_send(values[COLUMN_REFERENCE], room);
    }
    values[COLUMN_CURRENCY] = currency_upper(values[COLUMN_CURRENCY], code);
    if (may_be_cut(parser, &row, values[COLUMN_CURRENCY])) {
        return batch_fail(parser, "the last line has no newline, so the file may be truncated. If "
                                  "it is complete, add a newline at the end");
    }
    u128 minor = 0;
    struct batch_item item = {.offset = parser->file->json.size};
    char dates[2][DATE_TEXT_BYTES];
    status = dates_rewrite(parser, values, dates);
    status = status == STATUS_OK ? values_check(parser, values) : status;
    if (status == STATUS_OK) {
        status = cell_amount(parser, values[COLUMN_AMOUNT], values[COLUMN_CURRENCY], &minor);
    }
    if (status == STATUS_OK) {
        status =
            mark_check(parser, &row, number_of(values[COLUMN_AMOUNT], values[COLUMN_CURRENCY]));
    }
    status = status == STATUS_OK ? deadline_check(parser, values[COLUMN_VALID_UNTIL]) : status;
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
    if (values[COLUMN_REFERENCE].size > 0) {
        json_field_text(&writer, "reference", values[COLUMN_REFERENCE]);
    }
    int64_t until_ns = 0;
    if (time_read(values[COLUMN_VALID_UNTIL], &until_ns)) {
        json_field_time(&writer, "valid_until", until_ns);
    }
    if (effective_read(parser, values[COLUMN_EFFECTIVE_AT], &item.effective_at_ns)) {
        json_field_time(&writer, "effective_at", item.effective_at_ns);
        item.effective_is_local = time_is_local(values[COLUMN_EFFECTIVE_AT]);
    }
    json_object_close(&writer);
    return batch_item_end(parser, &item);
}
