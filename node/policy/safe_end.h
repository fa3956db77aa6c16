/*
 * Finds a safe end for a node whose Raft log may be short: a position such that every log that
 * reaches it has all committed entries. docs/internals/recovery.md has the argument.
 */
#ifndef NODE_SAFE_END_H
#define NODE_SAFE_END_H

#include "consensus/consensus.h"

/* What another voter has last told this process. */
struct log_report {
    uint32_t id;
    struct consensus_end end; /* of its log; {0}: it has not reported */
    struct consensus_end led; /* the last term that its process led, and its last index in it */
    uint64_t term;            /* stored when it reported */
    bool is_reachable;
    bool is_cut_off;  /* it hears no quorum of the voters that it knows, so it cannot lead */
    bool is_replaced; /* its disk is lost or faulty, so it is not awaited and does not count */
    bool is_unaware;  /* it only seems so: its log lacks its promotion. It votes and may count */
    bool has_no_term; /* it has stored none, as after `join`, so `term` is that of its status */
};

struct log_reports {
    uint64_t term; /* this node's when it started; no lost entry has a later one */
    struct consensus_end own;
    uint32_t voters;
    bool votes;     /* this node is one of them */
    bool needs_all; /* the voters are not known, so `others` has every peer */
    struct log_report others[MEMBERS_MAX];
    uint32_t others_count;
};

struct safe_end {
    struct consensus_end end;        /* the earliest that the reports prove; never {0} */
    struct consensus_end longest_up; /* among the reachable voters; never {0} */
    uint32_t absent;                 /* the unreachable voter that matters most, or 0 */
    uint32_t slowest;                /* the reachable one that matters most, or 0 */
    bool has_quorum;                 /* enough voters are reachable to elect a leader */
    bool needs_term; /* the reports would be enough if their senders had a later term */
};

struct safe_end safe_end_find(const struct log_reports *reports);

/* Returns the log end of a process that has led `term` or later, if that is before `known`. */
struct consensus_end safe_end_of_leader(const struct log_report *report, uint64_t term,
                                        struct consensus_end known);

/* What holds if either of two sets of voters may have committed the lost entries. */
struct safe_end safe_end_of_both(const struct safe_end *a, const struct safe_end *b);

/* Adds what the reports prove for the `voters` of a peer whose longer log stops at `end`. */
struct safe_end safe_end_of_newer(const struct safe_end *own, const struct safe_end *newer,
                                  uint32_t voters, struct consensus_end end);

#endif
