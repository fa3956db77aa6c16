/* gateway/session/exchange.h over real sockets: which reply a request gets, and when. */
#include "base/check.h"
#include "base/limits.h"
#include "tests/support/gateway_rig.h"
#include "tests/support/peer_payments.h"

#include <stdio.h>
#include <string.h>

static void test_replies_find_their_requests_in_any_order(void **state)
{
    (void)state;
    enum { COUNT = 200 };
    struct rig *rig = rig_open();
    rig->node.order = FAKE_REVERSED;
    rig->node.hold = COUNT;
    rig_start(rig);
    struct peer peer;
    peer_open_websocket(&peer, rig->port, NULL);
    for (uint32_t i = 0; i < COUNT; i++) {
        send_payment(&peer, i);
    }
    for (uint32_t i = 0; i < COUNT; i++) {
        char wanted[64];
        (void)snprintf(wanted, sizeof wanted, "\"id\":%u,\"result\"", (unsigned)(COUNT - 1 - i));
        check_reply(&peer, wanted);
    }
    assert_int_equal(metric_get(&rig->metrics, METRIC_REQUESTS), COUNT);
    assert_int_equal(atomic_load(&rig->worker.calls), 0);
    peer_close(&peer);
    wait_for_metric(&rig->metrics, METRIC_SESSIONS, 0);
    rig_close(rig);
}

static void test_an_array_gets_one_array(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    rig->node.order = FAKE_REVERSED;
    rig_start(rig);
    struct peer peer;
    peer_open_websocket(&peer, rig->port, NULL);
    char one[REQUEST_BYTES];
    char two[REQUEST_BYTES];
    char text[4 * REQUEST_BYTES];
    pay(one, 1);
    pay(two, 2);
    (void)snprintf(text, sizeof text,
                   "[%s,{\"jsonrpc\":\"2.0\",\"method\":\"ledger.totals\"},%s,7,"
                   "{\"jsonrpc\":\"2.0\",\"id\":\"s\",\"method\":\"cluster.status\"}]",
                   one, two);
    rig->node.hold = 2;
    peer_message(&peer, text);
    check_reply(&peer, "\"id\":1,\"result\"");
    /* In the order of the requests, although the node answered the second first. */
    static const char *const answers[] = {"\"id\":1,\"result\"", "\"id\":2,\"result\"",
                                          "\"id\":null,\"error\":{\"code\":-32600",
                                          "\"id\":\"s\",\"result\""};
    const char *at = text_of_peer(&peer);
    for (size_t i = 0; i < sizeof answers / sizeof answers[0]; i++) {
        at = strstr(at, answers[i]);
        assert_non_null(at);
    }
    assert_int_equal(text_of_peer(&peer)[0], '[');
    assert_int_equal(text_of_peer(&peer)[strlen(text_of_peer(&peer)) - 1], ']');
    assert_int_equal(metric_get(&rig->metrics, METRIC_NOTIFICATIONS), 1);

    /* Nothing but notifications: no answer at all. An empty array: one error. */
    rig->node.hold = 0;
    peer_message(&peer, "[{\"jsonrpc\":\"2.0\",\"method\":\"ledger.totals\"}]");
    peer_message(&peer, "{\"jsonrpc\":\"2.0\",\"method\":\"ledger.totals\"}");
    peer_message(&peer, "[]");
    check_reply(&peer, "\"id\":null,\"error\":{\"code\":-32600");
    assert_int_equal(metric_get(&rig->metrics, METRIC_NOTIFICATIONS), 3);
    peer_close(&peer);
    rig_close(rig);
}

static void test_a_full_window_refuses_early(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    rig->options.session_requests_max = 4;
    rig->node.hold = 5;
    rig_start(rig);
    struct peer peer;
    struct peer other;
    peer_open_websocket(&peer, rig->port, NULL);
    for (uint32_t i = 0; i < 6; i++) {
        send_payment(&peer, i);
    }
    for (uint32_t i = 4; i < 6; i++) {
        check_reply(&peer, "\"code\":\"overloaded\"");
        check_has(&peer, "\"retry_after_ms\":100");
        check_has(&peer, "\"recorded\":false");
    }
    assert_int_equal(atomic_load(&rig->node.submitted), 4);
    assert_int_equal(metric_get(&rig->metrics, METRIC_OVERLOADED), 2);
    peer_open_websocket(&other, rig->port, NULL); /* the window is each session's own */
    send_payment(&other, 9);
    check_reply(&other, "\"id\":9,\"result\"");
    for (uint32_t i = 0; i < 4; i++) {
        check_reply(&peer, "\"result\"");
    }
    send_payment(&peer, 6);
    rig->node.hold = 0;
    check_reply(&peer, "\"id\":6,\"result\"");
    peer_close(&peer);
    peer_close(&other);
    rig_close(rig);
}

static void test_the_node_may_refuse(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    rig_start(rig);
    struct peer peer;
    peer_open_websocket(&peer, rig->port, NULL);
    atomic_store(&rig->node.refuse, STATUS_FULL);
    send_payment(&peer, 1);
    check_reply(&peer, "\"code\":\"overloaded\"");
    atomic_store(&rig->node.refuse, STATUS_CLOSED);
    send_payment(&peer, 2);
    check_reply(&peer, "\"code\":\"shutting_down\"");
    atomic_store(&rig->node.refuse, STATUS_OK);
    atomic_store(&rig->node.code, CODE_UNKNOWN);
    send_payment(&peer, 3);
    check_reply(&peer, "\"code\":\"unknown\"");
    assert_int_equal(metric_get(&rig->metrics, METRIC_UNKNOWN), 1);
    assert_int_equal(metric_get(&rig->metrics, METRIC_REQUESTS_FAILED), 3);
    check_has(&peer, "\"recorded\":null");
    atomic_store(&rig->node.code, CODE_OK);
    assert_int_equal(atomic_load(&rig->worker.calls), 0);
    worker_drain(&rig->worker);
    test_sleep_ms(50);
    send_payment(&peer, 4);
    check_reply(&peer, "\"code\":\"shutting_down\"");
    peer_close(&peer);
    rig_close(rig);
}

static void test_a_busy_node_refuses_what_executes_at_a_glance(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    rig_start(rig);
    struct peer peer;
    peer_open_websocket(&peer, rig->port, NULL);
    atomic_store(&rig->node.busy, true);
    atomic_store(&rig->node.refuse, STATUS_OK); /* the node itself is not even asked */
    send_payment(&peer, 1);
    check_reply(&peer, "{\"jsonrpc\":\"2.0\",\"id\":1,\"error\":{\"code\":-32014");
    check_has(&peer, "\"code\":\"overloaded\",\"retryable\":true,\"recorded\":false");
    check_has(&peer, "\"retry_after_ms\":100");
    assert_int_equal(atomic_load(&rig->node.submitted), 0);
    assert_int_equal(metric_get(&rig->metrics, METRIC_REQUESTS), 1);
    assert_int_equal(metric_get(&rig->metrics, METRIC_OVERLOADED), 1);
    /* Everything else goes its way. */
    peer_message(&peer, "{\"jsonrpc\":\"2.0\",\"id\":2,\"method\":\"ledger.totals\"}");
    check_reply(&peer, "\"id\":2,\"result\"");
    peer_message(&peer, "{\"jsonrpc\":\"2.0\",\"id\":3,\"method\":\"payment.steal\"}");
    check_reply(&peer, "\"id\":3,\"error\":{\"code\":-32601");
    peer_message(&peer, "{\"jsonrpc\":\"2.0\",\"id\":4,\"method\":");
    check_reply(&peer, "\"id\":null,\"error\":{\"code\":-32700");
    atomic_store(&rig->node.busy, false);
    send_payment(&peer, 5);
    check_reply(&peer, "\"id\":5,\"result\"");
    peer_close(&peer);
    rig_close(rig);
}

static void test_a_busy_node_refuses_over_http_too(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    rig_start(rig);
    struct peer peer;
    char text[REQUEST_BYTES];
    char request[2 * REQUEST_BYTES];
    atomic_store(&rig->node.busy, true);
    pay(text, 7);
    (void)snprintf(request, sizeof request,
                   "POST /v1 HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\n"
                   "Content-Length: %zu\r\n\r\n%s",
                   strlen(text), text);
    peer_open(&peer, rig->port, NULL);
    assert_int_equal(peer_request(&peer, request), 200);
    check_has(&peer, "\"id\":7,\"error\":{\"code\":-32014");
    atomic_store(&rig->node.busy, false);
    assert_int_equal(peer_request(&peer, request), 200); /* and the connection goes on */
    check_has(&peer, "\"id\":7,\"result\"");
    peer_close(&peer);
    rig_close(rig);
}

static void test_bad_messages_are_answered_and_the_connection_stays(void **state)
{
    (void)state;
    static char deep[20001];
    struct rig *rig = rig_open();
    rig_start(rig);
    struct peer peer;
    peer_open_websocket(&peer, rig->port, NULL);
    peer_message(&peer, "{\"jsonrpc\":");
    check_reply(&peer, "\"id\":null,\"error\":{\"code\":-32700");
    peer_message(&peer, "");
    check_reply(&peer, "\"id\":null,\"error\":{\"code\":-32700");
    memset(deep, '[', 10000);
    memset(deep + 10000, ']', 10000);
    peer_message(&peer, deep);
    check_reply(&peer, "\"code\":\"nesting_too_deep\"");
    peer_message(&peer, "{\"jsonrpc\":\"2.0\",\"id\":1,\"id\":2,\"method\":\"ledger.totals\"}");
    check_reply(&peer, "\"id\":null,\"error\":{\"code\":-32700");
    check_has(&peer, "\"code\":\"duplicate_key\"");
    /* Who waits for an id hears of it. */
    peer_message(&peer,
                 "{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"m\",\"params\":{\"a\":\"\\ud83d\"}}");
    check_reply(&peer, "{\"jsonrpc\":\"2.0\",\"id\":7,\"error\":{\"code\":-32700");
    peer_message(&peer, "[{\"id\":\"a\",\"params\":{\"a\":\"\\u0000\"}},{\"id\":9}]");
    check_reply(&peer, "[{\"jsonrpc\":\"2.0\",\"id\":\"a\",\"error\":{\"code\":-32700");
    check_has(&peer, ",{\"jsonrpc\":\"2.0\",\"id\":9,\"error\":{\"code\":-32700");
    peer_message(&peer, "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"ledger.steal\"}");
    check_reply(&peer, "\"id\":1,\"error\":{\"code\":-32601");
    send_payment(&peer, 5);
    check_reply(&peer, "\"id\":5,\"result\"");
    peer_close(&peer);
    rig_close(rig);
}

/* One payment.batch of about `size` bytes. */
static char *batch_make(uint32_t id, size_t size)
{
    static const char item[] =
        "{\"id\":\"0198d2c4-a0f0-7c3e-9b1f-%012x\",\"debit\":\"a\",\"credit\":\"b\","
        "\"amount\":\"1\",\"metadata\":{\"m\":\"%0800d\"}}";
    struct buffer text;
    buffer_init(&text, MESSAGE_BYTES_MAX);
    write_format(&text,
                 "{\"jsonrpc\":\"2.0\",\"id\":%u,\"method\":\"payment.batch\",\"params\":{"
                 "\"mode\":\"independent\",\"items\":[",
                 (unsigned)id);
    for (uint32_t i = 1; text.size < size; i++) {
        write_format(&text, i == 1 ? "" : ",");
        write_format(&text, item, (unsigned)i, 0);
    }
    write_format(&text, "]}}");
    write_u8(&text, 0);
    assert_false(text.failed);
    return (char *)text.data;
}

static void test_the_window_counts_bytes_too(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    rig->node.hold = 3;
    rig_start(rig);
    struct peer peer;
    peer_open_websocket(&peer, rig->port, NULL);
    for (uint32_t i = 0; i < 3; i++) {
        char *batch = batch_make(i, 3 * 1024 * 1024);
        peer_message(&peer, batch);
        free(batch);
    }
    check_reply(&peer, "\"id\":2,\"error\"");
    check_has(&peer, "\"code\":\"overloaded\"");
    assert_int_equal(atomic_load(&rig->node.submitted), 2);
    rig->node.hold = 0;
    check_reply(&peer, "\"id\":0,\"result\"");
    check_reply(&peer, "\"id\":1,\"result\"");
    peer_close(&peer);
    rig_close(rig);
}

/* So many make a full page, of which 64 are more than an array may have. */
enum { ROWS = 2500 };

/* Tens of megabytes of answers take minutes under a sanitizer. */
static void skip_where_slow(void)
{
#ifdef PAYLEDGER_SANITIZED
    skip();
#endif
}

/* The sum of the answers would be larger than what may wait for a client. */
static void test_an_array_of_huge_answers_is_cut_request_by_request(void **state)
{
    (void)state;
    skip_where_slow();
    struct rig *rig = rig_open();
    rig->node.currencies = ROWS;
    rig_start(rig);
    struct peer peer;
    struct buffer text;
    buffer_init(&text, 65536);
    peer_open_websocket(&peer, rig->port, NULL);
    for (uint32_t i = 0; i < ENVELOPES_MAX; i++) {
        write_format(&text, "%c{\"jsonrpc\":\"2.0\",\"id\":%u,\"method\":\"ledger.totals\"}",
                     i == 0 ? '[' : ',', (unsigned)i);
    }
    write_format(&text, "]");
    write_u8(&text, 0);
    peer_message(&peer, (const char *)text.data);
    check_reply(&peer, "[{\"jsonrpc\":\"2.0\",\"id\":0,\"result\"");
    check_has(&peer, "\"id\":63,\"error\"");
    check_has(&peer, "\"code\":\"overloaded\"");
    assert_true(peer.text.size < SESSION_WRITE_BYTES_MAX);
    send_payment(&peer, 7);
    check_reply(&peer, "\"id\":7,\"result\"");
    buffer_deinit(&text);
    peer_close(&peer);
    rig_close(rig);
}

/* So many batches of plain payments, of which only the first `good` ones are any. */
static void send_batches(struct peer *peer, uint32_t batches, uint32_t items, uint32_t good)
{
    struct buffer text;
    buffer_init(&text, MESSAGE_BYTES_MAX + 1);
    for (uint32_t i = 0; i < batches; i++) {
        write_format(&text,
                     "%c{\"jsonrpc\":\"2.0\",\"id\":%u,\"method\":\"payment.batch\",\"params\":{"
                     "\"mode\":\"independent\",\"items\":",
                     i == 0 ? '[' : ',', (unsigned)i);
        for (uint32_t item = 0; item < items; item++) {
            static const char junk[] = "7";
            static const char payment[] = "{\"id\":\"0198d2c4-a0f0-7c3e-9b1f-5a1122334455\","
                                          "\"debit\":\"a\",\"credit\":\"b\",\"amount\":\"1\"}";
            write_u8(&text, item == 0 ? '[' : ',');
            write_bytes(&text, item < good ? payment : junk,
                        item < good ? sizeof payment - 1 : sizeof junk - 1);
        }
        write_format(&text, "]}}");
    }
    write_u8(&text, ']');
    write_u8(&text, 0);
    assert_false(text.failed);
    peer_message(peer, (const char *)text.data);
    buffer_deinit(&text);
}

static uint32_t times_in_reply(const struct peer *peer, const char *part)
{
    uint32_t count = 0;
    for (const char *at = (const char *)peer->text.data; (at = strstr(at, part)) != NULL; at++) {
        count++;
    }
    return count;
}

/* Money moved: whoever sent it is told, however much else his message asks for. */
static void test_all_that_an_array_executed_is_told(void **state)
{
    (void)state;
    skip_where_slow();
    enum { BATCHES = 6, ITEMS = 7900 };
    struct rig *rig = rig_open();
    rig_start(rig);
    struct peer peer;
    peer_open_websocket(&peer, rig->port, NULL);
    send_batches(&peer, BATCHES, ITEMS, ITEMS);
    check_reply(&peer, "\"id\":5,\"result\"");
    assert_int_equal(times_in_reply(&peer, "\"status\":\"posted\""), BATCHES * ITEMS);
    assert_true(times_in_reply(&peer, "\"balances\"") < BATCHES * ITEMS);
    /* What could not be told is not executed. */
    const uint32_t submitted = atomic_load(&rig->node.submitted);
    send_batches(&peer, 9, BATCH_ITEMS_MAX, 1);
    check_reply(&peer, "\"too_many_items\"");
    assert_int_equal(times_in_reply(&peer, "\"status\":\"posted\""), 8);
    assert_int_equal(atomic_load(&rig->node.submitted), submitted + 8);
    peer_close(&peer);
    rig_close(rig);
}

/* Once a reply did not fit its array no list is read for it any more: it could not be told. */
static void test_a_full_array_reads_no_more_lists(void **state)
{
    (void)state;
    skip_where_slow();
    char *dir = test_dir_make();
    char error[256] = "";
    struct rig *rig = rig_open();
    const struct ledger_options options = {
        .path = dir, .map_bytes = 64 * 1024 * 1024, .metrics = &rig->metrics};
    check_ok(ledger_open(&rig->options.ledger, &options, error, sizeof error));
    struct ledger *ledger = rig->options.ledger;
    rig->node.currencies = ROWS;
    rig_start(rig);
    struct peer peer;
    struct buffer text;
    buffer_init(&text, 65536);
    peer_open_websocket(&peer, rig->port, NULL);
    for (uint32_t i = 0; i < ENVELOPES_MAX; i++) {
        write_format(&text, "%c{\"jsonrpc\":\"2.0\",\"id\":%u,\"method\":\"%s\"}",
                     i == 0 ? '[' : ',', (unsigned)i,
                     i + 1 < ENVELOPES_MAX ? "ledger.totals" : "account.list");
    }
    write_format(&text, "]");
    write_u8(&text, 0);
    peer_message(&peer, (const char *)text.data);
    check_reply(&peer, "[{\"jsonrpc\":\"2.0\",\"id\":0,\"result\"");
    check_has(&peer, "\"id\":62,\"error\"");
    check_has(&peer, "\"id\":63,\"error\"");
    buffer_deinit(&text);
    peer_close(&peer);
    rig_close(rig);
    ledger_close(ledger);
    test_dir_remove(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_replies_find_their_requests_in_any_order),
        cmocka_unit_test(test_an_array_gets_one_array),
        cmocka_unit_test(test_a_full_window_refuses_early),
        cmocka_unit_test(test_the_node_may_refuse),
        cmocka_unit_test(test_a_busy_node_refuses_what_executes_at_a_glance),
        cmocka_unit_test(test_a_busy_node_refuses_over_http_too),
        cmocka_unit_test(test_bad_messages_are_answered_and_the_connection_stays),
        cmocka_unit_test(test_the_window_counts_bytes_too),
        cmocka_unit_test(test_an_array_of_huge_answers_is_cut_request_by_request),
        cmocka_unit_test(test_all_that_an_array_executed_is_told),
        cmocka_unit_test(test_a_full_array_reads_no_more_lists),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
