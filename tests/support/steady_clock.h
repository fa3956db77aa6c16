/*
 * Replaces the process's CLOCK_MONOTONIC with one that leaves out stalls, also for libuv and
 * libraft. At most 25 ms pass between two readings, so pausing a test causes no timeout in it.
 * After a stall the clock lags the kernel's, so waits for an absolute time end early.
 */
#ifndef TESTS_SUPPORT_STEADY_CLOCK_H
#define TESTS_SUPPORT_STEADY_CLOCK_H

/*
 * For a test with one event loop, which must wake often. Time stops while that loop is blocked.
 * TCP_USER_TIMEOUT is ignored, because the kernel would count the stalls.
 */
void steady_clock_install(void);
/* For any other test. A thread keeps reading the clock until the process ends. */
void steady_clock_run(void);
/* The calling thread keeps the kernel's clock, as queue_wait() needs. */
void steady_clock_exempt_thread(void);

#endif
