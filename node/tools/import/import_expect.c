/* Reads the expected balances before an import, and compares them with the ledger after it. */
#include "node/tools/import/import_expect.h"

#include "base/text/amount.h"
#include "base/text/encoding.h"
#include "ledger/model/state.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { FAULTS_MAX = 20, QUOTED_BYTES_MAX = 80 };

/* The file stays in memory, because it may be a pipe. This is about 100 million rows. */
#define EXPECTED_BYTES_MAX ((size_t)4 << 30)

struct row {
    struct text id, posted;
    uint64_t line;
};

/* ---- the file ------------------------------------------------------------------------------- */

/* Leaves the file as UTF-8 in expected->text, where CR alone ends a line too. */
static bool file_decode(struct expected *expected)
{
    struct buffer *text = &expected->text;
    struct buffer converted;
    buffer_init(&converted, EXPECTED_BYTES_MAX);
    expected->csv.rest = text_in(text);
    const char *fault = encoding_decode(&expected->csv.rest, &converted);
    if (converted.size > 0) {
        buffer_swap(text, &converted);
    }
    buffer_deinit(&converted);
    if (fault != NULL) {
        expected->input.line = 1;
        return input_fail(&expected->input, "the file %s. Save it as CSV", fault);
    }
    for (size_t i = 0; i + 1 < text->size; i++) {
        text->data[i] = text->data[i] == '\r' && text->data[i + 1] != '\n' ? '\n' : text->data[i];
    }
    return true;
}

static bool file_read(struct expected *expected)
{
    struct buffer *text = &expected->text;
    for (ssize_t count = 1; count != 0 && buffer_reserve(text, STREAM_READ_BYTES);) {
        count = read(expected->input.fd, text->data + text->size, STREAM_READ_BYTES);
        if (count < 0 && errno != EINTR) {
            return input_read_fail(&expected->input);
        }
        text->size += count > 0 ? (size_t)count : 0;
    }
    errno = EFBIG;
    return text->failed || !buffer_reserve(&expected->csv.unquoted, MESSAGE_BYTES_MAX)
               ? input_read_fail(&expected->input)
               : file_decode(expected);
}

/* Moves to the next line that has more than separators. */
static bool line_next(struct expected *expected)
{
    while (csv_next(&expected->csv, &expected->input.line)) {
        if (blanks_trim(input_trim(expected->csv.text, " " CSV_SEPARATORS)).size > 0) {
            return true;
        }
    }
    return false;
}

static bool is_header(struct expected *expected, char separator)
{
    struct csv_row row;
    struct csv tried = expected->csv;
    tried.separator = separator;
    expected->id_column = expected->posted_column = UINT32_MAX;
    expected->columns = csv_split(&tried, true, &row) == NULL ? row.count : 0;
    for (uint32_t i = 0; i < expected->columns; i++) {
        if (csv_name_same(row.cells[i], TEXT("id"))) {
            expected->id_column = i;
        } else if (csv_name_same(row.cells[i], TEXT("posted"))) {
            expected->posted_column = i;
        }
    }
    if (expected->id_column == UINT32_MAX || expected->posted_column == UINT32_MAX) {
        return false;
    }
    expected->csv = tried;
    return true;
}

/* Titles may stand above it. */
static bool header_read(struct expected *expected)
{
    for (uint32_t i = 0; i <= CSV_TITLE_LINES_MAX && line_next(expected); i++) {
        for (const char *separator = CSV_SEPARATORS; *separator != '\0'; separator++) {
            if (is_header(expected, *separator)) {
                return true;
            }
        }
    }
    expected->input.line = 1;
    return input_fail(&expected->input, "the header must name the columns id and posted");
}

/* ---- balances ------------------------------------------------------------------------------- */

static bool prefix_take(struct text *text, char byte)
{
    const bool found = text->size > 0 && text->data[0] == byte;
    *text = found ? (struct text){text->data + 1, text->size - 1} : *text;
    return found;
}

/* "1999" is minor units, as in the protocol. "19.99" and "19,99" are whole units. */
static bool plain_parse(struct text text, uint8_t scale, u128 *minor)
{
    size_t point = 0;
    *minor = 0;
    for (size_t i = 0; i < text.size; i++) {
        const char byte = text.data[i];
        if ((byte == '.' || byte == ',') && point == 0 && i > 0 && i + 1 < text.size) {
            point = i;
        } else if (byte >= '0' && byte <= '9' && *minor <= BALANCE_LIMIT / 10) {
            *minor = *minor * 10 + (uint8_t)(byte - '0');
        } else {
            return false;
        }
    }
    size_t decimals = point == 0 ? scale : text.size - point - 1;
    for (; decimals < scale && *minor <= BALANCE_LIMIT / 10; decimals++) {
        *minor *= 10;
    }
    return decimals == scale && text.size > 0;
}

/* Also reads the amounts of `payledger batch`. Returns NULL or the fault. code NULL: any currency.
 */
static const char *balance_parse(const struct expected *expected, struct text text,
                                 const char *code, uint8_t scale, i128 *balance)
{
    const enum amount_mark mark = csv_mark(&expected->csv);
    char room[CURRENCY_CODE_BYTES_MAX];
    struct text named = TEXT("USD");
    u128 minor = 0;
    bool negative = !prefix_take(&text, '+') && prefix_take(&text, '-');
    const bool is_money = prefix_take(&text, '$') || money_split(text, &text, &named);
    if (is_money && (!currency_code_valid(currency_upper(named, room)) ||
                     (code != NULL && !text_equal(currency_upper(named, room), text_of(code))))) {
        return "must be an amount in the account's currency";
    }
    text = blanks_trim(text);
    negative = negative || (is_money && prefix_take(&text, '-'));
    if (is_money || !plain_parse(text, scale, &minor)) {
        const enum amount_error error = amount_typed(text, scale, mark, &minor);
        if (error != AMOUNT_OK) {
            return amount_error_text(error);
        }
        if (!is_money && scale > 0 && !amount_has_mark(text, scale, mark)) {
            return "could be whole or minor units: write it with decimals";
        }
    }
    *balance = negative ? -(i128)minor : (i128)minor;
    return NULL;
}

static int quoted_size(struct text text)
{
    return text.size < QUOTED_BYTES_MAX ? (int)text.size : QUOTED_BYTES_MAX;
}

/* ---- before the import ---------------------------------------------------------------------- */

/* Copies a cell over its line in the file, which has been read and is at least as long. */
static struct text cell_keep(struct expected *expected, struct text cell, size_t offset)
{
    char *file = (char *)expected->text.data;
    char *kept = file + (expected->csv.text.data - file) + offset;
    memcpy(kept, cell.data, cell.size);
    return (struct text){kept, cell.size};
}

static bool row_add(struct expected *expected)
{
    struct input *input = &expected->input;
    struct csv_row cells;
    const char *fault = csv_split(&expected->csv, true, &cells);
    if (fault != NULL) {
        return input_fail(input, "field %u: %s", cells.count + 1, fault);
    }
    /* Spreadsheets add or leave out empty cells at the end of a row. */
    uint32_t filled = cells.count;
    while (filled > 0 && cells.cells[filled - 1].size == 0) {
        filled--;
    }
    if (filled == 0) {
        return true;
    }
    if (filled > expected->columns || cells.count <= expected->id_column ||
        cells.count <= expected->posted_column) {
        return input_fail(input, "it has %u columns, but the header has %u", cells.count,
                          expected->columns);
    }
    struct row row = {.id = cell_keep(expected, cells.cells[expected->id_column], 0),
                      .line = input->line};
    row.posted = cell_keep(expected, cells.cells[expected->posted_column], row.id.size);
    if (!account_id_valid(row.id)) {
        return input_fail(input, "id \"%.*s\" is not an account id", quoted_size(row.id),
                          row.id.data);
    }
    /* The history has yet to say which currency the account has. */
    i128 ignored = 0;
    fault = balance_parse(expected, row.posted, NULL, 0, &ignored);
    for (uint8_t scale = 1; fault != NULL && scale <= CURRENCY_SCALE_MAX; scale++) {
        fault = balance_parse(expected, row.posted, NULL, scale, &ignored) != NULL ? fault : NULL;
    }
    write_bytes(&expected->rows, &row, sizeof(row));
    return fault == NULL || input_fail(input, "posted \"%.*s\": %s", quoted_size(row.posted),
                                       row.posted.data, fault);
}

/* The decimal mark that an amount implies, or NUL. *assumed: it could also separate thousands. */
static char mark_implied(struct text posted, bool *assumed)
{
    struct text number = input_trim(posted, "+-$ ");
    struct text code;
    u128 ignored = 0;
    (void)money_split(number, &number, &code);
    number = input_trim(number, "-");
    *assumed = amount_typed(number, 0, AMOUNT_MARK_UNKNOWN, &ignored) == AMOUNT_GROUPED;
    const bool point = amount_has_mark(number, 0, AMOUNT_MARK_POINT);
    if (!point && !amount_has_mark(number, 0, AMOUNT_MARK_COMMA)) {
        return '\0';
    }
    /* A separator that is repeated, as in 1,250,750, leaves the other one for the decimals. */
    const bool is_decimal = *assumed || amount_has_mark(number, 0, AMOUNT_MARK_UNKNOWN);
    return point == is_decimal ? '.' : ',';
}

/* Fails if a row such as 1,500 is read with a decimal mark that another row contradicts. */
static void marks_check(struct expected *expected)
{
    const struct row *rows = (void *)expected->rows.data;
    const struct row *implies[2] = {NULL}; /* the first row for a point, and for a comma */
    const struct row *assumes[2] = {NULL};
    for (size_t i = expected->rows.size / sizeof(*rows); i-- > 0;) {
        bool assumed = false;
        const char mark = mark_implied(rows[i].posted, &assumed);
        if (mark != '\0') {
            implies[mark == ','] = &rows[i];
            assumes[mark == ','] = assumed ? &rows[i] : assumes[mark == ','];
        }
    }
    const bool comma = assumes[true] != NULL && implies[false] != NULL;
    const struct row *row = assumes[comma];
    const struct row *other = implies[!comma];
    if (row != NULL && other != NULL) {
        expected->input.line = row->line;
        (void)input_fail(&expected->input,
                         "posted \"%.*s\": the separator could mark thousands or decimals, because "
                         "line %llu has \"%.*s\". Write all balances with one decimal mark, and "
                         "with their decimals",
                         quoted_size(row->posted), row->posted.data,
                         (unsigned long long)other->line, quoted_size(other->posted),
                         other->posted.data);
    }
}

static int line_compare(const void *one, const void *other)
{
    const struct row *a = one;
    const struct row *b = other;
    return (a->line > b->line) - (a->line < b->line);
}

static int id_compare(const void *one, const void *other)
{
    const struct text a = ((const struct row *)one)->id;
    const struct text b = ((const struct row *)other)->id;
    return a.size != b.size ? (int)a.size - (int)b.size : memcmp(a.data, b.data, a.size);
}

static int id_line_compare(const void *one, const void *other)
{
    const int order = id_compare(one, other);
    return order != 0 ? order : line_compare(one, other);
}

/* Leaves the rows sorted by id. */
static void duplicates_report(struct expected *expected, uint32_t faults)
{
    struct row *rows = (void *)expected->rows.data;
    const size_t count = expected->rows.size / sizeof(*rows);
    qsort(rows, count, sizeof(*rows), id_line_compare);
    for (size_t i = 1; i < count && faults < FAULTS_MAX; i++) {
        if (text_equal(rows[i].id, rows[i - 1].id)) {
            expected->input.line = rows[i].line;
            (void)input_fail(&expected->input, "%.*s is listed twice", (int)rows[i].id.size,
                             rows[i].id.data);
            faults++;
        }
    }
}

bool expected_open(struct expected *expected, const char *path)
{
    buffer_init(&expected->text, EXPECTED_BYTES_MAX);
    buffer_init(&expected->rows, EXPECTED_BYTES_MAX);
    expected->csv = (struct csv){.lenient = true};
    buffer_init(&expected->csv.unquoted, MESSAGE_BYTES_MAX);
    if (!input_open(&expected->input, path) || !file_read(expected)) {
        return false;
    }
    uint32_t faults = 0;
    if (!header_read(expected)) {
        return false;
    }
    while (faults < FAULTS_MAX && line_next(expected)) {
        faults += row_add(expected) ? 0 : 1;
    }
    if (expected->rows.failed) {
        errno = EFBIG;
        return input_read_fail(&expected->input);
    }
    expected->last_line = expected->input.line;
    if (expected->rows.size > 0) {
        marks_check(expected);
        duplicates_report(expected, faults);
    }
    return expected->input.status == EXIT_DONE;
}

void expected_close(struct expected *expected)
{
    input_close(&expected->input);
    buffer_deinit(&expected->text);
    buffer_deinit(&expected->rows);
    buffer_deinit(&expected->csv.unquoted);
}

/* ---- during and after the import ------------------------------------------------------------ */

static bool row_parse(struct expected *expected, const struct row *row,
                      const struct currency *currency, i128 *posted)
{
    const char *fault =
        balance_parse(expected, row->posted, currency->code, currency->scale, posted);
    expected->input.line = row->line;
    return fault == NULL || input_fail(&expected->input, "posted \"%.*s\": %s (%s has %u decimals)",
                                       quoted_size(row->posted), row->posted.data, fault,
                                       currency->code, (unsigned)currency->scale);
}

static bool account_is_listed(struct expected *expected, struct view *view, uint64_t number)
{
    struct account account;
    struct currency currency;
    i128 ignored = 0;
    if (!state_account(view, number, &account) ||
        !state_currency(view, account.currency, &currency)) {
        return true; /* the view has the error */
    }
    const struct row key = {.id = text_of(account.id)};
    const size_t count = expected->rows.size / sizeof(key);
    const struct row *row =
        count == 0 ? NULL : bsearch(&key, expected->rows.data, count, sizeof(key), id_compare);
    if (row != NULL) {
        return row_parse(expected, row, &currency, &ignored);
    }
    expected->input.line = expected->last_line;
    return input_fail(&expected->input, "the file ends without a row for %s. List every account",
                      account.id);
}

bool expected_check_opened(struct expected *expected, struct view *view)
{
    for (uint32_t faults = 0; expected->checked < state_accounts(view) && faults < FAULTS_MAX;) {
        faults += account_is_listed(expected, view, ++expected->checked) ? 0 : 1;
    }
    return expected->input.status == EXIT_DONE;
}

static bool row_matches(struct expected *expected, const struct row *row, struct view *view)
{
    struct input *input = &expected->input;
    uint64_t number = 0;
    struct account account;
    struct currency currency;
    i128 posted = 0;
    input->line = row->line;
    if (!state_account_number(view, row->id, &number) || !state_account(view, number, &account) ||
        !state_currency(view, account.currency, &currency)) {
        return input_fail(input, "the history opens no account \"%.*s\"", (int)row->id.size,
                          row->id.data);
    }
    if (!row_parse(expected, row, &currency, &posted)) {
        return false;
    }
    if (posted == account_posted(&account)) {
        return true;
    }
    char texts[2][AMOUNT_TEXT_BYTES];
    amount_format(account_posted(&account), currency.scale, texts[0]);
    amount_format(posted, currency.scale, texts[1]);
    return input_fail(input, "%s has %s %s after the history, but %s is expected", account.id,
                      texts[0], currency.code, texts[1]);
}

bool expected_match(struct expected *expected, struct view *view)
{
    if (!expected_check_opened(expected, view)) {
        return false;
    }
    struct row *rows = (void *)expected->rows.data;
    const size_t count = expected->rows.size / sizeof(*rows);
    uint32_t faults = 0;
    if (count > 0) {
        qsort(rows, count, sizeof(*rows), line_compare);
    }
    for (size_t i = 0; i < count && faults < FAULTS_MAX; i++) {
        faults += row_matches(expected, &rows[i], view) ? 0 : 1;
    }
    return faults == 0;
}
