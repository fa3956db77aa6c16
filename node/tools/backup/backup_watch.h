/*
 * Keeps the record of backups for one run or check. A problem with the record only prints a
 * warning, because it must never prevent a backup.
 */
#ifndef NODE_BACKUP_WATCH_H
#define NODE_BACKUP_WATCH_H

#include "node/datadir/backup_record.h"
#include "node/tools/backup/backup_files.h"

struct backup_watch {
    const char *data; /* the node's data directory, borrowed until the end of the run */
    uint64_t begun_s;
    struct backup_place place;
};

/* Warns if the opened backup lacks what an earlier run left there. */
void backup_watch_begin(struct backup_watch *watch, const char *data, struct backup_files *files);

/* Does the same for a run that has failed to open or continue the backup in `to`. */
void backup_watch_unusable(const char *data, const char *to);

/* Records that the backup ends at `seq`. is_complete: it has all payments from before the run.
 * ledger_ns: the current ledger time, which corrects a clock that is ahead; 0: it is not known. */
void backup_watch_end(struct backup_watch *watch, uint64_t seq, bool is_complete,
                      int64_t ledger_ns);

/* Records that this run's merge has printed a warning. */
void backup_watch_merge_warned(struct backup_watch *watch);

/* Compares the backup with the record as a run does, if its node is on this machine. Files that
 * are missing from the end leave a shorter backup, which passes its check. */
void backup_watch_check_begin(const char *from);

/* Records the result of a check in the backup, and in the record of the node that wrote the backup
 * if that node is on this machine. Otherwise the next run carries the result there. */
void backup_watch_checked(const char *from, enum exit_status status, bool is_full,
                          bool lacks_space);

#endif
