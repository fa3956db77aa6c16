/*
 * Who follows the events, on the worker's thread: an event.list that waits for one, or a
 * subscription, whose events go out as they come. Neither is a request in flight meanwhile.
 */
#ifndef GATEWAY_FEED_H
#define GATEWAY_FEED_H

#include "gateway/session/session.h"

struct feed {
    struct list node; /* in the session's */
    struct list turn; /* in the worker's */
    struct session *session;
    struct event_cursor after; /* it was told everything up to there */
    struct call *call;         /* the one that waits; NULL: a subscription */
    /* Of a subscription. */
    uint32_t number;
    struct event_filter *filter; /* its own */
    uint64_t told_ms;            /* when it was last told anything */
    bool unready;                /* the node was, when it last had nothing to tell */
};

/*
 * An answered call that follows the events. True: an event.list that waits, and there is nothing
 * for it yet; it comes back by exchange_resume, with its answer, once there is or its time has
 * come. A subscription begins here, and is answered at once.
 */
bool feed_begin(struct session *session, struct call *call);

/*
 * Looks at a prepared request of any method. Only a WebSocket, or a stream, has subscriptions.
 * event.unsubscribe ends the one that it names here, and finds in its query how far that came.
 * False: *failure says why not.
 */
bool feed_allows(struct session *session, struct call *call, struct failure *failure);

/* Frees the feed, but not its call, and tells the client nothing. */
void feed_end(struct feed *feed);

/* The session goes: its calls come back among those that it has answers to. */
void feeds_drop(struct session *session);

/* The worker's timer. */
void feeds_open(struct gateway_worker *worker);
void feeds_close(struct gateway_worker *worker);

#endif
