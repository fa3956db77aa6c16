/* history, totals: what only reads. */
#include "base/check.h"
#include "base/text/amount.h"
#include "cli/commands/verbs.h"
#include "cli/console/list.h"
#include "cli/console/point.h"
#include "cli/console/table.h"
#include "ledger/model/types.h"

#include <string.h>

/* ---- history ------------------------------------------------------------------------------ */

struct history {
    const char *account;
    uint8_t scale;
    bool debit_normal;
    struct table table;
};

static enum client_exit history_account(struct console *console, struct history *history)
{
    struct json_writer writer = console_params(console);
    json_field_string(&writer, "id", history->account);
    enum client_exit end = console_read_mode(console, &writer);
    json_object_close(&writer);
    struct reply reply;
    if (end == CLIENT_DONE) {
        end = console_call(console, "account.get", &reply);
    }
    if (end == CLIENT_DONE) {
        history->scale = (uint8_t)member_integer(reply.result, "scale");
        history->debit_normal = text_equal(member_text(reply.result, "normal"), TEXT("debit"));
    }
    return end;
}

enum { KIND_BYTES_MAX = 32, CHANGE_BYTES = KIND_BYTES_MAX + 2 * AMOUNT_TEXT_BYTES + 16 };

/* What precedes the amount. NULL for a kind of a newer release, which may not move money. */
static const char *change_sign(const struct value *payment, bool grows)
{
    static const struct {
        const char *kind, *word;
    } known[] = {{"", NULL},        {"capture", NULL},  {"refund", NULL},      {"expiry", NULL},
                 {"hold", "held "}, {"raise", "held "}, {"release", "freed "}, {"lower", "freed "}};
    for (size_t i = 0; i < ARRAY_COUNT(known); i++) {
        if (text_equal(member_text(payment, "kind"), text_of(known[i].kind))) {
            return known[i].word != NULL              ? known[i].word
                   : payment_pending(payment)         ? "held "
                   : member(payment, "error") != NULL ? "freed " /* after it has waited */
                   : grows                            ? "+"
                                                      : "-";
        }
    }
    return NULL;
}

/* The last leg of a payment with credit is the main account's, and shows the sum of all legs. */
static void change_cell(struct history *history, const struct value *payment,
                        const struct value *leg, bool is_debit)
{
    const struct text kind = member_text(payment, "kind");
    const struct value *first = value_first(member(payment, "legs"));
    const bool is_main =
        member(payment, "expiring") != NULL && value_next(leg) == NULL &&
        !text_equal(member_text(first, is_debit ? "debit" : "credit"), text_of(history->account));
    i128 own = 0;
    i128 others = 0;
    for (const struct value *one = first; one != NULL; one = value_next(one)) {
        i128 minor = 0;
        (void)i128_parse(member_text(one, "amount"), &minor);
        *(one == leg ? &own : &others) += minor;
    }
    char amount[AMOUNT_TEXT_BYTES];
    char credit[AMOUNT_TEXT_BYTES];
    char change[CHANGE_BYTES];
    const char *sign = change_sign(payment, is_debit == history->debit_normal);
    amount_format(is_main ? own + others : own, history->scale, amount);
    amount_format(others, history->scale, credit);
    if (sign == NULL) {
        (void)snprintf(change, sizeof(change), "%.*s %s",
                       kind.size < KIND_BYTES_MAX ? (int)kind.size : KIND_BYTES_MAX, kind.data,
                       amount);
    } else if (text_equal(kind, TEXT("raise")) && own + others == 0) {
        (void)snprintf(change, sizeof(change), "extended");
    } else if (is_main && text_equal(kind, TEXT("expiry"))) {
        (void)snprintf(change, sizeof(change), "%s credit expired", credit);
    } else if (is_main && others != 0) {
        (void)snprintf(change, sizeof(change), "%s%s (%s credit)", sign, amount, credit);
    } else {
        (void)snprintf(change, sizeof(change), "%s%s", sign, amount);
    }
    table_string(&history->table, change);
}

/* One side of a leg, as the account sees it: what it gained or lost, and what it had then. */
static void history_side(struct history *history, const struct value *payment,
                         const struct value *leg, bool is_debit)
{
    char text[AMOUNT_TEXT_BYTES];
    table_cell(&history->table, member_time(payment, "time"));
    change_cell(history, payment, leg, is_debit);
    table_string(&history->table, member_amount(leg, is_debit ? "debit_balance" : "credit_balance",
                                                history->scale, text));
    table_cell(&history->table, member_text(leg, is_debit ? "credit" : "debit"));
    table_integer(&history->table, member_integer(leg, is_debit ? "debit_entry" : "credit_entry"));
    table_integer(&history->table, member_integer(payment, "seq"));
    table_cell(&history->table, member_text(payment, "id"));
    table_cell(&history->table, member_text(payment, "reference"));
    table_cell(&history->table, member_text(payment, "original"));
    table_cell(&history->table, member_text(payment, "original_reference"));
}

/* Newest first: of a payment's legs the last comes first, and of a leg its credit. */
static void history_payment(void *data, const struct value *payment)
{
    struct history *history = data;
    const struct value *legs[LEGS_MAX];
    uint32_t count = 0;
    for (const struct value *leg = value_first(member(payment, "legs"));
         leg != NULL && count < LEGS_MAX; leg = value_next(leg)) {
        legs[count] = leg;
        count += 1;
    }
    const struct text account = text_of(history->account);
    for (uint32_t i = count; i > 0; i--) {
        const struct value *leg = legs[i - 1];
        if (text_equal(member_text(leg, "credit"), account)) {
            history_side(history, payment, leg, false);
        }
        if (text_equal(member_text(leg, "debit"), account)) {
            history_side(history, payment, leg, true);
        }
    }
}

enum client_exit history_run(struct console *console)
{
    struct history history = {.account = console->args.words[0]};
    if (!account_id_valid(text_of(history.account))) {
        return console_usage(console, "ACCOUNT %.80s: must be 1-64 of [A-Za-z0-9:._-]",
                             history.account);
    }
    enum client_exit end = history_account(console, &history);
    if (end != CLIENT_DONE) {
        return end;
    }
    struct buffer params;
    buffer_init(&params, MESSAGE_BYTES_MAX);
    struct json_writer writer = json_writer_of(&params);
    json_field_string(&writer, "account", history.account);
    end = point_option(console, &writer, "--from", "from");
    if (end == CLIENT_DONE) {
        end = point_option(console, &writer, "--to", "to");
    }
    const struct list list = {.method = "payment.list",
                              .rows = "payments",
                              .params = {(const char *)params.data, params.size},
                              .row = history_payment,
                              .data = &history};
    if (end == CLIENT_DONE) {
        table_init(&history.table, "time (UTC)|>change|>balance|with|>entry|>seq|id|reference"
                                   "|original|original reference");
        end = list_print(console, &list, &history.table);
    }
    buffer_deinit(&params);
    return end;
}

/* ---- totals ------------------------------------------------------------------------------- */

struct totals {
    struct table table;
    bool balanced;
};

static void totals_row(void *data, const struct value *row)
{
    static const char *const names[] = {"debits_posted", "credits_posted", "debits_held",
                                        "credits_held"};
    struct totals *totals = data;
    char text[AMOUNT_TEXT_BYTES];
    const uint8_t scale = (uint8_t)member_integer(row, "scale");
    table_cell(&totals->table, member_text(row, "currency"));
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        table_string(&totals->table, member_amount(row, names[i], scale, text));
    }
    table_integer(&totals->table, member_integer(row, "accounts"));
    const bool same = text_equal(member_text(row, names[0]), member_text(row, names[1])) &&
                      text_equal(member_text(row, names[2]), member_text(row, names[3]));
    table_string(&totals->table, same ? "yes" : "NO");
    totals->balanced = totals->balanced && same;
}

enum client_exit totals_run(struct console *console)
{
    if (args_has(&console->args, "--prefix") || args_has(&console->args, "--at") ||
        args_has(&console->args, "--effective") || args_has(&console->args, "--known-at")) {
        return sums_run(console);
    }
    struct totals totals = {.balanced = true};
    int64_t seq = 0;
    const struct list list = {.method = "ledger.totals",
                              .rows = "totals",
                              .row = totals_row,
                              .data = &totals,
                              .seq = &seq};
    table_init(&totals.table,
               "currency|>debits|>credits|>debits held|>credits held|>accounts|balanced");
    const enum client_exit end = list_print(console, &list, &totals.table);
    if (end == CLIENT_DONE && !console->json) {
        (void)fprintf(console->out, "at seq %lld\n", (long long)seq);
    }
    if (!totals.balanced) {
        (void)fprintf(console->errors, "the totals do not balance\n");
    }
    return end == CLIENT_DONE && !totals.balanced ? CLIENT_REFUSED : end;
}
