/* What a node answers to a quarantined peer, and what it then thinks of that peer. */
#include "node/cluster/cluster.h"
#include "node/recovery/recovery.h"
#include "node/transfer/copy_question.h"

#include "tests/support/check.h"
#include "tests/support/node_rig.h"

static const struct link_status FOLLOWS = {.leader = 1};
static uint64_t acknowledged[3];

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker requires this name */
void __wrap_consensus_members(const struct consensus *consensus, struct consensus_members *members);
void __wrap_consensus_members(const struct consensus *consensus, struct consensus_members *members)
{
    (void)consensus;
    *members = (struct consensus_members){.count = ARRAY_COUNT(acknowledged)};
    for (uint32_t i = 0; i < members->count; i++) {
        members->list[i] =
            (struct consensus_member){.raft_id = i + 1, .acknowledged = acknowledged[i]};
    }
}
/* NOLINTEND(bugprone-reserved-identifier) */

static enum copy_verdict answer(struct node *node, uint64_t index, uint32_t flags)
{
    return rejoin_answer(node, 3, &(struct rejoin_ask){.index = index, .flags = flags}).verdict;
}

static void a_rejoin_needs_a_leader_that_can_do_without_the_node(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    node_rig_lead(rig);
    assert_int_equal(answer(node, 0, ASKER_IS_FAULTY), COPY_DENIED);
    gossip_on_status(node, 2, &FOLLOWS);
    assert_int_equal(answer(node, 0, ASKER_IS_FAULTY), COPY_LEADS);
    assert_int_equal(answer(node, 1000, ASKER_IS_FAULTY), COPY_DENIED);
    gossip_on_status(node, 3, &FOLLOWS);
    assert_int_equal(answer(node, 0, ASKER_IS_FAULTY), COPY_RUNS_TWICE);
}

static void a_log_is_kept_until_a_quorum_has_what_it_acknowledged(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    node_rig_lead(rig);
    gossip_on_status(node, 2, &FOLLOWS);
    acknowledged[0] = acknowledged[2] = 20;
    acknowledged[1] = 19;
    assert_int_equal(answer(node, 0, ASKER_IS_COPY), COPY_DENIED);
    acknowledged[1] = 20;
    assert_int_equal(answer(node, 0, ASKER_IS_COPY), COPY_LEADS);
}

static void only_a_faulty_node_is_no_longer_awaited(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    const struct peer_log *log = &node_peer(node, 3)->log;
    (void)answer(node, 0, ASKER_IS_COPY);
    assert_true(!log->stands_aside && rejoin_copy(node) == 3);
    (void)answer(node, 0, 0); /* an earlier release does not say which it is */
    assert_true(!log->stands_aside && rejoin_copy(node) == 0);
    (void)answer(node, 0, ASKER_IS_FAULTY);
    assert_true(log->stands_aside);
}

static void a_copy_tells_where_its_log_ends(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    uint8_t bytes[COPY_ASK_BYTES];
    copy_rejoin_put(bytes,
                    &(struct rejoin_ask){.index = 40, .flags = ASKER_IS_COPY, .copy_end = {3, 50}});
    const struct rejoin_ask ask = copy_rejoin_get(bytes);
    assert_int_equal(rejoin_answer(node, 3, &ask).verdict, COPY_DENIED);
    assert_false(node_peer(node, 3)->log.stands_aside);
    assert_int_equal(rejoin_copy_after(node, (struct consensus_end){3, 49}), 3);
    assert_int_equal(rejoin_copy_after(node, (struct consensus_end){3, 50}), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, node_rig_set_up, node_rig_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_rejoin_needs_a_leader_that_can_do_without_the_node),
        TEST(a_log_is_kept_until_a_quorum_has_what_it_acknowledged),
        TEST(only_a_faulty_node_is_no_longer_awaited),
        TEST(a_copy_tells_where_its_log_ends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
