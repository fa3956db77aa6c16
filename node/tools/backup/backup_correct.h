/* Replaces the records that a backup took from a faulty ledger before a quorum outvoted it. */
#ifndef NODE_BACKUP_CORRECT_H
#define NODE_BACKUP_CORRECT_H

#include "node/tools/backup/backup_files.h"
#include "node/tools/live_ledger.h"

#define BACKUP_LOSS_ADVICE                                                                         \
    "the cluster may have lost payments, as after `payledgerd proceed` or a rollback of its "      \
    "disks. Keep this backup, which may have their only copy, and back up to a new directory. "    \
    "See docs/operations/recovery.md#after-a-loss-of-payments"

/* Did the same log entry make the last record of `piece` in the ledger? If not, the cluster has
 * lost payments, which the backup must keep. */
bool backup_has_same_entries(struct ledger *ledger, struct archive_piece piece);

/* Has a quorum confirmed the results of `source` up to its barrier? */
bool backup_is_confirmed(const struct live_ledger *source);

/*
 * Rewrites the files that `source` contradicts, if a quorum has confirmed `source` and both have
 * the same log entries. EXIT_AGAIN: no quorum has. EXIT_DATA: they differ in another way, and
 * nothing is changed. Every failure leaves a sentence in files->error.
 */
enum exit_status backup_correct(struct backup_files *files, struct live_ledger *source);

#endif
