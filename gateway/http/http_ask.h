/*
 * One HTTP request to a node and its answer, on a connection and a loop of its own. Blocks.
 */
#ifndef GATEWAY_HTTP_ASK_H
#define GATEWAY_HTTP_ASK_H

#include "base/bytes.h"

struct http_ask {
    const char *host;
    uint16_t port;
    bool tls;
    const char *ca_path; /* NULL with tls: the node's certificate is not verified */
    uint32_t timeout_ms; /* of all together */
    const char *path;
    const char *key;   /* to log in with; NULL or "": none */
    struct text json;  /* POST with this body; empty: GET */
    uint16_t expected; /* the HTTP status; 0: 200 */
};

/*
 * Appends the body of the answer. STATUS_TIMEOUT; STATUS_PROTOCOL where its status is not as
 * expected (or 401, whose JSON says what is wrong with the key); STATUS_TLS, STATUS_NETWORK,
 * STATUS_CLOSED, STATUS_NO_MEMORY.
 */
enum status MUST_CHECK http_ask(const struct http_ask *ask, struct buffer *body);

#endif
