/* What the table of problems shares with the summary sentence. Only these two include it. */
#ifndef NODE_PROBLEMS_SUMMARY_H
#define NODE_PROBLEMS_SUMMARY_H

#include "node/policy/problems.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define NS_PER_MS     INT64_C(1000000)
#define NS_PER_SECOND INT64_C(1000000000)
#define DAY_S         INT64_C(86400)

struct seen {
    const struct problems_now *now;
    const struct cluster_status *status;
};

__attribute__((format(printf, 3, 4))) static inline void append(char *text, size_t size,
                                                                const char *format, ...)
{
    const size_t used = strlen(text);
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text + used, size - used, format, arguments);
    va_end(arguments);
}

/* "14:02:11 UTC", with its date where it is not of the last day. */
static inline void moment_append(char *text, size_t size, const struct seen *seen, int64_t time_ns)
{
    char full[TIME_TEXT_BYTES];
    const int64_t wall_ns = seen->now->wall_ns;
    time_format(time_ns < 0 || time_ns > TIME_NS_MAX ? 0 : time_ns, full);
    if (wall_ns - time_ns < DAY_S * NS_PER_SECOND) {
        append(text, size, "%.8s UTC", full + 11);
    } else {
        append(text, size, "%.10s %.5s UTC", full, full + 11);
    }
}

/* Fills in each node's lag, and how many nodes vote, are up and may fail. */
void summary_count(struct problems *problems, const struct problems_now *now,
                   struct cluster_status *status);
/* Writes the sentence, of at most SUMMARY_BYTES. */
void summary_write(const struct seen *seen, char *text);

#endif
