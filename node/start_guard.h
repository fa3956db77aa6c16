/*
 * Some steps of a start block the event loop for minutes, such as a conversion of the ledger. All
 * of them survive a kill. The guard is a thread that exits the process with status 0 if the start
 * has not ended START_STOP_MS after a SIGTERM or SIGINT.
 */
#ifndef NODE_START_GUARD_H
#define NODE_START_GUARD_H

#include <pthread.h>
#include <uv.h>

struct start_guard {
    pthread_t thread;
    uv_loop_t loop;
    uv_signal_t terminate, interrupt;
    uv_timer_t deadline;
    uv_async_t end;
};

/* Call it while the signals are still blocked, so that none is missed. Exits on failure. */
void start_guard_open(struct start_guard *guard);
/* The event loop handles the signals alone from now on. Accepts a zeroed guard. */
void start_guard_close(struct start_guard *guard);

#endif
