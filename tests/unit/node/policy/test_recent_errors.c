/* Which errors count as the last minute's. */
#include "node/policy/recent_errors.h"

#include "tests/support/check.h"

#define SECOND UINT64_C(1000000000)

static struct recent_errors recent;
static struct cluster_status status;

static uint64_t errors_at(uint64_t second)
{
    status.wall_ns = (int64_t)(second * SECOND);
    recent_errors_look(&recent, second * SECOND, &status);
    return status.errors.all;
}

static void each_counts_for_a_minute_whatever_becomes_of_its_node(void **state)
{
    (void)state;
    status.nodes_count = 2;
    status.nodes[0] = (struct cluster_node){.id = 1, .reachable = true};
    status.nodes[1] = (struct cluster_node){.id = 2, .reachable = true};
    uint64_t *own = status.nodes[0].counters;
    uint64_t *other = status.nodes[1].counters;
    other[METRIC_REQUESTS_FAILED] = 500; /* nobody knows when */
    assert_int_equal(errors_at(1000), 0);
    own[METRIC_REQUESTS_FAILED] = own[METRIC_UNKNOWN] = 1;
    other[METRIC_REQUESTS_FAILED] += 3;
    other[METRIC_OVERLOADED] = 2;
    assert_int_equal(errors_at(1001), 4);
    assert_true(status.errors.unknown == 1 && status.errors.overloaded == 2);

    other[METRIC_START_TIME] = 1029;
    other[METRIC_REQUESTS_FAILED] = 10;
    assert_int_equal(errors_at(1030), 14);
    status.nodes[1].reachable = false;
    assert_int_equal(errors_at(1060), 14);
    assert_int_equal(errors_at(1061), 10);
    assert_int_equal(errors_at(1095), 0);

    status.nodes[1].reachable = true;
    other[METRIC_REQUESTS_FAILED] = 99; /* at some time of its long silence */
    assert_int_equal(errors_at(1100), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_counts_for_a_minute_whatever_becomes_of_its_node),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
