/* A follower applies an entry whose acknowledgments the leader does not hear. */
#include "consensus/raft/internal.h"
#include "tests/support/check.h"
#include "tests/support/trio.h"

enum { WAIT_MS = 20000 };

static struct trio_node *leader;
static struct trio_node *follower;
static uint64_t entry_index;

static bool all_flushed(struct trio *trio, void *data)
{
    (void)data;
    for (uint32_t id = 1; id <= trio->count; id++) {
        if (trio_node(trio, id)->consensus->guard.held < entry_index) {
            return false;
        }
    }
    return true;
}

static bool follower_acknowledged(struct trio *trio, void *data)
{
    (void)trio;
    (void)data;
    return consensus_acknowledged_end(leader->consensus, follower->id).index ==
           consensus_last_index(leader->consensus);
}

static bool has_applied(struct trio *trio, void *node)
{
    (void)trio;
    return ((const struct trio_node *)node)->applied_last_index >= entry_index;
}

/* Every disk has an entry that the leader cannot commit. */
static struct trio *begin(uint32_t count)
{
    struct trio *trio = trio_open(count);
    trio_start_all(trio);
    leader = trio_elect_for_good(trio);
    follower = trio_node(trio, leader->id % count + 1);
    trio_pay(trio, 1, 1, 16);
    trio_run_until(trio, follower_acknowledged, NULL, WAIT_MS, "the follower has acknowledged");
    consensus_pause(leader->consensus, true);
    const uint8_t entry[16] = {2};
    check_ok(consensus_propose(leader->consensus, entry, sizeof(entry)));
    entry_index = consensus_last_index(leader->consensus);
    struct consensus_flushed flushed = {0};
    (void)consensus_tell_flushed(leader->consensus, follower->id, &flushed);
    assert_true(flushed.end.index < entry_index); /* not before the leader's own flush */
    trio_run_until(trio, all_flushed, NULL, WAIT_MS, "every disk has the entry");
    return trio;
}

static void end(struct trio *trio)
{
    consensus_pause(leader->consensus, false);
    for (uint32_t id = 1; id <= trio->count; id++) {
        trio_run_until(trio, has_applied, trio_node(trio, id), WAIT_MS, "all have applied it");
    }
    trio_check_same(trio);
    trio_close(trio);
}

static void hear(uint32_t from, struct consensus_flushed flushed)
{
    consensus_hear_flushed(follower->consensus, from, &flushed);
    consensus_watch(follower->consensus);
}

static void a_follower_among_three_applies_before_its_leader(void **state)
{
    (void)state;
    struct trio *trio = begin(3);
    struct consensus_flushed flushed;
    assert_true(consensus_tell_flushed(leader->consensus, follower->id, &flushed));
    assert_false(consensus_tell_flushed(leader->consensus, follower->id, &flushed));
    assert_int_equal(consensus_deducible(leader->consensus), entry_index);

    const uint32_t other = 6 - leader->id - follower->id;
    const struct consensus_end later_term = {flushed.end.term + 1, entry_index};
    hear(other, flushed);
    hear(leader->id, (struct consensus_flushed){.follower = other, .end = flushed.end});
    hear(leader->id, (struct consensus_flushed){.follower = follower->id, .end = later_term});
    assert_false(has_applied(trio, follower));

    hear(leader->id, flushed);
    trio_run_until(trio, has_applied, follower, WAIT_MS, "the follower has applied the entry");
    assert_false(has_applied(trio, leader));
    end(trio);
}

static void a_follower_among_five_is_told_nothing(void **state)
{
    (void)state;
    struct trio *trio = begin(5);
    struct consensus_flushed flushed;
    assert_false(consensus_tell_flushed(leader->consensus, follower->id, &flushed));
    assert_int_equal(consensus_deducible(leader->consensus), 0);
    end(trio);
}

static void a_follower_that_may_lack_its_vote_is_told_nothing(void **state)
{
    (void)state;
    struct trio *trio = begin(3);
    struct raft *raft = leader->consensus->raft;
    const raft_index members_index = raft->configuration_committed_index;
    const raft_index commit_index = raft->commit_index;
    struct consensus_flushed flushed;
    /* As if the entry had changed the members, and the third node had acknowledged it. */
    raft->configuration_committed_index = raft->commit_index = entry_index;
    assert_false(consensus_tell_flushed(leader->consensus, follower->id, &flushed));
    raft->configuration_committed_index = members_index;
    raft->commit_index = commit_index;
    end(trio);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_follower_among_three_applies_before_its_leader),
        cmocka_unit_test(a_follower_among_five_is_told_nothing),
        cmocka_unit_test(a_follower_that_may_lack_its_vote_is_told_nothing)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
