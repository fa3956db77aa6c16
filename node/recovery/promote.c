/*
 * A node that has rejoined, or must rejoin, gets its vote from a leader. If a voter is absent too,
 * there is no quorum to elect one. On the operator's command, the node with the longest reachable
 * log then gives the vote itself (members_force). Entries that only absent nodes have are lost.
 */
#include "node/recovery/recovery.h"

#include "base/mutant.h"
#include "base/system/log.h"
#include "node/policy/members.h"

static const char *const PART = "members";

struct promote {
    struct members_forced plan; /* absent 0: this node can force nothing */
    uint64_t since_ns;          /* the plan has been possible since then */
};

void promote_open(struct node *node)
{
    node->promote = node_state_new(node, sizeof(*node->promote));
}

/* A ledger that is ahead of this log would pass over the entries that follow it. */
static bool can_rejoin(const struct node *node, const struct peer_state *peer)
{
    const struct rejoin_ask *ask = rejoin_ask_of(node, peer);
    return ask != NULL && (ask->flags & (ASKER_IS_FAULTY | ASKER_IS_COPY)) != 0 &&
           (ask->flags & ASKER_CAN_RESUME) == 0 &&
           ask->index <= consensus_last_index(node->consensus);
}

/* Of equal logs, the one with the lowest node number counts as the longest. */
static bool has_longest_log(const struct node *node, uint64_t now_ns)
{
    const struct consensus_end own = consensus_stored_end(node->consensus);
    bool is_longest =
        own.index != 0 && ledger_thread_position(node->ledger_thread).index <= own.index;
    for (uint32_t i = 0; i < node->peers_count && !MUTANT("any-log-promotes"); i++) {
        const struct peer_state *peer = &node->peers[i];
        const bool is_longer = peer->id < node->id ? !consensus_end_before(&peer->log.end, &own)
                                                   : consensus_end_before(&own, &peer->log.end);
        is_longest = is_longest && !(peer_reachable(peer, now_ns) &&
                                     (is_longer || peer->status.index > own.index));
    }
    return is_longest;
}

static struct members_forced plan_make(const struct node *node, uint64_t now_ns)
{
    if (node_leader_is_known(node, now_ns) || !told_takes_part(node) ||
        !has_longest_log(node, now_ns)) {
        return (struct members_forced){0};
    }
    struct members_view view = {.own_id = datadir_identity(node->dir)->raft_id};
    view.nodes[view.nodes_count++] = (struct members_node){
        .id = node->id, .raft_id = view.own_id, .reachable = true, .stands_aside = !node->votes};
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        view.nodes[view.nodes_count++] =
            (struct members_node){.id = peer->id,
                                  .raft_id = peer->log.raft_id,
                                  .reachable = peer_reachable(peer, now_ns),
                                  .stands_aside = peer->log.stands_aside,
                                  .can_rejoin = can_rejoin(node, peer)};
    }
    const struct consensus_voters voters = consensus_voters(node->consensus);
    return members_force(&voters, &view);
}

uint32_t promote_awaited(const struct node *node)
{
    const struct promote *promote = node->promote;
    const uint64_t waited_ms = (clock_monotonic_ns(node->clock) - promote->since_ns) / 1000000;
    return waited_ms >= RESUME_AFTER_MS && waiver_node(node) == 0 ? promote->plan.absent : 0;
}

/* The permission must be for an absent voter, and not for a node that the plan counts on. */
static bool is_commanded(struct node *node, uint64_t now_ns)
{
    const struct peer_state *peer = node_peer(node, waiver_node(node));
    const uint32_t absent = node->promote->plan.absent;
    return absent != 0 && peer != NULL &&
           (peer->id == absent || (!peer_reachable(peer, now_ns) && !can_rejoin(node, peer))) &&
           now_ns - node->promote->since_ns >= (uint64_t)PEER_SILENT_MS * 1000000;
}

bool promote_admits(struct node *node, const struct peer_state *asker)
{
    return can_rejoin(node, asker) && is_commanded(node, clock_monotonic_ns(node->clock));
}

void promote_tick(struct node *node, uint64_t now_ns)
{
    struct promote *promote = node->promote;
    promote->since_ns = promote->plan.absent != 0 ? promote->since_ns : now_ns;
    promote->plan = plan_make(node, now_ns);
    if (!is_commanded(node, now_ns) || promote->plan.awaits_rejoin) {
        return;
    }
    uint64_t term = consensus_term(node->consensus);
    uint32_t heard = 0;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        if (peer_reachable(peer, now_ns)) {
            heard = peer->id;
            term = peer->status.term > term ? peer->status.term : term;
        }
    }
    if (consensus_force_voters(node->consensus, &promote->plan.voters, heard, term)) {
        log_warn(PART,
                 "going on without node %u: the running nodes get their votes without a leader. "
                 "Payments that only absent nodes and replaced disks had are lost",
                 waiver_node(node));
        promote->plan.absent = 0;
    }
}
