/* A WebSocket to one node: whole messages in and out, and one reason when it ends. */
#include "cli/rpc/connection.h"

#include "base/check.h"
#include "base/crypto/key.h"
#include "base/limits.h"
#include "base/net/address.h"
#include "gateway/http/websocket.h"
#include "gateway/json/message.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct connection {
    struct stream *stream;
    struct http *http;                      /* until the handshake is done */
    const char *login_key;                  /* NULL: none */
    char login_code[CONNECTION_CODE_BYTES]; /* of a login that failed */
    const char *plain_hint;
    struct websocket *websocket;
    struct buffer out;
    char key[WEBSOCKET_KEY_BYTES];
    char address[ADDRESS_TEXT_BYTES];
    char path[CONNECTION_PATH_BYTES + sizeof("/v1")];
    char reason[256]; /* what we know better than the stream */
    bool tls;
    bool asked; /* the handshake was sent */
    bool heard; /* a byte came */
    bool open;
    struct connection_callbacks callbacks;
    void *data;
};

/* TLS_ALERT: the first byte of a record that refuses (RFC 8446, 5.1). */
enum { CLOSE_LINGER_MS = 200, TLS_ALERT = 21 };

static void connection_free(struct connection *connection)
{
    http_close(connection->http);
    websocket_close(connection->websocket);
    buffer_deinit(&connection->out);
    free(connection);
}

/* Ends the connection for a reason of ours. */
static void connection_fail(struct connection *connection, const char *reason)
{
    if (connection->reason[0] == '\0') {
        (void)snprintf(connection->reason, sizeof(connection->reason), "%s", reason);
    }
    stream_close(connection->stream, STATUS_PROTOCOL, CLOSE_LINGER_MS);
}

/* Hands what is in `out` to the stream. */
static enum status connection_flush(struct connection *connection)
{
    struct buffer *out = &connection->out;
    enum status status = STATUS_NO_MEMORY;
    if (!out->failed) {
        status =
            out->size == 0 ? STATUS_OK : stream_write(connection->stream, out->data, out->size);
    }
    buffer_clear(out);
    return status;
}

static void on_stream_open(struct stream *stream, void *data)
{
    struct connection *connection = data;
    assert(!connection->open);
    (void)stream;
    connection->asked = true;
    websocket_request_write(&connection->out, connection->address, connection->path,
                            connection->key);
    if (connection_flush(connection) != STATUS_OK) {
        connection_fail(connection, "cannot send the WebSocket handshake");
    }
}

/* A node says in one line of plain text what it did not like. */
static void connection_refused(struct connection *connection, const struct http_message *response)
{
    char reason[200];
    int said = 0;
    if (response != NULL && http_media_type_is(response->content_type, "text/plain")) {
        while ((size_t)said < response->body.size && response->body.data[said] >= ' ' &&
               response->body.data[said] <= '~') {
            said++;
        }
    }
    (void)snprintf(reason, sizeof(reason),
                   "the server did not accept a WebSocket (HTTP status %u)%s%.*s",
                   response != NULL ? (unsigned)response->status : 0U, said > 0 ? ": " : "", said,
                   said > 0 ? response->body.data : "");
    connection_fail(connection, reason);
}

static void login_write(struct connection *connection)
{
    struct buffer message;
    char params[LOGIN_KEY_TEXT_BYTES + 16];
    buffer_init(&message, sizeof(params) + 256);
    (void)snprintf(params, sizeof(params), "{\"key\":\"%s\"}", connection->login_key);
    message_write_request(&message, 0, TEXT("session.login"), text_of(params));
    websocket_write_text(connection->websocket,
                         (struct text){(const char *)message.data, message.size}, &connection->out);
    buffer_deinit(&message);
}

/* The answer to the login is the first message: a node takes nothing else before. */
static void login_read(struct connection *connection, struct text answer)
{
    static const char good[] = "\"result\":";
    static const char name[] = "\"code\":\"";
    connection->open = memmem(answer.data, answer.size, good, sizeof(good) - 1) != NULL;
    if (connection->open) {
        connection->callbacks.on_open(connection, connection->data);
        return;
    }
    const char *found = memmem(answer.data, answer.size, name, sizeof(name) - 1);
    if (found != NULL) {
        const char *code = found + sizeof(name) - 1;
        char *kept = connection->login_code;
        (void)snprintf(kept, CONNECTION_CODE_BYTES, "%.*s", (int)(answer.data + answer.size - code),
                       code);
        kept[strspn(kept, "abcdefghijklmnopqrstuvwxyz_")] = '\0';
    }
    connection_fail(connection, connection_key_unknown(connection)
                                    ? "the API key is unknown, revoked or expired"
                                    : "the node cannot verify the API key right now");
}

/* Reads the response to the upgrade; *taken bytes were used. False: no more may be read. */
static bool handshake_feed(struct connection *connection, const uint8_t *bytes, size_t size,
                           size_t *taken)
{
    enum status status = http_feed(connection->http, bytes, size, taken);
    if (status == STATUS_AGAIN) {
        return false;
    }
    const struct http_message *response =
        status == STATUS_OK ? http_message(connection->http) : NULL;
    if (response == NULL && bytes[0] == TLS_ALERT) {
        connection_fail(connection, "the node uses TLS: pass --ca FILE");
        return false;
    }
    if (response == NULL || websocket_check_response(response, connection->key) != STATUS_OK) {
        connection_refused(connection, response);
        return false;
    }
    http_close(connection->http);
    connection->http = NULL;
    if (connection->login_key != NULL) {
        login_write(connection);
        if (connection_flush(connection) != STATUS_OK) {
            connection_fail(connection, "cannot send the login request");
        }
        return !stream_closing(connection->stream);
    }
    connection->open = true;
    connection->callbacks.on_open(connection, connection->data);
    return !stream_closing(connection->stream);
}

/* Reads messages; *taken bytes were used. False: no more may be read. */
static bool frames_feed(struct connection *connection, const uint8_t *bytes, size_t size,
                        size_t *taken)
{
    enum status status =
        websocket_feed(connection->websocket, bytes, size, taken, &connection->out);
    if (status == STATUS_OK && !connection->open) {
        login_read(connection, websocket_message(connection->websocket));
    } else if (status == STATUS_OK) {
        connection->callbacks.on_message(connection, connection->data,
                                         websocket_message(connection->websocket));
    }
    if (stream_closing(connection->stream)) {
        return false;
    }
    if (connection_flush(connection) != STATUS_OK) {
        connection_fail(connection, "the write queue is full");
        return false;
    }
    if (status == STATUS_OK || status == STATUS_AGAIN) {
        return status == STATUS_OK;
    }
    char reason[64];
    (void)snprintf(reason, sizeof(reason), "the node closed the connection (code %u)",
                   (unsigned)websocket_code(connection->websocket));
    connection_fail(connection, reason);
    return false;
}

static void on_stream_data(struct stream *stream, void *data, const uint8_t *bytes, size_t size)
{
    struct connection *connection = data;
    size_t at = 0;
    bool more = !stream_closing(stream);
    connection->heard = true;
    while (more) {
        size_t taken = 0;
        if (connection->http == NULL) {
            more = frames_feed(connection, bytes + at, size - at, &taken);
        } else {
            more = handshake_feed(connection, bytes + at, size - at, &taken);
        }
        assert(taken <= size - at);
        at += taken;
        more = more && at < size;
    }
}

/* The ways to meet a port that speaks another protocol; "" for everything else. */
static const char *protocol_hint(const struct connection *connection, enum status status,
                                 const char *reason)
{
    if (connection->open || connection->heard) {
        return "";
    }
    if (strcmp(reason, TLS_CERTIFICATE_REQUIRED) == 0) {
        return CONNECTION_PEER_HINT;
    }
    if (connection->tls) {
        return status == STATUS_TLS && strstr(reason, "certificate") == NULL
                   ? connection->plain_hint
                   : "";
    }
    const bool closed = status == STATUS_OK || status == STATUS_CLOSED;
    return closed ? " (if the node uses TLS, pass --ca FILE)" : "";
}

static void on_stream_close(struct stream *stream, void *data, enum status status)
{
    struct connection *connection = data;
    const char *reason = connection->reason;
    if (reason[0] == '\0') {
        reason = stream_error(stream);
    }
    if (reason == NULL || reason[0] == '\0') {
        reason = status == STATUS_OK ? "closed" : status_text(status);
    }
    char text[384];
    (void)snprintf(text, sizeof(text), "%.256s%s", reason,
                   protocol_hint(connection, status, reason));
    connection->callbacks.on_close(connection, connection->data, text);
    connection_free(connection);
}

enum status connection_open(struct connection **opened, const struct connection_options *options)
{
    assert(options->callbacks.on_open != NULL);
    assert(options->callbacks.on_message != NULL && options->callbacks.on_close != NULL);
    struct connection *connection = calloc(1, sizeof(*connection));
    if (connection == NULL) {
        return STATUS_NO_MEMORY;
    }
    connection->callbacks = options->callbacks;
    connection->data = options->data;
    connection->tls = options->tls != NULL;
    connection->login_key = options->key;
    connection->plain_hint =
        options->plain_hint != NULL ? options->plain_hint : CONNECTION_PLAIN_HINT("omit --ca");
    address_format(options->host, options->port, connection->address);
    (void)snprintf(connection->path, sizeof(connection->path), "%s/v1",
                   options->path != NULL ? options->path : "");
    buffer_init(&connection->out, SESSION_WRITE_BYTES_MAX);
    enum status status = http_open(&connection->http, HTTP_SIDE_CLIENT);
    if (status == STATUS_OK) {
        status =
            websocket_open(&connection->websocket, WEBSOCKET_SIDE_CLIENT, CLIENT_ANSWER_BYTES_MAX);
    }
    if (status == STATUS_OK) {
        const struct stream_options stream = {.loop = options->loop,
                                              .tls = options->tls,
                                              .tls_host = options->host,
                                              .write_bytes_max = SESSION_WRITE_BYTES_MAX,
                                              .open_timeout_ms = options->open_timeout_ms,
                                              .callbacks = {.on_open = on_stream_open,
                                                            .on_data = on_stream_data,
                                                            .on_close = on_stream_close},
                                              .data = connection};
        status = stream_connect(&connection->stream, options->host, options->port, &stream);
    }
    if (status != STATUS_OK) {
        connection_free(connection);
        return status;
    }
    *opened = connection;
    return STATUS_OK;
}

bool connection_key_unknown(const struct connection *connection)
{
    return strcmp(connection->login_code, "key_unknown") == 0;
}

const char *connection_login_code(const struct connection *connection)
{
    return connection->login_code;
}

bool connection_awaits_login(const struct connection *connection)
{
    return connection->http == NULL && !connection->open;
}

bool connection_is_unanswered(const struct connection *connection)
{
    return connection->asked && !connection->heard;
}

enum status connection_send(struct connection *connection, struct text message)
{
    assert(message.size > 0);
    if (stream_closing(connection->stream)) {
        return STATUS_CLOSED;
    }
    if (!connection->open) {
        return STATUS_AGAIN;
    }
    websocket_write_text(connection->websocket, message, &connection->out);
    return connection_flush(connection);
}

void connection_close(struct connection *connection)
{
    if (stream_closing(connection->stream)) {
        return;
    }
    if (connection->open) {
        websocket_write_close(connection->websocket, WEBSOCKET_NORMAL, "", &connection->out);
        enum status status = connection_flush(connection);
        (void)status; /* the stream closes in any case */
    }
    stream_close(connection->stream, STATUS_OK, CLOSE_LINGER_MS);
}
