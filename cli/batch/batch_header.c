/*
 * Finds the header of a CSV file, its separator, and the field that each column holds. A column is
 * never dropped unasked: a misspelt `reference` would give every line another id.
 */
#include "cli/batch/batch_parse.h"

#include "base/text/amount.h"

#include <stdio.h>
#include <string.h>

enum { SEARCH_ENDS_SCORE = 4 * CSV_FIELDS_MAX, NAMES_BYTES = 400 };

const char *const batch_column_names[COLUMN_COUNT] = {
    "id", "debit", "credit", "amount", "currency", "reference", "valid_until", "effective_at"};

enum column batch_column_find(struct text name)
{
    int column = 0;
    while (column < COLUMN_COUNT && !csv_name_same(name, text_of(batch_column_names[column]))) {
        column += 1;
    }
    return (enum column)column;
}

static enum column column_of(const struct batch_layout *layout, struct text name)
{
    for (int column = 0; column < COLUMN_COUNT; column++) {
        if (layout->names[column] != NULL && csv_name_same(name, text_of(layout->names[column]))) {
            return (enum column)column;
        }
    }
    enum column column = batch_column_find(name);
    if (column != COLUMN_COUNT && layout->names[column] != NULL) {
        column = COLUMN_COUNT;
    }
    for (uint32_t i = 0; i < layout->ignored_count; i++) {
        if (csv_name_same(name, text_of(layout->ignored[i]))) {
            return COLUMN_IGNORED;
        }
    }
    return name.size == 0 ? COLUMN_UNNAMED : column;
}

/* Greater for a better header: more known columns, and then more cells. */
static uint32_t header_score(struct batch_parser *parser)
{
    struct csv_row row;
    uint32_t known = 0;
    uint32_t score = 0;
    if (csv_split(&parser->lines, false, &row) != NULL) {
        return 0;
    }
    for (uint32_t i = 0; i < row.count; i++) {
        const enum column column = column_of(&parser->options->layout, row.cells[i]);
        if (column < COLUMN_COUNT && (known >> column & 1) == 0) {
            known |= 1U << column;
            score += CSV_FIELDS_MAX;
        }
        score += row.cells[i].size > 0 ? 1 : 0;
    }
    return score;
}

/* Sets the separator. Returns the header's line, which is the present one or a later one. */
static uint64_t header_find(struct batch_parser *parser)
{
    const struct text first = parser->lines.text;
    struct text rest = parser->lines.rest;
    uint64_t line = parser->line;
    uint32_t best = 0;
    char best_separator = ',';
    for (uint32_t i = 0; i <= CSV_TITLE_LINES_MAX && best < SEARCH_ENDS_SCORE; i++) {
        for (const char *separator = CSV_SEPARATORS; *separator != '\0'; separator++) {
            parser->lines.separator = *separator;
            const uint32_t score = header_score(parser);
            if (score > best) {
                best = score;
                best_separator = *separator;
                line = parser->line + i;
            }
        }
        parser->lines.text = rest.size > 0 ? csv_line_take(&rest) : TEXT("");
    }
    parser->lines.text = first;
    parser->lines.separator = best_separator;
    return line;
}

static bool is_sign(char byte)
{
    return (uint8_t)byte >= 0x80 || (byte != '\0' && strchr("$-() ", byte) != NULL);
}

/* Also one that a line may not have, because it is negative or has a currency's symbol. */
static bool resembles_amount(struct text cell)
{
    struct text currency;
    u128 minor = 0;
    (void)money_split(cell, &cell, &currency);
    while (cell.size > 0 && is_sign(cell.data[0])) {
        cell = (struct text){cell.data + 1, cell.size - 1};
    }
    while (cell.size > 0 && is_sign(cell.data[cell.size - 1])) {
        cell.size--;
    }
    const enum amount_error error =
        amount_typed(cell, CURRENCY_SCALE_MAX, AMOUNT_MARK_UNKNOWN, &minor);
    return error != AMOUNT_SYNTAX && error != AMOUNT_SYMBOL;
}

static bool resembles_payment(struct batch_parser *parser)
{
    struct csv_row row;
    uint32_t needed = 0;
    uint32_t filled = 0;
    bool has_number = false;
    for (int column = COLUMN_DEBIT; column <= COLUMN_CURRENCY; column++) {
        needed += parser->options->layout.values[column] == NULL ? 1 : 0;
    }
    (void)csv_split(&parser->lines, false, &row);
    for (uint32_t i = 0; i < row.count; i++) {
        filled += row.cells[i].size > 0 ? 1 : 0;
        has_number = has_number || resembles_amount(row.cells[i]);
    }
    return filled >= needed && has_number;
}

/* A line above the header is a title, unless it could be a payment, as in a sorted file. */
static enum status title_check(struct batch_parser *parser)
{
    const char separator = parser->lines.separator;
    bool payment = false;
    for (const char *other = CSV_SEPARATORS; *other != '\0' && !payment; other++) {
        parser->lines.separator = *other;
        payment = resembles_payment(parser);
    }
    parser->lines.separator = separator;
    if (payment) {
        return batch_fail(parser,
                          "looks like a payment, but is above the header in line %llu: move the "
                          "header to the top, or delete the line",
                          (unsigned long long)parser->header_line);
    }
    return STATUS_OK;
}

static void name_append(char list[NAMES_BYTES], struct text name)
{
    const size_t used = strlen(list);
    (void)snprintf(list + used, NAMES_BYTES - used, "%s'%.*s'", used > 0 ? ", " : "",
                   batch_shown(name), name.data);
}

static enum status columns_read(struct batch_parser *parser, const struct csv_row *row)
{
    const struct batch_layout *layout = &parser->options->layout;
    bool seen[COLUMN_COUNT] = {false};
    char unknown[NAMES_BYTES] = "";
    char missing[NAMES_BYTES] = "";
    for (uint32_t i = 0; i < row->count; i++) {
        const enum column column = column_of(layout, row->cells[i]);
        parser->columns[i] = (uint8_t)column;
        if (column == COLUMN_COUNT) {
            name_append(unknown, row->cells[i]);
        } else if (column < COLUMN_COUNT && (seen[column] || layout->values[column] != NULL)) {
            return batch_fail(parser, "column '%.*s' is given twice%s", batch_shown(row->cells[i]),
                              row->cells[i].data, seen[column] ? "" : ": here and by --set");
        } else if (column < COLUMN_COUNT) {
            seen[column] = true;
        }
    }
    for (int column = 0; column < COLUMN_COUNT; column++) {
        const char *name = layout->names[column];
        const bool required = name != NULL || (column >= COLUMN_DEBIT && column <= COLUMN_CURRENCY);
        if (required && !seen[column] && layout->values[column] == NULL) {
            name_append(missing, text_of(name != NULL ? name : batch_column_names[column]));
        }
    }
    enum status status = STATUS_OK;
    if (unknown[0] != '\0') {
        status = batch_fail(parser,
                            "unknown columns: %s. The fields are " BATCH_FIELDS
                            ". Map a column with --column FIELD=NAME, "
                            "or skip it with --ignore NAME",
                            unknown);
    }
    if (missing[0] != '\0') {
        status = batch_fail(parser,
                            "missing in the header: %s. Map a column with --column FIELD=NAME, or "
                            "give all lines one value with --set FIELD=VALUE",
                            missing);
    }
    parser->columns_count = row->count;
    return status;
}

enum status batch_csv_head(struct batch_parser *parser)
{
    struct csv_row row;
    if (parser->header_line == 0) {
        parser->header_line = header_find(parser);
    }
    if (parser->line < parser->header_line) {
        batch_csv_title(parser);
        return title_check(parser);
    }
    const char *fault = csv_split(&parser->lines, false, &row);
    return fault != NULL ? batch_fail(parser, "field %u: %s", row.count + 1, fault)
                         : columns_read(parser, &row);
}
