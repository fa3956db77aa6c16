/* Describes a wait for an absent node: which node it is, and the command that ends the wait. */
#include "node/policy/problems.h"

#include "base/system/clock.h"
#include "node/policy/problems_summary.h"

#include <stdio.h>
#include <string.h>

static uint32_t gauge_of(const struct cluster_node *node, enum metric metric)
{
    return node->reachable && node->counters_count > metric ? (uint32_t)node->counters[metric] : 0;
}

static uint32_t awaited_by(const struct cluster_node *node)
{
    const uint32_t awaited = gauge_of(node, METRIC_AWAITED_NODE);
    return awaited != 0 ? awaited : gauge_of(node, METRIC_UNHEARD_NODE);
}

/* Status cannot tell the wait after a power cut from those that have no end. */
static const char *wait_end(const struct cluster_node *node)
{
    const struct node_report *report = &node->report;
    return report->settings_count > SHARED_PEER_WAIT && report->settings[SHARED_PEER_WAIT] == 0
               ? ""
               : ". After a power cut, the wait may end by itself, with the same risk";
}

static int copy_wait_write(const struct cluster_node *node, char text[PROBLEM_TEXT_BYTES])
{
    const uint32_t copied = gauge_of(node, METRIC_COPIED_NODE);
    const uint32_t absent = awaited_by(node);
    if (absent == 0) {
        return snprintf(text, PROBLEM_TEXT_BYTES,
                        "node %u has no quorum: start all nodes, or run `payledgerd moved` on node "
                        "%u if its copy of the data is current",
                        node->id, copied);
    }
    if (absent == copied) {
        return snprintf(text, PROBLEM_TEXT_BYTES,
                        "node %u waits for node %u: run `payledgerd moved` there if its copy is "
                        "current, or `payledgerd proceed --without %u` on node %u and risk losing "
                        "payments",
                        node->id, copied, copied, node->id);
    }
    return snprintf(
        text, PROBLEM_TEXT_BYTES,
        "node %u waits for node %u: start it, run `payledgerd moved` on node %u if its "
        "copy is current, or risk losing payments with `payledgerd proceed --without %u`%s",
        node->id, absent, copied, absent, wait_end(node));
}

/*
 * Whether this node only follows the wait of another, which blocks the election. The command must
 * run there, because that node ignores a command from a peer that it has begun to remove.
 */
static bool follows_wait(const struct cluster_status *status, const struct cluster_node *node)
{
    bool follows = false;
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        follows = follows || gauge_of(&status->nodes[i], METRIC_AWAITED_NODE) == awaited_by(node);
    }
    return follows && gauge_of(node, METRIC_AWAITED_NODE) == 0;
}

bool problems_vote_wait(const struct cluster_status *status, const struct cluster_node *node,
                        char text[PROBLEM_TEXT_BYTES])
{
    if (gauge_of(node, METRIC_COPIED_NODE) != 0) {
        return copy_wait_write(node, text) > 0;
    }
    const uint32_t absent = awaited_by(node);
    char remedy[sizeof("run `payledgerd proceed --without 4294967295`")];
    if (absent == 0 || follows_wait(status, node)) {
        return false;
    }
    (void)snprintf(remedy, sizeof(remedy), "run `payledgerd proceed --without %u`", absent);
    const struct cluster_node *awaited = problems_node(status, absent);
    if (awaited != NULL && awaited->has_other_history) {
        return snprintf(text, PROBLEM_TEXT_BYTES,
                        "node %u waits for node %u, which has another history: stop that node, "
                        "keep its data, and %s on node %u",
                        node->id, absent, remedy, node->id) > 0;
    }
    const uint32_t needed = gauge_of(node, METRIC_NEEDED_NODE);
    if (needed != 0) {
        return snprintf(text, PROBLEM_TEXT_BYTES,
                        "node %u waits for node %u, because node %u lost its vote: start node %u, "
                        "or %s on node %u and risk losing payments",
                        node->id, needed, absent, needed, remedy, node->id) > 0;
    }
    if (awaited != NULL && awaited->reachable && !awaited->votes) {
        return snprintf(text, PROBLEM_TEXT_BYTES,
                        "node %u needs the vote of node %u's old disk: bring that disk back, or %s "
                        "on node %u and risk losing payments",
                        node->id, absent, remedy, node->id) > 0;
    }
    if (awaited != NULL && awaited->reachable) {
        return snprintf(
                   text, PROBLEM_TEXT_BYTES,
                   "node %u waits for the log of node %u: check that node's connections, or %s "
                   "on node %u and risk losing payments%s",
                   node->id, absent, remedy, node->id, wait_end(node)) > 0;
    }
    return snprintf(text, PROBLEM_TEXT_BYTES,
                    "node %u must wait until node %u returns: start node %u, or %s on node %u and "
                    "risk losing payments%s",
                    node->id, absent, absent, remedy, node->id, wait_end(node)) > 0;
}

bool problems_agreement_wait(const struct cluster_status *status, const struct cluster_node *node,
                             char text[PROBLEM_TEXT_BYTES])
{
    const uint32_t absent = gauge_of(node, METRIC_DECIDING_NODE);
    if (absent != 0) {
        const struct cluster_node *awaited = problems_node(status, absent);
        const bool is_replaced = awaited != NULL && awaited->reachable && !awaited->votes;
        return snprintf(text, PROBLEM_TEXT_BYTES,
                        "node %u has results that no quorum confirms: start node %u%s, or run "
                        "`payledgerd proceed --without %u` on node %u",
                        node->id, absent, is_replaced ? " with its old disk" : "", absent,
                        node->id) > 0;
    }
    return gauge_of(node, METRIC_SNAPSHOT_WAIT) >= AGREED_LATE_S &&
           snprintf(text, PROBLEM_TEXT_BYTES,
                    "node %u has results that no quorum confirms, so its Raft log grows and keeps "
                    "erased metadata: start all nodes",
                    node->id) > 0;
}

static bool remains(const struct cluster_node *node, uint32_t absent)
{
    return node->reachable && node->id != absent;
}

/* The remaining nodes elect no leader that lacks what such a node has applied. */
static bool binds_election(const struct cluster_status *status, const struct cluster_node *node,
                           uint32_t absent)
{
    bool binds = node->votes && node->takes_part && !node->stopping &&
                 node->log_index >= node->index && !problems_ledger_differs(status, node);
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        const struct cluster_node *other = &status->nodes[i];
        binds = binds && (!remains(other, absent) || problems_are_linked(node, other));
    }
    return binds;
}

/* The furthest node that binds the election, or else the one whose records all others have. */
static const struct cluster_node *survivor_find(const struct cluster_status *status,
                                                uint32_t absent)
{
    const struct cluster_node *least = NULL;
    const struct cluster_node *most = NULL;
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        const struct cluster_node *node = &status->nodes[i];
        if (!remains(node, absent)) {
            continue;
        }
        least = least == NULL || node->seq < least->seq ? node : least;
        if (binds_election(status, node, absent) && (most == NULL || node->seq > most->seq)) {
            most = node;
        }
    }
    return most != NULL ? most : least;
}

void problems_loss_write(const struct cluster_status *status, uint32_t absent,
                         char text[LOSS_TEXT_BYTES])
{
    const struct cluster_node *node = survivor_find(status, absent);
    const uint64_t time_ms = node != NULL ? node->report.ledger_ms : 0;
    char time[TIME_TEXT_BYTES] = "unknown";
    if (time_ms != 0 && time_ms <= TIME_NS_MAX / 1000000) {
        time_format((int64_t)time_ms * 1000000, time);
        memcpy(strchr(time, '.'), "Z", sizeof("Z"));
    }
    (void)snprintf(text, LOSS_TEXT_BYTES,
                   "Payments up to seq %llu (time %s) survive, and all later ones may be lost. "
                   "Compare that seq with the backup's: `payledgerd check --from BACKUP_DIR`.",
                   (unsigned long long)(node != NULL ? node->seq : 0), time);
}

/* If too few nodes are up, no command helps, and the summary keeps saying so. */
static bool vote_wait_blocks(const struct cluster_status *status, const struct cluster_node *node)
{
    return gauge_of(node, METRIC_AWAITED_NODE) != 0 || gauge_of(node, METRIC_COPIED_NODE) != 0 ||
           status->up > status->members / 2;
}

/* With half of the voters intact, an omitted step may be the only obstacle. */
static const char *healing_advice(const struct cluster_status *status,
                                  const struct cluster_node *node)
{
    const struct cluster_node *awaited = problems_node(status, awaited_by(node));
    return awaited != NULL && awaited->reachable && !awaited->votes && status->members % 2 == 0
               ? " The current cluster.conf and release on every node may also end the wait."
               : "";
}

void problems_wait_show(struct cluster_status *status)
{
    bool has_command = false;
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        has_command = has_command || gauge_of(&status->nodes[i], METRIC_AWAITED_NODE) != 0;
    }
    for (uint32_t i = 0; i < status->nodes_count && !status->payments_accepted; i++) {
        const struct cluster_node *node = &status->nodes[i];
        char text[PROBLEM_TEXT_BYTES];
        /* A node that only sees a copy must not hide another node's command. */
        const bool lacks_vote = (awaited_by(node) != 0 || !has_command) &&
                                vote_wait_blocks(status, node) &&
                                problems_vote_wait(status, node, text);
        if (lacks_vote || (gauge_of(node, METRIC_DECIDING_NODE) != 0 &&
                           problems_agreement_wait(status, node, text))) {
            char loss[LOSS_TEXT_BYTES] = "";
            if (lacks_vote && awaited_by(node) != 0) {
                problems_loss_write(status, awaited_by(node), loss);
            }
            (void)snprintf(status->summary, sizeof(status->summary),
                           "Payments have stopped. N%s.%s%s%s%s", text + 1,
                           healing_advice(status, node), loss[0] != '\0' ? " " : "", loss,
                           lacks_vote ? " Before you go on without a node, stop every node that "
                                        "was removed or is only cut off."
                                      : "");
            return;
        }
    }
}
