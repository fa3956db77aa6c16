/*
 * The address of a peer whose host is a name. A name is asked for on a thread of its own, one at a
 * time for each peer: a name server that is silent about a dead node holds up no other one. What
 * was last found is dialled until a connection there fails, and meanwhile the name is asked again.
 */
#ifndef CONSENSUS_NAMES_H
#define CONSENSUS_NAMES_H

#include "base/limits.h"

#include <stdbool.h>
#include <stdint.h>

enum { NUMERIC_BYTES = 64 }; /* an IPv6 address with the name of its interface */

struct addresses {
    uint32_t count;
    char texts[STREAM_ADDRESSES_MAX][NUMERIC_BYTES];
};

struct lookup;

/* Zeroed: nothing is known. */
struct name {
    char host[HOST_BYTES_MAX + 1];
    struct addresses found; /* when the name last had any */
    uint32_t at;            /* the one to dial */
    bool failed;            /* a connection did since the name was last asked for */
    struct lookup *lookup;  /* under way; NULL: none */
    uint64_t asked_ms;
};

/* The numeric address to dial; NULL: none is known yet, ask again soon. Borrowed until the next
 * call. */
const char *name_address(struct name *name, const char *host, uint64_t now_ms);

/* No connection came to be at the address that name_address gave: the next one has its turn. */
void name_failed(struct name *name);

/* Does not wait for a lookup that is under way. */
void name_deinit(struct name *name);

#endif
