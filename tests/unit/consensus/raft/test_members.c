/* Members change over real connections: a node comes back in another life. */
#include "consensus/raft/internal.h"
#include "tests/support/check.h"
#include "tests/support/trio.h"

#include <stdio.h>
#include <sys/stat.h>

enum { LIFE = 77 };

static uint64_t later(uint32_t id)
{
    return id | (uint64_t)LIFE << 32;
}

static const struct consensus_member *member_of(const struct consensus_members *members,
                                                uint64_t raft_id)
{
    for (uint32_t i = 0; i < members->count; i++) {
        if (members->list[i].raft_id == raft_id) {
            return &members->list[i];
        }
    }
    return NULL;
}

struct wanted {
    enum member_change change;
    uint64_t raft_id;
};

/* Proposes it until it is taken, and waits until it is committed. */
static bool is_changed(struct trio *trio, void *data)
{
    const struct wanted *wanted = data;
    struct trio_node *leader = trio_leader(trio);
    if (leader == NULL) {
        return false;
    }
    struct consensus_members members;
    consensus_members(leader->consensus, &members);
    const struct consensus_member *member = member_of(&members, wanted->raft_id);
    const bool there = wanted->change == MEMBER_REMOVE   ? member == NULL
                       : wanted->change == MEMBER_ADD    ? member != NULL
                       : wanted->change == MEMBER_FOLLOW ? member->role == MEMBER_STANDBY
                                                         : member->role == MEMBER_VOTER;
    if (!there && members.settled) {
        const enum status status =
            consensus_change(leader->consensus, wanted->change, wanted->raft_id);
        assert_true(status == STATUS_OK || status == STATUS_AGAIN || status == STATUS_NOT_LEADER);
    }
    return there && members.settled;
}

static void change(struct trio *trio, enum member_change change, uint64_t raft_id)
{
    struct wanted wanted = {change, raft_id};
    trio_run_until(trio, is_changed, &wanted, 10000, "the members are changed");
}

static void a_node_without_its_disk_votes_again(void **state)
{
    (void)state;
    struct trio *trio = trio_open(3);
    trio_start_all(trio);
    trio_elect_for_good(trio);
    trio_pay(trio, 1, 50, 64);
    const uint32_t lost = trio_leader(trio)->id == 3 ? 2 : 3;
    struct trio_node *node = trio_node(trio, lost);
    trio_stop(trio, lost);
    (void)snprintf(node->dir, sizeof node->dir, "%s/new", trio->dir);
    assert_int_equal(mkdir(node->dir, 0700), 0);
    node->life = LIFE;
    trio_start(trio, lost);
    change(trio, MEMBER_ADD, later(lost));
    change(trio, MEMBER_FOLLOW, later(lost));
    trio_pay(trio, 51, 50, 64); /* returns when it has applied them, too */
    change(trio, MEMBER_REMOVE, lost);
    change(trio, MEMBER_VOTE, later(lost));
    const uint32_t other = 6 - lost - trio_leader(trio)->id;
    trio_stop(trio, other); /* its vote is needed now */
    trio_pay(trio, 101, 10, 64);
    trio_stop(trio, lost);
    trio_start(trio, lost); /* it finds itself in its log */
    trio_pay(trio, 111, 10, 64);
    struct consensus_members members;
    consensus_members(node->consensus, &members);
    assert_int_equal(members.count, 3);
    assert_true(members.has_self);
    trio_close(trio);
}

static void who_lacks_entries_gets_no_vote(void **state)
{
    (void)state;
    struct trio *trio = trio_open(3);
    trio_start(trio, 1);
    trio_start(trio, 2);
    struct consensus *leader = trio_elect(trio)->consensus;
    check_status(consensus_change(leader, MEMBER_VOTE, 3), STATUS_AGAIN);
    struct trio_node *follower = trio_node(trio, trio_leader(trio)->id == 1 ? 2 : 1);
    check_status(consensus_change(follower->consensus, MEMBER_REMOVE, 3), STATUS_NOT_LEADER);
    change(trio, MEMBER_REMOVE, 3);
    trio_close(trio);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_without_its_disk_votes_again),
        cmocka_unit_test(who_lacks_entries_gets_no_vote),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
