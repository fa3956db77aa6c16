/* One request a connection, a fixed number of connections; a new one evicts the oldest. */
#include "gateway/probe.h"

#include "base/check.h"
#include "base/limits.h"
#include "base/list.h"
#include "base/net/acceptor.h"
#include "base/net/stream.h"
#include "base/system/clock.h"
#include "base/system/process.h"
#include "gateway/http/http.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    PROBE_CONNECTIONS_MAX = 64,
    PROBE_RESPONSE_BYTES_MAX = 4096,
    PROBE_LINGER_MS = 1000, /* for a client to read its response */
    PROBE_STOP_MS = 200     /* for the requests in flight at a stop */
};

struct probe {
    uv_loop_t loop;
    uv_async_t wake;
    uv_timer_t deadline; /* of the stop */
    struct acceptor acceptor;
    struct tls_context *tls;
    struct list connections; /* the oldest first */
    uint32_t connections_count;
    pthread_t thread;
    pthread_mutex_t lock; /* for the rest */
    bool runs;
    char reason[PROBE_REASON_BYTES];
};

struct probe_connection {
    struct list node;
    struct probe *probe; /* NULL once it is cut */
    struct stream *stream;
    struct http *http;
};

/* ---- connections --------------------------------------------------------------------------- */

static void connection_cut(struct probe_connection *connection)
{
    if (connection->probe != NULL) {
        list_remove(&connection->node);
        connection->probe->connections_count--;
        connection->probe = NULL;
    }
}

static void oldest_close(struct probe *probe)
{
    struct probe_connection *oldest =
        CONTAINER_OF(probe->connections.next, struct probe_connection, node);
    connection_cut(oldest);
    stream_close(oldest->stream, STATUS_LIMIT, 0);
}

static void respond(struct probe_connection *connection, const struct http_message *request)
{
    const bool head = text_equal(request->method, TEXT("HEAD"));
    const bool looks = head || text_equal(request->method, TEXT("GET"));
    const bool lives = text_equal(request->path, TEXT("/livez"));
    if (!looks || !(lives || text_equal(request->path, TEXT("/readyz")) ||
                    text_equal(request->path, TEXT("/")))) {
        stream_close(connection->stream, STATUS_CLOSED, 0);
        return;
    }
    struct probe *probe = connection->probe;
    char text[PROBE_REASON_BYTES + 16];
    pthread_mutex_lock(&probe->lock);
    (void)snprintf(text, sizeof(text), "not ready: %s\n", probe->reason);
    pthread_mutex_unlock(&probe->lock);
    const struct http_response response = {.status = lives ? 200 : 503,
                                           .content_type = "text/plain; charset=utf-8",
                                           .body = lives ? TEXT("ok\n") : text_of(text),
                                           .wall_ns = clock_wall_ns(clock_system()),
                                           .head_only = head};
    struct buffer out;
    buffer_init(&out, PROBE_RESPONSE_BYTES_MAX);
    http_response_write(&out, &response);
    const enum status status =
        out.failed ? STATUS_NO_MEMORY : stream_write(connection->stream, out.data, out.size);
    buffer_deinit(&out);
    stream_close(connection->stream, status, status == STATUS_OK ? PROBE_LINGER_MS : 0);
}

static void on_open(struct stream *stream, void *data)
{
    (void)stream;
    (void)data;
}

static void on_data(struct stream *stream, void *data, const uint8_t *bytes, size_t size)
{
    struct probe_connection *connection = data;
    size_t taken = 0;
    const enum status status = http_feed(connection->http, bytes, size, &taken);
    if (status == STATUS_OK) {
        respond(connection, http_message(connection->http));
    } else if (status != STATUS_AGAIN || http_in_body(connection->http)) {
        stream_close(stream, STATUS_PROTOCOL, 0); /* a probe has no body */
    }
}

static void on_close(struct stream *stream, void *data, enum status status)
{
    (void)stream;
    (void)status; /* a client's failure is its own to report */
    struct probe_connection *connection = data;
    connection_cut(connection);
    http_close(connection->http);
    free(connection);
}

static void on_connection(void *data, int fd)
{
    struct probe *probe = data;
    if (probe->connections_count == PROBE_CONNECTIONS_MAX) {
        oldest_close(probe);
    }
    struct probe_connection *connection = calloc(1, sizeof(*connection));
    if (connection == NULL || http_open(&connection->http, HTTP_SIDE_SERVER) != STATUS_OK) {
        (void)close(fd);
        free(connection);
        return;
    }
    const struct stream_options options = {
        .loop = &probe->loop,
        .tls = probe->tls,
        .write_bytes_max = PROBE_RESPONSE_BYTES_MAX,
        .callbacks = {.on_open = on_open, .on_data = on_data, .on_close = on_close},
        .data = connection};
    if (stream_accept(&connection->stream, fd, &options) != STATUS_OK) {
        http_close(connection->http);
        free(connection);
        return;
    }
    connection->probe = probe;
    list_push(&probe->connections, &connection->node);
    probe->connections_count++;
}

/* ---- the thread ---------------------------------------------------------------------------- */

static void on_deadline(uv_timer_t *timer)
{
    struct probe *probe = timer->data;
    while (probe->connections_count > 0) {
        oldest_close(probe);
    }
}

/* The loop ends with its last connection: the deadline does not keep it alive. */
static void on_wake(uv_async_t *wake)
{
    struct probe *probe = wake->data;
    acceptor_close(&probe->acceptor);
    uv_close((uv_handle_t *)wake, NULL);
    (void)uv_timer_start(&probe->deadline, on_deadline, PROBE_STOP_MS, 0);
    uv_unref((uv_handle_t *)&probe->deadline);
}

static void *probe_run(void *argument)
{
    process_thread_name("probe");
    struct probe *probe = argument;
    (void)uv_run(&probe->loop, UV_RUN_DEFAULT);
    on_deadline(&probe->deadline);
    uv_close((uv_handle_t *)&probe->deadline, NULL);
    (void)uv_run(&probe->loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&probe->loop);
    return NULL;
}

/* STATUS_NETWORK with errno, STATUS_NO_MEMORY. */
static enum status thread_start(struct probe *probe, int listener)
{
    if (uv_loop_init(&probe->loop) != 0) {
        return STATUS_NO_MEMORY;
    }
    if (uv_async_init(&probe->loop, &probe->wake, on_wake) != 0) {
        (void)uv_loop_close(&probe->loop);
        return STATUS_NO_MEMORY;
    }
    (void)uv_timer_init(&probe->loop, &probe->deadline);
    probe->wake.data = probe;
    probe->deadline.data = probe;
    const struct acceptor_callbacks callbacks = {.on_connection = on_connection};
    acceptor_init(&probe->acceptor, &probe->loop, &callbacks, probe);
    const int fd = fcntl(listener, F_DUPFD_CLOEXEC, 0);
    enum status status = fd < 0 ? STATUS_NETWORK : acceptor_listen(&probe->acceptor, fd);
    const int error = errno;
    if (status == STATUS_OK && pthread_create(&probe->thread, NULL, probe_run, probe) != 0) {
        status = STATUS_NO_MEMORY;
    }
    probe->runs = status == STATUS_OK;
    if (!probe->runs) {
        on_wake(&probe->wake);
        (void)probe_run(probe);
    }
    errno = error;
    return status;
}

/* ---- the interface ------------------------------------------------------------------------- */

static enum status tls_load(struct tls_context **tls, const char *cert_path, const char *key_path,
                            char *error, size_t error_size)
{
    const struct tls_options options = {
        .cert_path = cert_path, .key_path = key_path, .server = true};
    return tls_context_open(tls, &options, error, error_size);
}

enum status probe_open(struct probe **probe, const struct probe_options *options, char *error,
                       size_t error_size)
{
    assert(options->listener >= 0 && options->reason != NULL);
    struct probe *opened = calloc(1, sizeof(*opened));
    if (opened == NULL) {
        (void)snprintf(error, error_size, "out of memory");
        return STATUS_NO_MEMORY;
    }
    list_init(&opened->connections);
    pthread_mutex_init(&opened->lock, NULL);
    probe_tell(opened, options->reason);
    enum status status = options->tls ? tls_load(&opened->tls, options->tls_cert_path,
                                                 options->tls_key_path, error, error_size)
                                      : STATUS_OK;
    if (status == STATUS_OK) {
        status = thread_start(opened, options->listener);
        (void)snprintf(error, error_size, "cannot listen for clients: %s",
                       status == STATUS_NETWORK ? strerror(errno) : status_text(status));
    }
    if (status != STATUS_OK) {
        probe_close(opened);
        return status;
    }
    *probe = opened;
    return STATUS_OK;
}

void probe_tell(struct probe *probe, const char *reason)
{
    if (probe != NULL) {
        pthread_mutex_lock(&probe->lock);
        (void)snprintf(probe->reason, sizeof(probe->reason), "%s", reason);
        pthread_mutex_unlock(&probe->lock);
    }
}

enum status probe_renew(struct probe *probe, const char *cert_path, const char *key_path,
                        char *error, size_t error_size)
{
    if (probe == NULL || probe->tls == NULL) {
        return STATUS_OK;
    }
    struct tls_context *fresh = NULL;
    const enum status status = tls_load(&fresh, cert_path, key_path, error, error_size);
    if (status == STATUS_OK) {
        tls_context_renew(probe->tls, fresh);
    }
    return status;
}

void probe_stop(struct probe *probe)
{
    if (probe == NULL) {
        return;
    }
    pthread_mutex_lock(&probe->lock);
    const bool ran = probe->runs;
    probe->runs = false;
    pthread_mutex_unlock(&probe->lock);
    if (ran) {
        (void)uv_async_send(&probe->wake);
        (void)pthread_join(probe->thread, NULL);
    }
}

void probe_close(struct probe *probe)
{
    if (probe == NULL) {
        return;
    }
    probe_stop(probe);
    tls_context_close(probe->tls);
    pthread_mutex_destroy(&probe->lock);
    free(probe);
}
