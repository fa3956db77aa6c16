/*
 * Moments as people write them: 2026-12-01, 2026-12-01T08:00:00+01:00, or a seq. Dates and months
 * are in the zone in use (books.h).
 */
#ifndef CLIENT_POINT_H
#define CLIENT_POINT_H

#include "cli/console/books.h"

/* What options that take one show in help. */
#define POINT_VALUE "DATE|TIME|SEQ"

#define ZONE_OPTION                                                                                \
    {                                                                                              \
        "--tz", "ZONE", false,                                                                     \
            "time zone of dates, such as Europe/Berlin or +01:00 (default: the ledger's, or UTC)"  \
    }

#define FINAL_OPTION                                                                               \
    {                                                                                              \
        "--final", NULL, false, "fail if the ledger has not reached the given point"               \
    }

#define EFFECTIVE_OPTIONS                                                                          \
    {"--effective", NULL, false, "count payments by their effective time, not by ledger time"},    \
    {                                                                                              \
        "--known-at", POINT_VALUE, false, "with --effective: ignore payments after this point"     \
    }

#define EFFECTIVE_AT_OPTIONS                                                                       \
    {"--effective-at", "DATE|TIME", false, "effective time; a date means the start of that day"},  \
        ZONE_OPTION

/* Both read a date or a time, and the second also a month. They take its start, or with `ends` its
 * end. The option must be given. */
enum client_exit point_time(struct console *console, const char *option, bool ends,
                            int64_t *time_ns);
enum client_exit point_period(struct console *console, const struct zone *zone, const char *period,
                              bool ends, int64_t *time_ns);

/* Appends `final` for --final, and `at` for --known-at. */
enum client_exit point_known(struct console *console, struct json_writer *writer);
/* Appends the option as `effective_from`, or with `ends` as `effective_before`. */
enum client_exit point_effective(struct console *console, struct json_writer *writer,
                                 const char *option, bool ends);

/*
 * Appends the field where the option is given; with --effective, it calls point_effective instead.
 * For an end point, it also calls point_known.
 */
enum client_exit point_option(struct console *console, struct json_writer *writer,
                              const char *option, const char *field);

/* Appends the option, if it is given, as a seq or a ledger time. */
enum client_exit point_write(struct console *console, struct json_writer *writer,
                             const char *option, const char *field);
/* Appends `final` if --final is given. */
void point_final(const struct console *console, struct json_writer *writer);

/*
 * Checks a command's options before it runs. Each TIME is replaced by its text in UTC, which is
 * stored in `times`. A seq that was probably meant as a date is rejected, and a period that has not
 * ended gets a warning.
 */
enum client_exit points_check(struct console *console,
                              char times[CLIENT_OPTIONS_MAX][TIME_TEXT_BYTES]);

/* "7d", "36h", "90m", "30s"; at most 400 days. */
bool span_parse(const char *text, uint64_t *seconds);
/* Reads --for, if it is given. Prints what is wrong. */
enum client_exit span_option(struct console *console, uint64_t *seconds);

#endif
