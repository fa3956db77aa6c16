/*
 * `payledgerd backup`, `payledgerd check --from` and `payledgerd restore`: a ledger is its own
 * archive, so a backup is its records, and to restore it is to do them again.
 */
#ifndef NODE_BACKUP_H
#define NODE_BACKUP_H

#include "base/system/log.h"
#include "node/config/config.h"

/* Adds what the node's ledger has since the last backup to the directory `to`. The node may run.
 * merges: it then merges old files (backup_merge.h). All print what they did, or why not. */
enum exit_status backup_run(const struct config *config, const char *to, bool merges);

/* How much of a backup is taken: whole entries, none of which goes beyond. */
struct backup_until {
    uint64_t seq;
    int64_t time_ns;
};

/* Makes the data directory of this node, of a new cluster, from a backup; until the node first
 * starts, another run goes on where it ends. only_continues: it never begins one, which would give
 * a lost voter its old vote without its log. */
enum exit_status restore_run(const struct config *config, const char *from,
                             const struct backup_until *until, bool only_continues);

/* The same from the data directory of a stopped node, where the majority is lost for good. */
enum exit_status restore_survivor(const struct config *config, const char *from);

/* Is a backup whole? full: also makes the ledger from it, within the directory, and removes it.
 * A failure is always recorded for status, and a success only with records_pass. */
enum exit_status restore_check(const char *from, bool full, bool records_pass);

#endif
