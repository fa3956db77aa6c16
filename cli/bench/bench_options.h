/*
 * What `payledger bench` is asked to do: its options, read once.
 */
#ifndef CLIENT_BENCH_OPTIONS_H
#define CLIENT_BENCH_OPTIONS_H

#include "cli/console/console.h"

enum bench_distribution { BENCH_UNIFORM, BENCH_ZIPF, BENCH_HOT };

enum bench_target { BENCH_TO_ALL, BENCH_TO_LEADER, BENCH_TO_FOLLOWERS, BENCH_TO_ONE };

enum {
    BENCH_MEASURED_S_MAX = 86400,
    BENCH_BACKLOG_MAX = 1 << 24,
    BENCH_VERIFY_MAX = 1 << 30, /* accepted; at most BENCH_IDS_MAX ids are kept */
    BENCH_EXPONENT_MAX = 5,
    BENCH_ORDER_WEIGHT = 4, /* in limits on size, an order counts as this many plain payments */
    BENCH_ORDER_ACCOUNTS_MIN = 4
};

/* The default. PostgreSQL's pgbench, with which figures are compared, takes none up to 1. */
#define BENCH_ZIPF_EXPONENT 1.1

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
    bool ids_v7;           /* UUIDv7, else random ones (v4) */
    bool orders;           /* three legs, a reference and metadata, else one leg */
    bool uniform_arrivals; /* else a Poisson process */
    bool read_payments;    /* else accounts */
    bool retry;            /* payments that were refused for now, or whose outcome is unknown */
    bool progress;
    enum bench_target target;
    uint32_t target_node; /* BENCH_TO_ONE: its index among the nodes */
    uint32_t backlog;     /* arrivals that may wait; 0: any number, each for BENCH_WAIT_MS */
    double exponent;      /* of Zipf's law */
    uint64_t seed;
    const char *series;    /* a file; NULL: none */
    const char *flush_dir; /* NULL: none */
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
