/* When a leader hands over, to whom, and when it refuses payments instead. */
#include "node/cluster/cluster.h"
#include "node/request/request.h"
#include "tests/support/check.h"
#include "tests/support/child.h"
#include "tests/support/node_rig.h"

#include <string.h>

#define SECOND UINT64_C(1000000000)

/* The linker's name for the replaced function. */
enum status __wrap_consensus_transfer(struct consensus *consensus, uint32_t peer);

static uint32_t transfers, heir;

enum status __wrap_consensus_transfer(struct consensus *consensus, uint32_t peer)
{
    (void)consensus;
    transfers++;
    heir = peer;
    return STATUS_OK; /* and nothing comes of it */
}

static int set_up(void **state)
{
    transfers = 0;
    return node_rig_set_up(state);
}

static void hear(struct node_rig *rig, uint32_t peer, enum node_room room, uint64_t index)
{
    const struct link_status told = {.client_address = TEXT("localhost:2"),
                                     .term = 1,
                                     .room = room,
                                     .index = index,
                                     .flags = PEER_ADOPTS_LEVEL};
    gossip_on_status(&rig->node, peer, &told);
}

static void look_after(struct node_rig *rig, uint64_t pause_ns, enum node_room room)
{
    rig->now_ns += pause_ns;
    hear(rig, 2, room, 7);
    hear(rig, 3, room, 9);
    handover_look(&rig->node, rig->now_ns);
}

static bool refuses(const struct node_rig *rig)
{
    return atomic_load(&rig->node.admission.disk_short);
}

static void a_leader_without_room_hands_over_to_one_that_has_it(void **state)
{
    struct node_rig *rig = *state;
    node_rig_lead(rig);
    look_after(rig, SECOND, ROOM_ENOUGH);
    assert_int_equal(transfers, 0);
    rig->config.disk_reserve_bytes = UINT64_MAX;
    look_after(rig, SECOND, ROOM_ENOUGH);
    assert_true(transfers == 1 && heir == 3 && !refuses(rig));
    look_after(rig, 2 * SECOND, ROOM_ENOUGH); /* it came to nothing: the disk must not fill up */
    assert_true(transfers == 1 && refuses(rig));
    look_after(rig, 8 * SECOND, ROOM_ENOUGH);
    assert_true(transfers == 2 && !refuses(rig));
    rig->node.role = ROLE_FOLLOWER;
    look_after(rig, 20 * SECOND, ROOM_ENOUGH);
    assert_true(transfers == 2 && !refuses(rig) && rig->node.storage.room == ROOM_SHORT);
    rig->config.disk_reserve_bytes = 0;
    look_after(rig, SECOND, ROOM_ENOUGH);
    assert_int_equal(rig->node.storage.room, ROOM_ENOUGH);
}

static void where_nobody_has_room_payments_are_refused(void **state)
{
    struct node_rig *rig = *state;
    node_rig_lead(rig);
    rig->config.disk_reserve_bytes = UINT64_MAX;
    look_after(rig, SECOND, ROOM_SHORT);
    assert_true(transfers == 0 && refuses(rig) && rig->node.storage.room == ROOM_REFUSES);
    static struct cluster_status status;
    rig->node.leader = 1;
    gossip_refresh(&rig->node);
    node_status(&rig->node, &status);
    assert_true(status.ready && !status.payments_accepted);
}

static void followers_without_room_make_the_leader_refuse(void **state)
{
    struct node_rig *rig = *state;
    struct link_status *second = &node_peer(&rig->node, 2)->status;
    struct link_status *third = &node_peer(&rig->node, 3)->status;
    node_rig_lead(rig);
    rig->config.disk_reserve_bytes = 1;
    look_after(rig, SECOND, ROOM_SHORT);
    second->flags = third->flags = PEER_ADOPTS_LEVEL | PEER_LOW_STORAGE; /* by their own reserves */
    handover_look(&rig->node, rig->now_ns);
    assert_true(refuses(rig));
    third->flags = PEER_ADOPTS_LEVEL;
    handover_look(&rig->node, rig->now_ns);
    assert_false(refuses(rig));
    node_peer(&rig->node, 3)->link_up = false;
    handover_look(&rig->node, rig->now_ns);
    assert_true(refuses(rig) && transfers == 0);
}

static void writes_slow_down_with_the_space_of_the_quorum(void **state)
{
    struct node_rig *rig = *state;
    struct admission *admission = &rig->node.admission;
    const uint64_t part = 100000;
    node_rig_lead(rig);
    look_after(rig, SECOND, ROOM_ENOUGH);
    for (uint32_t id = 2; id <= 3; id++) {
        uint64_t *counters = node_peer(&rig->node, id)->status.counters;
        counters[METRIC_DISK_FREE] = UINT32_MAX;
        counters[METRIC_LEDGER_MAP_BYTES] = id == 2 ? part : 48 * part;
    }
    handover_look(&rig->node, rig->now_ns);
    admission_storage_use(admission, 6 * part, 0);
    assert_int_equal(handover_write_delay_ms(&rig->node), 0);
    admission_storage_use(admission, 2 * part, 0);
    assert_int_equal(handover_write_delay_ms(&rig->node), 2 * STATUS_PERIOD_MS);
    assert_false(admission_storage_paced(admission));
    atomic_store(&admission->jobs, 1);
    handover_look(&rig->node, rig->now_ns);
    assert_true(admission_storage_paced(admission));
    handover_look(&rig->node, rig->now_ns);
    assert_false(admission_storage_paced(admission));
    atomic_store(&admission->jobs, 0);
}

static void a_stopping_leader_tries_until_its_successor_leads(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    assert_true(handover_before_stop(node, rig->now_ns)); /* a follower */
    node_rig_lead(rig);
    look_after(rig, SECOND, ROOM_ENOUGH);
    node_peer(node, 2)->status.leader = 1; /* node 3 is further, but has not heard this leader */
    assert_false(handover_before_stop(node, rig->now_ns));
    assert_true(transfers == 1 && heir == 2);
    assert_false(handover_before_stop(node, rig->now_ns));
    assert_true(transfers == 2 && heir == 0);
    node->role = ROLE_FOLLOWER;
    node->leader = 0;
    assert_false(handover_before_stop(node, rig->now_ns));
    node->leader = 2;
    assert_true(handover_before_stop(node, rig->now_ns));
    node->role = ROLE_LEADER;
    node_peer(node, 2)->status.flags = PEER_STOPPING;
    node_peer(node, 3)->link_up = false;
    assert_true(handover_before_stop(node, rig->now_ns));
}

static void an_heir_is_reachable_and_not_far_behind(void **state)
{
    struct node_rig *rig = *state;
    assert_int_equal(handover_heir(&rig->node, rig->now_ns), 0);
    hear(rig, 2, ROOM_ENOUGH, 0);
    hear(rig, 3, ROOM_SHORT, 5);
    assert_int_equal(handover_heir(&rig->node, rig->now_ns), 2);
    assert_int_equal(handover_heir(&rig->node, rig->now_ns + 5 * SECOND), 0);
}

static void a_leader_that_applies_nothing_hands_over(void **state)
{
    struct node_rig *rig = *state;
    node_rig_lead(rig);
    for (int i = 0; i < 100; i++) {
        look_after(rig, SECOND / 10, ROOM_ENOUGH); /* nothing to do */
    }
    assert_int_equal(transfers, 0);
    struct call *call = node_rig_execute(rig, "EUR");
    assert_int_equal(node_submit(&rig->node, call), STATUS_OK);
    look_after(rig, 60 * SECOND, ROOM_ENOUGH); /* stopped by a signal: not stuck */
    for (int i = 0; i < 24; i++) {
        look_after(rig, SECOND / 10, ROOM_ENOUGH);
    }
    assert_int_equal(transfers, 0);
    look_after(rig, SECOND / 10, ROOM_ENOUGH);
    assert_true(transfers == 1 && heir == 3);
    node_rig_step(rig);
    node_rig_apply(rig, 11);
    assert_true(node_rig_answered(rig, call));
    node_rig_call_free(call);
    look_after(rig, 20 * SECOND, ROOM_ENOUGH);
    assert_int_equal(transfers, 1);
}

/* Stopped and continued in turns: it moves on, but slowly. */
static void live_in_turns(struct node_rig *rig, uint64_t stopped_ns, uint64_t span_ns,
                          enum node_room room)
{
    for (uint64_t end_ns = rig->now_ns + span_ns; rig->now_ns < end_ns;) {
        rig->now_ns += stopped_ns;
        for (int i = 0; i < 10; i++) {
            handover_tick(&rig->node, rig->now_ns += SECOND / 100);
        }
        look_after(rig, 0, room);
    }
}

static void a_leader_without_time_hands_over_to_one_that_has_it(void **state)
{
    struct node_rig *rig = *state;
    node_rig_lead(rig);
    live_in_turns(rig, 0, 10 * SECOND, ROOM_ENOUGH);
    assert_int_equal(transfers, 0);
    live_in_turns(rig, SECOND / 2, 10 * SECOND, ROOM_SHORT); /* the others have none either */
    assert_true(transfers == 0 && !refuses(rig));
    assert_int_equal(handover_room(&rig->node), ROOM_SHORT);
    live_in_turns(rig, SECOND / 2, SECOND, ROOM_ENOUGH);
    assert_true(transfers == 1 && heir == 3 && !refuses(rig));
    live_in_turns(rig, SECOND / 2, 5 * SECOND, ROOM_ENOUGH);
    assert_int_equal(transfers, 1);
    live_in_turns(rig, 0, 20 * SECOND, ROOM_ENOUGH);
    assert_int_equal(transfers, 1);
    assert_int_equal(handover_room(&rig->node), ROOM_ENOUGH);
}

static void refuse_some(void *data)
{
    struct node_rig *rig = data;
    for (int i = 0; i < 50; i++) {
        overload_note(&rig->node, SHORTAGE_WRITES, 0, "127.0.0.1:1");
        rig->now_ns += SECOND / 10;
        overload_look(&rig->node, rig->now_ns);
    }
}

static void refusals_are_in_the_log_with_their_reason(void **state)
{
    struct node_rig *rig = *state;
    static char output[65536];
    assert_int_equal(child_run(refuse_some, rig, output, sizeof(output)), CHILD_RETURNED);
    const char *line = strstr(
        output,
        "requests rejected as overloaded (1 since the last report), because the leader, node 2");
    assert_non_null(line);
    assert_null(strstr(line + 20, "rejected as")); /* the next one in 10 s */
}

static void a_stopping_leader_is_not_blamed_on_a_client(void **state)
{
    struct node_rig *rig = *state;
    for (int is_stopping = 1; is_stopping >= 0; is_stopping--) {
        const struct link_status told = {.client_address = TEXT("localhost:2"),
                                         .term = 1,
                                         .flags = is_stopping ? PEER_STOPPING : 0};
        gossip_on_status(&rig->node, 2, &told);
        overload_note(&rig->node, SHORTAGE_WRITES, 0, "127.0.0.1:1");
        overload_look(&rig->node, rig->now_ns);
        assert_int_equal(metric_get(&rig->node.metrics, METRIC_SHORTAGE),
                         is_stopping ? SHORTAGE_NONE : SHORTAGE_WRITES);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, node_rig_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_leader_without_room_hands_over_to_one_that_has_it),
        TEST(a_stopping_leader_is_not_blamed_on_a_client),
        TEST(where_nobody_has_room_payments_are_refused),
        TEST(followers_without_room_make_the_leader_refuse),
        TEST(writes_slow_down_with_the_space_of_the_quorum),
        TEST(a_stopping_leader_tries_until_its_successor_leads),
        TEST(an_heir_is_reachable_and_not_far_behind),
        TEST(a_leader_that_applies_nothing_hands_over),
        TEST(a_leader_without_time_hands_over_to_one_that_has_it),
        TEST(refusals_are_in_the_log_with_their_reason),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
