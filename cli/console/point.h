/*
 * Moments as people write them: 2026-12-01 (midnight in UTC), 2026-12-01T08:00:00Z, or a seq.
 */
#ifndef CLIENT_POINT_H
#define CLIENT_POINT_H

#include "cli/console/console.h"

/* What options that take one show in help. */
#define POINT_VALUE "DATE|TIME|SEQ"

/* Appends the field where the option is given. */
enum client_exit point_option(struct console *console, struct json_writer *writer,
                              const char *option, const char *field);

/* "2026-12": `from` and `to` of that month. False where it is none. */
bool month_write(struct json_writer *writer, const char *month);

/* "7d", "36h", "90m", "30s"; at most 400 days. */
bool span_parse(const char *text, uint64_t *seconds);

#endif
