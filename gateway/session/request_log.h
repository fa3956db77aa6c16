/*
 * One line in the log for each request, written by the node that was asked, as long as a second has
 * room for more: errors may use all of it, successes half. So a small shop finds everything, and
 * under load the rest costs a comparison. Who is not let in has a room of his own: nobody can hide
 * what users do behind lines that cost no key.
 *
 * Never in it: amounts, balances, metadata, references, keys.
 */
#ifndef GATEWAY_REQUEST_LOG_H
#define GATEWAY_REQUEST_LOG_H

#include "gateway/session/session.h"

struct log_allowance {
    _Atomic uint64_t second; /* the present one, */
    _Atomic uint32_t lines;  /* and its lines */
};

/* Of one node, for all its workers; any thread. */
struct request_log {
    uint32_t node;
    _Atomic uint32_t lines_max; /* a second; 0: none */
    struct log_allowance admitted, strangers;
    _Atomic uint32_t traces; /* so many were given: a process begins where time has brought it */
};

void request_log_init(struct request_log *log, uint32_t node, uint32_t lines_max);

/*
 * Before a refusal is rendered that only the log can explain: where there is room for its line, the
 * request gets a trace, which the client is told, too.
 */
void request_trace(struct session *session, struct rpc_request *request, enum code code);

/*
 * A call is back, with its request for the line. Where its answer must wait that is freed: no room
 * is counted for it, and the line does without the accounts at fault.
 */
void request_forget(const struct session *session, struct call *call);

/*
 * A reply was rendered: counts it, and writes its line. call: NULL where the request was refused
 * before it became one.
 */
void request_told(struct session *session, struct rpc_request *request, const struct call *call,
                  enum code code);

#endif
