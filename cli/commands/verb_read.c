/* history, totals, status: what only reads. */
#include "base/check.h"
#include "base/text/amount.h"
#include "cli/commands/verbs.h"
#include "cli/console/list.h"
#include "cli/console/point.h"
#include "cli/console/table.h"
#include "cli/rpc/scrape.h"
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

/* ---- status ------------------------------------------------------------------------------- */

static void status_node(struct table *table, const struct value *node)
{
    static const char *const numbers[] = {"term", "seq", "index"};
    table_integer(table, member_integer(node, "id"));
    table_cell(table, member_text(node, "role"));
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++) {
        table_integer(table, member_integer(node, numbers[i]));
    }
    table_string(table, member_boolean(node, "reachable") ? "yes" : "NO");
    table_string(table, member_boolean(node, "votes") ? "yes" : "no");
    table_cell(table, member_text(node, "version"));
    table_cell(table, member_text(node, "client"));
    struct text digest = member_text(node, "digest");
    digest.size = digest.size < 16 ? digest.size : 16;
    table_cell(table, digest);
}

/* Says so where every node could go to a higher level than the ledger's. */
static void status_level(const struct console *console, const struct value *status)
{
    if (!member_boolean(status, "ready")) {
        return; /* its ledger may lack the cluster's level */
    }
    int64_t known = INT64_MAX;
    bool used = false;
    struct text version = {0};
    for (const struct value *node = value_first(member(status, "nodes")); node != NULL;
         node = value_next(node)) {
        const int64_t level =
            member_boolean(node, "reachable") ? member_integer(node, "level_known") : 0;
        version = level < known ? member_text(node, "version") : version;
        known = level < known ? level : known;
        used = used || member_integer(node, "seq") > 0;
    }
    /* An empty ledger takes the newest level with its first command. */
    if (version.data != NULL && used && known > member_integer(status, "level")) {
        (void)fprintf(console->out,
                      "all nodes run %.*s or newer: payledger cluster upgrade enables the new "
                      "features; this cannot be undone\n",
                      (int)version.size, version.data);
    }
}

static void age_format(const struct value *object, char age[SPAN_TEXT_BYTES])
{
    const int64_t age_s = member_integer(object, "age_seconds");
    (void)snprintf(age, SPAN_TEXT_BYTES, "0 s");
    if (age_s > 0 && age_s < INT64_MAX / 1000000000) {
        span_format(age_s * 1000000000, age);
    }
}

static void status_backup(const struct console *console, const struct value *status)
{
    const struct value *backup = member(status, "backup");
    const struct value *check = member(status, "backup_check");
    char age[SPAN_TEXT_BYTES];
    if (check != NULL) {
        age_format(check, age);
        (void)fprintf(console->out, "last backup check: %s %s ago, of node %lld\n",
                      member_boolean(check, "passed") ? "passed" : "FAILED", age,
                      (long long)member_integer(check, "node"));
    } else if (backup != NULL) {
        (void)fprintf(console->out, "last backup check: none recorded\n");
    }
    if (backup == NULL) {
        (void)fprintf(console->out, "newest backup: none recorded\n");
        return;
    }
    age_format(backup, age);
    (void)fprintf(console->out, "newest backup: %s old, up to seq %lld, of node %lld\n", age,
                  (long long)member_integer(backup, "seq"),
                  (long long)member_integer(backup, "node"));
}

static void status_off_site(const struct console *console, const struct value *status)
{
    const struct value *copy = member(status, "off_site");
    if (copy == NULL) {
        return;
    }
    const long long node = member_integer(copy, "node");
    if (member(copy, "time") == NULL) {
        (void)fprintf(console->out,
                      "off-site copy: NONE recorded; check payledger-off-site.timer and its job on "
                      "node %lld\n",
                      node);
        return;
    }
    char age[SPAN_TEXT_BYTES];
    age_format(copy, age);
    (void)fprintf(console->out, "off-site copy: %s old, up to seq %lld, of node %lld\n", age,
                  (long long)member_integer(copy, "seq"), node);
}

static void status_problem(const struct console *console, const struct value *problem)
{
    const bool is_error = text_equal(member_text(problem, "severity"), TEXT("error"));
    const struct text text = member_text(problem, "text");
    const struct text help = member_text(problem, "help");
    const struct text since = member_time(problem, "since");
    if (member_boolean(problem, "over")) {
        (void)fprintf(console->out, "was %s, %.*s\n", is_error ? "an error" : "a notice",
                      (int)text.size, text.data);
        return;
    }
    (void)fprintf(console->out, "%s since %.*s: %.*s (%.*s)\n", is_error ? "ERROR " : "notice",
                  (int)since.size, since.data, (int)text.size, text.data, (int)help.size,
                  help.data);
}

/* True where one is an error. */
static bool status_problems(const struct console *console, const struct value *status, bool print)
{
    bool failed = !member_boolean(status, "payments_accepted");
    for (const struct value *problem = value_first(member(status, "problems")); problem != NULL;
         problem = value_next(problem)) {
        failed = failed || text_equal(member_text(problem, "severity"), TEXT("error"));
        if (print && !text_equal(member_text(problem, "text"), member_text(status, "summary"))) {
            status_problem(console, problem);
        }
    }
    return failed;
}

static void status_runbook(const struct console *console, const struct value *status)
{
    if (!member_boolean(status, "payments_accepted")) {
        (void)fputs("what to do: docs/operations/recovery.md#choose-a-runbook\n", console->out);
    }
}

static void status_head(const struct console *console, const struct value *status)
{
    const struct text summary = member_text(status, "summary");
    const struct text name = member_text(status, "cluster");
    const struct text reason = member_text(status, "reason");
    const struct text version = member_text(status, "version");
    const int64_t leader = member_integer(status, "leader");
    (void)fprintf(console->out, "%.*s\n", (int)summary.size, summary.data);
    (void)status_problems(console, status, true);
    (void)fprintf(console->out, "cluster %.*s at level %lld, as node %lld (version %.*s) sees it: ",
                  (int)name.size, name.data, (long long)member_integer(status, "level"),
                  (long long)member_integer(status, "node"), (int)version.size, version.data);
    if (leader != 0) {
        (void)fprintf(console->out, "node %lld leads in term %lld", (long long)leader,
                      (long long)member_integer(status, "term"));
    } else {
        (void)fprintf(console->out, "no leader");
    }
    (void)fprintf(console->out, ", %s%.*s\n",
                  member_boolean(status, "ready") ? "ready" : "not ready: ", (int)reason.size,
                  reason.data);
}

enum { STATUS_OTHER_MS = CLIENT_CONNECT_MS }; /* five round trips to a distant node */

/* The node that answered may be cut off: one that sees payments go on knows better. Its reply then
 * replaces this one, and its caller the console's. */
static void status_ask_others(struct console *console, struct reply *reply)
{
    struct client_options one = console->options;
    one.nodes_count = 1;
    one.timeout_ms = STATUS_OTHER_MS;
    one.refused_ms = 0;
    one.notices = NULL;
    for (uint32_t i = 0; i < console->options.nodes_count; i++) {
        char error[512];
        struct caller *caller = NULL;
        struct reply other;
        one.nodes[0] = console->options.nodes[i];
        if (caller_open(&caller, &one, error, sizeof(error)) == STATUS_OK &&
            caller_call(caller, "cluster.status", TEXT("{}"), &other) == CALL_DONE &&
            member_boolean(other.result, "payments_accepted")) {
            caller_close(console->caller);
            console->caller = caller;
            *reply = other;
            return;
        }
        caller_close(caller);
    }
}

/* To its peers, a starting node is only unreachable. Its own client port says what it waits for. */
static void status_starting(const struct console *console, const struct value *status)
{
    for (uint32_t i = 0; i < console->options.nodes_count && console->options.nodes_count > 1;
         i++) {
        char address[ADDRESS_TEXT_BYTES];
        address_format(console->options.nodes[i].host, console->options.nodes[i].port, address);
        bool lacks_node = false;
        bool is_up = false;
        for (const struct value *node = value_first(member(status, "nodes")); node != NULL;
             node = value_next(node)) {
            const bool reachable = member_boolean(node, "reachable");
            lacks_node = lacks_node || !reachable;
            is_up =
                is_up || (reachable && text_equal(member_text(node, "client"), text_of(address)));
        }
        char text[CLIENT_REASON_BYTES_MAX];
        if (lacks_node && !is_up && scrape_unready(&console->options, i, text, sizeof(text))) {
            (void)fprintf(console->out, "%s: %s\n", address, text);
        }
    }
}

enum client_exit status_run(struct console *console)
{
    struct json_writer writer = console_params(console);
    json_object_close(&writer);
    struct reply reply;
    const enum client_exit end = console_call(console, "cluster.status", &reply);
    if (end != CLIENT_DONE) {
        return end;
    }
    if (console->options.nodes_count > 1 && !member_boolean(reply.result, "payments_accepted")) {
        status_ask_others(console, &reply);
    }
    if (!console_json(console, &reply)) {
        status_head(console, reply.result);
        struct table table;
        table_init(&table, "node|role|>term|>seq|>index|reachable|votes|version|client|digest");
        for (const struct value *row = value_first(member(reply.result, "nodes")); row != NULL;
             row = value_next(row)) {
            status_node(&table, row);
        }
        table_print(&table, console->out);
        table_deinit(&table);
        status_backup(console, reply.result);
        status_off_site(console, reply.result);
        status_level(console, reply.result);
        status_starting(console, reply.result);
        status_runbook(console, reply.result);
    }
    return status_problems(console, reply.result, false) ? CLIENT_REFUSED : CLIENT_DONE;
}
