/* Each line is put together on the stack (base/system/log_line.c) and handed over whole
 * (base/system/log_out.c).
 */
#include "base/system/log.h"

#include "base/check.h"
#include "base/limits.h"
#include "base/system/log_line.h"
#include "base/system/log_out.h"

#include <errno.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static _Atomic int level_least = LOG_INFO;

void log_set_level(enum log_level level)
{
    assert(level >= LOG_DEBUG && level <= LOG_ERROR);
    atomic_store_explicit(&level_least, (int)level, memory_order_relaxed);
}

void log_set_format(enum log_format format)
{
    log_line_set_format(format);
}

bool log_takes(enum log_level level)
{
    return (int)level >= atomic_load_explicit(&level_least, memory_order_relaxed);
}

void log_write(enum log_level level, const char *part, const char *format, ...)
{
    if (!log_takes(level)) {
        return;
    }
    const int errno_before = errno;
    char line[LOG_LINE_BYTES_MAX];
    va_list arguments;
    va_start(arguments, format);
    const size_t size = log_line_text(line, level, part, format, arguments);
    va_end(arguments);
    log_out(line, size, level >= LOG_WARN);
    errno = errno_before;
}

void log_fields(enum log_level level, const char *part, const struct log_field *fields,
                uint32_t count)
{
    if (log_takes(level)) {
        char line[LOG_LINE_BYTES_MAX];
        const size_t size = log_line_fields(line, level, part, fields, count);
        log_out(line, size, level >= LOG_WARN);
    }
}

void fail_stop(enum exit_status status, const char *part, const char *format, ...)
{
    char line[LOG_LINE_BYTES_MAX];
    va_list arguments;
    va_start(arguments, format);
    const size_t size = log_line_text(line, LOG_ERROR, part, format, arguments);
    va_end(arguments);
    log_out_last(line, size);
    /* Libraries may have printed through stdio. Handlers of exit() could still write to disk. */
    (void)fflush(stderr);
    _exit((int)status);
}
