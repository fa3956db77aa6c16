#include "cli/rpc/ask.h"

#include "tests/support/check.h"
#include "tests/support/gateway_rig.h"

#include <stdio.h>
#include <string.h>

enum { COUNT = 2 * ENVELOPES_MAX + 3 };

struct asked {
    uint32_t answers[COUNT];
    uint64_t refused_from; /* of the first one that ends it */
};

static void write_one(void *data, uint64_t number, struct buffer *params)
{
    (void)data;
    write_format(params, "{\"id\":\"a%llu\"}", (unsigned long long)number);
}

static bool answer_one(void *data, uint64_t number, const struct reply *reply)
{
    struct asked *asked = data;
    assert_true(number < COUNT);
    assert_non_null(reply->result);
    asked->answers[number] += 1;
    return number < asked->refused_from;
}

static enum call_end run(uint16_t port, uint32_t timeout_ms, struct asked *asked)
{
    struct client_options client = {.nodes_count = 1, .timeout_ms = timeout_ms};
    struct caller *caller = NULL;
    char error[256];
    (void)snprintf(client.nodes[0].host, sizeof(client.nodes[0].host), "127.0.0.1");
    client.nodes[0].port = port;
    check_ok(caller_open(&caller, &client, error, sizeof(error)));
    const struct ask ask = {.caller = caller,
                            .method = "account.get",
                            .count = COUNT,
                            .write = write_one,
                            .answer = answer_one,
                            .data = asked};
    const enum call_end end = ask_run(&ask);
    caller_close(caller);
    return end;
}

static void test_each_is_answered_once(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    struct asked asked = {.refused_from = COUNT};
    atomic_store(&rig->node.finds, true);
    rig_start(rig);
    assert_int_equal(run(rig->port, CLIENT_TIMEOUT_MS, &asked), CALL_DONE);
    for (int i = 0; i < COUNT; i++) {
        assert_int_equal(asked.answers[i], 1);
    }
    rig_close(rig);
}

static void test_no_more_arrays_than_wanted(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    struct asked asked = {.refused_from = ENVELOPES_MAX};
    atomic_store(&rig->node.finds, true);
    rig_start(rig);
    assert_int_equal(run(rig->port, CLIENT_TIMEOUT_MS, &asked), CALL_DONE);
    assert_int_equal(asked.answers[2 * ENVELOPES_MAX - 1], 1);
    assert_int_equal(asked.answers[2 * ENVELOPES_MAX], 0);
    rig_close(rig);
}

/* A node that has no leader for a moment. */
static void *recover(void *data)
{
    struct fake_node *node = data;
    while (atomic_load(&node->submitted) <= ENVELOPES_MAX) {
        test_sleep_ms(1);
    }
    atomic_store(&node->code, CODE_OK);
    return NULL;
}

static void test_what_is_refused_for_now_is_asked_again(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    struct asked asked = {.refused_from = COUNT};
    pthread_t thread;
    atomic_store(&rig->node.finds, true);
    atomic_store(&rig->node.code, CODE_NO_LEADER);
    rig_start(rig);
    assert_int_equal(pthread_create(&thread, NULL, recover, &rig->node), 0);
    assert_int_equal(run(rig->port, CLIENT_TIMEOUT_MS, &asked), CALL_DONE);
    assert_int_equal(pthread_join(thread, NULL), 0);
    assert_int_equal(asked.answers[0], 1);
    assert_int_equal(asked.answers[COUNT - 1], 1);
    rig_close(rig);
}

static void test_nobody_there(void **state)
{
    (void)state;
    struct asked asked = {.refused_from = COUNT};
    assert_int_equal(run(1, 300, &asked), CALL_UNREACHABLE);
    assert_int_equal(asked.answers[0], 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_is_answered_once),
        cmocka_unit_test(test_no_more_arrays_than_wanted),
        cmocka_unit_test(test_what_is_refused_for_now_is_asked_again),
        cmocka_unit_test(test_nobody_there),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
