/*
 * The marker file `agreed`: positions for which a quorum of voters has reported the same digest.
 * They are facts about the cluster, so they outlast this node's ledger and its incarnation.
 */
#ifndef NODE_AGREED_MARKER_H
#define NODE_AGREED_MARKER_H

#include "base/status.h"
#include "ledger/model/row.h"

/* Beside a ledger of an earlier format, the file is left from before a rollback, and outdated. */
enum { AGREED_STORE_FORMAT = 13 };

struct agreed_marker {
    struct position base;   /* of the last snapshot or state transfer: the Raft log continues it */
    struct position newest; /* at or after `base` */
};

/*
 * dir_fd is the data directory. On failure both positions are that of an empty ledger.
 * STATUS_NOT_FOUND: the ledger is new, or comes from a release that does not record agreement.
 */
enum status agreed_marker_read(int dir_fd, struct agreed_marker *marker);

/* The errors are those of note.h. */
enum status MUST_CHECK agreed_marker_write(int dir_fd, const struct agreed_marker *marker);
enum status MUST_CHECK agreed_marker_remove(int dir_fd);

#endif
