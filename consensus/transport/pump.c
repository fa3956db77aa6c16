/* Decides when bytes between raft's sockets and TLS streams move, and when they wait. */
#include "consensus/transport/pump.h"

#include "base/check.h"
#include "base/system/log.h"
#include "consensus/transport/heads.h"
#include "consensus/transport/receipt.h"

#include <fcntl.h>
#include <raft.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

struct pump {
    struct list node;
    struct endpoint *endpoint;
    struct stream *stream; /* NULL once it is gone */
    enum pump_direction direction;
    uint64_t peer;    /* raft id */
    uv_pipe_t inner;  /* outgoing: our end of the socket pair */
    uv_timer_t watch; /* for receipts */
    uint32_t handles; /* of these two, still open */
    bool closing;
    bool paused;            /* by the owner */
    bool inner_reading;     /* what the inner end was told last */
    bool wrote;             /* raft did, since the last pump_pull */
    struct receipt receipt; /* outgoing: does it arrive? */
    bool came;              /* incoming: something, since the last receipt */
    struct heads heads;     /* of what comes in */
    char address[RAFT_ADDRESS_BYTES];
    char bytes[STREAM_READ_BYTES];
};

/* The stream is full while another read might not fit behind what waits. */
static bool pump_stream_full(const struct pump *pump)
{
    return stream_write_bytes(pump->stream) + STREAM_READ_BYTES > PEER_PUMP_BYTES_MAX;
}

static void pump_free_when_closed(struct pump *pump)
{
    if (!pump->closing || pump->handles > 0 || pump->stream != NULL) {
        return;
    }
    struct endpoint *endpoint = pump->endpoint;
    list_remove(&pump->node);
    heads_close(&pump->heads);
    free(pump);
    endpoint_release(endpoint);
}

static void pump_handle_closed(uv_handle_t *handle)
{
    struct pump *pump = handle->data;
    assert(pump->handles > 0);
    pump->handles--;
    pump_free_when_closed(pump);
}

void pump_close(struct pump *pump, enum status reason)
{
    assert(pump != NULL);
    if (pump->closing) {
        return;
    }
    pump->closing = true;
    uv_close((uv_handle_t *)&pump->inner, pump_handle_closed);
    uv_close((uv_handle_t *)&pump->watch, pump_handle_closed);
    if (pump->stream != NULL) {
        stream_close(pump->stream, reason, 0);
    }
}

static void pump_inner_alloc(uv_handle_t *handle, size_t suggested_size, uv_buf_t *buffer)
{
    struct pump *pump = handle->data;
    (void)suggested_size;
    *buffer = uv_buf_init(pump->bytes, sizeof pump->bytes);
}

static void pump_inner_read(uv_stream_t *inner, ssize_t size, const uv_buf_t *buffer)
{
    struct pump *pump = inner->data;
    assert(buffer->base == pump->bytes || size <= 0);
    if (size == 0 || pump->closing) {
        return;
    }
    if (size < 0) {
        pump_close(pump, STATUS_CLOSED); /* raft closed its end */
        return;
    }
    enum status status = stream_write(pump->stream, buffer->base, (size_t)size);
    if (status != STATUS_OK) {
        pump_close(pump, status);
        return;
    }
    pump->receipt.awaited = true;
    if (pump_stream_full(pump)) {
        uv_read_stop(inner);
        pump->inner_reading = false;
    }
}

void pump_wrote(struct pump *pump)
{
    pump->wrote = true;
}

void pump_pull(struct pump *pump)
{
    if (!pump->wrote || pump->closing || !pump->inner_reading) {
        return;
    }
    pump->wrote = false;
    uv_os_fd_t file = -1;
    int error = uv_fileno((const uv_handle_t *)&pump->inner, &file);
    assert(error == 0);
    ssize_t size = read(file, pump->bytes, sizeof pump->bytes);
    if (size > 0) { /* an error or the end is libuv's to tell */
        const uv_buf_t buffer = uv_buf_init(pump->bytes, sizeof pump->bytes);
        pump_inner_read((uv_stream_t *)&pump->inner, size, &buffer);
    }
}

static bool pump_start_reading(struct pump *pump)
{
    int error = uv_read_start((uv_stream_t *)&pump->inner, pump_inner_alloc, pump_inner_read);
    pump->inner_reading = error == 0;
    return error == 0;
}

/* A delivery may close the pump, whose memory stays until a later turn of the loop. */
static void pump_deliver(struct pump *pump, struct reader input)
{
    struct endpoint *endpoint = pump->endpoint;
    while (reader_left(&input) > 0 && !pump->closing) {
        struct raft_message message;
        const char *reason = heads_take(&pump->heads, &input, &message);
        if (reason != NULL) {
            endpoint_refused(endpoint, "incoming", stream_peer_address(pump->stream),
                             consensus_number(pump->peer), reason);
            pump_close(pump, STATUS_PROTOCOL);
        } else if (message.type != 0) {
            message.server_address = pump->address;
            endpoint->deliver(endpoint, &message);
        }
    }
}

static void pump_stream_data(struct stream *stream, void *data, const uint8_t *bytes, size_t size)
{
    struct pump *pump = data;
    assert(pump->stream == stream);
    if (pump->closing) {
        return;
    }
    if (pump->direction == PUMP_OUTGOING) {
        if (!receipt_take(&pump->receipt, bytes, size)) {
            log_warn("peer", "node %u sent data on a stream that it may only read",
                     consensus_number(pump->peer));
            pump_close(pump, STATUS_PROTOCOL);
        }
        return;
    }
    pump->came = true;
    pump_deliver(pump, reader_of(bytes, size));
}

static void pump_resume_inner(struct pump *pump)
{
    if (pump->direction == PUMP_OUTGOING && !pump->closing && !pump->inner_reading &&
        !pump_stream_full(pump) && !pump_start_reading(pump)) {
        pump_close(pump, STATUS_CLOSED);
    }
}

static void pump_stream_drained(struct stream *stream, void *data)
{
    struct pump *pump = data;
    assert(pump->stream == stream);
    pump_resume_inner(pump);
}

static void pump_stream_closed(struct stream *stream, void *data, enum status status)
{
    struct pump *pump = data;
    assert(pump->stream == stream);
    if (!pump->closing) {
        log_debug("peer", "the Raft connection with node %u failed: %s",
                  consensus_number(pump->peer), stream_error(stream));
    }
    pump->stream = NULL;
    pump_close(pump, status);
    pump_free_when_closed(pump);
}

static void pump_on_watch(uv_timer_t *watch)
{
    struct pump *pump = watch->data;
    if (pump->closing) {
        return;
    }
    if (pump->direction == PUMP_INCOMING) {
        const enum status status = receipt_give(pump->stream, &pump->came);
        if (status != STATUS_OK) {
            pump_close(pump, status);
        }
        return;
    }
    if (receipt_is_missing(&pump->receipt)) {
        log_warn("peer", "Raft traffic to node %u does not arrive: reconnecting",
                 consensus_number(pump->peer));
        pump_close(pump, STATUS_TIMEOUT);
        return;
    }
    pump_resume_inner(pump);
}

/* A connected pair: one libuv pipe for us, one from raft's allocator for raft. */
static enum status pump_pair(struct pump *pump, uv_pipe_t *raft_end)
{
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) != 0) {
        return STATUS_LIMIT;
    }
    int error = uv_pipe_open(&pump->inner, pair[0]);
    if (error != 0) {
        close(pair[0]);
        close(pair[1]);
        return STATUS_LIMIT;
    }
    error = uv_pipe_open(raft_end, pair[1]);
    if (error != 0) {
        close(pair[1]);
        return STATUS_LIMIT;
    }
    return STATUS_OK;
}

static void pump_raft_end_closed(uv_handle_t *handle)
{
    raft_free(handle);
}

static void pump_init(struct pump *pump, struct list *pumps, struct endpoint *endpoint,
                      struct stream *stream, enum pump_direction direction, uint64_t peer)
{
    pump->endpoint = endpoint;
    pump->stream = stream;
    pump->direction = direction;
    pump->peer = peer;
    pump->heads.peer = peer;
    consensus_address(peer, pump->address);
    list_push(pumps, &pump->node);
    int error = uv_pipe_init(endpoint->loop, &pump->inner, 0);
    assert(error == 0);
    pump->inner.data = pump;
    error = uv_timer_init(endpoint->loop, &pump->watch);
    assert(error == 0);
    pump->watch.data = pump;
    error = uv_timer_start(&pump->watch, pump_on_watch, PEER_WATCH_MS, PEER_WATCH_MS);
    assert(error == 0);
    pump->handles = 2;
    endpoint_hold(endpoint);
    const struct stream_callbacks callbacks = {
        .on_open = endpoint_ignore_open,
        .on_data = pump_stream_data,
        .on_drain = pump_stream_drained,
        .on_close = pump_stream_closed,
    };
    stream_set_callbacks(stream, &callbacks, pump);
}

enum status pump_open(struct list *pumps, struct endpoint *endpoint, struct stream *stream,
                      enum pump_direction direction, uint64_t peer, uv_stream_t **raft_end)
{
    assert(stream != NULL);
    assert(consensus_number(peer) != 0);
    struct pump *pump = calloc(1, sizeof *pump);
    if (pump == NULL) {
        endpoint_abandon(endpoint, stream);
        return STATUS_NO_MEMORY;
    }
    pump_init(pump, pumps, endpoint, stream, direction, peer);
    if (direction == PUMP_INCOMING) {
        return STATUS_OK;
    }
    uv_pipe_t *pipe = raft_malloc(sizeof *pipe);
    if (pipe == NULL) {
        pump_close(pump, STATUS_NO_MEMORY);
        return STATUS_NO_MEMORY;
    }
    int error = uv_pipe_init(endpoint->loop, pipe, 0);
    assert(error == 0);
    enum status status = pump_pair(pump, pipe);
    if (status == STATUS_OK && !pump_start_reading(pump)) {
        status = STATUS_LIMIT;
    }
    if (status != STATUS_OK) {
        uv_close((uv_handle_t *)pipe, pump_raft_end_closed);
        pump_close(pump, status);
        return status;
    }
    *raft_end = (uv_stream_t *)pipe;
    return STATUS_OK;
}

void pump_pause(struct pump *pump, bool pause)
{
    assert(pump != NULL);
    if (pump->direction != PUMP_INCOMING || pump->closing || pause == pump->paused) {
        return;
    }
    pump->paused = pause;
    if (pause) {
        stream_pause(pump->stream);
    } else {
        stream_resume(pump->stream);
    }
}

struct pump *pump_of(struct list *node)
{
    return CONTAINER_OF(node, struct pump, node);
}

const struct stream *pump_stream(const struct pump *pump)
{
    return pump->stream;
}

uint64_t pump_peer(const struct pump *pump)
{
    return pump->peer;
}

enum pump_direction pump_direction(const struct pump *pump)
{
    return pump->direction;
}

size_t pump_backlog(const struct pump *pump)
{
    return pump->closing || pump->stream == NULL ? 0 : stream_write_bytes(pump->stream);
}
