/*
 * Both ends of the request with which a quarantined node asks its peers how to go on. Until one of
 * them allows something, the node keeps its log: an operator may still confirm it, or need it.
 */
#include "node/recovery/recovery.h"

#include "base/mutant.h"
#include "base/system/log.h"
#include "node/policy/members.h"

#include <errno.h>
#include <string.h>

static const char *const PART = "doubt";

/* The node asks each peer in turn, and an absent one takes PEER_CONNECT_MS. */
enum { ASKS_AGAIN_MS = NODES_MAX * PEER_CONNECT_MS };

/* ---- the quarantined node ------------------------------------------------------------------- */

struct rejoin_ask rejoin_ask_make(struct node *node)
{
    const enum log_verdict verdict = doubt_verdict(node);
    assert(verdict >= VERDICT_RESUME);
    struct rejoin_ask ask = {.index = node->opened_index,
                             .flags = verdict == VERDICT_COPY ? ASKER_IS_COPY : ASKER_IS_FAULTY};
    ask.copy_end = verdict == VERDICT_COPY ? doubt_log_end(node) : (struct consensus_end){0};
    bool lacks_members = false;
    ask.term = verdict == VERDICT_RESUME ? resume_term(node, &lacks_members) : 0;
    ask.flags |=
        (ask.term != 0 ? ASKER_CAN_RESUME : 0U) | (lacks_members ? ASKER_LACKS_MEMBERS : 0U);
    return ask;
}

void rejoin_begin(struct node *node, uint32_t peer, uint64_t ledger_index)
{
    node_give_up(node);
    if (datadir_new_life(node->dir, ledger_index) != STATUS_OK) {
        fail_stop(EXIT_DISK, PART,
                  "%s: cannot prepare the data directory to rejoin the cluster: %s",
                  datadir_path(node->dir), strerror(errno));
    }
    log_warn(
        PART,
        "node %u admits this node, which now rejoins as a new member: it keeps its ledger, and "
        "its log is moved to raft.old",
        peer);
    node_restart(node);
}

void rejoin_heed(struct node *node, uint32_t peer, const struct rejoin_ask *ask,
                 const struct rejoin_answer *answer)
{
    if (answer->verdict == COPY_LEADS) {
        rejoin_begin(node, peer, ask->index);
    }
    if ((answer->verdict == COPY_RESUME || answer->verdict == COPY_RESUME_MEMBERS) &&
        ask->term != 0) {
        resume_run(node, answer->term, answer->members);
    }
}

/* ---- its peer ------------------------------------------------------------------------------- */

const struct rejoin_ask *rejoin_ask_of(const struct node *node, const struct peer_state *peer)
{
    return clock_monotonic_ms(node->clock) < peer->log.asks_until_ms ? &peer->log.ask : NULL;
}

static bool is_gone(const struct node *node, const struct peer_state *peer)
{
    if (rejoin_ask_of(node, peer) != NULL || config_node(node->config, peer->id) != NULL) {
        return false;
    }
    struct consensus_members members;
    consensus_members(node->consensus, &members);
    return members_lives(&members, peer->id) == 0;
}

uint32_t rejoin_copy(const struct node *node)
{
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        if ((peer->log.ask.flags & ASKER_IS_COPY) != 0 && !is_gone(node, peer)) {
            return peer->id;
        }
    }
    return 0;
}

uint32_t rejoin_copy_after(const struct node *node, struct consensus_end end)
{
    for (uint32_t i = 0; i < node->peers_count; i++) {
        if (consensus_end_before(&end, &node->peers[i].log.ask.copy_end)) {
            return node->peers[i].id;
        }
    }
    return 0;
}

/* Once the asker's log is gone, every entry that it has acknowledged must still be on a quorum. */
static bool others_have_its_entries(const struct node *node, uint32_t asker)
{
    struct consensus_members members;
    consensus_members(node->consensus, &members);
    uint64_t acknowledged = 0;
    for (uint32_t i = 0; i < members.count; i++) {
        const struct consensus_member *member = &members.list[i];
        if (consensus_number(member->raft_id) == asker && member->acknowledged > acknowledged) {
            acknowledged = member->acknowledged;
        }
    }
    uint32_t holders = 0;
    for (uint32_t i = 0; i < members.count; i++) {
        const struct consensus_member *member = &members.list[i];
        holders += member->role == MEMBER_VOTER && consensus_number(member->raft_id) != asker &&
                   member->acknowledged >= acknowledged;
    }
    return acknowledged == 0 || holders > node_voters(node) / 2 || MUTANT("rejoin-before-copies");
}

static bool leads_without(const struct node *node, uint32_t asker, uint64_t ledger_index)
{
    /* A leader that counted on the asker does not know yet that it is none. */
    const bool leads = node_leads_quorum(node, clock_monotonic_ns(node->clock));
    /* A ledger that is further would pass over entries that it has never seen. */
    return leads && consensus_last_applied(node->consensus) >= ledger_index &&
           others_have_its_entries(node, asker);
}

struct rejoin_answer rejoin_answer(struct node *node, uint32_t id, const struct rejoin_ask *ask)
{
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    struct peer_state *asker = node_peer(node, id);
    if (asker != NULL && peer_reachable(asker, now_ns)) {
        asker->log.twice_at_ns = now_ns;
        return (struct rejoin_answer){.verdict = COPY_RUNS_TWICE};
    }
    if (asker != NULL) {
        asker->log.stands_aside = (ask->flags & ASKER_IS_FAULTY) != 0;
        asker->log.ask = *ask;
        asker->log.asks_until_ms = now_ns / 1000000 + ASKS_AGAIN_MS;
    }
    if (leads_without(node, id, ask->index) || (asker != NULL && promote_admits(node, asker))) {
        return (struct rejoin_answer){.verdict = COPY_LEADS};
    }
    if (asker == NULL || !resume_is_allowed(node, asker)) {
        return (struct rejoin_answer){.verdict = COPY_DENIED};
    }
    const bool sends_members = (ask->flags & ASKER_LACKS_MEMBERS) != 0;
    return (struct rejoin_answer){.verdict = sends_members ? COPY_RESUME_MEMBERS : COPY_RESUME,
                                  .term = consensus_term_at(node->consensus, ask->index),
                                  .members = sends_members ? consensus_members_file(node->consensus)
                                                           : TEXT("")};
}
