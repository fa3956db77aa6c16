/* Which change of the members comes next (node/policy/members.h). */
#include "node/policy/members.h"
#include "tests/support/check.h"

#include <string.h>

#define LIFE(number)  ((uint64_t)(number) | UINT64_C(77) << 32)
#define LATER(number) ((uint64_t)(number) | UINT64_C(99) << 32)

enum { LAST = 5000 };

/* Three nodes that vote, all up; node 1 leads. */
struct world {
    struct consensus_members members;
    struct members_view view;
};

static void member(struct world *world, uint64_t raft_id, enum member_role role)
{
    world->members.list[world->members.count++] =
        (struct consensus_member){.raft_id = raft_id, .role = role, .acknowledged = LAST};
}

static struct world world_of(uint32_t voters)
{
    struct world world = {.members = {.settled = true}, .view = {.own_id = 1, .last_index = LAST}};
    for (uint32_t i = 1; i <= voters; i++) {
        member(&world, i, MEMBER_VOTER);
    }
    for (uint32_t i = 1; i <= 5; i++) {
        world.view.nodes[world.view.nodes_count++] =
            (struct members_node){.id = i, .raft_id = i, .reachable = true, .alone = true};
    }
    return world;
}

static void becomes(struct world *world, uint64_t raft_id)
{
    world->view.nodes[consensus_number(raft_id) - 1].raft_id = raft_id;
}

static void expect(const struct world *world, enum member_change change, uint64_t raft_id)
{
    const struct members_step step = members_next(&world->members, &world->view);
    assert_true(step.is_due);
    assert_int_equal(step.change, change);
    assert_int_equal(step.raft_id, raft_id);
}

static void expect_nothing(const struct world *world)
{
    assert_false(members_next(&world->members, &world->view).is_due);
}

/* Does what is due, as raft would. */
static void go(struct world *world)
{
    const struct members_step step = members_next(&world->members, &world->view);
    assert_true(step.is_due);
    struct consensus_members *members = &world->members;
    if (step.change == MEMBER_ADD) {
        member(world, step.raft_id, MEMBER_SPARE);
        return;
    }
    for (uint32_t i = 0; i < members->count; i++) {
        struct consensus_member *found = &members->list[i];
        if (found->raft_id != step.raft_id) {
            continue;
        }
        if (step.change == MEMBER_REMOVE) {
            members->count--;
            memmove(found, found + 1, (members->count - i) * sizeof(*found));
            return;
        }
        found->role = step.change == MEMBER_VOTE ? MEMBER_VOTER : MEMBER_STANDBY;
    }
}

static void who_is_as_he_was_changes_nothing(void **state)
{
    (void)state;
    const struct world world = world_of(3);
    expect_nothing(&world);
}

static void a_new_life_takes_the_place_of_the_old_one(void **state)
{
    (void)state;
    struct world world = world_of(3);
    becomes(&world, LIFE(3));
    expect(&world, MEMBER_ADD, LIFE(3));
    go(&world);
    expect(&world, MEMBER_FOLLOW, LIFE(3));
    go(&world);
    world.members.list[3].acknowledged = LAST - MEMBERS_ENTRIES_BEHIND_MAX - 1;
    expect_nothing(&world); /* it has not got the log yet */
    world.members.list[3].acknowledged = LAST - MEMBERS_ENTRIES_BEHIND_MAX;
    expect(&world, MEMBER_REMOVE, 3);
    go(&world);
    expect(&world, MEMBER_VOTE, LIFE(3));
    go(&world);
    expect_nothing(&world);
    assert_int_equal(world.members.count, 3);
}

static void an_old_life_that_still_speaks_is_not_replaced(void **state)
{
    (void)state;
    struct world world = world_of(3);
    becomes(&world, LIFE(3));
    world.view.nodes[2].alone = false;
    expect_nothing(&world);
}

/* The leader has restarted, or was away: it remembers the old incarnation only. */
static void a_new_member_that_copies_in_silence_stays(void **state)
{
    (void)state;
    struct world world = world_of(3);
    member(&world, LIFE(3), MEMBER_STANDBY);
    world.view.nodes[2].reachable = false;
    expect_nothing(&world);
}

static void one_change_waits_for_the_other(void **state)
{
    (void)state;
    struct world world = world_of(3);
    becomes(&world, LIFE(3));
    world.members.settled = false;
    expect_nothing(&world);
}

/* With two votes both are needed: nobody is removed while the other one is away. */
static void no_vote_goes_that_the_others_need(void **state)
{
    (void)state;
    struct world world = world_of(3);
    becomes(&world, LIFE(3));
    go(&world);
    go(&world);
    world.view.nodes[1].reachable = false;
    expect_nothing(&world);
    world.view.nodes[1].reachable = true;
    world.members.list[1].acknowledged = 0;
    expect_nothing(&world);
}

/* The new disk dies before it votes. */
static void a_life_that_never_voted_is_followed_by_the_next(void **state)
{
    (void)state;
    struct world world = world_of(3);
    becomes(&world, LIFE(3));
    go(&world);
    go(&world);
    go(&world); /* the old one is gone, the new one a standby: now it dies */
    becomes(&world, LATER(3));
    expect(&world, MEMBER_ADD, LATER(3));
    go(&world);
    expect(&world, MEMBER_REMOVE, LIFE(3));
    go(&world);
    go(&world);
    expect(&world, MEMBER_VOTE, LATER(3));
    go(&world);
    expect_nothing(&world);
}

static void nodes_that_are_added_wait_for_each_other(void **state)
{
    (void)state;
    struct world world = world_of(3);
    expect_nothing(&world); /* 4 and 5 run, and nobody has named them */
    world.view.nodes[3].wanted = true;
    go(&world);
    go(&world);
    expect_nothing(&world);
    world.view.nodes[4].wanted = true;
    go(&world);
    go(&world);
    expect(&world, MEMBER_VOTE, 5);
    go(&world);
    expect(&world, MEMBER_VOTE, 4);
    go(&world);
    expect_nothing(&world);
}

static void an_addition_that_was_given_up_takes_no_new_lifes_vote(void **state)
{
    (void)state;
    struct world world = world_of(3);
    member(&world, 4, MEMBER_STANDBY);
    becomes(&world, LIFE(3));
    go(&world);
    go(&world);
    expect(&world, MEMBER_REMOVE, 3);
    go(&world);
    expect(&world, MEMBER_VOTE, LIFE(3));
    go(&world);
    expect_nothing(&world);
}

/* With them there are as many members as there may be. */
static void lives_that_died_while_they_copied_make_room(void **state)
{
    (void)state;
    struct world world = world_of(5);
    for (uint32_t number = 4; number <= 5; number++) {
        member(&world, LIFE(number), MEMBER_STANDBY);
        becomes(&world, LATER(number));
    }
    assert_int_equal(world.members.count, NODES_MAX);
    while (members_next(&world.members, &world.view).is_due) {
        go(&world);
    }
    assert_int_equal(world.members.count, 5);
    for (uint32_t i = 3; i < 5; i++) {
        assert_int_equal(world.members.list[i].raft_id, LATER(i + 1));
        assert_int_equal(world.members.list[i].role, MEMBER_VOTER);
    }
}

static void nodes_that_are_removed_go_one_by_one(void **state)
{
    (void)state;
    struct world world = world_of(5);
    world.view.nodes[3].unwanted = true;
    world.view.nodes[4].unwanted = true;
    world.view.nodes[1].reachable = false;
    expect(&world, MEMBER_REMOVE, 4);
    world.view.nodes[2].reachable = false;
    expect_nothing(&world); /* 1 and 5 are no majority of 1, 2, 3, 5 */
    world.view.nodes[2].reachable = true;
    go(&world);
    expect(&world, MEMBER_REMOVE, 5);
    go(&world);
    expect_nothing(&world);
}

/* This leader was started after the node had died. */
static void a_node_that_was_never_heard_can_be_removed(void **state)
{
    (void)state;
    struct world world = world_of(5);
    world.view.nodes[4] = (struct members_node){.id = 5, .unwanted = true};
    expect(&world, MEMBER_REMOVE, 5);
}

static void a_leader_does_not_remove_itself(void **state)
{
    (void)state;
    struct world world = world_of(3);
    world.view.nodes[0].unwanted = true;
    expect_nothing(&world);
}

static void the_last_voters_stay_until_one_that_stays_has_a_vote(void **state)
{
    (void)state;
    struct world world = world_of(2);
    world.view.nodes[0].unwanted = world.view.nodes[1].unwanted = true;
    becomes(&world, LIFE(3));
    member(&world, LIFE(3), MEMBER_STANDBY);
    expect(&world, MEMBER_VOTE, LIFE(3));
}

static void a_forced_change_must_give_a_quorum_that_is_lacking(void **state)
{
    (void)state;
    struct world world = world_of(3);
    becomes(&world, LIFE(2));
    world.view.nodes[1].stands_aside = true;
    assert_int_equal(members_force(&world.members, &world.view).absent, 0);
    world.view.nodes[2].reachable = false;
    struct members_forced forced = members_force(&world.members, &world.view);
    assert_true(forced.absent == 3 && forced.voters.raft_ids[1] == LIFE(2) && !forced.is_lossless);
    world.view.nodes[1].stands_aside = false; /* an old disk, whose successor may be voting */
    assert_int_equal(members_force(&world.members, &world.view).absent, 0);
    world.view.nodes[1].stands_aside = true;
    world.members.list[1] = (struct consensus_member){.raft_id = LIFE(2), .role = MEMBER_STANDBY};
    forced = members_force(&world.members, &world.view);
    assert_true(forced.absent == 3 && forced.voters.raft_ids[2] == LIFE(2));
}

static void one_of_two_voters_has_every_entry_unless_a_member_is_absent(void **state)
{
    (void)state;
    struct world world = world_of(2);
    member(&world, 3, MEMBER_STANDBY);
    assert_false(members_force(&world.members, &world.view).is_lossless);
    becomes(&world, LIFE(2));
    world.view.nodes[1].stands_aside = world.view.nodes[2].stands_aside = true;
    const struct members_forced forced = members_force(&world.members, &world.view);
    assert_true(forced.is_lossless && forced.voters.count == 2);
    world.view.nodes[1].knows_more = true;
    assert_false(members_force(&world.members, &world.view).is_lossless);
    world.view.nodes[1].knows_more = world.view.nodes[2].reachable = false;
    assert_false(members_force(&world.members, &world.view).is_lossless);
}

/* The first half of the voters are intact. Every node but the new disks has a log. */
static struct world half_replaced(uint32_t voters)
{
    struct world world = world_of(voters);
    for (uint32_t id = 1; id <= 5; id++) {
        const bool is_new = id > voters / 2 && id <= voters;
        world.view.nodes[id - 1].has_log = !is_new;
        becomes(&world, is_new ? LIFE(id) : id);
    }
    return world;
}

/* Exactly the nodes in this bit set can vote, and a quorum needs them all. */
static void expect_needed(const struct world *world, uint32_t nodes)
{
    const struct consensus_voters voters = members_unanimous(&world->members, &world->view);
    uint32_t running = 0;
    for (uint32_t i = 0; i < world->view.nodes_count; i++) {
        const struct members_node *node = &world->view.nodes[i];
        running |= (uint32_t)consensus_voters_have(&voters, node->raft_id) << i;
        assert_true(node->raft_id == node->id || !consensus_voters_have(&voters, node->id));
    }
    assert_int_equal(running, nodes);
    assert_int_equal(__builtin_popcount(nodes), voters.count / 2 + 1);
}

static void a_change_without_a_command_needs_every_possible_voter(void **state)
{
    (void)state;
    struct world world = half_replaced(2);
    expect_needed(&world, 0x03);
    member(&world, 3, MEMBER_STANDBY);
    expect_needed(&world, 0x05);
    member(&world, 4, MEMBER_STANDBY);
    expect_needed(&world, 0x0d);
    member(&world, 5, MEMBER_STANDBY);
    assert_int_equal(members_unanimous(&world.members, &world.view).count, 0);
    world.view.nodes[4].has_log = false;
    expect_needed(&world, 0x0d);

    world = half_replaced(4);
    expect_needed(&world, 0x0b);
    world.view.earlier = (struct consensus_voters){{1, 2, 3, 4, 5}, 5};
    expect_needed(&world, 0x13);
    world.view.nodes[4].reachable = false;
    assert_int_equal(members_unanimous(&world.members, &world.view).count, 0);
}

static void a_node_that_missed_its_removal_breaks_a_tie(void **state)
{
    (void)state;
    struct world world = world_of(4);
    becomes(&world, LIFE(2));
    world.view.nodes[1].stands_aside = true;
    world.view.nodes[2].reachable = world.view.nodes[3].reachable = false;
    const struct members_forced forced = members_force(&world.members, &world.view);
    assert_true(forced.absent == 4 && forced.voters.count == 5 && !forced.is_lossless);
    member(&world, LIFE(5), MEMBER_STANDBY); /* then the running one is an old disk */
    assert_int_equal(members_force(&world.members, &world.view).absent, 0);
}

/* Node 2 may have removed both running nodes, and pay alone. */
static void two_removed_nodes_are_no_quorum(void **state)
{
    (void)state;
    struct world world = world_of(2);
    world.view.nodes_count = 3;
    world.view.nodes[1].reachable = false;
    assert_int_equal(members_force(&world.members, &world.view).absent, 0);
}

/* Only nodes 1 and 2 of five voters run. */
static struct world outdated_world(void)
{
    struct world world = world_of(5);
    for (uint32_t i = 2; i < 5; i++) {
        world.view.nodes[i].reachable = false;
    }
    return world;
}

static void a_lost_shrink_counts_if_this_node_remains(void **state)
{
    (void)state;
    struct world world = outdated_world();
    assert_int_equal(members_force(&world.members, &world.view).absent, 0);
    world.view.lost = (struct consensus_voters){{1, 2, 3}, 3};
    const struct members_forced forced = members_force(&world.members, &world.view);
    assert_true(forced.absent == 3 && forced.voters.count == 3 && !forced.is_lossless);
    world.view.lost = (struct consensus_voters){{1, 3, 4}, 3};
    assert_int_equal(members_force(&world.members, &world.view).absent, 0);
    world.view.lost = (struct consensus_voters){{2}, 1};
    assert_int_equal(members_force(&world.members, &world.view).absent, 0);
    for (world.view.lost.count = 0; world.view.lost.count < MEMBERS_MAX; world.view.lost.count++) {
        world.view.lost.raft_ids[world.view.lost.count] = 1;
    }
    assert_int_equal(members_force(&world.members, &world.view).voters.count, 1);
}

static void the_configuration_counts_only_beside_a_new_disk(void **state)
{
    (void)state;
    struct world world = outdated_world();
    world.view.nodes[3].is_unlisted = world.view.nodes[4].is_unlisted = true;
    assert_int_equal(members_force(&world.members, &world.view).absent, 0);
    becomes(&world, LIFE(2));
    world.view.nodes[1].stands_aside = true;
    const struct members_forced forced = members_force(&world.members, &world.view);
    assert_true(forced.absent == 3 && forced.voters.count == 3 && !forced.is_lossless);
    /* These two were added, and a file from before the growth lacks them too. */
    world.members.list[3].raft_id = LIFE(4);
    world.members.list[4].raft_id = LIFE(5);
    assert_int_equal(members_force(&world.members, &world.view).absent, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_last_voters_stay_until_one_that_stays_has_a_vote),
        cmocka_unit_test(a_node_that_missed_its_removal_breaks_a_tie),
        cmocka_unit_test(two_removed_nodes_are_no_quorum),
        cmocka_unit_test(a_lost_shrink_counts_if_this_node_remains),
        cmocka_unit_test(the_configuration_counts_only_beside_a_new_disk),
        cmocka_unit_test(a_forced_change_must_give_a_quorum_that_is_lacking),
        cmocka_unit_test(one_of_two_voters_has_every_entry_unless_a_member_is_absent),
        cmocka_unit_test(who_is_as_he_was_changes_nothing),
        cmocka_unit_test(a_new_life_takes_the_place_of_the_old_one),
        cmocka_unit_test(an_old_life_that_still_speaks_is_not_replaced),
        cmocka_unit_test(a_new_member_that_copies_in_silence_stays),
        cmocka_unit_test(a_change_without_a_command_needs_every_possible_voter),
        cmocka_unit_test(one_change_waits_for_the_other),
        cmocka_unit_test(no_vote_goes_that_the_others_need),
        cmocka_unit_test(a_life_that_never_voted_is_followed_by_the_next),
        cmocka_unit_test(nodes_that_are_added_wait_for_each_other),
        cmocka_unit_test(an_addition_that_was_given_up_takes_no_new_lifes_vote),
        cmocka_unit_test(lives_that_died_while_they_copied_make_room),
        cmocka_unit_test(nodes_that_are_removed_go_one_by_one),
        cmocka_unit_test(a_node_that_was_never_heard_can_be_removed),
        cmocka_unit_test(a_leader_does_not_remove_itself),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
