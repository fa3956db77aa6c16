/*
 * A follower that knows its leader to be gone does not wait for the election timeout. The voters
 * stand one after the other, so that they do not split the vote. Each begins with a pre-vote, which
 * fails while a quorum still hears the leader. After one election timeout, libraft's randomized
 * timers take over again.
 */
#include "consensus/raft/failover.h"

#include "base/mutant.h"
#include "consensus/raft/internal.h"

/* The longest silence of a stable leader. Without a bound, a late heartbeat of a former leader
 * would prevent every election. */
enum { STABLE_SILENCE_MS_MAX = 6000 };

static raft_time now_of(const struct consensus *consensus)
{
    return consensus->raft->io->time(consensus->raft->io);
}

static raft_time silence_ms(const struct consensus *consensus)
{
    return (raft_time)FAILOVER_SILENT_HEARTBEATS * consensus->raft->heartbeat_timeout;
}

static bool is_other_follower(const struct consensus *consensus, const struct raft_server *server)
{
    return server->role == RAFT_VOTER && server->id != consensus->raft->id &&
           server->id != consensus->guard.heard_leader;
}

/* This node stands `turns` turns after `from`, and one turn later for each voter before it. */
static void stand_after(struct consensus *consensus, raft_time from, unsigned turns)
{
    const struct raft *raft = consensus->raft;
    for (unsigned i = 0; i < raft->configuration.n; i++) {
        const struct raft_server *server = &raft->configuration.servers[i];
        turns += is_other_follower(consensus, server) && server->id < raft->id ? 1 : 0;
    }
    /* A turn outlasts a round trip, or a candidate would start again before its votes arrive. */
    const raft_time near_ms = (raft_time)FAILOVER_TURN_HEARTBEATS * raft->heartbeat_timeout;
    const raft_time far_ms = (raft_time)consensus->endpoint.trip_ms + raft->heartbeat_timeout;
    consensus->failover.stand_at = from + turns * (far_ms > near_ms ? far_ms : near_ms);
}

void consensus_leader_gone(struct consensus *consensus, uint32_t peer)
{
    struct failover *failover = &consensus->failover;
    const struct guard *guard = &consensus->guard;
    if (failover->gone || consensus_number(guard->heard_leader) != peer ||
        guard->heard_term != consensus_term(consensus) || MUTANT("dead-leader-awaited")) {
        return;
    }
    failover->gone = true;
    failover->gone_at = now_of(consensus);
    const raft_time silent_at = guard->heard_at + silence_ms(consensus);
    stand_after(consensus, silent_at > failover->gone_at ? silent_at : failover->gone_at, 0);
}

bool failover_is_leaderless(const struct consensus *consensus)
{
    return consensus->failover.gone && consensus->raft->state != RAFT_LEADER &&
           now_of(consensus) >= consensus->guard.heard_at + silence_ms(consensus);
}

void failover_hear(struct consensus *consensus, struct raft_message *message)
{
    struct failover *failover = &consensus->failover;
    const raft_term term = message_leader_term(message);
    if (!failover->gone) {
        return;
    }
    /* The last messages of a dead leader may arrive after the news of its end. */
    if (term > consensus->guard.heard_term ||
        (term == consensus->guard.heard_term &&
         now_of(consensus) > failover->gone_at + silence_ms(consensus))) {
        failover->gone = false;
    }
    if (message->type != RAFT_REQUEST_VOTE || !failover_is_leaderless(consensus)) {
        return;
    }
    struct raft_request_vote *request = &message->request_vote;
    request->disrupt_leader = true; /* or libraft would reject it for the former leader's sake */
    const uint64_t last = consensus_last_index(consensus);
    const struct consensus_end own = {consensus_term_at(consensus, last), last};
    const struct consensus_end theirs = {request->last_log_term, request->last_log_index};
    if (!consensus_end_before(&theirs, &own)) {
        stand_after(consensus, now_of(consensus), FAILOVER_RETRY_TURNS);
    }
}

static void stand_if_due(struct consensus *consensus, raft_time now)
{
    struct raft *raft = consensus->raft;
    const struct failover *failover = &consensus->failover;
    if (!failover_is_leaderless(consensus) || now < failover->stand_at ||
        now > failover->gone_at + raft->election_timeout ||
        raft->last_stored < raft_last_index(raft)) {
        return;
    }
    if (raft->state == RAFT_FOLLOWER) {
        raft->follower_state.randomized_election_timeout = 0;
    } else if (raft->state == RAFT_CANDIDATE) {
        raft->candidate_state.randomized_election_timeout = 0;
    }
    stand_after(consensus, now, FAILOVER_RETRY_TURNS);
}

/*
 * libraft connects to a peer when it first sends to it, so the first vote between two followers
 * would wait for two handshakes of three round trips each. A rejected vote of the first term, which
 * every node ignores, keeps these connections open.
 */
static void greet_followers(struct consensus *consensus, raft_time now)
{
    const struct raft *raft = consensus->raft;
    if (now < consensus->failover.greet_at || consensus_leader(consensus) == 0) {
        return;
    }
    consensus->failover.greet_at = now + FAILOVER_GREET_MS;
    for (unsigned i = 0; i < raft->configuration.n; i++) {
        const struct raft_server *server = &raft->configuration.servers[i];
        if (is_other_follower(consensus, server) &&
            consensus_link_up(consensus, consensus_number(server->id))) {
            const struct raft_message message = {.type = RAFT_REQUEST_VOTE_RESULT,
                                                 .server_id = server->id,
                                                 .server_address = server->address,
                                                 .request_vote_result = {.term = 1}};
            announce_send(consensus, &message);
        }
    }
}

/*
 * libraft stops pipelining to each follower that it has not heard since `election_timer_start`,
 * which it sets at every tick. New entries would then wait for a heartbeat, or for the response to
 * older ones. Moving that time back gives a follower one election timeout.
 */
static void widen_contact(struct consensus *consensus, raft_time now)
{
    struct raft *raft = consensus->raft;
    struct failover *failover = &consensus->failover;
    const raft_time checked_at = raft->election_timer_start;
    if (failover->contact_term != raft->current_term) {
        failover->contact_term = raft->current_term;
        failover->contact_from = checked_at;
    }
    if (checked_at > failover->contact_from && now > checked_at + raft->election_timeout / 2) {
        failover->contact_from = now; /* this process was stalled, and could not hear anybody */
    }
    if (now > failover->contact_from + raft->election_timeout) {
        failover->contact_from = now - raft->election_timeout;
    }
    raft->election_timer_start = failover->contact_from;
}

bool failover_keeps_leader(const struct consensus *consensus)
{
    const struct guard *guard = &consensus->guard;
    return consensus->failover.stable_leader && !consensus->failover.gone &&
           consensus->raft->state == RAFT_FOLLOWER && guard->heard_leader != 0 &&
           guard->heard_term == consensus_term(consensus) &&
           now_of(consensus) < guard->heard_at + STABLE_SILENCE_MS_MAX &&
           consensus_link_up(consensus, consensus_number(guard->heard_leader));
}

static bool quorum_is_linked(const struct consensus *consensus)
{
    const struct raft *raft = consensus->raft;
    unsigned voters = 0;
    unsigned linked = 0;
    for (unsigned i = 0; i < raft->configuration.n; i++) {
        const struct raft_server *server = &raft->configuration.servers[i];
        if (server->role == RAFT_VOTER) {
            voters++;
            linked += server->id == raft->id ||
                      consensus_link_up(consensus, consensus_number(server->id));
        }
    }
    return linked > voters / 2;
}

/* With `stable_leader`, the election timer does not expire between connected nodes. */
static void hold_timer(struct consensus *consensus, raft_time now)
{
    struct raft *raft = consensus->raft;
    if (failover_keeps_leader(consensus)) {
        raft->election_timer_start = now;
    } else if (raft->state == RAFT_LEADER && quorum_is_linked(consensus) &&
               now >= raft->election_timer_start + raft->election_timeout) {
        /* No later than needed, for the reason given at widen_contact. */
        raft->election_timer_start = now - raft->election_timeout + raft->heartbeat_timeout;
    }
}

void failover_tick(struct raft_io *io)
{
    struct consensus *consensus = consensus_of(io);
    const raft_time now = now_of(consensus);
    if (consensus->raft->state == RAFT_LEADER) {
        consensus->failover.gone = false;
        widen_contact(consensus, now);
    } else if (consensus->started && !consensus->closing) {
        greet_followers(consensus, now);
        stand_if_due(consensus, now);
    }
    if (consensus->failover.stable_leader) {
        hold_timer(consensus, now);
    }
    if (!sole_voter_waits(consensus)) {
        consensus->failover.tick(io);
    }
}
