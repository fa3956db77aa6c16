/*
 * Where finished lines of the log go: to standard error, directly or through the buffer that
 * log_start makes. Only base/system/log.c uses this.
 */
#ifndef BASE_LOG_OUT_H
#define BASE_LOG_OUT_H

#include <stdbool.h>
#include <stddef.h>

/* A line with its newline. Important ones find room where others do not. Any thread. */
void log_out(const char *line, size_t size, bool important);

/*
 * The last words of a process: waits up to LOG_STOP_MS for them to be written, and where much is
 * still waiting they overtake it.
 */
void log_out_last(const char *line, size_t size);

#endif
