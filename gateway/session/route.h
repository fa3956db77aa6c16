/*
 * What an HTTP request is for: /v1, /metrics, /livez, /readyz, the page.
 */
#ifndef GATEWAY_ROUTE_H
#define GATEWAY_ROUTE_H

#include "gateway/session/session.h"

enum route_action {
    ROUTE_ANSWERED, /* a response was given (session_respond) */
    ROUTE_UPGRADE,  /* the connection becomes a WebSocket */
    ROUTE_MESSAGE,  /* the body is a message (exchange_begin) */
    ROUTE_STREAM    /* it wants the events (stream_request) */
};

enum route_action route(struct session *session, const struct http_message *request);
/* Whether it only asks how the node is (/livez, /readyz, /metrics): also a full one answers. */
bool route_watches(const struct http_message *request);

/* Whether its answer depends on who asks: nobody waits for the others. */
bool route_wants_login(const struct session *session, const struct http_message *request);

/*
 * Whether this node answers for a Host header: an IP address, localhost, the node's own name, or
 * the host of a listed origin; ports do not matter. Also where there is none.
 */
bool route_host_allowed(const struct gateway_options *options, struct text host);
/*
 * Whether this is the origin of the node's own pages: scheme, host and port (RFC 6454, 4). Where a
 * listed origin has the host, a proxy stands before the node, and only the list knows the scheme.
 */
bool route_origin_own(const struct gateway_options *options, struct text origin, struct text host);
/* Whether pages of this origin may ask, and read the answer, besides the node's own. */
bool route_origin_listed(const struct gateway_options *options, struct text origin);

enum { ROUTE_POLICY_BYTES = 1024 };

/*
 * The Content-Security-Policy of a page: only the scripts and styles that stand in it, known by
 * their SHA-256, and connections to where it came from. False where it does not fit.
 */
bool route_page_policy(struct text page, char policy[ROUTE_POLICY_BYTES]);

#endif
