/*
 * A leader offers its snapshot: is there such a state? raft would replace its whole log with the
 * snapshot, and the node would wait for the state that belongs to it; one forged message could so
 * end it for ever. So nothing is given up before a copy of the state has come. The node notes what
 * it was offered, restarts, and fetches; if nobody has it, it goes on with its ledger and log as
 * they are. Once the ledger is there raft takes the snapshot, as the leader offers it again.
 */
#include "node/recovery/recovery.h"
#include "node/transfer/state.h"
#include "node/transfer/transfer.h"

#include "base/system/log.h"
#include "node/datadir/offer_marker.h"

static const char *const PART = "offer";

/* A leader repeats its offer each RAFT_INSTALL_SNAPSHOT_MS: the second one is heeded. */
enum { OFFER_STANDS_MS = RAFT_INSTALL_SNAPSHOT_MS / 2 };

/* Does the node follow somebody else than who offers, or lead itself? */
static bool follows_other(uint64_t leader, uint32_t id)
{
    return leader != 0 && leader != id;
}

/*
 * A snapshot is committed: a majority of all nodes had its last entry. Where so many lack it that
 * it can not be, disks may have forgotten it; but then nobody else leads.
 */
static bool may_be_committed(const struct node *node, uint32_t id, uint64_t index)
{
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    const uint32_t nodes = node_voters(node);
    uint32_t lacking = 1;
    bool other_leads = follows_other(node->leader, id);
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        if (peer_reachable(peer, now_ns) && !peer->is_guest) {
            lacking += peer->log.present.index < index;
            other_leads = other_leads || follows_other(peer->status.leader, id);
        }
    }
    return !other_leads || nodes - lacking >= nodes / 2 + 1;
}

/* Who still applies entries needs no other state: it is offered while nothing moves here. */
static bool stands_still(struct node *node, uint64_t position)
{
    const uint64_t now_ms = clock_monotonic_ms(node->clock);
    if (node->transfer->offered_at_ms == 0 || node->transfer->offered_position != position) {
        node->transfer->offered_at_ms = now_ms;
        node->transfer->offered_position = position;
    }
    return now_ms - node->transfer->offered_at_ms >= OFFER_STANDS_MS;
}

bool offer_look(void *data, uint32_t id, const struct consensus_end *end)
{
    struct node *node = data;
    const struct position position = ledger_thread_position(node->ledger_thread);
    if (position.index >= end->index) {
        return true;
    }
    const struct peer_state *peer = node_peer(node, id);
    if (peer == NULL || peer->log.committed.index < end->index) {
        return false; /* a leader has applied it, and says so within STATUS_PERIOD_MS */
    }
    if (clock_monotonic_ms(node->clock) < transfer_peer(node, id)->rests_until_ms ||
        !may_be_committed(node, id, end->index) || !stands_still(node, position.index)) {
        return false;
    }
    log_info(
        PART,
        "node %u offers the state at raft index %llu, and the local ledger is at %llu: fetching it",
        id, (unsigned long long)end->index, (unsigned long long)position.index);
    damage_fetch_offered(node, end);
}

/* The state may be only on nodes that cluster.conf does not list yet, or lists no more. */
static void unlisted_meet(struct node *node, const struct offer_marker *offer)
{
    for (uint32_t i = 0; i < offer->unlisted_count; i++) {
        const uint32_t id = offer->unlisted[i].id;
        if (id != node->id && node_peer(node, id) == NULL && node_meet(node, id) != NULL) {
            node->addresses[node->peers_count] = offer->unlisted[i];
        }
    }
}

enum status offer_or_need(struct node *node, struct consensus_manifest *manifest, bool *offered)
{
    struct offer_marker offer = {0};
    const enum status taken = offer_marker_take(datadir_fd(node->dir), &offer);
    if (taken == STATUS_IO) {
        fail_stop(EXIT_DISK, PART,
                  "cannot read or remove the marker file `offered`: check the disk");
    }
    const enum status status = datadir_needs_state_read(node->dir, manifest);
    /* A damaged offer is none: the leader repeats it. */
    *offered = status == STATUS_NOT_FOUND && taken == STATUS_OK;
    if (*offered) {
        *manifest = (struct consensus_manifest){.index = offer.end.index, .term = offer.end.term};
        unlisted_meet(node, &offer);
    }
    return *offered ? STATUS_OK : status;
}
