/*
 * Imports a data directory with store format 3 and log entries of version 1, as the first release
 * wrote them. Each command is translated into a journal record of today's form and replayed, with
 * its original seq, term, time and outcome. The digest chain is computed again.
 *
 * Only node/tools/survivor.c includes this directory. The old directory is only read.
 */
#ifndef NODE_LEGACY_H
#define NODE_LEGACY_H

#include "node/datadir/convert.h"

/* Is this a data directory of the first release? */
bool legacy_is(const char *path);

/*
 * Keeps the old node from starting until *fd is closed. STATUS_LOCKED: it is running. `error` gets
 * a sentence.
 */
enum status MUST_CHECK legacy_lock(const char *path, int *fd, char *error, size_t error_size);

/*
 * The position of the ledger in the old data directory `from`, without its digest.
 * STATUS_FOREIGN: another store format; STATUS_CORRUPT, STATUS_IO. `error` gets a sentence.
 */
enum status MUST_CHECK legacy_position(const char *from, uint64_t map_bytes,
                                       struct position *position, char *error, size_t error_size);

/*
 * Like convert_remake, from an old data directory. The new ledger is left between
 * ledger_replay_begin and ledger_replay_end, so that legacy_apply can follow.
 */
enum status MUST_CHECK legacy_remake(const char *from, const char *to, uint64_t map_bytes,
                                     struct remade *remade, char *error, size_t error_size);

/*
 * Executes an old log entry by the rules of its release, and replays the records. Sets `count` and
 * `was_void` of *applied. STATUS_CORRUPT: the entry is malformed, or an outcome differs from the
 * one that the leader wrote into the entry. After any error the ledger must be closed.
 */
enum status MUST_CHECK legacy_apply(struct ledger *ledger, struct text entry,
                                    struct applied *applied);

#endif
