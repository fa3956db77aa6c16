/* currency list, account get|list|freeze ...; other changes are in verb_command.c */
#include "base/check.h"
#include "base/text/amount.h"
#include "cli/commands/verbs.h"
#include "cli/console/list.h"
#include "cli/console/point.h"
#include "cli/console/table.h"
#include "ledger/model/types.h"

#include <string.h>

static bool account_check(struct console *console, const char *id, enum client_exit *end)
{
    if (account_id_valid(text_of(id))) {
        return true;
    }
    *end = console_usage(console, "account %.80s: must be 1-64 of [A-Za-z0-9:._-]", id);
    return false;
}

static void currency_row(void *data, const struct value *row)
{
    struct table *table = data;
    char number[32];
    table_cell(table, member_text(row, "code"));
    table_integer(table, member_integer(row, "scale"));
    (void)snprintf(number, sizeof(number), "%lld", (long long)member_integer(row, "accounts"));
    table_string(table, member(row, "accounts") != NULL ? number : "");
}

enum client_exit currency_list_run(struct console *console)
{
    struct table table;
    const struct list list = {
        .method = "currency.list", .rows = "currencies", .row = currency_row, .data = &table};
    table_init(&table, "currency|>decimals|>accounts");
    return list_print(console, &list, &table);
}

static void account_row(void *data, const struct value *account)
{
    struct table *table = data;
    char text[AMOUNT_TEXT_BYTES];
    const uint8_t scale = (uint8_t)member_integer(account, "scale");
    const struct value *available = member(account, "available");
    const bool unlimited = available != NULL && value_kind(available) == VALUE_NULL;
    table_cell(table, member_text(account, "id"));
    table_string(table, member_amount(account, "posted", scale, text));
    if (member(account, "entries") == NULL) { /* by effective time */
        table_cell(table, member_text(account, "currency"));
        table_cell(table, member_text(account, "normal"));
        return;
    }
    table_string(table, member_amount(account, "held", scale, text));
    table_string(table, unlimited ? "unlimited" : member_amount(account, "available", scale, text));
    table_cell(table, member_text(account, "currency"));
    table_cell(table, member_text(account, "normal"));
    table_cell(table, member_text(account, "state"));
    table_integer(table, member_integer(account, "entries"));
}

static const char *account_heads(const struct console *console)
{
    return args_has(&console->args, "--effective")
               ? "account|>posted|currency|normal"
               : "account|>posted|>held|>available|currency|normal|state|>entries";
}

/* A row of `account list --main`. */
static void expiring_row(void *data, const struct value *account)
{
    account_row(data, account);
    table_cell(data, member_time(account, "expires_at"));
    table_cell(data, member_text(account, "pays"));
    table_cell(data, member_text(account, "expires_to"));
}

/* Prints the terms of an expiring account, or the credit of a main account. */
static void credit_print(struct console *console, const struct value *account)
{
    struct table table;
    char amount[AMOUNT_TEXT_BYTES];
    if (member(account, "main") != NULL) {
        table_init(&table, "main account|expires (UTC)|pays|expires to");
        table_cell(&table, member_text(account, "main"));
        table_cell(&table, member_time(account, "expires_at"));
        table_cell(&table, member_text(account, "pays"));
        table_cell(&table, member_text(account, "expires_to"));
    } else if (member(account, "expiring") != NULL) {
        const uint8_t scale = (uint8_t)member_integer(account, "scale");
        table_init(&table, ">expiring credit|next expiry (UTC)");
        table_string(&table, member_amount(account, "expiring", scale, amount));
        table_cell(&table, member_time(account, "next_expiry"));
    } else {
        return;
    }
    table_print(&table, console->out);
    table_deinit(&table);
}

void account_print(struct console *console, const struct value *account)
{
    struct table table;
    table_init(&table, account_heads(console));
    account_row(&table, account);
    table_print(&table, console->out);
    table_deinit(&table);
    const struct text tier = member_text(account, "tier");
    if (tier.size > 0) {
        (void)fprintf(console->out, "tier %.*s\n", (int)tier.size, tier.data);
    }
    credit_print(console, account);
    const bool erased = member_boolean(account, "metadata_erased");
    if (erased || member(account, "metadata") != NULL) {
        table_init(&table, "metadata");
        table_cell(&table, erased ? TEXT("(erased)") : value_source(member(account, "metadata")));
        table_print(&table, console->out);
        table_deinit(&table);
    }
}

enum client_exit account_get_run(struct console *console)
{
    enum client_exit end = CLIENT_DONE;
    if (!account_check(console, console->args.words[0], &end)) {
        return end;
    }
    struct json_writer writer = console_params(console);
    json_field_string(&writer, "id", console->args.words[0]);
    end = point_option(console, &writer, "--at", "at");
    if (end == CLIENT_DONE) {
        end = console_read_mode(console, &writer);
    }
    json_object_close(&writer);
    struct reply reply;
    if (end == CLIENT_DONE) {
        end = console_call(console, "account.get", &reply);
    }
    if (end != CLIENT_DONE || console_json(console, &reply)) {
        return end;
    }
    account_print(console, reply.result);
    return CLIENT_DONE;
}

enum client_exit account_list_run(struct console *console)
{
    const char *prefix = args_value(&console->args, "--prefix", 0);
    const char *main_id = args_value(&console->args, "--main", 0);
    if (main_id != NULL && prefix != NULL) {
        return console_usage(console, "--main cannot be combined with --prefix");
    }
    char heads[128];
    (void)snprintf(heads, sizeof(heads), "%s%s", account_heads(console),
                   main_id != NULL ? "|expires (UTC)|pays|expires to" : "");
    struct table table;
    struct buffer params;
    buffer_init(&params, MESSAGE_BYTES_MAX);
    struct json_writer writer = json_writer_of(&params);
    if (prefix != NULL) {
        json_field_string(&writer, "prefix", prefix);
    }
    if (main_id != NULL) {
        json_field_string(&writer, "main", main_id);
    }
    enum client_exit end = point_option(console, &writer, "--at", "at");
    const struct list list = {.method = "account.list",
                              .rows = "accounts",
                              .params = {(const char *)params.data, params.size},
                              .row = main_id != NULL ? expiring_row : account_row,
                              .data = &table};
    table_init(&table, heads);
    if (end == CLIENT_DONE) {
        table_csv(&table,
                  args_has(&console->args, "--csv") && !console->json ? console->out : NULL);
        end = list_run(console, &list);
    }
    if (end == CLIENT_DONE && !console->json) {
        table_print(&table, console->out);
    }
    if (end == CLIENT_DONE && !console->json && prefix != NULL &&
        table.cells_count == table.columns) {
        (void)console_fail(console, "there is no account that starts with '%s'", prefix);
    }
    table_deinit(&table);
    buffer_deinit(&params);
    return end;
}

/* ---- changes ------------------------------------------------------------------------------ */

enum client_exit account_find(struct console *console, const char *id, struct account_found *found)
{
    enum client_exit end = CLIENT_DONE;
    if (!account_check(console, id, &end)) {
        return end;
    }
    console_param(console, "id", text_of(id));
    struct reply reply;
    end = console_call(console, "account.get", &reply);
    if (end != CLIENT_DONE) {
        return end;
    }
    const struct text currency = member_text(reply.result, "currency");
    const struct text state = member_text(reply.result, "state");
    (void)snprintf(found->currency, sizeof(found->currency), "%.*s", (int)currency.size,
                   currency.data);
    (void)snprintf(found->state, sizeof(found->state), "%.*s", (int)state.size, state.data);
    found->scale = (uint8_t)member_integer(reply.result, "scale");
    const int64_t changed_seq = member_integer(reply.result, "changed_seq");
    const int64_t metadata_seq = member_integer(reply.result, "metadata_seq");
    found->changed_seq = changed_seq > metadata_seq ? changed_seq : metadata_seq;
    return CLIENT_DONE;
}

void done_print(struct console *console, const struct value *result)
{
    (void)fprintf(console->out, "%s (seq %lld)\n",
                  member_boolean(result, "replayed") ? "it was so already" : "done",
                  (long long)member_integer(result, "seq"));
}

void account_not_empty_note(struct console *console, const struct reply *reply,
                            const struct account_found *found)
{
    char posted[AMOUNT_TEXT_BYTES];
    char held[AMOUNT_TEXT_BYTES];
    if (console->json || !text_equal(reply->code, TEXT("account_not_empty")) ||
        member(reply->data, "held") == NULL) {
        return;
    }
    (void)fprintf(console->errors, "the balance is %s %s",
                  member_amount(reply->data, "posted", found->scale, posted), found->currency);
    if (!text_equal(member_text(reply->data, "held"), TEXT("0"))) {
        (void)fprintf(console->errors,
                      ", and %s %s are held for this account, in payments to or from it: see "
                      "payledger holds --account %s, and payledger waiting",
                      member_amount(reply->data, "held", found->scale, held), found->currency,
                      console->args.words[0]);
    }
    (void)fputc('\n', console->errors);
}

/* Each undoes only what it says: `unfreeze` does not open a closed account. */
static const struct {
    const char *verb;
    const char *state;
    const char *never_from;
} changes[] = {{"account freeze", "frozen", "closed"},
               {"account unfreeze", "open", "closed"},
               {"account close", "closed", ""},
               {"account reopen", "open", "frozen"}};

enum client_exit account_state_run(struct console *console)
{
    const char *id = console->args.words[0];
    size_t change = 0;
    while (strcmp(changes[change].verb, console->verb->name) != 0) {
        change++;
        assert(change < ARRAY_COUNT(changes));
    }
    struct account_found found;
    enum client_exit end = account_find(console, id, &found);
    if (end != CLIENT_DONE) {
        return end;
    }
    if (strcmp(found.state, changes[change].never_from) == 0) {
        (void)fprintf(console->errors, "payledger %s: %s is %s\n", console->verb->name, id,
                      found.state);
        return CLIENT_REFUSED;
    }
    struct json_writer writer = console_params(console);
    json_field_string(&writer, "id", id);
    json_field_string(&writer, "state", changes[change].state);
    json_field_signed(&writer, "if_seq", found.changed_seq);
    json_object_close(&writer);
    struct reply reply;
    end = console_call(console, "account.update", &reply);
    if (end == CLIENT_REFUSED) {
        account_not_empty_note(console, &reply, &found);
    }
    if (end == CLIENT_DONE && !console_json(console, &reply)) {
        done_print(console, reply.result);
        account_print(console, reply.result);
    }
    return end;
}
