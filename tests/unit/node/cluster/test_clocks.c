/* The nodes' clocks as one of three nodes hears them, and the time that it gives the ledger. */
#include "node/cluster/cluster.h"
#include "node/request/request.h"
#include "tests/support/check.h"
#include "tests/support/node_rig.h"

#define SECOND INT64_C(1000000000)
#define HOUR   (3600 * SECOND)
#define DAY    (24 * HOUR)

static struct cluster_status status;

/* What a peer whose clock is ahead by error_ns tells; `clock` is the ledger's, as it knows it. */
static struct link_status told_by(struct node_rig *rig, int64_t error_ns)
{
    return (struct link_status){.wall_ns =
                                    clock_wall_ns(&rig->clock) - rig->wall_error_ns + error_ns,
                                .client_address = TEXT("localhost:2"),
                                .term = 1};
}

/* The leader tells the ledger's clock, which is right. */
static void hear_leader(struct node_rig *rig)
{
    struct link_status told = told_by(rig, 0);
    told.role = ROLE_LEADER;
    told.clock_state = LOG_CLOCK_SURE;
    told.clock_term = told.term;
    told.clock_ns = told.wall_ns;
    gossip_on_status(&rig->node, 2, &told);
}

static void hear(struct node_rig *rig, uint32_t peer, int64_t error_ns)
{
    const struct link_status told = told_by(rig, error_ns);
    gossip_on_status(&rig->node, peer, &told);
}

static void look(struct node_rig *rig, uint32_t times, int64_t error2_ns, int64_t error3_ns)
{
    for (uint32_t i = 0; i < times; i++) {
        rig->now_ns += STATUS_PERIOD_MS * UINT64_C(1000000);
        hear(rig, 2, error2_ns);
        hear(rig, 3, error3_ns);
        clocks_look(&rig->node, rig->now_ns);
    }
}

static const struct cluster_clock *shown(struct node_rig *rig)
{
    gossip_refresh(&rig->node);
    node_status(&rig->node, &status);
    return &status.clock;
}

/* The time that the ledger gives to a command now, less the true one. */
static int64_t posted_ahead_ns(struct node_rig *rig)
{
    static uint64_t index = 10;
    static char code[] = "AAA";
    code[2]++;
    struct call *call = node_rig_execute(rig, code);
    const int64_t true_ns = clock_wall_ns(&rig->clock) - rig->wall_error_ns;
    assert_int_equal(node_submit(&rig->node, call), STATUS_OK);
    node_rig_step(rig);
    node_rig_apply(rig, ++index);
    assert_true(node_rig_answered(rig, call));
    node_rig_call_free(call);
    return ledger_thread_position(rig->node.ledger_thread).time_ns - true_ns;
}

static void a_wrong_node_that_takes_over_goes_on_with_the_leaders_clock(void **state)
{
    struct node_rig *rig = *state;
    rig->wall_error_ns = 300 * DAY;
    hear_leader(rig);
    forward_link_down(&rig->node, 2); /* it dies; node 3 is late by 2 s */
    node_peer(&rig->node, 2)->link_up = false;
    rig->node.term = 2;
    node_rig_lead(rig);
    for (int i = 0; i < 50; i++) {
        rig->now_ns += STATUS_PERIOD_MS * UINT64_C(1000000);
        hear(rig, 3, -2 * SECOND);
        clocks_look(&rig->node, rig->now_ns);
    }
    assert_string_equal(shown(rig)->state, "held");
    assert_int_equal(posted_ahead_ns(rig), 0);
}

static void a_majority_moves_the_ledgers_clock(void **state)
{
    struct node_rig *rig = *state;
    node_rig_lead(rig);
    look(rig, 1, 0, 0);
    assert_string_equal(shown(rig)->state, "sure");
    assert_int_equal(posted_ahead_ns(rig), 0);
    look(rig, 1, SECOND / 2, SECOND / 2);
    assert_int_equal(posted_ahead_ns(rig), SECOND / 2);
    look(rig, 50, HOUR, HOUR);
    assert_int_equal(posted_ahead_ns(rig), SECOND / 2);
    look(rig, 60, HOUR, HOUR);
    assert_int_equal(posted_ahead_ns(rig), HOUR);
    look(rig, CLOCK_READINGS_KEPT, 0, 0); /* back: time stands still */
    assert_true(posted_ahead_ns(rig) > HOUR - 10 * SECOND);
    assert_true(shown(rig)->ahead_ns > HOUR - 10 * SECOND);
}

static void a_refused_jump_is_shown_and_can_be_allowed_at_any_node(void **state)
{
    struct node_rig *rig = *state;
    node_rig_lead(rig);
    look(rig, 1, 0, 0);
    look(rig, 200, 300 * DAY, 300 * DAY);
    assert_int_equal(posted_ahead_ns(rig), 0);
    assert_int_equal(shown(rig)->refused_ns, 300 * DAY);
    struct link_status told = told_by(rig, 300 * DAY);
    told.clock_allowed = true; /* somebody asked node 3 */
    gossip_on_status(&rig->node, 3, &told);
    clocks_look(&rig->node, rig->now_ns);
    assert_int_equal(posted_ahead_ns(rig), 300 * DAY);
    assert_int_equal(shown(rig)->refused_ns, 0);
    look(rig, 1, 0, 0);
}

static void a_persons_word_is_told_to_the_leader(void **state)
{
    struct node_rig *rig = *state;
    struct link_status told = {0};
    clocks_tell(&rig->node, rig->now_ns, &told);
    assert_false(told.clock_allowed);
    clocks_allow(&rig->node);
    clocks_tell(&rig->node, rig->now_ns, &told);
    assert_true(told.clock_allowed);
    clocks_tell(&rig->node, rig->now_ns + SECOND, &told);
    assert_false(told.clock_allowed); /* it is no word for the next jump */
}

static void a_follower_shows_what_the_leader_refused(void **state)
{
    struct node_rig *rig = *state;
    struct link_status told = told_by(rig, 0);
    rig->node.term = 2;
    told.role = ROLE_LEADER;
    told.term = 2;
    told.clock_state = LOG_CLOCK_SURE;
    told.clock_term = told.term;
    told.clock_ns = told.wall_ns - 9;
    told.clock_refused_ns = 8 * DAY;
    gossip_on_status(&rig->node, 2, &told);
    assert_string_equal(shown(rig)->state, "sure");
    assert_int_equal(status.clock.refused_ns, 8 * DAY);
    assert_int_equal(status.clock.time_ns, told.clock_ns);
    assert_int_equal(status.nodes[0].clock_offset_ns, 9);
}

static void a_clock_of_nonsense_does_no_harm(void **state)
{
    struct node_rig *rig = *state;
    struct link_status told = told_by(rig, 0);
    node_rig_lead(rig);
    look(rig, 1, 0, 0);
    for (int i = 0; i < 2; i++) {
        told.wall_ns = i == 0 ? INT64_MIN : INT64_MAX;
        told.clock_ns = told.wall_ns;
        told.clock_state = LOG_CLOCK_SURE;
        gossip_on_status(&rig->node, 3, &told);
        look(rig, 1, 0, 0);
        assert_int_equal(posted_ahead_ns(rig), 0);
        (void)shown(rig);
    }
}

/* A broken or hostile node tells of a clock that is a year ahead, in any way that it can. */
static void a_forged_clock_moves_nothing(void **state)
{
    struct node_rig *rig = *state;
    static const uint64_t terms[] = {1, 2, UINT64_MAX};
    look(rig, 1, 0, 0);
    for (uint32_t peer = 2; peer <= 3; peer++) { /* node 2 leads */
        for (size_t i = 0; i < ARRAY_COUNT(terms); i++) {
            struct link_status told = told_by(rig, 0);
            told.role = ROLE_LEADER;
            told.term = terms[i];
            told.clock_term = terms[i];
            told.clock_state = LOG_CLOCK_SURE;
            told.clock_ns = told.wall_ns + 365 * DAY;
            gossip_on_status(&rig->node, peer, &told);
            assert_int_equal(shown(rig)->time_ns, clock_wall_ns(&rig->clock));
        }
    }
    rig->node.term = 2; /* the right clock of the next leader is still heard */
    struct link_status told = told_by(rig, 0);
    told.clock_term = 2;
    told.clock_state = LOG_CLOCK_SURE;
    told.clock_ns = told.wall_ns - SECOND;
    gossip_on_status(&rig->node, 2, &told);
    assert_int_equal(shown(rig)->time_ns, clock_wall_ns(&rig->clock) - SECOND);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, node_rig_set_up, node_rig_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_wrong_node_that_takes_over_goes_on_with_the_leaders_clock),
        TEST(a_majority_moves_the_ledgers_clock),
        TEST(a_refused_jump_is_shown_and_can_be_allowed_at_any_node),
        TEST(a_persons_word_is_told_to_the_leader),
        TEST(a_follower_shows_what_the_leader_refused),
        TEST(a_forged_clock_moves_nothing),
        TEST(a_clock_of_nonsense_does_no_harm),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
