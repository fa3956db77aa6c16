/*
 * Whether the ledger holds what was acknowledged: totals, what moved, and the ids one by one.
 */
#ifndef CLIENT_BENCH_CHECKS_H
#define CLIENT_BENCH_CHECKS_H

#include "cli/bench/bench_load.h"

struct bench_totals {
    i128 moved_minor; /* debits of the currency BENCH so far */
    bool balanced;    /* in every currency */
};

/* Reads the totals of a state that has at least min_seq; 0: of the newest. Prints what is wrong. */
enum client_exit bench_totals_read(struct console *console, uint64_t min_seq,
                                   struct bench_totals *totals);

/* Compares the totals with what result->run counted. */
void bench_checks_totals(const struct bench_totals *before, const struct bench_totals *after,
                         struct bench_result *result);

/* Asks for the acknowledged payments of which the load knows the ids. */
void bench_checks_ids(struct caller *caller, const struct bench_load *load,
                      struct bench_checks *checks);

#endif
