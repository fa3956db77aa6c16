/*
 * refund, capture, release, raise and lower: each looks the payment up first, so that an amount in
 * another currency than it was paid in is noticed here. Who names a hold to be refunded means what
 * was captured of it. Then one request goes out, under one id: it may be sent again.
 */
#include "base/check.h"
#include "base/system/clock.h"
#include "base/text/amount.h"
#include "cli/commands/dry_run.h"
#include "cli/commands/verbs.h"
#include "cli/console/list.h"
#include "cli/console/point.h"
#include "cli/console/refund_dates.h"
#include "cli/rpc/identifier.h"
#include "ledger/model/level.h"

#include <string.h>

struct follow {
    struct uuid id;
    struct uuid original;
    bool has_money; /* else all that is left */
    struct money money;
    uint64_t hold_seconds; /* of a raise; 0: the end stays */
    bool may_be_dated;     /* the original, or one of its captures */
};

/* The field of payment.create that names the original. */
static const char *kind_of(const struct console *console)
{
    const char *verb = console->verb->name;
    return strncmp(verb, "refund", strlen("refund")) == 0     ? "refund"
           : strncmp(verb, "capture", strlen("capture")) == 0 ? "capture"
           : strcmp(verb, "release") == 0                     ? "release"
           : strcmp(verb, "lower") == 0                       ? "lower"
                                                              : "raise";
}

static bool legs_share(const struct value *legs, const char *side)
{
    bool same = true;
    for (const struct value *leg = value_first(legs); same && leg != NULL; leg = value_next(leg)) {
        same = text_equal(member_text(leg, side), member_text(value_first(legs), side));
    }
    return same;
}

/* Whether the ledger can divide one amount over the legs of the original. */
static bool is_divisible(const struct console *console, const struct value *original)
{
    const struct value *legs = member(original, "legs");
    return strcmp(kind_of(console), "raise") == 0
               ? member_boolean(original, "use_expiring")
               : legs_share(legs, "debit") || legs_share(legs, "credit");
}

/*
 * A ledger below level 5 would record a total over several sources as refused. Level 1 does not
 * count, because status still shows it for a moment after a new ledger's first record.
 */
static enum client_exit sources_check(struct console *console, const struct follow *follow)
{
    struct reply reply = {.result = NULL};
    enum call_end sent = CALL_DONE;
    struct json_writer writer = console_params(console);
    json_object_close(&writer);
    const enum client_exit end = console_send(console, "cluster.status", &sent, &reply);
    const int64_t level = reply.result != NULL ? member_integer(reply.result, "level") : 0;
    if (end != CLIENT_DONE || level <= LEVEL_OLDEST || level >= LEVEL_CARDS) {
        return end;
    }
    return console_usage(console,
                         "AMOUNT '%.80s': the payment has several sources, and one amount for them "
                         "needs feature level 5: pass `amounts` to payment.create",
                         follow->money.text);
}

/* A hold stands for its capture only while it has just one. */
static enum client_exit capture_find(struct console *console, struct uuid *original)
{
    struct captures captures;
    const enum client_exit end = payment_captures(console, original, &captures);
    if (end != CLIENT_DONE) {
        return end;
    }
    if (captures.count > 1) {
        return console_usage(
            console,
            "PAYMENT: the hold was captured in parts. Add --all-captures, or refund each capture "
            "by its own id, which `payledger payment get` shows");
    }
    *original = captures.ids[0];
    return CLIENT_DONE;
}

/*
 * The node reads an amount in the currency of the payment, whatever was meant here. Currencies are
 * known afterwards: nothing more is asked between the refund and its print.
 */
static enum client_exit original_look(struct console *console, struct follow *follow)
{
    char code[CURRENCY_CODE_BYTES_MAX + 1] = "";
    uint8_t scale = 0;
    struct reply reply;
    const enum client_exit end = payment_look(console, console->args.words[0], &reply);
    if (end != CLIENT_DONE) {
        return end;
    }
    if (!uuid_parse(member_text(reply.result, "id"), &follow->original)) {
        return console_fail(console, "the node's response has no id");
    }
    follow->may_be_dated =
        member(reply.result, "effective_at") != NULL || payment_captured(reply.result);
    const bool captured = strcmp(kind_of(console), "refund") == 0 &&
                          !args_has(&console->args, "--all-captures") &&
                          payment_captured(reply.result);
    const struct value *legs = member(reply.result, "legs");
    const uint32_t legs_count = legs == NULL ? 0 : value_count(legs);
    if (follow->has_money && legs_count > 1 && !is_divisible(console, reply.result)) {
        return console_usage(console,
                             "AMOUNT '%.80s': the payment has %u legs, each with its own amount: "
                             "pass `amounts` to payment.create",
                             follow->money.text, legs_count);
    }
    for (const struct value *leg = value_first(legs); leg != NULL; leg = value_next(leg)) {
        const struct text currency = member_text(leg, "currency");
        (void)snprintf(code, sizeof(code), "%.*s", (int)currency.size, currency.data);
        if (follow->has_money && !text_equal(currency, follow->money.currency)) {
            return console_usage(console, "AMOUNT '%.80s': the payment is in %.*s",
                                 follow->money.text, (int)currency.size, currency.data);
        }
    }
    if (follow->has_money && !legs_share(legs, "debit")) {
        const enum client_exit checked = sources_check(console, follow);
        if (checked != CLIENT_DONE) {
            return checked;
        }
    }
    if (captured) {
        const enum client_exit found = capture_find(console, &follow->original);
        if (found != CLIENT_DONE) {
            return found;
        }
    }
    return code[0] == '\0' ? CLIENT_DONE : console_scale(console, text_of(code), &scale);
}

static enum client_exit follow_read(struct console *console, struct follow *follow)
{
    const struct args *args = &console->args;
    const char *id = args_value(args, "--id", 0);
    if (id == NULL) {
        follow->id = identifier_fresh(clock_wall_ns(clock_system()));
    } else if (!uuid_parse(text_of(id), &follow->id)) {
        return console_usage(console, "--id %.80s: must be a UUID. Omit --id to generate one", id);
    }
    follow->has_money = args->words_count > 1;
    if (span_option(console, &follow->hold_seconds) != CLIENT_DONE) {
        return CLIENT_USAGE;
    }
    if (strcmp(kind_of(console), "raise") == 0 && follow->hold_seconds == 0 && !follow->has_money) {
        return console_usage(console, "give an AMOUNT to add, --for to extend the hold, or both");
    }
    const enum client_exit end =
        follow->has_money ? console_money(console, 1, &follow->money) : CLIENT_DONE;
    return end == CLIENT_DONE ? original_look(console, follow) : end;
}

static enum client_exit follow_write(struct console *console, const struct follow *follow)
{
    struct json_writer writer = console_params(console);
    json_field_uuid(&writer, "id", &follow->id);
    json_field_uuid(&writer, kind_of(console), &follow->original);
    if (follow->has_money) {
        json_field_u128(&writer, "amount", follow->money.minor);
    }
    const enum client_exit end = notes_write(console, &writer);
    if (follow->hold_seconds > 0) {
        json_field_unsigned(&writer, "hold_seconds", follow->hold_seconds);
    }
    if (args_has(&console->args, "--keep")) {
        json_field_boolean(&writer, "keep", true);
    }
    if (args_has(&console->args, "--all-captures")) {
        json_field_boolean(&writer, "all_captures", true);
    }
    if (args_has(&console->args, "--force")) {
        json_field_boolean(&writer, "force", true);
    }
    json_object_close(&writer);
    return end;
}

/* The money that moved: a line for each leg. */
static void legs_print(struct console *console, const struct value *legs)
{
    struct table table;
    table_init(&table, "from|to|>amount|currency");
    for (const struct value *leg = value_first(legs); leg != NULL; leg = value_next(leg)) {
        (void)list_leg_cells(console, &table, leg, 0);
    }
    table_print(&table, console->out);
    table_deinit(&table);
}

static const char *done_text(const char *verb, bool only_extends)
{
    return only_extends                   ? "extended"
           : strcmp(verb, "refund") == 0  ? "refunded"
           : strcmp(verb, "capture") == 0 ? "captured"
           : strcmp(verb, "raise") == 0   ? "raised"
           : strcmp(verb, "lower") == 0   ? "lowered"
                                          : "released";
}

static void date_warn(struct console *console, const struct follow *follow)
{
    const char *date = args_value(&console->args, "--effective-at", 0);
    struct refund_date refund = {.original = follow->original,
                                 .all_captures = args_has(&console->args, "--all-captures")};
    if (date != NULL ? time_parse(text_of(date), &refund.refund_ns) : follow->may_be_dated) {
        refund_dates_warn(console, &refund, 1);
    }
}

enum client_exit follow_run(struct console *console)
{
    struct follow follow = {.has_money = false};
    struct reply reply = {.result = NULL};
    enum client_exit end = follow_read(console, &follow);
    if (end == CLIENT_DONE) {
        end = follow_write(console, &follow);
    }
    if (end != CLIENT_DONE) {
        return end;
    }
    if (strcmp(kind_of(console), "refund") == 0) {
        date_warn(console, &follow);
    }
    if (args_has(&console->args, "--dry-run")) {
        return dry_run_payment(console);
    }
    console_id(console, &follow.id);
    end = console_call(console, "payment.create", &reply);
    if (end == CLIENT_REFUSED && !console->json && text_equal(reply.code, TEXT("hold_ended"))) {
        hold_end_print(console, &follow.original, console->errors);
    }
    if (end != CLIENT_DONE || console_json(console, &reply)) {
        return end == CLIENT_DONE ? payment_end(console, reply.result) : end;
    }
    const struct text time = member_text(reply.result, "time");
    const bool only_extends = follow.hold_seconds > 0 && !follow.has_money;
    const bool before =
        member_boolean(reply.result, "replayed") && !caller_doubtful(console->caller);
    (void)fprintf(console->out, "%s%s (seq %lld, %.*s)\n",
                  payment_pending(reply.result) ? "pending"
                                                : done_text(kind_of(console), only_extends),
                  before ? " before" : "", (long long)member_integer(reply.result, "seq"),
                  (int)time.size, time.data);
    if (text_equal(member_text(reply.result, "status"), TEXT("raised"))) {
        const struct text ends = member_time(reply.result, "ends_at");
        (void)fprintf(console->out, "the hold expires at %.*s UTC\n", (int)ends.size, ends.data);
    }
    if (!only_extends) {
        legs_print(console, member(reply.result, "legs"));
    }
    expiring_print(console, reply.result);
    return payment_end(console, reply.result);
}
