/*
 * What `payledger bench` is asked to do: its options, read once.
 */
#ifndef CLIENT_BENCH_OPTIONS_H
#define CLIENT_BENCH_OPTIONS_H

#include "cli/console/console.h"

enum bench_distribution { BENCH_UNIFORM, BENCH_ZIPF, BENCH_HOT };

struct bench_options {
    uint64_t rate_per_s; /* payments and reads a second; 0: closed loop */
    uint32_t connections;
    uint32_t in_flight; /* requests of one connection */
    uint32_t payments;  /* of one request */
    uint32_t accounts;
    enum bench_distribution distribution;
    uint32_t mix_payments; /* requests that pay, and requests that read: */
    uint32_t mix_reads;    /* their ratio */
    bool stale;
    bool ids_v7;    /* UUIDv7, else random ones (v4) */
    bool to_leader; /* else to all nodes in turn */
    uint32_t threads;
    uint32_t warmup_s;
    uint32_t seconds;
    uint32_t verify; /* acknowledged ids that are asked for at the end */
};

/* Reads the arguments. Prints what is wrong with them: CLIENT_USAGE. */
enum client_exit bench_options_read(struct console *console, struct bench_options *options);

/* As it is given and reported. */
const char *bench_distribution_name(enum bench_distribution distribution);

#endif
