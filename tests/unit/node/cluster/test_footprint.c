/* What the process takes is in the metrics, read beside the core's loop. */
#include "node/cluster/cluster.h"
#include "tests/support/check.h"
#include "tests/support/node_rig.h"

#include <stdio.h>
#include <sys/stat.h>

static uint64_t value(const struct node_rig *rig, enum metric metric)
{
    return metric_get(&rig->node.metrics, metric);
}

static void memory_and_open_files_are_told(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    enum { REQUESTS_BYTES = 4096 };
    footprint_open(node);
    assert_int_equal(uv_loop_init(&node->loop), 0);
    atomic_fetch_add(&node->admission.bytes, REQUESTS_BYTES);
    footprint_tick(node, rig->now_ns);
    assert_int_equal(value(rig, METRIC_OPEN_FDS), 0); /* the loop waits for nothing */
    assert_int_equal(uv_run(&node->loop, UV_RUN_DEFAULT), 0);
    assert_in_range(value(rig, METRIC_OPEN_FDS), 3, value(rig, METRIC_MAX_FDS));
    assert_int_equal(value(rig, METRIC_MEMORY_REQUESTS), REQUESTS_BYTES);
    assert_int_equal(value(rig, METRIC_MEMORY_CLIENTS), 0);
    assert_in_range(value(rig, METRIC_MEMORY_OTHER), 1, value(rig, METRIC_MEMORY_LIMIT));
    assert_true(value(rig, METRIC_MEMORY_FILE) > 0);
    footprint_tick(node, rig->now_ns + UINT64_C(4999000000));
    assert_false(uv_loop_alive(&node->loop));
    footprint_tick(node, rig->now_ns + UINT64_C(5000000000));
    assert_true(uv_loop_alive(&node->loop));
    assert_int_equal(uv_run(&node->loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&node->loop), 0);
    atomic_fetch_sub(&node->admission.bytes, REQUESTS_BYTES);
}

static uint64_t preserved_later(struct node_rig *rig)
{
    rig->now_ns += UINT64_C(5000000000);
    footprint_tick(&rig->node, rig->now_ns);
    assert_int_equal(uv_run(&rig->node.loop, UV_RUN_DEFAULT), 0);
    return value(rig, METRIC_PRESERVED_LEDGERS);
}

static void a_failed_listing_keeps_the_count_of_preserved_ledgers(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    char away[PATH_BYTES_MAX + 8];
    (void)snprintf(away, sizeof(away), "%s.away", datadir_path(node->dir));
    assert_int_equal(mkdirat(datadir_fd(node->dir), "ledger.kept-7", 0700), 0);
    assert_int_equal(mknodat(datadir_fd(node->dir), "ledger.kept-7.tar", S_IFREG | 0600, 0), 0);
    footprint_open(node);
    assert_int_equal(value(rig, METRIC_PRESERVED_LEDGERS), 1);
    assert_int_equal(uv_loop_init(&node->loop), 0);
    assert_int_equal(mkdirat(datadir_fd(node->dir), "ledger.kept-7.2", 0700), 0);
    assert_int_equal(rename(datadir_path(node->dir), away), 0);
    assert_int_equal(preserved_later(rig), 1);
    assert_int_equal(rename(away, datadir_path(node->dir)), 0);
    assert_int_equal(preserved_later(rig), 2);
    assert_int_equal(uv_loop_close(&node->loop), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_failed_listing_keeps_the_count_of_preserved_ledgers,
                                        node_rig_set_up, node_rig_tear_down),
        cmocka_unit_test_setup_teardown(memory_and_open_files_are_told, node_rig_set_up,
                                        node_rig_tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
