/*
 * Log lines on standard error: one line an event, levelled, "key=value" pairs, never a secret.
 *     2026-11-23T10:15:30.201Z info  core: became leader term=12 node=1
 * Only the layer that decides about an error logs it. Thread-safe.
 */
#ifndef BASE_LOG_H
#define BASE_LOG_H

#include "base/bytes.h"
#include "base/status.h"

#include <stdint.h>

enum log_level { LOG_DEBUG, LOG_INFO, LOG_WARN, LOG_ERROR };
enum log_format { LOG_TEXT, LOG_JSON };

struct metrics;

/*
 * From now on no line waits for whoever reads standard error: lines go through a buffer, and those
 * that find no room are counted, in the metrics and in the log itself. Once, before other threads
 * start; without it (and without STATUS_OK) each line is written by its thread.
 */
enum status MUST_CHECK log_start(struct metrics *metrics);

/*
 * Waits until all lines are written, but no longer than timeout_ms. Before each end of the process,
 * which does not wait for them. Safe in a signal handler.
 */
void log_flush(uint32_t timeout_ms);

/* Lines below this level are dropped (default LOG_INFO). Any thread. */
void log_set_level(enum log_level level);

/* Text, or an object of JSON a line (default LOG_TEXT). Any thread. */
void log_set_format(enum log_format format);

/* False where such a line would be dropped for its level. */
bool log_takes(enum log_level level);

/* part: the writing module ("core"). The format carries no newline. */
void log_write(enum log_level level, const char *part, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

struct log_field {
    const char *name;
    struct text value;
    bool is_number;
};

/* "name=value name=value", or members of the line's JSON object. What has no room is left out. */
void log_fields(enum log_level level, const char *part, const struct log_field *fields,
                uint32_t count);

#define log_debug(part, ...) log_write(LOG_DEBUG, part, __VA_ARGS__)
#define log_info(part, ...)  log_write(LOG_INFO, part, __VA_ARGS__)
#define log_warn(part, ...)  log_write(LOG_WARN, part, __VA_ARGS__)
#define log_error(part, ...) log_write(LOG_ERROR, part, __VA_ARGS__)

/* Exit statuses of payledgerd: docs/operations/troubleshooting.md. */
enum exit_status {
    EXIT_DONE = 0,
    EXIT_USAGE = 64,
    EXIT_DATA = 65,
    EXIT_NEWER = 69, /* the data needs a newer program than this one; nothing is wrong with it */
    EXIT_DISK = 74,
    EXIT_AGAIN = 75, /* nothing is wrong here: another try may succeed */
    EXIT_DIVERGED = 76,
    EXIT_CONFIG = 78
};

/*
 * Fail-stop: logs the reason and ends the process at once with the status, without running exit
 * handlers: what raft and LMDB have on disk is the truth, and nothing may be written after this.
 */
void fail_stop(enum exit_status status, const char *part, const char *format, ...)
    __attribute__((format(printf, 3, 4), noreturn));

#endif
