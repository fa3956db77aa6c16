/* Followers learn of a commit without waiting for a heartbeat. */
#include "consensus/raft/internal.h"
#include "tests/support/check.h"
#include "tests/support/trio.h"

enum { NEVER_MS = 600000 };

static bool all_applied(struct trio *trio, void *data)
{
    for (uint32_t id = 1; id <= trio->count; id++) {
        if (trio_node(trio, id)->applied_last_index < *(const uint64_t *)data) {
            return false;
        }
    }
    return true;
}

static bool leader_applied(struct trio *trio, void *data)
{
    return trio_leader(trio)->applied_last_index >= *(const uint64_t *)data;
}

static void apply_without_a_heartbeat(bool automatic)
{
    struct trio *trio = trio_open(3);
    trio_start_all(trio);
    trio_elect(trio);
    trio_pay(trio, 1, 1, 16);
    trio_run_for(trio, 100);
    struct consensus *leader = trio_elect(trio)->consensus;
    trio_time_out_after(trio, 4 * NEVER_MS);
    leader->announces_commits = automatic;
    const uint8_t entry[16] = {2};
    assert_int_equal(consensus_propose(leader, entry, sizeof(entry)), STATUS_OK);
    raft_set_heartbeat_timeout(leader->raft, NEVER_MS);
    uint64_t index = consensus_last_index(leader);
    trio_run_until(trio, leader_applied, &index, 20000, "the leader has applied the entry");
    for (uint32_t id = 1; id <= trio->count && !automatic; id++) {
        consensus_announce(leader, id);
    }
    trio_run_until(trio, all_applied, &index, 20000, "every node has applied the entry");
    trio_check_same(trio);
    trio_close(trio);
}

static void an_idle_leader_announces_each_commit(void **state)
{
    (void)state;
    apply_without_a_heartbeat(true);
}

static void a_commit_is_announced_on_request(void **state)
{
    (void)state;
    apply_without_a_heartbeat(false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(an_idle_leader_announces_each_commit),
                                       cmocka_unit_test(a_commit_is_announced_on_request)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
