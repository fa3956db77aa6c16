/*
 * What is left where a majority is lost for good: the data directory of a stopped node. Its ledger
 * and its log are only read. All failures leave a sentence in `error`.
 */
#ifndef NODE_SURVIVOR_H
#define NODE_SURVIVOR_H

#include "consensus/consensus.h"
#include "ledger/ledger.h"
#include "node/config/config.h"
#include "node/datadir/audit.h"

/*
 * How far the node in this directory had come: the end of its log, or that of its ledger where a
 * copy brought that further. Of several survivors the furthest has all that the others
 * acknowledged. The log is copied into the directory `room` while it is read. STATUS_CORRUPT: the
 * log cannot be repaired, or has lost its tail; STATUS_IO.
 */
enum status MUST_CHECK survivor_end(struct audit_source *source, const char *room,
                                    struct consensus_end *end, char *error, size_t error_size);

struct survivor_log {
    bool is_ahead;  /* it has commands that the ledger lacks */
    bool has_peers; /* its cluster has other members, whatever cluster.conf says */
};

/* Compares the stopped node's log with this position of its ledger. Otherwise as above. */
enum status MUST_CHECK survivor_log_look(const char *path, const char *room,
                                         const struct position *ledger, struct survivor_log *log,
                                         char *error, size_t error_size);

/*
 * Is the node's data directory one of the first release, which only a restore can read? If so,
 * prints how to proceed, and with `prints_end` where its log ends. `full` also imports it into a
 * temporary directory, to see whether it is whole. The directory is not changed.
 */
bool survivor_needs_import(const struct config *config, bool prints_end, bool full);

struct survivor {
    const char *path;
    const struct config *config; /* of the new node */
    struct position end;         /* of the new ledger, once it is filled */
    uint64_t tail_count;         /* commands in it that only the log had */
};

/* As `fill` of a datadir_origin, whose data is a struct survivor. STATUS_LOCKED: its node runs. */
enum status MUST_CHECK survivor_fill(void *data, const char *path, struct position *end,
                                     char *error, size_t error_size);

/*
 * Opens, for reading, a temporary copy of the ledger in `from`, which has an earlier store format.
 * Its files are already unlinked. `data` is the data directory around it, or NULL. *has_log: the
 * copy also has the commands that were only in the Raft log, as for store format 3.
 */
enum status MUST_CHECK survivor_open_old(const char *data, const char *from, struct ledger **ledger,
                                         bool *has_log, char *error, size_t error_size);

#endif
