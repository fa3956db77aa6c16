/* Stops the node on failed writes that raft only traces and otherwise ignores. */
#include "consensus/raft/guard.h"

#include "base/check.h"
#include "base/mutant.h"
#include "base/system/log.h"
#include "consensus/raft/internal.h"

#include <string.h>

/*
 * Messages of raft 0.22 that tell of a write that failed and is retried, wrongly retried, or
 * forgotten. The unit test provokes the most important ones with the installed library.
 */
static const char *const FATAL_MESSAGES[] = {
    "retry failed write",        /* an append: the retry runs on a wild pointer */
    "retry snapshot write",      /* a manifest */
    "retry creating segment",    /* no space, or no file */
    "can't create segment",      /**/
    "prepare segment",           /* ... failed, ... ready failed, ... start failed */
    "setup writer for",          /**/
    "truncate index",            /* a truncation could not be queued */
    "start to truncate segment", /* closing a segment could not be queued */
    "truncate segment ",         /* closing or truncating one failed */
    "unlink segment",            /* a truncation did not end */
    "sync data directory",       /**/
    "snapshot creation failed",  /**/
    "snapshot.meta creation failed",
    "store snapshot",
    "write segment",
    "short write",
    "write failed",
    "conflicting terms",                             /* this log contradicts a committed entry */
    "can't submit no-op after converting to leader", /* leads without being able to */
};

bool guard_message_is_fatal(const char *message)
{
    /* Reading one back at start; "store snapshot" below means writing one. */
    static const char restoring[] = "restore snapshot";
    if (strncmp(message, restoring, sizeof(restoring) - 1) == 0) {
        return false;
    }
    for (size_t i = 0; i < ARRAY_COUNT(FATAL_MESSAGES); i++) {
        if (strstr(message, FATAL_MESSAGES[i]) != NULL) {
            return true;
        }
    }
    return false;
}

/* Called on the loop and on threads of libuv's pool. */
void guard_trace(struct raft_tracer *tracer, int type, const void *info)
{
    struct guard *guard = tracer->impl;
    if (type != RAFT_TRACER_DIAGNOSTIC || info == NULL) {
        return;
    }
    const struct raft_tracer_info *trace = info;
    const char *message = trace->diagnostic.message;
    if (message == NULL) {
        return;
    }
    if (!guard->closing && guard_message_is_fatal(message) && !MUTANT("errors-ignored")) {
        guard_count_error(guard);
        fail_stop(EXIT_DISK, "raft", "cannot write the Raft log: %s%s (%s:%d)", message,
                  consensus_hint(message), trace->diagnostic.file, trace->diagnostic.line);
    }
    log_debug("raft", "%s", message);
}
