/* What peers remember of a node's log, and what a node makes of it. */
#include "node/cluster/cluster.h"
#include "node/recovery/recovery.h"

#include "consensus/raft/internal.h"
#include "tests/support/check.h"
#include "tests/support/child.h"
#include "tests/support/node_rig.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

static const struct consensus_end BEGIN = {3, 50};

enum { RESTARTED = 7 };

static char program[] = "test";
static char restarted[] = "restarted";
static char *restart_arguments[] = {program, restarted, NULL};

/* Node 1 begins with this log; consensus_pause needs no streams. */
static void begin(struct node *node, struct consensus_end end)
{
    node->argv = restart_arguments;
    node->consensus->guard.stored = end;
    list_init(&node->consensus->transport.pumps);
    told_begin(node);
}

static void hear(struct node *node, uint32_t peer, uint64_t run, struct consensus_end end,
                 struct consensus_end told)
{
    const struct link_log log = {
        .raft_id = peer, .run = run, .end = end, .heard_run = node->run, .told = told};
    told_on_log(node, peer, &log);
}

static void raft_hears_nobody_before_all_peers_were_heard(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    begin(node, BEGIN);
    assert_true(node->consensus->transport.paused);
    hear(node, 2, 20, BEGIN, BEGIN);
    told_tick(node);
    assert_true(node->consensus->transport.paused);
    /* Heard, but it has not heard this process: it can not know yet. */
    const struct link_log deaf = {.raft_id = 3, .run = 30, .heard_run = node->run + 2};
    told_on_log(node, 3, &deaf);
    told_tick(node);
    assert_true(node->consensus->transport.paused);
    hear(node, 3, 30, BEGIN, BEGIN);
    told_tick(node);
    assert_false(node->consensus->transport.paused);
}

static void a_silent_peer_is_waited_for_two_election_timeouts(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    begin(node, BEGIN);
    hear(node, 2, 20, BEGIN, BEGIN);
    const uint32_t ticks = 2 * node->config->election_timeout_ms / TICK_MS;
    for (uint32_t i = 1; i < ticks; i++) {
        told_tick(node);
        assert_true(node->consensus->transport.paused);
    }
    told_tick(node);
    assert_false(node->consensus->transport.paused);
}

static void a_peer_remembers_the_furthest_end_of_former_processes(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    begin(node, BEGIN);
    const struct consensus_end none = {0};
    hear(node, 2, 20, (struct consensus_end){3, 90}, none);
    hear(node, 2, 20, (struct consensus_end){4, 80}, none); /* further: a later term */
    struct link_item item;
    told_send(node, node_peer(node, 2));
    assert_true(node_rig_sent(rig, 2, &item));
    assert_int_equal(item.kind, LINK_LOG);
    assert_int_equal(item.log.heard_run, 20);
    assert_int_equal(item.log.told.term, 0);
    assert_int_equal(item.log.end.index, BEGIN.index);
    hear(node, 2, 21, (struct consensus_end){3, 50}, none);
    told_send(node, node_peer(node, 2));
    assert_true(node_rig_sent(rig, 2, &item));
    assert_int_equal(item.log.heard_run, 21);
    assert_true(item.log.told.term == 4 && item.log.told.index == 80);
}

static void learn_of_more(void *data)
{
    struct node *node = data;
    hear(node, 2, 20, BEGIN, (struct consensus_end){3, 51});
    hear(node, 3, 30, BEGIN, (struct consensus_end){3, 99999});
}

static void a_log_that_ends_before_what_was_told_ends_this_life(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    begin(node, BEGIN);
    static char output[65536];
    const int status = child_run(learn_of_more, node, output, sizeof(output));
    assert_int_equal(status, RESTARTED);
    assert_non_null(strstr(output, "reported to node 2 that it had term=3 index=51"));
    /* The next start refuses by itself. */
    assert_true(datadir_is_doubted(node->dir));
    /* What a leader had cut off may be missing. */
    told_on_cut(node, &(struct consensus_end){3, 51});
    told_on_cut(node, &(struct consensus_end){2, 99}); /* never less than before */
    learn_of_more(node);
    assert_true(node_peer(node, 2)->log.judged);
}

static void heard_now(struct node_rig *rig, uint32_t id, uint8_t role, uint32_t leader)
{
    const struct link_status status = {
        .client_address = TEXT("localhost:2"), .role = role, .leader = leader, .term = 1};
    rig->now_ns += (uint64_t)TICK_MS * 1000000;
    gossip_on_status(&rig->node, id, &status);
}

static void follow_the_accuser(void *data)
{
    struct node_rig *rig = data;
    heard_now(rig, 3, ROLE_FOLLOWER, 2);
    told_tick(&rig->node);
}

/* It may be a thief: the node is not ended, notes nothing, and goes on after a while. */
static void one_peer_alone_ends_no_node(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    const uint32_t ticks = RAFT_HEED_TIMEOUTS * node->config->election_timeout_ms / TICK_MS;
    begin(node, BEGIN);
    hear(node, 2, 20, BEGIN, (struct consensus_end){3, 1000000});
    for (uint32_t i = 0; i < 2 * ticks; i++) { /* alone with it, it waits */
        told_tick(node);
    }
    assert_true(node->consensus->transport.paused);
    hear(node, 3, 30, BEGIN, (struct consensus_end){0}); /* it was down, or started anew */
    for (uint32_t i = 0; i < 2 * ticks; i++) {
        heard_now(rig, 3, ROLE_CANDIDATE, 0);
        told_tick(node);
    }
    assert_true(node->consensus->transport.paused);
    node_peer(node, 3)->log.judged = false;
    hear(node, 3, 30, BEGIN, BEGIN);
    static char output[65536];
    assert_int_equal(child_run(follow_the_accuser, rig, output, sizeof(output)), RESTARTED);
    for (uint32_t i = 1; i < ticks; i++) {
        heard_now(rig, 3, ROLE_CANDIDATE, 0);
        told_tick(node);
        assert_true(node->consensus->transport.paused);
    }
    heard_now(rig, 3, ROLE_CANDIDATE, 0);
    told_tick(node);
    assert_false(node->consensus->transport.paused);
}

/* Whoever restarts all others and formats a node anew: they still know that its log had begun. */
static void that_a_log_has_begun_is_never_forgotten(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    const struct consensus_end none = {0};
    begin(node, BEGIN);
    assert_false(told_may_hear(node, 2));
    hear(node, 2, 20, (struct consensus_end){1, 1}, none); /* as `format` left it */
    assert_true(told_may_hear(node, 2));
    assert_false(told_may_hear(node, 3)); /* it may know of more */
    uint32_t count = 0;
    uint64_t noted[NODES_MAX];
    check_ok(datadir_peers_read(node->dir, noted, &count));
    assert_int_equal(count, 0);
    hear(node, 2, 20, (struct consensus_end){2, 5}, none);
    hear(node, 3, 30, (struct consensus_end){2, 9}, none);
    check_ok(datadir_peers_read(node->dir, noted, &count));
    assert_true(count == 2 && noted[0] == 2 && noted[1] == 3);
    for (uint32_t i = 0; i < node->peers_count; i++) {
        node->peers[i].log = (struct peer_log){0};
    }
    begin(node, BEGIN); /* the next process */
    struct link_item item;
    told_send(node, node_peer(node, 2));
    assert_true(node_rig_sent(rig, 2, &item));
    /* More than `format` makes, and no more than it has: a thief's word would last for ever. */
    assert_true(item.log.told.term == 1 && item.log.told.index == 2);
    /* An empty note is as good as none: it is written anew. */
    char path[512];
    (void)snprintf(path, sizeof(path), "%s/peers", datadir_path(node->dir));
    assert_int_equal(truncate(path, 0), 0);
    for (uint32_t i = 0; i < node->peers_count; i++) {
        node->peers[i].log = (struct peer_log){0};
    }
    begin(node, BEGIN);
    hear(node, 2, 20, (struct consensus_end){2, 5}, none);
    check_ok(datadir_peers_read(node->dir, noted, &count));
    assert_true(count == 1 && noted[0] == 2);
}

static void only_peers_that_are_heard_say_what_is_committed(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    begin(node, BEGIN);
    const struct consensus *consensus = node->consensus;
    const struct link_log two = {.raft_id = 2, .run = 20, .committed = {3, 60}};
    const struct link_log three = {.raft_id = 3, .run = 30, .committed = {3, 55}};
    told_on_log(node, 2, &two);
    told_on_log(node, 3, &three);
    struct peer_state *peer = node_peer(node, 2);
    peer->link_up = node_peer(node, 3)->link_up = true;
    peer->heard_at_ns = node_peer(node, 3)->heard_at_ns = clock_monotonic_ns(node->clock);
    told_tick(node);
    assert_true(consensus->heed.peer == 2 && consensus->heed.end.index == 60);
    peer->link_up = false;
    told_tick(node);
    assert_true(consensus->heed.peer == 3 && consensus->heed.end.index == 55);
    node_peer(node, 3)->heard_at_ns = 0;
    told_tick(node);
    assert_int_equal(consensus->heed.end.term, 0);
}

static void a_node_in_two_places_is_noticed_and_a_restarted_one_is_not(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    begin(node, BEGIN);
    const struct peer_log *log = &node_peer(node, 3)->log;
    for (uint64_t run = 1; run < 10; run++) {
        hear(node, 3, run, BEGIN, BEGIN);
        hear(node, 3, run, BEGIN, BEGIN);
    }
    assert_int_equal(log->twice_at_ns, 0);
    hear(node, 3, 8, BEGIN, BEGIN); /* what its old connection had still to say */
    hear(node, 3, 9, BEGIN, BEGIN);
    assert_int_equal(log->twice_at_ns, 0);
    hear(node, 3, 8, BEGIN, BEGIN);
    hear(node, 3, 9, BEGIN, BEGIN);
    assert_true(log->twice_at_ns > 0);
}

static uint64_t raised_term;

bool __wrap_consensus_raise_term(struct consensus *consensus, uint32_t peer, uint64_t term);
bool __wrap_consensus_raise_term(struct consensus *consensus, uint32_t peer, uint64_t term)
{
    (void)consensus;
    (void)peer;
    raised_term = term;
    return true;
}

static bool raises_term_for(struct node *node, uint32_t peer)
{
    raised_term = 0;
    told_on_log(node, peer, &(struct link_log){.raft_id = peer, .run = peer, .wanted_term = 2});
    return raised_term == 2;
}

static void a_disk_that_may_be_formatted_again_keeps_its_term(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    const struct consensus_end formatted = {1, 1};
    begin(node, formatted);
    hear(node, 2, 2, BEGIN, formatted);
    assert_false(raises_term_for(node, 2)); /* node 3 may still report a longer log */
    while (!told_takes_part(node)) {
        told_tick(node);
    }
    assert_true(raises_term_for(node, 2));
    assert_false(raises_term_for(node, 3));
    hear(node, 3, 3, BEGIN, (struct consensus_end){1, 2});
    assert_false(raises_term_for(node, 2));
}

static void sole_voter_tick(void *data)
{
    static char address[] = "1";
    struct node *node = data;
    struct raft_server self = {.id = 1, .address = address, .role = RAFT_VOTER};
    struct raft *raft = node->consensus->raft;
    const struct raft_configuration before = raft->configuration;
    raft->configuration = (struct raft_configuration){.servers = &self, .n = 1};
    told_tick(node);
    raft->configuration = before;
}

/* That leader has not yet committed anything that this node lacks. */
static void a_sole_voter_stops_when_it_meets_a_leader(void **state)
{
    static char output[65536];
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    begin(node, BEGIN);
    hear(node, 2, 20, BEGIN, BEGIN);
    hear(node, 3, 30, BEGIN, BEGIN);
    heard_now(rig, 2, ROLE_FOLLOWER, 0);
    assert_int_equal(child_run(sole_voter_tick, node, output, sizeof(output)), CHILD_RETURNED);
    heard_now(rig, 2, ROLE_LEADER, 2);
    assert_int_equal(child_run(sole_voter_tick, node, output, sizeof(output)), 78);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, node_rig_set_up, node_rig_tear_down)

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], restarted) == 0) {
        return RESTARTED;
    }
    const struct CMUnitTest tests[] = {
        TEST(raft_hears_nobody_before_all_peers_were_heard),
        TEST(a_silent_peer_is_waited_for_two_election_timeouts),
        TEST(a_peer_remembers_the_furthest_end_of_former_processes),
        TEST(a_log_that_ends_before_what_was_told_ends_this_life),
        TEST(one_peer_alone_ends_no_node),
        TEST(that_a_log_has_begun_is_never_forgotten),
        TEST(only_peers_that_are_heard_say_what_is_committed),
        TEST(a_node_in_two_places_is_noticed_and_a_restarted_one_is_not),
        TEST(a_disk_that_may_be_formatted_again_keeps_its_term),
        TEST(a_sole_voter_stops_when_it_meets_a_leader),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
