/*
 * Requests to the cluster, one at a time: finds a node that answers, sends, waits, and sends the
 * same request again where that is safe (cli/rpc/call_repeat.h).
 */
#ifndef CLIENT_CALL_H
#define CLIENT_CALL_H

#include "base/net/address.h"
#include "cli/rpc/connection.h"
#include "gateway/json/message.h"

#include <stdio.h>

struct client_node {
    char host[HOST_BYTES_MAX + 1];
    uint16_t port;
    char path[CONNECTION_PATH_BYTES]; /* what a proxy wants before "/v1"; usually empty */
};

struct client_options {
    struct client_node nodes[CLIENT_NODES_MAX];
    uint32_t nodes_count;
    bool tls;
    const char *ca_path;    /* NULL with tls: the node's certificate is not verified */
    const char *plain_hint; /* as in struct connection_options */
    const char *key;        /* to log in with; NULL: none */
    bool key_spare;         /* where nobody knows it, it is tried without */
    uint32_t timeout_ms;    /* of one request with all its attempts */
    uint32_t refused_ms;    /* the same while every node refuses the connection */
    FILE *notices;          /* told once what is tried where a request takes long; NULL: nothing */
};

struct caller;

/* Connects to nothing yet. `error` gets a sentence. */
enum status MUST_CHECK caller_open(struct caller **caller, const struct client_options *options,
                                   char *error, size_t error_size);
/* NULL is fine. */
void caller_close(struct caller *caller);

enum call_end {
    CALL_DONE,       /* reply.result is there */
    CALL_REFUSED,    /* reply.code says why; not executed, or recorded as refused */
    CALL_UNKNOWN,    /* sent, and nobody said for good what became of it */
    CALL_UNREACHABLE /* surely not executed: no node took it in time */
};

/*
 * Sends the request until it is answered or the timeout has passed. params: a JSON object as text.
 * The reply is borrowed until the next call; its `result` and `data` are NULL for CALL_UNKNOWN and
 * CALL_UNREACHABLE, and caller_reason() says what each node did. A read whose state was not reached
 * in time is CALL_REFUSED with read_timeout, after all attempts.
 */
enum call_end MUST_CHECK caller_call(struct caller *caller, const char *method, struct text params,
                                     struct reply *reply);

/*
 * The same for a JSON array of up to ENVELOPES_MAX whole requests of one method. CALL_DONE:
 * reply.result is the array of their answers in any order, refusals among them.
 */
enum call_end MUST_CHECK caller_call_many(struct caller *caller, const char *method,
                                          struct text requests, struct reply *reply);

/* It has no key, or none that anybody knows. */
bool caller_keyless(const struct caller *caller);

/* Whether an attempt before the answered one may have been executed: what is said to be replayed
 * may then be this very call's. */
bool caller_doubtful(const struct caller *caller);

/* Of CALL_UNKNOWN: the request is an update. A new run of its command reads a new `if_seq`. */
bool caller_updates(const struct caller *caller);

/* Of CALL_UNREACHABLE: the code with which a node last put it off; empty where none answered. */
struct text caller_put_off(const struct caller *caller);

/* The last reply as it came; empty where there was none. Borrowed until the next call. */
struct text caller_text(const struct caller *caller);
/* "127.0.0.1:2346: connection refused; ..." of all nodes that were tried. As caller_text(). */
const char *caller_reason(struct caller *caller);

/* A batch was more than its user's rate lets in now, or ever: the caller has not sent it again. */
bool reply_wants_fewer(const struct reply *reply);

#endif
