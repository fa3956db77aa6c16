/* cluster add, cluster remove, cluster lead: asks until the leader has done it. */
#include "cli/commands/verbs.h"
#include "cli/console/table.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

enum {
    MEMBERS_PAUSE_MS = 200,
    LEAD_TRIES = 25, /* then another node can not take the lead */
    MEMBERS_TELL_MS = 10000
};

/* The words of the command line: numbers of nodes. */
static enum client_exit nodes_write(struct console *console, struct json_writer *writer)
{
    for (uint32_t i = 0; i < console->args.words_count; i++) {
        uint64_t id = 0;
        if (!number_parse(console->args.words[i], NODE_ID_MAX, &id) || id == 0) {
            return console_usage(console, "%.80s: must be a node number", console->args.words[i]);
        }
        json_unsigned(writer, id);
    }
    return CLIENT_DONE;
}

static enum client_exit members_call(struct console *console, const char *method, bool one,
                                     struct reply *reply)
{
    struct json_writer writer = console_params(console);
    json_key(&writer, one ? "node" : "nodes");
    if (!one) {
        json_array_open(&writer);
    }
    const enum client_exit end = nodes_write(console, &writer);
    if (!one) {
        json_array_close(&writer);
    }
    json_object_close(&writer);
    return end == CLIENT_DONE ? console_call(console, method, reply) : end;
}

static void members_print(const struct console *console, const struct value *result)
{
    (void)fprintf(console->out, "nodes that vote:");
    for (const struct value *value = value_first(member(result, "members")); value != NULL;
         value = value_next(value)) {
        int64_t id = 0;
        (void)value_integer(value, &id);
        (void)fprintf(console->out, " %lld", (long long)id);
    }
    (void)fprintf(console->out, "; leader: %lld\n", (long long)member_integer(result, "leader"));
}

/* tries 0: for as long as it takes, which for a large ledger are minutes. */
static enum client_exit members_run(struct console *console, const char *method, bool one,
                                    uint32_t tries)
{
    struct reply reply;
    uint32_t waited_ms = 0;
    for (uint32_t i = 1;; i++) {
        const enum client_exit end = members_call(console, method, one, &reply);
        if (end != CLIENT_DONE) {
            return end;
        }
        const bool done = !member_boolean(reply.result, "changed");
        if (done || i == tries) {
            if (!console_json(console, &reply)) {
                members_print(console, reply.result);
            }
            if (!done) {
                (void)fprintf(console->errors, "not now: the node did not become the leader; check "
                                               "payledger status and try again\n");
            }
            return done ? CLIENT_DONE : CLIENT_REFUSED;
        }
        const struct timespec pause = {.tv_nsec = MEMBERS_PAUSE_MS * 1000000};
        (void)nanosleep(&pause, NULL);
        waited_ms += MEMBERS_PAUSE_MS;
        if (waited_ms % MEMBERS_TELL_MS == 0) {
            (void)fprintf(
                console->errors,
                "not done yet: the change is still in progress; the node logs show its state\n");
        }
    }
}

enum client_exit cluster_add_run(struct console *console)
{
    return members_run(console, "cluster.add", false, 0);
}

enum client_exit cluster_remove_run(struct console *console)
{
    return members_run(console, "cluster.remove", false, 0);
}

enum client_exit cluster_lead_run(struct console *console)
{
    return members_run(console, "cluster.lead", true, LEAD_TRIES);
}
