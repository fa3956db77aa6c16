/* Chooses a feature level that older programs in the cluster can run (ledger/model/level.h). */
#include "node/cluster/cluster.h"

#include "ledger/model/level.h"
#include "node/datadir/identity.h"

void levels_compare(struct node *node)
{
    uint32_t lowest = LEVEL_NEWEST;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const uint32_t known = node->peers[i].status.level_known;
        lowest = known != 0 && known < lowest ? known : lowest;
    }
    atomic_store(&node->admission.levels_behind, LEVEL_NEWEST - lowest);
}

/* The id of a restored cluster is derived from the seq and digest that it started with. */
static bool is_restore_point(const struct node *node, const struct position *position)
{
    struct identity restored = identity_of(node->config);
    identity_restore(&restored, position->seq, &position->digest);
    return digest_equal(&restored.self.cluster_id, &datadir_identity(node->dir)->cluster_id);
}

uint32_t levels_restored(const struct node *node, const struct position *position)
{
    uint64_t lowest = UINT64_MAX;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct link_status *peer = &node->peers[i].status;
        const uint64_t level = peer->counters[METRIC_LEVEL];
        const bool is_older =
            !(peer->flags & PEER_ADOPTS_LEVEL) || peer->level_known < LEVEL_NEWEST;
        if (is_older && peer->seq == position->seq && level >= LEVEL_OLDEST && level < lowest) {
            lowest = level;
        }
    }
    const bool differs = lowest <= LEVEL_NEWEST && lowest != position->level;
    return differs && is_restore_point(node, position) ? (uint32_t)lowest : 0;
}
