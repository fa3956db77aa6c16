/* The marker file `offered`: a state that a peer has, and that the next start fetches. */
#ifndef NODE_OFFER_MARKER_H
#define NODE_OFFER_MARKER_H

#include "consensus/consensus.h"
#include "node/datadir/note.h"

extern const struct note_kind note_offered;

struct offer_marker {
    struct consensus_end end;
    struct consensus_peer unlisted[NODES_MAX]; /* the running peers that cluster.conf lacks */
    uint32_t unlisted_count;
};

/* dir_fd is the data directory. The errors are those of note_write. */
enum status MUST_CHECK offer_marker_write(int dir_fd, const struct offer_marker *offer);

/* Reads and removes the file, even a corrupt one. STATUS_NOT_FOUND: there is none. */
enum status MUST_CHECK offer_marker_take(int dir_fd, struct offer_marker *offer);

#endif
