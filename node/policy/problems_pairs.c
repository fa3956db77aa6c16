/* Compares the reports of each pair of nodes: the link between them, and their settings. */
#include "node/policy/problems.h"

#include <stdio.h>
#include <string.h>

static enum link_fault fault_of(const struct cluster_node *from, const struct cluster_node *to)
{
    for (uint32_t i = 0; i < from->report.faults_count; i++) {
        if (from->report.faults[i].peer == to->id) {
            return from->report.faults[i].fault;
        }
    }
    return LINK_SOUND;
}

bool problems_are_linked(const struct cluster_node *one, const struct cluster_node *other)
{
    return fault_of(one, other) == LINK_SOUND && fault_of(other, one) == LINK_SOUND;
}

/* One node that reaches the rest is not enough, because its log may be too short to be elected. */
uint32_t problems_linked_count(const struct cluster_status *status)
{
    uint32_t linked[NODES_MAX] = {0}; /* a bit for each place in status->nodes */
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        const struct cluster_node *node = &status->nodes[i];
        for (uint32_t j = 0; j < status->nodes_count && problems_is_dependable(node); j++) {
            linked[i] |= problems_are_linked(node, &status->nodes[j]) ? 1U << j : 0;
        }
    }
    uint32_t most = 0;
    for (uint32_t group = 1; group < 1U << status->nodes_count; group++) {
        uint32_t count = 0; /* of the nodes in the group that are linked with all of it */
        for (uint32_t i = 0; i < status->nodes_count; i++) {
            count += (group >> i & 1) != 0 && (linked[i] & group) == group;
        }
        most = count > most ? count : most;
    }
    return most;
}

static bool is_present(const struct cluster_node *node)
{
    return node->votes && node->reachable && !node->stopping;
}

static bool has_slow_disk(const struct cluster_node *node)
{
    return node->counters[METRIC_LOG_FLUSH_TIME] >= DISK_SLOW_US;
}

bool problems_link_fault(const struct cluster_status *status, const struct cluster_node *node,
                         char text[PROBLEM_TEXT_BYTES])
{
    static const char *const remedies[] = {
        [LINK_DOWN] = "check the network and both logs",
        [LINK_NO_RECONNECT] = "check its address in cluster.conf, and the firewall",
        [LINK_NO_TRUST] = "a certificate is rejected, so check the TLS files and reload both"};
    for (uint32_t i = 0; i < status->nodes_count && is_present(node); i++) {
        const struct cluster_node *other = &status->nodes[i];
        const enum link_fault fault = fault_of(node, other);
        if (is_present(other) && fault != LINK_SOUND) {
            const bool is_disk =
                fault != LINK_NO_TRUST && (has_slow_disk(node) || has_slow_disk(other));
            return snprintf(text, PROBLEM_TEXT_BYTES, "node %u %s node %u: %s", node->id,
                            fault == LINK_DOWN ? "cannot reach" : "could not reconnect to",
                            other->id,
                            is_disk ? "one of them has a slow disk, so check that first"
                                    : remedies[fault]) > 0;
        }
    }
    return false;
}

/* Do at least as many nodes have another value as have this node's? */
static bool is_outnumbered(const struct cluster_status *status, const struct cluster_node *node,
                           uint32_t setting)
{
    int32_t balance = 0;
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        const struct node_report *other = &status->nodes[i].report;
        if (is_present(&status->nodes[i]) && setting < other->settings_count) {
            balance += other->settings[setting] == node->report.settings[setting] ? 1 : -1;
        }
    }
    return balance <= 0;
}

bool problems_settings_differ(const struct cluster_status *status, const struct cluster_node *node,
                              char text[PROBLEM_TEXT_BYTES])
{
    static const char *const names[SHARED_COUNT] = {[SHARED_CONFIRM_RESULTS] = "confirm_results",
                                                    [SHARED_HEARTBEAT] = "heartbeat_ms",
                                                    [SHARED_ELECTION_TIMEOUT] =
                                                        "election_timeout_ms",
                                                    [SHARED_PEER_WAIT] = "peer_wait_seconds",
                                                    [SHARED_PREFERRED_LEADER] = "preferred_leader",
                                                    [SHARED_TLS_CLIENTS] = "tls.clients",
                                                    [SHARED_NODES] = "the node numbers",
                                                    [SHARED_CAS] = "the trusted CAs",
                                                    [SHARED_REVOKED] = "the revoked keys",
                                                    [SHARED_ORIGINS] = "origins"};
    char list[PROBLEM_TEXT_BYTES] = "";
    for (uint32_t i = 0; i < node->report.settings_count && is_present(node); i++) {
        const size_t used = strlen(list);
        if (is_outnumbered(status, node, i)) {
            (void)snprintf(list + used, sizeof(list) - used, "%s%s", used > 0 ? ", " : "",
                           names[i]);
        }
    }
    return list[0] != '\0' && snprintf(text, PROBLEM_TEXT_BYTES,
                                       "node %u differs from other nodes in %s: give all the same "
                                       "files, and reload or restart them",
                                       node->id, list) > 0;
}
