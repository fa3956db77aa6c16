/*
 * One line of the log as bytes: text for people, or JSON. Only base/system/log.c and
 * base/system/log_out.c use this.
 */
#ifndef BASE_LOG_LINE_H
#define BASE_LOG_LINE_H

#include "base/limits.h"
#include "base/system/log.h"

#include <stdarg.h>

/* From now on; any thread. */
void log_line_set_format(enum log_format format);
/* Lines begin with their priority from now on, "<4>" for a warning, as journald reads it. */
void log_line_set_priority(bool shown);

/* Both with their newline; at most LOG_LINE_BYTES_MAX, what is longer is cut. */
size_t log_line_text(char line[LOG_LINE_BYTES_MAX], enum log_level level, const char *part,
                     const char *format, va_list arguments) __attribute__((format(printf, 4, 0)));
size_t log_line_fields(char line[LOG_LINE_BYTES_MAX], enum log_level level, const char *part,
                       const struct log_field *fields, uint32_t count);

#endif
