/*
 * One connection of the load against a server that answers by a script. The lane is driven by hand:
 * what is sent, and when it was meant to be, is the test's choice.
 */
#include "cli/bench/bench_lane.h"

#include "tests/support/bench_rig.h"
#include "tests/support/check.h"
#include "tests/support/gateway_rig.h"
#include "tests/support/scripted_node.h"

#include <string.h>

#define SECOND_NS UINT64_C(1000000000)

static struct bench_rig *bench;
static struct script script;
static struct listener listener;
static struct lane lane; /* not on a stack: histograms */

/* Turns the loop until the condition holds. */
#define RUN_UNTIL(condition)                                                                       \
    do {                                                                                           \
        const uint64_t begin_ms_ = test_now_ms();                                                  \
        while (!(condition)) {                                                                     \
            (void)uv_run(&lane.loop, UV_RUN_NOWAIT);                                               \
            if (test_now_ms() - begin_ms_ > 10000) {                                               \
                fail_msg("never: %s (%s)", #condition, bench->load.reason);                        \
            }                                                                                      \
        }                                                                                          \
    } while (0)

/* A lane whose measured time began eight seconds ago, connected. It makes no request of its own,
 * and ends with the last answer. */
static void begin(const char *steps, uint32_t payments, bool reads)
{
    char error[256];
    memset(&script, 0, sizeof(script));
    script.steps = steps;
    listener_open(&listener, script_serve, &script);
    bench = bench_rig_open(listener.port);
    bench->options.connections = 1;
    bench->options.payments = payments;
    bench->options.mix_payments = reads ? 0 : 1;
    bench->options.mix_reads = reads ? 1 : 0;
    bench_rig_begin(bench);
    assert_int_equal(pthread_mutex_init(&bench->load.reason_lock, NULL), 0);
    check_ok(lane_open(&lane, &bench->load, 0, error, sizeof(error)));
    line_connect(&lane.lines[0]);
    RUN_UNTIL(lane.lines[0].open);
    lane.window_end_ns = lane_now_ns();
    lane.start_ns = lane.window_end_ns - 10 * SECOND_NS;
    lane.window_begin_ns = lane.window_end_ns - 8 * SECOND_NS;
    lane.started = true;
    lane.ended = true;
}

/* A request that was meant to start so many milliseconds ago. */
static void send_ago(uint64_t ms)
{
    const uint64_t now_ns = lane_now_ns();
    line_send(&lane.lines[0], now_ns - ms * 1000000, now_ns);
}

/* Until everything is settled; what the lane counted in all. */
static struct bench_counts finish(void)
{
    struct bench_counts counts = {.posted = 0};
    RUN_UNTIL(lane.closing && lane.lines[0].connection == NULL);
    assert_int_equal(lane.busy, 0);
    for (uint32_t i = 0; i < bench_seconds(&bench->options); i++) {
        bench_counts_add(&counts, &lane.seconds[i].counts);
    }
    return counts;
}

static void end(void)
{
    lane_free(&lane);
    assert_int_equal(pthread_mutex_destroy(&bench->load.reason_lock), 0);
    bench_rig_close(bench);
    listener_close(&listener);
}

static void test_every_answer_is_counted_as_what_it_is(void **state)
{
    (void)state;
    static const struct {
        const char *steps; /* as many requests are sent at once */
        uint32_t payments;
        bool reads;
        struct bench_counts counts;
        const char *reason;
    } rows[] = {
        {"ppp", 1, false, {.posted = 3, .requests = 3}, ""},
        {"pp", 3, false, {.posted = 6, .requests = 2}, ""},
        {"m", 3, false, {.posted = 2, .refused = 1, .requests = 1}, ""},
        {"r", 1, false, {.posted = 1, .requests = 1}, ""},
        {"f", 1, false, {.refused = 1, .requests = 1}, ""},
        {"op", 1, false, {.posted = 1, .refused = 1, .overloaded = 1, .requests = 2}, ""},
        {"u", 2, false, {.unknown = 2, .requests = 1}, ""},
        {"nc", 2, false, {.unknown = 4}, "closed"},
        {"i", 1, false, {.unknown = 1}, "cannot parse a response: {"},
        {"g", 1, false, {.unknown = 1}, "cannot parse a response"},
        {"s", 1, false, {.unknown = 1}, "a response matches no request"},
        {"nt", 1, false, {.posted = 1, .unknown = 1, .requests = 1}, "matches no request"},
        {"aea", 1, true, {.reads = 2, .reads_failed = 1}, ""},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        begin(rows[i].steps, rows[i].payments, rows[i].reads);
        for (size_t j = 0; j < strlen(rows[i].steps); j++) {
            send_ago(0);
        }
        const struct bench_counts counts = finish();
        if (memcmp(&counts, &rows[i].counts, sizeof(counts)) != 0 ||
            strstr(bench->load.reason, rows[i].reason) == NULL) {
            fail_msg("%s: posted %d refused %d overloaded %d unknown %d requests %d reads %d/%d %s",
                     rows[i].steps, (int)counts.posted, (int)counts.refused, (int)counts.overloaded,
                     (int)counts.unknown, (int)counts.requests, (int)counts.reads,
                     (int)counts.reads_failed, bench->load.reason);
        }
        assert_int_equal(lane.read_latency_us.count, counts.reads);
        end();
    }
}

/* A user who had to wait for a free connection waited: latency runs from the intended start. */
static void test_latency_runs_from_the_intended_start(void **state)
{
    (void)state;
    begin("pppp", 1, false);
    send_ago(5000);
    send_ago(1000);
    send_ago(7000);
    send_ago(9000); /* before the measured time */
    assert_int_equal(finish().posted, 4);
    assert_int_equal(lane.latency_us.count, 3);
    assert_int_equal(lane.meant_requests, 3);
    assert_in_range(histogram_percentile(&lane.latency_us, 0), 1000000, 4999999);
    assert_in_range(lane.latency_us.value_max, 7000000, 8999999);
    end();
}

/* The closed loop leaves a node in peace that refuses for now; the open loop's arrivals go on. */
static void test_only_the_closed_loop_rests(void **state)
{
    (void)state;
    for (uint64_t rate_per_s = 0; rate_per_s < 2; rate_per_s++) {
        begin("on", 1, false);
        bench->options.rate_per_s = rate_per_s;
        lane.window_end_ns = rate_per_s == 0 ? lane.window_end_ns : lane.start_ns;
        send_ago(0);
        send_ago(0);
        RUN_UNTIL(lane.busy == 1);
        assert_int_equal(list_empty(&lane.ready), rate_per_s == 0);
        RUN_UNTIL(!list_empty(&lane.ready));
        end();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_answer_is_counted_as_what_it_is),
        cmocka_unit_test(test_latency_runs_from_the_intended_start),
        cmocka_unit_test(test_only_the_closed_loop_rests),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
