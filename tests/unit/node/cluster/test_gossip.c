/* What nodes tell of themselves, and what cluster.status makes of it. */
#include "consensus/raft/internal.h"
#include "node/cluster/cluster.h"
#include "node/recovery/recovery.h"
#include "node/transfer/state.h"
#include "tests/support/check.h"
#include "tests/support/node_rig.h"

#include <string.h>

static struct cluster_status status;

/* Node 2 leads in term 4 and tells so; its clock is 3 ms ahead. */
static void hear(struct node_rig *rig)
{
    struct link_status told = {.role = ROLE_LEADER,
                               .leader = 2,
                               .term = 4,
                               .seq = 50,
                               .index = 60,
                               .wall_ns = clock_wall_ns(&rig->clock) + 3000000,
                               .digest = {{7}},
                               .client_address = TEXT("localhost:2"),
                               .counters_count = METRIC_COUNT};
    told.counters[METRIC_FORWARDS] = 8;
    gossip_on_status(&rig->node, 2, &told);
}

static const struct cluster_node *look(struct node_rig *rig, uint32_t id)
{
    gossip_refresh(&rig->node);
    node_status(&rig->node, &status);
    assert_int_equal(status.nodes_count, 3);
    assert_int_equal(status.nodes[id - 1].id, id);
    return &status.nodes[id - 1];
}

static void a_peer_is_shown_as_it_told(void **state)
{
    struct node_rig *rig = *state;
    hear(rig);
    const struct cluster_node *peer = look(rig, 2);
    assert_true(peer->reachable && peer->term == 4 && peer->seq == 50 && peer->index == 60);
    assert_string_equal(peer->role, "leader");
    assert_string_equal(peer->client_address, "localhost:2");
    assert_true(peer->clock_offset_ns == 3000000 && peer->digest.bytes[0] == 7);
    assert_int_equal(peer->counters[METRIC_FORWARDS], 8);
}

static void members_are_stale_until_the_log_has_the_leaders(void **state)
{
    struct node_rig *rig = *state;
    hear(rig);
    rig->node.leader = 2;
    struct peer_state *leader = node_peer(&rig->node, 2);
    const uint64_t last = 5;
    rig->node.consensus->raft->last_stored = last;
    const struct {
        uint64_t members_index, applied_index;
        bool stale;
    } cases[] = {
        {last + 1, last, true}, {last, last + 9, false}, {0, last + 1, true}, {0, last, false}};
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        leader->log.members_index = cases[i].members_index;
        leader->status.index = cases[i].applied_index;
        (void)look(rig, 2);
        assert_int_equal(status.members_stale, cases[i].stale);
    }
    rig->node.consensus->raft->last_stored = 0;
}

static void what_is_no_address_is_not_shown(void **state)
{
    struct node_rig *rig = *state;
    static const char *const texts[] = {"\xff\xff:2", "a\x1b[2J:2", "localhost", "a b:2", ""};
    hear(rig);
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        const struct link_status told = {.client_address = text_of(texts[i])};
        gossip_on_status(&rig->node, 2, &told);
        assert_string_equal(look(rig, 2)->client_address, "localhost:2");
    }
}

/* Node 4 joined, and has moved since; cluster.conf names node 2. */
static void who_is_in_no_configuration_is_where_it_says(void **state)
{
    struct node_rig *rig = *state;
    struct endpoint *endpoint = &rig->node.consensus->endpoint;
    static const struct consensus_peer known = {.id = 2, .host = "two", .port = 2};
    static const char *const told[] = {"old:7", "new:8"};
    static const char *const hosts[] = {"old", "new"};
    consensus_move(rig->node.consensus, &known);
    assert_non_null(node_meet(&rig->node, 4));
    for (size_t i = 0; i < ARRAY_COUNT(told); i++) {
        const struct link_status link_status = {.peer_address = text_of(told[i])};
        gossip_on_status(&rig->node, 4, &link_status);
        assert_string_equal(endpoint_peer(endpoint, 4)->host, hosts[i]);
        assert_int_equal(endpoint_peer(endpoint, 4)->port, 7 + i);
        gossip_on_status(&rig->node, 2, &link_status);
        assert_string_equal(endpoint_peer(endpoint, 2)->host, "two");
    }
    *endpoint = (struct endpoint){0};
}

static void silent_peers_are_not_reachable(void **state)
{
    struct node_rig *rig = *state;
    hear(rig);
    assert_false(look(rig, 3)->reachable); /* never heard of */
    assert_string_equal(look(rig, 3)->role, "unknown");
    assert_string_equal(look(rig, 3)->client_address, "localhost:3"); /* as cluster.conf says */
    rig->now_ns += (uint64_t)PEER_SILENT_MS * 1000000 - 1;
    assert_true(look(rig, 2)->reachable);
    rig->now_ns += 1;
    assert_false(look(rig, 2)->reachable);
    assert_string_equal(look(rig, 2)->role, "unknown");
    assert_int_equal(look(rig, 2)->seq, 50); /* the last that was known */
    hear(rig);
    assert_true(look(rig, 2)->reachable);
    node_peer(&rig->node, 2)->link_up = false;
    assert_false(look(rig, 2)->reachable);
}

static void the_node_itself_is_always_reachable(void **state)
{
    struct node_rig *rig = *state;
    metric_add(&rig->node.metrics, METRIC_FORWARDS, 3);
    const struct cluster_node *self = look(rig, 1);
    assert_true(self->reachable && self->clock_offset_ns == 0);
    assert_string_equal(self->role, "follower");
    assert_string_equal(self->client_address, "localhost:1");
    assert_int_equal(self->counters[METRIC_FORWARDS], 3);
    assert_true(status.node == 1 && status.leader == 2 && status.term == 1);
    assert_string_equal(status.cluster, "rig");
    const struct digest id = datadir_cluster_id(&rig->config);
    assert_true(digest_equal(&status.cluster_id, &id));
}

static void expect_ready(struct node_rig *rig, const char *reason)
{
    (void)look(rig, 1);
    assert_int_equal(status.ready, reason[0] == '\0');
    assert_string_equal(status.ready_reason, reason);
}

static void a_node_is_ready_when_it_can_serve(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    node_peer(node, 2)->answers = false;
    expect_ready(rig, "the leader is not connected"); /* it could not answer */
    hear(rig);
    expect_ready(rig, "the node is catching up with the leader");
    node_peer(node, 2)->status.index = 1;
    node->leader = 0; /* without a leader the node forgets how far behind it was */
    gossip_refresh(node);
    node->leader = 2;
    expect_ready(rig, "");
    rig->now_ns += (uint64_t)PEER_SILENT_MS * 1000000;
    expect_ready(rig, "the leader is not responding"); /* its connection may hang */
    hear(rig);
    node_peer(node, 2)->status.index = 1;
    expect_ready(rig, "");
    node_peer(node, 2)->status.room = ROOM_REFUSES;
    expect_ready(rig, ""); /* reads still work */
    assert_false(status.payments_accepted);
    node_peer(node, 2)->answers = false;
    expect_ready(rig, "the leader is not connected");
    node->leader = 0;
    expect_ready(rig, "no leader is known");
    node->leader = 1;
    node->role = ROLE_LEADER;
    expect_ready(rig, "the leader has just been elected");
    node_rig_lead(rig);
    expect_ready(rig, "");
    diverge_begin(node, 1, &(struct digest){{1}});
    expect_ready(rig, "the node is comparing its state with its peers");
    node->stop = STOP_DRAIN;
    expect_ready(rig, "the node is stopping");
}

static void expect_hanging(struct node_rig *rig, bool hanging)
{
    node_status(&rig->node, &status);
    assert_int_equal(status.ready, !hanging);
    assert_int_equal(strstr(status.ready_reason, "check its disk") != NULL, hanging);
}

/* Its own last word was that it is ready. */
static void a_node_whose_threads_hang_is_not_ready(void **state)
{
    struct node_rig *rig = *state;
    const uint64_t most_ns = (uint64_t)HANG_MS * 1000000;
    hear(rig);
    node_peer(&rig->node, 2)->status.index = 1;
    gossip_refresh(&rig->node);
    node_rig_step(rig);
    rig->now_ns += most_ns;
    expect_hanging(rig, false);
    rig->now_ns++;
    expect_hanging(rig, true); /* the ledger's thread */
    node_rig_step(rig);
    expect_hanging(rig, false);
    rig->node.gossip_at_ns = UINT64_MAX;
    gossip_tick(&rig->node, rig->now_ns - most_ns - 1);
    expect_hanging(rig, true); /* the core's */
    gossip_tick(&rig->node, rig->now_ns);
    expect_hanging(rig, false);
}

static bool holds_snapshots(struct node_rig *rig, uint64_t reserve_bytes)
{
    rig->config.disk_reserve_bytes = reserve_bytes;
    rig->now_ns += UINT64_C(1000000000);
    gossip_on_status(&rig->node, 2, &(struct link_status){.copy_active = true});
    gossip_tick(&rig->node, rig->now_ns);
    return rig->node.transfer->holds_snapshots;
}

static void a_node_below_its_reserve_retains_no_log_for_a_transfer(void **state)
{
    struct node_rig *rig = *state;
    rig->node.consensus->started = true;
    rig->node.consensus->snapshots.raft = rig->node.consensus->raft;
    assert_true(holds_snapshots(rig, 1));
    assert_false(holds_snapshots(rig, UINT64_MAX / 2));
    rig->node.consensus->started = false;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, node_rig_set_up, node_rig_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_peer_is_shown_as_it_told),
        TEST(members_are_stale_until_the_log_has_the_leaders),
        TEST(what_is_no_address_is_not_shown),
        TEST(silent_peers_are_not_reachable),
        TEST(the_node_itself_is_always_reachable),
        TEST(a_node_is_ready_when_it_can_serve),
        TEST(a_node_whose_threads_hang_is_not_ready),
        TEST(a_node_below_its_reserve_retains_no_log_for_a_transfer),
        TEST(who_is_in_no_configuration_is_where_it_says),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
