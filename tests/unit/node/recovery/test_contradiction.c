/* Rows that contradict each other: the other nodes say whether it is this one's fault. */
#include "consensus/raft/internal.h"
#include "node/cluster/cluster.h"
#include "node/recovery/recovery.h"
#include "tests/support/check.h"
#include "tests/support/child.h"
#include "tests/support/node_rig.h"

#include <string.h>

enum { RESTARTED = 7, ROUND_MS = 500 };

static char program[] = "test";
static char restarted[] = "restarted";
static char *restart_arguments[] = {program, restarted, NULL};

enum { FIRST_TICKET = 1 };

static const struct scrub_finding odd = {.seq = 3, .table = TABLE_META, .what = "it is odd"};

static void next_round(struct node_rig *rig)
{
    rig->now_ns += (uint64_t)ROUND_MS * 1000000;
    contradiction_tick(&rig->node, rig->now_ns);
}

/* The question that a peer gets; false: none. */
static bool asked(struct node_rig *rig, uint32_t peer, struct link_item *item)
{
    return node_rig_sent(rig, peer, item) && item->kind == LINK_FINDING_ASK;
}

static void tell(struct node_rig *rig, uint32_t peer, enum scrub_verdict verdict)
{
    const struct link_item item = {
        .kind = LINK_FINDING_TELL, .ticket = FIRST_TICKET, .verdict = verdict};
    contradiction_on_tell(&rig->node, peer, &item);
}

static void what_a_majority_finds_is_the_programs_fault(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    struct link_item item;
    assert_true(contradiction_doubted(node, &odd));
    contradiction_tick(node, rig->now_ns);
    for (uint32_t peer = 2; peer <= 3; peer++) {
        assert_true(asked(rig, peer, &item));
        assert_memory_equal(&item.finding, &odd, sizeof(odd));
    }
    assert_true(contradiction_doubted(node, &odd)); /* the scrub waits */
    tell(rig, 2, SCRUB_SAME);
    assert_false(contradiction_doubted(node, &odd));
    assert_int_equal(metric_get(&node->metrics, METRIC_CONTRADICTIONS), 1);
    tell(rig, 3, SCRUB_FINE); /* too late */
    struct scrub_finding other = odd;
    other.what[0] = 'I';
    assert_true(contradiction_doubted(node, &other));
}

static void nobody_is_answered_before_it_is_clear_at_a_start(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    struct link_item item;
    list_init(&node->consensus->transport.pumps); /* consensus_pause needs no streams */
    contradiction_hold(node, &odd);
    node_pause_peers(node);
    assert_true(node->consensus->transport.paused);
    assert_false(admission_has_room(&node->admission, 0));
    assert_false(admission_reads(&node->admission, READ_STALE));
    gossip_refresh(node);
    struct cluster_status status;
    node_status(node, &status);
    assert_false(status.ready);
    contradiction_tick(node, rig->now_ns);
    assert_true(asked(rig, 2, &item) && asked(rig, 3, &item));
    tell(rig, 2, SCRUB_UNCLEAR);
    for (uint32_t i = 0; i < 100; i++) { /* node 3 is down */
        next_round(rig);
        assert_true(asked(rig, 2, &item) && asked(rig, 3, &item));
    }
    tell(rig, 2, SCRUB_SAME);
    assert_false(node->consensus->transport.paused);
    assert_true(admission_has_room(&node->admission, 0));
    assert_true(admission_reads(&node->admission, READ_STALE));
}

/* What the peers say, until the process restarts. */
struct said {
    struct node_rig *rig;
    enum scrub_verdict verdicts[2]; /* of nodes 2 and 3 */
    bool only_one;
    uint32_t rounds;
};

static void live(void *data)
{
    const struct said *said = data;
    struct node_rig *rig = said->rig;
    rig->node.argv = restart_arguments;
    (void)contradiction_doubted(&rig->node, &odd);
    contradiction_tick(&rig->node, rig->now_ns);
    for (uint32_t round = 0; round < said->rounds; round++) {
        tell(rig, 2, said->verdicts[0]);
        if (!said->only_one) {
            tell(rig, 3, said->verdicts[1]);
        }
        next_round(rig);
    }
}

static void a_ledger_that_alone_has_it_is_damaged(void **state)
{
    struct node_rig *rig = *state;
    static const struct {
        struct said said;
        int end;
    } cases[] = {
        {{.verdicts = {SCRUB_FINE, SCRUB_FINE}, .rounds = 1}, RESTARTED},
        {{.verdicts = {SCRUB_FINE, SCRUB_UNCLEAR}, .rounds = 1}, RESTARTED},
        {{.verdicts = {SCRUB_FINE}, .only_one = true, .rounds = 2}, CHILD_RETURNED},
        {{.verdicts = {SCRUB_FINE}, .only_one = true, .rounds = 5}, RESTARTED},
        {{.verdicts = {SCRUB_FINE, SCRUB_SAME}, .rounds = 1}, CHILD_RETURNED},
        {{.verdicts = {SCRUB_UNCLEAR, SCRUB_UNCLEAR}, .rounds = 15}, CHILD_RETURNED},
        {{.verdicts = {SCRUB_UNCLEAR, SCRUB_UNCLEAR}, .rounds = 25}, RESTARTED},
        {{.verdicts = {SCRUB_UNCLEAR}, .only_one = true, .rounds = 15}, CHILD_RETURNED},
        {{.verdicts = {SCRUB_UNCLEAR}, .only_one = true, .rounds = 25}, RESTARTED},
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        char output[32 * 1024];
        struct said said = cases[i].said;
        said.rig = rig;
        const int end = child_run(live, &said, output, sizeof(output));
        if (end != cases[i].end) {
            fail_msg("case %zu: %d, not %d: %s", i, end, cases[i].end, output);
        }
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, node_rig_set_up, node_rig_tear_down)

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], restarted) == 0) {
        return RESTARTED;
    }
    const struct CMUnitTest tests[] = {
        TEST(what_a_majority_finds_is_the_programs_fault),
        TEST(nobody_is_answered_before_it_is_clear_at_a_start),
        TEST(a_ledger_that_alone_has_it_is_damaged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
