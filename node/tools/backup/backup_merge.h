/*
 * Merges the small files of each past day of a backup, and deletes them a day later. These rules
 * hold after every single change of the directory:
 *
 * 1. A merged file is an ordinary backup file. It has the bytes that a reader would take from the
 *    files that it covers, and their feature level, so every restore gives the same result.
 * 2. Its records equal those of a ledger that a quorum has confirmed, so it hides no correction.
 * 3. A file is deleted only if its cover has been there for a day, by both ledger time and the
 *    local clock. Any listing of the last day thus names the cover.
 * 4. The run that deletes a file has flushed the cover, read it from the disk, and verified it.
 * 5. An intact file with a record that its cover lacks is never deleted.
 * 6. A marker file that is lost, corrupt or copied can only delay the work.
 */
#ifndef NODE_BACKUP_MERGE_H
#define NODE_BACKUP_MERGE_H

#include "base/system/clock.h"
#include "node/tools/backup/backup_files.h"

enum {
    MERGE_SMALL_BYTES = ARCHIVE_PIECE_BYTES / 4, /* larger files are not worth a second upload */
    MERGE_FILES_MAX = 8192,                      /* in one merged file, which bounds one step */
    MERGE_WAIT_S = 86400,                        /* how long a copy of the backup may take */
    MERGE_RUN_MS = 15000, /* no step begins later, so that the next minute's run is not delayed */
    MERGE_FREE_PARTS = 4  /* records that are stored twice may take one part of the free space */
};

struct merge_source {
    struct ledger *ledger;
    uint64_t confirmed_seq; /* a quorum has the ledger's records up to here */
    int64_t ledger_ns;      /* the current ledger time, or an earlier one */
    const struct clock *clock;
    archive_rest rest;
    void *data; /* for `rest` */
};

struct merge_counts {
    uint32_t merged, written, deleted; /* files */
    uint32_t warnings;
};

/*
 * Does one run's share of the work on a locked backup without gaps. A failure prints a warning, and
 * leaves the backup as complete as it was. Afterwards `files` may only be closed.
 */
struct merge_counts backup_merge(struct backup_files *files, const struct merge_source *source);

#endif
