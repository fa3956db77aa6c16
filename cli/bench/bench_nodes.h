/*
 * What the nodes spent: their /metrics, read before and after.
 */
#ifndef CLIENT_BENCH_NODES_H
#define CLIENT_BENCH_NODES_H

#include "cli/bench/bench_report.h"

/* One reading of one node. */
struct bench_reading {
    bool known;
    uint64_t at_ns; /* monotonic */
    double figures[BENCH_FIGURES];
};

/* Reads all nodes at once: dead ones, however many, cost a second and are not known. */
void bench_nodes_read(const struct client_options *client,
                      struct bench_reading readings[CLIENT_NODES_MAX]);

/* What lies between two readings; unknown also where a counter went back: the node restarted. */
struct bench_node bench_node_compare(const struct bench_reading *before,
                                     const struct bench_reading *after);

#endif
