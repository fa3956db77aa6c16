/* Watches the log's files while the node runs. Without log_watch_open it does nothing. */
#ifndef CONSENSUS_LOG_WATCH_H
#define CONSENSUS_LOG_WATCH_H

#include "consensus/raft/snapshot_file.h"

struct log_watch {
    bool is_open;
    int dir_fd;
    struct snapshot_meta members; /* as in MEMBERS_FILE */
    uint64_t look_at_ms, scrub_at_ms;
    struct segment_list before; /* the last listing that counted, */
    uint64_t before_version;    /* and guard_files_version() at that time */
    bool suspects;              /* the last look missed an open segment */
    /* One look. A thread of libuv's pool owns the rest while `looks` is set. */
    bool looks;
    uv_work_t work;
    uint64_t version, held; /* of the guard, when the look began */
    enum status status;
    struct segment_list list;
    bool scrubs;
    uint64_t scrubbed_index; /* the scrub continues with the segment after it */
    size_t scrubbed_bytes;
    const struct segment_name *corrupt; /* in `list` */
    bool snapshot_is_whole, members_are_whole;
};

/* Once raft has started. False with errno. */
bool log_watch_open(struct consensus *consensus, const char *dir);
/* In each round of the loop. */
void log_watch_run(struct consensus *consensus);
/* Before a leader's snapshot of this term replaces the log. libraft orders snapshots by term, so it
 * would prefer those that an abandoned history has left in a later one. */
void log_watch_install(const struct log_watch *watch, uint64_t term);
/* When nothing holds the endpoint any more. */
void log_watch_close(struct log_watch *watch);

#endif
