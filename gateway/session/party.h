/*
 * A party is one client as a worker sees it: a user together with its delegated users, or a single
 * connection without a user. When a resource runs short, the party that holds most of it gives way
 * (docs/internals/overload.md#fair-sharing). Everything here runs on the worker's thread.
 */
#ifndef GATEWAY_PARTY_H
#define GATEWAY_PARTY_H

#include "gateway/gateway.h"

struct gateway_worker;
struct session;

/* Memory is counted in units of RESPONSE_UNIT_BYTES. */
enum holding { HOLDING_CONNECTIONS, HOLDING_FEEDS, HOLDING_MEMORY, HOLDINGS };

struct worker_party {
    struct list node;     /* in the worker's users */
    struct list bucket;   /* in the worker's buckets */
    struct list sessions; /* the oldest first */
    uint64_t user;        /* 0: the party is one connection */
    uint16_t slot;        /* base/shares.h */
    uint32_t held[HOLDINGS];
    struct list lane;    /* in one of the worker's lanes, while sessions wait */
    struct list waiting; /* sessions that wait for a turn */
    uint64_t turn;       /* the turn in which spent_ns was spent */
    uint64_t spent_ns;   /* on everything but scans */
    uint64_t busy_ns;    /* on everything, since the last sweep */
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
    struct shares shares;
};

enum { LANE_NEW, LANE_BUSY, PARTY_LANES };

struct worker_parties {
    struct list users;
    struct list buckets[PARTY_BUCKETS];
    struct list lanes[PARTY_LANES];
    const struct worker_party *served; /* the party that turns_run is serving, or NULL */
    uint64_t turn;
    uint64_t charged_ns; /* the worker's time is accounted for up to here */
    uint16_t last_slot;  /* of the party that was charged last */
    uint64_t shared_ms;  /* until then, the worker counts as used by several parties */
    bool contended;      /* since the last sweep, a party waited behind a busy one */
};

/* ---- party.c: who holds what */

void parties_init(struct worker_parties *parties);
/* Frees the parties that have no session left. */
void parties_sweep(struct worker_parties *parties);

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
/* The oldest of the party's sessions that hold most. */
struct session *party_largest_session(struct worker_party *party, enum holding holding);
/* Must `holder` (may be NULL) give up one connection or feed for this session? */
bool party_gives_way(const struct worker_party *holder, const struct session *session,
                     enum holding holding);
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
