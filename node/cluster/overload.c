/*
 * Clients are told `overloaded` and try again; who runs the node hears of it here, with the reason.
 */
#include "node/cluster/cluster.h"

#include "base/system/log.h"

#include <stdio.h>

static const char *const PART = "load";

enum { OVERLOAD_LOG_MS = 10000 }; /* between two lines */

struct overload {
    uint64_t count;     /* rejected requests that the log has reported */
    uint64_t logged_ns; /* 0: never */
};

void overload_open(struct node *node)
{
    node->overload = node_state_new(node, sizeof(*node->overload));
}

static void reason_write(const struct node *node, char *text, size_t size)
{
    const struct admission *admission = &node->admission;
    if (handover_is_stalled(node)) {
        (void)snprintf(text, size, "this node lacks CPU time or memory");
    } else if (atomic_load(&admission->full)) {
        (void)snprintf(text, size, "this node is behind in applying the log");
    } else if (atomic_load(&admission->comparing)) {
        (void)snprintf(text, size, "this node is comparing its ledger with its peers");
    } else if (atomic_load(&admission->unagreed)) {
        (void)snprintf(text, size, "the Raft log is full of results that no quorum has confirmed");
    } else if (atomic_load(&admission->slow)) {
        (void)snprintf(text, size, "a node is catching up after a state transfer");
    } else if (admission_storage_paced(admission)) {
        (void)snprintf(text, size, "little storage is left: free disk space or raise map_mb");
    } else if (node->role != ROLE_LEADER && node->leader != 0) {
        (void)snprintf(text, size, "the leader, node %u, is at capacity", node->leader);
    } else {
        (void)snprintf(text, size, "requests arrive faster than this node can process them");
    }
}

void overload_look(struct node *node, uint64_t now_ns)
{
    const uint64_t count = metric_get(&node->metrics, METRIC_OVERLOADED);
    const bool told = node->overload->logged_ns != 0 &&
                      now_ns - node->overload->logged_ns < (uint64_t)OVERLOAD_LOG_MS * 1000000;
    if (count == node->overload->count || told) {
        return;
    }
    char reason[128];
    reason_write(node, reason, sizeof(reason));
    log_warn(PART, "requests rejected as overloaded (%llu since the last report), because %s",
             (unsigned long long)(count - node->overload->count), reason);
    node->overload->count = count;
    node->overload->logged_ns = now_ns;
}
