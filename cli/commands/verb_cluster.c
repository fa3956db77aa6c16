/* cluster clock and cluster clients: the nodes' clocks, and the busiest clients of one node. */
#include "base/system/clock.h"
#include "cli/commands/verbs.h"
#include "cli/console/table.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { SET_TRIES_MIN = 4, SET_TRIES = 20, SET_PAUSE_MS = 100 };

static enum client_exit clock_call(struct console *console, bool set, struct reply *reply)
{
    struct json_writer writer = console_params(console);
    const char *advance_to = args_value(&console->args, "--advance-to", 0);
    if (advance_to != NULL) {
        json_field_string(&writer, "advance_to", advance_to);
    }
    if (set) {
        json_field_boolean(&writer, "set", true);
    }
    json_object_close(&writer);
    return console_call(console, "cluster.clock", reply);
}

static int64_t member_ns(const struct value *object, const char *name)
{
    return member_integer(object, name) * 1000000;
}

/* "300 days ahead", "12 ms behind" */
static void clock_node(struct table *table, const struct value *node)
{
    char text[SPAN_TEXT_BYTES + 16];
    char span[SPAN_TEXT_BYTES];
    const int64_t offset_ns = member_ns(node, "offset_ms");
    table_integer(table, member_integer(node, "id"));
    span_format(offset_ns, span);
    (void)snprintf(text, sizeof(text), "%s %s", span, offset_ns < 0 ? "behind" : "ahead");
    table_string(table, member_boolean(node, "reachable") ? text : "not heard");
}

static void clock_print(const struct console *console, const struct value *result)
{
    char span[SPAN_TEXT_BYTES];
    const struct text state = member_text(result, "state");
    const struct text time = member_text(result, "time");
    (void)fprintf(console->out, "the ledger's clock: %.*s %.*s\n", (int)state.size, state.data,
                  (int)time.size, time.data);
    const int64_t ahead_ns = member_ns(result, "ahead_ms");
    if (ahead_ns > 0) {
        span_format(ahead_ns, span);
        (void)fprintf(
            console->out,
            "the last ledger time is %s ahead: ledger time pauses until the clock catches up\n",
            span);
    }
    struct table table;
    table_init(&table, "node|>its clock");
    for (const struct value *row = value_first(member(result, "nodes")); row != NULL;
         row = value_next(row)) {
        clock_node(&table, row);
    }
    table_print(&table, console->out);
    table_deinit(&table);
}

enum client_exit cluster_clock_run(struct console *console)
{
    const bool set = args_has(&console->args, "--set");
    const char *advance_to = args_value(&console->args, "--advance-to", 0);
    if (advance_to != NULL && set) {
        return console_usage(console, "--set and --advance-to cannot be used together");
    }
    struct reply reply;
    enum client_exit end = clock_call(console, set, &reply);
    /* The asked node tells the leader, and hears of it in turn. */
    for (int i = 0; set && i < SET_TRIES && end == CLIENT_DONE; i++) {
        if (i >= SET_TRIES_MIN && member_integer(reply.result, "refused_ms") == 0) {
            break;
        }
        const struct timespec pause = {.tv_nsec = SET_PAUSE_MS * 1000000};
        (void)nanosleep(&pause, NULL);
        end = clock_call(console, set, &reply);
    }
    if (end != CLIENT_DONE) {
        return end;
    }
    const int64_t refused_ns = member_ns(reply.result, "refused_ms");
    if (!console_json(console, &reply)) {
        clock_print(console, reply.result);
    }
    if (refused_ns != 0) {
        char span[SPAN_TEXT_BYTES];
        span_format(refused_ns, span);
        (void)fprintf(
            console->errors,
            "a quorum of the node clocks is %s ahead of ledger time, too far to follow "
            "automatically. If the clocks are right, run: payledger cluster clock --set\n",
            span);
    }
    return set && refused_ns != 0 ? CLIENT_REFUSED : CLIENT_DONE;
}

static void client_row(struct table *table, const struct value *client)
{
    char name[ACCOUNT_ID_BYTES_MAX + 32];
    const struct text user = member_text(client, "user");
    (void)snprintf(name, sizeof(name), "%s%.*s",
                   member_boolean(client, "delegates") ? "delegates of " : "", (int)user.size,
                   user.data);
    table_string(table, user.size > 0 ? name : "(no API key)");
    table_integer(table, member_integer(client, "connections"));
    table_integer(table, member_integer(client, "subscriptions"));
    table_integer(table, member_integer(client, "requests_per_second"));
    table_integer(table, member_integer(client, "rejections"));
    table_integer(table, member_integer(client, "memory_bytes") / 1024);
    table_cell(table, member_text(client, "address"));
}

enum client_exit cluster_clients_run(struct console *console)
{
    struct json_writer writer = console_params(console);
    json_object_close(&writer);
    struct reply reply;
    const enum client_exit end = console_call(console, "cluster.clients", &reply);
    if (end != CLIENT_DONE || console_json(console, &reply)) {
        return end;
    }
    (void)fprintf(console->out, "the busiest clients of node %lld, in the last 5 seconds:\n",
                  (long long)member_integer(reply.result, "node"));
    struct table table;
    table_init(&table,
               "user|>connections|>subscriptions|>requests/s|>rejections|>memory KiB|address");
    for (const struct value *row = value_first(member(reply.result, "clients")); row != NULL;
         row = value_next(row)) {
        client_row(&table, row);
    }
    table_print(&table, console->out);
    table_deinit(&table);
    return CLIENT_DONE;
}
