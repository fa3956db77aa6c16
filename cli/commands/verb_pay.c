/* pay FROM TO "19.99 EUR"; reserve, the same with an end */
#include "base/check.h"
#include "base/system/clock.h"
#include "base/text/amount.h"
#include "cli/commands/dry_run.h"
#include "cli/commands/pay_legs.h"
#include "cli/commands/verbs.h"
#include "cli/console/point.h"
#include "cli/console/table.h"
#include "cli/rpc/identifier.h"
#include "ledger/model/reference.h"

#include <string.h>

enum { HOLD_SECONDS_DEFAULT = 7 * 86400 };

struct pay {
    struct uuid id;
    const char *from;
    const char *to;
    struct money money;
    uint64_t hold_seconds;  /* 0: it is paid at once */
    struct command command; /* all of the above, with the legs and conditions of the options */
};

static enum client_exit pay_read(struct console *console, struct pay *pay)
{
    const struct args *args = &console->args;
    pay->hold_seconds = strcmp(console->verb->name, "pay") != 0 ? HOLD_SECONDS_DEFAULT : 0;
    if (span_option(console, &pay->hold_seconds) != CLIENT_DONE) {
        return CLIENT_USAGE;
    }
    const char *id = args_value(args, "--id", 0);
    pay->from = args->words[0];
    pay->to = args->words[1];
    if (!account_id_valid(text_of(pay->from))) {
        return console_usage(console, "FROM %.80s: must be 1-64 of [A-Za-z0-9:._-]", pay->from);
    }
    if (!account_id_valid(text_of(pay->to))) {
        return console_usage(console, "TO %.80s: must be 1-64 of [A-Za-z0-9:._-]", pay->to);
    }
    if (id == NULL) {
        pay->id = identifier_fresh(clock_wall_ns(clock_system()));
    } else if (!uuid_parse(text_of(id), &pay->id)) {
        return console_usage(console,
                             "--id %.80s: must be a UUID. Omit --id to generate one; your own "
                             "order number goes in --reference",
                             id);
    }
    return console_money(console, 2, &pay->money);
}

/* The metadata goes out as it is: it must be an object that a node accepts. */
static bool metadata_valid(const char *metadata)
{
    struct json_scan scan;
    json_scan_init(&scan, METADATA_BYTES_MAX, METADATA_BYTES_MAX);
    const char *at = metadata + strspn(metadata, " \t\r\n");
    bool valid = *at == '{' && json_check(&scan, text_of(metadata)) == CODE_OK;
    json_scan_deinit(&scan);
    return valid;
}

enum client_exit notes_write(struct console *console, struct json_writer *writer)
{
    const struct args *args = &console->args;
    const char *reference = args_value(args, "--reference", 0);
    const char *metadata = args_value(args, "--metadata", 0);
    if (metadata != NULL && !metadata_valid(metadata)) {
        return console_usage(console, "--metadata %.80s: must be a JSON object of at most %d bytes",
                             metadata, METADATA_BYTES_MAX);
    }
    if (reference != NULL && !json_utf8_valid(text_of(reference))) {
        return console_usage(console, "--reference: must be UTF-8");
    }
    if (reference != NULL) {
        char form[3 * NORMAL_FORM_BYTES_MAX];
        json_field_text(writer, "reference", reference_to_send(text_of(reference), form));
    }
    if (metadata != NULL) {
        json_key(writer, "metadata");
        json_raw(writer, text_of(metadata));
    }
    if (args_has(args, "--effective-at")) { /* date_options_prepare has made it a time in UTC */
        json_field_string(writer, "effective_at", args_value(args, "--effective-at", 0));
    }
    return CLIENT_DONE;
}

static enum client_exit pay_shape(struct console *console, struct pay *pay)
{
    static const struct {
        const char *option, *excludes;
    } conflicts[] = {{"--use-expiring", "--up-to"}, {"--use-expiring", "--total"},
                     {"--use-expiring", "--split"}, {"--use-expiring", "--leg"},
                     {"--force", "--up-to"},        {"--force", "--total"}};
    for (size_t i = 0; i < ARRAY_COUNT(conflicts); i++) {
        if (args_has(&console->args, conflicts[i].option) &&
            args_has(&console->args, conflicts[i].excludes)) {
            return console_usage(console, "%s cannot be combined with %s", conflicts[i].option,
                                 conflicts[i].excludes);
        }
    }
    pay->command.kind = COMMAND_PAYMENT;
    pay->command.payment = (struct payment){.id = pay->id,
                                            .short_form = true,
                                            .kind = pay->hold_seconds > 0 ? KIND_HOLD : KIND_PLAIN,
                                            .hold_seconds = pay->hold_seconds,
                                            .legs_count = 1,
                                            .legs = {{.debit.text = text_of(pay->from),
                                                      .credit.text = text_of(pay->to),
                                                      .currency.text = pay->money.currency,
                                                      .amount = pay->money.minor}}};
    return pay_legs_read(console, &pay->command.payment);
}

static enum client_exit pay_write(struct console *console, const struct pay *pay)
{
    const struct args *args = &console->args;
    struct json_writer writer = console_params(console);
    pay_legs_write(&writer, &pay->command);
    const enum client_exit end = notes_write(console, &writer);
    if (end != CLIENT_DONE) {
        return end;
    }
    if (args_has(args, "--valid-until")) {
        json_field_string(&writer, "valid_until", args_value(args, "--valid-until", 0));
    }
    if (args_has(args, "--force")) {
        json_field_boolean(&writer, "force", true);
    }
    if (args_has(args, "--use-expiring")) {
        json_field_boolean(&writer, "use_expiring", true);
    }
    json_object_close(&writer);
    return CLIENT_DONE;
}

/* decided: the first leg of the result, if it has legs. */
static void further_legs_print(struct console *console, const struct payment *payment,
                               const struct value *decided)
{
    for (uint32_t i = 1; i < payment->legs_count; i++) {
        const struct leg *leg = &payment->legs[i];
        char amount[AMOUNT_TEXT_BYTES];
        uint8_t scale = 0;
        (void)console_scale(console, leg->currency.text, &scale);
        amount_format((i128)leg->amount, scale, amount);
        decided = decided != NULL ? value_next(decided) : NULL;
        if (decided != NULL) {
            (void)member_amount(decided, "amount", scale, amount);
        }
        (void)fprintf(console->out, "and %.*s to %.*s, %s %.*s\n", (int)leg->debit.text.size,
                      leg->debit.text.data, (int)leg->credit.text.size, leg->credit.text.data,
                      amount, (int)leg->currency.text.size, leg->currency.text.data);
    }
}

/* Prints the accounts that the ledger chose for a payment with --use-expiring. */
static void sources_print(struct console *console, const struct pay *pay, const struct value *legs)
{
    for (const struct value *leg = value_first(legs); leg != NULL; leg = value_next(leg)) {
        char amount[AMOUNT_TEXT_BYTES];
        const struct text debit = member_text(leg, "debit");
        if (!text_equal(member_text(leg, "amount"), TEXT("0"))) {
            (void)fprintf(console->out, "from %.*s, %s %.*s\n", (int)debit.size, debit.data,
                          member_amount(leg, "amount", pay->money.scale, amount),
                          (int)pay->money.currency.size, pay->money.currency.data);
        }
    }
}

static void pay_print(struct console *console, const struct pay *pay, const struct value *result)
{
    const struct text time = member_text(result, "time");
    /* Not where this very call had to be sent again. */
    const bool before = member_boolean(result, "replayed") && !caller_doubtful(console->caller);
    char amount[AMOUNT_TEXT_BYTES];
    const struct payment *payment = &pay->command.payment;
    const struct value *decided = member(result, "legs");
    amount_format((i128)payment->legs[0].amount, pay->money.scale, amount);
    const bool uses_expiring = args_has(&console->args, "--use-expiring");
    if (decided != NULL && !uses_expiring) {
        (void)member_amount(value_first(decided), "amount", pay->money.scale, amount);
    }
    const struct text status = member_text(result, "status");
    (void)fprintf(console->out, "%.*s%s: %s to %s, %s %.*s (seq %lld, %.*s)\n", (int)status.size,
                  status.data, before ? " before" : "", pay->from, pay->to, amount,
                  (int)pay->money.currency.size, pay->money.currency.data,
                  (long long)member_integer(result, "seq"), (int)time.size, time.data);
    further_legs_print(console, payment, value_first(decided));
    sources_print(console, pay, uses_expiring ? decided : NULL);
    if (text_equal(status, TEXT("held"))) {
        const struct text ends = member_time(result, "ends_at");
        (void)fprintf(console->out, "the hold expires at %.*s UTC\n", (int)ends.size, ends.data);
    }
    struct table table;
    table_init(&table, "account|>posted|>available|currency");
    const struct value *rows = member(result, "balances");
    for (const struct value *row = value_first(rows); row != NULL; row = value_next(row)) {
        char text[AMOUNT_TEXT_BYTES];
        const struct value *available = member(row, "available");
        const bool unlimited = available != NULL && value_kind(available) == VALUE_NULL;
        const struct text currency = pay_legs_currency(payment, member_text(row, "account"));
        uint8_t scale = 0;
        (void)console_scale(console, currency, &scale);
        table_cell(&table, member_text(row, "account"));
        table_string(&table, member_amount(row, "posted", scale, text));
        table_string(&table,
                     unlimited ? "unlimited" : member_amount(row, "available", scale, text));
        table_cell(&table, currency);
    }
    if (rows != NULL && value_count(rows) > 0) { /* an agent sees none */
        table_print(&table, console->out);
    }
    table_deinit(&table);
    expiring_print(console, result);
}

enum client_exit pay_run(struct console *console)
{
    struct pay pay = {.from = NULL};
    enum client_exit end = pay_read(console, &pay);
    if (end == CLIENT_DONE) {
        end = pay_shape(console, &pay);
    }
    if (end == CLIENT_DONE) {
        end = pay_write(console, &pay);
    }
    if (end != CLIENT_DONE) {
        return end;
    }
    if (args_has(&console->args, "--dry-run")) {
        return dry_run_payment(console);
    }
    console_id(console, &pay.id);
    struct reply reply;
    end = console_call(console, "payment.create", &reply);
    if (end == CLIENT_DONE && !console_json(console, &reply)) {
        pay_print(console, &pay, reply.result);
    }
    return end == CLIENT_DONE ? payment_end(console, reply.result) : end;
}
