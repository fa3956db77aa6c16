/*
 * Among up to three voters, the leader's disk and one follower's are a quorum. So a follower that
 * has flushed an entry of the present term, and hears that the leader has, knows that the entry is
 * committed: a round trip before the leader could say so. The leader alone judges whether the two
 * are a quorum, because only it knows the newest members. libraft gets the deduced commit as the
 * heartbeat that the leader would send later.
 *
 * A follower can thus be ahead of its leader's commit index. Reads must allow for that
 * (consensus_deducible).
 */
#include "base/mutant.h"
#include "consensus/raft/internal.h"

enum { DEDUCE_VOTERS_MAX = 3 };

/* ---- the leader ---------------------------------------------------------------------------- */

/*
 * Whether the two are a quorum for every entry that is not committed yet. The follower must also
 * know that it votes: a leader that crashes and loses an entry does not wait for a non-voter's log.
 */
static bool pair_is_quorum(const struct consensus *consensus, raft_id follower)
{
    const struct raft *raft = consensus->raft;
    const struct consensus_voters voters = members_voters(&raft->configuration);
    const raft_index members_index = raft->configuration_committed_index;
    const raft_index acknowledged = consensus_acknowledged_end(consensus, follower).index;
    return (voters.count <= DEDUCE_VOTERS_MAX || MUTANT("deduces-among-five")) &&
           raft->configuration_uncommitted_index == 0 && members_index <= raft->commit_index &&
           consensus_voters_have(&voters, raft->id) && consensus_voters_have(&voters, follower) &&
           acknowledged > 0 && acknowledged >= members_index;
}

bool deduce_covers(const struct consensus *consensus, unsigned place, raft_index index)
{
    const struct consensus_flushed *told = &consensus->deduce.told[place];
    return told->follower == consensus->raft->configuration.servers[place].id &&
           told->end.term == raft_current_term(consensus->raft) && told->end.index >= index;
}

bool consensus_tell_flushed(struct consensus *consensus, uint32_t peer,
                            struct consensus_flushed *flushed)
{
    const struct raft *raft = consensus->raft;
    const struct consensus_end end = {consensus_term(consensus),
                                      MUTANT("deduces-unflushed") ? consensus_last_index(consensus)
                                                                  : consensus->guard.held};
    if (consensus->closing || consensus_role(consensus) != ROLE_LEADER ||
        consensus_term_at(consensus, end.index) != end.term) {
        return false;
    }
    for (unsigned i = 0; i < raft->configuration.n && i < MEMBERS_MAX; i++) {
        const struct raft_server *server = &raft->configuration.servers[i];
        if (consensus_number(server->id) == peer && consensus->announced[i] != end.index &&
            !deduce_covers(consensus, i, end.index) && pair_is_quorum(consensus, server->id)) {
            *flushed = (struct consensus_flushed){.follower = server->id, .end = end};
            consensus->deduce.told[i] = *flushed;
            consensus->deduce.told_last = end;
            return true;
        }
    }
    return false;
}

uint64_t consensus_deducible(const struct consensus *consensus)
{
    const struct consensus_end told = consensus->deduce.told_last;
    return told.term == consensus_term(consensus) ? told.index : 0;
}

/* ---- a follower ---------------------------------------------------------------------------- */

void deduce_commit(struct consensus *consensus)
{
    struct deduce *deduce = &consensus->deduce;
    struct raft *raft = consensus->raft;
    const raft_index held = consensus->guard.held;
    struct consensus_end end = deduce->heard;
    end.index = end.index < held ? end.index : held;
    if (end.index <= raft->commit_index || !consensus_end_before(&deduce->done, &end) ||
        end.term != raft_current_term(raft) || consensus_role(consensus) != ROLE_FOLLOWER ||
        raft->snapshot.installing || consensus_term_at(consensus, end.index) != end.term) {
        return;
    }
    const struct consensus_voters voters = members_voters(&raft->configuration);
    if (!consensus_voters_have(&voters, raft->id)) {
        return;
    }
    deduce->done = end;
    char address[RAFT_ADDRESS_BYTES];
    consensus_address(consensus->guard.heard_leader, address);
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES,
                                   .server_id = consensus->guard.heard_leader,
                                   .server_address = address,
                                   .append_entries = {.term = end.term,
                                                      .prev_log_index = end.index,
                                                      .prev_log_term = end.term,
                                                      .leader_commit = end.index}};
    deduce->is_delivering = true;
    guard_recv(raft->io, &message);
    deduce->is_delivering = false;
}

/* consensus_watch goes on from here. */
void consensus_hear_flushed(struct consensus *consensus, uint32_t peer,
                            const struct consensus_flushed *flushed)
{
    if (flushed->follower == consensus->raft->id && consensus_leader(consensus) == peer &&
        flushed->end.term == consensus_term(consensus)) {
        consensus->deduce.heard = flushed->end;
    }
}
