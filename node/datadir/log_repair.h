/* Repairs the Raft log's files at a start, if the ledger has all that they lost. */
#ifndef NODE_LOG_REPAIR_H
#define NODE_LOG_REPAIR_H

#include "ledger/ledger.h"

/*
 * Replaces corrupt or missing entries that are applied, and a corrupt snapshot, with a snapshot of
 * the ledger at `position`. `is_applied`: that position came from this log, not from a peer. Any
 * other damage leaves the directory unchanged, for the audit and libraft to report. A repair that
 * is interrupted can be repeated. False with errno if a write fails.
 */
bool log_repair(const char *raft_path, const struct position *position, bool is_applied,
                bool *is_repaired);

/*
 * Makes the snapshot describe a transferred ledger at `position`, if that has reached it. A repair
 * may have written the snapshot from a wrong ledger. False with errno if a write fails.
 */
bool log_snapshot_rewrite(const char *raft_path, const struct position *position);

struct log_remains {
    uint64_t term;      /* the stored one if log_abandon would leave a usable log, or else 0 */
    bool lacks_members; /* log_members_store must come first */
    uint32_t members;   /* in the file `members`; 0 if that is lost */
};

struct log_remains log_abandon_look(const char *raft_path, const struct position *position,
                                    bool loads);

/* Writes a peer's copy of the file `members`. False with errno. */
bool log_members_store(const char *raft_path, struct text members);

/* Creates SEGMENT_TORN_MARKER durably. False with errno. */
bool log_mark_torn(const char *raft_path);
/* dir_fd is the data directory. True also if that cannot be found out. */
bool log_is_marked_torn(int dir_fd);

/*
 * Cuts a log that is marked as torn at its first damage, and renames the segments from there on to
 * lost-NAME. If a log without visible damage is refused (`loads` is false), its open segments go,
 * or all if it has none. All go too if the rest would end before the ledger's position, and the log
 * then begins there. The term and the vote stay. False with errno if a write fails.
 */
bool log_abandon(const char *raft_path, const struct position *position, bool loads);

/*
 * Gives up the history after `position`: later snapshots are renamed to lost-NAME, and later
 * members are replaced with the file `members` of a peer, if that is not empty. False with errno.
 */
bool log_rewind(const char *raft_path, const struct position *position, struct text members);

#endif
