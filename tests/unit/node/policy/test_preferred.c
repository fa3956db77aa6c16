/* When node 1, the leader, returns leadership to node 2. */
#include "node/policy/preferred.h"

#include "tests/support/check.h"

enum { WAIT_S = PREFERRED_WAIT_MS / 1000, LONG_S = 10000 };

static struct preferred preferred;
static struct cluster_status status;
static uint64_t now_ns;

/* The seconds until a transfer, or 0 if there is none in that time. */
static uint32_t pass(uint32_t seconds)
{
    for (uint32_t i = 1; i <= seconds; i++) {
        now_ns += 1000000000;
        if (preferred_look(&preferred, 2, true, &status, now_ns)) {
            return i;
        }
    }
    return 0;
}

static void elect(uint32_t leader)
{
    status.leader = leader;
    status.term++;
    assert_int_equal(pass(1), 0);
}

static void begin(void)
{
    preferred = (struct preferred){0};
    status = (struct cluster_status){.node = 1, .nodes_count = 3, .payments_accepted = true};
    for (uint32_t i = 0; i < 3; i++) {
        status.nodes[i] = (struct cluster_node){
            .id = i + 1, .votes = true, .reachable = true, .takes_part = true};
    }
    elect(1);
}

static void any_fault_restarts_the_wait(void **state)
{
    (void)state;
    struct cluster_node *node = &status.nodes[1];
    bool *const faults[] = {&node->votes,      &node->reachable,       &node->takes_part,
                            &node->lags,       &node->stopping,        &node->low_storage,
                            &node->runs_twice, &status.members_pending};
    for (size_t i = 0; i < ARRAY_COUNT(faults); i++) {
        begin();
        assert_int_equal(pass(WAIT_S - 1), 0);
        *faults[i] = !*faults[i];
        assert_int_equal(pass(1), 0);
        *faults[i] = !*faults[i];
        assert_int_equal(pass(LONG_S), WAIT_S);
    }
}

static void the_node_must_agree_and_reach_all_that_run(void **state)
{
    (void)state;
    begin();
    status.nodes[1].report = (struct node_report){.settings_count = SHARED_COUNT,
                                                  .settings[SHARED_PREFERRED_LEADER] = 1};
    assert_int_equal(pass(LONG_S), 0);
    status.nodes[1].report = (struct node_report){.faults_count = 1, .faults = {{3, LINK_DOWN}}};
    assert_int_equal(pass(LONG_S), 0);
    status.nodes[2].reachable = false;
    assert_int_equal(pass(LONG_S), WAIT_S);
}

static void setbacks_double_the_wait_until_the_node_has_led_for_long(void **state)
{
    (void)state;
    begin();
    assert_int_equal(pass(LONG_S), WAIT_S);
    for (uint32_t i = 0; i < PREFERRED_DOUBLINGS_MAX + 3; i++) {
        if (i % 2 == 0) { /* otherwise the transfer fails */
            elect(2);
            assert_int_equal(pass(60), 0);
            elect(1);
        }
        assert_int_equal(pass(LONG_S),
                         WAIT_S << (i < PREFERRED_DOUBLINGS_MAX ? i : PREFERRED_DOUBLINGS_MAX));
    }
    elect(2);
    assert_int_equal(pass(PREFERRED_PROVEN_MS / 1000), 0);
    elect(1);
    assert_int_equal(pass(LONG_S), WAIT_S);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_fault_restarts_the_wait),
        cmocka_unit_test(the_node_must_agree_and_reach_all_that_run),
        cmocka_unit_test(setbacks_double_the_wait_until_the_node_has_led_for_long),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
