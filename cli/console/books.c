#include "cli/console/books.h"

#include <string.h>

#define FUTURE_WARNING_NS (FUTURE_WARNING_DAYS * INT64_C(86400000000000))

void books_take(struct console *console, const struct value *result)
{
    struct books books = {
        .known = true,
        .dates_expiries = member_boolean(result, "date_expiries"),
        .seq = member_integer(result, "seq"),
        .settings = {.window_seconds = (uint64_t)member_integer(result, "window_seconds"),
                     .changed_seq = (uint64_t)member_integer(result, "changed_seq"),
                     .future_seconds = (uint64_t)member_integer(result, "future_seconds"),
                     .zone_seq = (uint64_t)member_integer(result, "zone_seq")}};
    const struct text zone = member_text(result, "zone");
    const int64_t wall_ns = clock_wall_ns(clock_system());
    (void)snprintf(books.settings.zone, sizeof(books.settings.zone), "%.*s", (int)zone.size,
                   zone.data);
    (void)time_parse(member_text(result, "closed_before"), &books.settings.closed_before_ns);
    (void)time_parse(member_text(result, "time"), &books.now_ns);
    books.now_ns = books.now_ns > wall_ns ? books.now_ns : wall_ns;
    console->books = books;
}

enum client_exit books_read(struct console *console)
{
    if (console->books.known) {
        return CLIENT_DONE;
    }
    struct reply reply;
    enum call_end sent = CALL_REFUSED;
    struct json_writer writer = console_params(console);
    enum client_exit end = console_read_mode(console, &writer);
    json_object_close(&writer);
    end = end == CLIENT_DONE ? console_send(console, "period.get", &sent, &reply) : end;
    if (end != CLIENT_DONE) {
        return end;
    }
    const bool is_old = sent == CALL_REFUSED && text_equal(reply.code, TEXT("method_not_found"));
    if (sent != CALL_DONE && !is_old) {
        return console_end(console, sent, &reply);
    }
    books_take(console, is_old ? NULL : reply.result);
    return CLIENT_DONE;
}

bool books_zoned(const struct console *console)
{
    return args_has(&console->args, "--tz") || console->books.settings.zone[0] != '\0';
}

const char *books_zone_name(const struct console *console)
{
    const char *given = args_value(&console->args, "--tz", 0);
    return given != NULL ? given : books_zoned(console) ? console->books.settings.zone : "UTC";
}

enum client_exit books_zone(struct console *console, struct zone *zone)
{
    const char *name = books_zone_name(console);
    if (zone_open(zone, name)) {
        return CLIENT_DONE;
    }
    if (zone->is_corrupt) {
        return console_fail(console, "%.80s: " ZONE_CORRUPT, name);
    }
    return args_has(&console->args, "--tz")
               ? console_usage(console, "--tz %.60s: unknown time zone. " ZONE_FORMS, name)
               : console_fail(console,
                              "this machine does not know the ledger's time zone %s. Install or "
                              "update the tzdata package (tzdata-legacy for old names such as "
                              "US/Eastern), or pass --tz",
                              name);
}

const char *books_time_text(const struct console *console, struct text time,
                            char text[ZONE_TIME_BYTES])
{
    enum { SECOND_BYTES = sizeof("2026-12-31T23:59:59") - 1, OFFSET_BYTES = sizeof("+01:00") - 1 };
    char full[ZONE_TIME_BYTES];
    struct zone zone = {0};
    int64_t time_ns = 0;
    if (!time_parse(time, &time_ns)) {
        return "";
    }
    const bool zoned = books_zoned(console) && zone_open(&zone, books_zone_name(console));
    zone_format(&zone, time_ns, full);
    (void)snprintf(text, ZONE_TIME_BYTES, "%.*s%.*s", SECOND_BYTES, full, OFFSET_BYTES,
                   zoned ? full + strlen(full) - OFFSET_BYTES : " UTC");
    return text;
}

void books_boundary_check(struct console *console, const struct zone *zone)
{
    const struct period_settings *settings = &console->books.settings;
    char time[ZONE_TIME_BYTES];
    if (settings->closed_before_ns == 0 || zone_day_starts(zone, settings->closed_before_ns)) {
        return;
    }
    zone_format(zone, settings->closed_before_ns, time);
    (void)console_fail(
        console,
        "warning: the books are closed before %.16s in %s, which is not midnight, "
        "so a date can fall into the wrong period%s",
        time, books_zone_name(console),
        settings->zone[0] == '\0'
            ? ". Pass the books' zone in --tz, or store it with payledger period zone"
            : "");
}

enum client_exit books_for_dates(struct console *console, struct zone *zone)
{
    enum client_exit end = books_read(console);
    end = end == CLIENT_DONE ? books_zone(console, zone) : end;
    const bool overrides =
        args_has(&console->args, "--tz") && console->books.settings.zone[0] != '\0';
    if (end == CLIENT_DONE && !overrides) {
        books_boundary_check(console, zone);
    }
    return end;
}

enum client_exit books_future_check(struct console *console, const char *what, int64_t time_ns)
{
    if (time_ns - clock_wall_ns(clock_system()) <= FUTURE_WARNING_NS) {
        return CLIENT_DONE;
    }
    const enum client_exit end = books_read(console);
    if (end == CLIENT_DONE && console->books.settings.future_seconds == 0 &&
        time_ns - console->books.now_ns > FUTURE_WARNING_NS) {
        char utc[TIME_TEXT_BYTES];
        char shown[ZONE_TIME_BYTES];
        time_format(time_ns, utc);
        (void)console_fail(console,
                           "warning: %s is dated %.10s, more than %d days in the future, but its "
                           "money moves now. To refuse such dates, use payledger period future",
                           what, books_time_text(console, text_of(utc), shown),
                           FUTURE_WARNING_DAYS);
    }
    return end;
}

bool books_zone_changed(const struct console *console)
{
    return console->books.settings.zone_seq != 0 && !args_has(&console->args, "--tz");
}

bool books_date_recall(const struct console *console, const struct zone *zone,
                       const struct value *payment, int64_t *time_ns)
{
    int64_t recorded_ns = 0;
    const char *sent = member(payment, "pending_seq") != NULL ? "pending_seq" : "seq";
    const bool is_older =
        (uint64_t)member_integer(payment, sent) < console->books.settings.zone_seq;
    /*
     * A newer payment can come from an older release, or from a run that began before the change.
     * But a time of day that differs from a newer payment's is more likely an edit.
     */
    if (!time_parse(member_text(payment, "effective_at"), &recorded_ns) ||
        recorded_ns == *time_ns || !(is_older || zone_day_starts(zone, *time_ns)) ||
        !zone_same_reading(zone, *time_ns, recorded_ns)) {
        return false;
    }
    *time_ns = recorded_ns;
    return true;
}
