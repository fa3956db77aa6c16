/* Node 2 runs as a new incarnation, node 3 is absent, and this node's log ends at OWN. */
#include "node/cluster/cluster.h"
#include "node/recovery/recovery.h"

#include "consensus/raft/internal.h"
#include "tests/support/check.h"
#include "tests/support/node_rig.h"

#include <string.h>

#define NEW_ID (UINT64_C(7) << 32 | 2)

enum { TERM = 3, OWN = 50 };

static struct consensus_voters forced;
static struct position ledger;
static struct snapshot_meta resumed;
static struct consensus_members listed;

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker requires these names */
void __wrap_consensus_members(const struct consensus *consensus, struct consensus_members *members);
void __wrap_consensus_members(const struct consensus *consensus, struct consensus_members *members)
{
    (void)consensus;
    *members = listed;
}

bool __wrap_consensus_force_voters(struct consensus *consensus,
                                   const struct consensus_voters *voters, uint32_t peer,
                                   uint64_t seen_term);
bool __wrap_consensus_force_voters(struct consensus *consensus,
                                   const struct consensus_voters *voters, uint32_t peer,
                                   uint64_t seen_term)
{
    (void)consensus;
    assert_true(peer == 2 || peer == 3);
    assert_true(listed.list[0].role == MEMBER_VOTER
                    ? seen_term == TERM
                    : seen_term > TERM && seen_term < TERM + RAFT_FORCED_GAP);
    forced = *voters;
    return true;
}

void __wrap_resume_run(struct node *node, uint64_t peer_term, struct text members);
void __wrap_resume_run(struct node *node, uint64_t peer_term, struct text members)
{
    (void)node;
    assert_true(peer_term == 0 && members.size <= sizeof(resumed.bytes));
    memcpy(resumed.bytes, members.data, members.size);
    resumed.size = members.size;
}

struct position __wrap_ledger_thread_position(struct ledger_thread *thread);
struct position __wrap_ledger_thread_position(struct ledger_thread *thread)
{
    (void)thread;
    return ledger;
}

uint64_t __wrap_consensus_last_index(const struct consensus *consensus);
uint64_t __wrap_consensus_last_index(const struct consensus *consensus)
{
    return consensus->guard.stored.index;
}
/* NOLINTEND(bugprone-reserved-identifier) */

static void wait_beside(struct node_rig *rig, uint64_t log_index, uint64_t ledger_index)
{
    struct node *node = &rig->node;
    node->leader = 0;
    node->votes = true;
    node->consensus->guard.stored = (struct consensus_end){TERM, OWN};
    node_peer(node, 2)->log =
        (struct peer_log){.raft_id = NEW_ID, .end = {TERM, log_index}, .stands_aside = true};
    forced.count = 0;
    for (uint32_t ms = 0; ms <= 2 * RESUME_AFTER_MS; ms += STATUS_PERIOD_MS) {
        rig->now_ns += STATUS_PERIOD_MS * UINT64_C(1000000);
        gossip_on_status(node, 2, &(struct link_status){.term = TERM, .index = ledger_index});
        waiver_tick(node, rig->now_ns);
        promote_tick(node, rig->now_ns);
    }
}

static void only_the_operator_gives_a_vote_without_a_leader(void **state)
{
    struct node_rig *rig = *state;
    wait_beside(rig, OWN, OWN);
    assert_true(promote_awaited(&rig->node) == 3 && forced.count == 0);
    waiver_grant(&rig->node, 3);
    wait_beside(rig, OWN, OWN);
    assert_true(forced.count == 3 && forced.raft_ids[1] == NEW_ID && forced.raft_ids[2] == 3);
}

static void a_longer_log_or_ledger_is_never_overruled(void **state)
{
    struct node_rig *rig = *state;
    rig->node.leader = 0;
    waiver_grant(&rig->node, 3);
    wait_beside(rig, OWN + 1, 0);
    assert_int_equal(forced.count, 0);
    wait_beside(rig, 1, OWN + 1);
    assert_int_equal(forced.count, 0);
    wait_beside(rig, 1, 1);
    assert_int_equal(forced.count, 3);
}

static void the_permission_lapses_when_the_node_returns(void **state)
{
    struct node_rig *rig = *state;
    rig->node.leader = 0;
    waiver_grant(&rig->node, 3);
    gossip_on_status(&rig->node, 3, &(struct link_status){0});
    waiver_tick(&rig->node, rig->now_ns);
    wait_beside(rig, OWN, OWN);
    assert_true(promote_awaited(&rig->node) == 3 && forced.count == 0);
}

static void a_permission_for_the_replaced_node_does_not_hide_the_absent_one(void **state)
{
    struct node_rig *rig = *state;
    wait_beside(rig, OWN, OWN);
    waiver_grant(&rig->node, 2);
    wait_beside(rig, OWN, OWN);
    assert_int_equal(waiver_node(&rig->node), 2);
    assert_true(promote_awaited(&rig->node) == 3 && forced.count == 0);
}

static void a_log_that_is_replaced_leaves_its_newest_members(void **state)
{
    struct node_rig *rig = *state;
    struct raft *raft = rig->node.consensus->raft;
    raft_configuration_init(&raft->configuration);
    assert_int_equal(raft_configuration_add(&raft->configuration, 1, "1", RAFT_VOTER), 0);
    assert_int_equal(raft_configuration_add(&raft->configuration, 3, "3", RAFT_VOTER), 0);
    raft->configuration_uncommitted_index = OWN;
    ledger = (struct position){.index = OWN + 5};
    rig->node.leader = 0;
    waiver_grant(&rig->node, 3);
    wait_beside(rig, 0, 0);
    assert_true(resumed.size > META_HEADER_BYTES && forced.count == 0);
    resumed.index = OWN;
    assert_int_equal(snapshot_meta_count(&resumed), 2);
    raft_configuration_close(&raft->configuration);
    raft_configuration_init(&raft->configuration);
    ledger = (struct position){0};
}

/* In the remaining tests node 3 runs too, and there are two voters. */
static void wait_with(struct node_rig *rig, struct peer_log third, uint32_t periods)
{
    struct node *node = &rig->node;
    node->leader = 0;
    node->votes = listed.list[0].role == MEMBER_VOTER;
    node->consensus->guard.stored = (struct consensus_end){TERM - 1, OWN};
    node_peer(node, 2)->log =
        (struct peer_log){.raft_id = NEW_ID, .stands_aside = true, .vouches = true};
    third.raft_id = 3;
    third.vouches = true;
    node_peer(node, 3)->log = third;
    forced.count = 0;
    for (uint32_t ms = 0; ms <= periods * RESUME_AFTER_MS; ms += STATUS_PERIOD_MS) {
        rig->now_ns += STATUS_PERIOD_MS * UINT64_C(1000000);
        gossip_on_status(node, 2, &(struct link_status){.term = TERM});
        gossip_on_status(node, 3, &(struct link_status){.term = TERM});
        promote_tick(node, rig->now_ns);
    }
}

static void an_intact_voter_passes_over_only_uncommitted_entries(void **state)
{
    struct node_rig *rig = *state;
    const struct {
        struct consensus_voters voters;
        struct consensus_end committed;
        uint64_t run; /* 0: an earlier release */
        uint32_t forced;
    } cases[] = {
        {{{1, 2}, 2}, {TERM - 1, OWN}, 1, 3},     {{{1}, 1}, {TERM - 1, OWN}, 1, 3},
        {{{1, 2}, 2}, {TERM - 1, OWN + 1}, 1, 0}, {{{1, 2}, 2}, {TERM, OWN}, 1, 0},
        {{{1, 2, 3}, 3}, {TERM - 1, OWN}, 1, 0},  {{{1, 2, 4}, 3}, {TERM - 1, OWN}, 1, 0},
        {{{2}, 1}, {TERM - 1, OWN}, 1, 0},        {{{0}, 0}, {TERM - 1, OWN}, 1, 0},
        {{{1, 2}, 2}, {TERM - 1, OWN}, 0, 0},
    };
    listed.list[2].role = MEMBER_STANDBY;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct peer_log third = {.end = {TERM, OWN + 1},
                                       .term = consensus_forced_term(TERM),
                                       .committed = cases[i].committed,
                                       .voters = cases[i].voters};
        node_peer(&rig->node, 3)->history.report.run = cases[i].run;
        wait_with(rig, third, 2);
        assert_int_equal(forced.count, cases[i].forced);
    }
}

static void the_other_voters_first_leave_their_term(void **state)
{
    struct node_rig *rig = *state;
    listed.list[2].role = MEMBER_STANDBY;
    struct peer_log third = {.end = {TERM - 1, OWN}, .term = TERM};
    wait_with(rig, third, 2);
    assert_int_equal(forced.count, 0);
    third.term = promote_wanted_term(&rig->node);
    assert_true(third.term > TERM + RAFT_FORCED_TERMS);
    wait_with(rig, third, 0);
    assert_true(consensus_voters_have(&forced, 3) && !consensus_voters_have(&forced, NEW_ID));
    assert_int_equal(promote_wanted_term(&rig->node), 0);
}

static void forces_only_on_command(struct node_rig *rig, uint32_t voters)
{
    const struct peer_log third = {.end = {TERM - 1, OWN - 1}};
    wait_with(rig, third, 1);
    assert_true(promote_awaited(&rig->node) == 0 && forced.count == 0);
    wait_with(rig, third, 1);
    assert_true(promote_awaited(&rig->node) != 0 && forced.count == 0);
    waiver_grant(&rig->node, 2);
    wait_with(rig, third, 1);
    assert_true(forced.count == voters && consensus_voters_have(&forced, 1));
}

static void a_non_voter_needs_the_command(void **state)
{
    listed.list[0].role = MEMBER_STANDBY;
    forces_only_on_command(*state, 3);
}

static void a_new_disk_needs_the_command(void **state)
{
    listed.list[0].role = MEMBER_STANDBY;
    listed.list[1].raft_id = UINT64_C(7) << 32 | 1;
    forces_only_on_command(*state, 2);
}

static void a_node_that_would_get_no_vote_names_no_command(void **state)
{
    struct node_rig *rig = *state;
    listed.list[0].role = MEMBER_STANDBY;
    listed.list[listed.count++].raft_id = 4;
    wait_with(rig, (struct peer_log){.end = {TERM - 1, OWN - 1}}, 2);
    assert_int_equal(promote_awaited(&rig->node), 0);
}

static void an_absent_node_counts_only_if_it_may_be_a_member(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    struct peer_state *asker = node_peer(node, 3);
    assert_false(promote_vouches(node, asker));
    wait_with(rig, (struct peer_log){.end = {TERM, OWN}}, 1);
    struct peer_state *absent = node_meet(node, 4);
    assert_true(promote_vouches(node, asker));
    absent->log.end = (struct consensus_end){TERM, OWN + 1};
    assert_false(promote_vouches(node, asker));
    absent->log.end.index = OWN;
    listed.list[listed.count++].raft_id = 4;
    listed.settled = true;
    assert_false(promote_vouches(node, asker));
    asker->log.members_index = listed.index + 1;
    assert_true(promote_vouches(node, asker));
    listed.settled = false;
    assert_true(promote_vouches(node, asker));
    node->consensus->guard.stored = (struct consensus_end){TERM, OWN + 1};
    assert_false(promote_vouches(node, asker));
}

static void the_copy_of_a_removed_node_is_forgotten(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    node_meet(node, 4)->log.ask.flags = ASKER_IS_COPY;
    assert_int_equal(rejoin_copy(node), 0);
    listed.list[listed.count++].raft_id = 4;
    assert_int_equal(rejoin_copy(node), 4);
}

static int set_up(void **state)
{
    listed = (struct consensus_members){.list = {{.raft_id = 1}, {.raft_id = 2}, {.raft_id = 3}},
                                        .count = 3};
    return node_rig_set_up(state);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, node_rig_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_the_operator_gives_a_vote_without_a_leader),
        TEST(a_longer_log_or_ledger_is_never_overruled),
        TEST(the_permission_lapses_when_the_node_returns),
        TEST(a_permission_for_the_replaced_node_does_not_hide_the_absent_one),
        TEST(a_log_that_is_replaced_leaves_its_newest_members),
        TEST(an_intact_voter_passes_over_only_uncommitted_entries),
        TEST(the_other_voters_first_leave_their_term),
        TEST(a_non_voter_needs_the_command),
        TEST(a_new_disk_needs_the_command),
        TEST(a_node_that_would_get_no_vote_names_no_command),
        TEST(an_absent_node_counts_only_if_it_may_be_a_member),
        TEST(the_copy_of_a_removed_node_is_forgotten),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
