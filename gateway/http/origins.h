/*
 * The web origins that may connect besides a node's own host. The list can be exchanged while the
 * workers ask.
 */
#ifndef GATEWAY_ORIGINS_H
#define GATEWAY_ORIGINS_H

#include "base/bytes.h"
#include "base/limits.h"

#include <pthread.h>

struct origins {
    pthread_mutex_t lock; /* of all below */
    uint32_t count;
    char texts[ORIGINS_MAX][ORIGIN_BYTES_MAX + 1];
};

void origins_init(struct origins *origins);
void origins_deinit(struct origins *origins);

/* Texts of at most ORIGIN_BYTES_MAX bytes, which are copied. Any thread. */
void origins_set(struct origins *origins, const char *const *texts, uint32_t count);

/* Is the value of an Origin header one of them? Any thread. */
bool origins_have(struct origins *origins, struct text origin);

/* Is this the host of one of them, without its port? Any thread. */
bool origins_have_host(struct origins *origins, struct text name);

/*
 * Does one of them have the host and port of this Host header? Without a port in the header, which
 * some proxies leave out, any port will do. Any thread.
 */
bool origins_rule(struct origins *origins, struct text host);

#endif
