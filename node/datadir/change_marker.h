/* The marker file `change`: the newest change of the voters that the Raft log began to store. */
#ifndef NODE_CHANGE_MARKER_H
#define NODE_CHANGE_MARKER_H

#include "consensus/consensus.h"

/*
 * dir_fd is the data directory. Without the file, *change is zeroed. A file of release 0.4.0 has
 * only the position, and no voters. The other errors are those of note_read.
 */
enum status MUST_CHECK change_marker_read(int dir_fd, struct voters_change *change);

/* Stores the change, unless the marker has one that follows it. The errors are note_write's. */
enum status MUST_CHECK change_marker_advance(int dir_fd, const struct voters_change *change);

enum status MUST_CHECK change_marker_remove(int dir_fd);

#endif
