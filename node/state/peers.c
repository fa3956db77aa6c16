/* The table of peers: who they are, whether they are reachable, and who votes. */
#include "node/state/internal.h"

struct peer_state *node_peer(struct node *node, uint32_t id)
{
    for (uint32_t i = 0; i < node->peers_count; i++) {
        if (node->peers[i].id == id) {
            return &node->peers[i];
        }
    }
    return NULL;
}

struct peer_state *node_meet(struct node *node, uint32_t id)
{
    struct peer_state *known = node_peer(node, id);
    if (known != NULL || node->peers_count == NODES_MAX - 1) {
        return known;
    }
    struct peer_state *met = &node->peers[node->peers_count++];
    met->id = id;
    buffer_init(&met->out, LINK_FRAME_BYTES_MAX);
    return met;
}

uint32_t node_voters(const struct node *node)
{
    return node->voters > 0 ? node->voters : node->peers_count + 1;
}

uint32_t node_trip_ms(const struct node *node)
{
    uint32_t trip_ms = 0;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        trip_ms = node->peers[i].trip_ms > trip_ms ? node->peers[i].trip_ms : trip_ms;
    }
    return trip_ms;
}

bool peer_is_heard(const struct peer_state *peer, uint64_t now_ns)
{
    return peer->heard_at_ns != 0 &&
           now_ns - peer->heard_at_ns < (uint64_t)PEER_SILENT_MS * 1000000;
}

bool peer_reachable(const struct peer_state *peer, uint64_t now_ns)
{
    return peer->link_up && peer_is_heard(peer, now_ns);
}

bool node_leader_is_known(const struct node *node, uint64_t now_ns)
{
    bool is_known = node->leader != 0;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        is_known = is_known ||
                   (peer_reachable(peer, now_ns) && !peer->is_guest && peer->status.leader != 0);
    }
    return is_known;
}

bool node_leads_quorum(const struct node *node, uint64_t now_ns)
{
    uint32_t up = 1;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        up += !peer->is_guest && peer_reachable(peer, now_ns) && peer->status.leader == node->id;
    }
    return node->epoch_runs && up > node_voters(node) / 2;
}

void membership_learn(struct node *node)
{
    struct consensus_members members;
    consensus_members(node->consensus, &members);
    node->voters = 0;
    /* Before a leader has sent any, a node of `format` is one. */
    const uint64_t own_id = datadir_identity(node->dir)->raft_id;
    node->votes = members.count == 0 && own_id == consensus_number(own_id);
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_log *log = &node->peers[i].log;
        const bool joins = log->raft_id != consensus_number(log->raft_id) &&
                           log->present.index == 0 && !log->begun;
        node->peers[i].is_guest = members.count > 0 || joins;
    }
    for (uint32_t i = 0; i < members.count; i++) {
        const struct consensus_member *member = &members.list[i];
        const uint32_t id = consensus_number(member->raft_id);
        struct peer_state *peer = id == node->id ? NULL : node_meet(node, id);
        if (member->role != MEMBER_VOTER) {
            continue;
        }
        node->voters++;
        if (id == node->id) {
            node->votes = node->votes || member->raft_id == own_id;
        } else if (peer != NULL &&
                   (peer->log.raft_id == 0 || peer->log.raft_id == member->raft_id)) {
            peer->is_guest = false;
        }
    }
}
