/* period close|reopen|window|show */
#include "cli/commands/verbs.h"
#include "cli/console/point.h"

#include <string.h>

/* The result of period.get, which is read before every change. */
struct settings {
    int64_t closed_before_ns; /* 0: no period is closed */
    int64_t ledger_ns;
};

static struct settings settings_of(const struct value *result)
{
    struct settings settings = {0};
    (void)time_parse(member_text(result, "closed_before"), &settings.closed_before_ns);
    (void)time_parse(member_text(result, "time"), &settings.ledger_ns);
    return settings;
}

static void settings_print(struct console *console, const struct zone *zone,
                           const struct value *result)
{
    const int64_t closed_before_ns = settings_of(result).closed_before_ns;
    const int64_t window_seconds = member_integer(result, "window_seconds");
    char time[ZONE_TIME_BYTES];
    zone_format(zone, closed_before_ns, time);
    (void)fprintf(console->out, "%s%s\n",
                  closed_before_ns > 0 ? "closed before " : "no period is closed",
                  closed_before_ns > 0 ? time : "");
    if (window_seconds > 0) {
        (void)fprintf(console->out,
                      "restricted users can date a payment up to %lld s from ledger time\n",
                      (long long)window_seconds);
    }
}

/* Replaces *reply, the result of period.get, with that of the change. */
static enum client_exit boundary_set(struct console *console, bool closes, int64_t time_ns,
                                     struct reply *reply)
{
    const struct settings now = settings_of(reply->result);
    if (closes && time_ns > now.ledger_ns && time_ns > clock_wall_ns(clock_system())) {
        (void)console_fail(console, "%s has not ended, so it cannot be closed yet",
                           console->args.words[0]);
        return CLIENT_REFUSED;
    }
    /* Neither command does the other's work: closing November leaves December closed. */
    const bool done = closes ? time_ns <= now.closed_before_ns : time_ns >= now.closed_before_ns;
    const int64_t changed_seq = member_integer(reply->result, "changed_seq");
    struct json_writer writer = console_params(console);
    if (!done) {
        json_field_time(&writer, "closed_before", time_ns);
    }
    if (!done && !closes) {
        json_field_signed(&writer, "if_seq", changed_seq);
    }
    json_object_close(&writer);
    return console_call(console, "period.set", reply);
}

static enum client_exit window_set(struct console *console, struct reply *reply)
{
    const char *span = console->args.words[0];
    uint64_t seconds = 0;
    if (strcmp(span, "off") != 0 && strcmp(span, "0") != 0 && !span_parse(span, &seconds)) {
        return console_usage(console, "%.80s: must be off, or like 3d, 36h or 90m, at most 400d",
                             span);
    }
    struct json_writer writer = console_params(console);
    json_field_unsigned(&writer, "window_seconds", seconds);
    json_object_close(&writer);
    return console_call(console, "period.set", reply);
}

enum client_exit period_run(struct console *console)
{
    const char *action = console->verb->name + strlen("period ");
    const bool closes = strcmp(action, "close") == 0;
    const bool moves = closes || strcmp(action, "reopen") == 0;
    int64_t time_ns = 0;
    struct zone zone;
    struct reply reply = {.result = NULL};
    enum client_exit end = point_zone(console, &zone);
    if (end == CLIENT_DONE && moves) {
        end = point_period(console, &zone, console->args.words[0], closes, &time_ns);
    }
    if (end == CLIENT_DONE && strcmp(action, "window") == 0) {
        end = window_set(console, &reply);
    } else if (end == CLIENT_DONE) {
        struct json_writer writer = console_params(console);
        json_object_close(&writer);
        end = console_call(console, "period.get", &reply);
        end = end == CLIENT_DONE && moves ? boundary_set(console, closes, time_ns, &reply) : end;
    }
    if (end != CLIENT_DONE || console_json(console, &reply)) {
        return end;
    }
    if (strcmp(action, "show") != 0) {
        done_print(console, reply.result);
    }
    settings_print(console, &zone, reply.result);
    return CLIENT_DONE;
}
