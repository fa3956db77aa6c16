/* gateway/session/worker.h: many sessions, sessions that vanish, or keep others out, scans, and the
 * end. */
#include "base/check.h"
#include "base/limits.h"
#include "tests/support/check.h"
#include "tests/support/gateway_rig.h"

#include <malloc.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

enum { REPLY_MS = 5000 };

static const char payment[] =
    "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"payment.create\",\"params\":{\"id\":"
    "\"0198d2c4-a0f0-7c3e-9b1f-5a1122334455\",\"debit\":\"a\",\"credit\":\"b\",\"amount\":\"1\"}}";

static void check_reply(struct peer *peer, const char *wanted)
{
    if (!peer_reply(peer, REPLY_MS)) {
        fail_msg("no reply, wanted '%s'", wanted);
    }
    if (strstr((const char *)peer->text.data, wanted) == NULL) {
        fail_msg("no '%s' in '%s'", wanted, (const char *)peer->text.data);
    }
}

/* Ends a connection the rude way: the other side gets a reset. */
static void peer_reset(struct peer *peer)
{
    const struct linger linger = {.l_onoff = 1};
    assert_int_equal(setsockopt(peer->fd, SOL_SOCKET, SO_LINGER, &linger, sizeof linger), 0);
    peer_close(peer);
}

static void test_answers_for_vanished_sessions_are_dropped(void **state)
{
    (void)state;
    enum { COUNT = 20 };
    struct rig *rig = rig_open();
    rig->node.hold = COUNT + 1;
    rig_start(rig);
    struct peer peers[COUNT];
    for (uint32_t i = 0; i < COUNT; i++) {
        char array[2 * sizeof payment + 8];
        (void)snprintf(array, sizeof array, "[%s]", payment);
        peer_open_websocket(&peers[i], rig->port, NULL);
        peer_message(&peers[i], i % 2 == 0 ? payment : array);
    }
    wait_for_count(&rig->node.submitted, COUNT);
    assert_int_equal(atomic_load(&rig->worker.calls), COUNT);
    for (uint32_t i = 0; i < COUNT; i++) {
        if (i % 3 == 0) {
            peer_reset(&peers[i]);
        } else {
            peer_close(&peers[i]);
        }
    }
    wait_for_metric(&rig->metrics, METRIC_SESSIONS, 0);
    struct peer peer;
    peer_open_websocket(&peer, rig->port, NULL);
    peer_message(&peer, payment);
    check_reply(&peer, "\"id\":1,\"result\"");
    wait_for_count(&rig->worker.calls, 0);
    peer_close(&peer);
    rig_close(rig);
}

static void test_requests_are_answered_for_a_node_that_hangs(void **state)
{
    (void)state;
    static const char read[] = "{\"jsonrpc\":\"2.0\",\"id\":2,\"method\":\"account.get\","
                               "\"params\":{\"id\":\"a\"}}";
    struct rig *rig = rig_open();
    rig->node.hold = 6;
    rig->options.request_timeout_ms = 100;
    rig->options.session_requests_max = 4;
    rig_start(rig);
    struct peer peer;
    struct peer gone;
    peer_open_websocket(&gone, rig->port, NULL);
    peer_message(&gone, payment);
    wait_for_count(&rig->node.submitted, 1);
    peer_close(&gone);
    peer_open_websocket(&peer, rig->port, NULL);
    peer_message(&peer, payment);
    check_reply(&peer, "\"code\":\"unknown\"");
    peer_message(&peer, read);
    check_reply(&peer, "\"code\":\"read_timeout\"");
    char array[sizeof payment + sizeof read + 8];
    (void)snprintf(array, sizeof array, "[%s,%s]", read, payment);
    peer_message(&peer, array);
    check_reply(&peer, "read_timeout");
    const char *text = (const char *)peer.text.data;
    assert_true(strstr(text, "\"unknown\"") > strstr(text, "\"read_timeout\""));
    assert_int_equal(atomic_load(&rig->worker.calls), 5); /* the node still has them */
    peer_message(&peer, payment);
    check_reply(&peer, "\"id\":1,\"result\""); /* now it answers, and only what nobody was told */
    wait_for_count(&rig->worker.calls, 0);
    peer_message(&peer, "{}");
    check_reply(&peer, "invalid_request");
    peer_close(&peer);
    rig_close(rig);
}

static void test_the_end_is_announced(void **state)
{
    (void)state;
    enum { COUNT = 10 };
    struct rig *rig = rig_open();
    rig_start(rig);
    struct peer peers[COUNT];
    struct peer half;
    for (uint32_t i = 0; i < COUNT; i++) {
        peer_open_websocket(&peers[i], rig->port, NULL);
    }
    peer_open(&half, rig->port, NULL); /* one that never says a word, and one in mid-sentence */
    peer_send_text(&half, "GET ");
    worker_stop(&rig->worker);
    for (uint32_t i = 0; i + 1 < COUNT; i++) {
        assert_int_equal(peer_close_code(&peers[i], REPLY_MS), WEBSOCKET_GOING_AWAY);
        assert_true(peer_sees_end(&peers[i], REPLY_MS));
    }
    rig_close(rig); /* the last one reads nothing: the worker does not wait for it without end */
    for (uint32_t i = 0; i < COUNT; i++) {
        peer_close(&peers[i]);
    }
    peer_close(&half);
}

static void test_drained_workers_let_answers_out_and_nobody_in(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    rig->node.hold = 2;
    rig_start(rig);
    struct peer peer;
    peer_open_websocket(&peer, rig->port, NULL);
    peer_message(&peer, payment);
    wait_for_count(&rig->node.submitted, 1);
    worker_drain(&rig->worker);
    peer_message(&peer, payment);
    check_reply(&peer, "shutting_down");
    assert_int_equal(atomic_load(&rig->worker.calls), 1);
    rig->node.hold = 0;
    check_reply(&peer, "\"id\":1,\"result\"");
    wait_for_count(&rig->worker.calls, 0);
    assert_int_equal(peer_close_code(&peer, 50), WEBSOCKET_BROKEN); /* it stays until the end */
    peer_close(&peer);
    rig_close(rig);
}

/* One program can open thousands: who never asks must not keep out those that want to pay. */
static void test_who_asks_for_nothing_makes_room(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    rig->options.sessions_max = 3;
    rig->times.silent_ms = 100;
    rig->times.quiet_ms = 100;
    rig_start(rig);
    struct peer peers[5];
    for (uint32_t i = 0; i < 3; i++) {
        peer_open_websocket(&peers[i], rig->port, NULL);
    }
    peer_message(&peers[0], "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"nope\"}");
    check_reply(&peers[0], "\"id\":1");
    test_sleep_ms(200);
    /* The first one has asked: the two others go before it, the older one first. */
    peer_open_websocket(&peers[3], rig->port, NULL);
    assert_int_equal(peer_close_code(&peers[1], REPLY_MS), WEBSOCKET_TRY_LATER);
    peer_open_websocket(&peers[4], rig->port, NULL);
    assert_int_equal(peer_close_code(&peers[2], REPLY_MS), WEBSOCKET_TRY_LATER);
    peer_close(&peers[1]);
    peer_open_websocket(&peers[1], rig->port, NULL);
    assert_int_equal(peer_close_code(&peers[0], REPLY_MS), WEBSOCKET_TRY_LATER);
    /* Nobody is quiet for so long now. */
    peer_close(&peers[0]);
    peer_open(&peers[0], rig->port, NULL);
    assert_int_equal(peer_request(&peers[0], "GET / HTTP/1.1\r\nHost: a\r\n\r\n"), 503);
    for (uint32_t i = 0; i < 5; i++) {
        peer_close(&peers[i]);
    }
    rig_close(rig);
}

/* Many large messages that never end would fill the memory; small ones are not to blame. */
static void test_unfinished_messages_are_bounded_together(void **state)
{
    (void)state;
    enum { COUNT = 8 };
    static uint8_t zeros[1024 * 1024];
    struct rig *rig = rig_open();
    rig->input_bytes_max = 6 * 1024 * 1024;
    rig_start(rig);
    struct peer small;
    struct peer peers[COUNT];
    peer_open_websocket(&small, rig->port, NULL);
    peer_send(&small, "\x81\xff\0\0\0\0\0\x20\0\0zzzzbegun", 19);
    for (uint32_t i = 0; i < COUNT; i++) {
        peer_open_websocket(&peers[i], rig->port, NULL);
        peer_send(&peers[i], "\x81\xff\0\0\0\0\0\x20\0\0zzzz", 14);
        peer_send(&peers[i], zeros, sizeof zeros);
    }
    uint32_t refused_count = 0;
    for (uint32_t i = 0; i < COUNT; i++) {
        refused_count += peer_close_code(&peers[i], 200) == WEBSOCKET_TRY_LATER;
        peer_close(&peers[i]);
    }
    assert_true(refused_count > 0 && refused_count < COUNT);
    assert_int_equal(peer_close_code(&small, 50), WEBSOCKET_BROKEN);
    peer_close(&small);
    rig_close(rig);
}

/* Clients that begin messages and never end them keep nobody from sending one. */
static void test_the_longest_unfinished_message_goes_first(void **state)
{
    (void)state;
    enum { COUNT = 5 };
    static uint8_t zeros[1024 * 1024];
    static char message[1024 * 1024];
    struct rig *rig = rig_open();
    rig->input_bytes_max = COUNT * 1024 * 1024 + 256 * 1024;
    rig_start(rig);
    struct peer peers[COUNT];
    for (uint32_t i = 0; i < COUNT; i++) {
        peer_open_websocket(&peers[i], rig->port, NULL);
        peer_send(&peers[i], "\x81\xff\0\0\0\0\0\x20\0\0zzzz", 14);
        peer_send(&peers[i], zeros, sizeof zeros);
    }
    int size = snprintf(message, sizeof message, "%s%*s", payment, 900 * 1024, "");
    assert_true(size > 900 * 1024 && (size_t)size < sizeof message);
    struct peer honest;
    peer_open_websocket(&honest, rig->port, NULL);
    for (uint32_t i = 0; i < 3; i++) {
        peer_message(&honest, message);
        check_reply(&honest, "\"id\":1,\"result\"");
    }
    assert_int_equal(peer_close_code(&peers[0], REPLY_MS), WEBSOCKET_TRY_LATER);
    peer_close(&honest);
    for (uint32_t i = 0; i < COUNT; i++) {
        peer_close(&peers[i]);
    }
    rig_close(rig);
}

/* Many clients that ask for much and read nothing are not given their 10 s each. */
static void test_unread_answers_are_bounded_together(void **state)
{
    (void)state;
    enum { COUNT = 8 };
    static const char ask[] = "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"ledger.totals\"}";
    struct rig *rig = rig_open();
    rig->unsent_bytes_max = 4 * 1024 * 1024;
    rig->times.sweep_ms = 200;
    rig->times.stall_ms = UINT32_MAX;                /* so that nobody is closed for that */
    rig->options.request_timeout_ms = 10 * REPLY_MS; /* a late answer would be a short one */
    rig->node.currencies = 2000;
    rig_start(rig);
    struct peer honest;
    struct peer peers[COUNT];
    peer_open_websocket(&honest, rig->port, NULL);
    for (uint32_t i = 0; i < COUNT; i++) {
        peer_open_websocket(&peers[i], rig->port, NULL);
    }
    for (uint32_t i = 0; i < COUNT; i++) {
        struct buffer asks;
        buffer_init(&asks, 64 * 1024);
        for (uint32_t j = 0; j < 100; j++) {
            websocket_write_text(peers[i].websocket, TEXT(ask), &asks);
        }
        /* May fail: the first ones may have been cut by now. */
        (void)send(peers[i].fd, asks.data, asks.size, MSG_NOSIGNAL);
        buffer_deinit(&asks);
    }
    while (metric_get(&rig->metrics, METRIC_SESSIONS) > 1 + COUNT / 2) {
        test_sleep_ms(10);
    }
    /* Behind the answers of those that are left: many seconds under a sanitizer. */
    peer_message(&honest, ask);
    assert_true(peer_reply(&honest, 10 * REPLY_MS));
    assert_non_null(strstr((const char *)honest.text.data, "\"id\":1,\"result\""));
    peer_close(&honest);
    for (uint32_t i = 0; i < COUNT; i++) {
        peer_close(&peers[i]);
    }
    rig_close(rig);
}

static void test_scans_run_on_the_worker(void **state)
{
    (void)state;
    char *dir = test_dir_make();
    char error[256] = "";
    struct rig *rig = rig_open();
    const struct ledger_options options = {
        .path = dir, .map_bytes = 64 * 1024 * 1024, .metrics = &rig->metrics};
    check_ok(ledger_open(&rig->options.ledger, &options, error, sizeof error));
    rig_start(rig);
    struct peer peer;
    peer_open_websocket(&peer, rig->port, NULL);
    peer_message(&peer, "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"account.list\",\"params\":{}}");
    check_reply(&peer, "\"accounts\":[]");
    peer_message(&peer, "{\"jsonrpc\":\"2.0\",\"id\":2,\"method\":\"payment.list\",\"params\":"
                        "{\"account\":\"nobody\"}}");
    check_reply(&peer, "\"code\":\"not_found\"");
    atomic_store(&rig->node.code, CODE_READ_TIMEOUT);
    peer_message(&peer, "{\"jsonrpc\":\"2.0\",\"id\":3,\"method\":\"account.list\",\"params\":{}}");
    check_reply(&peer, "\"code\":\"read_timeout\"");
    peer_close(&peer);
    struct ledger *ledger = rig->options.ledger;
    rig_close(rig);
    ledger_close(ledger);
    test_dir_remove(dir);
}

enum { SCANS = 64 };

struct jumping {
    uint64_t now_ns;
    const struct fake_node *node;
};

/*
 * A clock on which each look takes longer than a worker may scan in one turn. The worker, who alone
 * looks at it, is held until the node has answered a whole array.
 */
static uint64_t jumping_ns(void *data)
{
    struct jumping *jumping = data;
    const uint32_t submitted = atomic_load(&jumping->node->submitted);
    while (submitted % SCANS == 0 && atomic_load(&jumping->node->answered) < submitted) {
        test_sleep_ms(1);
    }
    jumping->now_ns += (WORKER_SCAN_TURN_US + 1) * UINT64_C(1000);
    return jumping->now_ns;
}

/* No session ends on such a clock. */
static void times_stretch(struct session_times *times)
{
    *times = (struct session_times){.open_ms = UINT32_MAX,
                                    .body_ms = UINT32_MAX,
                                    .idle_ms = UINT32_MAX,
                                    .ping_ms = UINT32_MAX,
                                    .dead_ms = UINT32_MAX,
                                    .stall_ms = UINT32_MAX,
                                    .close_ms = UINT32_MAX,
                                    .sweep_ms = 1000};
}

static void test_long_scans_of_one_array_let_others_in(void **state)
{
    (void)state;
    char *dir = test_dir_make();
    char error[256] = "";
    struct rig *rig = rig_open();
    struct jumping jumping = {.now_ns = 1000000, .node = &rig->node};
    const struct clock clock = {
        .data = &jumping, .monotonic_ns = jumping_ns, .wall_ns = clock_system()->wall_ns};
    rig->node.hold = SCANS;
    times_stretch(&rig->times);
    const struct ledger_options options = {
        .path = dir, .map_bytes = 64 * 1024 * 1024, .metrics = &rig->metrics};
    check_ok(ledger_open(&rig->options.ledger, &options, error, sizeof error));
    rig->options.clock = &clock;
    rig_start(rig);
    struct buffer asks;
    buffer_init(&asks, 64 * 1024);
    for (uint32_t i = 0; i < SCANS; i++) {
        write_format(&asks,
                     "%s{\"jsonrpc\":\"2.0\",\"id\":%u,\"method\":\"account.list\",\"params\":{}}",
                     i == 0 ? "[" : ",", (unsigned)i);
    }
    write_bytes(&asks, "]", 2);
    struct peer peer;
    peer_open_websocket(&peer, rig->port, NULL);
    peer_message(&peer, (const char *)asks.data);
    check_reply(&peer, "\"id\":63,\"result\"");
    /* Each turn has room for one: the array took as many turns as it has scans. Reading
     * it may have used up the first turn. */
    assert_in_range(metric_get(&rig->metrics, METRIC_SCANS_PUT_OFF), SCANS - 1, SCANS);
    /* What waits is dropped with its session. */
    peer_message(&peer, (const char *)asks.data);
    peer_close(&peer);
    struct ledger *ledger = rig->options.ledger;
    rig_close(rig);
    buffer_deinit(&asks);
    ledger_close(ledger);
    test_dir_remove(dir);
}

static void test_works_the_same_over_tls(void **state)
{
    (void)state;
    char *dir = test_dir_make();
    struct rig *rig = rig_open();
    rig_use_tls(rig, dir);
    rig->node.currencies = 2000;
    rig->times.open_ms = REPLY_MS / 2;
    rig_start(rig);
    struct peer peer;
    peer_open_websocket(&peer, rig->port, rig->client_tls);
    for (uint32_t i = 0; i < 30; i++) {
        peer_message(&peer, payment);
        peer_message(&peer, "{\"jsonrpc\":\"2.0\",\"id\":2,\"method\":\"ledger.totals\","
                            "\"params\":{\"stale\":true}}");
    }
    for (uint32_t i = 0; i < 30; i++) {
        check_reply(&peer, "\"id\":1,\"result\"");
        check_reply(&peer, "\"id\":2,\"result\"");
    }
    /* Plaintext on a TLS port, and a handshake that never goes on. */
    struct peer plain;
    struct peer silent;
    peer_open(&plain, rig->port, NULL);
    peer_open(&silent, rig->port, NULL);
    peer_send_text(&plain, "GET /livez HTTP/1.1\r\nHost: a\r\n\r\n");
    assert_int_equal(peer_response(&plain, false), 0);
    assert_true(peer_sees_end(&plain, REPLY_MS));
    assert_true(peer_sees_end(&silent, REPLY_MS));
    peer_close(&plain);
    peer_close(&silent);
    peer_send(&peer, "\x82\x80zzzz", 6);
    assert_int_equal(peer_close_code(&peer, REPLY_MS), WEBSOCKET_UNSUPPORTED);
    peer_close(&peer);
    rig_close(rig);
    test_dir_remove(dir);
}

/* Ten thousand idle clients must be cheap: at most 16 KiB each (here with everything around). */
static void test_an_idle_session_holds_little_memory(void **state)
{
    (void)state;
    enum { COUNT = 200 };
    struct rig *rig = rig_open();
    rig_start(rig);
    static struct peer peers[COUNT];
    rig->node.currencies = 500;         /* a large answer before, which must leave nothing behind */
    const size_t peer_bytes = 6 * 1024; /* the client's side of each, in the same process */
    struct peer warm;
    peer_open_websocket(&warm, rig->port, NULL);
    peer_message(&warm, payment);
    check_reply(&warm, "\"id\":1,\"result\"");
    const size_t before = mallinfo2().uordblks;
    for (uint32_t i = 0; i < COUNT; i++) {
        peer_open_websocket(&peers[i], rig->port, NULL);
        peer_message(&peers[i], "{\"jsonrpc\":\"2.0\",\"id\":2,\"method\":\"ledger.totals\"}");
        check_reply(&peers[i], "\"id\":2,\"result\"");
        websocket_release(peers[i].websocket);
        buffer_deinit(&peers[i].text);
        buffer_deinit(&peers[i].input);
    }
    test_sleep_ms(50);
    const size_t each = (mallinfo2().uordblks - before) / COUNT;
    if (each > 16 * 1024 + peer_bytes) {
        fail_msg("%zu bytes for each session", each);
    }
    for (uint32_t i = 0; i < COUNT; i++) {
        peer_close(&peers[i]);
    }
    wait_for_metric(&rig->metrics, METRIC_SESSIONS, 1);
    peer_close(&warm);
    rig_close(rig);
}

/* The node's status as /metrics asks for it, on the worker's thread. */
static struct {
    void (*status)(void *data, struct cluster_status *status);
    _Atomic uint32_t count;
    _Atomic bool sent;   /* somebody else's request */
    _Atomic bool served; /* and it was answered */
    _Atomic bool late;   /* not before the third look */
} looks;

static void wait_for_flag(const _Atomic bool *flag)
{
    for (uint32_t i = 0; i < 200 && !atomic_load(flag); i++) {
        test_sleep_ms(10);
    }
}

static void look_status(void *data, struct cluster_status *status)
{
    const uint32_t count = atomic_fetch_add(&looks.count, 1) + 1;
    if (count == 1) {
        wait_for_flag(&looks.sent);
    } else if (count == 3) {
        wait_for_flag(&looks.served);
        atomic_store(&looks.late, !atomic_load(&looks.served));
    }
    looks.status(data, status);
}

static void test_a_row_of_scrapes_delays_only_its_sender(void **state)
{
    (void)state;
#define SCRAPE "HEAD /metrics HTTP/1.1\r\nHost: a\r\n\r\n"
#define ALIVE  "GET /livez HTTP/1.1\r\nHost: a\r\n\r\n"
    struct rig *rig = rig_open();
    looks.status = rig->options.backend.status;
    rig->options.backend.status = look_status;
    rig->times.sweep_ms = UINT32_MAX; /* a sweep also looks at the status */
    rig_start(rig);
    struct peer other;
    struct peer peer;
    peer_open(&other, rig->port, NULL);
    assert_int_equal(peer_request(&other, ALIVE), 200);
    peer_open(&peer, rig->port, NULL);
    peer_send_text(&peer, SCRAPE SCRAPE SCRAPE SCRAPE);
    wait_for_count(&looks.count, 1);
    peer_send_text(&other, ALIVE);
    atomic_store(&looks.sent, true);
    assert_int_equal(peer_response(&other, false), 200);
    atomic_store(&looks.served, true);
    for (uint32_t i = 0; i < 4; i++) {
        assert_int_equal(peer_response(&peer, true), 200);
    }
    assert_false(atomic_load(&looks.late));
    peer_close(&peer);
    peer_close(&other);
    rig_close(rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_answers_for_vanished_sessions_are_dropped),
        cmocka_unit_test(test_requests_are_answered_for_a_node_that_hangs),
        cmocka_unit_test(test_the_end_is_announced),
        cmocka_unit_test(test_drained_workers_let_answers_out_and_nobody_in),
        cmocka_unit_test(test_who_asks_for_nothing_makes_room),
        cmocka_unit_test(test_unfinished_messages_are_bounded_together),
        cmocka_unit_test(test_the_longest_unfinished_message_goes_first),
        cmocka_unit_test(test_unread_answers_are_bounded_together),
        cmocka_unit_test(test_scans_run_on_the_worker),
        cmocka_unit_test(test_long_scans_of_one_array_let_others_in),
        cmocka_unit_test(test_works_the_same_over_tls),
        cmocka_unit_test(test_an_idle_session_holds_little_memory),
        cmocka_unit_test(test_a_row_of_scrapes_delays_only_its_sender),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
