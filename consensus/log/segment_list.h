/* The files of raft's directory by their names, in the order in which raft 0.22 loads them. */
#ifndef CONSENSUS_SEGMENT_LIST_H
#define CONSENSUS_SEGMENT_LIST_H

#include "consensus/consensus.h"

enum { SEGMENT_NAME_BYTES = 128 }; /* raft reads no longer name */

struct segment_name {
    char text[SEGMENT_NAME_BYTES];
    bool is_open;
    bool is_stale;        /* for the caller to set */
    uint64_t first, last; /* indexes; of an open segment only `first`, which is a mere counter */
    uint64_t inode;
};

struct segment_list {
    struct segment_name *names; /* closed segments by index, then open ones by counter */
    size_t count;
    size_t closed_count;
    struct consensus_end snapshot; /* the newest that has both its files; {0}: there is none */
    char snapshot_name[SEGMENT_NAME_BYTES];
};

/* STATUS_IO with errno, STATUS_NO_MEMORY. */
enum status MUST_CHECK segment_list_open(struct segment_list *list, int dir_fd);
void segment_list_close(struct segment_list *list);
/* Durably deletes the closed segments that begin at or before `index`, oldest first. False with
 * errno. */
bool segment_list_delete(const struct segment_list *list, int dir_fd, uint64_t index);

#endif
