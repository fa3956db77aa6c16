/*
 * How much this node takes at a time: what it has admitted, and the window, which says how many of
 * its own clients' requests may be with the leader. Shared by workers, core and ledger thread.
 */
#ifndef NODE_ADMISSION_H
#define NODE_ADMISSION_H

#include "gateway/gateway.h"

#include <stdatomic.h>

/* Each enum read_mode has a pool, and writes have one. */
enum { READ_MODES = READ_STALE + 1, POOL_WRITES = READ_MODES, POOLS };

/* Minor clients and urgent requests have separate reserves, so that neither uses up the other's. */
enum reserve { RESERVE_NONE, RESERVE_MINOR, RESERVE_URGENT, RESERVES };

/* The weight of the requests in flight, by client. */
struct pool {
    struct shares shares, delegates;
    _Atomic uint32_t reserve_used[RESERVES];
};

/* One request's part of a pool. */
struct pool_claim {
    uint32_t pool;
    uint32_t weight;
    struct client_share share;
    enum reserve reserve;
};

struct admission {
    _Atomic uint32_t jobs;              /* to execute, and barriers */
    _Atomic uint32_t reads[READ_MODES]; /* each enum read_mode has places of its own */
    _Atomic uint64_t bytes;
    /* Reasons to reject requests. Only the named file sets and clears each. */
    _Atomic bool closed;   /* node.c: the node is stopping */
    _Atomic bool full;     /* core.c: the apply queue is over its mark */
    _Atomic bool unagreed; /* core.c: the log is at its limit, and no quorum agrees on a snapshot */
    _Atomic bool comparing;  /* diverge.c: the ledger may differ from the quorum's */
    _Atomic bool doubted;    /* contradiction.c: the ledger may be corrupt */
    _Atomic bool slow;       /* gossip.c: a peer copies the state, so few requests at a time */
    _Atomic bool disk_short; /* handover.c: payments are rejected with storage_full */
    _Atomic bool alone;      /* gossip.c: no leader for so long that keys may have been revoked */
    _Atomic uint32_t levels_behind; /* by how many levels the oldest peer's program is older */
    /* The window: how many of this node's clients' requests may be with the leader, in parts of
     * WINDOW_GROWTH, and how many are. */
    _Atomic uint32_t window_parts;
    _Atomic uint32_t window_used;
    _Atomic uint64_t window_cut_ns; /* when it was last made smaller */
    /* Estimated bytes of recent writes, which the nodes' reports of free space may not include
     * yet, and how many there may be (0: any number). The core lowers the first and sets both. */
    _Atomic uint64_t storage_used;
    _Atomic uint64_t storage_limit;
    _Atomic bool flooded; /* overload.c: some node is rejecting the writes of a client */
    struct pool pools[POOLS];
};

/* Nothing is admitted yet, and the window is open. */
void admission_init(struct admission *admission);

/* All of these are thread-safe. */

/* Room for another request of so many bytes to execute; false: refuse it as overloaded. */
bool admission_has_room(const struct admission *admission, size_t bytes);
/* The same for a read. Those that wait for a seq leave the places of the others alone. */
bool admission_reads(const struct admission *admission, enum read_mode mode);

/* The claim of a request with this cost and size. A large request is never urgent. */
struct pool_claim admission_claim(uint32_t pool, struct client_share share, uint32_t cost,
                                  size_t bytes);
/*
 * For a request that found no room. True, and the claim is marked: admit it from a reserve, because
 * another client or delegate holds far more, or because it is urgent.
 */
bool admission_spares(struct admission *admission, struct pool_claim *claim);
void admission_take(struct admission *admission, const struct pool_claim *claim);
void admission_give_back(struct admission *admission, const struct pool_claim *claim);

/* The leader takes a request of so many bytes and this cost. */
void admission_storage_use(struct admission *admission, size_t bytes, uint32_t cost);
/* More writes now could fill a node before the leader hears of it: reject them as overloaded.
 * A request that comes alone is admitted, and the core delays it. */
bool admission_storage_paced(const struct admission *admission);

/* Room in the window for one more request of a client. */
bool admission_window_open(const struct admission *admission);
/* The leader refused one of this cost; one in bulk says nothing of the others. */
void admission_window_cut(struct admission *admission, uint32_t cost, uint64_t now_ns);
/* The leader executed one. */
void admission_window_grow(struct admission *admission);

#endif
