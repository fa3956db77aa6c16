/*
 * The load: threads with connections that send payments and reads, and count what comes back.
 *
 * Life: bench_load_open (connects) -> bench_load_start -> bench_load_join -> bench_load_result ->
 * bench_load_close. The caller's thread is free in between, to watch.
 */
#ifndef CLIENT_BENCH_LOAD_H
#define CLIENT_BENCH_LOAD_H

#include "cli/bench/bench_message.h"
#include "cli/bench/bench_report.h"

#include <pthread.h>
#include <stdatomic.h>

struct lane;

struct bench_load {
    const struct bench_options *options;
    const struct client_options *client;
    const struct bench_plan *plan;
    uint32_t targets[CLIENT_NODES_MAX]; /* indexes of nodes */
    uint32_t targets_count;
    struct lane *lanes;
    uint32_t lanes_count;
    _Atomic uint64_t start_ns;  /* monotonic; 0: not yet */
    _Atomic uint32_t connected; /* lines that ever opened */
    pthread_mutex_t reason_lock;
    char reason[256]; /* the first thing that went wrong */
};

/*
 * Starts the threads and connects. targets: indexes of client->nodes. STATUS_NETWORK: no connection
 * at all; `error` says why.
 */
enum status MUST_CHECK bench_load_open(struct bench_load *load, char *error, size_t error_size);
/* Sends from now on: warm-up, then the measured time. Sets load->start_ns. */
void bench_load_start(struct bench_load *load);
/* Waits until everything is answered, or given up. */
void bench_load_join(struct bench_load *load);
/* Adds up what the threads counted; result->seconds is the caller's to free. STATUS_NO_MEMORY. */
enum status MUST_CHECK bench_load_result(const struct bench_load *load,
                                         struct bench_result *result);
/* Acknowledged payments of which the ids are known: the newest, at most options->verify. */
uint64_t bench_load_ids(const struct bench_load *load);
/* The id of one of them; number < bench_load_ids(). */
struct uuid bench_load_id(const struct bench_load *load, uint64_t number);
/* Payments posted so far; threads may be running. */
uint64_t bench_load_posted(const struct bench_load *load);
/* The highest seq of an acknowledged payment. */
uint64_t bench_load_seq(const struct bench_load *load);
void bench_load_close(struct bench_load *load);

/* Keeps the first reason. Any thread. */
void bench_load_note(struct bench_load *load, const char *reason);

#endif
