#include "base/system/zone.h"

#include "base/limits.h"
#include "base/text/date_text.h"

#include <endian.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#define SECOND_NS INT64_C(1000000000)

enum { DATE_BYTES = 10, MINUTE_BYTES = 16, TYPED_BYTES = 48, DAY_S = 86400, RULE_BYTES_MAX = 256 };

bool time_read(struct text text, int64_t *time_ns)
{
    char typed[TYPED_BYTES];
    char full[3 * TYPED_BYTES];
    if (text.size <= MINUTE_BYTES || text.size >= sizeof(typed) ||
        memchr(text.data, '\0', text.size) != NULL) {
        return false;
    }
    (void)snprintf(typed, sizeof(typed), "%.*s", (int)text.size, text.data);
    if (typed[DATE_BYTES] == ' ') {
        typed[DATE_BYTES] = 'T';
    }
    const size_t clock = MINUTE_BYTES + strspn(typed + MINUTE_BYTES, "0123456789:.");
    const char *offset = typed + clock + (typed[clock] == ' ' ? 1 : 0);
    offset = strcasecmp(offset, "UTC") == 0 ? "Z" : offset;
    const size_t size = strlen(offset);
    const bool compact = size == strlen("+01") || size == strlen("+0100");
    (void)snprintf(full, sizeof(full), "%.*s%s%.3s%s%s", (int)clock, typed,
                   clock == MINUTE_BYTES ? ":00" : "", offset, compact ? ":" : "",
                   size > 3 ? offset + 3 : (compact ? "00" : ""));
    return time_parse(text_of(full), time_ns);
}

/* Skips a header of RFC 8536 and its data. Returns the version's byte, or EOF if it ends early. */
static int block_skip(FILE *file, long time_bytes)
{
    enum { VERSION_AT = 4, COUNTS_AT = 20, HEADER_BYTES = 44 };
    const long item_bytes[] = {1, 1, time_bytes + 4, time_bytes + 1, 6, 1};
    uint8_t header[HEADER_BYTES];
    if (fread(header, sizeof(header), 1, file) != 1 || memcmp(header, "TZif", VERSION_AT) != 0) {
        return EOF;
    }
    long size = 0;
    for (size_t i = 0; i < ARRAY_COUNT(item_bytes); i++) {
        size += item_bytes[i] * be32toh(get_u32(header + COUNTS_AT + 4 * i));
    }
    return size > 0 && fseek(file, size - 1, SEEK_CUR) == 0 && getc(file) != EOF
               ? header[VERSION_AT]
               : EOF;
}

/* After version 1, a second block follows, and a line with the rule for later years. */
static bool file_is_whole(FILE *file)
{
    char rule[RULE_BYTES_MAX];
    const int version = block_skip(file, sizeof(int32_t));
    return version == 0 ||
           (version != EOF && block_skip(file, sizeof(int64_t)) != EOF && getc(file) == '\n' &&
            fgets(rule, sizeof(rule), file) != NULL && strchr(rule, '\n') != NULL);
}

/* The C library takes an unknown or truncated zone for UTC, so the zone's file is checked here. */
static bool zone_exists(const char *path, bool *is_corrupt)
{
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return false;
    }
    const bool is_whole = file_is_whole(file);
    *is_corrupt = !is_whole && ferror(file) == 0; /* reading a directory fails */
    (void)fclose(file);
    return is_whole;
}

bool zone_open(struct zone *zone, const char *name)
{
    char text[PATH_BYTES_MAX];
    int64_t time_ns = 0;
    *zone = (struct zone){.named = false};
    (void)snprintf(text, sizeof(text), "1970-01-02T00:00:00 %s", name);
    if (time_read(text_of(text), &time_ns)) {
        zone->offset_s = DAY_S - time_ns / SECOND_NS;
        return true;
    }
    const char *directory = getenv("TZDIR");
    (void)snprintf(text, sizeof(text), "%s/%s",
                   directory != NULL ? directory : "/usr/share/zoneinfo", name);
    char variable[1 + PATH_MAX] = ":"; /* the C library would put TZDIR before a relative path */
    if (!zone_exists(text, &zone->is_corrupt) || realpath(text, variable + 1) == NULL ||
        setenv("TZ", variable, 1) != 0) {
        return false;
    }
    tzset();
    zone->is_corrupt = tzname[0][0] == '\0'; /* the C library has rejected the file's content */
    zone->named = !zone->is_corrupt;
    return zone->named;
}

static int64_t offset_at(const struct zone *zone, int64_t seconds)
{
    const time_t time = (time_t)seconds;
    struct tm local;
    return zone->named && localtime_r(&time, &local) != NULL ? local.tm_gmtoff : zone->offset_s;
}

static int64_t clamped(int64_t time_ns)
{
    return time_ns < 0 ? 0 : time_ns > TIME_NS_MAX ? TIME_NS_MAX : time_ns;
}

bool zone_to_utc(const struct zone *zone, int64_t local_ns, int64_t *time_ns)
{
    const int64_t local_s = local_ns / SECOND_NS;
    const int64_t before = offset_at(zone, local_s - DAY_S);
    const int64_t after = offset_at(zone, local_s + DAY_S);
    const bool before_fits = offset_at(zone, local_s - before) == before;
    const bool after_fits = offset_at(zone, local_s - after) == after;
    *time_ns = clamped(local_ns - (after_fits && !before_fits ? after : before) * SECOND_NS);
    return before == after || before_fits != after_fits;
}

bool zone_time_read(const struct zone *zone, bool zoned, struct text text, int64_t *time_ns)
{
    char full[2 * TYPED_BYTES];
    const bool is_date = text.size == DATE_BYTES;
    if (time_read(text, time_ns)) {
        return true;
    }
    if (text.size < DATE_BYTES || text.size >= TYPED_BYTES || (!is_date && !zoned) ||
        memchr(text.data, '\0', text.size) != NULL) {
        return false;
    }
    (void)snprintf(full, sizeof(full), "%.*s%sZ", (int)text.size, text.data,
                   is_date ? "T00:00:00" : "");
    return time_read(text_of(full), time_ns) && (zone_to_utc(zone, *time_ns, time_ns) || is_date);
}

bool time_is_local(struct text text)
{
    int64_t ignored_ns = 0;
    char iso[DATE_TEXT_BYTES];
    return date_text_read(text, NULL, iso) == DATE_READ && !time_read(text_of(iso), &ignored_ns) &&
           zone_time_read(&(struct zone){0}, true, text_of(iso), &ignored_ns);
}

/* What the zone's clocks show, as if it were UTC. */
static int64_t reading_s(const struct zone *zone, int64_t seconds)
{
    return seconds + offset_at(zone, seconds);
}

bool zone_day_starts(const struct zone *zone, int64_t time_ns)
{
    const int64_t seconds = time_ns / SECOND_NS;
    return time_ns % SECOND_NS == 0 && (reading_s(zone, seconds) + DAY_S) / DAY_S >
                                           (reading_s(zone, seconds - 1) + DAY_S) / DAY_S;
}

bool zone_same_reading(const struct zone *zone, int64_t time_ns, int64_t other_ns)
{
    enum { WEST_S_MAX = 12 * 3600, EAST_S_MAX = 14 * 3600 };
    int64_t local_s = reading_s(zone, time_ns / SECOND_NS);
    if (zone_day_starts(zone, time_ns)) {
        if (zone_day_starts(zone, other_ns)) {
            return other_ns == time_ns; /* near the date line, another day would fit an offset */
        }
        local_s -= local_s % DAY_S;
    }
    const int64_t offset_s = local_s - other_ns / SECOND_NS;
    return time_ns % SECOND_NS == other_ns % SECOND_NS && offset_s % QUARTER_HOUR_S == 0 &&
           offset_s >= -WEST_S_MAX && offset_s <= EAST_S_MAX;
}

void zone_format(const struct zone *zone, int64_t time_ns, char text[ZONE_TIME_BYTES])
{
    const int64_t offset_s = offset_at(zone, time_ns / SECOND_NS);
    const unsigned minutes = (unsigned)(llabs(offset_s) / 60);
    const size_t end = TIME_TEXT_BYTES - sizeof("Z");
    time_format(clamped(time_ns + offset_s * SECOND_NS), text);
    (void)snprintf(text + end, ZONE_TIME_BYTES - end, "%c%02u:%02u", offset_s < 0 ? '-' : '+',
                   minutes / 60 % 24, minutes % 60);
}
