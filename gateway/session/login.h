/*
 * Who asks on a connection, and whether he may. A key comes with each HTTP request, with the
 * handshake of a WebSocket or in its session.login; whose it is, is looked up again whenever any
 * user or key has changed. So a key that was ended is refused on open connections too.
 *
 * One that this node does not know may have been made elsewhere a moment ago: then the request
 * waits until this node has read a state as new as the cluster's, and is looked at again.
 */
#ifndef GATEWAY_LOGIN_H
#define GATEWAY_LOGIN_H

#include "gateway/session/session.h"

/*
 * Whose request it is, by its Authorization header (data NULL: nobody's). True: go on; whether it
 * is refused, login_refusal says. False: that is not known yet, session_go_on() follows.
 */
bool login_take(struct session *session, struct text authorization);

/* The same for a request whose body is still arriving. It never waits: the key may stay unknown. */
void login_take_early(struct session *session, struct text authorization);

/*
 * CODE_OK, or why nothing is executed for this session or shown to it at present: LOGIN_REQUIRED,
 * KEY_UNKNOWN, or what kept this node from finding out whose the key is.
 */
enum code login_refusal(struct session *session);

/* The number of the session's user. 0: none. */
uint64_t login_user(const struct session *session);
/* The same, but for a delegated user its parent's number with CLIENT_DELEGATES. */
uint64_t login_client(const struct session *session);
/* True for an administrator or operator, as login_refusal said last. */
bool login_is_admin(const struct session *session);
/* For which client the session's next request counts. */
struct client_share login_share(const struct session *session);

/* Notes in a new call who asks: user 0 where nobody has logged in. */
void login_stamp(const struct session *session, struct call *call);

/*
 * As login_refusal, for a read that was asked earlier and is executed or shown now. Another key may
 * have logged in since: that does not keep the first one alive.
 */
enum code login_read_refusal(struct session *session, const struct call *call);

/* Whose sight the session has (ledger/rules/sight.h), until login_refusal is asked again. */
const struct user *login_viewer(const struct session *session);

/* Fails with what login_refusal said last, which is not CODE_OK. */
enum code login_refuse(struct session *session, struct failure *failure);

/*
 * Whether the session may ask this, as login_refusal said last; what the ledger itself judges is
 * let through, and counts against his rate. alone: it is no part of an array. CODE_OK, or the
 * failure's code.
 */
enum code login_admit(struct session *session, const struct call *call, bool alone,
                      struct failure *failure);

/*
 * After login_admit has failed. A batch beyond the user's burst is refused for good, but this node
 * may not know yet that the rate was raised and the batch posted. True: the call is now a read that
 * catches up with the leader. login_read_refusal then refuses it, or asks for a retry.
 */
bool login_defers(struct call *call, const struct failure *failure);
/* Fails so many requests or items, which the user's rate does not admit. */
enum code login_rate_refuse(const struct session *session, uint32_t count, struct failure *failure);

/*
 * Whether a message of this size is read at all, as login_refusal said last: a guest's must be
 * short, and long ones count against a rate. CODE_OK, or the failure's code.
 */
enum code login_admit_bytes(struct session *session, size_t size, struct failure *failure);

/* What is no request counts against his rate as one. Above that, *failure says so instead. */
void login_malformed(struct session *session, struct failure *failure);

/* session.login: the answer goes out now or later, and nothing else is read before. */
void login_begin(struct session *session, const struct call *call);
/*
 * A session.login was refused before its key was looked for. As after any that is refused, what
 * follows it is not done in the name of who was there before, or of nobody.
 */
void login_spoil(struct session *session);
/* It is known now, as far as it can be. */
void login_answer(struct session *session);

/* Whether the other end of an accepted connection is on another machine. */
bool login_from_elsewhere(int fd);

/* ---- of a worker: sessions whose keys it does not know ----------------------------------------
 */

void logins_open(struct gateway_worker *worker);
/* Its timer goes when the loop runs next. */
void logins_close(struct gateway_worker *worker);
/* The call that logins wait for is back. */
void logins_answer(struct gateway_worker *worker);
/* Nobody waits for a node whose threads hang. */
void logins_expire(struct gateway_worker *worker);

#endif
