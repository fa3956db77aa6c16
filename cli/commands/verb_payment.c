/* payment get, payment list, holds, waiting: payments, what became of them, and what is held. */
#include "base/text/amount.h"
#include "cli/commands/verbs.h"
#include "cli/console/books.h"
#include "cli/console/escape.h"
#include "cli/console/list.h"
#include "cli/console/table.h"
#include "ledger/model/reference.h"

enum { LEG_CELLS = 4 }; /* that leg_cells adds */

struct shown {
    struct console *console;
    struct table table;
    bool waiting; /* the list is of payments that wait for approval */
};

/* What `payment get` needs of its payment after the next call has replaced the response. */
struct order {
    struct uuid id;
    struct captures captures;
    int64_t seq;
    char payer[ACCOUNT_ID_BYTES_MAX + 1]; /* of the first leg; empty if the payment was refused */
};

static i128 minor_of(const struct value *leg, const char *name)
{
    i128 minor = 0;
    return i128_parse(member_text(leg, name), &minor) ? minor : 0;
}

/* The amount of a hold includes its raises. */
static uint8_t leg_cells(struct shown *shown, const struct value *leg, i128 less)
{
    return list_leg_cells(shown->console, &shown->table, leg, minor_of(leg, "raised") - less);
}

static enum client_exit look(struct console *console, const char *field, struct text value,
                             enum call_end *end, struct reply *reply)
{
    struct json_writer writer = console_params(console);
    json_field_text(&writer, field, value);
    const enum client_exit read = console_read_mode(console, &writer);
    json_object_close(&writer);
    return read == CLIENT_DONE ? console_send(console, "payment.get", end, reply) : read;
}

enum client_exit payment_look(struct console *console, const char *name, struct reply *reply)
{
    char form[3 * NORMAL_FORM_BYTES_MAX];
    struct uuid id;
    enum call_end end = CALL_REFUSED;
    enum client_exit looked = CLIENT_DONE;
    const struct text word = text_of(name);
    if (!json_utf8_valid(word)) {
        return console_usage(console, "PAYMENT: must be UTF-8");
    }
    const bool is_id = uuid_parse(word, &id);
    if (is_id) {
        looked = look(console, "id", word, &end, reply);
    }
    /* There are references that look like ids. */
    if (looked == CLIENT_DONE && end == CALL_REFUSED &&
        (!is_id || text_equal(reply->code, TEXT("not_found")))) {
        looked = look(console, "reference", reference_to_send(word, form), &end, reply);
    }
    return looked == CLIENT_DONE ? console_end(console, end, reply) : looked;
}

bool payment_captured(const struct value *payment)
{
    bool captured = false;
    for (const struct value *leg = value_first(member(payment, "legs")); leg != NULL;
         leg = value_next(leg)) {
        captured = captured || member(leg, "captured") != NULL;
    }
    return captured || text_equal(member_text(payment, "status"), TEXT("captured"));
}

static void capture_take(void *data, const struct value *row)
{
    struct captures *captures = data;
    if (captures->count < CAPTURES_SHOWN_MAX &&
        text_equal(member_text(row, "kind"), TEXT("capture")) &&
        uuid_parse(member_text(row, "id"), &captures->ids[captures->count])) {
        captures->count++;
    }
}

enum client_exit payment_captures(struct console *console, const struct uuid *hold,
                                  struct captures *captures)
{
    char id[UUID_TEXT_BYTES];
    char params[64];
    uuid_format(hold, id);
    const int size = snprintf(params, sizeof(params), "\"original\":\"%s\"", id);
    const struct list list = {.method = "payment.list",
                              .rows = "payments",
                              .params = {params, (size_t)size},
                              .row = capture_take,
                              .data = captures,
                              .is_input = true};
    captures->count = 0;
    const enum client_exit end = list_run(console, &list);
    if (end != CLIENT_DONE) {
        return end;
    }
    return captures->count > 0
               ? CLIENT_DONE
               : console_fail(console, "the node's response has no capture of %s", id);
}

void hold_end_print(struct console *console, const struct uuid *hold, FILE *out)
{
    char id[UUID_TEXT_BYTES];
    struct reply reply;
    enum call_end sent = CALL_REFUSED;
    uuid_format(hold, id);
    console_param(console, "id", text_of(id));
    if (console_send(console, "payment.get", &sent, &reply) != CLIENT_DONE || sent != CALL_DONE ||
        !payment_captured(reply.result)) {
        return;
    }
    struct table table;
    bool has_freed = false;
    table_init(&table, "from|to|>held|currency|>captured|>freed");
    for (const struct value *leg = value_first(member(reply.result, "legs")); leg != NULL;
         leg = value_next(leg)) {
        char amount[AMOUNT_TEXT_BYTES];
        const uint8_t scale = list_leg_cells(console, &table, leg, minor_of(leg, "raised"));
        const i128 freed = minor_of(leg, "amount") + minor_of(leg, "raised") +
                           minor_of(leg, "excess") - minor_of(leg, "captured");
        amount_format(minor_of(leg, "captured"), scale, amount);
        table_string(&table, amount);
        amount_format(freed, scale, amount);
        table_string(&table, amount);
        has_freed = has_freed || freed > 0;
    }
    if (has_freed) {
        (void)fputs("only a part of the hold was captured:\n", out);
        table_print(&table, out);
    }
    table_deinit(&table);
}

/* ---- payment get --------------------------------------------------------------------------- */

void expiring_print(struct console *console, const struct value *payment)
{
    const struct text currency = member_text(value_first(member(payment, "legs")), "currency");
    char amount[AMOUNT_TEXT_BYTES];
    uint8_t scale = 0;
    if (member(payment, "expiring") != NULL && currency.size > 0 &&
        console_scale(console, currency, &scale) == CLIENT_DONE) {
        (void)fprintf(console->out, "expiring credit afterwards: %s %.*s\n",
                      member_amount(payment, "expiring", scale, amount), (int)currency.size,
                      currency.data);
    }
}

static void payment_print(struct shown *shown, const struct value *payment)
{
    const struct text kind =
        member(payment, "kind") != NULL ? member_text(payment, "kind") : TEXT("payment");
    char what[32];
    (void)snprintf(what, sizeof(what), "%s%.*s", member_boolean(payment, "force") ? "forced " : "",
                   (int)kind.size, kind.data);
    const struct text code = member_text(member(member(payment, "error"), "data"), "code");
    table_init(&shown->table, "payment|what|status|time (UTC)|ends (UTC)|follows|reference");
    table_cell(&shown->table, member_text(payment, "id"));
    table_string(&shown->table, what);
    table_cell(&shown->table, code.size > 0 ? code : member_text(payment, "status"));
    table_cell(&shown->table, member_time(payment, "time"));
    table_cell(&shown->table, member_time(payment, "ends_at"));
    table_cell(&shown->table, member_text(payment, "original"));
    table_cell(&shown->table, member_text(payment, "reference"));
    table_print(&shown->table, shown->console->out);
    table_deinit(&shown->table);
}

/* Its legs, and what captures or refunds took of each. */
static void legs_print(struct shown *shown, const struct value *payment)
{
    const bool is_hold = text_equal(member_text(payment, "kind"), TEXT("hold"));
    bool adjusted = false; /* other holds keep the columns that scripts know */
    for (const struct value *leg = value_first(member(payment, "legs")); leg != NULL;
         leg = value_next(leg)) {
        adjusted = adjusted || member(leg, "lowered") != NULL || member(leg, "excess") != NULL;
    }
    table_init(&shown->table, adjusted  ? "from|to|>amount|currency|>captured|>lowered|>excess"
                              : is_hold ? "from|to|>amount|currency|>captured"
                                        : "from|to|>amount|currency|>refunded");
    for (const struct value *leg = value_first(member(payment, "legs")); leg != NULL;
         leg = value_next(leg)) {
        char taken[AMOUNT_TEXT_BYTES];
        const uint8_t scale = leg_cells(shown, leg, 0);
        table_string(&shown->table,
                     member_amount(leg, is_hold ? "captured" : "refunded", scale, taken));
        if (adjusted) {
            table_string(&shown->table, member_amount(leg, "lowered", scale, taken));
            table_string(&shown->table, member_amount(leg, "excess", scale, taken));
        }
    }
    table_print(&shown->table, shown->console->out);
    table_deinit(&shown->table);
}

static void follower_row(void *data, const struct value *payment)
{
    struct shown *shown = data;
    const struct text status = member_text(payment, "status");
    const bool done = !text_equal(status, TEXT("pending")) &&
                      !text_equal(status, TEXT("refused")) && !text_equal(status, TEXT("expired"));
    for (const struct value *leg = value_first(member(payment, "legs")); leg != NULL;
         leg = value_next(leg)) {
        table_cell(&shown->table, member_time(payment, "time"));
        table_cell(&shown->table, done ? member_text(payment, "kind") : status);
        (void)leg_cells(shown, leg, 0);
        table_cell(&shown->table, member_text(payment, "id"));
        table_cell(&shown->table, member_text(payment, "reference"));
    }
}

static enum client_exit followers_add(struct shown *shown, const struct uuid *original)
{
    char id[UUID_TEXT_BYTES];
    char params[64];
    uuid_format(original, id);
    const int size = snprintf(params, sizeof(params), "\"original\":\"%s\"", id);
    const struct list list = {.method = "payment.list",
                              .rows = "payments",
                              .params = {params, (size_t)size},
                              .row = follower_row,
                              .data = shown};
    return list_run(shown->console, &list);
}

/* What followed it, newest first, with the refunds of what was captured: nothing where nothing
 * did. */
static enum client_exit followers_print(struct shown *shown, const struct order *order)
{
    enum client_exit end = CLIENT_DONE;
    table_init(&shown->table, "then (UTC)|what|from|to|>amount|currency|id|reference");
    for (uint32_t i = 0; end == CLIENT_DONE && i < order->captures.count; i++) {
        end = followers_add(shown, &order->captures.ids[i]);
    }
    if (end == CLIENT_DONE) {
        end = followers_add(shown, &order->id);
    }
    if (end == CLIENT_DONE && shown->table.cells_count > shown->table.columns) {
        table_print(&shown->table, shown->console->out);
    }
    table_deinit(&shown->table);
    return end;
}

/* A payment that waited for approval is among the followers, even if it was then refused. */
static bool is_refusal_of(const struct order *order, const struct value *event)
{
    struct uuid original;
    if (member(event, "pending_seq") != NULL ||
        !uuid_parse(member_text(event, "original"), &original)) {
        return false;
    }
    bool found = uuid_equal(&original, &order->id);
    for (uint32_t i = 0; !found && i < order->captures.count; i++) {
        found = uuid_equal(&original, &order->captures.ids[i]);
    }
    return found;
}

/* No index leads from a payment to its refusals, so this reads one page of the payer's. */
static enum client_exit refusals_print(struct console *console, const struct order *order)
{
    struct reply reply;
    struct json_writer writer = console_params(console);
    json_raw(&writer, TEXT("\"types\":[\"payment.refused\"],\"order\":\"newest\""));
    json_key(&writer, "accounts");
    json_array_open(&writer);
    json_string(&writer, order->payer);
    json_array_close(&writer);
    json_field_signed(&writer, "from", order->seq);
    json_field_unsigned(&writer, "limit", LIST_ITEMS_MAX);
    enum client_exit end = console_read_mode(console, &writer);
    json_object_close(&writer);
    end = end == CLIENT_DONE ? console_call(console, "event.list", &reply) : end;
    if (end != CLIENT_DONE) {
        return end;
    }
    struct table table;
    table_init(&table, "refused (UTC)|what|error|id|reference");
    for (const struct value *event = value_first(member(reply.result, "events")); event != NULL;
         event = value_next(event)) {
        if (is_refusal_of(order, event)) {
            table_cell(&table, member_time(event, "time"));
            table_cell(&table, member_text(event, "kind"));
            table_cell(&table, member_text(member(member(event, "error"), "data"), "code"));
            table_cell(&table, member_text(event, "id"));
            table_cell(&table, member_text(event, "reference"));
        }
    }
    if (table.cells_count > table.columns) {
        table_print(&table, console->out);
    }
    table_deinit(&table);
    if (member_text(reply.result, "cursor").size > 0) {
        (void)fprintf(console->errors,
                      "note: older refusals were not searched. To see them, run payledger events "
                      "--type payment.refused --account %s --from %lld\n",
                      order->payer, (long long)order->seq);
    }
    return CLIENT_DONE;
}

/* Prints all that needs further calls. */
static enum client_exit order_print(struct shown *shown, const struct value *payment)
{
    struct console *console = shown->console;
    struct order order = {.seq = member_integer(payment, "seq")};
    struct uuid hold;
    const struct value *error = member(payment, "error");
    const struct text payer = member_text(value_first(member(payment, "legs")), "debit");
    if (!uuid_parse(member_text(payment, "id"), &order.id)) {
        return console_fail(console, "the node's response has no id");
    }
    if (error == NULL) {
        (void)snprintf(order.payer, sizeof(order.payer), "%.*s", (int)payer.size, payer.data);
    }
    const bool has_ended =
        text_equal(member_text(member(error, "data"), "code"), TEXT("hold_ended")) &&
        uuid_parse(member_text(payment, "original"), &hold);
    struct buffer metadata;
    buffer_init(&metadata, METADATA_BYTES_MAX);
    metadata_line(payment, false, &metadata);
    enum client_exit end = payment_captured(payment)
                               ? payment_captures(console, &order.id, &order.captures)
                               : CLIENT_DONE;
    end = end == CLIENT_DONE ? followers_print(shown, &order) : end;
    /* The rest comes last, so that the lines which scripts read keep their places. */
    if (end == CLIENT_DONE && metadata.size > 0) {
        (void)fputs("metadata: ", console->out);
        escape_json(console->out, text_in(&metadata));
        (void)fputc('\n', console->out);
    }
    buffer_deinit(&metadata);
    if (end == CLIENT_DONE && has_ended) {
        hold_end_print(console, &hold, console->out);
    }
    return end == CLIENT_DONE && order.payer[0] != '\0' ? refusals_print(console, &order) : end;
}

enum client_exit payment_get_run(struct console *console)
{
    struct shown shown = {.console = console};
    struct reply reply;
    enum client_exit end = console_currencies(console);
    end = end == CLIENT_DONE && !console->json ? books_read(console) : end;
    if (end == CLIENT_DONE) {
        end = payment_look(console, console->args.words[0], &reply);
    }
    if (end != CLIENT_DONE || console_json(console, &reply)) {
        return end;
    }
    payment_print(&shown, reply.result);
    legs_print(&shown, reply.result);
    expiring_print(console, reply.result);
    const struct text effective = member_text(reply.result, "effective_at");
    if (effective.size > 0) {
        char time[ZONE_TIME_BYTES];
        (void)fprintf(console->out, "effective at: %s\n",
                      books_time_text(console, effective, time));
    }
    const struct text by = member_text(reply.result, "by");
    if (by.size > 0) {
        (void)fprintf(console->out, "sent by: %.*s\n", (int)by.size, by.data);
    }
    const struct value *error = member(reply.result, "error");
    if (error != NULL) {
        char why[REFUSAL_TEXT_BYTES];
        console_refusal(console, member_text(error, "message"), member(error, "data"), why);
        (void)fprintf(console->out, "refused: %s\n", why);
    }
    if (member(reply.result, "approvals") != NULL) {
        char approvals[APPROVALS_TEXT_BYTES];
        (void)fprintf(console->out, "approvals: %s\n", approvals_text(reply.result, approvals));
    }
    return order_print(&shown, reply.result);
}

/* ---- payment list -------------------------------------------------------------------------- */

static void found_row(void *data, const struct value *payment)
{
    struct shown *shown = data;
    const struct value *leg = value_first(member(payment, "legs"));
    do { /* A refused payment may have no legs. */
        table_cell(&shown->table, member_time(payment, "time"));
        table_cell(&shown->table, member_text(payment, "kind"));
        table_cell(&shown->table, member_text(payment, "status"));
        if (leg != NULL) {
            (void)leg_cells(shown, leg, 0);
            leg = value_next(leg);
        } else {
            for (int cell = 0; cell < LEG_CELLS; cell++) {
                table_string(&shown->table, "");
            }
        }
        table_cell(&shown->table, member_text(payment, "id"));
        table_cell(&shown->table, member_text(payment, "reference"));
    } while (leg != NULL);
}

enum client_exit payment_list_run(struct console *console)
{
    const char *reference = args_value(&console->args, "--reference-prefix", 0);
    const char *id = args_value(&console->args, "--prefix", 0);
    if ((reference == NULL) == (id == NULL)) {
        return console_usage(console, "give either --reference-prefix or --prefix");
    }
    const struct text prefix = text_of(id != NULL ? id : reference);
    if (!json_utf8_valid(prefix) || prefix.size > REFERENCE_BYTES_MAX) {
        return console_usage(console, "the prefix must be UTF-8 of at most %d bytes",
                             REFERENCE_BYTES_MAX);
    }
    struct shown shown = {.console = console};
    struct buffer params;
    buffer_init(&params, MESSAGE_BYTES_MAX);
    struct json_writer writer = json_writer_of(&params);
    json_field_text(&writer, id != NULL ? "prefix" : "reference_prefix", prefix);
    const struct list list = {.method = "payment.list",
                              .rows = "payments",
                              .params = text_in(&params),
                              .row = found_row,
                              .data = &shown};
    enum client_exit end = console_currencies(console);
    if (end == CLIENT_DONE) {
        table_init(&shown.table, "time (UTC)|kind|status|from|to|>amount|currency|id|reference");
        end = list_print(console, &list, &shown.table);
    }
    buffer_deinit(&params);
    return end;
}

/* ---- holds, waiting ------------------------------------------------------------------------ */

static void hold_row(void *data, const struct value *hold)
{
    struct shown *shown = data;
    for (const struct value *leg = value_first(member(hold, "legs")); leg != NULL;
         leg = value_next(leg)) {
        table_cell(&shown->table, member_time(hold, "ends_at"));
        (void)leg_cells(shown, leg,
                        minor_of(leg, "captured") - minor_of(leg, "excess") +
                            minor_of(leg, "lowered"));
        table_cell(&shown->table, member_text(hold, "id"));
        table_cell(&shown->table, member_text(hold, "reference"));
        if (shown->waiting) {
            char approvals[APPROVALS_TEXT_BYTES];
            table_string(&shown->table, approvals_text(hold, approvals));
            table_cell(&shown->table, member_text(hold, "by"));
            char time[ZONE_TIME_BYTES];
            table_string(&shown->table,
                         books_time_text(shown->console, member_text(hold, "effective_at"), time));
            metadata_cell(&shown->table, hold, false);
        }
    }
}

static enum client_exit due_run(struct console *console, bool waiting)
{
    struct shown shown = {.console = console, .waiting = waiting};
    char params[64 + ACCOUNT_ID_BYTES_MAX];
    const char *account = args_value(&console->args, "--account", 0);
    if (account != NULL && !account_id_valid(text_of(account))) {
        return console_usage(console, "--account: '%s' is not a valid account id", account);
    }
    const int size =
        snprintf(params, sizeof(params), "\"status\":\"%s\"", waiting ? "pending" : "held");
    if (account != NULL) {
        (void)snprintf(params + size, sizeof(params) - (size_t)size, ",\"party\":\"%s\"", account);
    }
    const struct list list = {.method = "payment.list",
                              .rows = "payments",
                              .params = text_of(params),
                              .row = hold_row,
                              .data = &shown};
    enum client_exit end = console_currencies(console);
    end = end == CLIENT_DONE && waiting && !console->json ? books_read(console) : end;
    if (end == CLIENT_DONE) {
        table_init(&shown.table,
                   waiting ? "ends (UTC)|from|to|>amount|currency|id|reference|approvals|sent "
                             "by|effective|metadata"
                           : "ends (UTC)|from|to|>amount|currency|id|reference");
        end = list_print(console, &list, &shown.table);
    }
    if (end == CLIENT_REFUSED && waiting && account != NULL) {
        (void)fprintf(console->errors, "an approver may lack read access to the account: omit "
                                       "--account to list all payments that await your approval\n");
    }
    return end;
}

enum client_exit holds_run(struct console *console)
{
    return due_run(console, false);
}

enum client_exit waiting_run(struct console *console)
{
    return due_run(console, true);
}
