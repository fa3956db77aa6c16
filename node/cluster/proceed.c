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

/* Their risks differ, so a command ends only one kind. LINK_PROCEED carries the number. */
enum wait_kind { WAIT_NONE = 0, WAIT_LOG = 1, WAIT_TIE = 2, WAIT_SNAPSHOT = 3 };

struct proceed {
    uint64_t look_at_ns;
    uint64_t wanted;  /* this wait ends at the next look, when the peers have been told */
    uint32_t without; /* the node that the command named; 0 if a peer's release does not say */
    bool is_origin;   /* the command ran beside this node */
};

void proceed_open(struct node *node)
{
    node->proceed = node_state_new(node, sizeof(*node->proceed));
}

void proceed_heed(struct node *node, uint64_t kind, uint32_t without)
{
    node->proceed->wanted = kind;
    node->proceed->without = without;
}

static bool is_absent(const struct peer_state *peer, uint64_t now_ns)
{
    return !peer->is_guest && !peer_reachable(peer, now_ns);
}

/* The absent voter whose digest this node needs, or else one whose old disk had it, or 0. */
static uint32_t deciding_find(const struct node *node, uint64_t now_ns)
{
    const struct unserved unserved = copy_unserved(node);
    const bool needs = unserved.peer != 0 || diverge_status(node).is_tied;
    const bool blocks_election = unserved.peer != 0 && consensus_last_index(node->consensus) == 0 &&
                                 !node_leader_is_known(node, now_ns);
    uint32_t replaced = 0;
    for (uint32_t i = 0; needs && i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        if (peer->id == unserved.peer) {
            continue;
        }
        if (is_absent(peer, now_ns)) {
            return peer->id;
        }
        replaced = replaced == 0 && peer->log.stands_aside ? peer->id : replaced;
    }
    return blocks_election ? replaced : 0;
}

static void agreement_wait_end(struct node *node, enum wait_kind kind, uint32_t deciding)
{
    if (kind == WAIT_TIE) {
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

/* Returns the node whose log this one waits for, or 0. */
static uint32_t log_waits_show(struct node *node, uint64_t now_ns)
{
    /* The command would make an abandoned history prevail. */
    const bool is_outdated = fence_outdated_by(node) != 0;
    const struct short_log_wait own =
        is_outdated ? (struct short_log_wait){0} : short_log_wait(node);
    const uint32_t blocking = is_outdated                 ? 0
                              : own.blocks                ? own.awaited
                              : resume_awaited(node) != 0 ? resume_awaited(node)
                                                          : promote_awaited(node);
    metric_set(&node->metrics, METRIC_AWAITED_NODE, blocking);
    metric_set(&node->metrics, METRIC_NEEDED_NODE,
               blocking != 0 && blocking == promote_awaited(node) ? promote_needed(node, now_ns)
                                                                  : 0);
    metric_set(&node->metrics, METRIC_UNHEARD_NODE, blocking == 0 ? own.awaited : 0);
    metric_set(&node->metrics, METRIC_COPIED_NODE,
               node_leader_is_known(node, now_ns) ? 0 : rejoin_copy(node));
    return blocking != 0 ? blocking : own.awaited;
}

static void peers_tell(struct node *node, enum wait_kind kind, uint32_t without)
{
    const struct link_item item = {.kind = LINK_PROCEED, .ticket = kind, .without = without};
    for (uint32_t i = 0; i < node->peers_count; i++) {
        peer_item(node, node->peers[i].id, &item);
    }
}

/* A command may name the awaited node, or any absent voter. */
static bool may_waive(struct node *node, uint32_t id, uint32_t awaited, uint64_t now_ns)
{
    const struct peer_state *peer = node_peer(node, id);
    return id != 0 && (id == awaited || (peer != NULL && is_absent(peer, now_ns)));
}

static bool log_request_take(struct node *node, uint32_t absent)
{
    struct cluster_status status;
    char loss[LOSS_TEXT_BYTES];
    node_status(node, &status);
    problems_loss_write(&status, absent, loss);
    return proceed_request_take(datadir_fd(node->dir), absent, loss);
}

static void log_command_take(struct node *node, uint32_t awaited, uint64_t now_ns)
{
    struct proceed *proceed = node->proceed;
    const uint32_t told = proceed->without != 0 ? proceed->without : awaited;
    if (proceed->wanted == WAIT_LOG && may_waive(node, told, awaited, now_ns)) {
        waiver_grant(node, told);
    }
    for (uint32_t i = 0; i < node->peers_count && awaited != 0; i++) {
        const uint32_t id = node->peers[i].id;
        if (may_waive(node, id, awaited, now_ns) && log_request_take(node, id)) {
            waiver_grant(node, id);
            proceed->is_origin = true;
        }
    }
    /* A peer that starts, resumes or rejoins meanwhile would begin a wait of its own. */
    proceed->is_origin = proceed->is_origin && waiver_node(node) != 0;
    if (proceed->is_origin) {
        peers_tell(node, WAIT_LOG, waiver_node(node));
    }
}

void proceed_tick(struct node *node, uint64_t now_ns)
{
    struct proceed *proceed = node->proceed;
    if (now_ns < proceed->look_at_ns) {
        return;
    }
    proceed->look_at_ns = now_ns + STATUS_PERIOD_MS * UINT64_C(1000000);
    promote_tick(node, now_ns);
    const uint32_t awaited = log_waits_show(node, now_ns);
    log_command_take(node, awaited, now_ns);
    const uint32_t deciding = deciding_find(node, now_ns);
    metric_set(&node->metrics, METRIC_DECIDING_NODE, deciding);
    const bool is_blocked = metric_get(&node->metrics, METRIC_AWAITED_NODE) != 0;
    const enum wait_kind kind = is_blocked || deciding == 0    ? WAIT_NONE
                                : diverge_status(node).is_tied ? WAIT_TIE
                                                               : WAIT_SNAPSHOT;
    if (proceed->wanted == kind) {
        agreement_wait_end(node, kind, deciding);
    }
    const bool is_wanted =
        kind != WAIT_NONE && proceed_request_take(datadir_fd(node->dir), deciding, "");
    proceed->wanted = is_wanted ? kind : WAIT_NONE;
    if (is_wanted) {
        peers_tell(node, kind, deciding);
    }
}
