#include "cli/bench/bench_nodes.h"

#include "tests/support/bench_rig.h"
#include "tests/support/check.h"
#include "tests/support/gateway_rig.h"

static void test_a_node_is_read(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    rig_start(rig);
    metric_set(&rig->metrics, METRIC_LEADER, 1);
    metric_add(&rig->metrics, METRIC_ENTRIES_APPLIED, 11);
    metric_add(&rig->metrics, METRIC_PAYMENTS_POSTED, 12);
    metric_add(&rig->metrics, METRIC_FLUSHES, 13);
    metric_add(&rig->metrics, METRIC_LOG_APPENDS, 14);
    metric_add(&rig->metrics, METRIC_LOG_BYTES, 15);
    struct bench_rig *bench = bench_rig_open(1); /* nobody listens */
    bench_rig_add(bench, rig->port);
    struct bench_reading readings[CLIENT_NODES_MAX];
    bench_nodes_read(&bench->client, readings);
    assert_false(readings[0].known);
    assert_true(readings[1].known && readings[1].at_ns > 0);
    const double *figures = readings[1].figures;
    assert_true(figures[BENCH_LEADER] == 1 && figures[BENCH_ENTRIES] == 11);
    assert_true(figures[BENCH_PAYMENTS] == 12 && figures[BENCH_COMMITS] == 13);
    assert_true(figures[BENCH_LOG_APPENDS] == 14 && figures[BENCH_LOG_BYTES] == 15);
    assert_true(figures[BENCH_MEMORY_BYTES] > 0 && figures[BENCH_CPU_S] > 0);
    bench_rig_close(bench);
    rig_close(rig);
}

static void test_differences_are_taken(void **state)
{
    (void)state;
    struct bench_reading before = {.known = true, .at_ns = 1000000000};
    struct bench_reading after = {.known = true, .at_ns = 3500000000};
    for (uint32_t i = 0; i < BENCH_FIGURES; i++) {
        before.figures[i] = 5;
        after.figures[i] = 7 + i;
    }
    const struct bench_node node = bench_node_compare(&before, &after);
    assert_true(node.known && node.elapsed_s == 2.5);
    assert_true(node.figures[BENCH_MEMORY_BYTES] == 7 + BENCH_MEMORY_BYTES);
    assert_true(node.figures[BENCH_LOG_BYTES] == 2 + BENCH_LOG_BYTES);
    after.figures[BENCH_ENTRIES] = 4; /* it restarted */
    assert_false(bench_node_compare(&before, &after).known);
    before.known = false;
    assert_false(bench_node_compare(&before, &before).known);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_node_is_read),
        cmocka_unit_test(test_differences_are_taken),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
