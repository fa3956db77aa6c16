/*
 * libraft makes a sole voter leader without an election: in the term that it led before, and during
 * the start, before the node can judge its log. Non-voters may have entries of that term which the
 * voter's own disk missed, and would take its new entries at those indexes for the ones they have.
 * This file therefore holds the election, and libraft never gets to do it.
 */
#include "consensus/raft/internal.h"

#include "base/mutant.h"

int sole_voter_start(struct raft *raft)
{
    const raft_id id = raft->id;
    raft->id = 0; /* libraft then finds itself in no list of members */
    const int error = raft_start(raft);
    raft->id = id;
    return error;
}

bool sole_voter_waits(const struct consensus *consensus)
{
    const struct raft *raft = consensus->raft;
    if (raft->state != RAFT_FOLLOWER) {
        return false;
    }
    const struct consensus_voters voters = members_voters(&raft->configuration);
    return voters.count == 1 && voters.raft_ids[0] == raft->id;
}

void sole_voter_stand(struct consensus *consensus)
{
    struct raft *raft = consensus->raft;
    const struct consensus_callbacks *callbacks = &consensus->callbacks;
    if (!sole_voter_waits(consensus) || consensus_leader(consensus) != 0 ||
        raft->last_stored < raft_last_index(raft) || raft->snapshot.installing) {
        return;
    }
    const bool is_restricted =
        consensus->vote_floor.term != 0 ||
        (callbacks->may_stand != NULL && !callbacks->may_stand(consensus->data));
    if (is_restricted && !MUTANT("sole-voter-unrestricted")) {
        return;
    }
    /* The term of a newly formatted log has had no leader. The guard checks both writes. */
    const bool is_first = raft->current_term == 1 && raft_last_index(raft) == 1;
    if ((!is_first || raft->voted_for != 0) && !MUTANT("sole-voter-keeps-term")) {
        (void)raft->io->set_term(raft->io, ++raft->current_term);
    }
    raft->voted_for = raft->id;
    (void)raft->io->set_vote(raft->io, raft->id);
    raft->election_timer_start = 0;
    raft->follower_state.randomized_election_timeout = 0;
    consensus->failover.tick(raft->io);
}
