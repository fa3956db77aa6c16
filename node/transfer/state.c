/* What a running node retains for state transfers: its Raft log, and an interrupted download. */
#include "node/transfer/state.h"

#include "node/recovery/recovery.h"
#include "node/transfer/journal_files.h"
#include "node/transfer/transfer.h"

void transfer_open(struct node *node)
{
    node->transfer = node_state_new(node, sizeof(*node->transfer));
    list_init(&node->transfer->copies);
}

struct transfer_peer *transfer_peer(struct node *node, uint32_t id)
{
    const struct peer_state *peer = node_peer(node, id);
    assert(peer != NULL);
    return &node->transfer->peers[peer - node->peers];
}

bool copy_active(const struct node *node, uint64_t now_ns)
{
    return now_ns < node->transfer->retains_until_ns;
}

struct unserved copy_unserved(const struct node *node)
{
    const struct unserved *last = &node->transfer->unserved;
    const bool stands = last->index > agreed_index(node) &&
                        (clock_monotonic_ms(node->clock) < last->at_ms + COPY_OFFER_MS ||
                         consensus_last_index(node->consensus) == 0);
    return stands ? *last : (struct unserved){0};
}

void transfer_leftovers_tidy(struct node *node)
{
    node->transfer->keeps_download = journal_file_exists(node, 1);
    if (!node->transfer->keeps_download) {
        copy_left_remove(node);
    }
}

/*
 * While any node sends its state to a peer, the log after that state must stay. Past the bound,
 * admission slows so that the receiver can catch up. Past twice the bound, or on a disk that is
 * below its reserve, the log is cut after all.
 */
static void snapshots_hold(struct node *node, uint64_t now_ns)
{
    bool active = copy_active(node, now_ns);
    for (uint32_t i = 0; i < node->peers_count; i++) {
        active = active ||
                 (peer_reachable(&node->peers[i], now_ns) && node->peers[i].status.copy_active);
    }
    const uint64_t bytes = consensus_log_bytes(node->consensus);
    const uint64_t bound = node->config->copy_hold_bytes;
    const bool hold = active && bytes < 2 * bound && !node->storage.disk_short;
    atomic_store(&node->admission.slow, hold && bytes >= bound);
    if (hold != node->transfer->holds_snapshots) {
        node->transfer->holds_snapshots = hold;
        consensus_hold_snapshots(node->consensus, hold);
    }
}

void transfer_tick(struct node *node, uint64_t now_ns)
{
    snapshots_hold(node, now_ns);
    /* The download no longer fits the ledger, and may hold metadata that the log erases. */
    if (node->transfer->keeps_download &&
        ledger_thread_position(node->ledger_thread).index > node->opened_index) {
        node->transfer->keeps_download = false;
        copy_left_remove(node);
    }
}
