/*
 * The note `identity` of a data directory: whose it is, and where `format` put it. A directory that
 * was copied or restored from files has it in another place: then raft's log may be older than what
 * this node has told its peers.
 */
#ifndef NODE_IDENTITY_H
#define NODE_IDENTITY_H

#include "consensus/consensus.h"
#include "node/config/config.h"
#include "node/datadir/inode.h"

struct identity {
    struct consensus_identity self;
    char cluster[CLUSTER_NAME_BYTES_MAX + 1];
    struct inode place;
    struct inode found_at; /* where identity_read found the file; not stored */
};

/* Of this node, as `format` makes it; without a place. */
struct identity identity_of(const struct config *config);

/* It becomes that of a cluster which begins with this ledger: nodes with another one are not of it.
 */
void identity_restore(struct identity *identity, uint64_t seq, const struct digest *digest);
/* Where the logs of this cluster ended before it first ran. */
uint64_t identity_first_index(const struct consensus_identity *self);

/* The same node becomes another member. */
void identity_new_life(struct identity *identity);

/* The nodes that cluster.conf names, this one too, as raft is told of them. */
void identity_peers(const struct config *config, struct consensus_peer peers[NODES_MAX]);

/* Replaces the note in an open directory; it then says where it is itself. STATUS_IO with errno,
 * STATUS_NO_MEMORY. */
enum status MUST_CHECK identity_write(int dir_fd, const struct identity *identity);

/* No node starts there any more. STATUS_IO with errno. */
enum status MUST_CHECK identity_remove(int dir_fd);

/* STATUS_NOT_FOUND, STATUS_NEWER, STATUS_CORRUPT, STATUS_IO with errno, STATUS_NO_MEMORY. */
enum status MUST_CHECK identity_read(int dir_fd, struct identity *identity);

/*
 * Does the node in this directory belong to another user than this process runs as? What this one
 * wrote there, that user's would not open any more. False also where nothing is known: datadir_open
 * says what is wrong then.
 */
bool identity_is_foreign(const char *data, char *error, size_t error_size);

enum identity_place {
    IDENTITY_SAME,    /* where it was written */
    IDENTITY_COPIED,  /* elsewhere */
    IDENTITY_UNKNOWN, /* the file system can not tell */
};

/* Is the note, as it was read from this directory, still where it was written? */
enum identity_place identity_look(int dir_fd, const struct identity *identity);

#endif
