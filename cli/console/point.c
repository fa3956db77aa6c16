/*
 * Reads dates, times and seqs; all times are UTC. From a date on means from its beginning; up to a
 * date, and at a date, with that day, as everybody means who asks for the end of a month.
 */
#include "cli/console/point.h"

#include "base/check.h"
#include "base/system/clock.h"
#include "ledger/model/types.h"

#include <string.h>

static const char midnight[] = "T00:00:00Z";

enum { DATE_BYTES = 10, MONTH_BYTES = 7 };

static const int64_t DAY_NS = (int64_t)24 * 60 * 60 * 1000000000;

enum client_exit point_option(struct console *console, struct json_writer *writer,
                              const char *option, const char *field)
{
    const char *value = args_value(&console->args, option, 0);
    char time[TIME_TEXT_BYTES];
    int64_t time_ns = 0;
    uint64_t seq = 0;
    if (value == NULL) {
        return CLIENT_DONE;
    }
    if (number_parse(value, SEQ_MAX, &seq)) {
        json_field_unsigned(writer, field, seq);
        return CLIENT_DONE;
    }
    const bool is_date = strlen(value) == DATE_BYTES;
    (void)snprintf(time, sizeof(time), "%s%s", value, is_date ? midnight : "");
    if (strlen(value) >= sizeof(time) || !time_parse(text_of(time), &time_ns)) {
        return console_usage(console,
                             "%s %.60s: must be a date like 2026-12-31, a time in UTC like "
                             "2026-12-31T18:00:00Z, or a seq",
                             option, value);
    }
    if (is_date && strcmp(field, "from") != 0) {
        time_format(time_ns + DAY_NS, time);
    }
    json_field_string(writer, field, time);
    return CLIENT_DONE;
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

bool month_write(struct json_writer *writer, const char *month)
{
    char first[TIME_TEXT_BYTES];
    char next[TIME_TEXT_BYTES];
    uint64_t year = 0;
    uint64_t number = 0;
    int64_t ignored_ns = 0;
    if (strlen(month) != MONTH_BYTES) {
        return false;
    }
    (void)snprintf(first, sizeof(first), "%s-01%s", month, midnight);
    if (!time_parse(text_of(first), &ignored_ns)) {
        return false;
    }
    for (size_t i = 0; i < 4; i++) {
        year = year * 10 + (uint64_t)(month[i] - '0');
    }
    number = (uint64_t)(month[5] - '0') * 10 + (uint64_t)(month[6] - '0');
    (void)snprintf(next, sizeof(next), "%04u-%02u-01%s", (unsigned)(number == 12 ? year + 1 : year),
                   (unsigned)(number == 12 ? 1 : number + 1), midnight);
    json_field_string(writer, "from", first);
    json_field_string(writer, "to", next);
    return true;
}
