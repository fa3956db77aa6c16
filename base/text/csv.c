#include "base/text/csv.h"

#include "base/limits.h"

#include <ctype.h>
#include <string.h>

struct text csv_line_take(struct text *rest)
{
    const char *newline = memchr(rest->data, '\n', rest->size);
    struct text line = {rest->data, newline != NULL ? (size_t)(newline - rest->data) : rest->size};
    const size_t taken = line.size + (newline != NULL ? 1 : 0);
    *rest = (struct text){rest->data + taken, rest->size - taken};
    line.size -= line.size > 0 && line.data[line.size - 1] == '\r' ? 1 : 0;
    return line;
}

bool csv_next(struct csv *csv, uint64_t *number)
{
    if (csv->rest.size == 0) {
        return false;
    }
    *number += 1 + csv->continued;
    csv->continued = 0;
    csv->text = csv_line_take(&csv->rest);
    return true;
}

static size_t blanks_skip(const struct csv *csv, size_t at)
{
    const struct text line = csv->text;
    while (at < line.size && line.data[at] != csv->separator &&
           (line.data[at] == ' ' || line.data[at] == '\t')) {
        at += 1;
    }
    return at;
}

/* Appends the file's next line to the present one. */
static bool line_continue(struct csv *csv)
{
    if (csv->rest.size == 0 || csv->text.size > MESSAGE_BYTES_MAX) {
        return false;
    }
    const struct text next = csv_line_take(&csv->rest);
    csv->text.size = (size_t)(next.data - csv->text.data) + next.size;
    csv->continued += 1;
    return true;
}

/* Copies a quoted cell. *at starts at its opening quote, and ends after the closing one. */
static bool quoted_copy(struct csv *csv, bool multiline, size_t *at)
{
    const struct text *line = &csv->text;
    for (*at += 1; *at < line->size || (multiline && line_continue(csv)); *at += 1) {
        if (line->data[*at] == '"') {
            *at += 1;
            if (*at == line->size || line->data[*at] != '"') {
                return true;
            }
        }
        write_u8(&csv->unquoted, (uint8_t)line->data[*at]);
    }
    return false;
}

const char *csv_split(struct csv *csv, bool multiline, struct csv_row *row)
{
    const struct text *line = &csv->text;
    struct buffer *out = &csv->unquoted;
    buffer_clear(out);
    row->count = 0;
    for (size_t at = 0; at <= line->size; at++) {
        const size_t begin = out->size;
        at = blanks_skip(csv, at);
        const bool quoted = at < line->size && line->data[at] == '"';
        if (quoted && !quoted_copy(csv, multiline, &at)) {
            return "unbalanced quotes";
        }
        for (at = blanks_skip(csv, at); at < line->size && line->data[at] != csv->separator; at++) {
            if (!csv->lenient && (quoted || line->data[at] == '"')) {
                return "unbalanced quotes: put the whole cell in quotes, and double those inside "
                       "it";
            }
            write_u8(out, (uint8_t)line->data[at]);
        }
        const struct text cell =
            blanks_trim((struct text){(const char *)out->data + begin, out->size - begin});
        if (out->failed || (row->count == CSV_FIELDS_MAX && cell.size > 0 && !csv->lenient)) {
            return out->failed ? "the cell is too long" : "too many columns";
        }
        if (row->count < CSV_FIELDS_MAX) {
            row->cells[row->count++] = cell;
        }
        row->last_closed = quoted;
    }
    return NULL;
}

static int folded(char byte)
{
    return byte == ' ' || byte == '-' ? '_' : tolower((unsigned char)byte);
}

bool csv_name_same(struct text a, struct text b)
{
    for (size_t i = 0; i < a.size && a.size == b.size; i++) {
        if (folded(a.data[i]) != folded(b.data[i])) {
            return false;
        }
    }
    return a.size == b.size;
}

enum amount_mark csv_mark(const struct csv *csv)
{
    return csv->separator == ','   ? AMOUNT_MARK_USUALLY_POINT
           : csv->separator == ';' ? AMOUNT_MARK_USUALLY_COMMA
                                   : AMOUNT_MARK_UNKNOWN;
}
