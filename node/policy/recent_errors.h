/*
 * The requests that the cluster could not serve in the last minute. Nodes tell counters that only
 * grow; who comes to look after an alarm was not there to see them do it.
 */
#ifndef NODE_RECENT_ERRORS_H
#define NODE_RECENT_ERRORS_H

#include "gateway/gateway.h"

enum { RECENT_SECONDS = 60 };

struct errors_heard {
    uint32_t node;
    uint64_t started_s; /* which of its processes */
    uint64_t at_s;      /* monotonic */
    struct cluster_errors total;
};

/* Begins as zeros. */
struct recent_errors {
    struct errors_heard heard[NODES_MAX];
    struct {
        uint64_t at_s;
        struct cluster_errors errors;
    } seconds[RECENT_SECONDS];
};

/*
 * Reads the status's wall_ns and its nodes' counters, and fills its `errors`. Errors of which this
 * node cannot know whether they are of the last minute are left out. `now_ns` is monotonic.
 */
void recent_errors_look(struct recent_errors *recent, uint64_t now_ns,
                        struct cluster_status *status);

#endif
