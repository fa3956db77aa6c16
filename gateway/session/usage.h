/* Which clients use most of a node, for cluster.clients. */
#ifndef GATEWAY_USAGE_H
#define GATEWAY_USAGE_H

#include "gateway/gateway.h"

#include <pthread.h>

struct gateway_worker;

/* More than are shown, because a client's connections are spread over the workers. */
enum { WORKER_CLIENTS_MAX = 3 * BUSY_CLIENTS_MAX };

/* A worker's busiest clients as of its last sweep. Other workers read it under the lock. */
struct usage {
    pthread_mutex_t lock;
    uint32_t count;
    struct client_usage clients[WORKER_CLIENTS_MAX];
};

/* Publishes the worker's busiest clients, and begins a new period of their activity. */
void usage_sweep(struct gateway_worker *worker);

/* Writes the reply to cluster.clients, from what all workers have published. Sets out->failed if
 * there is no memory. */
void usage_render(struct gateway_worker *worker, const struct rpc_request *request,
                  struct buffer *out);

#endif
