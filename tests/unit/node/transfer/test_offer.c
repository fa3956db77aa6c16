/* A state that a leader offers: what is believed, and what the next start makes of it. */
#include "consensus/raft/internal.h"
#include "node/cluster/cluster.h"
#include "node/datadir/offer_marker.h"
#include "node/recovery/recovery.h"
#include "node/request/request.h"
#include "node/transfer/state.h"
#include "node/transfer/transfer.h"
#include "tests/support/check.h"
#include "tests/support/child.h"
#include "tests/support/node_rig.h"

#include <unistd.h>

static const struct consensus_end OFFER = {3, 900};

enum { DROPPED = 3, TAKEN = 4 };

/* In a child: who believes the offer ends the process, here with EXIT_DONE. */
static void look(void *data)
{
    struct node *node = data;
    atomic_store(&node->admission.closed, true);
    _exit(offer_look(node, 2, &OFFER) ? TAKEN : DROPPED);
}

static int looked(struct node *node)
{
    static char output[4096];
    return child_run(look, node, output, sizeof(output));
}

static void nobody_who_has_not_applied_it_offers_a_state(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    assert_int_equal(looked(node), DROPPED);
    const struct link_log log = {.raft_id = 2, .run = 20, .committed = {3, 899}};
    told_on_log(node, 2, &log);
    assert_int_equal(looked(node), DROPPED);
    /* Raft may take what the ledger has reached. */
    assert_true(offer_look(node, 2, &(struct consensus_end){3, 0}));
}

/* Node 2 says that it has applied more than is offered; node 3 where its log ends. */
static void told(struct node_rig *rig, uint64_t end_of_3)
{
    const struct link_log log = {.raft_id = 2, .run = 20, .end = {3, 901}, .committed = {3, 901}};
    const struct link_log other = {.raft_id = 3, .run = 30, .end = {3, end_of_3}};
    const struct link_status status = {.term = 3};
    for (uint32_t peer = 2; peer <= 3; peer++) {
        gossip_on_status(&rig->node, peer, &status);
        told_on_log(&rig->node, peer, peer == 2 ? &log : &other);
    }
}

/* The first offer is remembered; the next one comes. */
static int looked_again(struct node_rig *rig)
{
    assert_false(offer_look(&rig->node, 2, &OFFER));
    rig->now_ns += (uint64_t)RAFT_INSTALL_SNAPSHOT_MS * 1000000;
    return looked(&rig->node);
}

static void what_the_others_lack_is_not_committed(void **state)
{
    struct node_rig *rig = *state;
    rig->node.leader = 3;
    told(rig, 899);
    assert_int_equal(looked_again(rig), DROPPED);
    told(rig, 900);
    assert_int_equal(looked_again(rig), EXIT_DONE);
}

/* A disk forgot it, another node was away: who still has it leads, and nobody else does. */
static void the_last_one_that_has_it_may_offer_it(void **state)
{
    struct node_rig *rig = *state;
    told(rig, 899);
    rig->node.leader = 0;
    assert_int_equal(looked_again(rig), EXIT_DONE);
    told(rig, 899);
    rig->node.peers[1].status.leader = 3;
    assert_int_equal(looked(&rig->node), DROPPED);
}

/* Who is not heard may have it: two nodes must be able to go on. */
static void a_silent_node_denies_nothing(void **state)
{
    struct node_rig *rig = *state;
    rig->node.leader = 3;
    told(rig, 899);
    rig->now_ns += (uint64_t)PEER_SILENT_MS * 1000000 + 1;
    assert_int_equal(looked_again(rig), EXIT_DONE);
}

static void who_still_moves_needs_no_state(void **state)
{
    struct node_rig *rig = *state;
    told(rig, 900);
    assert_false(offer_look(&rig->node, 2, &OFFER));
    struct call *call = node_rig_execute(rig, "EUR");
    node_rig_lead(rig);
    check_ok(node_submit(&rig->node, call));
    node_rig_step(rig);
    node_rig_apply(rig, 4);
    assert_true(node_rig_answered(rig, call));
    node_rig_call_free(call);
    rig->now_ns += (uint64_t)RAFT_INSTALL_SNAPSHOT_MS * 1000000;
    assert_int_equal(looked(&rig->node), DROPPED);
    assert_int_equal(looked_again(rig), EXIT_DONE);
}

static void who_gave_a_wrong_state_rests(void **state)
{
    struct node_rig *rig = *state;
    told(rig, 900);
    rig->node.transfer->peers[0].rests_until_ms =
        rig->now_ns / 1000000 + 5 * RAFT_INSTALL_SNAPSHOT_MS;
    assert_int_equal(looked_again(rig), DROPPED);
    rig->node.transfer->peers[0].rests_until_ms = 0;
    assert_int_equal(looked_again(rig), EXIT_DONE);
}

static void an_offered_state_is_fetched_once(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    told(rig, 900);
    assert_int_equal(looked_again(rig), EXIT_DONE);
    struct consensus_manifest manifest = {0};
    bool offered = false;
    check_ok(offer_or_need(node, &manifest, &offered));
    assert_true(offered && manifest.index == OFFER.index && manifest.term == OFFER.term);
    check_status(offer_or_need(node, &manifest, &offered), STATUS_NOT_FOUND);
    assert_false(offered);
}

static void an_offer_keeps_the_addresses_of_unlisted_peers(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    const struct offer_marker offer = {.end = OFFER,
                                       .unlisted = {{.id = 2, .host = "listed-since", .port = 1},
                                                    {.id = 9, .host = "::1", .port = 7109},
                                                    {.id = node->id, .host = "itself", .port = 1}},
                                       .unlisted_count = 3};
    check_ok(offer_marker_write(datadir_fd(node->dir), &offer));
    bool offered = false;
    check_ok(offer_or_need(node, &(struct consensus_manifest){0}, &offered));
    assert_true(offered && node->peers_count == 3 && node->peers[2].id == 9);
    assert_true(node->addresses[3].id == 9 && node->addresses[3].port == 7109);
    assert_string_equal(node->addresses[3].host, "::1");
}

/* A ledger that was given up is not gone on with, whatever was offered. */
static void a_needed_state_comes_first(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    const struct consensus_manifest needed = {.index = 7};
    check_ok(offer_marker_write(datadir_fd(node->dir), &(struct offer_marker){.end = OFFER}));
    check_ok(datadir_needs_state_write(node->dir, &needed));
    struct consensus_manifest manifest = {0};
    bool offered = true;
    check_ok(offer_or_need(node, &manifest, &offered));
    assert_false(offered);
    assert_int_equal(manifest.index, 7);
    check_ok(datadir_needs_state_clear(node->dir));
    check_status(offer_or_need(node, &manifest, &offered), STATUS_NOT_FOUND);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, node_rig_set_up, node_rig_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(nobody_who_has_not_applied_it_offers_a_state),
        TEST(what_the_others_lack_is_not_committed),
        TEST(the_last_one_that_has_it_may_offer_it),
        TEST(a_silent_node_denies_nothing),
        TEST(who_still_moves_needs_no_state),
        TEST(who_gave_a_wrong_state_rests),
        TEST(an_offered_state_is_fetched_once),
        TEST(an_offer_keeps_the_addresses_of_unlisted_peers),
        TEST(a_needed_state_comes_first),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
