/*
 * trial-balance: lists all accounts at both ends of a period, and adds them up by prefix. Both
 * lists show one state of the ledger. gateway/page/trial.js makes the same lines.
 */
#include "base/check.h"
#include "base/text/amount.h"
#include "cli/commands/verbs.h"
#include "cli/console/list.h"
#include "cli/console/point.h"

#include <stdlib.h>
#include <string.h>

enum figure { OPENING, CHANGE, CLOSING, DEBIT, CREDIT, FIGURES };
static const char *const figure_names[FIGURES] = {"opening", "change", "closing", "debit",
                                                  "credit"};

struct line {
    char currency[CURRENCY_CODE_BYTES_MAX + 1];
    char name[ACCOUNT_ID_BYTES_MAX + 2]; /* an id, a prefix with *, or "" for a currency's total */
    uint8_t scale;
    i128 figures[FIGURES]; /* the first three are debits minus credits */
};

struct trial {
    struct console *console;
    const char *prefix;
    uint64_t depth;
    bool effective;
    bool provisional;
    bool overflow;
    int64_t from_ns, before_ns;
    int64_t seq;
    enum figure reading; /* OPENING or CLOSING */
    struct buffer lines;
    size_t merged_count; /* of lines after the last merge */
};

static struct line *lines_of(const struct trial *trial)
{
    return (struct line *)(void *)trial->lines.data;
}

static size_t lines_count(const struct trial *trial)
{
    return trial->lines.size / sizeof(struct line);
}

/* By currency and name, with the total last. */
static int line_compare(const void *a, const void *b)
{
    const struct line *one = a;
    const struct line *other = b;
    int order = strcmp(one->currency, other->currency);
    order = order != 0 ? order : (one->name[0] == '\0') - (other->name[0] == '\0');
    return order != 0 ? order : strcmp(one->name, other->name);
}

/* Sorts the lines, and adds up those with the same name. */
static void lines_merge(struct trial *trial)
{
    struct line *lines = lines_of(trial);
    size_t last = 0;
    if (lines_count(trial) == 0 || trial->lines.failed) {
        return;
    }
    qsort(lines, lines_count(trial), sizeof(*lines), line_compare);
    for (size_t i = 1; i < lines_count(trial); i++) {
        if (line_compare(&lines[last], &lines[i]) != 0) {
            lines[++last] = lines[i];
            continue;
        }
        for (int k = 0; k < FIGURES; k++) {
            i128 *sum = &lines[last].figures[k];
            trial->overflow |= __builtin_add_overflow(*sum, lines[i].figures[k], sum);
        }
    }
    trial->merged_count = last + 1;
    buffer_truncate(&trial->lines, trial->merged_count * sizeof(*lines));
}

/* The size of the prefix under which an account is added up, or 0 if it has its own line. */
static size_t group_size(const struct trial *trial, struct text id)
{
    size_t longest = 0;
    const char *group = NULL;
    for (uint32_t i = 0; (group = args_value(&trial->console->args, "--group", i)) != NULL; i++) {
        const size_t size = strcspn(group, "*");
        if (size > longest && size <= id.size && memcmp(group, id.data, size) == 0) {
            longest = size;
        }
    }
    uint64_t depth = 0;
    for (size_t i = strlen(trial->prefix); i < id.size && longest == 0; i++) {
        depth += id.data[i] == ':' ? 1 : 0;
        longest = depth == trial->depth ? i + 1 : 0;
    }
    return longest;
}

static void account_add(void *data, const struct value *account)
{
    struct trial *trial = data;
    const struct text id = member_text(account, "id");
    const struct text currency = member_text(account, "currency");
    const size_t size = group_size(trial, id);
    struct line line = {.scale = (uint8_t)member_integer(account, "scale")};
    i128 posted = 0;
    trial->overflow |= !i128_parse(member_text(account, "posted"), &posted);
    if (posted == 0) {
        return; /* so an account that is opened later does not change a closed period's report */
    }
    line.figures[trial->reading] =
        text_equal(member_text(account, "normal"), TEXT("debit")) ? posted : -posted;
    (void)snprintf(line.currency, sizeof(line.currency), "%.*s", (int)currency.size, currency.data);
    (void)snprintf(line.name, sizeof(line.name), "%.*s%s", (int)(size > 0 ? size : id.size),
                   id.data, size > 0 ? "*" : "");
    write_bytes(&trial->lines, &line, sizeof(line));
    if (lines_count(trial) > 2 * trial->merged_count + LIST_ITEMS_MAX) {
        lines_merge(trial);
    }
}

/* Fills in the other figures, and adds each currency's total. */
static void lines_finish(struct trial *trial)
{
    lines_merge(trial);
    for (size_t i = 0; i < trial->merged_count; i++) {
        i128 *figures = lines_of(trial)[i].figures;
        trial->overflow |=
            __builtin_sub_overflow(figures[CLOSING], figures[OPENING], &figures[CHANGE]);
        figures[DEBIT] = figures[CLOSING] > 0 ? figures[CLOSING] : 0;
        trial->overflow |=
            __builtin_sub_overflow(figures[DEBIT], figures[CLOSING], &figures[CREDIT]);
        struct line total = lines_of(trial)[i];
        total.name[0] = '\0';
        write_bytes(&trial->lines, &total, sizeof(total));
    }
    lines_merge(trial);
}

/* ---- requests ------------------------------------------------------------------------------- */

/* Finds the seq at which to list the balances before a time. */
static enum client_exit seq_find(struct trial *trial, int64_t time_ns, int64_t *seq)
{
    struct console *console = trial->console;
    struct reply reply;
    struct json_writer writer = console_params(console);
    json_field_unsigned(&writer, "limit", 1);
    json_field_time(&writer, trial->effective ? "effective_before" : "at", time_ns);
    point_final(console, &writer);
    enum client_exit end = point_write(console, &writer, "--known-at", "at");
    json_object_close(&writer);
    end = end == CLIENT_DONE ? console_call(console, "account.list", &reply) : end;
    if (end == CLIENT_DONE) {
        *seq = member_integer(reply.result, "seq");
        trial->provisional |= member_boolean(reply.result, "provisional");
    }
    return end;
}

static enum client_exit balances_add(struct trial *trial, enum figure reading, int64_t seq)
{
    struct buffer params;
    buffer_init(&params, MESSAGE_BYTES_MAX);
    struct json_writer writer = json_writer_of(&params);
    json_field_signed(&writer, "at", seq);
    if (trial->effective) {
        json_field_time(&writer, "effective_before",
                        reading == OPENING ? trial->from_ns : trial->before_ns);
    }
    if (trial->prefix[0] != '\0') {
        json_field_string(&writer, "prefix", trial->prefix);
    }
    trial->reading = reading;
    const struct list list = {.method = "account.list",
                              .rows = "accounts",
                              .params = text_in(&params),
                              .row = account_add,
                              .data = trial,
                              .is_input = true};
    const enum client_exit end = list_run(trial->console, &list);
    buffer_deinit(&params);
    return end;
}

static enum client_exit lines_read(struct trial *trial)
{
    enum client_exit end = seq_find(trial, trial->before_ns, &trial->seq);
    int64_t from_seq = trial->seq;
    if (end == CLIENT_DONE && !trial->effective) {
        end = seq_find(trial, trial->from_ns, &from_seq);
        from_seq =
            from_seq < trial->seq ? from_seq : trial->seq; /* the period may not have begun */
    }
    end = end == CLIENT_DONE ? balances_add(trial, OPENING, from_seq) : end;
    end = end == CLIENT_DONE ? balances_add(trial, CLOSING, trial->seq) : end;
    lines_finish(trial);
    if (end == CLIENT_DONE && (trial->overflow || trial->lines.failed)) {
        return console_fail(trial->console, "%s: select fewer accounts with --prefix",
                            trial->overflow ? "a sum exceeds 2^127" : "there are too many lines");
    }
    return end;
}

/* ---- output --------------------------------------------------------------------------------- */

static const char *kind_of(const struct line *line)
{
    return line->name[0] == '\0'             ? "total"
           : strchr(line->name, '*') != NULL ? "subtotal"
                                             : "account";
}

static void lines_print(const struct trial *trial)
{
    struct console *console = trial->console;
    const bool csv = args_has(&console->args, "--csv");
    struct table table;
    table_init(&table, "kind|account|currency|>opening|>change|>closing|>debit|>credit");
    table_csv(&table, csv ? console->out : NULL);
    for (size_t i = 0; i < lines_count(trial); i++) {
        const struct line *line = &lines_of(trial)[i];
        table_string(&table, kind_of(line));
        table_string(&table, line->name);
        table_string(&table, line->currency);
        for (int k = 0; k < FIGURES; k++) {
            char amount[AMOUNT_TEXT_BYTES];
            amount_format(line->figures[k], line->scale, amount);
            table_string(&table, amount);
        }
    }
    table_print(&table, console->out);
    table_deinit(&table);
    if (!csv) {
        (void)fprintf(console->out,
                      "%s to %s in %s, by %s time, at seq %lld; credits are negative\n",
                      args_value(&console->args, "--from", 0),
                      args_value(&console->args, "--to", 0), books_zone_name(console),
                      trial->effective ? "effective" : "ledger", (long long)trial->seq);
    }
}

/* Account ids and currency codes need no escapes. */
static void lines_print_json(const struct trial *trial)
{
    FILE *out = trial->console->out;
    char from[TIME_TEXT_BYTES];
    char before[TIME_TEXT_BYTES];
    time_format(trial->from_ns, from);
    time_format(trial->before_ns, before);
    (void)fprintf(out, "{\"from\":\"%s\",\"before\":\"%s\",\"seq\":%lld,%s\"lines\":[", from,
                  before, (long long)trial->seq, trial->provisional ? "\"provisional\":true," : "");
    for (size_t i = 0; i < lines_count(trial); i++) {
        const struct line *line = &lines_of(trial)[i];
        (void)fprintf(out, "%s{\"kind\":\"%s\",\"account\":\"%s\",\"currency\":\"%s\",\"scale\":%u",
                      i > 0 ? "," : "", kind_of(line), line->name, line->currency,
                      (unsigned)line->scale);
        for (int k = 0; k < FIGURES; k++) {
            char minor[U128_TEXT_BYTES];
            i128_format(line->figures[k], minor);
            (void)fprintf(out, ",\"%s\":\"%s\"", figure_names[k], minor);
        }
        (void)fputc('}', out);
    }
    (void)fputs("]}\n", out);
}

static enum client_exit totals_check(const struct trial *trial)
{
    enum client_exit end = CLIENT_DONE;
    for (size_t i = 0; i < lines_count(trial); i++) {
        const struct line *line = &lines_of(trial)[i];
        if (line->name[0] == '\0' && (line->figures[OPENING] != 0 || line->figures[CLOSING] != 0)) {
            (void)console_fail(trial->console,
                               "%s is NOT BALANCED: run payledgerd check --full on the nodes",
                               line->currency);
            end = CLIENT_REFUSED;
        }
    }
    return end;
}

static enum client_exit options_read(struct trial *trial)
{
    struct console *console = trial->console;
    const struct args *args = &console->args;
    char error[ARGS_ERROR_BYTES];
    trial->prefix = args_has(args, "--prefix") ? args_value(args, "--prefix", 0) : "";
    trial->effective = !args_has(args, "--ledger-time");
    if (!args_has(args, "--from") || !args_has(args, "--to")) {
        return console_usage(console, "give --month, --year, or both --from and --to");
    }
    if (!trial->effective && (args_has(args, "--effective") || args_has(args, "--known-at"))) {
        return console_usage(console,
                             "--ledger-time cannot be used with --effective or --known-at");
    }
    if (args_number(args, "--depth", args_has(args, "--group") ? ACCOUNT_ID_BYTES_MAX : 1, 1,
                    ACCOUNT_ID_BYTES_MAX, &trial->depth, error) != STATUS_OK) {
        return console_usage(console, "%s", error);
    }
    const char *group = NULL;
    for (uint32_t i = 0; (group = args_value(args, "--group", i)) != NULL; i++) {
        const size_t size = strcspn(group, "*");
        if (!account_id_valid((struct text){group, size}) || strlen(group) > size + 1) {
            return console_usage(console,
                                 "--group %.80s: must be one prefix, such as customer:", group);
        }
    }
    enum client_exit end = point_time(console, "--from", false, &trial->from_ns);
    end = end == CLIENT_DONE ? point_time(console, "--to", true, &trial->before_ns) : end;
    return end == CLIENT_DONE && trial->from_ns >= trial->before_ns
               ? console_usage(console, "--from must be before --to")
               : end;
}

enum client_exit trial_run(struct console *console)
{
    struct trial trial = {.console = console};
    bool sees_all = false;
    buffer_init(&trial.lines, CLIENT_TABLE_BYTES_MAX);
    enum client_exit end = options_read(&trial);
    end = end == CLIENT_DONE ? console_sees_all(console, &sees_all) : end;
    end = end == CLIENT_DONE ? lines_read(&trial) : end;
    if (end == CLIENT_DONE && !sees_all) {
        (void)fprintf(console->errors, "note: only the accounts that you can read count\n");
    }
    if (end == CLIENT_DONE) {
        (console->json ? lines_print_json : lines_print)(&trial);
        end = sees_all && trial.prefix[0] == '\0' ? totals_check(&trial) : end;
    }
    buffer_deinit(&trial.lines);
    return end;
}
