/*
 * The deadlines of docs/operations/security.md, on a clock that only the test moves. Each promised
 * time is a literal, so that a change to the product's constant fails the test.
 */
#include "tests/support/gateway_rig.h"
#include "tests/support/login_asks.h"

enum { SWEEPS_MS = 100, MS_NS = 1000000, START_MS = 1000000 };

static _Atomic uint64_t passed_ms;
static struct rig *rig;
static struct peer peer;

static uint64_t monotonic_ns(void *data)
{
    (void)data;
    return (START_MS + atomic_load(&passed_ms)) * MS_NS;
}

static int64_t wall_ns(void *data)
{
    return (int64_t)monotonic_ns(data);
}

static enum status login_for_a_second(void *data, const struct digest *key, struct login *login)
{
    const enum status status = fake_node_backend(data).login(data, key, login);
    login->until_ns = (int64_t)(START_MS + 1000) * MS_NS;
    return status;
}

static int set_up(void **state)
{
    static const struct clock clock = {.monotonic_ns = monotonic_ns, .wall_ns = wall_ns};
    (void)state;
    atomic_store(&passed_ms, 0);
    rig = rig_open();
    rig->options.clock = &clock;
    rig->options.request_timeout_ms = REQUEST_TIMEOUT_MS;
    rig->options.backend.login = login_for_a_second;
    rig_start(rig);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    peer_close(&peer);
    wait_for_metric(&rig->metrics, METRIC_SESSIONS, 0);
    rig_close(rig);
    return 0;
}

/* Checks that nothing arrives until just before this time, and then moves the clock to it. */
static void silence_until(uint64_t deadline_ms)
{
    /* After two later connections, the worker has read all that the peer has sent. */
    for (int i = 0; i < 2; i++) {
        struct peer later;
        peer_open_websocket(&later, rig->port, NULL);
        peer_close(&later);
    }
    atomic_store(&passed_ms, deadline_ms - 1);
    assert_false(peer_receive(&peer, SWEEPS_MS));
    assert_false(peer.ended);
    atomic_store(&passed_ms, deadline_ms);
}

static void a_login_may_take_10_seconds(void **state)
{
    (void)state;
    atomic_store(&rig->node.closed, true);
    peer_open_websocket(&peer, rig->port, NULL);
    silence_until(10000);
    assert_int_equal(peer_close_code(&peer, REPLY_MS), WEBSOCKET_POLICY);
}

static void the_first_byte_may_take_10_seconds(void **state)
{
    (void)state;
    peer_open(&peer, rig->port, NULL);
    silence_until(10000);
    assert_true(peer_sees_end(&peer, REPLY_MS));
}

static void the_headers_may_take_10_seconds(void **state)
{
    (void)state;
    peer_open(&peer, rig->port, NULL);
    peer_send_text(&peer, "POST /v1 HTTP/1.1\r\n");
    silence_until(10000);
    assert_int_equal(peer_response(&peer, false), 408);
}

static void the_body_may_take_30_seconds(void **state)
{
    (void)state;
    peer_open(&peer, rig->port, NULL);
    peer_send_text(&peer, "POST /v1 HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\n"
                          "Content-Length: 2\r\n\r\n{");
    silence_until(30000);
    assert_int_equal(peer_response(&peer, false), 408);
}

static void a_key_expires_on_an_open_connection(void **state)
{
    (void)state;
    atomic_store(&rig->node.role, ROLE_ADMIN);
    peer_open_websocket(&peer, rig->port, NULL);
    ask(&peer, LOGIN(FAKE_KEY), "\"result\"");
    atomic_store(&passed_ms, 999);
    ask(&peer, PAYMENT, "\"result\"");
    atomic_store(&passed_ms, 1000);
    ask(&peer, PAYMENT, "\"key_unknown\"");
}

static void a_payment_on_a_hung_node_is_unknown_after_5500_ms(void **state)
{
    (void)state;
    atomic_store(&rig->node.hold, UINT32_MAX);
    peer_open_websocket(&peer, rig->port, NULL);
    peer_message(&peer, PAYMENT);
    silence_until(5500);
    check_reply(&peer, "\"unknown\"");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_login_may_take_10_seconds),
        TEST(the_first_byte_may_take_10_seconds),
        TEST(the_headers_may_take_10_seconds),
        TEST(the_body_may_take_30_seconds),
        TEST(a_key_expires_on_an_open_connection),
        TEST(a_payment_on_a_hung_node_is_unknown_after_5500_ms),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
