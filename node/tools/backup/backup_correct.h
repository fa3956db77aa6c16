/* Replaces the records that a backup took from a faulty ledger before a quorum outvoted it. */
#ifndef NODE_BACKUP_CORRECT_H
#define NODE_BACKUP_CORRECT_H

#include "node/tools/backup/backup_files.h"
#include "node/tools/live_ledger.h"

/*
 * Rewrites the files that `source` contradicts, if a quorum has confirmed `source` and both have
 * the same log entries. EXIT_AGAIN: no quorum has. EXIT_DATA: they differ in another way, and
 * nothing is changed. Every failure leaves a sentence in files->error.
 */
enum exit_status backup_correct(struct backup_files *files, struct live_ledger *source);

#endif
