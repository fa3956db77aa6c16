/*
 * Answers as JSON-RPC replies. Every function appends exactly one reply object to `out`
 * ({"jsonrpc":"2.0","id":...,"result"|"error":...}); no memory or no room stays in out->failed.
 * Replies to an array are joined by the caller: '[' reply ',' reply ']'.
 */
#ifndef GATEWAY_RENDER_H
#define GATEWAY_RENDER_H

#include "gateway/gateway.h"
#include "gateway/methods/method.h"

/* request NULL: the message as a whole was refused (id null). */
void render_failure(const struct rpc_request *request, const struct failure *failure,
                    struct buffer *out);

/* What a reply says, for counting. */
struct told {
    enum code code; /* CODE_OK: a result */
    struct refusals refusals;
    struct item_error item; /* the latest outcome that was an error */
};

/* A code without more to say (overloaded, shutting_down ...). */
void render_code(const struct rpc_request *request, enum code code, struct buffer *out);

/* session.login was good. */
void render_login(const struct rpc_request *request, const struct login *login, struct buffer *out);

/* The result of cluster.clients. */
void render_clients(const struct rpc_request *request, const struct busy_clients *busy,
                    struct buffer *out);

/* PREPARED_IMMEDIATE: cluster.status, cluster.clock, rpc.discover, a batch without one item fit to
 * be sent. */
void render_immediate(const struct call *call, const struct gateway_backend *backend,
                      struct buffer *out);

/*
 * The answer of a call: outcomes for CALL_EXECUTE, an answer form for CALL_READ and CALL_SCAN
 * (whose answer the worker has put into call->answer by ledger_scan). call->code != CODE_OK gives
 * an error. Damaged bytes give `unknown` (what was executed may stand in the ledger), of a read
 * `internal`.
 */
struct told render_told(const struct call *call, struct buffer *out);

/* The found_callback of a call's scan. It appends a u32 size and the object's JSON members.
 * `data` is a json_writer of `answer`. */
size_t render_found(void *data, const struct found *found, struct buffer *answer);

/* The status page of GET /: one self-contained HTML document, UTF-8, never freed. */
struct text page_text(void);

#endif
