/*
 * What this node learns to be committed from a peer that does not lead.
 *
 * raft tells its followers what is committed only through a leader. Where the leader is gone and a
 * majority can not be had without a node that first needs a copy of the state
 * (docs/internals/replication.md), the copy must come from a node that has the entries and nobody
 * who says that they are committed. The node without the state can say it: the snapshot that raft
 * handed it ends with an entry that is.
 *
 * It is put to raft as what it is in its own language: an empty message that a leader of the
 * present term might send, with the entry as the one before, and as the commit index. raft compares
 * index and term with its log, takes and cuts nothing, and applies. Neither term nor vote change.
 * What else changes is that raft waits another election timeout for that "leader", which on_role
 * never sees.
 */
#include "consensus/consensus.h"

#include "base/check.h"
#include "base/mutant.h"
#include "base/system/log.h"
#include "consensus/raft/internal.h"

enum { HEED_LOOKS_LOGGED = 3, CONTRADICTED_LOOKS = 3 };

uint64_t consensus_snapshot_index(const struct consensus *consensus)
{
    return consensus->raft->trail.snapshot.index;
}

uint64_t consensus_term_at(const struct consensus *consensus, uint64_t index)
{
    const struct raft_trail *trail = &consensus->raft->trail;
    for (unsigned i = trail->front; index > trail->offset && i != trail->back;
         i = (i + 1) % trail->size) {
        /* Each record ends one term's entries, in the order of the log. */
        if (index <= trail->records[i].index) {
            return trail->records[i].term;
        }
    }
    return index != 0 && index == trail->snapshot.index ? trail->snapshot.term : 0;
}

struct consensus_end consensus_last_within(const struct consensus *consensus,
                                           struct consensus_end end)
{
    const struct raft_trail *trail = &consensus->raft->trail;
    uint64_t index = 0;
    for (unsigned i = trail->front; i != trail->back && trail->records[i].term <= end.term;
         i = (i + 1) % trail->size) {
        index = trail->records[i].index < end.index ? trail->records[i].index : end.index;
    }
    const uint64_t term = consensus_term_at(consensus, index);
    return term == 0 ? (struct consensus_end){0} : (struct consensus_end){term, index};
}

bool consensus_end_before(const struct consensus_end *a, const struct consensus_end *b)
{
    return a->term < b->term || (a->term == b->term && a->index < b->index);
}

struct consensus_end consensus_stored_end(const struct consensus *consensus)
{
    return consensus->guard.stored;
}

struct consensus_end consensus_acknowledged_end(const struct consensus *consensus, uint64_t raft_id)
{
    raft_index index = 0;
    if (consensus_role(consensus) != ROLE_LEADER ||
        raft_match_index(consensus->raft, raft_id, &index) != 0) {
        return (struct consensus_end){0};
    }
    const uint64_t term = consensus_term_at(consensus, index);
    return term == 0 ? (struct consensus_end){0} : (struct consensus_end){term, index};
}

struct consensus_end consensus_committed_end(const struct consensus *consensus)
{
    /* At a start raft only knows its snapshot, but the owner's state is further. */
    const uint64_t applied = consensus_last_applied(consensus);
    const uint64_t had = consensus->guard.applied;
    const uint64_t index = applied > had ? applied : had;
    const uint64_t term = consensus_term_at(consensus, index);
    return term == 0 ? (struct consensus_end){0} : (struct consensus_end){term, index};
}

void consensus_heed_committed(struct consensus *consensus, uint32_t peer, struct consensus_end end)
{
    consensus->heed.end = end;
    consensus->heed.peer = peer;
}

/*
 * In raft a node that lacks a committed entry can not be elected, so no healthy cluster loses a
 * vote here. Where this node's log is the longer one, raft refuses by itself, and answers. So only
 * a vote is dropped that would help to elect a leader without acknowledged payments.
 */
bool committed_forbids(struct consensus *consensus, const struct raft_message *message)
{
    struct heed *heed = &consensus->heed;
    if (message->type != RAFT_REQUEST_VOTE || heed->over || MUTANT("committed-unheeded")) {
        return false;
    }
    const struct consensus_end asks = {message->request_vote.last_log_term,
                                       message->request_vote.last_log_index};
    const uint64_t last = consensus_last_index(consensus);
    const struct consensus_end own = {consensus_term_at(consensus, last), last};
    if (!consensus_end_before(&asks, &heed->end) || consensus_end_before(&asks, &own)) {
        return false;
    }
    heed->refused = message->server_id;
    return true;
}

void consensus_restrict_vote(struct consensus *consensus, struct consensus_end end)
{
    consensus->vote_floor = end;
}

/* libraft takes the term of a vote request, and rejects the request for its empty log. */
bool consensus_raise_term(struct consensus *consensus, uint32_t peer, uint64_t term)
{
    struct raft *raft = consensus->raft;
    if (consensus->closing || term <= raft_current_term(raft) || consensus_leader(consensus) != 0 ||
        raft_last_index(raft) == 0 || endpoint_meet(&consensus->endpoint, peer) == NULL) {
        return false;
    }
    const uint64_t raft_id = endpoint_raft_id(&consensus->endpoint, peer);
    char address[RAFT_ADDRESS_BYTES];
    consensus_address(raft_id, address);
    struct raft_message message = {
        .type = RAFT_REQUEST_VOTE,
        .server_id = raft_id,
        .server_address = address,
        .request_vote = {.term = term, .candidate_id = raft_id, .disrupt_leader = true}};
    if (message_objection(&message, raft, 0, 0) != NULL) {
        return false;
    }
    consensus->guard.recv(raft->io, &message);
    assert(raft_current_term(raft) != term || raft_voted_for(raft) == 0);
    return true;
}

/* Without the results of its pre-vote, this node neither raises its term nor wins. */
bool vote_is_restricted(const struct consensus *consensus, const struct raft_message *message)
{
    if (message->type == RAFT_REQUEST_VOTE) {
        const struct consensus_end asks = {message->request_vote.last_log_term,
                                           message->request_vote.last_log_index};
        return consensus_end_before(&asks, &consensus->vote_floor);
    }
    return consensus->vote_floor.term != 0 &&
           (message->type == RAFT_REQUEST_VOTE_RESULT || message->type == RAFT_TIMEOUT_NOW);
}

/* Who truly knows more is elected after a few tries: a peer that is not is broken, or lies. */
static void heed_look(struct consensus *consensus)
{
    struct heed *heed = &consensus->heed;
    if (heed->refused == 0 && heed->looks == 0) {
        return;
    }
    if (consensus_leader(consensus) != 0) {
        heed->refused = heed->looks = heed->waited_ms = 0;
        return;
    }
    /* Those that come together were on their way, or kept back, while the entry was committed. */
    if (heed->refused != 0 && ++heed->looks == HEED_LOOKS_LOGGED) {
        /* Without two of three nobody could have committed it. */
        const bool forgot = consensus->endpoint.peers_count == 3;
        log_write(forgot ? LOG_ERROR : LOG_INFO, "raft",
                  "not voting for node %llu: node %u reports that index=%llu of term=%llu is "
                  "committed, and neither the candidate nor this node has it%s",
                  heed->refused, heed->peer, (unsigned long long)heed->end.index,
                  (unsigned long long)heed->end.term,
                  forgot ? ": one of their disks has lost writes "
                           "(docs/reference/recovery.md#different-histories)"
                         : "");
    }
    heed->refused = 0;
    heed->waited_ms += GUARD_PERIOD_MS;
    if (heed->waited_ms / RAFT_HEED_TIMEOUTS >= consensus->election_timeout_ms && !heed->over) {
        heed->over = true;
        log_error("raft",
                  "no leader for %u s: node %u, which reports that index=%llu of term=%llu is "
                  "committed, has not become leader either. Votes no longer depend on that report",
                  heed->waited_ms / 1000, heed->peer, (unsigned long long)heed->end.index,
                  (unsigned long long)heed->end.term);
    }
}

static bool differs(const struct consensus *consensus, uint64_t index, uint64_t term)
{
    const uint64_t own = consensus_term_at(consensus, index);
    return index <= raft_commit_index(consensus->raft) && own != 0 && own != term;
}

static bool contradicts(const struct consensus *consensus, const struct raft_append_entries *append)
{
    bool found = differs(consensus, append->prev_log_index, append->prev_log_term);
    for (unsigned i = 0; i < append->n_entries && !found; i++) {
        found = differs(consensus, append->prev_log_index + 1 + i, append->entries[i].term);
    }
    return found;
}

/*
 * The others have lost entries, so this node must keep them and stop. But one forged message must
 * not end the process: while another leader is heard, such messages are dropped.
 */
bool committed_contradicts(struct consensus *consensus, const struct raft_message *message)
{
    if (message->type != RAFT_APPEND_ENTRIES ||
        message->append_entries.term < raft_current_term(consensus->raft) ||
        !contradicts(consensus, &message->append_entries)) {
        return false;
    }
    consensus->contradicted.now = true;
    if (consensus->contradicted.looks >= CONTRADICTED_LOOKS) {
        fail_stop(EXIT_DIVERGED, "raft", GUARD_APPLIED_TEXT);
    }
    return true;
}

void committed_look(struct consensus *consensus)
{
    heed_look(consensus);
    consensus->contradicted.looks += consensus->contradicted.now ? 1 : 0;
    consensus->contradicted.now = false;
}

bool consensus_learn_committed(struct consensus *consensus, uint32_t peer, uint64_t index,
                               uint64_t term)
{
    assert(peer != consensus_number(consensus->endpoint.identity.raft_id));
    struct raft *raft = consensus->raft;
    if (raft_last_applied(raft) >= index) {
        return true;
    }
    if (consensus->closing || term == 0 || consensus_term_at(consensus, index) != term ||
        consensus_last_stored(consensus) < index || raft->snapshot.installing) {
        return false;
    }
    /* A leader knows, or will know, or will be deposed; then the peer asks once more. */
    if (consensus_role(consensus) == ROLE_LEADER || consensus_leader(consensus) != 0) {
        return false;
    }
    log_info("raft", "node %u reports that index=%llu term=%llu is committed; applied up to %llu",
             peer, (unsigned long long)index, (unsigned long long)term,
             (unsigned long long)raft_last_applied(raft));
    const uint64_t raft_id = endpoint_raft_id(&consensus->endpoint, peer);
    char address[RAFT_ADDRESS_BYTES];
    consensus_address(raft_id, address);
    struct raft_message message = {
        .type = RAFT_APPEND_ENTRIES, .server_id = raft_id, .server_address = address};
    message.append_entries = (struct raft_append_entries){.term = raft_current_term(raft),
                                                          .prev_log_index = index,
                                                          .prev_log_term = term,
                                                          .leader_commit = index};
    /* Past the guard, which would take the peer for a leader. */
    consensus->guard.recv(raft->io, &message);
    return raft_last_applied(raft) >= index;
}
