/*
 * Reads dates, times and seqs. From a date on means from its beginning; up to a
 * date, and at a date, with that day, as everybody means who asks for the end of a month.
 */
#include "cli/console/point.h"

#include "base/check.h"
#include "base/system/clock.h"
#include "base/text/date_text.h"
#include "ledger/model/types.h"

#include <string.h>

enum { DATE_BYTES = 10, MONTH_BYTES = 7, TYPED_BYTES = 2 * DATE_TEXT_BYTES, YEAR_DIGITS = 4 };

/* Reads `value` followed by `suffix`. */
static bool completed_read(const char *value, const char *suffix, int64_t *time_ns)
{
    char text[TYPED_BYTES];
    (void)snprintf(text, sizeof(text), "%s%s", value, suffix);
    return time_read(text_of(text), time_ns);
}

static bool month_read(const struct zone *zone, const char *month, int64_t *from_ns, int64_t *to_ns)
{
    int64_t first_ns = 0;
    if (strlen(month) != MONTH_BYTES || !completed_read(month, "-01T00:00:00Z", &first_ns)) {
        return false;
    }
    (void)zone_to_utc(zone, first_ns, from_ns);
    (void)zone_to_utc(zone, time_next_month_ns(first_ns), to_ns);
    return true;
}

/* A date is the start of its day, or with `ends` the end. `others` names what else is accepted. */
static enum client_exit moment_read(struct console *console, const char *option, const char *value,
                                    const char *others, bool ends, int64_t *time_ns)
{
    struct zone zone;
    const enum client_exit end = books_zone(console, &zone);
    char iso[DATE_TEXT_BYTES] = "";
    if (end == CLIENT_DONE && date_text_read(text_of(value), NULL, iso) == DATE_AMBIGUOUS) {
        return console_usage(console,
                             "%s %.60s: could be several dates. Write a date like 2026-12-31",
                             option, value);
    }
    if (end != CLIENT_DONE || time_read(text_of(iso), time_ns)) {
        return end;
    }
    if (strlen(iso) == DATE_BYTES && completed_read(iso, "T00:00:00Z", time_ns)) {
        (void)zone_to_utc(&zone, ends ? time_next_day_ns(*time_ns) : *time_ns, time_ns);
        return CLIENT_DONE;
    }
    if (!completed_read(iso, "Z", time_ns)) {
        return console_usage(console,
                             "%s %.60s: must be a date like 2026-12-31, %sor a time " TIME_FORMS,
                             option, value, others);
    }
    const bool zoned = books_zoned(console);
    if (!zoned || !zone_to_utc(&zone, *time_ns, time_ns)) {
        return console_usage(console, "%s %.60s: %s: add Z for UTC, or an offset such as +01:00",
                             option, value,
                             zoned ? "the clocks skip or repeat this time" : "has no time zone");
    }
    return CLIENT_DONE;
}

enum client_exit point_time(struct console *console, const char *option, bool ends,
                            int64_t *time_ns)
{
    return moment_read(console, option, args_value(&console->args, option, 0), "", ends, time_ns);
}

enum client_exit point_period(struct console *console, const struct zone *zone, const char *period,
                              bool ends, int64_t *time_ns)
{
    int64_t other_ns = 0;
    return month_read(zone, period, ends ? &other_ns : time_ns, ends ? time_ns : &other_ns)
               ? CLIENT_DONE
               : moment_read(console, "PERIOD", period, "a month like 2026-12, ", ends, time_ns);
}

void point_final(const struct console *console, struct json_writer *writer)
{
    if (args_has(&console->args, "--final")) {
        json_field_boolean(writer, "final", true);
    }
}

enum client_exit point_write(struct console *console, struct json_writer *writer,
                             const char *option, const char *field)
{
    const char *value = args_value(&console->args, option, 0);
    int64_t time_ns = 0;
    uint64_t seq = 0;
    if (value == NULL) {
        return CLIENT_DONE;
    }
    if (number_parse(value, SEQ_MAX, &seq)) {
        json_field_unsigned(writer, field, seq);
        return CLIENT_DONE;
    }
    const enum client_exit end =
        moment_read(console, option, value, "a seq, ", strcmp(field, "from") != 0, &time_ns);
    if (end == CLIENT_DONE) {
        json_field_time(writer, field, time_ns);
    }
    return end;
}

enum client_exit point_effective(struct console *console, struct json_writer *writer,
                                 const char *option, bool ends)
{
    int64_t time_ns = 0;
    if (!args_has(&console->args, option)) {
        return ends ? console_usage(console, "--effective needs the end of a period: give %s DATE",
                                    option)
                    : CLIENT_DONE;
    }
    const enum client_exit end = point_time(console, option, ends, &time_ns);
    if (end == CLIENT_DONE) {
        json_field_time(writer, ends ? "effective_before" : "effective_from", time_ns);
    }
    return end;
}

enum client_exit point_known(struct console *console, struct json_writer *writer)
{
    point_final(console, writer);
    return args_has(&console->args, "--known-at") && !args_has(&console->args, "--effective")
               ? console_usage(console, "--known-at needs --effective")
               : point_write(console, writer, "--known-at", "at");
}

enum client_exit point_option(struct console *console, struct json_writer *writer,
                              const char *option, const char *field)
{
    const bool ends = strcmp(field, "from") != 0;
    const enum client_exit end = ends ? point_known(console, writer) : CLIENT_DONE;
    if (end != CLIENT_DONE) {
        return end;
    }
    return args_has(&console->args, "--effective") ? point_effective(console, writer, option, ends)
                                                   : point_write(console, writer, option, field);
}

bool span_parse(const char *text, uint64_t *seconds)
{
    static const struct {
        char unit;
        uint32_t seconds;
    } units[] = {{'s', 1}, {'m', 60}, {'h', 3600}, {'d', 86400}};
    char number[16] = "";
    const size_t size = strlen(text);
    uint64_t count = 0;
    if (size < 2 || size > sizeof(number)) {
        return false;
    }
    memcpy(number, text, size - 1);
    for (size_t i = 0; i < ARRAY_COUNT(units); i++) {
        if (text[size - 1] == units[i].unit &&
            number_parse(number, HOLD_SECONDS_MAX / units[i].seconds, &count) && count > 0) {
            *seconds = count * units[i].seconds;
            return true;
        }
    }
    return false;
}

enum client_exit span_option(struct console *console, uint64_t *seconds)
{
    const char *span = args_value(&console->args, "--for", 0);
    return span == NULL || span_parse(span, seconds)
               ? CLIENT_DONE
               : console_usage(console,
                               "--for %.80s: must be like 7d, 36h, 90m or 30s, at most 400d", span);
}

/* ---- points that are valid, and probably not what was meant --------------------------------- */

static bool is_date(const char *year, const char *month, const char *day)
{
    char date[DATE_BYTES + 1];
    int64_t ignored_ns = 0;
    (void)snprintf(date, sizeof(date), "%.4s-%.2s-%.2s", year, month, day);
    return completed_read(date, "T00:00:00Z", &ignored_ns);
}

/* 202612, 20261231, 31122026, 12312026, or 20261231 followed by a time. */
static bool resembles_date(const char *digits)
{
    const size_t size = strlen(digits);
    const char *fifth = digits + YEAR_DIGITS;
    return (size == strlen("202612") && is_date(digits, fifth, "01")) ||
           (size >= strlen("20261231") && is_date(digits, fifth, fifth + 2)) ||
           (size == strlen("31122026") &&
            (is_date(fifth, digits + 2, digits) || is_date(fifth, digits, digits + 2)));
}

static bool resembles_year(const char *digits)
{
    return strlen(digits) == YEAR_DIGITS &&
           (strncmp(digits, "19", 2) == 0 || strncmp(digits, "20", 2) == 0);
}

/*
 * A seq in the future means now, and scripts rely on that. So only a likely date is rejected. An
 * erasure cannot be undone, so there every doubtful number is.
 */
static enum client_exit seq_check(struct console *console, const struct args_option *given,
                                  uint64_t seq)
{
    struct reply reply;
    if (args_has(&console->args, "--follow")) {
        console->options.notices = NULL; /* as events sets it, but before the first request */
    }
    if (strlen(given->value) < YEAR_DIGITS) {
        return CLIENT_DONE;
    }
    const enum client_exit end = console_position(console, &reply);
    const int64_t last = end == CLIENT_DONE ? member_integer(reply.result, "seq") : 0;
    const bool exists = (int64_t)seq <= last;
    const bool erases = strcmp(console->verb->name, "erase") == 0;
    const bool date = resembles_date(given->value) || (erases && resembles_year(given->value));
    const bool rejected = erases || (date && !exists);
    if (end != CLIENT_DONE || (!date && (exists || !erases))) {
        return end;
    }
    char hint[UNIX_HINT_BYTES];
    const bool is_unix = !exists && time_unix_hint(seq, hint)[0] != '\0';
    (void)console_fail(console,
                       "%s%s %s is read as a seq%s (the last is %lld). Write a date like "
                       "2026-12-31%s",
                       rejected ? "" : "warning: ", given->option->name, given->value,
                       exists ? "" : ", and there is no such seq", (long long)last,
                       is_unix ? hint : "");
    return rejected ? CLIENT_USAGE : CLIENT_DONE;
}

static enum client_exit ending_check(struct console *console, int64_t end_ns)
{
    struct reply reply;
    int64_t ledger_ns = 0;
    if (end_ns <= clock_wall_ns(clock_system()) || args_has(&console->args, "--final")) {
        return CLIENT_DONE;
    }
    const enum client_exit end = console_position(console, &reply);
    if (end == CLIENT_DONE &&
        !(time_parse(member_text(reply.result, "time"), &ledger_ns) && end_ns <= ledger_ns)) {
        (void)fprintf(console->errors, "warning: the period has not ended: these are the balances "
                                       "so far, and they can still change\n");
        console->point_warned = true;
    }
    return end;
}

static enum client_exit point_check(struct console *console, const struct args_option *given)
{
    const char *name = given->option->name;
    const bool closes =
        strcmp(name, "--at") == 0 ||
        (strcmp(name, "--to") == 0 && strcmp(console->verb->name, "statement") == 0);
    int64_t end_ns = 0;
    uint64_t seq = 0;
    enum client_exit end = CLIENT_DONE;
    if (args_has(&console->args, "--effective") && strcmp(name, "--known-at") != 0) {
        return CLIENT_DONE; /* the node warns of an open period, and a seq is rejected later */
    }
    if (strstr(given->option->value, POINT_VALUE) == NULL) {
        return CLIENT_DONE;
    }
    if (number_parse(given->value, SEQ_MAX, &seq)) {
        return seq_check(console, given, seq);
    }
    if (closes) {
        end = moment_read(console, name, given->value, "a seq, ", true, &end_ns);
    }
    return end == CLIENT_DONE ? ending_check(console, end_ns) : end;
}

enum client_exit points_check(struct console *console,
                              char times[CLIENT_OPTIONS_MAX][TIME_TEXT_BYTES])
{
    enum client_exit end = CLIENT_DONE;
    for (uint32_t i = 0; i < console->args.options_count && end == CLIENT_DONE; i++) {
        struct args_option *given = &console->args.options[i];
        int64_t time_ns = 0;
        char iso[DATE_TEXT_BYTES];
        if (given->value == NULL) {
            continue;
        }
        if (strcmp(given->option->value, "TIME") != 0) {
            end = point_check(console, given);
        } else if (date_text_read(text_of(given->value), NULL, iso) == DATE_READ &&
                   time_read(text_of(iso), &time_ns)) {
            time_format(time_ns, times[i]);
            given->value = times[i];
        } else {
            end = console_usage(console, "%s %.80s: must be " TIME_FORMS, given->option->name,
                                given->value);
        }
    }
    return end;
}
