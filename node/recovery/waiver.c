/*
 * The operator's permission to go on without a node. One permission ends every wait for that
 * node's log, also a wait that only begins when another has ended. It lapses when the node returns,
 * or the cluster has a leader again.
 */
#include "node/recovery/recovery.h"

#include "base/mutant.h"

struct waiver {
    uint32_t id;      /* 0: there is no permission */
    uint64_t raft_id; /* the node's when it was given; 0: unknown */
    bool was_absent;  /* the node has been unreachable since it was given */
};

void waiver_open(struct node *node)
{
    node->waiver = node_state_new(node, sizeof(*node->waiver));
}

void waiver_grant(struct node *node, uint32_t id)
{
    if (node->waiver->id != id) {
        const struct peer_state *peer = node_peer(node, id);
        *node->waiver = (struct waiver){.id = id, .raft_id = peer != NULL ? peer->log.raft_id : 0};
        waiver_tick(node, clock_monotonic_ns(node->clock));
    }
}

uint32_t waiver_node(const struct node *node)
{
    return node->waiver->id;
}

void waiver_tick(struct node *node, uint64_t now_ns)
{
    struct waiver *waiver = node->waiver;
    const struct peer_state *peer = node_peer(node, waiver->id);
    const bool is_up = peer != NULL && peer_reachable(peer, now_ns);
    /* A new incarnation does not bring the log back. */
    const bool is_new = is_up && peer->log.stands_aside && waiver->raft_id != 0 &&
                        waiver->raft_id != peer->log.raft_id;
    const bool has_returned =
        is_up && !is_new && waiver->was_absent && !MUTANT("waiver-outlasts-return");
    waiver->was_absent = !is_up;
    if (has_returned || (node->leader != 0 && !short_log_is_restricted(node))) {
        waiver->id = 0;
    }
}
