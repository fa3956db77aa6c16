/*
 * Finds out whether this node waits for an absent voter, and ends the wait on the operator's
 * command. There are three waits: for entries that a log may have lost, for the deciding digest in
 * a tie, and for a second opinion on a snapshot that a lagging peer needs.
 */
#include "node/cluster/cluster.h"

#include "base/system/log.h"
#include "node/datadir/proceed_request.h"
#include "node/recovery/recovery.h"
#include "node/request/request.h"
#include "node/transfer/state.h"
#include "node/transfer/transfer.h"

static const char *const PART = "proceed";

/* A lagging peer gives up after COPY_OFFER_MS, and asks again after the next offer. */
enum { UNSERVED_MS = COPY_OFFER_MS };

/* Their risks differ, so a command ends only one kind. LINK_PROCEED carries the number. */
enum wait_kind { WAIT_NONE = 0, WAIT_LOG = 1, WAIT_TIE = 2, WAIT_SNAPSHOT = 3 };

struct proceed {
    uint64_t look_at_ns;
    uint64_t wanted; /* this wait ends at the next look, when the peers have been told */
};

void proceed_open(struct node *node)
{
    node->proceed = node_state_new(node, sizeof(*node->proceed));
}

void proceed_heed(struct node *node, uint64_t kind)
{
    node->proceed->wanted = kind;
}

static bool is_absent(const struct peer_state *peer, uint64_t now_ns)
{
    return !peer->is_guest && !peer_reachable(peer, now_ns);
}

/* The absent voter whose digest this node needs, or 0. */
static uint32_t deciding_find(const struct node *node, uint64_t now_ns)
{
    const struct unserved *unserved = &node->transfer->unserved;
    const bool is_unserved =
        unserved->index > agreed_index(node) && now_ns / 1000000 < unserved->at_ms + UNSERVED_MS;
    const bool needs = is_unserved || diverge_status(node).is_tied;
    for (uint32_t i = 0; needs && i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        if (is_absent(peer, now_ns) && !(is_unserved && peer->id == unserved->peer)) {
            return peer->id;
        }
    }
    return 0;
}

static void waits_end(struct node *node, enum wait_kind kind, uint32_t deciding)
{
    if (kind == WAIT_LOG) {
        short_log_proceed(node);
        resume_proceed(node);
    } else if (kind == WAIT_TIE) {
        transfer_redecide(node);
    } else if (kind == WAIT_SNAPSHOT) {
        const struct position own = ledger_thread_position(node->ledger_thread);
        log_warn(PART,
                 "going on without node %u: this ledger counts as agreed up to seq %llu, although "
                 "no quorum has confirmed it",
                 deciding, (unsigned long long)own.seq);
        agreed_store(node, &own);
    }
}

/* A peer that has resumed on the operator's command would wait again, now with a torn log. */
static void resumed_tell(struct node *node)
{
    for (uint32_t i = 0; i < node->peers_count; i++) {
        struct peer_state *peer = &node->peers[i];
        peer->log.may_resume = peer->log.may_resume && node->leader == 0;
        if (peer->log.may_resume) {
            short_log_proceed(node);
            peer_item(node, peer->id,
                      &(struct link_item){.kind = LINK_PROCEED, .ticket = WAIT_LOG});
        }
    }
}

void proceed_tick(struct node *node, uint64_t now_ns)
{
    struct proceed *proceed = node->proceed;
    if (now_ns < proceed->look_at_ns) {
        return;
    }
    proceed->look_at_ns = now_ns + STATUS_PERIOD_MS * UINT64_C(1000000);
    const uint32_t awaited =
        short_log_awaited(node) != 0 ? short_log_awaited(node) : resume_awaited(node);
    const uint32_t deciding = deciding_find(node, now_ns);
    metric_set(&node->metrics, METRIC_AWAITED_NODE, awaited);
    metric_set(&node->metrics, METRIC_DECIDING_NODE, deciding);
    const enum wait_kind kind = awaited != 0                   ? WAIT_LOG
                                : deciding == 0                ? WAIT_NONE
                                : diverge_status(node).is_tied ? WAIT_TIE
                                                               : WAIT_SNAPSHOT;
    if (proceed->wanted == kind) {
        waits_end(node, kind, deciding);
    }
    resumed_tell(node);
    const uint32_t absent = awaited != 0 ? awaited : deciding;
    const bool is_wanted = absent != 0 && proceed_request_take(datadir_fd(node->dir), absent);
    proceed->wanted = is_wanted ? kind : WAIT_NONE;
    for (uint32_t i = 0; is_wanted && i < node->peers_count; i++) {
        peer_item(node, node->peers[i].id,
                  &(struct link_item){.kind = LINK_PROCEED, .ticket = kind});
    }
}
