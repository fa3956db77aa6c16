/*
 * Reads and writes the two files of a snapshot without libraft, to repair them. The file `members`
 * has the form of a snapshot's .meta file, and keeps a second copy of the committed members.
 */
#ifndef CONSENSUS_SNAPSHOT_FILE_H
#define CONSENSUS_SNAPSHOT_FILE_H

#include "consensus/log/segment_list.h"

#define MEMBERS_FILE "members"

enum { META_HEADER_BYTES = 32 };

struct raft_configuration;

struct snapshot_meta {
    uint64_t index; /* of the entry with these members; 0: they are not known */
    size_t size;
    uint8_t bytes[META_HEADER_BYTES + RAFT_CONFIGURATION_BYTES_MAX];
};

/* `members` is the content of the log entry at `index`. Older members than `meta` are ignored. */
void snapshot_meta_update(struct snapshot_meta *meta, uint64_t index, struct text members);
/* The same from the file NAME + SUFFIX. False if it is missing, unreadable or corrupt. */
bool snapshot_meta_read(int dir_fd, const char *name, const char *suffix,
                        struct snapshot_meta *meta);
/* False if the members are not known. Otherwise the caller closes them. */
bool snapshot_meta_decode(const struct snapshot_meta *meta, struct raft_configuration *members);
/* How many members it lists, with a vote or without. 0 if they are not known. */
uint32_t snapshot_meta_count(const struct snapshot_meta *meta);

/* False if either file is missing, unreadable or corrupt. */
bool snapshot_file_is_whole(int dir_fd, const char *name);
/* Writes the snapshot at the manifest's index and term, in place of the list's newest snapshot if
 * that has the same index. False with errno. */
bool snapshot_file_write(int dir_fd, const struct segment_list *list,
                         const struct consensus_manifest *manifest,
                         const struct snapshot_meta *meta);
/* Durably deletes the snapshots whose term is above `term`. False with errno. */
bool snapshot_files_delete_above(int dir_fd, uint64_t term);

#endif
