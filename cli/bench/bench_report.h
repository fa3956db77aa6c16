/*
 * What `payledger bench` measured: plain figures, filled by the parts that measure, and printed as
 * JSON for programs or as a table for people. docs/performance.md says what each field means.
 */
#ifndef CLIENT_BENCH_REPORT_H
#define CLIENT_BENCH_REPORT_H

#include "cli/bench/bench_machine.h"
#include "cli/bench/bench_message.h"
#include "cli/bench/histogram.h"

/* Of payments, but for those that say otherwise. Refused: for good, overloaded ones included. */
#define BENCH_COUNTS(COUNT)                                                                        \
    COUNT(posted)                                                                                  \
    COUNT(refused)                                                                                 \
    COUNT(overloaded)                                                                              \
    COUNT(unknown)                                                                                 \
    COUNT(not_sent_requests)                                                                       \
    COUNT(requests)                                                                                \
    COUNT(reads)                                                                                   \
    COUNT(reads_failed)                                                                            \
    COUNT(retries)

#define BENCH_COUNT_FIELD(name) uint64_t name;
struct bench_counts {
    BENCH_COUNTS(BENCH_COUNT_FIELD)
};
#undef BENCH_COUNT_FIELD

void bench_counts_add(struct bench_counts *to, const struct bench_counts *from);

/* One second of the run. */
struct bench_second {
    struct bench_counts counts;
    uint64_t p50_us, p99_us, max_us; /* of the requests with payments that were answered in it */
};

/* Of the series: warm-up, measured time, and one for all that is answered later. */
uint32_t bench_seconds(const struct bench_options *options);

/* Figures of a node's /metrics. The first two are of the end, the others what lies in between. */
enum bench_figure {
    BENCH_LEADER,
    BENCH_MEMORY_BYTES,
    BENCH_CPU_S,
    BENCH_ENTRIES,
    BENCH_PAYMENTS,
    BENCH_COMMITS,
    BENCH_LOG_APPENDS,
    BENCH_LOG_BYTES,
    BENCH_FIGURES
};

struct bench_node {
    bool known; /* its metrics were read before and after */
    double elapsed_s;
    double figures[BENCH_FIGURES];
};

struct bench_checks {
    bool totals_read;
    bool totals_balance;
    i128 moved_minor;
    i128 acknowledged_minor; /* at least so much must have moved, */
    i128 unknown_minor;      /* and at most so much more */
    bool moved_right;
    uint64_t ids_checked;
    uint64_t ids_missing;
    uint64_t ids_unread; /* no answer about them */
    char missing_id[UUID_TEXT_BYTES];
};

struct bench_result {
    int64_t started_ns;
    struct bench_machine machine;
    struct bench_counts run;     /* with warm-up and the end */
    struct bench_counts window;  /* of the measured time */
    struct histogram latency_us; /* of requests with payments, from the intended start */
    struct histogram read_latency_us;
    struct histogram late_us;          /* open loop: sent after the intended start with room */
    uint64_t without_latency_requests; /* refused, unknown, not sent: the percentiles lack them */
    struct bench_errors errors;
    struct bench_second *seconds;    /* bench_seconds() of them */
    uint64_t cpu_ns, busiest_cpu_ns; /* of the generator's threads in the measured time */
    struct bench_node nodes[CLIENT_NODES_MAX];
    struct bench_checks checks;
};

/* The checks were all made, and all hold. */
bool bench_checks_passed(const struct bench_checks *checks);
/* One of them found something wrong. */
bool bench_checks_failed(const struct bench_checks *checks);
/* The generator itself may have been the bound: it used more than 80 % of a core in one thread. */
bool bench_generator_busy(const struct bench_options *options, const struct bench_result *result);

/* Appends one JSON object, without a line's end. */
void bench_report_json(const struct console *console, const struct bench_options *options,
                       const struct bench_result *result, struct buffer *out);
/* Appends one JSON object a line, for each second. */
void bench_report_series(const struct bench_options *options, const struct bench_result *result,
                         struct buffer *out);
/* Prints the table. */
void bench_report_text(const struct console *console, const struct bench_options *options,
                       const struct bench_result *result);

#endif
