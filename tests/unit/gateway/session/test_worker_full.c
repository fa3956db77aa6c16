/* gateway/session/worker.h: a node that has no room for another connection says so. */
#include "base/limits.h"
#include "tests/support/check.h"
#include "tests/support/gateway_rig.h"

#include <stdio.h>
#include <string.h>

enum { REPLY_MS = 5000 };

/* No connection loses its place because the test is slow. */
static struct rig *rig_with_places(uint32_t count)
{
    struct rig *rig = rig_open();
    rig->options.sessions_max = count;
    rig->times.silent_ms = rig->times.open_ms = 100 * REPLY_MS;
    rig_start(rig);
    return rig;
}

static void test_too_many_connections_are_told_so(void **state)
{
    (void)state;
    struct rig *rig = rig_with_places(3);
    struct peer peers[4];
    for (uint32_t i = 0; i < 3; i++) {
        peer_open_websocket(&peers[i], rig->port, NULL);
    }
    peer_open(&peers[3], rig->port, NULL);
    assert_int_equal(peer_request(&peers[3], "GET / HTTP/1.1\r\nHost: a\r\n\r\n"), 503);
    assert_non_null(strstr((const char *)peers[3].text.data, "Retry-After: 1\r\n"));
    assert_true(peer_sees_end(&peers[3], REPLY_MS));
    peer_close(&peers[0]);
    wait_for_metric(&rig->metrics, METRIC_SESSIONS, 2);
    peer_open_websocket(&peers[0], rig->port, NULL);
    for (uint32_t i = 0; i < 4; i++) {
        peer_close(&peers[i]);
    }
    rig_close(rig);
}

static void test_the_newest_are_heard_however_many_came(void **state)
{
    (void)state;
    struct rig *rig = rig_with_places(1);
    static struct peer silent[1 + SESSIONS_REFUSED_MAX];
    for (size_t i = 0; i < ARRAY_COUNT(silent); i++) {
        peer_open(&silent[i], rig->port, NULL);
    }
    for (uint32_t i = 0; i < 2 * SESSIONS_REFUSED_MAX; i++) {
        struct peer *next = &silent[1 + i % SESSIONS_REFUSED_MAX];
        peer_close(next);
        peer_open(next, rig->port, NULL);
        struct peer peer;
        peer_open(&peer, rig->port, NULL);
        assert_int_equal(peer_request(&peer, "GET / HTTP/1.1\r\nHost: a\r\n\r\n"), 503);
        peer_close(&peer);
        peer_open(&peer, rig->port, NULL);
        assert_int_equal(peer_request(&peer, "GET /livez HTTP/1.1\r\nHost: a\r\n\r\n"), 200);
        peer_close(&peer);
    }
    for (size_t i = 0; i < ARRAY_COUNT(silent); i++) {
        peer_close(&silent[i]);
    }
    rig_close(rig);
}

/* Else a supervisor takes a full node for a dead one and ends it, and the next one too. */
static void test_a_full_node_still_says_how_it_is(void **state)
{
    (void)state;
    static const struct {
        const char *request;
        uint16_t status;
    } cases[] = {{"GET /livez", 200},   {"GET /livez?a", 200}, {"GET /readyz", 200},
                 {"GET /metrics", 200}, {"POST /livez", 503},  {"GET /v1", 503}};
    struct rig *rig = rig_with_places(1);
    struct peer first;
    peer_open_websocket(&first, rig->port, NULL);
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct peer peer;
        char text[128];
        (void)snprintf(text, sizeof text, "%s HTTP/1.1\r\nHost: a\r\n\r\n", cases[i].request);
        peer_open(&peer, rig->port, NULL);
        assert_int_equal(peer_request(&peer, text), cases[i].status);
        assert_non_null(strstr((const char *)peer.text.data, "Connection: close\r\n"));
        assert_true(peer_sees_end(&peer, REPLY_MS));
        peer_close(&peer);
    }
    peer_close(&first);
    rig_close(rig);
}

static void test_a_full_node_attracts_no_client(void **state)
{
    (void)state;
    struct rig *rig = rig_with_places(1);
    struct peer peers[2];
    for (size_t i = 0; i < ARRAY_COUNT(peers); i++) {
        peer_open(&peers[i], rig->port, NULL);
        assert_int_equal(peer_request(&peers[i], "GET /readyz HTTP/1.1\r\nHost: a\r\n\r\n"), 200);
        const char *response = (const char *)peers[i].text.data;
        assert_non_null(strstr(response, "\r\n\r\nready\n"));
        assert_int_equal(strstr(response, "Payledger-") != NULL, i == 0);
    }
    peer_close(&peers[0]);
    peer_close(&peers[1]);
    rig_close(rig);
}

/* A browser never reconnects after a 503. */
static void test_an_event_source_is_told_to_reconnect(void **state)
{
    (void)state;
    struct rig *rig = rig_with_places(1);
    struct peer first;
    struct peer peer;
    peer_open_websocket(&first, rig->port, NULL);
    peer_open(&peer, rig->port, NULL);
    assert_int_equal(peer_request(&peer, "GET /v1/events HTTP/1.1\r\nHost: a\r\n"
                                         "Accept: text/event-stream\r\n\r\n"),
                     200);
    assert_non_null(strstr((const char *)peer.text.data, "Content-Type: text/event-stream"));
    assert_true(peer_sees_end(&peer, REPLY_MS));
    peer_close(&peer);
    peer_open(&peer, rig->port, NULL);
    assert_int_equal(peer_request(&peer, "GET /v1/events HTTP/1.1\r\nHost: a\r\n\r\n"), 503);
    peer_close(&peer);
    peer_close(&first);
    rig_close(rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_too_many_connections_are_told_so),
        cmocka_unit_test(test_the_newest_are_heard_however_many_came),
        cmocka_unit_test(test_a_full_node_still_says_how_it_is),
        cmocka_unit_test(test_a_full_node_attracts_no_client),
        cmocka_unit_test(test_an_event_source_is_told_to_reconnect),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
