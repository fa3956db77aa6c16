/* gateway/session/call_order.h through a worker: when the node gets a read that follows writes. */
#include "tests/support/peer_payments.h"

static void send_read(struct peer *peer, uint32_t id, const char *mode)
{
    char text[REQUEST_BYTES];
    (void)snprintf(text, sizeof text,
                   "{\"jsonrpc\":\"2.0\",\"id\":%u,\"method\":\"account.get\","
                   "\"params\":{\"id\":\"a\"%s}}",
                   (unsigned)id, mode);
    peer_message(peer, text);
}

/* Waits until the worker has read all earlier messages, and checks what the node got. */
static void check_submitted(struct rig *rig, struct peer *peer, uint32_t count)
{
    peer_message(peer, "{}");
    check_reply(peer, "invalid_request");
    assert_int_equal(atomic_load(&rig->node.submitted), count);
}

static struct rig *rig_holding(struct peer *peer, uint32_t hold, uint32_t timeout_ms)
{
    struct rig *rig = rig_open();
    rig->node.hold = hold;
    rig->node.order = FAKE_REVERSED;
    rig->options.request_timeout_ms = timeout_ms;
    rig_start(rig);
    peer_open_websocket(peer, rig->port, NULL);
    return rig;
}

static void test_a_read_waits_for_all_earlier_writes(void **state)
{
    (void)state;
    struct peer peer;
    struct rig *rig = rig_holding(&peer, 100, 10 * REPLY_MS);
    send_payment(&peer, 1);
    send_payment(&peer, 2);
    send_read(&peer, 3, "");
    send_payment(&peer, 4);
    check_submitted(rig, &peer, 3);
    rig->node.hold = 0;
    check_reply(&peer, "\"id\":4,\"result\"");
    check_reply(&peer, "\"id\":2,\"result\"");
    check_reply(&peer, "\"id\":1,\"result\"");
    check_reply(&peer, "\"id\":3,\"error\"");
    check_has(&peer, "not_found");
    peer_close(&peer);
    rig_close(rig);
}

static void test_other_reads_do_not_wait(void **state)
{
    (void)state;
    struct peer peer;
    struct peer other;
    struct rig *rig = rig_holding(&peer, 100, 10 * REPLY_MS);
    send_read(&peer, 1, "");
    send_read(&peer, 2, "");
    send_payment(&peer, 3);
    send_read(&peer, 4, ",\"stale\":true");
    send_read(&peer, 5, ",\"min_seq\":1");
    check_submitted(rig, &peer, 5);
    peer_open_websocket(&other, rig->port, NULL);
    send_read(&other, 6, "");
    check_submitted(rig, &other, 6);
    rig->node.hold = 0;
    peer_close(&peer);
    peer_close(&other);
    rig_close(rig);
}

static void test_a_read_does_not_wait_for_later_writes(void **state)
{
    (void)state;
    struct call_order order = {0};
    struct call first = {.kind = CALL_EXECUTE};
    struct call read = {.kind = CALL_SCAN};
    struct call second = {.kind = CALL_EXECUTE};
    call_order_add(&order, &first);
    call_order_add(&order, &read);
    call_order_add(&order, &second);
    assert_ptr_equal(call_order_remove(&order, &first), &read);
    assert_null(call_order_remove(&order, &read));
    assert_null(call_order_remove(&order, &second));
    assert_false(call_order_holds(&order, &read));
}

static void test_the_node_may_reject_a_read_that_has_waited(void **state)
{
    (void)state;
    struct peer peer;
    struct rig *rig = rig_holding(&peer, 100, 10 * REPLY_MS);
    char payment[REQUEST_BYTES];
    char array[2 * REQUEST_BYTES];
    pay(payment, 1);
    (void)snprintf(array, sizeof array,
                   "[%s,{\"jsonrpc\":\"2.0\",\"id\":2,\"method\":\"ledger.totals\"}]", payment);
    peer_message(&peer, array);
    check_submitted(rig, &peer, 1);
    rig->node.refuse = STATUS_FULL;
    rig->node.hold = 0;
    check_reply(&peer, "[{\"jsonrpc\":\"2.0\",\"id\":1,\"result\"");
    check_has(&peer, "\"id\":2,\"error\"");
    check_has(&peer, "overloaded");
    wait_for_count(&rig->worker.calls, 0);
    peer_close(&peer);
    rig_close(rig);
}

static void test_a_read_times_out_behind_a_write_that_hangs(void **state)
{
    (void)state;
    struct peer peer;
    struct rig *rig = rig_holding(&peer, 100, 100);
    send_payment(&peer, 1);
    send_read(&peer, 2, "");
    uint32_t timeouts = 0;
    for (int i = 0; i < 2; i++) {
        check_reply(&peer, "\"error\"");
        timeouts += strstr(text_of_peer(&peer), "read_timeout") != NULL;
    }
    assert_int_equal(timeouts, 1);
    rig->node.hold = 0;
    wait_for_count(&rig->worker.calls, 0);
    peer_close(&peer);
    rig_close(rig);
}

static void test_a_closed_connection_drops_its_waiting_reads(void **state)
{
    (void)state;
    struct peer peer;
    struct rig *rig = rig_holding(&peer, 100, 10 * REPLY_MS);
    send_payment(&peer, 1);
    send_read(&peer, 2, "");
    check_submitted(rig, &peer, 1);
    peer_close(&peer);
    wait_for_metric(&rig->metrics, METRIC_SESSIONS, 0);
    rig->node.hold = 0;
    wait_for_count(&rig->worker.calls, 0);
    assert_int_equal(atomic_load(&rig->node.submitted), 1);
    rig_close(rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_read_waits_for_all_earlier_writes),
        cmocka_unit_test(test_other_reads_do_not_wait),
        cmocka_unit_test(test_a_read_does_not_wait_for_later_writes),
        cmocka_unit_test(test_the_node_may_reject_a_read_that_has_waited),
        cmocka_unit_test(test_a_read_times_out_behind_a_write_that_hangs),
        cmocka_unit_test(test_a_closed_connection_drops_its_waiting_reads),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
