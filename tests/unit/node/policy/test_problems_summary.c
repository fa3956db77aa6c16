/* The summary of three nodes, of which node 3 is down and node 2's ledger does not keep up. */
#include "node/policy/problems.h"
#include "tests/support/check.h"

#include <string.h>

static struct cluster_status status;

static void look(bool confirms, bool is_third_up)
{
    static struct problems problems;
    const struct problems_now now = {.now_ns = 1, .confirms = confirms};
    memset(&problems, 0, sizeof(problems));
    status = (struct cluster_status){
        .node = 1, .leader = 1, .payments_accepted = true, .nodes_count = 3};
    for (uint32_t i = 0; i < status.nodes_count; i++) {
        status.nodes[i] = (struct cluster_node){
            .id = i + 1, .votes = true, .reachable = true, .takes_part = true};
    }
    status.nodes[1].lags = true;
    status.nodes[2].reachable = is_third_up;
    problems_look(&problems, &now, &status);
}

static void payments_stop_while_no_quorum_can_confirm_them(void **state)
{
    (void)state;
    look(true, false);
    assert_false(status.payments_accepted);
    assert_non_null(strstr(status.summary, "Payments have stopped. Too few ledgers keep up"));
    assert_non_null(strstr(status.summary, "Node 2 is catching up. Node 3 has been unreachable"));
}

static void they_run_with_the_third_node_or_without_the_setting(void **state)
{
    (void)state;
    look(true, true);
    assert_true(status.payments_accepted);
    look(false, false);
    assert_true(status.payments_accepted);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(payments_stop_while_no_quorum_can_confirm_them),
        cmocka_unit_test(they_run_with_the_third_node_or_without_the_setting)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
