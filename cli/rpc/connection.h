/*
 * One WebSocket connection to a node, on a libuv loop: TCP or TLS, the handshake, a login where
 * there is a key, then whole text messages both ways.
 *
 * Life: connection_open -> on_open -> on_message ... -> on_close, exactly once (also where it never
 * opened), after which the connection is freed.
 */
#ifndef CLIENT_CONNECTION_H
#define CLIENT_CONNECTION_H

#include "base/net/stream.h"

enum { CONNECTION_PATH_BYTES = 128 };

struct connection;

struct connection_callbacks {
    void (*on_open)(struct connection *connection, void *data);
    /* A text message, borrowed for the call. Closing the connection inside is allowed. */
    void (*on_message)(struct connection *connection, void *data, struct text message);
    /* reason: a sentence, borrowed for the call. */
    void (*on_close)(struct connection *connection, void *data, const char *reason);
};

enum { CONNECTION_CODE_BYTES = 32 };

#define CONNECTION_PEER_HINT          " (if this is the node's peer port, use its client port)"
#define CONNECTION_PLAIN_HINT(remedy) " (if the node does not use TLS, " remedy ")"

struct connection_options {
    uv_loop_t *loop;
    const char *host;
    uint16_t port;
    const char *path;        /* before "/v1"; NULL: nothing */
    struct tls_context *tls; /* NULL: plain */
    const char *plain_hint;  /* a CONNECTION_PLAIN_HINT; NULL: that for --ca */
    const char *key;         /* borrowed until on_close; NULL: none */
    uint32_t open_timeout_ms;
    struct connection_callbacks callbacks;
    void *data;
};

/* STATUS_OK: on_close follows some time. Any other status: it does not. */
enum status MUST_CHECK connection_open(struct connection **connection,
                                       const struct connection_options *options);

/* The node said that nobody has the key, or that it was ended. */
bool connection_key_unknown(const struct connection *connection);

/* The error code with which the node rejected the login, or "". Valid until on_close returns. */
const char *connection_login_code(const struct connection *connection);

/* The node has accepted the WebSocket, but not the key so far. */
bool connection_awaits_login(const struct connection *connection);

/* The handshake was sent, and no byte came back. A starting node closes a connection that way. */
bool connection_is_unanswered(const struct connection *connection);

/* Queues one text message. STATUS_FULL, STATUS_CLOSED, STATUS_AGAIN: not open yet. */
enum status MUST_CHECK connection_send(struct connection *connection, struct text message);

/* Ends it; on_close follows later, never inside this call. Harmless the second time. */
void connection_close(struct connection *connection);

#endif
