/* Restarts the process in place. Alone in this file, so that the simulator can replace it. */
#include "node/state/internal.h"

#include <stdio.h>
#include <unistd.h>

static const char *const PART = "node";

void node_restart(struct node *node)
{
    atomic_store(&node->giving_up, true);
    if (atomic_load(&node->admission.closed)) {
        log_info(PART, "stopped; the next start does the rest");
        (void)fflush(NULL);
        log_flush(LOG_END_MS);
        _exit(EXIT_DONE);
    }
    /* By its path, so that the process keeps its name; the link itself serves a deleted file. */
    char path[PATH_BYTES_MAX] = {0};
    if (readlink("/proc/self/exe", path, sizeof(path) - 1) <= 0 || access(path, X_OK) != 0) {
        (void)snprintf(path, sizeof(path), "/proc/self/exe");
    }
    (void)fflush(NULL);
    log_flush(LOG_STOP_MS);
    /*
     * Closed by exec itself, which ends the other threads first: a descriptor closed before would
     * be given to the next file that one of them opens, while the ledger still writes to its
     * number.
     */
    if (close_range(3, ~0U, CLOSE_RANGE_CLOEXEC) != 0) {
        fail_stop(EXIT_DISK, PART, "descriptors can not be closed at the restart");
    }
    /* Those that come now are for the process to come: what is blocked stays so, and waits. */
    const sigset_t held = signals_held();
    (void)pthread_sigmask(SIG_SETMASK, &held, NULL);
    (void)execv(path, node->argv);
    fail_stop(EXIT_DISK, PART, "the process can not be started anew");
}
