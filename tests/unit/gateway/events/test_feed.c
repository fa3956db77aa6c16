/* Who waits for events is answered by the first one, and costs the others nothing. */
#include "gateway/events/feed.h"

#include "tests/support/check.h"
#include "tests/support/gateway_rig.h"
#include "tests/support/live_ledger.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { REPLY_MS = 5000, NOTHING_MS = 200 };

static struct rig *rig;
static struct peer peer;

static int set_up(void **state)
{
    (void)state;
    rig = rig_open();
    rig->options.ledger = live_ledger_open();
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    rig_close(rig);
    live_ledger_close();
    return 0;
}

static void follow(uint32_t id, const char *more)
{
    char text[512];
    (void)snprintf(text, sizeof text,
                   "{\"jsonrpc\":\"2.0\",\"id\":%u,\"method\":\"event.list\","
                   "\"params\":{\"wait\":true%s}}",
                   (unsigned)id, more);
    peer_message(&peer, text);
}

static void expect_has(const char *wanted)
{
    if (strstr((const char *)peer.text.data, wanted) == NULL) {
        fail_msg("no '%s' in '%s'", wanted, (const char *)peer.text.data);
    }
}

static void expect(const char *wanted)
{
    assert_true(peer_reply(&peer, REPLY_MS));
    expect_has(wanted);
}

static void who_waits_is_answered_by_the_next_event(void **state)
{
    (void)state;
    rig->options.session_requests_max = 2;
    rig_start(rig);
    peer_open_websocket(&peer, rig->port, NULL);
    follow(1, ""); /* what is there already */
    expect("\"id\":1,\"result\":{\"events\":[{\"cursor\":\"1-");
    follow(2, ",\"from\":6");
    follow(3, ",\"from\":6,\"types\":[\"payment.refused\"]");
    assert_false(peer_reply(&peer, NOTHING_MS));
    /* Neither is a request in flight. */
    peer_message(&peer, "{\"jsonrpc\":\"2.0\",\"id\":4,\"method\":\"cluster.clock\"}");
    expect("\"id\":4,\"result\"");
    follow(5, ",\"from\":0,\"limit\":1");
    expect("\"id\":5,\"result\"");
    assert_int_equal(live_ledger_pay(20, "alice", "bob", 1), CODE_OK);
    expect("\"id\":2,\"result\":{\"events\":[{\"cursor\":\"7-");
    assert_int_equal(live_ledger_pay(21, "bob", "alice", 1000), CODE_INSUFFICIENT_FUNDS);
    expect("\"id\":3,\"result\":{\"events\":[{\"cursor\":\"8-");
    peer_close(&peer);
}

static void who_waits_in_vain_gets_the_cursor(void **state)
{
    (void)state;
    rig->options.request_timeout_ms = FEED_REST_MS + 300;
    rig_start(rig);
    peer_open_websocket(&peer, rig->port, NULL);
    follow(1, ",\"types\":[\"payment.refused\"]");
    expect("\"id\":1,\"result\":{\"events\":[],\"cursor\":\"6-");
    peer_close(&peer);
}

static void a_connection_follows_so_many_times(void **state)
{
    (void)state;
    rig_start(rig);
    peer_open_websocket(&peer, rig->port, NULL);
    for (uint32_t i = 0; i <= SESSION_FEEDS_MAX; i++) {
        follow(i, ",\"from\":6");
    }
    expect("\"code\":\"too_many_subscriptions\"");
    assert_int_equal(live_ledger_pay(20, "alice", "bob", 1), CODE_OK);
    for (uint32_t i = 0; i < SESSION_FEEDS_MAX; i++) {
        expect("\"result\":{\"events\":[{\"cursor\":\"7-");
    }
    /* They are free again, and go with their connection. */
    follow(30, ",\"from\":7");
    assert_false(peer_reply(&peer, NOTHING_MS));
    peer_close(&peer);
    wait_for_metric(&rig->metrics, METRIC_SESSIONS, 0);
}

/* ---- subscriptions --------------------------------------------------------------------------- */

static void subscribe(uint32_t id, const char *params)
{
    char text[512];
    (void)snprintf(text, sizeof text,
                   "{\"jsonrpc\":\"2.0\",\"id\":%u,\"method\":\"event.subscribe\",\"params\":{%s}}",
                   (unsigned)id, params);
    peer_message(&peer, text);
}

static void events_are_pushed_to_those_who_want_them(void **state)
{
    (void)state;
    rig_start(rig);
    peer_open_websocket(&peer, rig->port, NULL);
    subscribe(1, "\"from\":5,\"accounts\":[\"bob\",\"alice\"]");
    expect("\"id\":1,\"result\":{\"subscription\":1,\"cursor\":\"5-");
    expect(
        "{\"jsonrpc\":\"2.0\",\"method\":\"event\",\"params\":{\"subscription\":1,\"cursor\":\"6-");
    subscribe(2, "\"types\":[\"payment.refused\"]"); /* from now on */
    expect("\"id\":2,\"result\":{\"subscription\":2,\"cursor\":\"6-");
    assert_int_equal(live_ledger_pay(20, "alice", "bob", 1), CODE_OK);
    expect("{\"subscription\":1,\"cursor\":\"7-");
    assert_int_equal(live_ledger_pay(21, "bob", "shop", 1000), CODE_INSUFFICIENT_FUNDS);
    /* One event for both, in any order. */
    assert_true(peer_reply(&peer, REPLY_MS));
    const bool second = strstr((const char *)peer.text.data, "{\"subscription\":2,") != NULL;
    expect_has(second ? "{\"subscription\":2,\"cursor\":\"8-"
                      : "{\"subscription\":1,\"cursor\":\"8-");
    expect(second ? "{\"subscription\":1,\"cursor\":\"8-" : "{\"subscription\":2,\"cursor\":\"8-");
    peer_message(&peer, "{\"jsonrpc\":\"2.0\",\"id\":3,\"method\":\"event.unsubscribe\","
                        "\"params\":{\"subscription\":1}}");
    expect("\"id\":3,\"result\":{\"subscription\":1,\"cursor\":\"8-");
    peer_message(&peer, "{\"jsonrpc\":\"2.0\",\"id\":4,\"method\":\"event.unsubscribe\","
                        "\"params\":{\"subscription\":1}}");
    expect("\"code\":\"not_found\"");
    assert_int_equal(live_ledger_pay(22, "alice", "bob", 1), CODE_OK);
    assert_false(peer_reply(&peer, NOTHING_MS));
    subscribe(5, "\"cursor\":\"7-00000000\"");
    expect("\"code\":\"cursor_foreign\"");
    for (uint32_t i = 1; i < SESSION_FEEDS_MAX; i++) {
        subscribe(5 + i, "\"types\":[\"payment.held\"]");
        expect("\"result\"");
    }
    subscribe(99, "");
    expect("\"code\":\"too_many_subscriptions\"");
    peer_close(&peer);
}

static _Atomic bool doubted;

static bool in_doubt(void *data)
{
    (void)data;
    return atomic_load(&doubted);
}

/* Its ledger may be damaged. */
static void who_is_in_doubt_tells_nothing(void **state)
{
    (void)state;
    rig->options.backend.doubted = in_doubt;
    rig_start(rig);
    peer_open_websocket(&peer, rig->port, NULL);
    subscribe(1, "");
    expect("\"subscription\":1");
    atomic_store(&doubted, true);
    test_sleep_ms(2 * FEED_PERIOD_MS);
    assert_int_equal(live_ledger_pay(20, "alice", "bob", 1), CODE_OK);
    assert_false(peer_reply(&peer, NOTHING_MS));
    atomic_store(&doubted, false);
    expect("{\"subscription\":1,\"cursor\":\"7-");
    peer_close(&peer);
}

static _Atomic bool outdated;

static struct access outdated_access(void *data)
{
    (void)data;
    return (struct access){.is_outdated = atomic_load(&outdated)};
}

/* The simulator's scenario cut-off-reads checks when a node's keys count as outdated. */
static void a_node_with_outdated_keys_sends_no_events(void **state)
{
    (void)state;
    rig->options.backend.access = outdated_access;
    atomic_store(&outdated, true);
    rig_start(rig);
    peer_open_websocket(&peer, rig->port, NULL);
    subscribe(1, "\"from\":0");
    expect("\"subscription\":1");
    test_sleep_ms(NOTHING_MS); /* unlike a timeout, this does not count a stall */
    assert_false(peer_reply(&peer, NOTHING_MS));
    atomic_store(&outdated, false);
    expect("{\"subscription\":1,\"cursor\":\"1-");
    peer_close(&peer);
}

static _Atomic uint64_t leap_ns; /* with each look at the clock */
static _Atomic uint64_t ahead_ns;

static uint64_t leaping_ns(void *data)
{
    (void)data;
    return clock_monotonic_ns(clock_system()) + atomic_fetch_add(&ahead_ns, atomic_load(&leap_ns));
}

static void clock_leaps(void)
{
    static struct clock clock;
    clock = *clock_system();
    clock.monotonic_ns = leaping_ns;
    rig->options.clock = &clock;
    atomic_store(&leap_ns, 0);
}

/* Each read is cut short, and there are more patterns than one is for. */
static void who_is_left_when_the_turn_ends_misses_nothing(void **state)
{
    (void)state;
    enum { FIRST_SEQ = 7, EVENTS = 4 };
    struct buffer message;
    buffer_init(&message, GUEST_MESSAGE_BYTES_MAX);
    write_format(&message, "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"event.subscribe\","
                           "\"params\":{\"accounts\":[");
    for (uint32_t i = 1; i < EVENT_ACCOUNTS_MAX; i++) {
        write_format(&message, "\"nobody%u:*\",", (unsigned)i);
    }
    write_bytes(&message, "\"bob\"]}}", sizeof "\"bob\"]}}");
    clock_leaps();
    rig->options.backend.doubted = in_doubt;
    rig_start(rig);
    struct peer peers[3];
    for (size_t i = 0; i < ARRAY_COUNT(peers); i++) {
        peer_open_websocket(&peers[i], rig->port, NULL);
        for (uint32_t k = 0; k < SESSION_FEEDS_MAX; k++) {
            peer_message(&peers[i], (const char *)message.data);
            assert_true(peer_reply(&peers[i], REPLY_MS));
        }
    }
    atomic_store(&doubted, true); /* so that one read finds them all */
    for (uint32_t i = 0; i < EVENTS; i++) {
        assert_int_equal(live_ledger_pay(20 + i, "alice", "bob", 1), CODE_OK);
    }
    atomic_store(&leap_ns, FEED_TURN_US * 1000 / 3);
    atomic_store(&doubted, false);
    for (size_t i = 0; i < ARRAY_COUNT(peers); i++) {
        unsigned long counts[1 + SESSION_FEEDS_MAX] = {0};
        for (uint32_t left = EVENTS * SESSION_FEEDS_MAX; left > 0;) {
            static const char mark[] = "\"event\",\"params\":{\"subscription\":";
            assert_true(peer_reply(&peers[i], REPLY_MS));
            char *at = strstr((char *)peers[i].text.data, mark);
            if (at != NULL) {
                const unsigned long number = strtoul(at + strlen(mark), &at, 10);
                assert_in_range(number, 1, SESSION_FEEDS_MAX);
                assert_int_equal(strtoul(at + strlen(",\"cursor\":\""), NULL, 10),
                                 FIRST_SEQ + counts[number]++);
                left--;
            }
        }
        peer_close(&peers[i]);
    }
    buffer_deinit(&message);
}

static void the_end_of_the_node_is_told(void **state)
{
    (void)state;
    rig_start(rig);
    peer_open_websocket(&peer, rig->port, NULL);
    subscribe(1, "");
    expect("\"subscription\":1");
    worker_drain(&rig->worker);
    expect("\"method\":\"ended\",\"params\":{\"subscription\":1,\"cursor\":\"6-");
    expect_has("\"code\":\"shutting_down\"");
    peer_close(&peer);
}

/* ---- over HTTP ------------------------------------------------------------------------------ */

/* Reads on until the text is there. */
static void expect_stream(const char *wanted)
{
    for (;;) {
        write_u8(&peer.input, 0);
        const bool there = strstr((const char *)peer.input.data, wanted) != NULL;
        peer.input.size--;
        if (there) {
            return;
        }
        if (!peer_receive(&peer, REPLY_MS)) {
            fail_msg("no '%s' in '%.*s'", wanted, (int)peer.input.size,
                     (const char *)peer.input.data);
        }
    }
}

static void a_line_for_each_event(void **state)
{
    (void)state;
    rig_start(rig);
    peer_open(&peer, rig->port, NULL);
    peer_send_text(&peer, "GET /v1/events?accounts=shop%2Cbob&from=6 HTTP/1.1\r\nHost: a\r\n\r\n");
    expect_stream("Content-Type: application/x-ndjson\r\n");
    assert_int_equal(live_ledger_pay(20, "alice", "bob", 1), CODE_OK);
    expect_stream("\r\n\r\n{\"cursor\":\"7-");
    assert_int_equal(live_ledger_pay(21, "alice", "shop", 1), CODE_OK);
    expect_stream("}\n{\"cursor\":\"8-");
    peer_close(&peer);
    wait_for_metric(&rig->metrics, METRIC_SESSIONS, 0);
}

static void a_quiet_stream_has_blanks_and_ends_without_a_leader(void **state)
{
    (void)state;
    rig->times.ping_ms = FEED_PROGRESS_MS / 2;
    rig_start(rig);
    peer_open(&peer, rig->port, NULL);
    peer_send_text(&peer, "GET /v1/events?from=6&cursor= HTTP/1.1\r\nHost: a\r\n\r\n");
    expect_stream("\r\n\r\n");
    atomic_store(&rig->node.ready, false);
    assert_true(peer_receive(&peer, FEED_PROGRESS_MS + REPLY_MS));
    expect_stream("\r\n\r\n ");
    assert_false(peer_receive(&peer, FEED_PROGRESS_MS + REPLY_MS));
    assert_true(peer.ended);
    peer_close(&peer);
}

static void a_browser_comes_back_with_where_it_was(void **state)
{
    (void)state;
    char request[512];
    char cursor[32];
    rig_start(rig);
    peer_open(&peer, rig->port, NULL);
    peer_send_text(&peer,
                   "GET /v1/events HTTP/1.1\r\nHost: a\r\nAccept: text/event-stream\r\n\r\n");
    expect_stream("Content-Type: text/event-stream\r\n");
    expect_stream("\r\n\r\nid: 6-");
    assert_int_equal(live_ledger_pay(20, "alice", "bob", 1), CODE_OK);
    expect_stream("\n\nid: 7-");
    expect_stream("data: {\"cursor\":\"7-");
    expect_stream("}\n\n");
    const char *id = strstr((const char *)peer.input.data, "id: 7-") + 4;
    (void)snprintf(cursor, sizeof cursor, "%.*s", (int)strcspn(id, "\n"), id);
    peer_close(&peer);
    assert_int_equal(live_ledger_pay(21, "alice", "bob", 2), CODE_OK);
    peer_open(&peer, rig->port, NULL);
    (void)snprintf(request, sizeof request,
                   "GET /v1/events?cursor=1-00000000&from=0 HTTP/1.1\r\nHost: a\r\n"
                   "Accept: text/event-stream\r\nLast-Event-ID: %s\r\n\r\n",
                   cursor);
    peer_send_text(&peer, request);
    expect_stream("data: {\"cursor\":\"8-");
    peer_close(&peer);
}

static void a_stream_is_asked_for_as_libraries_do(void **state)
{
    (void)state;
    rig_start(rig);
    peer_open(&peer, rig->port, NULL);
    peer_send_text(&peer,
                   "GET /v1/events?accounts=cash&from=6&accounts=shop,bob&cursor= HTTP/1.1\r\n"
                   "Host: a\r\nAccept: text/html, text/event-stream;q=0.9\r\n\r\n");
    expect_stream("Content-Type: text/event-stream\r\n");
    assert_int_equal(live_ledger_pay(20, "alice", "bob", 1), CODE_OK);
    expect_stream("data: {\"cursor\":\"7-");
    peer_close(&peer);
}

static uint16_t refused(const char *target, const char *more)
{
    char request[512];
    (void)snprintf(request, sizeof request, "GET %s HTTP/1.1\r\nHost: a\r\n%s\r\n", target, more);
    peer_open(&peer, rig->port, NULL);
    const uint16_t status = peer_request(&peer, request);
    peer_close(&peer);
    return status;
}

static void a_stream_is_refused_with_a_status(void **state)
{
    (void)state;
    static const char browser[] = "Accept: text/event-stream\r\n";
    rig_start(rig);
    assert_int_equal(refused("/v1/events?from=soon", ""), 400);
    assert_int_equal(refused("/v1/events?key=secret", ""), 400);
    assert_int_equal(refused("/v1/events?cursor=1-00000000", browser), 409);
    atomic_store(&rig->node.refuse, STATUS_FULL);
    assert_int_equal(refused("/v1/events", ""), 503);
    /* A browser never comes back after a 503. */
    assert_int_equal(refused("/v1/events", browser), 200);
    atomic_store(&rig->node.refuse, STATUS_OK);
    peer_open(&peer, rig->port, NULL);
    static const char body[] = "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"event.subscribe\"}";
    char request[512];
    (void)snprintf(request, sizeof request,
                   "POST /v1 HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\n"
                   "Content-Length: %zu\r\n\r\n%s",
                   sizeof body - 1, body);
    assert_int_equal(peer_request(&peer, request), 200);
    expect_has("\"code\":\"invalid_request\"");
    peer_close(&peer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(who_waits_is_answered_by_the_next_event, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_waits_in_vain_gets_the_cursor, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_connection_follows_so_many_times, set_up, tear_down),
        cmocka_unit_test_setup_teardown(events_are_pushed_to_those_who_want_them, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(who_is_in_doubt_tells_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_node_with_outdated_keys_sends_no_events, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(who_is_left_when_the_turn_ends_misses_nothing, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(the_end_of_the_node_is_told, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_line_for_each_event, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_quiet_stream_has_blanks_and_ends_without_a_leader, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_browser_comes_back_with_where_it_was, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_stream_is_asked_for_as_libraries_do, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_stream_is_refused_with_a_status, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
