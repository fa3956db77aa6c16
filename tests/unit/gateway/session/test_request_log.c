/* A line for each request: what stands in it, what never does, and how many there may be. */
#include "gateway/session/request_log.h"

#include "tests/support/check.h"
#include "tests/support/child.h"
#include "tests/support/gateway_rig.h"

#include <stdio.h>
#include <string.h>

#define ID "0198d2c4-a0f0-7c3e-9b1f-5a1122334455"
#define PAY(id, rest)                                                                              \
    "{\"jsonrpc\":\"2.0\",\"id\":" id ",\"method\":\"payment.create\",\"params\":{\"id\":\"" ID    \
    "\",\"debit\":\"carol\",\"credit\":\"shop\",\"amount\":\"777123\"" rest "}}"

static struct request_log requests;
static char output[1 << 20];

struct talk {
    uint32_t lines_max;
    enum code code;    /* of the node's answers */
    enum code refusal; /* of the payment */
    uint32_t times;
    uint32_t per_second; /* messages after which the next second begins; 0: never */
    const char *message;
    const char *wanted; /* in the replies */
};

static _Atomic uint64_t seconds = 1;

static uint64_t seconds_ns(void *data)
{
    (void)data;
    return atomic_load(&seconds) * 1000000000;
}

/* In a child, whose standard error is looked at. */
static void talk_run(void *data)
{
    const struct talk *talk = data;
    struct rig *rig = rig_open();
    struct peer peer;
    request_log_init(&requests, 2, talk->lines_max);
    struct clock clock = *clock_system();
    clock.monotonic_ns = seconds_ns;
    rig->options.clock = &clock;
    rig->options.request_log = &requests;
    atomic_store(&rig->node.code, (int)talk->code);
    atomic_store(&rig->node.refusal, (int)talk->refusal);
    rig_start(rig);
    peer_open_websocket(&peer, rig->port, NULL);
    for (uint32_t i = 0; i < talk->times; i++) {
        if (talk->per_second > 0 && i % talk->per_second == 0) {
            atomic_fetch_add(&seconds, 1);
        }
        peer_message(&peer, talk->message);
        assert_true(peer_reply(&peer, 5000));
        if (talk->wanted != NULL) {
            assert_non_null(strstr((const char *)peer.text.data, talk->wanted));
        }
    }
    peer_close(&peer);
    const uint64_t unlogged = atomic_load(&rig->worker.tally.unlogged);
    (void)fprintf(stderr, "unlogged=%u\n", (unsigned)unlogged);
    rig_close(rig);
}

static uint32_t lines_of(struct talk talk)
{
    assert_int_equal(child_run(talk_run, &talk, output, sizeof output), CHILD_RETURNED);
    uint32_t count = 0;
    for (const char *at = output; (at = strstr(at, " request: ")) != NULL; at++) {
        count++;
    }
    return count;
}

static void has(const char *text)
{
    if (strstr(output, text) == NULL) {
        fail_msg("%s\nhas no %s", output, text);
    }
}

static void a_payment_is_found_by_its_account(void **state)
{
    (void)state;
    const struct talk talk = {.lines_max = 100,
                              .refusal = CODE_INSUFFICIENT_FUNDS,
                              .times = 1,
                              .message = PAY("\"a 1\"", ",\"reference\":\"order 7\","
                                                        "\"metadata\":{\"secret\":1}")};
    assert_int_equal(lines_of(talk), 1);
    has("info  request: method=payment.create code=insufficient_funds ms=");
    has(" trace=2-");
    has(" rpc=\"a 1\" from=127.0.0.1");
    has(" payment=" ID " debit=carol credit=shop seq=");
    assert_null(strstr(output, "777123"));
    assert_null(strstr(output, "order 7"));
    assert_null(strstr(output, "secret"));
}

static void a_client_is_told_the_trace_of_what_only_the_log_explains(void **state)
{
    (void)state;
    struct talk talk = {.lines_max = 100,
                        .code = CODE_UNKNOWN,
                        .times = 1,
                        .message = PAY("1", ""),
                        .wanted = "\"trace\":\"2-"};
    assert_int_equal(lines_of(talk), 1);
    has("warn  request: method=payment.create code=unknown ms=");
    talk.lines_max = 0; /* no line, no trace */
    talk.wanted = "\"retry_after_ms\":100}";
    assert_int_equal(lines_of(talk), 0);
    has("unlogged=1");
}

static void successes_use_half_of_the_lines(void **state)
{
    (void)state;
    struct talk talk = {.lines_max = 10, .times = 60, .per_second = 30, .message = PAY("1", "")};
    assert_int_equal(lines_of(talk), 2 * 5);
    talk.refusal = CODE_INSUFFICIENT_FUNDS;
    assert_int_equal(lines_of(talk), 2 * 10);
    has("unlogged=");
}

static void what_is_no_request_has_a_line_too(void **state)
{
    (void)state;
    struct talk talk = {.lines_max = 100, .times = 1, .message = "{\"jsonrpc\":\"2.0\",\"id\":7,"};
    assert_int_equal(lines_of(talk), 1);
    has("info  request: code=malformed_json trace=2-");
    talk.message = "{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"payment.get\",\"params\":"
                   "{\"id\":\"" ID "\"}}";
    assert_int_equal(lines_of(talk), 1);
    has("method=payment.get code=not_found ms=");
    has(" payment=" ID);
    talk.message = "{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"account.get\",\"params\":"
                   "{\"id\":\"carol\"}}";
    assert_int_equal(lines_of(talk), 1);
    has(" account=carol");
}

static void a_key_sent_as_an_id_is_left_out(void **state)
{
    (void)state;
    const struct talk talk = {
        .lines_max = 100,
        .times = 1,
        .message =
            "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"payment.create\",\"params\":{\"id\":\"" ID
            "\",\"amount\":\"1\",\"credit\":\"shop\","
            "\"debit\":\"plk1_BBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBB\"}}"};
    assert_int_equal(lines_of(talk), 1);
    has("debit=plk1_... ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_payment_is_found_by_its_account),
        cmocka_unit_test(a_client_is_told_the_trace_of_what_only_the_log_explains),
        cmocka_unit_test(successes_use_half_of_the_lines),
        cmocka_unit_test(what_is_no_request_has_a_line_too),
        cmocka_unit_test(a_key_sent_as_an_id_is_left_out),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
