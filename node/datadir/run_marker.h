/* The marker file `run`, which tells a starting node how its last process ended. */
#ifndef NODE_RUN_MARKER_H
#define NODE_RUN_MARKER_H

#include "base/status.h"

/* In rising order of the risk that the Raft log has lost writes. */
enum last_stop {
    LAST_STOP_CLEAN,
    LAST_STOP_PROCESS, /* the process died, and the machine kept running */
    LAST_STOP_MACHINE  /* the machine has restarted since, or that is unknown */
};

/* dir_fd is the data directory. Without the file, as after an earlier release, the stop is clean.
 */
enum last_stop run_marker_read(int dir_fd);

/* Logs a warning if the boot id is unreadable: no stop is then a LAST_STOP_PROCESS. */
void run_marker_check(void);

/* Stores the least that the next start has to assume. The errors are those of note_write. */
enum status MUST_CHECK run_marker_write(int dir_fd, enum last_stop stop);

#endif
