/* Restarts the process in place. Alone in this file, so that the simulator can replace it. */
#include "node/state/internal.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

static const char *const PART = "node";

static void on_stop(int number)
{
    (void)number;
    _exit(EXIT_DONE);
}

/* The loop will not run again, so a stop signal that libuv has caught would be lost in the exec. */
static bool stop_is_wanted(const struct node *node)
{
    (void)signal(SIGTERM, on_stop);
    (void)signal(SIGINT, on_stop);
    return atomic_load(&node->admission.closed) || node->terminate.caught_signals > 0 ||
           node->interrupt.caught_signals > 0;
}

void node_restart(struct node *node)
{
    atomic_store(&node->giving_up, true);
    if (stop_is_wanted(node)) {
        log_info(PART, "stopped; the next start completes the recovery");
        (void)fflush(NULL);
        log_flush(LOG_END_MS);
        _exit(EXIT_DONE);
    }
    /* By its path, so that the process keeps its name; the link itself serves a deleted file. */
    char path[PATH_BYTES_MAX] = {0};
    if (readlink("/proc/self/exe", path, sizeof(path) - 1) <= 0 || access(path, X_OK) != 0) {
        (void)snprintf(path, sizeof(path), "/proc/self/exe");
    }
    const int listener = client_port_suspend(&node->port);
    (void)fflush(NULL);
    log_flush(LOG_STOP_MS);
    /*
     * Closed by exec itself, which ends the other threads first: a descriptor closed before would
     * be given to the next file that one of them opens, while the ledger still writes to its
     * number.
     */
    if (close_range(3, ~0U, CLOSE_RANGE_CLOEXEC) != 0) { /* Linux before 5.11 */
        for (int fd = getdtablesize() - 1; fd >= 3; fd--) {
            (void)fcntl(fd, F_SETFD, FD_CLOEXEC);
        }
    }
    /* Those that come now are for the process to come: what is blocked stays so, and waits. */
    const sigset_t held = signals_held();
    (void)pthread_sigmask(SIG_SETMASK, &held, NULL);
    (void)execve(path, node->argv, client_port_bequeath(listener));
    fail_stop(EXIT_DISK, PART, "cannot restart the process");
}
