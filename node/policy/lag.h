/*
 * Decides whether a node keeps up with the leader. No number of entries can tell: under load, every
 * reported index is already far behind, while a short log leaves a node behind after a few. So the
 * leader's index is noted as a target, and the node must reach each target in time.
 */
#ifndef NODE_LAG_H
#define NODE_LAG_H

#include <stdbool.h>
#include <stdint.h>

enum {
    LAG_NEAR_MS = 1000,   /* a node that reaches its target within this time has caught up */
    LAG_BEHIND_MS = 3000, /* it stays so until it misses one by this time; a commit may be slow */
    LAG_ENTRIES_SLACK = 2 /* at the first look, a node may still lack a new leader's barriers */
};

/* Zero it whenever the node or the leader is not heard. */
struct lag {
    bool is_near;
    uint64_t target_index;
    uint64_t target_ns; /* monotonic: when it was noted; 0: there is no target */
};

/* Updates is_near from the applied indexes of the node and the leader. */
void lag_look(struct lag *lag, uint64_t index, uint64_t leader_index, uint64_t now_ns);

#endif
