/*
 * Which change of the members a leader makes next. It follows from raft's members and from what the
 * nodes say of themselves, and from nothing else: a leader that dies half-way leaves nothing that
 * its successor would have to know.
 *
 *     another life speaks:   spare -> standby -> has the log -> the old life goes -> votes
 *     cluster.add:           the same without an old life; at least two together
 */
#ifndef NODE_MEMBERS_H
#define NODE_MEMBERS_H

#include "consensus/consensus.h"

/* What a leader knows of a node, itself included. */
struct members_node {
    uint32_t id;
    uint64_t raft_id; /* its present life; 0: none was ever heard */
    bool reachable;
    bool alone;    /* for MEMBERS_SILENT_MS no other life of it was heard */
    bool wanted;   /* somebody has just said: cluster.add */
    bool unwanted; /* ... cluster.remove */
    /* For members_force. */
    bool stands_aside; /* by its own log it has no vote */
    bool can_rejoin;   /* it is quarantined, and waits to become another incarnation */
    bool knows_more;   /* it knows a node that is absent, or has a longer log than this one */
    bool is_unlisted;  /* cluster.conf does not have it */
    bool has_log;
};

struct members_view {
    struct members_node nodes[NODES_MAX];
    uint32_t nodes_count;
    uint64_t own_id;     /* the leader's */
    uint64_t last_index; /* of its log */
    /* For members_force: the voters after a later change, which a running node's log has lost. */
    struct consensus_voters lost;
    /* The voters before the log's last change, unless that is known to be committed. */
    struct consensus_voters earlier;
};

struct members_step {
    bool is_due;
    enum member_change change;
    uint64_t raft_id;
};

/* In how many lives the node with this number is a member, with a vote or without. */
uint32_t members_lives(const struct consensus_members *members, uint32_t number);

/*
 * Has the operator deleted this member from cluster.conf? That is certain only of one with which
 * the cluster was formatted. For any other, the file may be older than the member.
 */
bool members_is_deleted(uint64_t raft_id, bool is_unlisted);

struct members_step members_next(const struct consensus_members *members,
                                 const struct members_view *view);

struct members_forced {
    struct consensus_voters voters;
    uint32_t absent;    /* an absent voter, or else a replaced one; 0: no change gives a quorum */
    bool all_run;       /* no voter is absent */
    bool is_lossless;   /* every member runs, and every committed entry is on an intact disk */
    bool awaits_rejoin; /* `voters` still has an incarnation that is about to end */
};

/*
 * The change that gives the running nodes a quorum which they lack: new incarnations take the votes
 * of their old ones, and an even number of voters gains one. If that is not enough, the voters of a
 * change that the log has missed are tried.
 */
struct members_forced members_force(const struct consensus_members *members,
                                    const struct members_view *view);

/*
 * The voters of a lossless change that no operator has confirmed, or {0} if there are none. The
 * replaced machines may return, so a quorum needs every node with which they could form another.
 */
struct consensus_voters members_unanimous(const struct consensus_members *members,
                                          const struct members_view *view);

#endif
