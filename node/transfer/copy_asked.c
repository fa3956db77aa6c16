/* A request for a state transfer. Apart from copy_serve.c, which the simulator replaces. */
#include "node/transfer/transfer.h"

static const char *const PART = "node";

void node_copy_asked(struct node *node, uint32_t peer, uint64_t index, uint64_t term,
                     uint64_t ticket)
{
    if (!consensus_learn_committed(node->consensus, peer, index, term)) {
        log_info(PART,
                 "node %u requests the ledger at raft index %llu, but this node has applied only "
                 "up to %llu",
                 peer, (unsigned long long)index,
                 (unsigned long long)consensus_last_applied(node->consensus));
    }
    ledger_thread_make_durable(node->ledger_thread, consensus_last_applied(node->consensus),
                               ticket);
}
