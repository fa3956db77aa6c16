/* Asks a node as any HTTP client would: for its metrics, or for what it has recorded. */
#include "gateway/http/http_ask.h"

#include "base/check.h"
#include "base/crypto/key.h"
#include "base/net/address.h"
#include "base/net/stream.h"
#include "gateway/http/http.h"

#include <stdio.h>

struct asking {
    const struct http_ask *ask;
    uv_loop_t loop;
    uv_timer_t deadline;
    struct stream *stream;
    struct tls_context *tls;
    struct http *http;
    struct buffer *body;
    enum status status;
};

static void on_open(struct stream *stream, void *data)
{
    const struct asking *asking = data;
    const struct http_ask *ask = asking->ask;
    const bool posts = ask->json.size > 0;
    char address[ADDRESS_TEXT_BYTES];
    char head[ADDRESS_TEXT_BYTES + 512];
    address_format(ask->host, ask->port, address);
    int size = snprintf(head, sizeof(head), "%s %s HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n",
                        posts ? "POST" : "GET", ask->path, address);
    assert(size > 0 && (size_t)size < sizeof(head));
    if (ask->key != NULL && ask->key[0] != '\0') {
        size += snprintf(head + size, sizeof(head) - (size_t)size, "Authorization: Bearer %.*s\r\n",
                         LOGIN_KEY_BYTES, ask->key);
        assert((size_t)size < sizeof(head));
    }
    if (posts) {
        size +=
            snprintf(head + size, sizeof(head) - (size_t)size,
                     "Content-Type: application/json\r\nContent-Length: %zu\r\n", ask->json.size);
        assert((size_t)size < sizeof(head));
    }
    if (stream_write(stream, head, (size_t)size) != STATUS_OK ||
        stream_write(stream, "\r\n", 2) != STATUS_OK ||
        (posts && stream_write(stream, ask->json.data, ask->json.size) != STATUS_OK)) {
        stream_close(stream, STATUS_NETWORK, 0);
    }
}

static void on_data(struct stream *stream, void *data, const uint8_t *bytes, size_t size)
{
    struct asking *asking = data;
    size_t taken = 0;
    enum status status = http_feed(asking->http, bytes, size, &taken);
    if (status == STATUS_AGAIN) {
        return;
    }
    const uint16_t said = status == STATUS_OK ? http_message(asking->http)->status : 0;
    const uint16_t expected = asking->ask->expected != 0 ? asking->ask->expected : 200;
    if (said == expected || (said == 401 && asking->ask->json.size > 0)) {
        const struct text body = http_message(asking->http)->body;
        write_bytes(asking->body, body.data, body.size);
        asking->status = asking->body->failed ? STATUS_NO_MEMORY : STATUS_OK;
    } else {
        asking->status = STATUS_PROTOCOL;
    }
    stream_close(stream, asking->status, 0);
}

static void on_close(struct stream *stream, void *data, enum status status)
{
    struct asking *asking = data;
    (void)stream;
    asking->stream = NULL;
    if (asking->status == STATUS_AGAIN) {
        asking->status = status == STATUS_OK ? STATUS_CLOSED : status;
    }
    uv_close((uv_handle_t *)&asking->deadline, NULL);
}

static void on_deadline(uv_timer_t *timer)
{
    struct asking *asking = timer->data;
    if (asking->stream != NULL) {
        stream_close(asking->stream, STATUS_TIMEOUT, 0);
    }
}

static enum status asking_run(struct asking *asking)
{
    const struct http_ask *ask = asking->ask;
    char error[256];
    enum status status = http_open(&asking->http, HTTP_SIDE_CLIENT);
    if (status == STATUS_OK && ask->tls) {
        const struct tls_options tls = {.ca_path = ask->ca_path,
                                        .verify_peer = ask->ca_path != NULL,
                                        .verify_host = ask->ca_path != NULL};
        status = tls_context_open(&asking->tls, &tls, error, sizeof(error));
    }
    if (status != STATUS_OK) {
        return status;
    }
    int result = uv_timer_init(&asking->loop, &asking->deadline);
    assert(result == 0);
    asking->deadline.data = asking;
    result = uv_timer_start(&asking->deadline, on_deadline, ask->timeout_ms, 0);
    assert(result == 0);
    const struct stream_options options = {
        .loop = &asking->loop,
        .tls = asking->tls,
        .tls_host = ask->host,
        .write_bytes_max = HTTP_HEAD_BYTES_MAX + ask->json.size,
        .open_timeout_ms = ask->timeout_ms,
        .callbacks = {.on_open = on_open, .on_data = on_data, .on_close = on_close},
        .data = asking};
    status = stream_connect(&asking->stream, ask->host, ask->port, &options);
    if (status != STATUS_OK) {
        uv_close((uv_handle_t *)&asking->deadline, NULL);
    }
    (void)uv_run(&asking->loop, UV_RUN_DEFAULT);
    return status == STATUS_OK ? asking->status : status;
}

enum status http_ask(const struct http_ask *ask, struct buffer *body)
{
    assert(ask->timeout_ms > 0 && ask->path != NULL);
    struct asking asking = {.ask = ask, .body = body, .status = STATUS_AGAIN};
    if (uv_loop_init(&asking.loop) != 0) {
        return STATUS_NO_MEMORY;
    }
    const enum status status = asking_run(&asking);
    const int result = uv_loop_close(&asking.loop);
    assert(result == 0);
    http_close(asking.http);
    tls_context_close(asking.tls);
    return status;
}
