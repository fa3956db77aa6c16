/*
 * The methods of the protocol: one table, and from a parsed request to a call for the node.
 * Checks here need no ledger state; what fails is never recorded.
 */
#ifndef GATEWAY_METHOD_H
#define GATEWAY_METHOD_H

#include "gateway/call.h"

/* An empty call; takes no memory. */
void call_init(struct call *call);
void call_deinit(struct call *call);

enum prepared {
    PREPARED_NOTIFICATION, /* count it, answer nothing */
    PREPARED_FAILURE,      /* render_failure(&call->rpc, failure) */
    PREPARED_LOGIN,        /* login_begin (gateway/session/login.h) */
    PREPARED_IMMEDIATE,    /* render_immediate(call): the node is not asked */
    PREPARED_CALL          /* submit the call, later render_told(call) */
};

/*
 * One request of a message (message->first, message_next): envelope, method, fields. Fills rpc of
 * an inited call and, for PREPARED_CALL, what it asks for: kind, request, query, read_mode,
 * min_seq. Borrows nothing from the message afterwards.
 */
enum prepared method_prepare(const struct value *value, struct call *call, struct failure *failure);

/* Which method has this name; false where there is none. */
bool method_find(struct text name, enum method_kind *method);
const char *method_name(enum method_kind method);
/* Who may ask, as far as the door judges it; of commands the ledger says more. */
enum right {
    RIGHT_ADMIN, /* whoever forgets to say it locks out, not in */
    RIGHT_OPERATE,
    RIGHT_OVERSEE, /* who sees all accounts */
    RIGHT_USER,    /* everybody who has logged in */
    RIGHT_ANYBODY  /* also who has not */
};
enum right method_right(const struct rpc_request *request);
/* True where its calls are CALL_EXECUTE. */
bool method_executes(enum method_kind method);

#endif
