/* A node and the cluster's members: wishes, entries that wait for a vote, and its own removal. */
#include "consensus/raft/internal.h"
#include "node/cluster/cluster.h"
#include "node/recovery/recovery.h"
#include "tests/support/check.h"
#include "tests/support/node_rig.h"

#include <string.h>

static void pass(struct node_rig *rig, uint64_t ms)
{
    rig->now_ns += ms * 1000000;
    membership_tick(&rig->node, rig->now_ns);
}

static void a_wish_goes_to_the_leader(void **state)
{
    struct node_rig *rig = *state;
    const struct members_wish wish = {.want = MEMBERS_ADD, .count = 2, .nodes = {4, 5}};
    membership_want(&rig->node, &wish);
    pass(rig, TICK_MS);
    struct link_item item;
    assert_true(node_rig_sent(rig, 2, &item));
    assert_int_equal(item.kind, LINK_MEMBERS);
    assert_memory_equal(&item.members, &wish, sizeof(wish));
    pass(rig, TICK_MS);
    assert_false(node_rig_sent(rig, 2, &item));
}

static bool members_pending(struct node_rig *rig)
{
    struct cluster_status status;
    node_status(&rig->node, &status);
    return status.members_pending;
}

/* What is verified while a node gets its vote is proposed afterwards, in its order. */
static void entries_wait_for_a_moment(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    node_rig_lead(rig);
    core_hold(node, rig->now_ns + (uint64_t)MEMBERS_HOLD_MS * 1000000);
    struct ledger_event *event = calloc(1, sizeof(*event));
    assert_non_null(event);
    event->queued.kind = LEDGER_EVENT_ENTRY;
    event->epoch = node->epoch; /* the rig has no Raft leader, so proposing it ends the epoch */
    queue_push_always(&node->events, &event->queued.node, 0);
    core_events(node);
    assert_true(node->epoch_runs);
    pass(rig, MEMBERS_HOLD_MS / 2);
    assert_true(node->epoch_runs);
    pass(rig, MEMBERS_HOLD_MS / 2);
    assert_false(node->epoch_runs);
}

static void the_status_tells_of_uncommitted_members(void **state)
{
    struct node_rig *rig = *state;
    rig->node.consensus->raft->configuration_uncommitted_index = 7;
    gossip_refresh(&rig->node);
    assert_true(members_pending(rig));
    rig->node.consensus->raft->configuration_uncommitted_index = 0;
    gossip_refresh(&rig->node);
    assert_false(members_pending(rig));
}

/* As a peer says it, whose members are newer than this node's. */
static void hear(struct node_rig *rig, uint32_t peer, bool is_member)
{
    const struct link_status status = {.term = 1};
    const struct link_log log = {.raft_id = peer,
                                 .run = peer,
                                 .heard_run = rig->node.run,
                                 .members_index = 50,
                                 .is_member = is_member};
    gossip_on_status(&rig->node, peer, &status);
    told_on_log(&rig->node, peer, &log);
}

static void a_node_that_was_removed_ends(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    struct raft *raft = node->consensus->raft;
    struct raft_server self = {.id = 1, .role = RAFT_VOTER};
    raft->id = 1;
    hear(rig, 2, false);
    hear(rig, 3, false);
    pass(rig, STATUS_PERIOD_MS);
    assert_false(membership_is_removed(node)); /* it never was one: it waits to be taken in */
    raft->configuration_committed = (struct raft_configuration){.servers = &self, .n = 1};
    hear(rig, 2, false);
    hear(rig, 3, true);
    pass(rig, STATUS_PERIOD_MS);
    assert_false(membership_is_removed(node));
    hear(rig, 2, false);
    hear(rig, 3, false);
    pass(rig, STATUS_PERIOD_MS);
    assert_true(membership_is_removed(node));
    raft->configuration_committed = (struct raft_configuration){0};
}

static void a_list_of_members_that_was_lost_ends_no_node(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    struct raft *raft = node->consensus->raft;
    struct raft_server self = {.id = 1, .role = RAFT_VOTER};
    raft->id = 1;
    raft->configuration_committed = (struct raft_configuration){.servers = &self, .n = 1};
    node->consensus->guard.stored = (struct consensus_end){.term = 8, .index = 20};
    for (uint64_t term = 7; term <= 8; term++) {
        for (uint32_t peer = 2; peer <= 3; peer++) {
            hear(rig, peer, false);
            node_peer(node, peer)->log.committed = (struct consensus_end){term, 59};
        }
        pass(rig, STATUS_PERIOD_MS);
        assert_int_equal(membership_is_removed(node), term == 8);
    }
    raft->configuration_committed = (struct raft_configuration){0};
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, node_rig_set_up, node_rig_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_wish_goes_to_the_leader),
        TEST(entries_wait_for_a_moment),
        TEST(the_status_tells_of_uncommitted_members),
        TEST(a_node_that_was_removed_ends),
        TEST(a_list_of_members_that_was_lost_ends_no_node),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
