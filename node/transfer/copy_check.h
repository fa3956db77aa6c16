/*
 * Is a fetched copy of the ledger whole, and does it go on from the one that it shall replace? LMDB
 * takes what a page says for granted: a damaged one may lead it anywhere. So a process of its own
 * looks, which may crash.
 */
#ifndef NODE_COPY_CHECK_H
#define NODE_COPY_CHECK_H

#include "base/system/log.h"
#include "ledger/ledger.h"

#include <uv.h>

/* As the seq of `own`: the process only shows whether reading the journal crashes. */
#define COPY_CHECK_READ_ONLY UINT64_MAX

/* payledgerd's word for the process that looks; it is started by a node, not by people. */
#define COPY_CHECK_VERB "check-copy"

/* Further exit statuses of that process: the copy's conversion does not fit the disk or map_mb. */
#define COPY_EXIT_DISK_FULL ((enum exit_status)73)
#define COPY_EXIT_MAP_FULL  EXIT_CONFIG

/* Its main function: EXIT_USAGE, or what copy_check gives. */
int copy_check_main(int argc, char **argv);

/*
 * The scrub, and the records: they must lead to the copy's digest, and from `own` as well.
 * EXIT_DONE; EXIT_DIVERGED: it is whole, and its history is not that of `own` (of a ledger without
 * commands: any is); EXIT_DATA: damaged; EXIT_NEWER; EXIT_DISK: nothing can be said. The log has
 * the reason.
 */
enum exit_status copy_check(const char *dir, uint64_t map_bytes, const struct position *own);

struct copy_checker {
    uv_process_t process;
    bool ended, closed;
    /* Once it has ended. EXIT_DATA also for a crash; EXIT_AGAIN if a stop signal ended it. */
    enum exit_status found;
};

/*
 * Starts the process; the loop runs until it is `closed`. STATUS_IO: it can not be started. If
 * `own` is NULL, the process only tries to open the journal, and finds EXIT_DONE unless it crashes.
 */
enum status MUST_CHECK copy_checker_start(struct copy_checker *checker, uv_loop_t *loop,
                                          const char *dir, uint64_t map_bytes,
                                          const struct position *own);

#endif
