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

static void followers_apply_without_a_heartbeat(void **state)
{
    (void)state;
    struct trio *trio = trio_open(3);
    trio_start_all(trio);
    trio_elect(trio);
    trio_pay(trio, 1, 1, 16);
    trio_run_for(trio, 100);
    struct consensus *leader = trio_elect(trio)->consensus;
    for (uint32_t id = 1; id <= trio->count; id++) {
        raft_set_election_timeout(trio_node(trio, id)->consensus->raft, 4 * NEVER_MS);
    }
    leader->announces_commits = true;
    const uint8_t entry[16] = {2};
    assert_int_equal(consensus_propose(leader, entry, sizeof(entry)), STATUS_OK);
    raft_set_heartbeat_timeout(leader->raft, NEVER_MS);
    uint64_t index = consensus_last_index(leader);
    trio_run_until(trio, all_applied, &index, 20000, "every node has applied the entry");
    trio_check_same(trio);
    trio_close(trio);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(followers_apply_without_a_heartbeat)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
