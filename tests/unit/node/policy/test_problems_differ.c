/* Positions that do not fit one history are never shown as healthy. */
#include "node/policy/problems.h"

#include "tests/support/check.h"

#include <string.h>

struct place {
    uint64_t index, seq;
};

/* As node 1 shows it in the first moment after its start. */
static const struct cluster_status *shown(const struct place places[3])
{
    static struct problems problems;
    static struct cluster_status status;
    memset(&problems, 0, sizeof(problems));
    status = (struct cluster_status){
        .node = 1, .leader = 1, .ready = true, .payments_accepted = true, .nodes_count = 3};
    for (uint32_t i = 0; i < 3; i++) {
        status.nodes[i] = (struct cluster_node){.id = i + 1,
                                                .index = places[i].index,
                                                .seq = places[i].seq,
                                                .votes = true,
                                                .reachable = true,
                                                .takes_part = true};
    }
    problems_look(&problems, &(struct problems_now){.now_ns = 1}, &status);
    return &status;
}

static void other_seqs_at_one_index_are_an_error_at_once(void **state)
{
    (void)state;
    static const struct place cases[][3] = {{{200, 153}, {200, 193}, {200, 153}},
                                            {{200, 193}, {200, 153}, {200, 153}},
                                            {{210, 153}, {200, 193}, {210, 153}}};
    for (size_t i = 0; i < 3; i++) {
        const struct cluster_status *status = shown(cases[i]);
        assert_false(status->ready);
        assert_int_equal(status->spare, 0);
        assert_non_null(strstr(status->summary, "ledgers differ"));
        assert_int_equal(status->problems_count, 3);
        assert_string_equal(status->problems[0].code, "digest_differs");
        assert_true(status->problems[0].is_error);
    }
}

static void a_node_that_is_only_behind_does_not_differ(void **state)
{
    (void)state;
    const struct cluster_status *status =
        shown((struct place[]){{160, 153}, {200, 193}, {199, 193}});
    assert_true(status->ready);
    assert_int_equal(status->spare, 1);
    assert_int_equal(status->problems_count, 0);
}

static void one_voter_that_lacks_commands_leaves_the_others_ready(void **state)
{
    (void)state;
    const struct cluster_status *status =
        shown((struct place[]){{200, 193}, {200, 193}, {200, 153}});
    assert_true(status->ready);
    assert_int_equal(status->spare, 0);
    assert_int_equal(status->problems_count, 1);
    assert_false(shown((struct place[]){{200, 153}, {200, 193}, {200, 193}})->ready);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(other_seqs_at_one_index_are_an_error_at_once),
        cmocka_unit_test(a_node_that_is_only_behind_does_not_differ),
        cmocka_unit_test(one_voter_that_lacks_commands_leaves_the_others_ready),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
