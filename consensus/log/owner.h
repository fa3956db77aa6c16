/*
 * The file `owner` in raft's directory: the cluster and member that the log belongs to, and its
 * last vote. raft's own files name neither, and its files of term and vote have no checksum.
 *
 * The file is written after raft's, and a program that does not know it leaves it alone. So it can
 * lag behind, or be absent, but it is never ahead.
 */
#ifndef CONSENSUS_OWNER_H
#define CONSENSUS_OWNER_H

#include "consensus/consensus.h"

struct log_owner {
    struct consensus_identity identity;
    int fd;
    bool is_open;
};

/*
 * Changes nothing. STATUS_CORRUPT with a sentence: the directory is another member's, or its term
 * and vote are older than its last recorded vote or than `last_term`, that of its last entry.
 * STATUS_DIVERGED: it is another cluster's, as the ledger beside it may then be.
 */
enum status MUST_CHECK log_owner_check(int dir_fd, const struct consensus_identity *identity,
                                       uint64_t last_term, char *error, size_t error_size);

/* Opens the file for votes, and writes it if it is absent or damaged. STATUS_NOT_FOUND (no
 * directory) or STATUS_IO, with a sentence. */
enum status MUST_CHECK log_owner_open(struct log_owner *owner, const char *dir,
                                      const struct consensus_identity *identity, char *error,
                                      size_t error_size);
/* Durable on return. False with errno. */
bool log_owner_vote(const struct log_owner *owner, uint64_t term, uint64_t vote);
void log_owner_close(struct log_owner *owner);

/* Raft's stored term, or 0 if it cannot be read. */
uint64_t log_owner_term(int dir_fd);

#endif
