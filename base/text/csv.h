/* Splits CSV (RFC 4180) into rows and cells. The text is UTF-8, as encoding_decode leaves it. */
#ifndef BASE_CSV_H
#define BASE_CSV_H

#include "base/bytes.h"
#include "base/text/amount.h"

enum { CSV_FIELDS_MAX = 256, CSV_TITLE_LINES_MAX = 30 };

#define CSV_SEPARATORS ",;\t|"

struct csv {
    struct text text;   /* the current line, without its end */
    struct text rest;   /* of the file, after that line */
    uint32_t continued; /* further lines that the line's quoted cells took */
    char separator;
    /* For a reader that ignores most columns: a stray quote is text, and cells after
     * CSV_FIELDS_MAX are dropped. */
    bool lenient;
    struct buffer unquoted; /* the caller reserves all of it, so that it does not move */
};

/* The cells are in csv->unquoted until the next split, without quotes and surrounding spaces. */
struct csv_row {
    struct text cells[CSV_FIELDS_MAX];
    uint32_t count;
    bool last_closed; /* the last cell ends with a quote */
};

/* Takes the first line off a text that is not empty, and returns it without its line end. */
struct text csv_line_take(struct text *rest);

/* Moves to the next line, and adds the lines that were passed to *number. False at the end. */
bool csv_next(struct csv *csv, uint64_t *number);

/*
 * Splits the current line. With `multiline`, a quoted cell may continue in the rest of the file.
 * Returns NULL, or what is wrong with the cell after those in the row.
 */
const char *csv_split(struct csv *csv, bool multiline, struct csv_row *row);

/* Compares column names, ignoring letter case and the choice of space, hyphen or underscore. */
bool csv_name_same(struct text a, struct text b);

/* The decimal mark that the separator suggests. */
enum amount_mark csv_mark(const struct csv *csv);

#endif
