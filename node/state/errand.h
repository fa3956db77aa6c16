/*
 * Keeps calls that may wait for the disk off the core thread, where they would delay Raft's
 * heartbeats. An errand runs on a thread of libuv's pool, and reports back on the core thread.
 */
#ifndef NODE_ERRAND_H
#define NODE_ERRAND_H

#include <pthread.h>
#include <stdbool.h>
#include <uv.h>

struct node;

typedef void errand_step(struct node *node);

/* A zeroed one is idle. The loop must run until it is idle again before it is freed. */
struct errand {
    uv_work_t work;
    struct node *node;
    errand_step *run, *done;
    pthread_mutex_t lock; /* held during `run`; guards is_cancelled */
    bool is_cancelled;
    bool is_busy; /* from errand_start until just before `done` */
};

/*
 * Starts an idle errand. `run` may use only what is safe on any thread, and what the core leaves
 * alone while the errand is busy. `done` may come after Raft has closed. A node without a loop, as
 * in the simulator, calls both at once.
 */
void errand_start(struct node *node, struct errand *errand, errand_step *run, errand_step *done);

/* Waits for a `run` that has begun, and prevents one that has not. `done` is not called. */
void errand_cancel(struct errand *errand);

#endif
