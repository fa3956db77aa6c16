#include "cli/console/date_options.h"

#include "cli/console/point.h"

#include <string.h>

static const struct option *option_find(const struct console *console, const char *name)
{
    const struct option *option = console->verb->options;
    while (option->name != NULL && strcmp(option->name, name) != 0) {
        option++;
    }
    return option->name != NULL ? option : NULL;
}

static struct args_option *given_find(struct args *args, const char *name)
{
    for (uint32_t i = 0; i < args->options_count; i++) {
        if (strcmp(args->options[i].option->name, name) == 0) {
            return &args->options[i];
        }
    }
    return NULL;
}

/* Finds the first and last date of a month or year. */
static bool days_find(const char *period, bool is_year, struct date_options *room)
{
    char start[TIME_TEXT_BYTES];
    int64_t start_ns = 0; /* of the period's last month */
    (void)snprintf(start, sizeof(start), "%.8s%s-01T00:00:00Z", period, is_year ? "-12" : "");
    if (!time_parse(text_of(start), &start_ns)) {
        return false;
    }
    (void)snprintf(room->first, sizeof(room->first), "%.7s%s-01", period, is_year ? "-01" : "");
    time_format(time_next_month_ns(start_ns) - 1, room->last);
    room->last[strlen(room->first)] = '\0';
    return true;
}

static enum client_exit period_expand(struct console *console, struct date_options *room)
{
    struct args *args = &console->args;
    const bool is_year = args_has(args, "--year");
    struct args_option *given = given_find(args, is_year ? "--year" : "--month");
    const struct option *at = option_find(console, "--at");
    if (given == NULL) {
        return CLIENT_DONE;
    }
    const char *other = args_has(args, "--at")                               ? "--at"
                        : args_has(args, "--from") || args_has(args, "--to") ? "--from or --to"
                        : args_has(args, "--follow")                         ? "--follow"
                        : is_year && args_has(args, "--month")               ? "--month"
                                                                             : NULL;
    if (other != NULL) {
        return console_usage(console, "%s cannot be used with %s", given->option->name, other);
    }
    if (!days_find(given->value, is_year, room)) {
        return console_usage(console, "%s %.40s: must be like %s, " TIME_RANGE, given->option->name,
                             given->value, is_year ? "2026" : "2026-12");
    }
    if (args->options_count == CLIENT_OPTIONS_MAX) {
        return console_usage(console, "too many options");
    }
    *given = (struct args_option){at != NULL ? at : option_find(console, "--to"), room->last};
    if (at == NULL) {
        args->options[args->options_count++] =
            (struct args_option){option_find(console, "--from"), room->first};
    }
    return CLIENT_DONE;
}

static bool needs_zone(const struct args *args)
{
    for (uint32_t i = 0; i < args->options_count; i++) {
        const struct args_option *given = &args->options[i];
        if (given->value != NULL && strstr(given->option->value, "DATE") != NULL &&
            time_is_local(text_of(given->value))) {
            return true;
        }
    }
    return false;
}

static enum client_exit effective_recall(struct console *console, const struct zone *zone,
                                         int64_t *time_ns)
{
    const char *id = args_value(&console->args, "--id", 0);
    struct uuid ignored;
    struct reply reply;
    if (id == NULL || !uuid_parse(text_of(id), &ignored) || !books_zone_changed(console)) {
        return CLIENT_DONE;
    }
    console_param(console, "id", text_of(id));
    const enum client_exit end = console_find(console, "payment.get", &reply);
    if (end == CLIENT_DONE && books_date_recall(console, zone, reply.result, time_ns)) {
        char time[ZONE_TIME_BYTES];
        (void)fprintf(
            console->errors,
            "note: this id was first sent in another time zone, and stays effective at %s\n",
            books_time_text(console, member_text(reply.result, "effective_at"), time));
    }
    return end;
}

enum client_exit date_options_prepare(struct console *console, struct date_options *room)
{
    struct zone zone;
    enum client_exit end = books_zone(console, &zone); /* a wrong --tz needs no request */
    end = end == CLIENT_DONE ? period_expand(console, room) : end;
    if (end == CLIENT_DONE && needs_zone(&console->args)) {
        if (args_has(&console->args, "--follow")) {
            console->options.notices = NULL; /* as events sets it, but before the first request */
        }
        end = books_for_dates(console, &zone);
    }
    struct args_option *given = given_find(&console->args, "--effective-at");
    if (end != CLIENT_DONE || given == NULL) {
        return end;
    }
    int64_t time_ns = 0;
    end = point_time(console, "--effective-at", false, &time_ns);
    if (end == CLIENT_DONE && time_is_local(text_of(given->value))) {
        end = effective_recall(console, &zone, &time_ns);
    }
    if (end != CLIENT_DONE) {
        return end;
    }
    time_format(time_ns, room->effective);
    given->value = room->effective;
    return books_future_check(console, "the payment", time_ns);
}
