/*
 * Do the files of a stopped node belong together? An open segment does not say at which index it
 * begins: raft appends whatever it finds under such a name to its log. A copy that was made in two
 * passes can therefore repeat old entries at new indexes, in the current term, and raft then
 * acknowledges the leader's entries at those indexes without storing them.
 *
 * The audit reads the files before raft does, and compares them with each other and with the
 * ledger. A file that is damaged in itself is left to raft and to consensus/log/segment.h.
 */
#ifndef NODE_AUDIT_H
#define NODE_AUDIT_H

#include "ledger/ledger.h"
#include "node/datadir/datadir.h"

enum audit_mode {
    AUDIT_REPORT, /* changes nothing */
    /* Renames open segments that only repeat older entries to stale-open-N. With a ledger, it also
     * deletes the segments that libraft was about to delete (consensus/log/leftover.h). */
    AUDIT_REPAIR
};

/*
 * `ledger` may be NULL; nothing may have been applied to it since it was opened. Failures leave a
 * sentence, and rename nothing unless the disk fails. *end gets the last entry before any damage.
 *   STATUS_EXISTS    AUDIT_REPORT found an open segment that AUDIT_REPAIR would rename
 *   STATUS_CORRUPT   the log must not be used; nothing speaks against the ledger
 *   STATUS_NOT_FOUND the same, because a segment is missing; the term and the vote are intact
 *   STATUS_DIVERGED  log and ledger disagree, or the ledger may have applied wrong entries
 *   STATUS_IO, STATUS_NO_MEMORY
 */
enum status MUST_CHECK audit_run(const struct datadir *dir, struct ledger *ledger,
                                 enum audit_mode mode, struct consensus_end *end, char *error,
                                 size_t error_size);

/*
 * The term of the log's last command whose index or seq a ledger at `state` has reached, or 0. In
 * one history it is at most the state's term, because a leader commits a barrier before its first
 * command. It reads the log up to any damage. Raft must not run.
 */
uint64_t audit_covered_term(const struct datadir *dir, const struct position *state);

/* The data directory of a stopped node, which an offline tool reads. */
struct audit_source {
    const char *data;
    struct position position;                  /* of its ledger */
    struct ledger *ledger;                     /* NULL: the log is audited alone */
    const struct consensus_identity *identity; /* NULL: its owner and its vote are not checked */
    enum audit_mode mode; /* a stale segment may have overwritten a survivor's last entries */
    bool is_legacy;       /* it has store format 3, whose log is neither repaired nor audited */
    bool is_repaired;     /* a result: log_repair has changed the copy */
};

/*
 * Repairs and audits `copy`, a scratch copy of the source's log, as a start does with the log
 * itself. libraft can then load the copy. STATUS_CORRUPT, STATUS_IO, STATUS_NO_MEMORY.
 */
enum status MUST_CHECK audit_copy(struct audit_source *source, const char *copy, char *error,
                                  size_t error_size);

#endif
