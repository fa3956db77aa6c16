/* Draws with carriage returns and spaces only, which every terminal understands. */
#include "base/system/progress.h"

#include "base/system/clock.h"
#include "base/u128.h"

#include <stdio.h>
#include <unistd.h>

enum { REDRAW_MS = 100, ESTIMATE_AFTER_MS = 1000, LINE_BYTES = 80, MINUTES_FROM_S = 120 };

struct progress progress_begin(const char *label, uint64_t total, const char *unit)
{
    return (struct progress){.label = isatty(STDERR_FILENO) == 1 ? label : NULL,
                             .unit = unit,
                             .total = total,
                             .begin_ms = clock_monotonic_ms(clock_system())};
}

static void line_format(const struct progress *progress, uint64_t done, uint64_t spent_ms,
                        char line[LINE_BYTES])
{
    if (progress->total == 0) {
        (void)snprintf(line, LINE_BYTES, "%s: %llu %s", progress->label, (unsigned long long)done,
                       progress->unit);
        return;
    }
    done = done < progress->total ? done : progress->total;
    const unsigned percent = (unsigned)((u128)done * 100 / progress->total);
    if (done == 0 || spent_ms < ESTIMATE_AFTER_MS) {
        (void)snprintf(line, LINE_BYTES, "%s: %u%%", progress->label, percent);
        return;
    }
    const uint64_t left_s = (uint64_t)((u128)spent_ms * (progress->total - done) / done / 1000) + 1;
    (void)snprintf(line, LINE_BYTES, "%s: %u%%, %llu %s left", progress->label, percent,
                   (unsigned long long)(left_s < MINUTES_FROM_S ? left_s : left_s / 60),
                   left_s < MINUTES_FROM_S ? "s" : "min");
}

void progress_show(struct progress *progress, uint64_t done)
{
    if (progress->label == NULL) {
        return;
    }
    const uint64_t now_ms = clock_monotonic_ms(clock_system());
    if (now_ms < progress->next_ms) {
        return;
    }
    char line[LINE_BYTES];
    line_format(progress, done, now_ms - progress->begin_ms, line);
    progress->next_ms = now_ms + REDRAW_MS;
    progress->width = fprintf(stderr, "\r%-*s", progress->width, line) - 1;
}

void progress_clear(struct progress *progress)
{
    if (progress->width > 0) {
        (void)fprintf(stderr, "\r%*s\r", progress->width, "");
    }
    progress->width = 0;
}
