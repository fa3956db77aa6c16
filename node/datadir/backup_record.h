/*
 * The marker file `backups`: where backups of this node went, how far they reach, and when. Backup
 * runs and checks write it and the node only reads it, so an operator may delete it at any time.
 */
#ifndef NODE_BACKUP_RECORD_H
#define NODE_BACKUP_RECORD_H

#include "base/bytes.h"
#include "base/limits.h"
#include "base/status.h"

#include <stdbool.h>
#include <stdint.h>

enum { BACKUP_CLOCK_SLACK_S = 60 }; /* a time further in the future is from a wrong clock */

/* A backup directory as a run found or left it. */
struct backup_state {
    uint64_t device, inode;
    uint64_t seq;
};

/* The result of `payledgerd check --from`. */
struct backup_check {
    uint64_t end_s; /* 0: there was none */
    uint8_t status; /* its exit status */
    bool is_full;
    bool lacks_space; /* a full check found intact files, and no space to rebuild the ledger */
};

struct backup_place {
    char path[PATH_BYTES_MAX];
    struct backup_state last;
    uint64_t complete_s, complete_seq; /* start and seq of the last complete run; 0: none */
    struct backup_state lost;          /* what has vanished; after its return, the stray copy */
    uint64_t lost_until_s;             /* until when the loss is reported; 0: there is none */
    bool is_apart;                     /* it would survive the loss of the data's disk */
    struct backup_check check;
    uint64_t merge_warning_s; /* start of the last run whose merge printed a warning; 0: none */
};

struct backup_record {
    uint32_t count;
    struct backup_place places[BACKUP_PLACES_MAX]; /* the most recently used first */
};

/* A file that is absent or unreadable gives an empty record. */
void backup_record_read(int dir_fd, struct backup_record *record);

/* Adds or replaces the place with this path, durably. It keeps the recorded check, unless the
 * directory is another one now. Fails as note_write does. */
enum status MUST_CHECK backup_record_put(int dir_fd, const struct backup_place *place);

/* Records a check of the directory with this device and inode, if it is known and has no later
 * one. Fails as note_write does. */
enum status MUST_CHECK backup_record_check(int dir_fd, const struct backup_state *directory,
                                           const struct backup_check *check, uint64_t now_s);

/* Does `check` replace `old`? Only a full check can clear the failure of a full check. A lack of
 * space never hides corruption. */
bool backup_check_replaces(const struct backup_check *check, const struct backup_check *old,
                           uint64_t now_s);
void backup_check_write(struct buffer *out, const struct backup_check *check);
struct backup_check backup_check_read(struct reader *reader);

/* Compares a known place with what a run finds there, and notes a loss or its end. True if records
 * have vanished since the last run. */
bool backup_place_compare(struct backup_place *place, const struct backup_state *found,
                          bool has_files, uint64_t now_s);

#endif
