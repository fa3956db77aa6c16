/*
 * The marker file `backups`: where backups of this node went, how far they reach, and when. Backup
 * runs write it and the node only reads it, so an operator may delete it at any time.
 */
#ifndef NODE_BACKUP_RECORD_H
#define NODE_BACKUP_RECORD_H

#include "base/limits.h"
#include "base/status.h"

#include <stdbool.h>
#include <stdint.h>

/* A backup directory as a run found or left it. */
struct backup_state {
    uint64_t device, inode;
    uint64_t seq;
};

struct backup_place {
    char path[PATH_BYTES_MAX];
    struct backup_state last;
    uint64_t complete_s, complete_seq; /* start and seq of the last complete run; 0: none */
    struct backup_state lost;          /* what has vanished; after its return, the stray copy */
    uint64_t lost_until_s;             /* until when the loss is reported; 0: there is none */
};

struct backup_record {
    uint32_t count;
    struct backup_place places[BACKUP_PLACES_MAX]; /* the most recently used first */
};

/* A file that is absent or unreadable gives an empty record. */
void backup_record_read(int dir_fd, struct backup_record *record);

/* Adds or replaces the place with this path, durably. Fails as note_write does. */
enum status MUST_CHECK backup_record_put(int dir_fd, const struct backup_place *place);

/* Compares a known place with what a run finds there, and notes a loss or its end. True if records
 * have vanished since the last run. */
bool backup_place_compare(struct backup_place *place, const struct backup_state *found,
                          bool has_files, uint64_t now_s);

#endif
