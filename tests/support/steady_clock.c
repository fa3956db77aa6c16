#include "tests/support/steady_clock.h"

#include "base/check.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { SECOND_NS = 1000000000, STEP_NS_MAX = 25000000, TICK_US = 10000 };

/* Relaxed, or reading the time would order threads and hide races from the thread sanitizer. */
static _Atomic uint64_t read_ns, passed_ns;
static _Atomic bool is_installed, is_running;
static _Thread_local bool is_exempt;

static uint64_t machine_ns(void)
{
    struct timespec now = {0};
    (void)syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * SECOND_NS + (uint64_t)now.tv_nsec;
}

static uint64_t steady_ns(void)
{
    uint64_t before_ns = atomic_load_explicit(&read_ns, memory_order_relaxed);
    const uint64_t now_ns = machine_ns();
    uint64_t step_ns = now_ns - before_ns < STEP_NS_MAX ? now_ns - before_ns : STEP_NS_MAX;
    if (!atomic_compare_exchange_strong_explicit(&read_ns, &before_ns, now_ns, memory_order_relaxed,
                                                 memory_order_relaxed)) {
        step_ns = 0; /* another thread counts this step */
    }
    return atomic_fetch_add_explicit(&passed_ns, step_ns, memory_order_relaxed) + step_ns;
}

void steady_clock_install(void)
{
    if (!is_installed) {
        read_ns = passed_ns = machine_ns();
        is_installed = true;
    }
}

static void *tick(void *data)
{
    sigset_t all;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_BLOCK, &all, NULL);
    while (is_running) {
        (void)usleep(TICK_US);
        (void)steady_ns();
    }
    return data;
}

void steady_clock_run(void)
{
    steady_clock_install();
    if (!atomic_exchange(&is_running, true)) {
        pthread_t thread;
        const int result = pthread_create(&thread, NULL, tick, NULL);
        assert(result == 0);
        (void)pthread_detach(thread);
    }
}

void steady_clock_exempt_thread(void)
{
    is_exempt = true;
}

/* Replaces the C library's function, also in shared libraries. */
int clock_gettime(clockid_t clock_id, struct timespec *tp)
{
    if (is_exempt || !atomic_load(&is_installed) ||
        (clock_id != CLOCK_MONOTONIC && clock_id != CLOCK_MONOTONIC_COARSE)) {
        return (int)syscall(SYS_clock_gettime, clock_id, tp);
    }
    const uint64_t now_ns = steady_ns();
    *tp = (struct timespec){.tv_sec = (time_t)(now_ns / SECOND_NS),
                            .tv_nsec = (long)(now_ns % SECOND_NS)};
    return 0;
}

int setsockopt(int fd, int level, int optname, const void *optval, socklen_t optlen)
{
    if (is_installed && !is_running && level == IPPROTO_TCP && optname == TCP_USER_TIMEOUT) {
        return 0;
    }
    return (int)syscall(SYS_setsockopt, fd, level, optname, optval, optlen);
}
