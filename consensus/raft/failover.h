/*
 * Decides when a node gives up on its leader, and when a leader gives up on its followers. Only
 * availability depends on these timers: no read, vote or recovery rule treats them as a lease.
 */
#ifndef CONSENSUS_FAILOVER_H
#define CONSENSUS_FAILOVER_H

#include <raft.h>

struct consensus;

struct failover {
    raft_io_tick_cb tick; /* libraft's */
    bool stable_leader;   /* see struct consensus_options */

    /* On a leader: followers that were heard since `contact_from` count as reachable. */
    raft_term contact_term;
    raft_time contact_from;

    /* Elsewhere: the leader that was heard last is known to be gone. */
    bool gone;
    raft_time gone_at;
    raft_time stand_at; /* when this node next asks for votes */
    raft_time greet_at; /* when it next uses its connections to the other followers */
};

/* Replaces libraft's tick, and calls it. */
void failover_tick(struct raft_io *io);

/* Sees each message before libraft does, and may change it. */
void failover_hear(struct consensus *consensus, struct raft_message *message);

/* The leader is known to be gone, and its heartbeats have stopped. */
bool failover_is_leaderless(const struct consensus *consensus);

/* With `stable_leader`: this follower keeps its leader, even if the leader is silent. */
bool failover_keeps_leader(const struct consensus *consensus);

#endif
