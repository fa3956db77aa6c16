/* Who may raise the ledger's level, and what the others are told. */
#include "gateway/methods/upgrade.h"

#include "base/check.h"
#include "ledger/model/command.h"
#include "tests/support/check.h"

#include <string.h>

static struct cluster_status cluster;
static struct call call;
static struct failure failure;

static void status(void *data, struct cluster_status *out)
{
    (void)data;
    *out = cluster;
}

static int set_up(void **state)
{
    (void)state;
    cluster = (struct cluster_status){.level = 1, .nodes_count = 3};
    for (uint32_t i = 0; i < 3; i++) {
        cluster.nodes[i] = (struct cluster_node){
            .id = i + 1, .votes = true, .reachable = true, .version = "0.2.0", .level_known = 3};
    }
    buffer_init(&call.request, REQUEST_BYTES_MAX);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    buffer_deinit(&call.request);
    return 0;
}

/* Asks as a client does; gives the level that the leader would be asked for. */
static enum code prepare(uint64_t to, uint64_t *asked)
{
    const struct gateway_backend backend = {.status = status};
    struct command command = {.kind = COMMAND_LEVEL_RAISE, .level_raise = {.to = to}};
    buffer_clear(&call.request);
    failure = (struct failure){.code = CODE_OK};
    request_write_head(&call.request, REQUEST_SINGLE, 1);
    command_write(&call.request, &command);
    const enum code code = upgrade_prepare(&backend, &call, &failure);
    struct reader reader = reader_of(call.request.data, call.request.size);
    enum request_mode mode;
    uint32_t count = 0;
    check_ok(request_read_head(&reader, &mode, &count));
    check_ok(command_read(&reader, &command, NULL));
    *asked = command.level_raise.to;
    return code;
}

static void the_newest_level_that_all_know(void **state)
{
    (void)state;
    uint64_t asked = 0;
    assert_int_equal(prepare(0, &asked), CODE_OK);
    assert_true(asked == 3);
    assert_int_equal(prepare(2, &asked), CODE_OK);
    assert_true(asked == 2);
}

static void who_can_not_is_named(void **state)
{
    (void)state;
    uint64_t asked = 0;
    cluster.nodes[0].level_known = 2;
    cluster.nodes[2].reachable = false;
    assert_int_equal(prepare(0, &asked), CODE_NOT_NOW);
    assert_int_equal(failure.code, CODE_NOT_NOW);
    assert_string_equal(failure.message,
                        "node 1 runs 0.2.0, which supports level 2; node 3 is unreachable");
    cluster.nodes[2].reachable = true;
    assert_int_equal(prepare(2, &asked), CODE_OK);
    assert_int_equal(prepare(4, &asked), CODE_NOT_NOW);
}

static void a_ledger_that_is_there_needs_nobody(void **state)
{
    (void)state;
    uint64_t asked = 0;
    cluster.level = 3;
    cluster.nodes[2].reachable = false;
    assert_int_equal(prepare(0, &asked), CODE_OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static void a_node_that_is_being_replaced_counts(void **state)
{
    (void)state;
    uint64_t asked = 0;
    cluster.members = 3;
    cluster.nodes[2].votes = false;
    cluster.nodes[2].reachable = false;
    assert_int_equal(prepare(0, &asked), CODE_NOT_NOW);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_newest_level_that_all_know),
        TEST(who_can_not_is_named),
        TEST(a_ledger_that_is_there_needs_nobody),
        TEST(a_node_that_is_being_replaced_counts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
