/* status: the cluster's health as one node sees it, and the conflicts that other nodes reveal. */
#include "cli/commands/verbs.h"
#include "cli/console/table.h"
#include "cli/rpc/scrape.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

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

#define STATUS_RUNBOOK "what to do: docs/operations/recovery.md#choose-a-runbook\n"

/* The number after the first `words` in the text, or 0. */
static uint32_t number_after(struct text text, const char *words)
{
    const char *at = text.size > 0 ? memmem(text.data, text.size, words, strlen(words)) : NULL;
    uint32_t number = 0;
    for (size_t i = at != NULL ? (size_t)(at - text.data) + strlen(words) : text.size;
         i < text.size && text.data[i] >= '0' && text.data[i] <= '9'; i++) {
        number = number * 10 + (uint32_t)(text.data[i] - '0');
    }
    return number;
}

/* Only the summary counts, because a problem also names a wait that no command can end. */
static void status_runbook(const struct console *console, const struct value *status)
{
    const uint32_t node = number_after(member_text(status, "summary"), "Node ");
    const uint32_t without = number_after(member_text(status, "summary"), "proceed --without ");
    if (node != 0 && without != 0) {
        (void)fprintf(console->out,
                      "if this wait lasts and you must go on without node %u, follow the runbook, "
                      "and run on node %u: payledgerd proceed --config cluster.conf --node %u "
                      "--without %u\n",
                      without, node, node, without);
    }
    if (!member_boolean(status, "payments_accepted")) {
        (void)fputs(STATUS_RUNBOOK, console->out);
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

/* The status that one address reports. */
struct status_view {
    char address[ADDRESS_TEXT_BYTES];
    struct caller *caller;
    struct reply reply; /* borrowed from the caller; its result is NULL without a status */
};

static void *view_ask(void *data)
{
    struct status_view *view = data;
    struct reply reply;
    if (view->caller != NULL &&
        caller_call(view->caller, "cluster.status", TEXT("{}"), &reply) == CALL_DONE) {
        view->reply = reply;
    }
    return NULL;
}

/* Asks all addresses at once, so that silent ones neither add up nor use the time of the rest. */
static void status_ask_others(const struct console *console, bool pays, struct status_view *views)
{
    struct client_options one = console->options;
    one.nodes_count = 1;
    /* A probe with a short --timeout must not fail while payments run. */
    one.timeout_ms = pays && one.timeout_ms < STATUS_OTHER_MS ? one.timeout_ms : STATUS_OTHER_MS;
    one.refused_ms = 0;
    one.notices = NULL;
    pthread_t threads[CLIENT_NODES_MAX];
    uint32_t started = 0;
    for (uint32_t i = 0; i < console->options.nodes_count; i++) {
        char error[512];
        one.nodes[0] = console->options.nodes[i];
        address_format(one.nodes[0].host, one.nodes[0].port, views[i].address);
        if (caller_open(&views[i].caller, &one, error, sizeof(error)) == STATUS_OK &&
            pthread_create(&threads[started], NULL, view_ask, &views[i]) == 0) {
            started++;
        } else {
            (void)view_ask(&views[i]);
        }
    }
    for (uint32_t i = 0; i < started; i++) {
        (void)pthread_join(threads[i], NULL);
    }
}

static bool status_lacks_node(const struct value *status)
{
    const struct value *node = value_first(member(status, "nodes"));
    while (node != NULL && member_boolean(node, "reachable")) {
        node = value_next(node);
    }
    return node != NULL;
}

static const struct value *status_own_row(const struct value *status)
{
    const struct value *node = value_first(member(status, "nodes"));
    while (node != NULL && member_integer(node, "id") != member_integer(status, "node")) {
        node = value_next(node);
    }
    return node;
}

/* `proceed` starts an era of terms. Does this view pay without having heard of the other's era? */
static bool pays_left_behind(const struct value *status, const struct value *other)
{
    const int64_t era = member_integer(other, "term") / RAFT_FORCED_TERMS;
    bool is_behind = member_boolean(status, "payments_accepted");
    for (const struct value *node = value_first(member(status, "nodes")); node != NULL;
         node = value_next(node)) {
        is_behind = is_behind && (!member_boolean(node, "reachable") ||
                                  member_integer(node, "term") / RAFT_FORCED_TERMS < era);
    }
    return is_behind;
}

/* How the first node contradicts the other, or NULL. In one history a seq has one digest, and a
 * higher seq has a higher index. */
static const char *conflict_find(const struct value *status, const struct value *other)
{
    const struct value *a = status_own_row(status);
    const struct value *b = status_own_row(other);
    if (a == NULL || b == NULL ||
        !text_equal(member_text(status, "cluster_id"), member_text(other, "cluster_id"))) {
        return NULL;
    }
    if (pays_left_behind(status, other)) {
        return "the first still pays, although the second went on without it in another history";
    }
    const bool differs = member_integer(a, "seq") == member_integer(b, "seq")
                             ? !text_equal(member_text(a, "digest"), member_text(b, "digest"))
                             : member_integer(a, "seq") < member_integer(b, "seq") &&
                                   member_integer(a, "index") >= member_integer(b, "index");
    return differs ? "their ledgers differ" : NULL;
}

static int view_compare(const void *a, const void *b)
{
    return strcmp(((const struct status_view *)a)->address,
                  ((const struct status_view *)b)->address);
}

#define CONFLICT_HELP " (docs/reference/recovery.md#different-histories)\n"

/* Nodes that refuse or cannot reach each other report nothing, so the views are compared too. */
static void status_conflicts(FILE *out, struct status_view *views, uint32_t count)
{
    qsort(views, count, sizeof(*views), view_compare);
    for (uint32_t i = 0; i < count; i++) {
        const struct value *status = views[i].reply.result;
        const long long node = member_integer(status, "node");
        for (const struct value *problem = value_first(member(status, "problems")); problem != NULL;
             problem = value_next(problem)) {
            const struct text text = member_text(problem, "text");
            if (text_equal(member_text(problem, "code"), TEXT("digest_differs")) &&
                !member_boolean(problem, "over")) {
                (void)fprintf(out, "CONFLICT: node %lld at %s reports: %.*s" CONFLICT_HELP, node,
                              views[i].address, (int)text.size, text.data);
            }
        }
        for (uint32_t k = 0; k < count; k++) {
            const struct value *other = views[k].reply.result;
            const char *conflict = conflict_find(status, other);
            if (conflict != NULL && (i < k || conflict != conflict_find(other, status))) {
                (void)fprintf(out,
                              "CONFLICT: node %lld at %s and node %lld at %s: %s" CONFLICT_HELP,
                              node, views[i].address, (long long)member_integer(other, "node"),
                              views[k].address, conflict);
            }
        }
    }
}

/* To its peers, a starting node is only unreachable. Its own client port says what it waits for. */
static void status_starting(const struct console *console, const struct value *status)
{
    for (uint32_t i = 0; i < console->options.nodes_count && console->options.nodes_count > 1;
         i++) {
        char address[ADDRESS_TEXT_BYTES];
        address_format(console->options.nodes[i].host, console->options.nodes[i].port, address);
        bool is_up = false;
        for (const struct value *node = value_first(member(status, "nodes")); node != NULL;
             node = value_next(node)) {
            const bool reachable = member_boolean(node, "reachable");
            is_up =
                is_up || (reachable && text_equal(member_text(node, "client"), text_of(address)));
        }
        char text[CLIENT_REASON_BYTES_MAX];
        if (status_lacks_node(status) && !is_up &&
            scrape_unready(&console->options, i, text, sizeof(text))) {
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
        if (end == CLIENT_UNREACHABLE && !console->json) {
            (void)fputs(STATUS_RUNBOOK, console->errors);
        }
        return end;
    }
    const uint32_t count = console->options.nodes_count;
    struct status_view views[CLIENT_NODES_MAX] = {0};
    const bool pays = member_boolean(reply.result, "payments_accepted");
    if (count > 1 && (!pays || status_lacks_node(reply.result))) {
        status_ask_others(console, pays, views);
    }
    /* The node that responded may be cut off: one that sees payments go on knows better. */
    for (uint32_t i = 0; i < count && !member_boolean(reply.result, "payments_accepted"); i++) {
        if (member_boolean(views[i].reply.result, "payments_accepted")) {
            caller_close(console->caller);
            console->caller = views[i].caller;
            views[i].caller = NULL;
            reply = views[i].reply;
        }
    }
    if (console_json(console, &reply)) {
        status_conflicts(console->errors, views, count);
    } else {
        status_head(console, reply.result);
        status_conflicts(console->out, views, count);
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
    for (uint32_t i = 0; i < count; i++) {
        caller_close(views[i].caller);
    }
    return status_problems(console, reply.result, false) ? CLIENT_REFUSED : CLIENT_DONE;
}
