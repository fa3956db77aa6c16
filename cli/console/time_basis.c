#include "cli/console/time_basis.h"

#include "base/check.h"
#include "base/text/amount.h"
#include "cli/console/point.h"

#include <stdlib.h>
#include <string.h>

enum {
    COMPARED_ACCOUNTS_MAX = 50000, /* so that the comparison adds little to a large report */
    CURSOR_BYTES_MAX = 256
};

#define QUARTER_HOUR_NS (QUARTER_HOUR_S * INT64_C(1000000000))

enum basis { LEDGER_TIME, EFFECTIVE_TIME, BASES };
static const char *const basis_names[BASES] = {"ledger time", "effective time"};

static const struct report {
    const char *verb;
    const char *other; /* how to count by the other time; NULL: the report has no balances */
} reports[] = {{"account get", "--effective"},
               {"account list", "--effective"},
               {"statement", "--effective"},
               {"totals", "--effective"},
               {"trial-balance", "--ledger-time"},
               {"history", "payledger statement --effective"},
               {"events", NULL}};

struct balance {
    char id[ACCOUNT_ID_BYTES_MAX + 1]; /* first, for strcmp */
    char currency[CURRENCY_CODE_BYTES_MAX + 1];
    uint8_t scale;
    i128 posted[BASES];
};

struct comparison {
    struct console *console;
    const char *account; /* NULL: all of them, or those with --prefix */
    int64_t time_ns;
    int64_t seq;   /* the last one before that time */
    bool is_ahead; /* the ledger has not reached the time, so both bases are read at `seq` */
    bool is_cut;   /* there are more accounts than were read */
    struct buffer balances;
};

static size_t balances_count(const struct comparison *comparison)
{
    return comparison->balances.size / sizeof(struct balance);
}

static int id_compare(const void *one, const void *other)
{
    return strcmp(one, other);
}

/* Closes and sends the request. NULL: it failed. */
static const struct value *ask(const struct comparison *comparison, const char *method,
                               struct json_writer *writer)
{
    struct console *console = comparison->console;
    struct reply reply;
    enum call_end sent = CALL_REFUSED;
    enum client_exit end = console_read_mode(console, writer);
    json_object_close(writer);
    end = end == CLIENT_DONE ? console_send(console, method, &sent, &reply) : end;
    return end == CLIENT_DONE && sent == CALL_DONE ? reply.result : NULL;
}

/* Effective time is read first, because it also has the accounts that were opened later. */
static void balance_take(struct comparison *comparison, enum basis basis, const struct value *row)
{
    const struct text id = member_text(row, "id");
    const struct text currency = member_text(row, "currency");
    struct balance balance = {.scale = (uint8_t)member_integer(row, "scale")};
    (void)snprintf(balance.id, sizeof(balance.id), "%.*s", (int)id.size, id.data);
    (void)snprintf(balance.currency, sizeof(balance.currency), "%.*s", (int)currency.size,
                   currency.data);
    (void)i128_parse(member_text(row, "posted"), &balance.posted[basis]);
    if (basis == EFFECTIVE_TIME) {
        write_bytes(&comparison->balances, &balance, sizeof(balance));
        return;
    }
    struct balance *found = bsearch(&balance, comparison->balances.data, balances_count(comparison),
                                    sizeof(balance), id_compare);
    if (found != NULL) {
        found->posted[basis] = balance.posted[basis];
    }
}

/*
 * One account is the first of those that have its id as their prefix. A read stops at the exact
 * bound, because an account that only one basis has read would seem to differ.
 */
static bool balances_read(struct comparison *comparison, enum basis basis)
{
    const char *account = comparison->account;
    const char *prefix =
        account != NULL ? account : args_value(&comparison->console->args, "--prefix", 0);
    uint32_t left = account != NULL ? 1 : COMPARED_ACCOUNTS_MAX;
    char cursor[CURSOR_BYTES_MAX] = "";
    do {
        struct json_writer writer = console_params(comparison->console);
        json_field_unsigned(&writer, "limit", left < LIST_ITEMS_MAX ? left : LIST_ITEMS_MAX);
        if (prefix != NULL && prefix[0] != '\0') {
            json_field_string(&writer, "prefix", prefix);
        }
        if (basis == EFFECTIVE_TIME) {
            json_field_time(&writer, "effective_before", comparison->time_ns);
        }
        if (basis == LEDGER_TIME || comparison->is_ahead) {
            json_field_signed(&writer, "at", comparison->seq);
        }
        if (cursor[0] != '\0') {
            json_field_string(&writer, "cursor", cursor);
        }
        const struct value *page = ask(comparison, "account.list", &writer);
        if (page == NULL) {
            return false;
        }
        for (const struct value *row = value_first(member(page, "accounts"));
             row != NULL && left > 0; row = value_next(row)) {
            balance_take(comparison, basis, row);
            left--;
        }
        const struct text next = member_text(page, "cursor");
        (void)snprintf(cursor, sizeof(cursor), "%.*s", (int)next.size, next.data);
    } while (cursor[0] != '\0' && left > 0);
    comparison->is_cut = comparison->is_cut || (account == NULL && cursor[0] != '\0');
    return !comparison->balances.failed;
}

static bool both_read(struct comparison *comparison)
{
    struct json_writer writer = console_params(comparison->console);
    json_field_unsigned(&writer, "limit", 1);
    json_field_time(&writer, "at", comparison->time_ns);
    const struct value *point = ask(comparison, "account.list", &writer);
    comparison->seq = member_integer(point, "seq");
    comparison->is_ahead = member_boolean(point, "provisional");
    if (point == NULL || !balances_read(comparison, EFFECTIVE_TIME)) {
        return false;
    }
    if (balances_count(comparison) == 0) {
        return true;
    }
    qsort(comparison->balances.data, balances_count(comparison), sizeof(struct balance),
          id_compare);
    return balances_read(comparison, LEDGER_TIME);
}

/* Returns whether it has warned. */
static bool differences_print(const struct comparison *comparison, enum basis used, const char *end)
{
    const struct balance *balances = (const void *)comparison->balances.data;
    const struct balance *first = NULL;
    uint64_t count = 0;
    for (size_t i = 0; i < balances_count(comparison); i++) {
        if (balances[i].posted[LEDGER_TIME] != balances[i].posted[EFFECTIVE_TIME] && count++ == 0) {
            first = &balances[i];
        }
    }
    if (first == NULL) {
        return false;
    }
    FILE *errors = comparison->console->errors;
    const enum basis other = used == LEDGER_TIME ? EFFECTIVE_TIME : LEDGER_TIME;
    char amounts[BASES][AMOUNT_TEXT_BYTES];
    for (int basis = 0; basis < BASES; basis++) {
        amount_format(first->posted[basis], first->scale, amounts[basis]);
    }
    (void)fprintf(errors, "warning: by %s, %s %s with %s %s, not %s", basis_names[other], first->id,
                  end, amounts[other], first->currency, amounts[used]);
    if (count > 1) {
        (void)fprintf(errors, ", and %llu more account%s", (unsigned long long)count - 1,
                      count > 2 ? "s differ" : " differs");
    }
    (void)fputc('\n', errors);
    return true;
}

static bool is_dated(const struct console *console, const char *option)
{
    const char *value = args_value(&console->args, option, 0);
    uint64_t ignored = 0;
    return value != NULL && !number_parse(value, SEQ_MAX, &ignored) && !span_parse(value, &ignored);
}

/* Compares the balances at one end of the report. Returns whether it has written anything. */
static bool end_compare(struct console *console, const char *option, enum basis used)
{
    const bool ends = strcmp(option, "--from") != 0;
    struct comparison comparison = {
        .console = console,
        .account = console->args.words_count > 0 ? console->args.words[0] : NULL};
    if (!is_dated(console, option) ||
        point_time(console, option, ends, &comparison.time_ns) != CLIENT_DONE ||
        comparison.time_ns % QUARTER_HOUR_NS != 0) {
        return false;
    }
    buffer_init(&comparison.balances, CLIENT_TABLE_BYTES_MAX);
    const bool is_read = both_read(&comparison);
    const bool differs = is_read && differences_print(&comparison, used, ends ? "closes" : "opens");
    buffer_deinit(&comparison.balances);
    if (!is_read) {
        (void)fputs("note: the node did not return the balances by the other time\n",
                    console->errors);
    } else if (!differs && comparison.is_cut) {
        (void)fprintf(console->errors,
                      "note: only the first %d accounts were compared with the other time\n",
                      COMPARED_ACCOUNTS_MAX);
    }
    return differs || !is_read || comparison.is_cut;
}

void time_basis_report(struct console *console)
{
    const struct report *report = reports;
    while (report < reports + ARRAY_COUNT(reports) &&
           strcmp(report->verb, console->verb->name) != 0) {
        report++;
    }
    if (report == reports + ARRAY_COUNT(reports) ||
        !(is_dated(console, "--at") || is_dated(console, "--to") || is_dated(console, "--from"))) {
        return;
    }
    const bool is_trial = strcmp(report->verb, "trial-balance") == 0;
    const bool is_effective = is_trial ? !args_has(&console->args, "--ledger-time")
                                       : args_has(&console->args, "--effective");
    const enum basis used = is_effective ? EFFECTIVE_TIME : LEDGER_TIME;
    (void)fflush(console->out);
    (void)fprintf(console->errors, "note: counted by %s", basis_names[used]);
    if (report->other != NULL && is_effective == is_trial) {
        (void)fprintf(console->errors, "; %s counts by %s", report->other,
                      basis_names[is_effective ? LEDGER_TIME : EFFECTIVE_TIME]);
    }
    (void)fputc('\n', console->errors);
    console->point_warned = true; /* the report has already said what is provisional */
    if (report->other != NULL && !args_has(&console->args, "--known-at") &&
        !end_compare(console, "--at", used) && !end_compare(console, "--to", used)) {
        (void)end_compare(console, "--from", used);
    }
}
