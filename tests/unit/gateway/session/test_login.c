/* gateway/session/login.h over real sockets: who is let in, and for how long. */
#include "base/check.h"
#include "base/limits.h"
#include "gateway/methods/method.h"
#include "tests/support/check.h"
#include "tests/support/login_asks.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

enum { REQUEST_BYTES = 8192 };

#define BEARER(key) "Authorization: Bearer " key "\r\n"

/* ---- where clients are ----------------------------------------------------------------------- */

int __real_getpeername(int fd, struct sockaddr *address, socklen_t *size);
int __wrap_getpeername(int fd, struct sockaddr *address, socklen_t *size);

static const char *_Atomic client_address; /* NULL: where it really is */

int __wrap_getpeername(int fd, struct sockaddr *address, socklen_t *size)
{
    const char *pretended = atomic_load(&client_address);
    if (pretended == NULL) {
        return __real_getpeername(fd, address, size);
    }
    struct sockaddr_in ip4 = {.sin_family = AF_INET};
    struct sockaddr_in6 ip6 = {.sin6_family = AF_INET6};
    const bool is_ip6 = inet_pton(AF_INET6, pretended, &ip6.sin6_addr) == 1;
    assert_true(is_ip6 || inet_pton(AF_INET, pretended, &ip4.sin_addr) == 1);
    memcpy(address, is_ip6 ? (void *)&ip6 : (void *)&ip4, is_ip6 ? sizeof ip6 : sizeof ip4);
    return 0;
}

static struct rig *closed_rig(uint32_t role)
{
    struct rig *rig = rig_open();
    rig->node.closed = true;
    rig->node.role = role;
    return rig;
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

/* ---- HTTP ----------------------------------------------------------------------------------- */

static void test_a_closed_cluster_wants_a_key(void **state)
{
    (void)state;
    struct rig *rig = closed_rig(ROLE_ADMIN);
    rig_start(rig);
    struct peer peer;
    peer_open(&peer, rig->port, NULL);
    assert_int_equal(post(&peer, "", PAYMENT), 401);
    check_has(&peer, "\r\nWWW-Authenticate: Bearer\r\n");
    check_has(&peer, "\"id\":2,\"error\":{\"code\":-32013");
    check_has(&peer, "\"login_required\"");
    assert_int_equal(post(&peer, "", "[" ASK "," PAYMENT "]"), 401);
    check_has(&peer, "\"id\":1,\"error\"");
    check_has(&peer, "\"id\":2,\"error\"");
    assert_int_equal(atomic_load(&rig->node.submitted), 0);

    assert_int_equal(post(&peer, BEARER(FAKE_KEY), PAYMENT), 200);
    check_has(&peer, "\"id\":2,\"result\"");
    /* app:FAKE_KEY */
    assert_int_equal(post(&peer,
                          "Authorization: Basic YXBwOnBsazFfQUFFQ0F3UUZCZ2NJQ1FvTERBME9EeEFSRWhNVU"
                          "ZSWVhHQmthR3h3ZEhoOA==\r\n",
                          ASK),
                     200);
    /* The key was of that request alone. */
    assert_int_equal(post(&peer, "", ASK), 401);
    peer_close(&peer);
    rig_close(rig);
}

static void test_a_wrong_key_is_refused_by_an_open_cluster_too(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    rig_start(rig);
    struct peer peer;
    peer_open(&peer, rig->port, NULL);
    assert_int_equal(post(&peer, "", ASK), 200);
    assert_int_equal(metric_get(&rig->metrics, METRIC_REQUESTS_WITHOUT_KEY), 1);
    assert_int_equal(post(&peer, BEARER(WRONG_KEY), ASK), 401);
    check_has(&peer, "\"key_unknown\"");
    assert_int_equal(post(&peer, "Authorization: Bearer hunter2\r\n", ASK), 401);
    check_has(&peer, "\"key_unknown\"");
    assert_int_equal(metric_get(&rig->metrics, METRIC_REQUESTS_WITHOUT_KEY), 1);
    peer_close(&peer);
    rig_close(rig);
}

/* Whoever closes a cluster looks first whether these still come. */
static void test_large_batches_without_a_key_are_counted_too(void **state)
{
    (void)state;
    enum { ITEMS = 200 };
    struct rig *rig = rig_open();
    rig_start(rig);
    struct peer peer;
    struct buffer batch;
    buffer_init(&batch, 2 * BATCH_TEXT_BYTES_MIN);
    write_format(&batch, "{\"jsonrpc\":\"2.0\",\"id\":3,\"method\":\"payment.batch\",\"params\":{"
                         "\"mode\":\"independent\",\"items\":[");
    for (uint32_t i = 0; i < ITEMS; i++) {
        write_format(&batch,
                     "%s{\"id\":\"0198d2c4-a0f0-7c3e-9b1f-5a1122%06u\",\"debit\":\"a\","
                     "\"credit\":\"b\",\"amount\":\"1\"}",
                     i == 0 ? "" : ",", i);
    }
    write_format(&batch, "]}}");
    write_u8(&batch, '\0');
    assert_true(!batch.failed && batch.size > BATCH_TEXT_BYTES_MIN);
    peer_open_websocket(&peer, rig->port, NULL);
    ask(&peer, (const char *)batch.data, "\"id\":3,\"result\"");
    assert_int_equal(metric_get(&rig->metrics, METRIC_REQUESTS_WITHOUT_KEY), 1);
    buffer_deinit(&batch);
    peer_close(&peer);
    rig_close(rig);
}

static void test_what_is_open_to_everybody(void **state)
{
    (void)state;
    static const char *const paths[] = {"/", "/livez", "/readyz", "/metrics"};
    struct rig *rig = closed_rig(ROLE_ADMIN);
    rig_start(rig);
    struct peer peer;
    peer_open(&peer, rig->port, NULL);
    for (size_t i = 0; i < ARRAY_COUNT(paths); i++) {
        char text[256];
        (void)snprintf(text, sizeof text,
                       "GET %s HTTP/1.1\r\nHost: localhost\r\n" BEARER(WRONG_KEY) "\r\n", paths[i]);
        assert_int_equal(peer_request(&peer, text), 200);
    }
    assert_int_equal(atomic_load(&rig->node.digests), 0); /* and at once */
    assert_int_equal(post(&peer, "", "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"rpc.discover\"}"),
                     200);
    /* That of a session is for WebSockets: a proxy may mix the requests of several clients. */
    assert_int_equal(post(&peer, "", LOGIN(FAKE_KEY)), 200);
    check_has(&peer, "\"invalid_request\"");
    assert_int_equal(post(&peer, "", ASK), 401);
    peer_close(&peer);
    rig_close(rig);
}

/* A stranger's megabytes are not read for him. */
static void test_a_long_message_without_a_key_is_not_looked_at(void **state)
{
    (void)state;
    struct rig *rig = closed_rig(ROLE_ADMIN);
    char body[GUEST_MESSAGE_BYTES_MAX + 256];
    rig_start(rig);
    struct peer peer;
    peer_open(&peer, rig->port, NULL);
    (void)snprintf(body, sizeof body,
                   "{\"jsonrpc\":\"2.0\",\"id\":5,\"method\":\"rpc.discover\",\"params\":{%*s}}",
                   GUEST_MESSAGE_BYTES_MAX, "");
    assert_int_equal(post(&peer, "", body), 401);
    check_has(&peer, "\"id\":5,\"error\"");
    peer_close(&peer);
    rig_close(rig);
}

static uint16_t get_metrics(struct peer *peer, const char *headers)
{
    char text[512];
    (void)snprintf(text, sizeof text, "GET /metrics HTTP/1.1\r\nHost: localhost\r\n%s\r\n",
                   headers);
    return peer_request(peer, text);
}

static void test_a_proxy_gets_no_metrics_for_strangers(void **state)
{
    (void)state;
    struct rig *rig = closed_rig(ROLE_ADMIN);
    struct peer peer;
    rig_start(rig);
    peer_open(&peer, rig->port, NULL);
    assert_int_equal(get_metrics(&peer, "X-Forwarded-For: 192.0.2.1\r\n"), 401);
    assert_int_equal(get_metrics(&peer, "Forwarded: for=192.0.2.1\r\n"), 401);
    peer_close(&peer);
    rig_close(rig);
}

static void test_who_comes_from_elsewhere_needs_a_key(void **state)
{
    (void)state;
    static const char *const near[] = {"127.0.0.1", "127.3.2.1", "::1", "::ffff:127.0.0.1"};
    static const char *const far[] = {"192.0.2.7", "2001:db8::1", "::ffff:192.0.2.7"};
    struct rig *rig = rig_open();
    rig->node.role = ROLE_READ;
    rig_start(rig);
    struct peer peer;
    for (size_t i = 0; i < ARRAY_COUNT(near); i++) {
        atomic_store(&client_address, near[i]);
        peer_open(&peer, rig->port, NULL);
        assert_int_equal(post(&peer, "", ASK), 200);
        peer_close(&peer);
    }
    for (size_t i = 0; i < ARRAY_COUNT(far); i++) {
        atomic_store(&client_address, far[i]);
        peer_open(&peer, rig->port, NULL);
        assert_int_equal(post(&peer, "", ASK), 401);
        assert_int_equal(get_metrics(&peer, ""), 401);
        assert_int_equal(post(&peer, BEARER(FAKE_KEY), ASK), 200);
        assert_int_equal(get_metrics(&peer, BEARER(FAKE_KEY)), 200);
        peer_close(&peer);
    }
    rig_close(rig);
    atomic_store(&client_address, NULL);
}

static enum status limited_login(void *data, const struct digest *fingerprint, struct login *login)
{
    const enum status status = fake_node_backend(data).login(data, fingerprint, login);
    login->user = (struct user){.number = login->sender.user, .role = ROLE_PAY};
    return status;
}

static void test_the_whole_is_for_who_sees_all(void **state)
{
    (void)state;
    struct rig *rig = closed_rig(ROLE_PAY);
    rig->options.backend.login = limited_login;
    rig_start(rig);
    struct peer peer;
    atomic_store(&client_address, "192.0.2.7");
    peer_open(&peer, rig->port, NULL);
    assert_int_equal(get_metrics(&peer, BEARER(FAKE_KEY)), 403);
    (void)post(&peer, BEARER(FAKE_KEY),
               "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"cluster.status\"}");
    check_has(&peer, "\"not_allowed\"");
    check_has(&peer, "\"method\":\"cluster.status\"");
    peer_close(&peer);
    rig_close(rig);
    atomic_store(&client_address, NULL);
}

static void test_insecure_open_ends_when_the_cluster_is_closed(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    rig->options.insecure_open = true;
    rig_start(rig);
    struct peer peer;
    atomic_store(&client_address, "192.0.2.7");
    peer_open(&peer, rig->port, NULL);
    assert_int_equal(post(&peer, "", ASK), 200);
    assert_int_equal(get_metrics(&peer, ""), 200);
    atomic_store(&rig->node.closed, true);
    assert_int_equal(post(&peer, "", ASK), 401);
    assert_int_equal(get_metrics(&peer, ""), 401);
    peer_close(&peer);
    rig_close(rig);
    atomic_store(&client_address, NULL);
}

/* ---- keys that were made elsewhere ----------------------------------------------------------- */

static void test_a_key_made_elsewhere_is_found_after_a_read(void **state)
{
    (void)state;
    struct rig *rig = closed_rig(ROLE_NONE);
    rig->node.learns = true;
    rig_start(rig);
    struct peer peer;
    struct peer other;
    peer_open(&peer, rig->port, NULL);
    assert_int_equal(post(&peer, BEARER(FAKE_KEY), PAYMENT), 200);
    assert_int_equal(atomic_load(&rig->node.digests), 1);

    atomic_store(&rig->node.role, ROLE_NONE);
    peer_open_websocket(&other, rig->port, NULL);
    peer_message(&other, LOGIN(FAKE_KEY));
    peer_message(&other, PAYMENT); /* sent before the answer, and read after it */
    check_reply(&other, "\"id\":\"in\",\"result\":{\"user\":\"app\",\"role\":\"admin\"");
    check_reply(&other, "\"id\":2,\"result\"");
    peer_close(&peer);
    peer_close(&other);
    rig_close(rig);
}

static void test_wrong_keys_share_a_read_now_and_then(void **state)
{
    (void)state;
    enum { PEERS = 20 };
    struct rig *rig = closed_rig(ROLE_NONE);
    rig_start(rig);
    struct peer peers[PEERS];
    const uint64_t begin_ms = test_now_ms();
    for (uint32_t i = 0; i < PEERS; i++) {
        peer_open_websocket(&peers[i], rig->port, NULL);
    }
    for (uint32_t round = 0; round < 2; round++) {
        for (uint32_t i = 0; i < PEERS; i++) {
            peer_message(&peers[i], LOGIN(WRONG_KEY));
        }
        for (uint32_t i = 0; i < PEERS; i++) {
            check_reply(&peers[i], "\"key_unknown\"");
        }
    }
    const uint64_t passed_ms = test_now_ms() - begin_ms;
    assert_in_range(atomic_load(&rig->node.digests), 1, passed_ms / LOGIN_BARRIER_MS + 1);
    for (uint32_t i = 0; i < PEERS; i++) {
        peer_close(&peers[i]);
    }
    rig_close(rig);
}

static void test_without_a_leader_nobody_is_called_unknown(void **state)
{
    (void)state;
    struct rig *rig = closed_rig(ROLE_NONE);
    rig->node.code = CODE_NO_LEADER;
    rig_start(rig);
    struct peer peer;
    peer_open(&peer, rig->port, NULL);
    assert_int_equal(post(&peer, BEARER(FAKE_KEY), PAYMENT), 200);
    check_has(&peer, "\"no_leader\"");
    rig->node.code = CODE_OK;
    rig->node.refuse = STATUS_FULL;
    assert_int_equal(post(&peer, BEARER(FAKE_KEY), PAYMENT), 200);
    check_has(&peer, "\"overloaded\"");
    rig->node.refuse = STATUS_OK;
    peer_close(&peer);
    rig_close(rig);
}

/* ---- WebSockets ------------------------------------------------------------------------------ */

static void test_a_websocket_logs_in_by_its_handshake(void **state)
{
    (void)state;
    static const char upgrade[] = "GET /v1 HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\n"
                                  "Connection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
                                  "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n";
    char text[512];
    struct rig *rig = closed_rig(ROLE_PAY);
    rig_start(rig);
    struct peer peer;
    peer_open(&peer, rig->port, NULL);
    (void)snprintf(text, sizeof text, "%s" BEARER(WRONG_KEY) "\r\n", upgrade);
    assert_int_equal(peer_request(&peer, text), 401);
    peer_close(&peer);
    peer_open(&peer, rig->port, NULL);
    (void)snprintf(text, sizeof text, "%s" BEARER(FAKE_KEY) "\r\n", upgrade);
    peer_send_text(&peer, text);
    assert_int_equal(peer_response(&peer, true), 101);
    check_ok(websocket_open(&peer.websocket, WEBSOCKET_SIDE_CLIENT, MESSAGE_BYTES_MAX));
    ask(&peer, PAYMENT, "\"id\":2,\"result\"");
    peer_close(&peer);
    rig_close(rig);
}

static void test_a_guest_may_log_in_and_little_else(void **state)
{
    (void)state;
    struct rig *rig = closed_rig(ROLE_PAY);
    rig_start(rig);
    struct peer peer;
    peer_open_websocket(&peer, rig->port, NULL);
    ask(&peer, PAYMENT, "\"login_required\"");
    ask(&peer, LOGIN(WRONG_KEY), "\"key_unknown\"");
    ask(&peer, LOGIN("hunter2"), "\"key_unknown\"");
    ask(&peer, "[" LOGIN(FAKE_KEY) "]", "\"invalid_request\"");
    ask(&peer, LOGIN(FAKE_KEY), "\"role\":\"pay\"");
    ask(&peer, PAYMENT, "\"id\":2,\"result\"");
    /* Who is in may send more than a guest. */
    char text[2 * GUEST_MESSAGE_BYTES_MAX];
    (void)snprintf(text, sizeof text, "%*s%s", GUEST_MESSAGE_BYTES_MAX, "", ASK);
    ask(&peer, text, "\"id\":1,\"result\"");
    peer_close(&peer);

    peer_open_websocket(&peer, rig->port, NULL);
    peer_message(&peer, text);
    assert_int_equal(peer_close_code(&peer, REPLY_MS), WEBSOCKET_TOO_BIG);
    peer_close(&peer);
    rig_close(rig);
}

static void test_a_guest_has_to_go(void **state)
{
    (void)state;
    struct rig *rig = closed_rig(ROLE_PAY);
    rig->times.login_ms = 100;
    rig_start(rig);
    struct peer guest;
    struct peer user;
    peer_open_websocket(&user, rig->port, NULL);
    ask(&user, LOGIN(FAKE_KEY), "\"role\":\"pay\"");
    peer_open_websocket(&guest, rig->port, NULL);
    assert_int_equal(peer_close_code(&guest, REPLY_MS), WEBSOCKET_POLICY);
    ask(&user, ASK, "\"id\":1,\"result\"");
    peer_close(&guest);
    peer_close(&user);
    rig_close(rig);
}

static void test_few_connections_are_guests(void **state)
{
    (void)state;
    struct rig *rig = closed_rig(ROLE_PAY);
    rig->options.sessions_max = 2 * GUESTS_PART; /* three guests */
    rig_start(rig);
    struct peer peers[4];
    for (size_t i = 0; i < ARRAY_COUNT(peers); i++) {
        peer_open_websocket(&peers[i], rig->port, NULL);
    }
    /* The oldest made room. */
    assert_int_equal(peer_close_code(&peers[0], REPLY_MS), WEBSOCKET_POLICY);
    for (size_t i = 1; i < ARRAY_COUNT(peers); i++) {
        ask(&peers[i], LOGIN(FAKE_KEY), "\"role\":\"pay\"");
    }
    for (size_t i = 0; i < ARRAY_COUNT(peers); i++) {
        peer_close(&peers[i]);
    }
    rig_close(rig);
}

/* ---- what ends while a connection is open ---------------------------------------------------- */

static void test_an_ended_key_ends_what_is_open(void **state)
{
    (void)state;
    struct rig *rig = closed_rig(ROLE_PAY);
    rig->times.login_ms = 100;
    rig_start(rig);
    struct peer peer;
    peer_open_websocket(&peer, rig->port, NULL);
    ask(&peer, LOGIN(FAKE_KEY), "\"role\":\"pay\"");
    /* A read under way sees a state that the end of the key is a part of. */
    atomic_store(&rig->node.hold, 2);
    peer_message(&peer, ASK);
    wait_for_count(&rig->node.submitted, 1);
    atomic_store(&rig->node.role, ROLE_NONE);
    atomic_fetch_add(&rig->node.changes, 1);
    atomic_store(&rig->node.hold, 0);
    check_reply(&peer, "\"key_unknown\"");
    assert_int_equal(peer_close_code(&peer, REPLY_MS), WEBSOCKET_POLICY);
    peer_close(&peer);
    rig_close(rig);
}

static void test_closing_reaches_open_connections(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    rig->times.login_ms = 100;
    rig_start(rig);
    struct peer peer;
    peer_open_websocket(&peer, rig->port, NULL);
    ask(&peer, PAYMENT, "\"id\":2,\"result\"");
    atomic_store(&rig->node.closed, true);
    ask(&peer, PAYMENT, "\"login_required\"");
    assert_int_equal(peer_close_code(&peer, REPLY_MS), WEBSOCKET_POLICY);
    peer_close(&peer);
    rig_close(rig);
}

/* ---- roles ----------------------------------------------------------------------------------- */

static void test_the_role_is_looked_at(void **state)
{
    (void)state;
    static const char set[] = "{\"jsonrpc\":\"2.0\",\"id\":3,\"method\":\"cluster.clock\","
                              "\"params\":{\"set\":true}}";
    struct rig *rig = closed_rig(ROLE_OPERATE);
    rig_start(rig);
    struct peer peer;
    peer_open(&peer, rig->port, NULL);
    assert_int_equal(post(&peer, BEARER(FAKE_KEY), set), 200);
    check_has(&peer, "\"not_allowed\"");
    atomic_store(&rig->node.role, ROLE_ADMIN);
    atomic_fetch_add(&rig->node.changes, 1);
    assert_int_equal(post(&peer, BEARER(FAKE_KEY), set), 200);
    check_has(&peer, "\"id\":3,\"result\"");
    peer_close(&peer);
    rig_close(rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_whole_is_for_who_sees_all),
        cmocka_unit_test(test_a_closed_cluster_wants_a_key),
        cmocka_unit_test(test_a_wrong_key_is_refused_by_an_open_cluster_too),
        cmocka_unit_test(test_large_batches_without_a_key_are_counted_too),
        cmocka_unit_test(test_what_is_open_to_everybody),
        cmocka_unit_test(test_a_long_message_without_a_key_is_not_looked_at),
        cmocka_unit_test(test_who_comes_from_elsewhere_needs_a_key),
        cmocka_unit_test(test_insecure_open_ends_when_the_cluster_is_closed),
        cmocka_unit_test(test_a_key_made_elsewhere_is_found_after_a_read),
        cmocka_unit_test(test_wrong_keys_share_a_read_now_and_then),
        cmocka_unit_test(test_without_a_leader_nobody_is_called_unknown),
        cmocka_unit_test(test_a_websocket_logs_in_by_its_handshake),
        cmocka_unit_test(test_a_guest_may_log_in_and_little_else),
        cmocka_unit_test(test_a_guest_has_to_go),
        cmocka_unit_test(test_few_connections_are_guests),
        cmocka_unit_test(test_an_ended_key_ends_what_is_open),
        cmocka_unit_test(test_closing_reaches_open_connections),
        cmocka_unit_test(test_the_role_is_looked_at),
        cmocka_unit_test(test_a_proxy_gets_no_metrics_for_strangers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
