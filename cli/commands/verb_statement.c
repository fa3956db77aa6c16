/* statement ACCOUNT --month 2026-12 */
#include "base/text/amount.h"
#include "cli/commands/verbs.h"
#include "cli/console/list.h"
#include "cli/console/point.h"
#include "cli/console/table.h"
#include "ledger/model/types.h"

#include <string.h>

#define HEADS                                                                                      \
    "|>debits|>credits|>balance|currency|with|>seq|payment|reference|original|original reference"

static const char *const heads[2][2] = {
    {"kind|time (UTC)" HEADS, "kind|time" HEADS},
    {"kind|effective (UTC)|time (UTC)" HEADS, "kind|effective|time" HEADS}};

enum { HEADS_BYTES = 256 };

static const char *const ends[] = {"opening", "closing"};

struct statement {
    struct table table;
    struct zone zone;
    bool zoned;     /* times have an offset */
    bool effective; /* a column with the effective time follows the kind */
    bool newest_first, with_expiring, with_metadata;
    uint8_t scale;
    char currency[CURRENCY_CODE_BYTES_MAX + 1];
    char last[AMOUNT_TEXT_BYTES]; /* the balance of the last row */
};

/* The balance before the first payment, or after the last. */
static void balance_row(struct statement *statement, const char *kind, const char *balance)
{
    const uint32_t at = statement->effective ? 5 : 4; /* the column of the balance */
    for (uint32_t i = 0; i < statement->table.columns; i++) {
        table_string(&statement->table, i == 0        ? kind
                                        : i == at     ? balance
                                        : i == at + 1 ? statement->currency
                                                      : "");
    }
}

static void statement_begin(void *data, const struct value *result)
{
    struct statement *statement = data;
    char text[AMOUNT_TEXT_BYTES];
    const struct text currency = member_text(result, "currency");
    (void)snprintf(statement->currency, sizeof(statement->currency), "%.*s", (int)currency.size,
                   currency.data);
    statement->scale = (uint8_t)member_integer(result, "scale");
    const char *first = ends[statement->newest_first];
    (void)member_amount(result, ends[!statement->newest_first], statement->scale, statement->last);
    balance_row(statement, first, member_amount(result, first, statement->scale, text));
}

static void time_cell(struct statement *statement, struct text utc)
{
    int64_t time_ns = 0;
    if (statement->zoned && time_parse(utc, &time_ns)) {
        char time[ZONE_TIME_BYTES];
        zone_format(&statement->zone, time_ns, time);
        table_string(&statement->table, time);
    } else {
        table_cell(&statement->table, utc);
    }
}

static void statement_line(void *data, const struct value *line)
{
    struct statement *statement = data;
    struct table *table = &statement->table;
    const struct text kind = member_text(line, "kind");
    char text[AMOUNT_TEXT_BYTES];
    table_cell(table, kind.size > 0 ? kind : TEXT("payment"));
    if (statement->effective) {
        time_cell(statement, member_text(line, "effective_at"));
    }
    time_cell(statement, member_text(line, "time"));
    table_string(table, member_amount(line, "debits", statement->scale, text));
    table_string(table, member_amount(line, "credits", statement->scale, text));
    table_string(table, member_amount(line, "posted", statement->scale, text));
    table_string(table, statement->currency);
    table_cell(table, member_text(line, "counterpart"));
    table_integer(table, member_integer(line, "seq"));
    table_cell(table, member_text(line, "payment"));
    table_cell(table, member_text(line, "reference"));
    table_cell(table, member_text(line, "original"));
    table_cell(table, member_text(line, "original_reference"));
    if (statement->with_expiring) {
        table_string(table, member_amount(line, "expiring_debits", statement->scale, text));
        table_string(table, member_amount(line, "expiring_credits", statement->scale, text));
    }
    if (statement->with_metadata) {
        metadata_cell(table, line, false);
        metadata_cell(table, line, true);
    }
}

static void options_write(const struct statement *statement, struct json_writer *writer)
{
    if (statement->newest_first) {
        json_field_string(writer, "order", "newest");
    }
    if (statement->with_expiring) {
        json_field_boolean(writer, "with_expiring", true);
    }
    if (statement->with_metadata) {
        json_field_boolean(writer, "with_metadata", true);
    }
}

enum client_exit statement_run(struct console *console)
{
    const char *id = console->args.words[0];
    struct statement statement = {.effective = args_has(&console->args, "--effective"),
                                  .newest_first = args_has(&console->args, "--newest-first"),
                                  .with_expiring = args_has(&console->args, "--with-expiring"),
                                  .with_metadata = args_has(&console->args, "--with-metadata")};
    struct buffer params;
    if (!account_id_valid(text_of(id))) {
        return console_usage(console, "ACCOUNT %.80s: must be 1-64 of [A-Za-z0-9:._-]", id);
    }
    buffer_init(&params, MESSAGE_BYTES_MAX);
    struct json_writer writer = json_writer_of(&params);
    json_field_string(&writer, "id", id);
    options_write(&statement, &writer);
    enum client_exit end = point_option(console, &writer, "--from", "from");
    end = end == CLIENT_DONE ? point_option(console, &writer, "--to", "to") : end;
    end = end == CLIENT_DONE ? books_read(console) : end;
    end = end == CLIENT_DONE ? books_zone(console, &statement.zone) : end;
    /* --tz UTC undoes the ledger's zone. Without one, it has always chosen times with an offset. */
    statement.zoned = strcmp(books_zone_name(console), "UTC") != 0 ||
                      (args_has(&console->args, "--tz") && console->books.settings.zone[0] == '\0');
    if (end == CLIENT_DONE) {
        const struct list list = {.method = "account.statement",
                                  .rows = "lines",
                                  .params = {(const char *)params.data, params.size},
                                  .begin = statement_begin,
                                  .row = statement_line,
                                  .data = &statement};
        char all[HEADS_BYTES];
        (void)snprintf(all, sizeof(all), "%s%s%s", heads[statement.effective][statement.zoned],
                       statement.with_expiring ? "|>expiring debits|>expiring credits" : "",
                       statement.with_metadata ? "|metadata|original metadata" : "");
        table_init(&statement.table, all);
        table_csv(&statement.table,
                  args_has(&console->args, "--csv") && !console->json ? console->out : NULL);
        end = list_run(console, &list);
        if (end == CLIENT_DONE && !console->json) {
            balance_row(&statement, ends[!statement.newest_first], statement.last);
            table_print(&statement.table, console->out);
        }
        table_deinit(&statement.table);
    }
    buffer_deinit(&params);
    return end;
}
