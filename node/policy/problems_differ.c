/*
 * Do the positions that nodes report fit one history? Along one history seq never falls as the
 * index rises, and one seq has one digest. That holds however old each report is.
 */
#include "node/policy/problems.h"

#include <stdio.h>

static bool lacks_commands_of(const struct cluster_node *node, const struct cluster_node *other)
{
    return node->index >= other->index && node->seq < other->seq;
}

/* Of nodes at the same seq the fewer are wrong; of two, nobody knows which. A node that lacks
 * commands is wrong even in a majority: the single node may be the last one with those payments.
 * A majority that has the commands stays in service. */
bool problems_ledger_differs(const struct cluster_status *status, const struct cluster_node *node)
{
    uint32_t same = 0;
    uint32_t other = 0;
    uint32_t voters = 0;
    uint32_t lacking = 0;
    for (uint32_t i = 0; i < status->nodes_count && node->reachable; i++) {
        const struct cluster_node *one = &status->nodes[i];
        if (!one->reachable) {
            continue;
        }
        if (one->votes && lacks_commands_of(node, one)) {
            return true;
        }
        voters += one->votes ? 1 : 0;
        lacking += one->votes && lacks_commands_of(one, node) ? 1 : 0;
        if (one->seq == node->seq) {
            same += digest_equal(&one->digest, &node->digest) ? 1 : 0;
            other += digest_equal(&one->digest, &node->digest) ? 0 : 1;
        }
    }
    return (other > 0 && other >= same) || (lacking > 0 && 2 * lacking >= voters);
}

bool problems_differ_show(struct cluster_status *status)
{
    bool any = false;
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        const struct cluster_node *node = &status->nodes[i];
        const bool explains_stop = node->has_other_history && !status->payments_accepted;
        any = any || node->has_other_history;
        if (!problems_ledger_differs(status, node) && !explains_stop) {
            continue;
        }
        any = true;
        if (node->id == status->node) {
            status->ready = false;
            (void)snprintf(status->ready_reason, sizeof(status->ready_reason),
                           "the node's ledger differs from another node's");
        }
        if (node->votes) {
            status->spare = 0;
            (void)snprintf(status->summary, sizeof(status->summary),
                           "The nodes' ledgers differ: payments may be missing on some. Keep every "
                           "data directory and see docs/operations/recovery.md.");
        }
    }
    return any;
}
