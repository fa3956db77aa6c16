/* Who has no key takes little of a node, and keeps nobody out. */
#include "base/check.h"
#include "base/limits.h"
#include "tests/support/check.h"
#include "tests/support/gateway_rig.h"

#include <stdio.h>
#include <string.h>

enum { REPLY_MS = 5000, REQUEST_BYTES = 8192 };

#define ASK "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"ledger.info\"}"
#define PAYMENT                                                                                    \
    "{\"jsonrpc\":\"2.0\",\"id\":2,\"method\":\"payment.create\",\"params\":{\"id\":"              \
    "\"0198d2c4-a0f0-7c3e-9b1f-5a1122334455\",\"debit\":\"a\",\"credit\":\"b\",\"amount\":\"1\"}}"
#define LOGIN(key)                                                                                 \
    "{\"jsonrpc\":\"2.0\",\"id\":\"in\",\"method\":\"session.login\",\"params\":{\"key\":\"" key   \
    "\"}}"
#define BEARER(key) "Authorization: Bearer " key "\r\n"
#define PROBE       "GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n"
#define DISCOVER    "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"rpc.discover\"}"

static struct rig *closed_rig(uint32_t role)
{
    struct rig *rig = rig_open();
    rig->node.closed = true;
    rig->node.role = role;
    return rig;
}

static void check_has(const struct peer *peer, const char *wanted)
{
    if (strstr((const char *)peer->text.data, wanted) == NULL) {
        fail_msg("no '%s' in '%s'", wanted, (const char *)peer->text.data);
    }
}

static uint16_t post(struct peer *peer, const char *headers, const char *body)
{
    char text[REQUEST_BYTES];
    const int size = snprintf(text, sizeof text,
                              "POST /v1 HTTP/1.1\r\nHost: localhost\r\n"
                              "Content-Type: application/json\r\n%sContent-Length: %zu\r\n\r\n%s",
                              headers, strlen(body), body);
    assert_true(size > 0 && (size_t)size < sizeof text);
    return peer_request(peer, text);
}

static void check_reply(struct peer *peer, const char *wanted)
{
    if (!peer_reply(peer, REPLY_MS)) {
        fail_msg("no reply, wanted '%s'", wanted);
    }
    check_has(peer, wanted);
}

static void ask(struct peer *peer, const char *message, const char *wanted)
{
    peer_message(peer, message);
    check_reply(peer, wanted);
}

static void test_http_without_a_key_has_to_go(void **state)
{
    (void)state;
    struct rig *rig = closed_rig(ROLE_PAY);
    rig->times.login_ms = 100;
    rig->times.idle_ms = 100 * REPLY_MS;
    rig_start(rig);
    struct peer guest;
    struct peer user;
    peer_open(&user, rig->port, NULL);
    assert_int_equal(post(&user, BEARER(FAKE_KEY), ASK), 200);
    assert_int_equal(peer_request(&user, PROBE), 200);
    peer_open(&guest, rig->port, NULL);
    assert_int_equal(post(&guest, "", ASK), 401);
    assert_true(peer_sees_end(&guest, REPLY_MS));
    assert_int_equal(post(&user, BEARER(FAKE_KEY), ASK), 200);
    peer_close(&guest);
    peer_close(&user);
    rig_close(rig);
}

static void test_few_http_connections_have_no_key(void **state)
{
    (void)state;
    struct rig *rig = closed_rig(ROLE_PAY);
    rig->options.sessions_max = 2 * GUESTS_PART; /* three guests */
    rig->times.login_ms = 100 * REPLY_MS;
    rig->times.idle_ms = 100 * REPLY_MS;
    rig_start(rig);
    struct peer peers[4];
    for (size_t i = 0; i < ARRAY_COUNT(peers); i++) {
        peer_open(&peers[i], rig->port, NULL);
        assert_int_equal(peer_request(&peers[i], PROBE), 200);
    }
    assert_true(peer_sees_end(&peers[0], REPLY_MS));
    for (size_t i = 1; i < ARRAY_COUNT(peers); i++) {
        assert_int_equal(post(&peers[i], BEARER(FAKE_KEY), ASK), 200);
    }
    for (size_t i = 0; i < ARRAY_COUNT(peers); i++) {
        peer_close(&peers[i]);
    }
    rig_close(rig);
}

static void test_strangers_keep_nobody_out(void **state)
{
    (void)state;
    struct rig *rig = closed_rig(ROLE_PAY);
    rig->options.sessions_max = 3;
    rig->times.silent_ms = 100 * REPLY_MS;
    rig->times.quiet_ms = 100 * REPLY_MS;
    rig->times.open_ms = 100 * REPLY_MS;
    rig_start(rig);
    struct peer strangers[3];
    struct peer users[4];
    for (size_t i = 0; i < ARRAY_COUNT(strangers); i++) {
        peer_open(&strangers[i], rig->port, NULL);
    }
    assert_int_equal(post(&strangers[2], "", ASK), 401);
    peer_open_websocket(&users[0], rig->port, NULL);
    ask(&users[0], LOGIN(FAKE_KEY), "\"role\":\"pay\"");
    for (size_t i = 1; i < ARRAY_COUNT(users); i++) {
        peer_open(&users[i], rig->port, NULL);
        assert_int_equal(post(&users[i], BEARER(FAKE_KEY), PAYMENT), i < 3 ? 200 : 503);
    }
    ask(&users[0], PAYMENT, "\"id\":2,\"result\"");
    /* Who had not spoken yet is told why. */
    assert_int_equal(post(&strangers[0], BEARER(FAKE_KEY), ASK), 503);
    for (size_t i = 0; i < ARRAY_COUNT(strangers); i++) {
        peer_close(&strangers[i]);
    }
    for (size_t i = 0; i < ARRAY_COUNT(users); i++) {
        peer_close(&users[i]);
    }
    rig_close(rig);
}

static uint32_t count_in(const struct peer *peer, const char *wanted)
{
    uint32_t count = 0;
    for (const char *at = (const char *)peer->text.data; (at = strstr(at, wanted)) != NULL; at++) {
        count++;
    }
    return count;
}

static void test_strangers_are_told_the_methods_only_so_often(void **state)
{
    (void)state;
    struct rig *rig = closed_rig(ROLE_PAY);
    struct buffer array;
    buffer_init(&array, GUEST_MESSAGE_BYTES_MAX);
    for (uint32_t i = 0; i <= GUEST_DISCOVERS_PER_SECOND; i++) {
        write_format(&array, "%c" DISCOVER, i == 0 ? '[' : ',');
    }
    write_bytes(&array, "]", 2);
    rig_start(rig);
    struct peer peer;
    peer_open(&peer, rig->port, NULL);
    assert_int_equal(post(&peer, "", (const char *)array.data), 200);
    assert_int_equal(count_in(&peer, "\"x-level\":"), GUEST_DISCOVERS_PER_SECOND);
    assert_int_equal(count_in(&peer, "\"code\":\"overloaded\""), 1);
    peer_close(&peer);
    peer_open(&peer, rig->port, NULL);
    assert_int_equal(post(&peer, BEARER(FAKE_KEY), (const char *)array.data), 200);
    assert_int_equal(count_in(&peer, "\"x-level\":"), GUEST_DISCOVERS_PER_SECOND + 1);
    buffer_deinit(&array);
    peer_close(&peer);
    rig_close(rig);
}

/* They are taken one a turn, and only while little is unsent. */
static void test_all_that_a_guest_sends_at_once_is_answered(void **state)
{
    (void)state;
    enum { ROUNDS = 8 };
    struct rig *rig = closed_rig(ROLE_PAY);
    rig->times.login_ms = 100 * REPLY_MS;
    rig_start(rig);
    struct peer peer;
    peer_open(&peer, rig->port, NULL);
    for (uint32_t i = 0; i < ROUNDS; i++) {
        peer_send_text(&peer, "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n" PROBE);
    }
    for (uint32_t i = 0; i < 2 * ROUNDS; i++) {
        assert_int_equal(peer_response(&peer, false), 200);
    }
    peer_close(&peer);
    peer_open_websocket(&peer, rig->port, NULL);
    for (uint32_t i = 0; i < ROUNDS; i++) {
        peer_message(&peer, DISCOVER);
    }
    for (uint32_t i = 0; i < ROUNDS; i++) {
        check_reply(&peer, "\"openrpc\":");
    }
    peer_close(&peer);
    rig_close(rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_http_without_a_key_has_to_go),
        cmocka_unit_test(test_few_http_connections_have_no_key),
        cmocka_unit_test(test_strangers_keep_nobody_out),
        cmocka_unit_test(test_strangers_are_told_the_methods_only_so_often),
        cmocka_unit_test(test_all_that_a_guest_sends_at_once_is_answered),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
