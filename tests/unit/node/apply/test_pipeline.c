/* The depth of the pipeline, by itself and in a node. */
#include "node/apply/pipeline.h"

#include "node/apply/ledger_internal.h"
#include "node/request/request.h"
#include "tests/support/check.h"
#include "tests/support/node_rig.h"

#define MS UINT64_C(1000000)

static struct pipeline measured(uint64_t trip_ns)
{
    struct pipeline pipeline = {.window = 2, .depth_max = 64, .pace_ns = MS};
    pipeline_measure(&pipeline, 0, trip_ns, false);
    return pipeline;
}

/* Starts as many as possible, each as early as possible. Returns their number. */
static uint32_t fill(struct pipeline pipeline, uint64_t *took_ns)
{
    *took_ns = 0;
    for (uint64_t wait_ns; (wait_ns = pipeline_wait_ns(&pipeline, *took_ns)) != PIPELINE_FULL;) {
        *took_ns += wait_ns;
        pipeline_start(&pipeline, *took_ns);
    }
    return pipeline.in_flight;
}

static void the_depth_follows_the_round_trip(void **state)
{
    (void)state;
    uint64_t took_ns = 0;
    assert_int_equal(fill(measured(2 * MS - 1), &took_ns), 2);
    assert_int_equal(took_ns, 0);
    assert_int_equal(fill(measured(30 * MS), &took_ns), 45);
    assert_int_equal(took_ns, 43 * MS);
    assert_int_equal(fill(measured(256 * MS), &took_ns), 64);
    assert_int_equal(took_ns, 62 * (6 * MS)); /* spread over the whole trip */
}

static void only_a_lasting_delay_of_small_entries_deepens_it(void **state)
{
    (void)state;
    uint64_t took_ns = 0;
    struct pipeline pipeline = measured(MS);
    const uint64_t period_ns = PIPELINE_PERIOD_MS * MS;
    for (uint64_t i = 1; i <= 6; i++) {
        pipeline_measure(&pipeline, i * period_ns, i * period_ns + 30 * MS, i <= 4);
        assert_int_equal(fill(pipeline, &took_ns), i < 6 ? 2 : 45);
    }
    pipeline_measure(&pipeline, 7 * period_ns, 7 * period_ns + MS, true);
    assert_int_equal(fill(pipeline, &took_ns), 2);
}

static void submit(struct node_rig *rig, struct call *call)
{
    check_ok(node_submit(&rig->node, call));
    node_inbox(&rig->node);
    node_rig_step(rig);
}

static void calls_free(struct node_rig *rig, struct call **calls, uint32_t count)
{
    ledger_thread_stop(rig->node.ledger_thread);
    forward_link_down(&rig->node, 2);
    for (uint32_t i = 0; i < count; i++) {
        assert_true(node_rig_answered(rig, calls[i]));
        node_rig_call_free(calls[i]);
    }
}

static void entries_in_flight_are_paced_and_bounded_in_bytes(void **state)
{
    struct node_rig *rig = *state;
    const struct ledger_thread *thread = rig->node.ledger_thread;
    struct call *calls[ENTRIES_IN_FLIGHT_MAX];
    node_rig_lead(rig);
    submit(rig, calls[0] = node_rig_execute(rig, "EUR"));
    rig->now_ns += 40 * MS;
    node_rig_apply(rig, 1);
    uint32_t count = 1;
    while (thread->in_flight_bytes < ENTRIES_IN_FLIGHT_BYTES_MAX) {
        assert_true(count < ENTRIES_IN_FLIGHT_MAX - 1);
        struct call *call = calls[count++] = node_rig_legs(rig, 1);
        buffer_clear(&call->request);
        request_write_head(&call->request, REQUEST_INDEPENDENT, 200);
        struct command command = {.kind = COMMAND_PAYMENT, .payment = {.legs_count = LEGS_MAX}};
        for (uint32_t i = 0; i < LEGS_MAX; i++) {
            command.payment.legs[i] = (struct leg){
                .debit = {.text = TEXT("debtor")}, .credit = {.text = TEXT("payee")}, .amount = 1};
        }
        for (uint32_t i = 0; i < 200; i++) {
            put_u32(command.payment.id.bytes, 1000 * count + i);
            command_write(&call->request, &command);
        }
        submit(rig, call);
        assert_int_equal(thread->gathering, count - 1 > ENTRIES_WINDOW);
        rig->now_ns += thread->gathering ? 60 * MS / ENTRIES_IN_FLIGHT_MAX : 0; /* 1.5 trips */
        node_rig_step(rig);
        assert_int_equal(thread->pipeline.in_flight, count - 1);
    }
    submit(rig, calls[count++] = node_rig_execute(rig, "USD"));
    rig->now_ns += 10 * MS;
    node_rig_step(rig);
    assert_int_equal(thread->pipeline.in_flight, count - 2);
    calls_free(rig, calls, count);
}

static void a_follower_has_several_barriers_in_flight(void **state)
{
    struct node_rig *rig = *state;
    struct call *reads[3];
    struct link_item item;
    submit(rig, reads[0] = node_rig_read(rig));
    assert_true(node_rig_sent(rig, 2, &item));
    rig->now_ns += 20 * MS;
    forward_on_answer(&rig->node, 2, &(struct link_item){.ticket = item.ticket});
    submit(rig, reads[1] = node_rig_read(rig));
    assert_true(node_rig_sent(rig, 2, &item));
    submit(rig, reads[2] = node_rig_read(rig));
    assert_false(node_rig_sent(rig, 2, &item));
    assert_int_equal(node_barrier_wait_ns(&rig->node), PIPELINE_PACE_US * 1000);
    rig->now_ns += PIPELINE_PACE_US * UINT64_C(1000);
    node_barrier_issue(&rig->node);
    assert_true(node_rig_sent(rig, 2, &item));
    forward_on_answer(&rig->node, 2, &(struct link_item){.ticket = item.ticket});
    node_rig_step(rig);
    assert_true(node_rig_answered(rig, reads[2]));
    assert_false(node_rig_answered(rig, reads[1]));
    calls_free(rig, reads, 3);
}

static void requests_wait_a_moment_for_the_next_leader(void **state)
{
    struct node_rig *rig = *state;
    struct call *calls[2];
    struct link_item item;
    submit_leader_lost(&rig->node);
    rig->node.leader = 0;
    submit(rig, calls[0] = node_rig_execute(rig, "EUR"));
    rig->now_ns += FAILOVER_WAIT_MS * MS - 1;
    rig->node.leader = 2;
    node_inbox(&rig->node);
    assert_true(node_rig_sent(rig, 2, &item) && item.kind == LINK_REQUEST);
    rig->node.leader = 0;
    submit(rig, calls[1] = node_rig_read(rig));
    assert_false(node_rig_answered(rig, calls[1]));
    submit_leader_lost(&rig->node); /* does not prolong the wait */
    rig->now_ns += 1;
    node_inbox(&rig->node);
    assert_true(node_rig_answered(rig, calls[1]));
    assert_int_equal(calls[1]->code, CODE_NO_LEADER);
    calls_free(rig, calls, 2);
}

static void a_stale_list_ends_the_postponement_of_a_commit(void **state)
{
    struct node_rig *rig = *state;
    struct call *calls[2];
    node_rig_lead(rig);
    rig->now_ns += 5000 * MS;
    submit(rig, calls[0] = node_rig_execute(rig, "EUR"));
    node_rig_apply(rig, 1);
    assert_int_equal(ledger_written(rig->node.ledger).seq, 0);
    calls[1] = node_rig_read(rig);
    calls[1]->kind = CALL_SCAN;
    calls[1]->read_mode = READ_STALE;
    submit(rig, calls[1]);
    assert_int_equal(ledger_written(rig->node.ledger).seq, 1);
    calls_free(rig, calls, 2);
}

/* A follower that slept first would blame the commit for the payments that came meanwhile. */
static void the_thread_does_not_sleep_after_a_commit_that_delayed_an_entry(void **state)
{
    struct node_rig *rig = *state;
    struct ledger_thread *thread = rig->node.ledger_thread;
    struct call *call = node_rig_execute(rig, "EUR");
    node_rig_lead(rig);
    submit(rig, call);
    node_rig_apply(rig, 1);
    rig->now_ns += COMMIT_PERIOD_MS_MAX * MS;
    atomic_store(&thread->apply_bytes, 1); /* a barrier's entry arrives during the commit */
    assert_int_equal(ledger_thread_step(thread), LEDGER_STEP_MORE);
    assert_int_equal(ledger_written(rig->node.ledger).seq, 1);
    atomic_store(&thread->apply_bytes, 0);
    assert_int_equal(ledger_thread_step(thread), LEDGER_STEP_IDLE);
    assert_false(thread->pace.delayed_payments);
    calls_free(rig, &call, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, node_rig_set_up, node_rig_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_depth_follows_the_round_trip),
        cmocka_unit_test(only_a_lasting_delay_of_small_entries_deepens_it),
        TEST(entries_in_flight_are_paced_and_bounded_in_bytes),
        TEST(a_follower_has_several_barriers_in_flight),
        TEST(a_stale_list_ends_the_postponement_of_a_commit),
        TEST(the_thread_does_not_sleep_after_a_commit_that_delayed_an_entry),
        TEST(requests_wait_a_moment_for_the_next_leader),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
