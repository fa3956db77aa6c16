/* period close|reopen|window|future|zone|date-expiries|show */
#include "cli/commands/verbs.h"
#include "cli/console/list.h"
#include "cli/console/point.h"

#include <string.h>

static void settings_print(struct console *console, const struct zone *zone)
{
    const struct period_settings *settings = &console->books.settings;
    char time[ZONE_TIME_BYTES];
    zone_format(zone, settings->closed_before_ns, time);
    (void)fprintf(console->out, "%s%s\n",
                  settings->closed_before_ns > 0 ? "closed before " : "no period is closed",
                  settings->closed_before_ns > 0 ? time : "");
    if (settings->window_seconds > 0) {
        (void)fprintf(console->out,
                      "restricted users can date a payment up to %lld s from ledger time\n",
                      (long long)settings->window_seconds);
    }
    if (settings->future_seconds > 0) {
        (void)fprintf(console->out, "no user can date a payment more than %lld s ahead\n",
                      (long long)settings->future_seconds);
    }
    if (settings->zone[0] != '\0') {
        (void)fprintf(console->out, "the books' time zone is %s\n", settings->zone);
    }
    if (console->books.dates_expiries) {
        (void)fprintf(console->out, "unused credit is booked in the period in which it ends\n");
    }
}

/* ---- the params of period.set --------------------------------------------------------------- */

static enum client_exit boundary_write(struct console *console, bool closes)
{
    const struct period_settings *now = &console->books.settings;
    const char *period = console->args.words[0];
    int64_t time_ns = 0;
    struct zone zone;
    enum client_exit end = books_read(console);
    end = end == CLIENT_DONE ? books_zone(console, &zone) : end;
    end = end == CLIENT_DONE ? point_period(console, &zone, period, closes, &time_ns) : end;
    if (end != CLIENT_DONE) {
        return end;
    }
    if (closes && time_ns > console->books.now_ns) {
        (void)console_fail(console, "%s has not ended, so it cannot be closed yet", period);
        return CLIENT_REFUSED;
    }
    books_boundary_check(console, &zone);
    /* Neither command does the other's work: closing November leaves December closed. */
    const bool done = closes ? time_ns <= now->closed_before_ns : time_ns >= now->closed_before_ns;
    /* A backlog of expiries can put a close off for much longer than the default timeout. */
    if (closes && console->books.dates_expiries && !args_has(&console->args, "--timeout")) {
        caller_close(console->caller);
        console->caller = NULL;
        console->options.timeout_ms = CLIENT_TIMEOUT_MS_MAX;
    }
    struct json_writer writer = console_params(console);
    if (!done) {
        json_field_time(&writer, "closed_before", time_ns);
    }
    if (!done && !closes) {
        json_field_unsigned(&writer, "if_seq", now->changed_seq);
    }
    json_object_close(&writer);
    return CLIENT_DONE;
}

static enum client_exit span_write(struct console *console, bool is_future)
{
    const char *span = console->args.words[0];
    /* A user who types `period future 0` wants no future dates, and not any. */
    const bool is_off = strcmp(span, "off") == 0 || (!is_future && strcmp(span, "0") == 0);
    uint64_t seconds = 0;
    if (!is_off && !span_parse(span, &seconds)) {
        return console_usage(console, "%.80s: must be off, or like 3d, 36h or 90m, at most 400d",
                             span);
    }
    struct json_writer writer = console_params(console);
    json_field_unsigned(&writer, is_future ? "future_seconds" : "window_seconds", seconds);
    json_object_close(&writer);
    return CLIENT_DONE;
}

/* Every client must understand the name, and reports need days that start on a quarter hour. */
static bool zone_is_portable(const char *name, struct zone *zone)
{
    if (!zone_name_valid(text_of(name)) || strstr(name, "//") != NULL || !zone_open(zone, name)) {
        return false;
    }
    return zone->named || strcmp(name, "UTC") == 0 ||
           (strlen(name) == strlen("+01:00") && zone->offset_s % QUARTER_HOUR_S == 0);
}

static enum client_exit zone_write(struct console *console)
{
    const char *name = console->args.words[0];
    const bool is_off = strcmp(name, "off") == 0;
    struct zone zone = {0};
    if (!is_off && !zone_is_portable(name, &zone)) {
        return zone.is_corrupt
                   ? console_fail(console, "%.80s: " ZONE_CORRUPT, name)
                   : console_usage(console, "%.80s: unknown time zone. " ZONE_FORMS, name);
    }
    console_param(console, "zone", text_of(is_off ? "" : name));
    return CLIENT_DONE;
}

static enum client_exit dating_write(struct console *console)
{
    const char *word = console->args.words[0];
    if (strcmp(word, "on") != 0 && strcmp(word, "off") != 0) {
        return console_usage(console, "%.80s: must be on or off", word);
    }
    struct json_writer writer = console_params(console);
    json_field_boolean(&writer, "date_expiries", strcmp(word, "on") == 0);
    json_object_close(&writer);
    return CLIENT_DONE;
}

/* ---- pending payments in the closed period -------------------------------------------------- */

struct stranded {
    struct console *console;
    struct table table;
};

static void stranded_row(void *data, const struct value *payment)
{
    struct stranded *stranded = data;
    struct console *console = stranded->console;
    const struct text effective = member_text(payment, "effective_at");
    int64_t time_ns = 0;
    if (!time_parse(effective, &time_ns) || time_ns >= console->books.settings.closed_before_ns) {
        return;
    }
    for (const struct value *leg = value_first(member(payment, "legs")); leg != NULL;
         leg = value_next(leg)) {
        char time[ZONE_TIME_BYTES];
        table_string(&stranded->table, books_time_text(console, effective, time));
        (void)list_leg_cells(console, &stranded->table, leg, 0);
        table_cell(&stranded->table, member_text(payment, "id"));
        table_cell(&stranded->table, member_text(payment, "reference"));
    }
}

/* Runs after the close, when no further such payment can arrive. Writes only to standard error. */
static void stranded_print(struct console *console)
{
    struct stranded stranded = {.console = console};
    const struct list list = {.method = "payment.list",
                              .rows = "payments",
                              .params = TEXT("\"status\":\"pending\""),
                              .row = stranded_row,
                              .data = &stranded};
    bool sees_all = false;
    console->json = false;
    table_init(&stranded.table, "effective|from|to|>amount|currency|id|reference");
    if (console_currencies(console) != CLIENT_DONE || list_run(console, &list) != CLIENT_DONE ||
        console_sees_all(console, &sees_all) != CLIENT_DONE || !sees_all) {
        (void)console_fail(console,
                           "warning: the period is closed, but not all pending payments could "
                           "be checked. Run payledger waiting with a key that sees all accounts");
    }
    if (stranded.table.cells_count > stranded.table.columns) {
        (void)console_fail(
            console,
            "warning: these pending payments are dated in the closed period, so "
            "their last approval would refuse them. Reject them, or reopen the period first");
        table_print(&stranded.table, console->errors);
    }
    table_deinit(&stranded.table);
}

enum client_exit period_run(struct console *console)
{
    const char *action = console->verb->name + strlen("period ");
    const bool closes = strcmp(action, "close") == 0;
    const bool shows = strcmp(action, "show") == 0;
    const bool names_zone = strcmp(action, "zone") == 0;
    enum client_exit end = CLIENT_DONE;
    if (shows) {
        struct json_writer writer = console_params(console);
        json_object_close(&writer);
    } else if (closes || strcmp(action, "reopen") == 0) {
        end = boundary_write(console, closes);
    } else if (strcmp(action, "date-expiries") == 0) {
        end = dating_write(console);
    } else {
        end = names_zone ? zone_write(console) : span_write(console, strcmp(action, "future") == 0);
    }
    struct reply reply;
    end = end == CLIENT_DONE ? console_call(console, shows ? "period.get" : "period.set", &reply)
                             : end;
    if (end != CLIENT_DONE) {
        return end;
    }
    struct zone zone;
    books_take(console, reply.result);
    const bool is_known = books_zone(console, &zone) == CLIENT_DONE; /* otherwise it is UTC */
    if (!console_json(console, &reply)) {
        if (!shows) {
            done_print(console, reply.result);
        }
        settings_print(console, &zone);
    }
    (void)fflush(console->out);
    if (is_known && (shows || names_zone)) {
        books_boundary_check(console, &zone);
    }
    if (names_zone && !member_boolean(reply.result, "replayed")) {
        (void)fprintf(console->errors, "note: earlier payments keep their exact times, so their "
                                       "dates can differ in the new zone\n");
    }
    if (closes) {
        stranded_print(console);
    }
    return CLIENT_DONE;
}
