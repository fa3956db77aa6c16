/* totals --prefix --at: account.sum for every currency, all at one seq. */
#include "base/text/amount.h"
#include "cli/commands/verbs.h"
#include "cli/console/point.h"
#include "cli/console/table.h"
#include "ledger/api/sum.h"

/* Follows the cursor to the end. `seq` is that of the first currency; negative before it. */
static enum client_exit sum_ask(struct console *console, const char *currency, int64_t seq,
                                struct reply *reply)
{
    const char *prefix = args_value(&console->args, "--prefix", 0);
    const bool effective = args_has(&console->args, "--effective");
    char cursor[2 * SUM_BYTES_MAX + 1] = "";
    enum client_exit end = CLIENT_DONE;
    do {
        struct json_writer writer = console_params(console);
        json_field_string(&writer, "currency", currency);
        if (prefix != NULL) {
            json_field_string(&writer, "prefix", prefix);
        }
        if (cursor[0] != '\0') {
            json_field_string(&writer, "cursor", cursor);
        }
        if (seq >= 0) {
            json_field_signed(&writer, "at", seq);
            json_field_signed(&writer, "min_seq", seq);
            end = effective ? point_effective(console, &writer, "--at", true) : end;
        } else {
            end = point_option(console, &writer, "--at", "at");
            end = end == CLIENT_DONE ? console_read_mode(console, &writer) : end;
        }
        json_object_close(&writer);
        end = end == CLIENT_DONE ? console_call(console, "account.sum", reply) : end;
        const struct text next = member_text(end == CLIENT_DONE ? reply->result : NULL, "cursor");
        (void)snprintf(cursor, sizeof(cursor), "%.*s", (int)next.size, next.data);
    } while (cursor[0] != '\0');
    return end;
}

/* Returns the number of accounts. */
static int64_t side_add(struct table *table, const struct value *sum, bool debit_normal)
{
    const struct value *side = member(sum, debit_normal ? "debit_normal" : "credit_normal");
    const uint8_t scale = (uint8_t)member_integer(sum, "scale");
    char text[AMOUNT_TEXT_BYTES];
    const int64_t accounts = member_integer(side, "accounts");
    if (accounts == 0) {
        return 0;
    }
    table_cell(table, member_text(sum, "currency"));
    table_string(table, debit_normal ? "debit" : "credit");
    table_integer(table, accounts);
    table_string(table, member_amount(side, "posted", scale, text));
    if (member(side, "held") != NULL) {
        table_string(table, member_amount(side, "held", scale, text));
    }
    return accounts;
}

enum client_exit sums_run(struct console *console)
{
    if (args_has(&console->args, "--limit")) {
        return console_usage(console, "--limit cannot be combined with --prefix or --at");
    }
    struct table table;
    struct buffer json;
    int64_t seq = -1;
    int64_t accounts = 0;
    bool provisional = false; /* only the first currency is asked for at the given point */
    table_init(&table, args_has(&console->args, "--effective")
                           ? "currency|normal|>accounts|>posted"
                           : "currency|normal|>accounts|>posted|>held");
    buffer_init(&json, CLIENT_TABLE_BYTES_MAX);
    struct json_writer writer = json_writer_of(&json);
    json_array_open(&writer);
    enum client_exit end = console_currencies(console);
    struct currency_scale currency;
    for (size_t at = 0; end == CLIENT_DONE && at < console->currencies.size;
         at += sizeof(currency)) {
        struct reply reply;
        memcpy(&currency, console->currencies.data + at, sizeof(currency));
        end = sum_ask(console, currency.code, seq, &reply);
        if (end == CLIENT_DONE) {
            seq = member_integer(reply.result, "seq");
            provisional = provisional || member_boolean(reply.result, "provisional");
            json_raw(&writer, value_source(reply.result));
            accounts += side_add(&table, reply.result, false);
            accounts += side_add(&table, reply.result, true);
        }
    }
    json_array_close(&writer);
    if (end == CLIENT_DONE && console->json) {
        (void)fprintf(console->out, "{\"sums\":%.*s%s}\n", (int)json.size, (const char *)json.data,
                      provisional ? ",\"provisional\":true" : "");
    } else if (end == CLIENT_DONE) {
        table_print(&table, console->out);
        (void)fprintf(console->out, "at seq %lld\n", (long long)(seq < 0 ? 0 : seq));
    }
    if (end == CLIENT_DONE && accounts == 0 && args_has(&console->args, "--prefix")) {
        (void)fprintf(console->errors, "note: no account that you can read starts with %s%s\n",
                      args_value(&console->args, "--prefix", 0),
                      args_has(&console->args, "--at") ? " at that point" : "");
    }
    buffer_deinit(&json);
    table_deinit(&table);
    return end;
}
