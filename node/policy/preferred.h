/*
 * Decides when leadership returns to the preferred leader. Every node keeps this state, because any
 * of them may lead next. A setback is a failed transfer, or the preferred node's loss of
 * leadership.
 */
#ifndef NODE_PREFERRED_H
#define NODE_PREFERRED_H

#include "gateway/gateway.h"

struct preferred {
    uint32_t id;
    uint32_t setbacks;
    bool had_turn; /* the node has led, or was offered leadership, since the last setback */
    uint64_t term;
    uint64_t since_ns; /* in this term, the node has led or has been healthy since then */
};

/* True if the node that made `status` is to transfer leadership to node `id` now. 0 is no node.
 * is_willing: that node reports no lack of storage or CPU time. */
bool preferred_look(struct preferred *preferred, uint32_t id, bool is_willing,
                    const struct cluster_status *status, uint64_t now_ns);

#endif
