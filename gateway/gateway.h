/*
 * The door to the clients: listens on the client port with several worker threads, speaks HTTP and
 * WebSocket, turns JSON-RPC requests into calls for the node and their answers back into JSON.
 * It knows nothing of raft; calls go up through struct gateway_backend.
 */
#ifndef GATEWAY_GATEWAY_H
#define GATEWAY_GATEWAY_H

#include "base/list.h"
#include "base/net/address.h"
#include "base/system/clock.h"
#include "base/system/metrics.h"
#include "gateway/call.h"
#include "gateway/http/origins.h"
#include "ledger/model/access.h"

struct gateway;

enum { PROBLEMS_MAX = 232, PROBLEM_TEXT_BYTES = 240, SUMMARY_BYTES = 656 };

/* Why a node cannot rely on its link to a peer. The values are sent between nodes. */
enum link_fault { LINK_SOUND, LINK_DOWN, LINK_NO_RECONNECT, LINK_NO_TRUST };

/* What must be equal on all nodes. The order is sent between nodes, so add only at the end. */
enum shared_setting {
    SHARED_CONFIRM_RESULTS,
    SHARED_HEARTBEAT,
    SHARED_ELECTION_TIMEOUT,
    SHARED_PEER_WAIT,
    SHARED_PREFERRED_LEADER,
    SHARED_TLS_CLIENTS,
    SHARED_NODES,
    SHARED_CAS,
    SHARED_REVOKED,
    SHARED_ORIGINS,
    SHARED_COUNT
};

/* What a node reports about its links and settings. */
struct node_report {
    uint64_t ledger_ms; /* ledger time of the last entry that it applied */
    uint32_t faults_count;
    struct {
        uint32_t peer;
        enum link_fault fault;
    } faults[NODES_MAX];
    uint32_t settings_count; /* the later ones are not known */
    uint64_t settings[SHARED_COUNT];
};

/* What a client had to give way for. Nodes exchange these numbers, so they never change. */
enum shortage {
    SHORTAGE_NONE,
    SHORTAGE_RATE,   /* the user's own rate */
    SHORTAGE_WINDOW, /* the limits of one connection or message */
    SHORTAGE_TIME,
    SHORTAGE_READS,
    SHORTAGE_WRITES,
    SHORTAGE_FEEDS,
    SHORTAGE_CONNECTIONS,
    SHORTAGE_MEMORY,
    SHORTAGE_INPUT,
    SHORTAGES
};

/* Added to a user's number, it names the group of that user's delegated users. */
#define CLIENT_DELEGATES (UINT64_C(1) << 48)

enum {
    BUSY_CLIENTS_MAX = 20, /* that cluster.clients shows */
    USAGE_SWEEPS = 5       /* it counts the requests of so many sweeps */
};

/* What one client uses of a node. All connections without a user count as user 0. */
struct client_usage {
    uint64_t user;
    char id[ACCOUNT_ID_BYTES_MAX + 1];
    char address[ADDRESS_TEXT_BYTES]; /* of one connection; "": none is left */
    uint64_t connections, feeds, memory_bytes;
    uint64_t requests, rejections; /* in the last USAGE_SWEEPS sweeps */
};

/* The result of cluster.clients. */
struct busy_clients {
    uint32_t node;
    uint64_t span_ms; /* in which the requests were counted */
    uint32_t count;
    const struct client_usage *clients; /* the busiest first */
};

/* One node as cluster.status shows it. */
struct cluster_node {
    uint32_t id;
    const char *role; /* "leader", "follower", "candidate", "unknown" */
    uint64_t term;
    uint64_t seq;
    uint64_t index;
    uint64_t log_index; /* the end of its stored Raft log */
    struct digest digest;
    bool votes;                              /* in its present life, as the asked node knows it */
    bool is_member;                          /* in any life, with a vote or without */
    bool reachable;                          /* heard of within PEER_SILENT_MS (itself: always) */
    int64_t clock_offset_ns;                 /* its clock, ahead of the ledger's */
    char client_address[ADDRESS_TEXT_BYTES]; /* "127.0.0.1:2346" */
    char version[VERSION_BYTES_MAX + 1];     /* of its program; "": not heard yet */
    uint32_t level_known;                    /* the highest that it runs; 0: not heard yet */
    uint64_t silent_ns;                      /* since it was last heard; 0: itself */
    bool takes_part;                         /* it votes and stores, as far as is known */
    bool lags;                               /* it is not known to be near the leader's index */
    bool stopping;
    bool low_storage;       /* its disk or map is below the reserve */
    bool refuses;           /* it leads, and has no room for payments */
    bool runs_twice;        /* two processes have its identity */
    bool has_other_history; /* it runs, but is ignored and so not reachable */
    uint32_t behind_s;      /* what it applied last is so much older than what the leader did */
    uint32_t
        counters_count; /* the first so many of base/system/metrics.h; the others are not known */
    uint64_t counters[METRIC_COUNT];
    struct node_report report;
    char shortage[PROBLEM_TEXT_BYTES]; /* what is short there, and who gives way; "": nothing */
};

/* One of node/policy/problems.c. */
struct cluster_problem {
    const char *code; /* "disk_low" */
    const char *help; /* where to read on: "docs/operations/deploy.md#clocks" */
    uint32_t node;    /* whom it is about; 0: the cluster */
    bool is_error;    /* else a notice */
    bool is_over;     /* it is gone, but not yet for long enough to end */
    int64_t since_ns;
    char text[PROBLEM_TEXT_BYTES];
};

/* Requests that could not be served. */
struct cluster_errors {
    uint64_t all;
    uint64_t overloaded, unknown; /* of them */
};

/* The ledger's clock, as the asked node knows it. */
struct cluster_clock {
    const char *state;  /* "none", "sure", "held", "guess" */
    int64_t time_ns;    /* what it shows */
    int64_t ahead_ns;   /* by how much the ledger's last time is later; 0: it is not */
    int64_t refused_ns; /* a majority's clocks are that much later, and were refused; 0: none */
};

struct cluster_status {
    char cluster[CLUSTER_NAME_BYTES_MAX + 1];
    struct digest cluster_id;
    uint32_t level;  /* of the ledger, as the asked node has it */
    uint32_t node;   /* the asked one */
    uint32_t leader; /* 0: none known */
    uint64_t term;   /* of that leader */
    bool ready;      /* may serve: a leader is known, the ledger is not far behind */
    char ready_reason[96];
    bool members_pending; /* the members shown are not yet committed, and may be undone */
    bool members_stale;   /* the leader may have later members than this node's log has */
    struct cluster_clock clock;
    uint32_t nodes_count;
    struct cluster_node nodes[NODES_MAX];
    int64_t wall_ns;             /* when this was made */
    uint32_t trip_ms;            /* the longest round trip to a peer */
    bool payments_accepted;      /* as far as this node knows */
    bool closed;                 /* to all without a key */
    uint32_t members;            /* nodes that vote */
    uint32_t up;                 /* of them those that do */
    uint32_t spare;              /* so many may fail, and payments go on */
    char summary[SUMMARY_BYTES]; /* the same in words */
    uint32_t problems_count;
    struct cluster_problem problems[PROBLEMS_MAX]; /* errors first */
    struct cluster_errors errors;                  /* of the last minute, at all nodes */
};

struct gateway_backend {
    void *data;
    /*
     * Takes a call (any worker thread). STATUS_FULL: overloaded, STATUS_CLOSED: shutting down; the
     * caller keeps the call then.
     */
    enum status (*submit)(void *data, struct call *call);
    /* True while calls to execute something would be refused as overloaded. Any worker thread. May
     * be NULL. */
    bool (*busy)(void *data);
    /* True if a write of about this cost would be admitted even so. Any worker thread. May be NULL.
     */
    bool (*spares)(void *data, struct client_share share, uint32_t cost);
    /* A client had to give way. User 0: it has only an address. Any worker thread. May be NULL. */
    void (*shortage)(void *data, enum shortage shortage, uint64_t user, const char *address);
    /* True while the ledger may be damaged: nobody is told anything from it. Any worker thread. May
     * be NULL. */
    bool (*doubted)(void *data);
    /* A copy of the newest status. Any thread. */
    void (*status)(void *data, struct cluster_status *status);
    /* Appends metrics that the table does not have. Any thread. May be NULL. */
    void (*metrics)(void *data, struct buffer *out);
    /* A person says that the ledger's clock may jump to a majority's. Any thread. May be NULL. */
    void (*clock_allow)(void *data);
    /* True if submit() takes cluster.clock with advance_to. */
    bool clock_is_movable;
    /* The leader is to change the members so, or to hand over. Any thread. */
    void (*members_want)(void *data, const struct members_wish *wish);
    /* The ledger's file is damaged, a scan found; does not return. Any worker thread. May be NULL.
     */
    void (*damaged)(void *data, const char *what);
    /*
     * Whether requests need a key, and a number that changes with each change of users, keys and
     * this. Any worker thread, without waiting. NULL: it is open, and there are no users.
     */
    struct access (*access)(void *data);
    /* Whose key this is the fingerprint of. STATUS_NOT_FOUND: nobody's, as far as this node knows.
     * Any worker thread. Is there where `access` is. */
    enum status (*login)(void *data, const struct digest *fingerprint, struct login *login);
};

struct gateway_options {
    char host[HOST_BYTES_MAX + 1];
    uint16_t port;
    int listener; /* a socket that shares this address already, and stays the caller's; 0: none */
    uint32_t workers;
    bool tls; /* serve wss:// and https:// */
    const char *tls_cert_path, *tls_key_path;
    const char *name;        /* of this node, in a Host header; NULL: it has none but addresses */
    struct origins *origins; /* that may connect besides the same host; NULL: none */
    uint32_t sessions_max;   /* of each worker; at most SESSIONS_PER_WORKER_MAX */
    uint32_t session_requests_max; /* at most SESSION_REQUESTS_MAX */
    uint32_t request_timeout_ms;
    bool insecure_open;    /* while the cluster is open, clients elsewhere need no key either */
    struct ledger *ledger; /* for scans only */
    struct metrics *metrics;
    struct request_log *request_log; /* for a line for each request; NULL: none */
    struct gateway_backend backend;
    const struct clock *clock;
};

/* Binds, starts the workers. `error` gets a sentence (STATUS_NETWORK, STATUS_TLS,
 * STATUS_NO_MEMORY). */
enum status MUST_CHECK gateway_open(struct gateway **gateway, const struct gateway_options *options,
                                    char *error, size_t error_size);

/*
 * Reads certificate and key again, from these files: for connections from now on. STATUS_TLS with a
 * sentence where they are wrong; nothing has changed then. Does nothing where clients speak no TLS.
 */
enum status MUST_CHECK gateway_renew(struct gateway *gateway, const char *cert_path,
                                     const char *key_path, char *error, size_t error_size);

/* Gives a call back to its worker with its answer. Any thread. */
void gateway_answer(struct call *call);

/*
 * Stops accepting and refuses new requests (shutting_down); sessions stay until their answers are
 * out. Any thread, returns at once.
 */
void gateway_drain(struct gateway *gateway);

/* Unanswered calls of all workers. Any thread. */
uint32_t gateway_calls(const struct gateway *gateway);

/* What is held for clients: unfinished messages, and answers that they have not taken. Any thread.
 */
uint64_t gateway_bytes(const struct gateway *gateway);

/* The port that clients reach: options.port, or the one that the kernel chose for port 0. */
uint16_t gateway_port(const struct gateway *gateway);

/* Closes all sessions (1001), ends the workers, frees everything. Every call must be answered. */
void gateway_close(struct gateway *gateway);

#endif
