/*
 * A worker's thread: connections are accepted, sessions served, and answers taken from the queue
 * whenever `wake` fires. One timer looks at the times of all sessions.
 *
 * The end: draining closes the listener and refuses new requests; stopping closes every session
 * (1001) and gives it a moment to go; the loop ends when the last one is gone.
 */
#include "gateway/session/worker.h"

#include "base/check.h"
#include "base/limits.h"
#include "base/system/log.h"
#include "base/system/process.h"
#include "gateway/events/feed.h"
#include "gateway/session/exchange.h"
#include "gateway/session/login.h"
#include "gateway/session/session.h"

#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum {
    REFUSED_LOG_MS = 1000,
    ENDING_CLOSE_MS = 500, /* clients get so long for their half of the closing handshake */
    ENDING_SWEEP_MS = 50
};

const struct session_times session_times_default = {
    .open_ms = SESSION_OPEN_MS,
    .body_ms = SESSION_BODY_MS,
    .idle_ms = SESSION_IDLE_MS,
    .ping_ms = SESSION_PING_MS,
    .dead_ms = SESSION_DEAD_MS,
    .stall_ms = SESSION_STALL_MS,
    .close_ms = SESSION_CLOSE_MS,
    .silent_ms = SESSION_SILENT_MS,
    .quiet_ms = SESSION_QUIET_MS,
    .login_ms = SESSION_LOGIN_MS,
    .unready_ms = SESSION_UNREADY_MS,
    .sweep_ms = SESSION_SWEEP_MS,
};

static const struct session_times session_times_ending = {
    .open_ms = ENDING_CLOSE_MS,
    .body_ms = ENDING_CLOSE_MS,
    .idle_ms = ENDING_CLOSE_MS,
    .ping_ms = SESSION_PING_MS,
    .dead_ms = SESSION_DEAD_MS,
    .stall_ms = ENDING_CLOSE_MS,
    .close_ms = ENDING_CLOSE_MS,
    .login_ms = SESSION_LOGIN_MS,
    .sweep_ms = ENDING_SWEEP_MS,
};

void worker_tick(struct gateway_worker *worker)
{
    worker->parties.charged_ns = clock_monotonic_ns(worker->options->clock);
    worker->now_ms = worker->parties.charged_ns / 1000000;
}

bool worker_full(const struct gateway_worker *worker)
{
    return worker->sessions_count - worker->refused_count >= worker->sessions_max;
}

void worker_flush(struct gateway_worker *worker)
{
    struct list *node;
    while ((node = list_pop(&worker->unflushed)) != NULL) {
        session_flush(CONTAINER_OF(node, struct session, unflushed));
    }
    responses_bound(worker);
    if (worker->reply.capacity > WORKER_REPLY_BYTES_KEPT) {
        buffer_deinit(&worker->reply);
        buffer_init(&worker->reply, SESSION_WRITE_BYTES_MAX);
    }
}

/* ---- the thread ---------------------------------------------------------------------------- */

static void refused_log(struct gateway_worker *worker, const char *why)
{
    if (worker->refused_logged_ms == 0 ||
        worker->now_ms - worker->refused_logged_ms >= REFUSED_LOG_MS) {
        worker->refused_logged_ms = worker->now_ms;
        log_warn("gateway", "rejected a client connection reason=\"%s\" sessions=%u", why,
                 (unsigned)worker->sessions_count);
    }
}

/*
 * There is no room to listen to it. Its request is mostly there already: a socket that is closed
 * with something unread resets the connection, and the answer with it. An EventSource gets no
 * answer: it reconnects after a lost connection, but not after a 503.
 */
static void turn_away(const struct gateway_worker *worker, int fd)
{
    static const char answer[] = "HTTP/1.1 503 Service Unavailable\r\nRetry-After: 1\r\n"
                                 "Content-Length: 0\r\nConnection: close\r\n\r\n";
    static const char events[] = "text/event-stream";
    char ignored[2048];
    const ssize_t size = recv(fd, ignored, sizeof(ignored), MSG_DONTWAIT | MSG_PEEK);
    const bool reconnects =
        size > 0 && memmem(ignored, (size_t)size, events, sizeof(events) - 1) != NULL;
    if (worker->tls == NULL && !reconnects &&
        send(fd, answer, sizeof(answer) - 1, MSG_DONTWAIT | MSG_NOSIGNAL) ==
            (ssize_t)sizeof(answer) - 1) {
        (void)shutdown(fd, SHUT_WR);
        (void)recv(fd, ignored, sizeof(ignored), MSG_DONTWAIT);
    }
    (void)close(fd);
}

static void on_connection(void *data, int fd)
{
    struct gateway_worker *worker = data;
    worker_tick(worker);
    if (worker_full(worker)) {
        session_make_room(worker);
        worker_flush(worker);
    }
    if (worker_full(worker)) {
        refused_log(worker, "too many connections");
        if (worker->refused_count >= worker->refused_max && !session_make_way(worker)) {
            turn_away(worker, fd);
            return;
        }
    }
    const enum status status = session_accept(worker, fd);
    if (status != STATUS_OK) {
        refused_log(worker, status_text(status));
    }
}

static void on_rest(void *data, int error)
{
    struct gateway_worker *worker = data;
    worker_tick(worker);
    refused_log(worker, strerror(error));
}

static void readiness_look(struct gateway_worker *worker)
{
    const struct gateway_backend *backend = &worker->options->backend;
    struct cluster_status status = {0};
    backend->status(backend->data, &status);
    if (status.ready) {
        worker->unready_ms = 0;
    } else if (worker->unready_ms == 0) {
        worker->unready_ms = worker->now_ms;
    }
}

static void on_sweep(uv_timer_t *timer)
{
    struct gateway_worker *worker = timer->data;
    worker_tick(worker);
    readiness_look(worker);
    exchange_expire(worker);
    logins_expire(worker);
    LIST_FOREACH(node, &worker->sessions)
    {
        session_sweep(CONTAINER_OF(node, struct session, node));
    }
    session_sweep_unsent(worker);
    turns_sweep(worker);
    usage_sweep(worker);
    parties_sweep(&worker->parties, false);
    worker_flush(worker);
}

static void listener_close(struct gateway_worker *worker)
{
    if (worker->listening) {
        worker->listening = false;
        acceptor_close(&worker->acceptor);
    }
}

static void sweep_start(struct gateway_worker *worker, uint32_t period_ms)
{
    const int result = uv_timer_start(&worker->sweep, on_sweep, period_ms, period_ms);
    assert(result == 0);
}

/* All sessions are told to go; the sweep cuts those that do not. */
static void worker_end(struct gateway_worker *worker)
{
    assert(!worker->ending);
    worker->ending = true;
    worker->times = &session_times_ending;
    listener_close(worker);
    LIST_FOREACH(node, &worker->sessions)
    {
        session_end(CONTAINER_OF(node, struct session, node), WEBSOCKET_GOING_AWAY,
                    "the node is stopping");
    }
    sweep_start(worker, ENDING_SWEEP_MS);
}

static void on_wake(uv_async_t *wake)
{
    struct gateway_worker *worker = wake->data;
    struct list answers;
    worker_tick(worker);
    turns_run(worker);
    list_init(&answers);
    const uint32_t count = queue_pop_all(&worker->answers, &answers);
    for (struct list *node; (node = list_pop(&answers)) != NULL;) {
        struct call *call = CONTAINER_OF(node, struct call, node);
        if (call == &worker->logins.call) {
            logins_answer(worker);
        } else {
            exchange_answer(call);
        }
    }
    assert(atomic_load(&worker->calls) >= count);
    if (atomic_load(&worker->draining)) {
        listener_close(worker);
    }
    if (atomic_load(&worker->stopping) && !worker->ending) {
        worker_end(worker);
    }
    worker_flush(worker);
    /* Only now: who waits for the last answer may count on its bytes being on their way. */
    atomic_fetch_sub(&worker->calls, count);
}

/* True when nothing is left but the worker's own handles. */
static bool worker_ended(const struct gateway_worker *worker)
{
    return worker->ending && worker->sessions_count == 0 && atomic_load(&worker->calls) == 0;
}

/*
 * After a turn in which the node had no room, the sockets are left alone for a moment: what comes
 * meanwhile is read and refused in a few large pieces, and those who work on what was taken have
 * the processors.
 */
static void worker_rest(struct gateway_worker *worker)
{
    if (!worker->overloaded || worker->ending) {
        return;
    }
    worker->overloaded = false;
    const struct timespec rest = {.tv_nsec = WORKER_REST_MS * 1000000};
    (void)nanosleep(&rest, NULL);
}

static void *worker_run(void *data)
{
    process_thread_name("worker");
    struct gateway_worker *worker = data;
    while (!worker_ended(worker)) {
        (void)uv_run(&worker->loop, UV_RUN_ONCE);
        worker_rest(worker);
    }
    uv_close((uv_handle_t *)&worker->sweep, NULL);
    uv_close((uv_handle_t *)&worker->rest, NULL);
    logins_close(worker);
    feeds_close(worker);
    (void)uv_run(&worker->loop, UV_RUN_NOWAIT);
    return NULL;
}

/* ---- from outside -------------------------------------------------------------------------- */

void worker_wake(void *data)
{
    struct gateway_worker *worker = data;
    const int result = uv_async_send(&worker->wake);
    assert(result == 0);
}

void worker_answer(struct gateway_worker *worker, struct call *call)
{
    assert(call->worker == worker);
    /* The queue wakes after it has unlocked: until then the worker must not be freed, although it
     * may have taken the call already. */
    atomic_fetch_add(&worker->answering, 1);
    queue_push_always(&worker->answers, &call->node, call->answer.size);
    atomic_fetch_sub(&worker->answering, 1);
}

void worker_drain(struct gateway_worker *worker)
{
    atomic_store(&worker->draining, true);
    worker_wake(worker);
}

void worker_stop(struct gateway_worker *worker)
{
    atomic_store(&worker->draining, true);
    atomic_store(&worker->stopping, true);
    worker_wake(worker);
}

static enum status worker_listen(struct gateway_worker *worker)
{
    const struct acceptor_callbacks callbacks = {.on_connection = on_connection,
                                                 .on_rest = on_rest};
    const int fd = worker->listener_fd;
    acceptor_init(&worker->acceptor, &worker->loop, &callbacks, worker);
    worker->listening = true;
    worker->listener_fd = -1;
    return acceptor_listen(&worker->acceptor, fd);
}

static enum status handles_open(struct gateway_worker *worker)
{
    if (uv_async_init(&worker->loop, &worker->wake, on_wake) != 0) {
        return STATUS_NETWORK;
    }
    worker->wake.data = worker;
    const int result =
        uv_timer_init(&worker->loop, &worker->sweep) | uv_timer_init(&worker->loop, &worker->rest);
    assert(result == 0);
    worker->rest.data = worker;
    worker->sweep.data = worker;
    logins_open(worker);
    feeds_open(worker);
    return STATUS_OK;
}

enum status worker_open(struct gateway_worker *worker, const struct gateway_options *options,
                        struct tls_context *tls, const char *page_policy, int fd)
{
    assert(fd >= 0 && options->clock != NULL && options->metrics != NULL);
    const uint64_t input_bytes = NODE_INPUT_BYTES_MAX / options->workers;
    *worker = (struct gateway_worker){
        .options = options,
        .times = &session_times_default,
        .tls = tls,
        .page_policy = page_policy,
        .sessions_max = options->sessions_max,
        .refused_max = SESSIONS_REFUSED_MAX / options->workers,
        .input_bytes_max =
            input_bytes < WORKER_INPUT_BYTES_MIN ? WORKER_INPUT_BYTES_MIN : input_bytes,
        .usage = {.lock = PTHREAD_MUTEX_INITIALIZER},
        .unsent_bytes_max = NODE_RESPONSE_BYTES_MAX,
        .feeds_max = WORKER_FEEDS_MAX,
        .team = worker,
        .team_count = 1,
        .listener_fd = fd,
    };
    list_init(&worker->sessions);
    list_init(&worker->unflushed);
    list_init(&worker->unfinished);
    list_init(&worker->waiting);
    parties_init(&worker->parties);
    list_init(&worker->silent);
    list_init(&worker->askers);
    list_init(&worker->refused);
    list_init(&worker->guests);
    buffer_init(&worker->reply, SESSION_WRITE_BYTES_MAX);
    worker_tick(worker);
    enum status status = message_reader_open(&worker->reader, MESSAGE_BYTES_MAX);
    if (status != STATUS_OK) {
        goto fail_reader;
    }
    status = queue_init(&worker->answers, UINT32_MAX, worker_wake, worker);
    if (status != STATUS_OK) {
        goto fail_queue;
    }
    if (uv_loop_init(&worker->loop) != 0) {
        status = STATUS_NETWORK;
        goto fail_loop;
    }
    status = handles_open(worker);
    if (status != STATUS_OK) {
        goto fail_handles;
    }
    return STATUS_OK;

fail_handles:
    (void)uv_loop_close(&worker->loop);
fail_loop:
    queue_deinit(&worker->answers);
fail_queue:
    message_reader_close(worker->reader);
fail_reader:
    (void)close(fd);
    return status;
}

enum status worker_start(struct gateway_worker *worker)
{
    assert(!worker->thread_started);
    const enum status status = worker_listen(worker);
    if (status != STATUS_OK) {
        return status;
    }
    sweep_start(worker, worker->times->sweep_ms);
    if (pthread_create(&worker->thread, NULL, worker_run, worker) != 0) {
        return STATUS_NO_MEMORY;
    }
    worker->thread_started = true;
    return STATUS_OK;
}

void worker_close(struct gateway_worker *worker)
{
    if (worker->thread_started) {
        assert(atomic_load(&worker->stopping));
        const int result = pthread_join(worker->thread, NULL);
        assert(result == 0);
    } else {
        listener_close(worker);
        uv_close((uv_handle_t *)&worker->sweep, NULL);
        uv_close((uv_handle_t *)&worker->rest, NULL);
        logins_close(worker);
        feeds_close(worker);
    }
    while (atomic_load(&worker->answering) > 0) {
        (void)sched_yield(); /* a thread is between its push and its wake: a few instructions */
    }
    uv_close((uv_handle_t *)&worker->wake, NULL);
    (void)uv_run(&worker->loop, UV_RUN_DEFAULT);
    const int result = uv_loop_close(&worker->loop);
    assert(result == 0);
    assert(worker->sessions_count == 0 && worker->refused_count == 0);
    assert(worker->input_units == 0);
    parties_sweep(&worker->parties, true);
    if (worker->listener_fd >= 0) {
        (void)close(worker->listener_fd);
    }
    queue_deinit(&worker->answers);
    message_reader_close(worker->reader);
    buffer_deinit(&worker->reply);
}
