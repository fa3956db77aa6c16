/*
 * Decides how many log entries, or read barriers, may be in flight.
 *
 * A small window makes requests share an entry, which saves CPU time. Over a long round trip the
 * same window would make them wait for most of a second one. The pipeline therefore grows with the
 * shortest recent round trip, and spreads the additional starts evenly over it. Queueing does not
 * lengthen the shortest round trip, so a cluster that is short of CPU time keeps its small window.
 */
#ifndef NODE_PIPELINE_H
#define NODE_PIPELINE_H

#include <stdbool.h>
#include <stdint.h>

#define PIPELINE_FULL UINT64_MAX

/* The owner sets the first three members and zeroes the rest. Times are monotonic. */
struct pipeline {
    uint32_t window;    /* so many may always be in flight */
    uint32_t depth_max; /* and never more than this */
    uint64_t pace_ns;   /* the least time between two starts beyond the window */

    uint32_t in_flight;
    uint64_t started_ns;     /* the last start */
    uint64_t shortest_ns[2]; /* round trips of this period and of the previous one; 0: none */
    uint64_t period_ends_ns;
};

/* The time until another may start: 0 for now, or PIPELINE_FULL if one must end first. */
uint64_t pipeline_wait_ns(const struct pipeline *pipeline, uint64_t now_ns);

void pipeline_start(struct pipeline *pipeline, uint64_t now_ns);
void pipeline_end(struct pipeline *pipeline);

/* Records a completed round trip. If it carried `bulk` data, it only counts as an upper bound. */
void pipeline_measure(struct pipeline *pipeline, uint64_t started_ns, uint64_t now_ns, bool bulk);

#endif
