/* Reads the files of an import line by line, and compares expected balances with the ledger. */
#include "node/tools/import_input.h"

#include "base/text/decimal.h"
#include "ledger/model/state.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FAULTS_MAX = 20, QUOTED_BYTES_MAX = 80, TITLE_LINES_MAX = 20 };

/* ---- lines ---------------------------------------------------------------------------------- */

bool input_report(struct input *input)
{
    progress_clear(&input->progress);
    if (input->status == EXIT_DISK) {
        (void)fprintf(stderr, "payledgerd: cannot read %s: %s\n", input->path, input->fault);
    } else {
        (void)fprintf(stderr, "payledgerd: %s: line %llu: %s\n", input->path,
                      (unsigned long long)input->line, input->fault);
    }
    return false;
}

static bool read_fail(struct input *input)
{
    (void)snprintf(input->fault, sizeof(input->fault), "%s", strerror(errno));
    input->status = EXIT_DISK;
    return input->wait == NULL && input_report(input);
}

bool input_open(struct input *input, const char *path)
{
    const bool is_stdin = strcmp(path, "-") == 0;
    struct stat found;
    *input = (struct input){.path = is_stdin ? "standard input" : path,
                            .fd = is_stdin ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC)};
    buffer_init(&input->bytes, MESSAGE_BYTES_MAX + 2 * STREAM_READ_BYTES);
    if (input->fd < 0 || fstat(input->fd, &found) != 0) {
        return read_fail(input);
    }
    input->size = S_ISREG(found.st_mode) ? (uint64_t)found.st_size : 0;
    return true;
}

void input_close(struct input *input)
{
    if (input->path != NULL && input->fd > STDERR_FILENO) {
        (void)close(input->fd);
    }
    buffer_deinit(&input->bytes);
}

bool input_fail(struct input *input, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(input->fault, sizeof(input->fault), format, arguments);
    va_end(arguments);
    /* The file's text must not steer the terminal. */
    for (char *at = input->fault; *at != '\0'; at++) {
        *at = (char)(*at >= ' ' && *at <= '~' ? *at : '?');
    }
    input->status = EXIT_DATA;
    return input->wait == NULL && input_report(input);
}

static bool read_more(struct input *input)
{
    struct buffer *bytes = &input->bytes;
    if (input->at > 0) {
        memmove(bytes->data, bytes->data + input->at, bytes->size - input->at);
        bytes->size -= input->at;
        input->at = 0;
    }
    if (bytes->size > MESSAGE_BYTES_MAX || !buffer_reserve(bytes, STREAM_READ_BYTES)) {
        input->line++;
        return input_fail(input, "longer than %d bytes. Write one record a line",
                          MESSAGE_BYTES_MAX);
    }
    if (input->wait != NULL && !input->wait(input->wait_data)) {
        return false;
    }
    const ssize_t count = read(input->fd, bytes->data + bytes->size, STREAM_READ_BYTES);
    bytes->size += count > 0 ? (size_t)count : 0;
    input->at_end = count == 0;
    return count >= 0 || errno == EINTR || read_fail(input);
}

static bool is_among(char byte, const char *set)
{
    return byte != '\0' && strchr(set, byte) != NULL;
}

static struct text trimmed(struct text text, const char *set)
{
    while (text.size > 0 && is_among(text.data[0], set)) {
        text = (struct text){text.data + 1, text.size - 1};
    }
    while (text.size > 0 && is_among(text.data[text.size - 1], set)) {
        text.size--;
    }
    return text;
}

bool input_next(struct input *input, struct text *line)
{
    while (!input->at_end || input->at < input->bytes.size) {
        const size_t left = input->bytes.size - input->at;
        const char *begin = left > 0 ? (const char *)input->bytes.data + input->at : "";
        const char *end = memchr(begin, '\n', left);
        if (end == NULL && !input->at_end) {
            if (!read_more(input)) {
                return false;
            }
            continue;
        }
        const size_t size = end != NULL ? (size_t)(end - begin) + 1 : left;
        input->at += size;
        input->offset += size;
        input->line++;
        if (input->line == 1 && memchr(begin, '\0', size) != NULL) {
            return input_fail(input, "the file is UTF-16, compressed or binary. Save it as UTF-8");
        }
        const size_t mark = size >= 3 && memcmp(begin, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
        *line = trimmed((struct text){begin + mark, size - mark}, " \r\n");
        if (input->line == 1 && memchr(line->data, '\r', line->size) != NULL) {
            return input_fail(input, "its lines end with CR alone. Save it with LF or CRLF");
        }
        if (trimmed(*line, " \t").size > 0) {
            return true;
        }
    }
    return false;
}

/* ---- expected balances ---------------------------------------------------------------------- */

struct balances {
    struct input *input;
    struct view *view;
    char separator;
    uint32_t id_column, posted_column;
    uint32_t columns;
    bool *listed; /* by account number */
};

/* Finds a cell, without its quotes and spaces, and returns how many the line has. */
static uint32_t cell_find(struct text line, char separator, uint32_t column, struct text *cell)
{
    uint32_t count = 0;
    bool quoted = false;
    for (size_t begin = 0, i = 0; i <= line.size; i++) {
        if (i < line.size && (quoted || line.data[i] != separator)) {
            quoted = quoted != (line.data[i] == '"');
            continue;
        }
        if (count++ == column) {
            *cell = trimmed((struct text){line.data + begin, i - begin}, " \t\"");
        }
        begin = i + 1;
    }
    return count;
}

static bool is_named(struct text cell, const char *name)
{
    return cell.size == strlen(name) && strncasecmp(cell.data, name, cell.size) == 0;
}

static bool is_header(struct balances *balances, struct text line)
{
    struct text cell = TEXT("");
    for (const char *separator = ",;\t"; *separator != '\0'; separator++) {
        balances->separator = *separator;
        balances->id_column = balances->posted_column = UINT32_MAX;
        balances->columns = cell_find(line, *separator, 0, &cell);
        for (uint32_t i = 0; i < balances->columns && i < JSON_KEYS_MAX; i++) {
            (void)cell_find(line, *separator, i, &cell);
            balances->id_column = is_named(cell, "id") ? i : balances->id_column;
            balances->posted_column = is_named(cell, "posted") ? i : balances->posted_column;
        }
        if (balances->id_column != UINT32_MAX && balances->posted_column != UINT32_MAX) {
            return true;
        }
    }
    return false;
}

/* Titles may stand above it. */
static bool header_read(struct balances *balances)
{
    struct input *input = balances->input;
    struct text line = TEXT("");
    for (uint32_t i = 0; i <= TITLE_LINES_MAX && input_next(input, &line); i++) {
        if (is_header(balances, line)) {
            return true;
        }
    }
    input->line = 1;
    return input->status == EXIT_DONE &&
           input_fail(input, "the header must name the columns id and posted");
}

/* "-1999" is minor units, as in the protocol. "-19.99" and "-19,99" are whole units. */
static bool balance_parse(struct text text, uint8_t scale, i128 *balance)
{
    const bool negative = text.size > 0 && text.data[0] == '-';
    u128 minor = 0;
    size_t point = 0;
    for (size_t i = negative ? 1 : 0; i < text.size; i++) {
        if (is_among(text.data[i], ".,") && point == 0 && i > 0) {
            point = i;
        } else if (is_among(text.data[i], "0123456789") && minor <= BALANCE_LIMIT / 10) {
            minor = minor * 10 + (uint8_t)(text.data[i] - '0');
        } else {
            return false;
        }
    }
    size_t decimals = point == 0 ? scale : text.size - point - 1;
    for (; decimals < scale && minor <= BALANCE_LIMIT / 10; decimals++) {
        minor *= 10;
    }
    *balance = negative ? -(i128)minor : (i128)minor;
    return decimals == scale && text.size > 0 && is_among(text.data[text.size - 1], "0123456789");
}

static int quoted_size(struct text text)
{
    return text.size < QUOTED_BYTES_MAX ? (int)text.size : QUOTED_BYTES_MAX;
}

static bool row_matches(struct balances *balances, struct text line)
{
    struct input *input = balances->input;
    struct text id = TEXT("");
    struct text posted = TEXT("");
    uint64_t number = 0;
    struct account account;
    struct currency currency;
    i128 expected = 0;
    (void)cell_find(line, balances->separator, balances->id_column, &id);
    const uint32_t cells = cell_find(line, balances->separator, balances->posted_column, &posted);
    if (!account_id_valid(id) || !state_account_number(balances->view, id, &number) ||
        !state_account(balances->view, number, &account) ||
        !state_currency(balances->view, account.currency, &currency)) {
        return input_fail(input, "the history opens no account \"%.*s\"", quoted_size(id), id.data);
    }
    if (balances->listed[number]) {
        return input_fail(input, "%s is listed twice", account.id);
    }
    balances->listed[number] = true;
    if (cells != balances->columns) {
        return input_fail(input, "it has %u columns, but the header has %u", cells,
                          balances->columns);
    }
    if (!balance_parse(posted, currency.scale, &expected)) {
        return input_fail(input, "posted \"%.*s\" must be minor units, or have at most %u decimals",
                          quoted_size(posted), posted.data, (unsigned)currency.scale);
    }
    if (expected == account_posted(&account)) {
        return true;
    }
    char texts[2][AMOUNT_TEXT_BYTES];
    amount_format(account_posted(&account), currency.scale, texts[0]);
    amount_format(expected, currency.scale, texts[1]);
    return input_fail(input, "%s has %s %s after the history, but %s is expected", account.id,
                      texts[0], currency.code, texts[1]);
}

bool input_balances_match(struct input *input, struct view *view)
{
    const uint64_t count = state_accounts(view);
    struct balances balances = {.input = input, .view = view};
    if (!header_read(&balances)) {
        return false;
    }
    balances.listed = calloc(count + 1, sizeof(*balances.listed));
    if (balances.listed == NULL) {
        return read_fail(input);
    }
    uint32_t faults = 0;
    struct text line = TEXT("");
    while (faults < FAULTS_MAX && input_next(input, &line)) {
        const bool is_empty = trimmed(line, ",;\t").size == 0;
        faults += is_empty || row_matches(&balances, line) ? 0 : 1;
    }
    for (uint64_t number = 1; number <= count && faults < FAULTS_MAX && input->at_end; number++) {
        struct account account;
        if (!balances.listed[number] && state_account(view, number, &account)) {
            (void)input_fail(input, "the file ends without a row for %s. List every account",
                             account.id);
            faults++;
        }
    }
    free(balances.listed);
    return input->status == EXIT_DONE;
}
