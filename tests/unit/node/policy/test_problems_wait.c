/* The texts of a wait fit their buffers. */
#include "node/policy/problems.h"

#include "tests/support/check.h"

#include <string.h>

static const char *text_of_problem(const struct cluster_status *status, const char *code)
{
    for (uint32_t i = 0; i < status->problems_count; i++) {
        if (strcmp(status->problems[i].code, code) == 0) {
            return status->problems[i].text;
        }
    }
    return "";
}

/* The longest summaries have every optional sentence, and a file name with a dot. */
static void no_text_is_cut_inside_a_sentence(void **state)
{
    (void)state;
    static struct problems problems;
    static struct cluster_status status;
    for (uint32_t copied = 0; copied <= 2; copied += 2) {
        memset(&problems, 0, sizeof(problems));
        status = (struct cluster_status){.node = 1, .nodes_count = 3};
        for (uint32_t i = 0; i < 3; i++) {
            status.nodes[i] = (struct cluster_node){.id = i + 1,
                                                    .seq = UINT64_C(999999999999999),
                                                    .votes = i < 2,
                                                    .reachable = true,
                                                    .takes_part = true,
                                                    .report.ledger_ms = 1,
                                                    .counters_count = METRIC_COUNT};
        }
        status.nodes[0].counters[METRIC_AWAITED_NODE] = 3;
        status.nodes[0].counters[METRIC_COPIED_NODE] = copied;
        for (uint64_t second = 1; second < 20; second++) {
            problems_look(&problems, &(struct problems_now){.now_ns = second * 1000000000},
                          &status);
        }
        assert_non_null(strstr(status.summary, "The current cluster.conf"));
        assert_non_null(strstr(status.summary, "is only cut off."));
        assert_non_null(strstr(text_of_problem(&status, "vote_withheld"),
                               copied != 0 ? "with the same risk" : "risk losing payments"));
        const size_t size = strlen(text_of_problem(&status, "payments_stopped"));
        assert_true(size > 0);
        assert_memory_equal(status.summary + size - 1, ". ", 2);
    }
}

/* Node 1 does not know that it is being removed, and the voters would ignore its command. */
static void the_command_is_for_the_node_that_blocks_the_election(void **state)
{
    (void)state;
    static struct problems problems;
    static struct cluster_status status = {.node = 1, .nodes_count = 4};
    for (uint32_t i = 0; i < 4; i++) {
        status.nodes[i] = (struct cluster_node){.id = i + 1,
                                                .votes = true,
                                                .reachable = i != 2,
                                                .takes_part = true,
                                                .counters_count = METRIC_COUNT};
    }
    status.nodes[0].counters[METRIC_UNHEARD_NODE] = 3;
    status.nodes[1].counters[METRIC_AWAITED_NODE] = 3;
    for (uint64_t second = 1; second < 20; second++) {
        problems_look(&problems, &(struct problems_now){.now_ns = second * 1000000000}, &status);
    }
    assert_non_null(strstr(status.summary, "--without 3` on node 2"));
    char text[PROBLEM_TEXT_BYTES];
    assert_false(problems_vote_wait(&status, &status.nodes[0], text));
    status.nodes[1].reachable = false;
    assert_true(problems_vote_wait(&status, &status.nodes[0], text));
    status.nodes[1].reachable = true;
    status.nodes[1].counters[METRIC_AWAITED_NODE] = 4;
    assert_true(problems_vote_wait(&status, &status.nodes[0], text));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_text_is_cut_inside_a_sentence),
        cmocka_unit_test(the_command_is_for_the_node_that_blocks_the_election)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
