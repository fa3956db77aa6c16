/* The part of a status message that describes a node's links, settings and distance. */
#include "node/cluster/cluster.h"

#include "node/config/config_change.h"

static enum link_fault fault_of(const struct node *node, const struct peer_state *peer,
                                uint64_t now_ns)
{
    if (!peer_reachable(peer, now_ns)) {
        return LINK_DOWN;
    }
    const enum status trial = consensus_reconnects(node->consensus, peer->id);
    if (trial == STATUS_OK) {
        return LINK_SOUND;
    }
    return trial == STATUS_TLS ? LINK_NO_TRUST : LINK_NO_RECONNECT;
}

/* Only the numbers count, because each node may have its own route to a peer. */
static uint64_t nodes_fingerprint(const struct config *config)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < config->nodes_count; i++) {
        const uint64_t id = config->nodes[i].id;
        sum += id * id * id * id * id; /* plain sums are often equal, as 1 + 4 and 2 + 3 are */
    }
    return sum;
}

struct node_report gossip_report(const struct node *node, int64_t ledger_ns, uint64_t now_ns)
{
    const struct config *config = node->config;
    const struct consensus_trust trust = consensus_trust(node->consensus);
    struct node_report report = {
        .ledger_ms = (uint64_t)ledger_ns / 1000000,
        .settings_count = SHARED_COUNT,
        .settings = {[SHARED_CONFIRM_RESULTS] = config->confirm_results,
                     [SHARED_HEARTBEAT] = config->heartbeat_ms,
                     [SHARED_ELECTION_TIMEOUT] = config->election_timeout_ms,
                     [SHARED_PEER_WAIT] = config->peer_wait_seconds,
                     [SHARED_PREFERRED_LEADER] = config->preferred_leader,
                     [SHARED_TLS_CLIENTS] = config->tls_clients,
                     [SHARED_NODES] = nodes_fingerprint(config),
                     [SHARED_CAS] = trust.cas,
                     [SHARED_REVOKED] = trust.revoked,
                     [SHARED_ORIGINS] = config_origins_fingerprint(config)}};
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const enum link_fault fault = fault_of(node, &node->peers[i], now_ns);
        if (fault != LINK_SOUND) {
            report.faults[report.faults_count].peer = node->peers[i].id;
            report.faults[report.faults_count++].fault = fault;
        }
    }
    return report;
}

void gossip_trip_tell(const struct peer_state *peer, uint64_t now_ns, struct link_status *status)
{
    const bool is_current = peer->answers && peer->status.sent_ns != 0;
    status->sent_ns = now_ns;
    status->echo_ns = is_current ? peer->status.sent_ns + (now_ns - peer->heard_at_ns) : 0;
}

void gossip_trip_hear(struct peer_state *peer, const struct link_status *status)
{
    if (status->echo_ns == 0 || status->echo_ns > peer->heard_at_ns) {
        return;
    }
    clock_readings_add(&peer->trips, -(int64_t)(peer->heard_at_ns - status->echo_ns));
    const int64_t trip_ms = -clock_readings_best(&peer->trips) / 1000000;
    if (peer->trips.count >= PEER_TRIP_READINGS_MIN && trip_ms <= PEER_TRIP_MS_MAX) {
        peer->trip_ms = trip_ms < PEER_TRIP_MS_MIN ? 0 : (uint32_t)trip_ms;
    }
}
