/*
 * raft's directory while no node runs on it, beyond consensus_format: the log of a cluster whose
 * state is there before it, and what a stopped node's log holds. All failures leave a sentence in
 * `error`.
 */
#ifndef CONSENSUS_OFFLINE_H
#define CONSENSUS_OFFLINE_H

#include "consensus/consensus.h"

/* Where a new log ends. raft would take a snapshot at index 1 for an entry that it can send. */
enum { LOG_FORMATTED_INDEX = 1, LOG_RESTORED_INDEX = 2 };

/*
 * As consensus_format, in an empty directory; but the log begins behind a snapshot of this state,
 * at LOG_RESTORED_INDEX and in its term. So a node that joins later is told to fetch the state.
 */
enum status MUST_CHECK consensus_format_behind(const char *dir,
                                               const struct consensus_manifest *state,
                                               const struct consensus_peer *peers,
                                               uint32_t peers_count, char *error,
                                               size_t error_size);

struct log_reading {
    /* Each entry in order, committed or not; borrowed, and empty for raft's own. May be NULL. */
    void (*on_entry)(void *data, struct consensus_end at, struct text bytes);
    void *data;
    struct consensus_end end; /* set by the reading; {0}: the log is empty */
    bool has_peers;           /* so is this: its newest members are more than one */
};

/* raft closes its open segments as it loads them: the directory is changed. STATUS_CORRUPT,
 * STATUS_IO, STATUS_NOT_FOUND, STATUS_NO_MEMORY. */
enum status MUST_CHECK consensus_log_read(const char *dir, struct log_reading *reading, char *error,
                                          size_t error_size);

/* The manifest in the data file of a snapshot. False where it cannot be read or is none. */
bool consensus_manifest_read(int dir_fd, const char *name, struct consensus_manifest *manifest);

/* Runs raft's own probe for direct and asynchronous I/O in an empty directory. STATUS_IO. */
enum status MUST_CHECK consensus_probe(const char *dir, char *error, size_t error_size);

#endif
