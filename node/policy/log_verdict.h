/*
 * Decides whether a node may vote with its Raft log. Every start, every peer's report and the
 * simulator ask this one table. docs/internals/recovery.md explains its rows.
 */
#ifndef NODE_LOG_VERDICT_H
#define NODE_LOG_VERDICT_H

#include <stdbool.h>

/* What the repair, the audit and libraft have found so far. */
enum log_files {
    FILES_INTACT,
    FILES_SHORT,      /* the log loads, but ends before the ledger */
    FILES_DAMAGED,    /* a segment is corrupt or missing, beyond repair */
    FILES_UNTRUSTED,  /* the term or vote is lost, or the files do not belong together */
    FILES_CONTRADICT, /* the log contradicts a ledger that a peer could replace */
};

/* What an earlier process has left in the marker file `doubt`. */
enum log_doubt { DOUBT_NONE, DOUBT_ENTRIES, DOUBT_VOTE };

/* What a peer remembers of this node that its disk lacks. */
enum log_memory { MEMORY_NONE, MEMORY_ENTRIES, MEMORY_TERM };

struct log_facts {
    enum log_files files;
    enum log_doubt doubt;
    enum log_memory memory;
    bool is_copy;    /* of a data directory, in a cluster that has other nodes */
    bool is_unclean; /* the last stop was, or the log is torn */
};

/* In rising order of distrust. */
enum log_verdict {
    VERDICT_VOTE,
    VERDICT_RESTRICT, /* it votes only for a log that reaches a safe end */
    VERDICT_RESUME,   /* it rejoins, or cuts the log and keeps its vote if the others need that */
    VERDICT_COPY,     /* it rejoins, and the others must expect its original to have entries */
    VERDICT_REJOIN,
    VERDICT_FETCH, /* it replaces its ledger, and the next start decides again */
};

enum log_verdict log_verdict(const struct log_facts *facts);

/* The cluster around a node with VERDICT_RESUME. */
struct resume_facts {
    bool is_needed;    /* the other voters have no leader, and are a quorum only with this node */
    bool has_absent;   /* one of them is absent, and may have had the only other copy of an entry */
    bool is_replaced;  /* the only absent ones have replaced or suspect disks */
    bool leader_runs;  /* a running process led the node's last term, and so has every entry */
    bool can_refill;   /* a reachable log has all that the node is known to have lost */
    bool is_commanded; /* the operator has said to go on without the absent voter */
};

bool log_may_resume(const struct resume_facts *facts);

#endif
