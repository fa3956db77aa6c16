/*
 * A party is one client as a worker sees it: a user, the group of a user's delegated users, or a
 * single connection without a user. When a resource runs short, the party that holds most of it
 * gives way, and within a group the delegate that holds most
 * (docs/internals/overload.md#fair-sharing). Everything here runs on the worker's thread.
 */
#ifndef GATEWAY_PARTY_H
#define GATEWAY_PARTY_H

#include "gateway/gateway.h"

struct gateway_worker;
struct session;

/* Responses (HOLDING_MEMORY) and input are counted in whole units of RESPONSE_UNIT_BYTES. */
enum holding { HOLDING_CONNECTIONS, HOLDING_FEEDS, HOLDING_MEMORY, HOLDING_INPUT, HOLDINGS };

/* What a client did since the last sweep ([0]), and before. */
struct activity {
    uint32_t requests[USAGE_SWEEPS], rejections[USAGE_SWEEPS];
};

struct worker_party {
    struct list node;     /* in the worker's users */
    struct list bucket;   /* in the worker's buckets */
    struct list sessions; /* the oldest first */
    uint64_t user;        /* 0: the party is one connection; a group has CLIENT_DELEGATES */
    bool is_delegate;     /* it only counts one user's part of a group, and has no `sessions` */
    uint16_t slot;        /* base/shares.h */
    uint32_t sessions_count;
    uint32_t held[HOLDINGS];
    struct activity activity;
    struct client_usage *usage; /* during usage_sweep */
    struct list lane;           /* in one of the worker's lanes, while sessions wait */
    struct list waiting;        /* sessions that wait for a turn */
    struct list light;       /* the same, of delegates that have used little of the group's time */
    uint64_t rests_until_ms; /* its large messages are not read before then */
    uint64_t turn;           /* the turn in which spent_ns was spent */
    uint64_t spent_ns;       /* on everything but scans */
    uint64_t busy_ns;        /* on everything, since the last sweep */
};

/* A session's part in its party. */
struct party_member {
    struct list node; /* in the party's sessions */
    uint32_t held[HOLDINGS];
    struct worker_party own; /* the session's party while it has no user */
};

/* The response memory of all workers. */
struct response_memory {
    _Atomic uint32_t total;
    struct shares shares, delegates;
};

enum { LANE_NEW, LANE_BUSY, PARTY_LANES };

struct worker_parties {
    struct list users;
    struct list buckets[PARTY_BUCKETS];
    struct list lanes[PARTY_LANES];
    struct activity keyless;           /* of all connections without a user */
    const struct worker_party *served; /* the party that turns_run is serving, or NULL */
    uint64_t turn;
    uint64_t charged_ns; /* the worker's time is accounted for up to here */
    uint16_t last_slot;  /* of the party that was charged last */
    uint64_t shared_ms;  /* until then, the worker counts as used by several parties */
    bool contended;      /* since the last sweep, a party waited behind a busy one */
};

/* ---- party.c: who holds what */

void parties_init(struct worker_parties *parties);
/* Frees the parties that have no session left, and no recent activity unless `ends`. */
void parties_sweep(struct worker_parties *parties, bool ends);

/* A new session is a party of its own. */
void party_enter(struct session *session, int fd);
/* Moves the session, with all that it holds, to the party of its current login. */
void party_update(struct session *session);
void party_leave(struct session *session);

/* Sets how much the session holds. */
void party_hold(struct session *session, enum holding holding, uint32_t amount);
/* The worker's user, or any of its parties, that holds most. NULL: none holds anything. */
struct worker_party *party_largest_user(struct gateway_worker *worker, enum holding holding);
struct worker_party *party_largest(struct gateway_worker *worker, enum holding holding);
/* The oldest session that holds most, among those of the party or of its largest delegate. */
struct session *party_largest_session(struct worker_party *party, enum holding holding);
/*
 * The session that must give up one connection or feed for this one: a session of `largest` (which
 * may be NULL), or of another delegate in the same group. NULL: none must.
 */
struct session *party_giving_way(struct worker_party *largest, const struct session *session,
                                 enum holding holding);
/* Counts a request that has got its response. */
void party_count_request(const struct session *session);
/* Tells the node, for its log and status, that this session's party had to give way. */
void party_report(const struct session *session, enum shortage shortage);

/* ---- party_turn.c: worker time */

/* May the session take a request or render a response now? `scans`: that needs a scan. */
bool turn_allows(const struct session *session, bool scans);
/* Charges the time since the last charge, or since the callback began, to the session's party. */
void turn_charge(struct session *session, bool scanned);
/* The session continues with session_pump in a later turn. */
void turn_wait(struct session *session);
/* Begins a turn, and serves waiting sessions. */
void turns_run(struct gateway_worker *worker);
/* Reports a party that kept others waiting since the last sweep. */
void turns_sweep(struct gateway_worker *worker);

/* ---- party_memory.c: the node's budget for responses */

/* Counts what the session holds now, and returns it in bytes. */
uint64_t responses_count(struct session *session);
/* May the session cause a further response? If not, reject its request as overloaded. */
bool responses_admit(struct session *session);
/* Is memory short, and is the session's party among the largest holders? */
bool responses_excessive(const struct session *session);
/* Ends the session without sending what it holds. */
void responses_drop(struct session *session);
/* Drops sessions of the largest holders while the node is over its budget. */
void responses_bound(struct gateway_worker *worker);

#endif
