/*
 * A progress line on standard error for long commands: "importing: 42%, 12 s left". It is drawn
 * only on a terminal, so scripts and logs never see it. One thread at a time.
 */
#ifndef BASE_PROGRESS_H
#define BASE_PROGRESS_H

#include <stdint.h>

/* A zeroed one draws nothing. */
struct progress {
    const char *label; /* NULL: nothing is drawn */
    const char *unit;
    uint64_t total;
    uint64_t begin_ms, next_ms;
    int width; /* of the line that is on the screen */
};

/* With a total of 0 it shows a count of `unit` instead of a share. The texts are borrowed. */
struct progress progress_begin(const char *label, uint64_t total, const char *unit);

/* Cheap enough to call for every record: it redraws ten times a second at most. */
void progress_show(struct progress *progress, uint64_t done);

/* Erases the line. Call it before any other output, and at the end. */
void progress_clear(struct progress *progress);

#endif
