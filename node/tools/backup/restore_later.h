/* The changes that a backup has after the point to which it was restored. */
#ifndef NODE_RESTORE_LATER_H
#define NODE_RESTORE_LATER_H

#include "ledger/archive/uncovered.h"
#include "node/tools/backup/backup_files.h"

/*
 * Prints a request for each later change to something in the restored ledger, without the metadata
 * that the backup erases. Adds the later records to `uncovered`. An unreadable file causes only a
 * warning, because it may be the reason for the restore.
 */
void restore_later_print(struct backup_files *files, struct ledger *ledger,
                         struct uncovered *uncovered);

#endif
