/*
 * One request of a client on its way through the node, and what its answer needs to know of it.
 */
#ifndef GATEWAY_CALL_H
#define GATEWAY_CALL_H

#include "base/shares.h"
#include "gateway/json/message.h"
#include "ledger/ledger.h"
#include "ledger/model/access.h"

/* A command's method is its kind (ledger/model/command.h); the others follow behind all commands.
 */
enum method_kind {
    METHOD_FIRST = 1,
    METHOD_CLUSTER_UPGRADE = COMMAND_LEVEL_RAISE,
    METHOD_CURRENCY_LIST = COMMAND_KINDS,
    METHOD_USER_LIST,
    METHOD_MANDATE_LIST,
    METHOD_RULE_LIST,
    METHOD_PERIOD_GET,
    METHOD_ACCOUNT_GET,
    METHOD_ACCOUNT_LIST,
    METHOD_ACCOUNT_STATEMENT,
    METHOD_ACCOUNT_SUM,
    METHOD_PAYMENT_BATCH,
    METHOD_PAYMENT_SIMULATE,
    METHOD_PAYMENT_APPROVE,
    METHOD_PAYMENT_REJECT,
    METHOD_PAYMENT_GET,
    METHOD_PAYMENT_LIST,
    METHOD_EVENT_LIST,
    METHOD_EVENT_SUBSCRIBE,
    METHOD_EVENT_UNSUBSCRIBE,
    METHOD_LEDGER_TOTALS,
    METHOD_LEDGER_INFO,
    METHOD_LEDGER_DIGEST,
    METHOD_CLUSTER_STATUS,
    METHOD_CLUSTER_CLOCK,
    METHOD_CLUSTER_CLIENTS,
    METHOD_CLUSTER_ADD,
    METHOD_CLUSTER_REMOVE,
    METHOD_CLUSTER_LEAD,
    METHOD_SESSION_LOGIN,
    METHOD_RPC_DISCOVER,
    METHOD_COUNT
};

/* For a request's line in the log (gateway/methods/request_about.h). */
struct request_about {
    enum code refusal; /* payment.batch: of the item that the rest is about */
    struct uuid payment;
    uint8_t accounts_size[2];
    char accounts[2][ACCOUNT_ID_BYTES_MAX];
};

/* An item of a batch that got an error. */
struct item_error {
    enum code code;
    uint16_t index; /* in the batch */
    uint16_t leg;   /* at fault */
    bool recorded;  /* the refusal has a seq */
    bool malformed; /* the parser refused it, so it is not in the request form */
    struct uuid payment;
};

/* What an answer has refused. */
struct refusals {
    uint32_t items; /* payment.batch: how many, by whomever */
    enum code code; /* of the one by the ledger that the log tells; CODE_OK: none */
    bool recorded;
    uint32_t command; /* its index in the request form */
    uint32_t leg;
};

enum { TRACE_BYTES = 16 }; /* "99999-1f3a9c07" and its terminator */

/* What somebody wants of the cluster's members (gateway/methods/members.h). */
enum members_want { MEMBERS_AS_THEY_ARE, MEMBERS_ADD, MEMBERS_REMOVE, MEMBERS_LEAD };

struct members_wish {
    enum members_want want;
    uint32_t count;
    uint32_t nodes[NODES_MAX];
};

/* What the reply says of the request itself. */
struct rpc_request {
    struct request_id id;
    bool has_method; /* else it was refused before its method was known */
    enum method_kind method;
    bool clock_set;              /* cluster.clock: the ledger's clock may jump */
    bool clock_advances;         /* cluster.clock: move the ledger's clock forward */
    int64_t advance_to_ns;       /* to this time */
    struct members_wish members; /* cluster.add, cluster.remove, cluster.lead */
    uint32_t items_count;        /* payment.batch: all items, refused ones included */
    uint32_t refused_count;      /* payment.batch, independent: items refused by the parser */
    struct refusals refusals;    /* once answered */
    bool brief;                  /* payment.batch: the answer names refusals only */
    bool terse;                  /* payment.batch: results are shown in few words */
    bool waits;                  /* event.list: answered once there is an event */
    bool waited;                 /* and it was: how long that took says nothing of the node */
    /* payment.create, atomic payment.batch: 1 + the index of the first payment whose reference is
     * invalid at level 1; 0: none */
    uint32_t odd_reference;
    uint32_t subscription;     /* event.subscribe, event.unsubscribe: its number */
    struct digest fingerprint; /* session.login: of the key */
    struct buffer refused; /* and their failures, in item order (private to method and render) */
    /* payment.batch: rendering lists the refusals.items errors here, in item order. Borrowed from
     * the worker, and valid until it renders another reply. NULL: they are not listed. */
    struct item_error *item_errors;
    struct request_about about;
    char trace[TRACE_BYTES]; /* of its line in the log, where the client is told it; "": none */
};

enum call_kind {
    CALL_EXECUTE, /* `request` to the leader; the answer is outcome forms */
    CALL_READ,    /* a point query; the answer is an answer form */
    CALL_SCAN     /* answered (without bytes) once the committed state may be scanned */
};

/* How fresh a read must be. */
enum read_mode { READ_LINEARIZABLE, READ_MIN_SEQ, READ_STALE };

/*
 * The worker makes it and owns its memory; between submit() and gateway_answer() it belongs to the
 * node. Exactly one gateway_answer() follows each successful submit().
 */
struct call {
    struct list node;              /* for whoever holds it */
    struct gateway_worker *worker; /* who gets the answer */
    _Atomic bool *answered;        /* without a worker: set once the call is answered */
    enum call_kind kind;
    uint64_t deadline_ns;      /* monotonic */
    struct sender sender;      /* of its commands: who has logged in */
    int64_t until_ns;          /* the end of his key; INT64_MAX: none */
    struct client_share share; /* for which client it counts */
    struct ledger *ledger;     /* for the parser: see ledger_has_oversized; may be NULL */
    /* the question */
    struct buffer request;       /* CALL_EXECUTE: request form; it comes back with outcomes */
    struct query query;          /* CALL_READ, CALL_SCAN */
    struct event_filter *filter; /* that the query has; NULL: none */
    enum read_mode read_mode;
    uint64_t min_seq; /* READ_LINEARIZABLE too may wait for a seq; else 0 */
    /* the answer */
    enum code code;     /* CODE_OK, or why the whole call failed */
    uint64_t seq, term; /* CALL_EXECUTE: of the state after it */
    int64_t time_ns;
    uint32_t outcomes_count;
    struct buffer answer;
    /* private to the worker */
    struct rpc_request rpc;
    struct exchange *exchange;
    struct list waiting;          /* in the worker's, while the node has the call */
    uint64_t bytes;               /* its part of the session's window */
    uint64_t scanned_ns;          /* the time that its scan has run, without the pauses */
    bool given_up;                /* the client was answered while the node had the call */
    struct call *earlier, *later; /* gateway/session/call_order.h */
};

#endif
