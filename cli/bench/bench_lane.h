/*
 * One thread of the load: connections with slots for requests, on one loop. Known only to the
 * bench_*.c that make up the load; others go through bench_load.h.
 *
 * Requests come from lane_pump: in the closed loop there always is one, in the open loop each has a
 * time at which it is meant to start, whatever became of those before. Whatever can not be sent yet
 * waits; its latency runs from there.
 */
#ifndef CLIENT_BENCH_LANE_H
#define CLIENT_BENCH_LANE_H

#include "base/list.h"
#include "cli/bench/bench_load.h"
#include "cli/rpc/connection.h"

struct slot {
    uint64_t intended_ns;
    uint64_t number;        /* of the request in its lane */
    uint32_t ms;            /* the time in its ids */
    struct bench_dice dice; /* as it was before the request: a retry draws the same again */
    bool busy;
    bool resting;  /* it is sent again when its line has rested */
    bool doubtful; /* an earlier attempt may have been executed */
    bool reads;
};

/* One connection and its successors. */
struct line {
    struct lane *lane;
    struct connection *connection;
    uv_timer_t rest;   /* nothing is sent while it runs; then it connects, where it has to */
    struct list ready; /* in lane->ready while it could send */
    struct slot *slots;
    uint16_t *free; /* stack of indexes */
    uint32_t free_count;
    uint32_t node; /* index among the targets */
    bool open;
    bool counted; /* as connected */
};

/* What was answered within a second. */
struct lane_second {
    struct bench_counts counts;
    struct histogram latency_us;
};

/* A position in the open loop's sequence of arrivals. */
struct arrival {
    struct bench_dice dice;
    double at_ns; /* after the start */
    uint64_t number;
};

struct lane {
    struct bench_load *load;
    const struct bench_plan *plan;
    uint32_t index;
    uint32_t lines_count;
    struct line *lines;
    struct list ready;
    uv_loop_t loop;
    uv_async_t go;
    uv_timer_t stage;       /* the ends of warm-up, measured time, and patience */
    uv_poll_t arrival_poll; /* open loop: arrival_file fires when the next one is due */
    int arrival_file;
    uint64_t woken_ns;    /* by the last arrival */
    uint64_t armed_ns;    /* the arrival for which it fires; 0: none */
    double gap_ns;        /* open loop: between two arrivals, on average */
    struct arrival next;  /* to be sent */
    struct arrival ahead; /* the first that has not happened: those between the two wait */
    struct bench_dice dice;
    struct tls_context *tls;
    struct message_reader *reader;
    struct buffer request;
    uint64_t given; /* requests */
    uint64_t busy;  /* slots */
    bool started, ended, closing;
    bool late; /* an arrival had to wait for a free slot */
    uint64_t start_ns, window_begin_ns, window_end_ns;
    struct lane_second *seconds; /* bench_seconds() of them, from the warm-up on */
    struct bench_errors errors;
    struct histogram latency_us, read_latency_us, late_us;
    uint64_t meant_requests; /* with payments, meant to start in the measured time */
    uint64_t cpu_begin_ns, cpu_end_ns;
    uint64_t seq;
    _Atomic uint64_t posted; /* so far, for the progress line */
    struct {
        uint64_t number;
        uint32_t ms;
    } * kept; /* ring of the newest requests of which all payments were posted */
    uint64_t kept_max, kept_count;
    pthread_t thread;
    bool running;
};

uint64_t lane_now_ns(void);
/* The second that a moment belongs to. */
struct lane_second *lane_second(struct lane *lane, uint64_t time_ns);
/* Sends what is due as far as there is room, and looks whether all is done. */
void lane_pump(struct lane *lane);

/* Before the thread: loop and lines. Whatever comes of it, lane_free follows. */
enum status MUST_CHECK lane_open(struct lane *lane, struct bench_load *load, uint32_t index,
                                 char *error, size_t error_size);
/* The thread: until all is answered or given up. */
void *lane_run(void *lane);
/* After the thread, and after its loop. */
void lane_free(struct lane *lane);

/* In bench_line.c. */
enum status MUST_CHECK line_init(struct line *line, struct lane *lane, uint32_t node);
/* Ends the connection and settles what is under way. */
void line_close(struct line *line);
void line_free(struct line *line);
void line_connect(struct line *line);
/* Sends a new request; the line is ready. */
void line_send(struct line *line, uint64_t intended_ns, uint64_t now_ns);

#endif
