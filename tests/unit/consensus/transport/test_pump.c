#include "base/net/acceptor.h"
#include "base/system/clock.h"
#include "consensus/transport/decode.h"
#include "consensus/transport/pump.h"
#include "tests/support/check.h"
#include "tests/support/steady_clock.h"

#include <raft.h>
#include <string.h>

/*
 * One TCP connection without TLS: on one side a pump with the end that raft would have, on the
 * other one the far side, played by the test.
 */
struct bench {
    uv_loop_t loop;
    struct endpoint endpoint;
    struct acceptor acceptor;
    struct list pumps;
    struct stream *near;
    struct stream *far;
    bool near_open;
    bool far_closed;
    uint64_t far_received;
    uint8_t far_last;
    uv_stream_t *raft_end;
    bool delivery_closes;
    bool raft_write_failed;
    uint64_t raft_received; /* messages */
    uint64_t raft_written;
    size_t backlog_max; /* the largest seen after a turn of the loop */
    bool idle;
};

enum { BENCH_TIMEOUT_MS = 15000, WRITE_BYTES = 64 * 1024, MESSAGE_HEAD_BYTES = 16 + 48 + 16 };

static uint8_t pattern[WRITE_BYTES];

static void ignore_open(struct stream *stream, void *data)
{
    (void)stream;
    (void)data;
}

static void near_on_open(struct stream *stream, void *data)
{
    struct bench *bench = data;
    (void)stream;
    bench->near_open = true;
}

static void near_on_data(struct stream *stream, void *data, const uint8_t *bytes, size_t size)
{
    (void)stream;
    (void)data;
    (void)bytes;
    (void)size;
    fail_msg("the pump has not taken the stream over");
}

static void near_on_close(struct stream *stream, void *data, enum status status)
{
    (void)stream;
    (void)data;
    (void)status;
    fail_msg("the pump has not taken the stream over");
}

static void far_on_data(struct stream *stream, void *data, const uint8_t *bytes, size_t size)
{
    struct bench *bench = data;
    (void)stream;
    bench->far_received += size;
    bench->far_last = bytes[size - 1];
}

static void far_on_close(struct stream *stream, void *data, enum status status)
{
    struct bench *bench = data;
    (void)stream;
    (void)status;
    bench->far = NULL;
    bench->far_closed = true;
}

static void on_connection(void *data, int fd)
{
    struct bench *bench = data;
    const struct stream_options options = {
        .loop = &bench->loop,
        .write_bytes_max = 32 * 1024 * 1024,
        .callbacks = {.on_open = ignore_open, .on_data = far_on_data, .on_close = far_on_close},
        .data = bench,
    };
    check_ok(stream_accept(&bench->far, fd, &options));
}

static void on_wakeup(uv_timer_t *timer)
{
    (void)timer;
}

/* Runs until *flag, or until *counter reaches its goal, or for a time. */
static void bench_run(struct bench *bench, const bool *flag, const uint64_t *counter, uint64_t goal,
                      uint32_t timeout_ms)
{
    uint64_t begun_ms = clock_monotonic_ms(clock_system());
    static uv_timer_t timer;
    uv_timer_init(&bench->loop, &timer);
    uv_timer_start(&timer, on_wakeup, 5, 5);
    while ((flag == NULL || !*flag) && (counter == NULL || *counter < goal)) {
        if (clock_monotonic_ms(clock_system()) - begun_ms >= timeout_ms) {
            if (flag != NULL || counter != NULL) {
                fail_msg("not within %u ms", timeout_ms);
            }
            break;
        }
        (void)uv_run(&bench->loop, UV_RUN_ONCE);
        if (!list_empty(&bench->pumps)) {
            const size_t backlog = pump_backlog(pump_of(bench->pumps.next));
            bench->backlog_max = backlog > bench->backlog_max ? backlog : bench->backlog_max;
        }
    }
    uv_close((uv_handle_t *)&timer, NULL);
    (void)uv_run(&bench->loop, UV_RUN_NOWAIT);
}

static void deliver(struct endpoint *endpoint, struct raft_message *message)
{
    struct bench *bench = CONTAINER_OF(endpoint, struct bench, endpoint);
    assert_int_equal(message->server_id, 2);
    assert_string_equal(message->server_address, "2");
    if (message->type == RAFT_APPEND_ENTRIES) {
        assert_memory_equal(message->append_entries.entries[0].buf.base,
                            pattern + MESSAGE_HEAD_BYTES, WRITE_BYTES - MESSAGE_HEAD_BYTES);
    }
    bench->raft_received++;
    message_drop(message);
    if (bench->delivery_closes) {
        pump_close(pump_of(bench->pumps.next), STATUS_CLOSED);
    }
}

static void bench_open(struct bench *bench, enum pump_direction direction)
{
    steady_clock_install();
    *bench = (struct bench){.idle = false};
    for (size_t i = 0; i < sizeof pattern; i++) {
        pattern[i] = (uint8_t)i;
    }
    /* A whole message: a leader's, with one entry. */
    memset(pattern, 0, MESSAGE_HEAD_BYTES);
    pattern[0] = RAFT_APPEND_ENTRIES;
    put_u64(pattern + 8, MESSAGE_HEAD_BYTES - 16);
    put_u64(pattern + 48, 1);
    pattern[64] = RAFT_COMMAND;
    put_u32(pattern + 68, WRITE_BYTES - MESSAGE_HEAD_BYTES);
    assert_int_equal(uv_loop_init(&bench->loop), 0);
    bench->endpoint.loop = &bench->loop;
    bench->endpoint.deliver = deliver;
    list_init(&bench->pumps);
    struct sockaddr_in address;
    socklen_t size = sizeof address;
    const struct acceptor_callbacks callbacks = {.on_connection = on_connection};
    uv_ip4_addr("127.0.0.1", 0, &address);
    const int fd = acceptor_bind((const struct sockaddr *)&address, size, false);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &size), 0);
    acceptor_init(&bench->acceptor, &bench->loop, &callbacks, bench);
    check_ok(acceptor_listen(&bench->acceptor, fd));
    const struct stream_options options = {
        .loop = &bench->loop,
        .write_bytes_max = 48 * 1024 * 1024,
        .callbacks = {.on_open = near_on_open, .on_data = near_on_data, .on_close = near_on_close},
        .data = bench,
    };
    uint16_t port = ntohs(address.sin_port);
    check_ok(stream_connect(&bench->near, "127.0.0.1", port, &options));
    bench_run(bench, &bench->near_open, NULL, 0, BENCH_TIMEOUT_MS);
    while (bench->far == NULL) {
        (void)uv_run(&bench->loop, UV_RUN_ONCE);
    }
    check_ok(
        pump_open(&bench->pumps, &bench->endpoint, bench->near, direction, 2, &bench->raft_end));
}

static void raft_end_closed(uv_handle_t *handle)
{
    raft_free(handle);
}

static void raft_close_end(struct bench *bench)
{
    uv_close((uv_handle_t *)bench->raft_end, raft_end_closed);
    bench->raft_end = NULL;
}

static void bench_on_idle(void *data)
{
    struct bench *bench = data;
    bench->idle = true;
}

static void bench_close(struct bench *bench)
{
    if (bench->raft_end != NULL) {
        raft_close_end(bench);
    }
    if (bench->far != NULL) {
        stream_close(bench->far, STATUS_CLOSED, 0);
    }
    acceptor_close(&bench->acceptor);
    endpoint_when_idle(&bench->endpoint, bench_on_idle, bench);
    bench_run(bench, &bench->idle, NULL, 0, BENCH_TIMEOUT_MS);
    assert_true(list_empty(&bench->pumps));
    while (uv_run(&bench->loop, UV_RUN_NOWAIT) != 0) {
    }
    assert_int_equal(uv_loop_close(&bench->loop), 0);
}

static struct pump *bench_pump(struct bench *bench)
{
    assert_false(list_empty(&bench->pumps));
    return pump_of(bench->pumps.next);
}

/* --- what raft does with its end
 * -------------------------------------------------------------------- */

static void raft_written(uv_write_t *request, int error)
{
    struct bench *bench = request->data;
    if (error == 0) {
        bench->raft_written += WRITE_BYTES;
    } else {
        bench->raft_write_failed = true;
    }
    free(request);
}

static void raft_write(struct bench *bench)
{
    uv_write_t *request = malloc(sizeof *request);
    assert_non_null(request);
    request->data = bench;
    uv_buf_t buffer = uv_buf_init((char *)pattern, sizeof pattern);
    assert_int_equal(uv_write(request, bench->raft_end, &buffer, 1, raft_written), 0);
}

/* --- tests
 * ------------------------------------------------------------------------------------------ */

static void what_raft_writes_arrives_whole(void **state)
{
    (void)state;
    struct bench bench;
    bench_open(&bench, PUMP_OUTGOING);
    for (int i = 0; i < 256; i++) {
        raft_write(&bench);
    }
    bench_run(&bench, NULL, &bench.far_received, 256ULL * WRITE_BYTES, BENCH_TIMEOUT_MS);
    assert_int_equal(bench.far_received, 256ULL * WRITE_BYTES);
    assert_int_equal(bench.far_last, 0xff);
    bench_close(&bench);
}

/* Without waiting for the loop to find it; and each byte once. */
static void what_raft_wrote_can_be_pulled(void **state)
{
    (void)state;
    struct bench bench;
    bench_open(&bench, PUMP_OUTGOING);
    struct pump *pump = bench_pump(&bench);
    uv_buf_t buffer = uv_buf_init((char *)pattern, 1000);
    assert_int_equal(uv_try_write(bench.raft_end, &buffer, 1), 1000);
    pump_pull(pump); /* nobody said that raft wrote */
    assert_int_equal(pump_backlog(pump), 0);
    pump_wrote(pump);
    pump_pull(pump);
    assert_int_equal(pump_backlog(pump), 1000);
    pump_pull(pump);
    pump_wrote(pump);
    pump_pull(pump); /* nothing there */
    assert_int_equal(pump_backlog(pump), 1000);
    bench_run(&bench, NULL, &bench.far_received, 1000, BENCH_TIMEOUT_MS);
    assert_int_equal(uv_try_write(bench.raft_end, &buffer, 1), 1000);
    bench_run(&bench, NULL, &bench.far_received, 2000, BENCH_TIMEOUT_MS);
    assert_int_equal(bench.far_received, 2000);
    pump_close(pump, STATUS_CLOSED);
    pump_wrote(pump);
    pump_pull(pump);
    bench_close(&bench);
}

static void what_the_peer_writes_reaches_raft(void **state)
{
    (void)state;
    struct bench bench;
    bench_open(&bench, PUMP_INCOMING);
    for (int i = 0; i < 256; i++) {
        check_ok(stream_write(bench.far, pattern, sizeof pattern));
    }
    bench_run(&bench, NULL, &bench.raft_received, 256, BENCH_TIMEOUT_MS);
    assert_int_equal(bench.raft_received, 256);
    bench_close(&bench);
}

static void wire_that_takes_nothing_bounds_memory_and_is_cut(void **state)
{
    (void)state;
    struct bench bench;
    bench_open(&bench, PUMP_OUTGOING);
    const uint64_t begun_ms = clock_monotonic_ms(clock_system());
    stream_pause(bench.far);
    for (int i = 0; i < 512; i++) {
        raft_write(&bench); /* 32 MiB: far more than pump and kernel take */
    }
    bench_run(&bench, &bench.raft_write_failed, NULL, 0, 3 * PEER_STALL_MS);
    assert_true(clock_monotonic_ms(clock_system()) - begun_ms + PEER_WATCH_MS >= PEER_STALL_MS);
    assert_in_range(bench.backlog_max, 1, PEER_PUMP_BYTES_MAX);
    assert_true(bench.raft_written < 512ULL * WRITE_BYTES);
    bench_close(&bench);
}

/* The test's far side reads all of it, and gives no receipt: a proxy would do the same. */
static void what_does_not_reach_the_peer_ends_the_wire(void **state)
{
    (void)state;
    struct bench bench;
    bench_open(&bench, PUMP_OUTGOING);
    bench_run(&bench, NULL, NULL, 0, PEER_STALL_MS + 4 * PEER_WATCH_MS);
    assert_false(bench.far_closed); /* raft has said nothing */
    raft_write(&bench);
    bench_run(&bench, NULL, &bench.far_received, WRITE_BYTES, BENCH_TIMEOUT_MS);
    for (uint32_t waited_ms = 0; waited_ms <= PEER_STALL_MS; waited_ms += PEER_WATCH_MS) {
        check_ok(stream_write(bench.far, "\6", 1));
        bench_run(&bench, NULL, NULL, 0, PEER_WATCH_MS);
    }
    assert_false(bench.far_closed);
    raft_write(&bench);
    bench_run(&bench, &bench.far_closed, NULL, 0, 3 * PEER_STALL_MS);
    bench_close(&bench);
}

static void who_receives_gives_receipts(void **state)
{
    (void)state;
    struct bench bench;
    bench_open(&bench, PUMP_INCOMING);
    bench_run(&bench, NULL, NULL, 0, 3 * PEER_WATCH_MS);
    assert_int_equal(bench.far_received, 0);
    check_ok(stream_write(bench.far, pattern, sizeof pattern));
    bench_run(&bench, NULL, &bench.far_received, 1, BENCH_TIMEOUT_MS);
    assert_int_equal(bench.far_last, 6);
    bench_run(&bench, NULL, NULL, 0, 3 * PEER_WATCH_MS);
    assert_int_equal(bench.far_received, 1);
    bench_close(&bench);
}

static void nothing_is_delivered_after_a_delivery_closed_the_pump(void **state)
{
    (void)state;
    struct bench bench;
    bench_open(&bench, PUMP_INCOMING);
    bench.delivery_closes = true;
    const uint8_t two[2][40] = {{[0] = RAFT_TIMEOUT_NOW, [8] = 24},
                                {[0] = RAFT_TIMEOUT_NOW, [8] = 24}};
    check_ok(stream_write(bench.far, two, sizeof two));
    bench_run(&bench, &bench.far_closed, NULL, 0, BENCH_TIMEOUT_MS);
    assert_int_equal(bench.raft_received, 1);
    bench_close(&bench);
}

static void paused_pump_reads_nothing_until_resumed(void **state)
{
    (void)state;
    struct bench bench;
    bench_open(&bench, PUMP_INCOMING);
    pump_pause(bench_pump(&bench), true);
    check_ok(stream_write(bench.far, pattern, sizeof pattern));
    bench_run(&bench, NULL, NULL, 0, 100);
    assert_int_equal(bench.raft_received, 0);
    pump_pause(bench_pump(&bench), false);
    bench_run(&bench, NULL, &bench.raft_received, 1, BENCH_TIMEOUT_MS);
    bench_close(&bench);
}

static void dead_wire_makes_rafts_next_write_fail(void **state)
{
    (void)state;
    struct bench bench;
    bench_open(&bench, PUMP_OUTGOING);
    stream_close(bench.far, STATUS_CLOSED, 0);
    while (!list_empty(&bench.pumps)) {
        (void)uv_run(&bench.loop, UV_RUN_ONCE);
    }
    raft_write(&bench);
    bench_run(&bench, &bench.raft_write_failed, NULL, 0, BENCH_TIMEOUT_MS);
    bench_close(&bench);
}

static void half_a_message_is_not_delivered(void **state)
{
    (void)state;
    struct bench bench;
    bench_open(&bench, PUMP_INCOMING);
    check_ok(stream_write(bench.far, pattern, sizeof pattern - 1));
    stream_close(bench.far, STATUS_CLOSED, BENCH_TIMEOUT_MS);
    bench_run(&bench, &bench.far_closed, NULL, 0, BENCH_TIMEOUT_MS);
    assert_int_equal(bench.raft_received, 0);
    bench_close(&bench);
}

static void raft_closing_its_end_closes_the_wire(void **state)
{
    (void)state;
    struct bench bench;
    bench_open(&bench, PUMP_OUTGOING);
    raft_close_end(&bench);
    bench_run(&bench, &bench.far_closed, NULL, 0, BENCH_TIMEOUT_MS);
    bench_close(&bench);
}

static void bytes_on_an_outgoing_stream_end_it(void **state)
{
    (void)state;
    struct bench bench;
    bench_open(&bench, PUMP_OUTGOING);
    check_ok(stream_write(bench.far, pattern, 8));
    bench_run(&bench, &bench.far_closed, NULL, 0, BENCH_TIMEOUT_MS);
    bench_close(&bench);
}

/* Its head has one byte. */
static void a_message_that_raft_would_stumble_over_ends_the_wire(void **state)
{
    (void)state;
    static struct metrics metrics;
    struct bench bench;
    bench_open(&bench, PUMP_INCOMING);
    bench.endpoint.metrics = &metrics;
    uint8_t message[17] = {[0] = RAFT_REQUEST_VOTE, [8] = 1};
    check_ok(stream_write(bench.far, message, sizeof message));
    bench_run(&bench, &bench.far_closed, NULL, 0, BENCH_TIMEOUT_MS);
    assert_int_equal(bench.raft_received, 0);
    assert_int_equal(metric_get(&metrics, METRIC_PEER_REFUSED), 1);
    bench_close(&bench);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_raft_writes_arrives_whole),
        cmocka_unit_test(what_raft_wrote_can_be_pulled),
        cmocka_unit_test(what_the_peer_writes_reaches_raft),
        cmocka_unit_test(wire_that_takes_nothing_bounds_memory_and_is_cut),
        cmocka_unit_test(what_does_not_reach_the_peer_ends_the_wire),
        cmocka_unit_test(who_receives_gives_receipts),
        cmocka_unit_test(nothing_is_delivered_after_a_delivery_closed_the_pump),
        cmocka_unit_test(paused_pump_reads_nothing_until_resumed),
        cmocka_unit_test(dead_wire_makes_rafts_next_write_fail),
        cmocka_unit_test(half_a_message_is_not_delivered),
        cmocka_unit_test(raft_closing_its_end_closes_the_wire),
        cmocka_unit_test(bytes_on_an_outgoing_stream_end_it),
        cmocka_unit_test(a_message_that_raft_would_stumble_over_ends_the_wire),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
