/*
 * `payledgerd check`: the whole scrub of a node that does not run. It changes nothing. With --full
 * the ledger is also made anew from its records, beside it, compared, and removed.
 */
#ifndef NODE_CHECK_H
#define NODE_CHECK_H

#include "ledger/archive/uncovered.h"
#include "ledger/storage/store.h"
#include "node/datadir/datadir.h"

/* EXIT_DONE with the position that was found whole; else a sentence: EXIT_DATA (damaged, in use or
 * foreign), EXIT_DISK. *end is where the log ends, and is set whenever a start could use the log.
 */
enum exit_status check_run(const struct config *config, bool full, struct position *position,
                           struct consensus_end *end, char *error, size_t error_size);

/* Before `payledgerd moved` accepts a directory: is its log usable, and do its files belong
 * together? Sets stale segments aside. Results as above. */
enum exit_status check_moved(const struct config *config, const struct datadir *dir, char *error,
                             size_t error_size);

/* The exit status of a check that failed with this status. */
static inline enum exit_status exit_of(enum status status)
{
    return status == STATUS_CORRUPT || status == STATUS_FOREIGN ? EXIT_DATA
           : status == STATUS_NEWER                             ? EXIT_NEWER
                                                                : EXIT_DISK;
}

/* Prints a warning if the ledger or backup at `path` has such records. */
void check_uncovered_warn(const char *path, const struct uncovered *uncovered);

#endif
