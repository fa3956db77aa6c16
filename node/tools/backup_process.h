/* Process setup for tools that read a ledger while its node may be running. */
#ifndef NODE_BACKUP_PROCESS_H
#define NODE_BACKUP_PROCESS_H

#include <stdbool.h>

/*
 * Does another process have the ledger in this directory open? Call it only while this process does
 * not: closing any descriptor of LMDB's lock file releases the locks of the calling process.
 */
bool backup_ledger_in_use(const char *ledger_path);

/*
 * LMDB identifies readers by process id, and processes in different containers can have the same
 * id. If the id is in use, or is 1, the program continues in a child process; the parent forwards
 * signals and ends as the child does. Call it before the ledger is opened and before any thread
 * starts. Returns false, after printing the reason, if no id is available.
 */
bool backup_process_own_id(const char *ledger_path);

/*
 * While deferred, SIGTERM, SIGINT and SIGHUP do not end the process. The first of them does so when
 * the deferral ends. A read transaction or a temporary file is therefore never left behind.
 */
void backup_signals_defer(bool deferred);

/* One of these signals first removes this temporary ledger. The path is borrowed; NULL: none. */
void backup_signals_remove(const char *ledger_path);

#endif
