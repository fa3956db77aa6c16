/* The load against a pretended node: what it sends, how it counts what comes back. */
#include "cli/bench/bench_load.h"

#include "tests/support/bench_rig.h"
#include "tests/support/check.h"
#include "tests/support/gateway_rig.h"

#include <stdio.h>
#include <string.h>

static void test_every_payment_is_posted_once(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    rig_start(rig);
    struct bench_rig *bench = bench_rig_open(rig->port);
    bench->options.threads = 3;
    bench->options.connections = 5;
    bench->options.payments = 2;
    bench_rig_run(bench);
    const struct bench_counts *run = &bench->result.run;
    assert_true(run->posted > 0);
    assert_int_equal(run->posted, 2 * run->requests);
    assert_int_equal(run->requests, atomic_load(&rig->node.submitted));
    assert_int_equal(bench_load_ids(&bench->load), run->posted);
    assert_int_equal(run->refused + run->unknown + run->not_sent_requests, 0);
    assert_int_equal(bench_load_seq(&bench->load), 2); /* what the pretended node says */
    assert_int_equal(bench->load.reason[0], '\0');
    /* What was meant to begin in the time has a latency. */
    assert_int_equal(bench->result.latency_us.count, run->requests);
    assert_int_equal(bench->result.without_latency_requests, 0);
    assert_int_equal(bench->result.late_us.count, 0);
    assert_true(bench->result.cpu_ns >= bench->result.busiest_cpu_ns);
    assert_true(bench->result.busiest_cpu_ns > 0);
    bench_rig_close(bench);
    rig_close(rig);
}

static void test_reads_are_mixed_in(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    atomic_store(&rig->node.finds, true);
    rig_start(rig);
    struct bench_rig *bench = bench_rig_open(rig->port);
    bench->options.mix_reads = 1;
    bench_rig_run(bench);
    const struct bench_counts *run = &bench->result.run;
    assert_true(run->reads > 0 && run->posted > 0);
    assert_int_equal(run->reads_failed, 0);
    assert_int_equal(run->reads, bench->result.read_latency_us.count);
    assert_int_equal(run->reads + run->requests, atomic_load(&rig->node.submitted));
    bench_rig_close(bench);
    rig_close(rig);
}

static void test_a_refusal_is_counted(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    atomic_store(&rig->node.code, CODE_NO_LEADER);
    rig_start(rig);
    struct bench_rig *bench = bench_rig_open(rig->port);
    bench_rig_run(bench);
    const struct bench_counts *run = &bench->result.run;
    assert_int_equal(run->posted + run->unknown, 0);
    assert_int_equal(run->refused, atomic_load(&rig->node.submitted));
    assert_true(run->refused >= 8 && run->refused <= 8 * 20); /* 8 in flight, and rests */
    assert_int_equal(bench->result.without_latency_requests, run->refused);
    bench_rig_close(bench);
    rig_close(rig);
}

static void test_over_tls(void **state)
{
    (void)state;
    char ca[512];
    char *dir = test_dir_make();
    struct rig *rig = rig_open();
    rig_use_tls(rig, dir);
    rig_start(rig);
    (void)snprintf(ca, sizeof(ca), "%s/ca.pem", dir);
    struct bench_rig *bench = bench_rig_open(rig->port);
    bench->client.tls = true;
    bench->client.ca_path = ca;
    bench_rig_run(bench);
    assert_true(bench->result.run.posted > 0);
    bench_rig_close(bench);
    rig_close(rig);
    test_dir_remove(dir);
}

static void test_a_wrong_ca_is_told(void **state)
{
    (void)state;
    char error[256] = "";
    struct bench_rig *bench = bench_rig_open(1);
    bench->client.tls = true;
    bench->client.ca_path = "/nowhere.pem";
    bench_rig_begin(bench);
    assert_int_not_equal(bench_load_open(&bench->load, error, sizeof(error)), STATUS_OK);
    assert_non_null(strstr(error, "/nowhere.pem"));
    bench_rig_close(bench);
}

static void test_nobody_there(void **state)
{
    (void)state;
    char error[256] = "";
    struct bench_rig *bench = bench_rig_open(1);
    bench->options.threads = 2;
    bench_rig_begin(bench);
    check_status(bench_load_open(&bench->load, error, sizeof(error)), STATUS_NETWORK);
    assert_string_equal(error, "connection refused");
    bench_rig_close(bench);
}

static void test_a_dead_node_is_left_for_the_next(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    rig_start(rig);
    struct bench_rig *bench = bench_rig_open(1);
    bench_rig_add(bench, rig->port);
    bench_rig_run(bench);
    assert_int_equal(atomic_load(&bench->load.connected), 2);
    assert_true(bench->result.run.posted > 0);
    assert_int_equal(bench->result.run.unknown, 0);
    assert_string_equal(bench->load.reason, "connection refused");
    bench_rig_close(bench);
    rig_close(rig);
}

static void test_a_load_that_never_starts_is_closed(void **state)
{
    (void)state;
    char error[256] = "";
    struct rig *rig = rig_open();
    rig_start(rig);
    struct bench_rig *bench = bench_rig_open(rig->port);
    bench->options.threads = 2;
    bench_rig_begin(bench);
    check_ok(bench_load_open(&bench->load, error, sizeof(error)));
    bench_rig_close(bench);
    assert_int_equal(atomic_load(&rig->node.submitted), 0);
    rig_close(rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_payment_is_posted_once),
        cmocka_unit_test(test_reads_are_mixed_in),
        cmocka_unit_test(test_a_refusal_is_counted),
        cmocka_unit_test(test_over_tls),
        cmocka_unit_test(test_a_wrong_ca_is_told),
        cmocka_unit_test(test_nobody_there),
        cmocka_unit_test(test_a_dead_node_is_left_for_the_next),
        cmocka_unit_test(test_a_load_that_never_starts_is_closed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
