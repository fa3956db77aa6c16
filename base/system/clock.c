/*
 * The machine's clocks, and RFC 3339 text in the Gregorian calendar. No calendar function of libc
 * is used: they depend on locale and time zone, and accept more than RFC 3339.
 */
#include "base/system/clock.h"

#include "base/check.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

enum { SECONDS_PER_DAY = 86400 };
enum { YEAR_FIRST = 1970, YEAR_LAST = 2261 };

#define NS_PER_SECOND INT64_C(1000000000)
#define NS_PER_DAY    (SECONDS_PER_DAY * NS_PER_SECOND)

static_assert(TIME_NS_MAX / NS_PER_SECOND / SECONDS_PER_DAY == 106650, "2261-12-31 is day 106650");

static int64_t clock_read(clockid_t id)
{
    struct timespec now;
    int result = clock_gettime(id, &now);
    assert(result == 0);
    return (int64_t)now.tv_sec * NS_PER_SECOND + now.tv_nsec;
}

static uint64_t system_monotonic_ns(void *data)
{
    assert(data == NULL);
    int64_t now_ns = clock_read(CLOCK_MONOTONIC);
    assert(now_ns >= 0);
    return (uint64_t)now_ns;
}

static int64_t system_wall_ns(void *data)
{
    assert(data == NULL);
    return clock_read(CLOCK_REALTIME);
}

static uint64_t system_boot_ns(void *data)
{
    assert(data == NULL);
    return (uint64_t)clock_read(CLOCK_BOOTTIME);
}

const struct clock *clock_system(void)
{
    static const struct clock system_clock = {.data = NULL,
                                              .monotonic_ns = system_monotonic_ns,
                                              .wall_ns = system_wall_ns,
                                              .boot_ns = system_boot_ns};
    return &system_clock;
}

uint64_t clock_monotonic_ns(const struct clock *clock)
{
    assert(clock != NULL);
    return clock->monotonic_ns(clock->data);
}

uint64_t clock_monotonic_ms(const struct clock *clock)
{
    return clock_monotonic_ns(clock) / 1000000;
}

int64_t clock_wall_ns(const struct clock *clock)
{
    assert(clock != NULL);
    return clock->wall_ns(clock->data);
}

uint64_t clock_boot_ns(const struct clock *clock)
{
    assert(clock != NULL);
    return clock->boot_ns(clock->data);
}

static bool year_is_leap(int year)
{
    return year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
}

static int month_days(int year, int month)
{
    static const int days[12] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    assert(month >= 1 && month <= 12);
    return days[month - 1] + (month == 2 && year_is_leap(year) ? 1 : 0);
}

/* Days from 1970-01-01 to the first of January of a year. */
static int64_t days_before_year(int year)
{
    assert(year >= YEAR_FIRST && year <= YEAR_LAST + 1);
    int64_t past = year - 1;
    return past * 365 + past / 4 - past / 100 + past / 400 - 719162;
}

struct date {
    int year, month, day; /* the last two from 1 */
};

static struct date date_of(int64_t time_ns)
{
    assert(time_ns >= 0);
    assert(time_ns <= TIME_NS_MAX);
    int day = (int)(time_ns / NS_PER_DAY);
    /* The quotient is the year or, late in a December, the next one. */
    int year = YEAR_FIRST + day / 365;
    while (days_before_year(year) > day) {
        year--;
    }
    int left = day - (int)days_before_year(year);
    int month = 1;
    while (left >= month_days(year, month)) {
        left -= month_days(year, month);
        month++;
    }
    return (struct date){.year = year, .month = month, .day = left + 1};
}

#define TIME_FORM "0000-00-00T00:00:00.000000000Z"

/* Over the zeros before `end`. Every answer has a time: printf took a fiftieth of a payment's. */
static void digits_put(char *end, int value)
{
    for (; value > 0; value /= 10) {
        assert(end[-1] == '0');
        *--end = (char)('0' + value % 10);
    }
}

void time_format(int64_t time_ns, char text[TIME_TEXT_BYTES])
{
    const struct date date = date_of(time_ns);
    int second = (int)(time_ns / NS_PER_SECOND % SECONDS_PER_DAY);
    static_assert(sizeof TIME_FORM == TIME_TEXT_BYTES, "the text has no other size");
    memcpy(text, TIME_FORM, sizeof TIME_FORM);
    digits_put(text + 4, date.year);
    digits_put(text + 7, date.month);
    digits_put(text + 10, date.day);
    digits_put(text + 13, second / 3600);
    digits_put(text + 16, second / 60 % 60);
    digits_put(text + 19, second % 60);
    digits_put(text + 29, (int)(time_ns % NS_PER_SECOND));
}

const char *time_unix_hint(uint64_t number, char text[UNIX_HINT_BYTES])
{
    const uint64_t first_s = 946684800; /* 2000-01-01 */
    const uint64_t end_s = 4102444800;  /* 2100-01-01 */
    text[0] = '\0';
    for (uint64_t per_second = 1; per_second <= 1000000; per_second *= 1000) {
        const uint64_t seconds = number / per_second;
        if (seconds >= first_s && seconds < end_s) {
            char time[TIME_TEXT_BYTES];
            time_format((int64_t)seconds * NS_PER_SECOND, time);
            (void)snprintf(text, UNIX_HINT_BYTES,
                           ". If %llu is a Unix time, write \"%.19sZ\" instead",
                           (unsigned long long)number, time);
        }
    }
    return text;
}

int64_t time_next_day_ns(int64_t time_ns)
{
    assert(time_ns >= 0 && time_ns <= TIME_NS_MAX);
    return (time_ns / NS_PER_DAY + 1) * NS_PER_DAY;
}

int64_t time_next_week_ns(int64_t time_ns)
{
    const int64_t since_monday = (time_ns / NS_PER_DAY + 3) % 7; /* 1970 began on a Thursday */
    return time_next_day_ns(time_ns) + (6 - since_monday) * NS_PER_DAY;
}

int64_t time_next_year_ns(int64_t time_ns)
{
    return days_before_year(date_of(time_ns).year + 1) * NS_PER_DAY;
}

int64_t time_next_month_ns(int64_t time_ns)
{
    const struct date date = date_of(time_ns);
    return time_next_day_ns(time_ns) + (month_days(date.year, date.month) - date.day) * NS_PER_DAY;
}

void span_format(int64_t span_ns, char text[SPAN_TEXT_BYTES])
{
    static const struct {
        const char *name;
        int64_t ns;
    } units[] = {{"days", SECONDS_PER_DAY * NS_PER_SECOND},
                 {"hours", 3600 * NS_PER_SECOND},
                 {"s", NS_PER_SECOND},
                 {"ms", 1000000}};
    enum { LAST = sizeof(units) / sizeof(units[0]) - 1 };
    int unit = 0;
    /* At least two of a unit: one alone would be rounded by as much as itself. */
    while (unit < LAST && span_ns / units[unit].ns < 2 && span_ns / units[unit].ns > -2) {
        unit++;
    }
    const int64_t count = span_ns / units[unit].ns;
    (void)snprintf(text, SPAN_TEXT_BYTES, "%lld %s", (long long)(count < 0 ? -count : count),
                   units[unit].name);
}

/* A number of exactly `count` digits at `at`, which lie inside the text; -1 where one is none. */
static int digits_at(struct text text, size_t at, size_t count)
{
    assert(at + count <= text.size);
    int value = 0;
    for (size_t i = at; i < at + count; i++) {
        if (text.data[i] < '0' || text.data[i] > '9') {
            return -1;
        }
        value = value * 10 + (text.data[i] - '0');
    }
    return value;
}

/* Whether the separators of YYYY-MM-DDTHH:MM:SS stand where they must. */
static bool separators_fit(struct text text)
{
    const char *at = text.data;
    return at[4] == '-' && at[7] == '-' && (at[10] == 'T' || at[10] == 't') && at[13] == ':' &&
           at[16] == ':';
}

/* Takes the closing Z or +HH:MM off a text of six bytes or more. *seconds: east of UTC. */
static bool offset_take(struct text *text, int *seconds)
{
    const char last = text->data[text->size - 1];
    if (last == 'Z' || last == 'z') {
        text->size -= 1;
        return true;
    }
    const size_t at = text->size - (sizeof "+01:00" - 1);
    const char sign = text->data[at];
    const int hours = digits_at(*text, at + 1, 2);
    const int minutes = digits_at(*text, at + 4, 2);
    *seconds = (sign == '-' ? -1 : 1) * (hours * 3600 + minutes * 60);
    text->size = at;
    return (sign == '+' || sign == '-') && text->data[at + 3] == ':' && hours >= 0 && hours <= 23 &&
           minutes >= 0 && minutes <= 59;
}

/* The decimals of a time without its offset as nanoseconds; -1 unless they are 0 to 9 digits. */
static int decimals_of(struct text text)
{
    enum { DOT_AT = 19, DECIMALS_MAX = 9 };
    size_t size = text.size - DOT_AT;
    assert(size <= 1 + DECIMALS_MAX); /* time_parse refuses longer texts */
    if (size == 0) {
        return 0;
    }
    if (text.data[DOT_AT] != '.' || size < 2) {
        return -1;
    }
    int value = digits_at(text, DOT_AT + 1, size - 1);
    for (size_t i = size - 1; i < DECIMALS_MAX && value > 0; i++) {
        value *= 10;
    }
    return value;
}

bool time_parse(struct text text, int64_t *time_ns)
{
    assert(time_ns != NULL);
    const size_t whole_size = sizeof "1970-01-01T00:00:00" - 1;
    int offset = 0;
    if (text.size <= whole_size || !offset_take(&text, &offset) || text.size < whole_size ||
        text.size >= TIME_TEXT_BYTES - 1 || !separators_fit(text)) {
        return false;
    }
    int year = digits_at(text, 0, 4);
    int month = digits_at(text, 5, 2);
    int day = digits_at(text, 8, 2);
    int hour = digits_at(text, 11, 2);
    int minute = digits_at(text, 14, 2);
    int second = digits_at(text, 17, 2);
    int decimals = decimals_of(text);
    if (year < YEAR_FIRST || year > YEAR_LAST || month < 1 || month > 12 || day < 1 ||
        day > month_days(year, month)) {
        return false;
    }
    if (hour < 0 || hour > 23 || minute < 0 || minute > 59 || second < 0 || second > 59 ||
        decimals < 0) {
        return false;
    }
    int64_t days = days_before_year(year) + day - 1;
    for (int i = 1; i < month; i++) {
        days += month_days(year, i);
    }
    int64_t seconds = days * SECONDS_PER_DAY + hour * 3600 + minute * 60 + second - offset;
    int64_t parsed_ns = seconds * NS_PER_SECOND + decimals;
    if (parsed_ns < 0 || parsed_ns > TIME_NS_MAX) {
        return false;
    }
    *time_ns = parsed_ns;
    return true;
}
