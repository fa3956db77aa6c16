/*
 * Fails each allocation of a leader in turn, from the submission of a write to the read of its
 * result. The node may reject the request or stop with a message, but must not respond wrongly.
 */
#include "base/system/log.h"
#include "gateway/methods/method.h"
#include "gateway/render/render.h"
#include "node/request/request.h"
#include "tests/support/check.h"
#include "tests/support/child.h"
#include "tests/support/failing_memory.h"
#include "tests/support/node_rig.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define REQUEST(method, params)                                                                    \
    "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"" method "\",\"params\":{" params "}}"
#define OPEN(id)                                                                                   \
    REQUEST("account.open", "\"id\":\"" id "\",\"currency\":\"EUR\",\"overdraft\":\"unlimited\"")
#define PAY                                                                                        \
    REQUEST("payment.create", "\"id\":\"0190e2a0-0000-7000-8000-000000000001\",\"debit\":\"a\","   \
                              "\"credit\":\"b\",\"amount\":\"57\",\"reference\":\"r\"")

enum { SURVIVED = 10, NOTHING_FAILED, WRONG, OUTPUT_BYTES = 16384 };

static uint64_t applied_index;

static void respond(struct node_rig *rig, const char *request, struct buffer *response)
{
    struct message_reader *reader = NULL;
    struct message message;
    struct failure failure;
    struct call *call = node_rig_read(rig);
    check_ok(message_reader_open(&reader, MESSAGE_BYTES_MAX));
    assert_int_equal(message_read(reader, text_of(request), &message, &failure), CODE_OK);
    assert_int_equal(method_prepare(message.first, call, &failure), PREPARED_CALL);
    call->read_mode = READ_STALE;
    memory_may_fail = true;
    if (node_submit(&rig->node, call) == STATUS_OK) {
        node_rig_step(rig);
        if (queue_count(&rig->node.events) > 0) {
            node_rig_apply(rig, ++applied_index);
        }
        assert_true(node_rig_answered(rig, call));
    } else {
        call->code = CODE_OVERLOADED;
    }
    memory_may_fail = false;
    buffer_clear(response);
    (void)render_told(call, response);
    write_u8(response, 0);
    node_rig_call_free(call);
    message_reader_close(reader);
}

/* Retries once, as a client would. */
static void expect(struct node_rig *rig, const char *request, const char *wanted)
{
    struct buffer response;
    buffer_init(&response, OUTPUT_BYTES);
    respond(rig, request, &response);
    if (strstr((const char *)response.data, "\"retryable\":true") != NULL) {
        respond(rig, request, &response);
    }
    if (strstr((const char *)response.data, wanted) == NULL) {
        (void)fputs((const char *)response.data, stderr);
        _exit(WRONG);
    }
    buffer_deinit(&response);
}

static void pay_once(void *data)
{
    void *rig = NULL;
    (void)node_rig_set_up(&rig);
    node_rig_lead(rig);
    atomic_store(&memory_countdown, *(const long *)data);
    expect(rig, REQUEST("currency.create", "\"code\":\"EUR\",\"scale\":2"), "\"result\"");
    expect(rig, OPEN("a"), "\"result\"");
    expect(rig, OPEN("b"), "\"result\"");
    expect(rig, PAY, "\"status\":\"posted\"");
    expect(rig, PAY, "\"replayed\":true");
    expect(rig, REQUEST("account.get", "\"id\":\"b\""), "\"posted\":\"57\"");
    _exit(atomic_load(&memory_countdown) > 0 ? NOTHING_FAILED : SURVIVED);
}

static void a_payment_is_posted_once_or_the_node_stops(void **state)
{
    (void)state;
    static char output[OUTPUT_BYTES];
    long failing = 1;
    for (int end; (end = child_run(pay_once, &failing, output, sizeof output)) != NOTHING_FAILED;
         failing++) {
        if (end != SURVIVED && (end != EXIT_DISK || strstr(output, "memory") == NULL)) {
            fail_msg("allocation %ld: exit status %d: %s", failing, end, output);
        }
    }
    print_message("%ld allocations\n", failing - 1);
    assert_true(failing > 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_payment_is_posted_once_or_the_node_stops),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
