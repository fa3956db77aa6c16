/* Describes a wait for an absent node: which node it is, and the command that ends the wait. */
#include "node/policy/problems.h"

#include <stdio.h>

static uint32_t gauge_of(const struct cluster_node *node, enum metric metric)
{
    return node->reachable && node->counters_count > metric ? (uint32_t)node->counters[metric] : 0;
}

bool problems_vote_wait(const struct cluster_node *node, char text[PROBLEM_TEXT_BYTES])
{
    const uint32_t absent = gauge_of(node, METRIC_AWAITED_NODE);
    char remedy[sizeof("run `payledgerd proceed --without 4294967295`")] = "delete raft/torn-tail";
    if (absent == 0) {
        return false;
    }
    if (node->counters_count > METRIC_DECIDING_NODE) { /* release 0.3.0 lacks the command */
        (void)snprintf(remedy, sizeof(remedy), "run `payledgerd proceed --without %u`", absent);
    }
    return snprintf(text, PROBLEM_TEXT_BYTES,
                    "node %u must wait until node %u returns: start node %u, or %s on node %u and "
                    "risk losing the last payments",
                    node->id, absent, absent, remedy, node->id) > 0;
}

bool problems_agreement_wait(const struct cluster_node *node, char text[PROBLEM_TEXT_BYTES])
{
    const uint32_t absent = gauge_of(node, METRIC_DECIDING_NODE);
    if (absent != 0) {
        return snprintf(text, PROBLEM_TEXT_BYTES,
                        "node %u has results that no quorum confirms: start node %u, or run "
                        "`payledgerd proceed --without %u` on node %u",
                        node->id, absent, absent, node->id) > 0;
    }
    return gauge_of(node, METRIC_SNAPSHOT_WAIT) >= AGREED_LATE_S &&
           snprintf(text, PROBLEM_TEXT_BYTES,
                    "node %u has results that no quorum confirms, so its Raft log grows and keeps "
                    "erased metadata: start all nodes",
                    node->id) > 0;
}

void problems_wait_show(struct cluster_status *status)
{
    for (uint32_t i = 0; i < status->nodes_count && !status->payments_accepted; i++) {
        const struct cluster_node *node = &status->nodes[i];
        char text[PROBLEM_TEXT_BYTES];
        if (problems_vote_wait(node, text) ||
            (gauge_of(node, METRIC_DECIDING_NODE) != 0 && problems_agreement_wait(node, text))) {
            (void)snprintf(status->summary, sizeof(status->summary), "Payments have stopped. N%s.",
                           text + 1);
            return;
        }
    }
}
