/*
 * Epochs on a real raft instance: a node that leads alone, its ledger thread stepped by hand.
 */
#include "consensus/raft/internal.h"
#include "node/cluster/cluster.h"
#include "node/recovery/recovery.h"
#include "node/request/request.h"
#include "tests/support/check.h"
#include "tests/support/node_rig.h"
#include "tests/support/trio.h"

struct stage {
    struct node_rig *rig;
    struct trio *trio;
};

static int set_up(void **state)
{
    struct stage *stage = calloc(1, sizeof(*stage));
    assert_non_null(stage);
    void *rig = NULL;
    assert_int_equal(node_rig_set_up(&rig), 0);
    stage->rig = rig;
    stage->trio = trio_open(1);
    trio_start(stage->trio, 1);
    struct consensus *consensus = trio_node(stage->trio, 1)->consensus;
    consensus->callbacks.on_role = core_on_role;
    consensus->callbacks.on_apply = core_on_apply;
    consensus->data = &stage->rig->node;
    stage->rig->node.consensus = consensus;
    *state = stage;
    return 0;
}

static int tear_down(void **state)
{
    struct stage *stage = *state;
    trio_close(stage->trio);
    stage->rig->node.consensus = NULL;
    void *rig = stage->rig;
    assert_int_equal(node_rig_tear_down(&rig), 0);
    free(stage);
    return 0;
}

static bool epoch_runs(struct trio *trio, void *data)
{
    struct node_rig *rig = data;
    (void)trio;
    rig->now_ns += UINT64_C(1000000);
    core_tick(&rig->node, rig->now_ns);
    node_rig_step(rig);
    core_events(&rig->node);
    return rig->node.epoch_runs && ledger_thread_leading(rig->node.ledger_thread);
}

static bool tried_twice(struct trio *trio, void *data)
{
    const struct node_rig *rig = data;
    return epoch_runs(trio, data) || metric_get(&rig->node.metrics, METRIC_ENTRIES_PROPOSED) > 2;
}

static void await_epoch(struct stage *stage)
{
    trio_run_until(stage->trio, epoch_runs, stage->rig, 20000, "an epoch begins");
}

static void event_send(struct node_rig *rig, enum ledger_event_kind kind)
{
    struct ledger_event *event = calloc(1, sizeof(*event));
    assert_non_null(event);
    event->queued.kind = kind;
    list_init(&event->queued.node);
    queue_push_always(&rig->node.events, &event->queued.node, 0);
    core_events(&rig->node);
}

struct wanted_answer {
    struct node_rig *rig;
    struct call *call;
};

static bool is_answered(struct trio *trio, void *data)
{
    struct wanted_answer *wanted = data;
    (void)epoch_runs(trio, wanted->rig);
    ledger_thread_stored(wanted->rig->node.ledger_thread,
                         consensus_last_stored(wanted->rig->node.consensus));
    return node_rig_answered(wanted->rig, wanted->call);
}

/* A request goes all the way. */
static void check_pays(struct stage *stage, const char *code)
{
    struct wanted_answer wanted = {stage->rig, node_rig_execute(stage->rig, code)};
    check_ok(node_submit(&stage->rig->node, wanted.call));
    node_inbox(&stage->rig->node);
    trio_run_until(stage->trio, is_answered, &wanted, 20000, "the request is answered");
    assert_int_equal(wanted.call->code, CODE_OK);
    node_rig_call_free(wanted.call);
}

static void an_epoch_begins_with_the_barrier_of_the_term(void **state)
{
    struct stage *stage = *state;
    await_epoch(stage);
    assert_int_equal(stage->rig->node.epoch, 1);
    assert_int_equal(stage->rig->node.term, consensus_term(stage->rig->node.consensus));
    check_pays(stage, "EUR");
}

/* Its first entry would give the ledger a time for ever. */
static void no_epoch_begins_without_a_clock(void **state)
{
    struct stage *stage = *state;
    struct node *node = &stage->rig->node;
    const struct log_clock known = *clocks_log(node);
    *clocks_log(node) = (struct log_clock){0};
    trio_run_until(stage->trio, tried_twice, stage->rig, 20000, "two barriers are applied");
    assert_false(node->epoch_runs);
    *clocks_log(node) = known;
    await_epoch(stage);
    check_pays(stage, "EUR");
}

static bool epoch_runs_among_clocks(struct trio *trio, void *data)
{
    struct node_rig *rig = data;
    const struct link_status told = {.wall_ns = clock_wall_ns(&rig->clock),
                                     .client_address = TEXT("localhost:2")};
    gossip_on_status(&rig->node, 2, &told);
    gossip_on_status(&rig->node, 3, &told);
    return epoch_runs(trio, data);
}

/* This node was told a clock that is a year ahead, and nobody has looked since. */
static void the_first_time_of_an_epoch_is_that_of_a_majority(void **state)
{
    struct stage *stage = *state;
    clocks_log(&stage->rig->node)->offset_ns += INT64_C(31536000000000000);
    trio_run_until(stage->trio, epoch_runs_among_clocks, stage->rig, 20000, "an epoch begins");
    check_pays(stage, "EUR");
    assert_true(ledger_thread_position(stage->rig->node.ledger_thread).time_ns <=
                clock_wall_ns(&stage->rig->clock));
}

/* Nobody takes the leadership over: the next epoch comes, and requests are answered in it. */
static void a_leader_whose_outcome_differs_goes_on_where_nobody_else_can(void **state)
{
    struct stage *stage = *state;
    struct node *node = &stage->rig->node;
    await_epoch(stage);
    event_send(stage->rig, LEDGER_EVENT_DIFFERENT);
    assert_false(node->epoch_runs);
    assert_int_equal(node->role, ROLE_LEADER);
    await_epoch(stage);
    assert_int_equal(node->epoch, 2);
    check_pays(stage, "EUR");
}

static void an_outcome_that_differed_before_the_epoch_costs_one_barrier(void **state)
{
    struct stage *stage = *state;
    struct node *node = &stage->rig->node;
    await_epoch(stage);
    event_send(stage->rig, LEDGER_EVENT_DIFFERENT);
    const uint64_t proposed = metric_get(&node->metrics, METRIC_ENTRIES_PROPOSED);
    while (metric_get(&node->metrics, METRIC_ENTRIES_PROPOSED) == proposed) {
        stage->rig->now_ns += UINT64_C(1000000);
        core_tick(node, stage->rig->now_ns);
    }
    event_send(stage->rig, LEDGER_EVENT_DIFFERENT); /* the barrier under way counts no more */
    await_epoch(stage);
    assert_true(metric_get(&node->metrics, METRIC_ENTRIES_PROPOSED) >= proposed + 2);
    assert_int_equal(node->epoch, 2);
}

static void a_follower_takes_no_notice_of_an_outcome(void **state)
{
    struct stage *stage = *state;
    struct node *node = &stage->rig->node;
    assert_int_equal(node->role, ROLE_FOLLOWER);
    event_send(stage->rig, LEDGER_EVENT_DIFFERENT);
    core_tick(node, stage->rig->now_ns + UINT64_C(1000000000));
    assert_int_equal(metric_get(&node->metrics, METRIC_ENTRIES_PROPOSED), 0);
}

/* raft takes no more for now: what was verified is not proposed, and an epoch follows. */
static void a_refused_proposal_ends_the_epoch(void **state)
{
    struct stage *stage = *state;
    struct node *node = &stage->rig->node;
    await_epoch(stage);
    struct list taken;
    list_init(&taken);
    list_move_all(&taken, &node->consensus->proposals_free);
    struct call *call = node_rig_execute(stage->rig, "EUR");
    check_ok(node_submit(node, call));
    node_rig_step(stage->rig);
    core_events(node);
    assert_false(node->epoch_runs);
    list_move_all(&node->consensus->proposals_free, &taken);
    node_rig_step(stage->rig);
    assert_true(node_rig_answered(stage->rig, call));
    assert_true(call->code != CODE_OK && call->code != CODE_UNKNOWN); /* surely not executed */
    node_rig_call_free(call);
    await_epoch(stage);
    check_pays(stage, "USD");
}

static void digest_report(struct stage *stage, uint32_t peer, const struct position *position)
{
    struct node *node = &stage->rig->node;
    agreed_on_status(node, peer,
                     &(struct link_status){.seq = position->seq, .digest = position->digest});
    agreed_tick(node, stage->rig->now_ns);
    (void)epoch_runs(stage->trio, stage->rig);
}

static void writes_stop_when_the_log_is_full_of_unagreed_results(void **state)
{
    struct stage *stage = *state;
    struct node *node = &stage->rig->node;
    await_epoch(stage);
    check_pays(stage, "EUR");
    const struct position own = ledger_thread_position(node->ledger_thread);
    const struct position other = {.seq = own.seq};
    node->voters = 3; /* the Raft instance has only this one */
    node->peers[0].is_guest = node->peers[1].is_guest = false;
    core_on_snapshot(node, own.index);
    digest_report(stage, 2, &other);
    assert_true(admission_has_room(&node->admission, 1));
    stage->rig->config.copy_hold_bytes = consensus_log_bytes(node->consensus);
    digest_report(stage, 2, &other);
    assert_false(admission_has_room(&node->admission, 1));
    assert_int_equal(metric_get(&node->metrics, METRIC_SNAPSHOTS_TAKEN), 0);
    digest_report(stage, 3, &own);
    assert_int_equal(metric_get(&node->metrics, METRIC_SNAPSHOTS_TAKEN), 1);
    check_pays(stage, "USD");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_epoch_begins_with_the_barrier_of_the_term),
        TEST(no_epoch_begins_without_a_clock),
        TEST(the_first_time_of_an_epoch_is_that_of_a_majority),
        TEST(a_leader_whose_outcome_differs_goes_on_where_nobody_else_can),
        TEST(an_outcome_that_differed_before_the_epoch_costs_one_barrier),
        TEST(a_follower_takes_no_notice_of_an_outcome),
        TEST(a_refused_proposal_ends_the_epoch),
        TEST(writes_stop_when_the_log_is_full_of_unagreed_results),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
