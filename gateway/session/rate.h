/*
 * How much each user with a rate has asked of this node lately, over all his keys and connections.
 * It is no state of the ledger: a node that starts knows of nothing. Any thread.
 */
#ifndef GATEWAY_RATE_H
#define GATEWAY_RATE_H

#include "ledger/storage/map.h"

#include <pthread.h>

struct rates {
    pthread_mutex_t lock;
    struct map users; /* by number, tagged with the second of the last request */
    uint64_t now_ns;  /* the latest time that any thread has brought */
};

void rates_init(struct rates *rates);
void rates_deinit(struct rates *rates);

/*
 * Counts so many requests of a user who has `rate` a second, and RATE_BURST_S times as many at
 * once. False, and nothing is counted: they are too many, or so are the users. now_ns is monotonic.
 */
bool rates_take(struct rates *rates, uint64_t user, uint64_t rate, uint32_t count, uint64_t now_ns);

/*
 * The same for a message of this size, on an account of its own: a batch that is sent again and
 * again uses up nothing that it waits for. Each whole RATE_REQUEST_BYTES count as a request, and
 * no message as more than a burst.
 */
bool rates_take_bytes(struct rates *rates, uint64_t user, uint64_t rate, size_t size,
                      uint64_t now_ns);

#endif
