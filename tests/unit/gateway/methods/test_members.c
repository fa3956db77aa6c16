/* What a node answers to cluster.add, cluster.remove and cluster.lead. */
#include "gateway/methods/members.h"
#include "tests/support/check.h"

static struct cluster_status cluster;
static struct members_wish wished;
static struct failure failure;

static void status(void *data, struct cluster_status *out)
{
    (void)data;
    *out = cluster;
}

static void want(void *data, const struct members_wish *wish)
{
    (void)data;
    wished = *wish;
}

/* Nodes 1 to 3 vote, 4 and 5 only run; 1 leads. */
static int set_up(void **state)
{
    (void)state;
    cluster = (struct cluster_status){.leader = 1, .nodes_count = 5, .ready = true};
    for (uint32_t i = 0; i < 5; i++) {
        cluster.nodes[i] =
            (struct cluster_node){.id = i + 1, .votes = i < 3, .reachable = true, .index = 9000};
    }
    wished = (struct members_wish){.want = MEMBERS_AS_THEY_ARE};
    return 0;
}

static enum code ask(enum members_want what, uint32_t first, uint32_t second)
{
    const struct gateway_backend backend = {.status = status, .members_want = want};
    static struct call call;
    call.rpc.members =
        (struct members_wish){.want = what, .count = second == 0 ? 1 : 2, .nodes = {first, second}};
    failure = (struct failure){0};
    return members_prepare(&backend, &call, &failure);
}

static void nodes_come_and_go_in_pairs(void **state)
{
    (void)state;
    assert_int_equal(ask(MEMBERS_ADD, 4, 0), CODE_FIELD_INVALID);
    assert_int_equal(ask(MEMBERS_REMOVE, 3, 0), CODE_FIELD_INVALID);
    assert_int_equal(wished.want, MEMBERS_AS_THEY_ARE);
    assert_int_equal(ask(MEMBERS_ADD, 4, 5), CODE_OK);
    assert_int_equal(wished.want, MEMBERS_ADD);
    assert_int_equal(wished.count, 2);
    assert_int_equal(ask(MEMBERS_REMOVE, 2, 3), CODE_OK);
    assert_int_equal(wished.want, MEMBERS_REMOVE);
}

static void what_is_so_already_is_not_asked_for(void **state)
{
    (void)state;
    assert_int_equal(ask(MEMBERS_ADD, 1, 2), CODE_OK);
    assert_int_equal(ask(MEMBERS_REMOVE, 4, 0), CODE_OK);
    assert_int_equal(ask(MEMBERS_LEAD, 1, 0), CODE_OK);
    assert_int_equal(wished.want, MEMBERS_AS_THEY_ARE);
}

static void a_removal_cancels_an_add_that_has_not_begun(void **state)
{
    (void)state;
    assert_int_equal(ask(MEMBERS_ADD, 4, 5), CODE_OK);
    cluster.ready = false; /* it may have stalled, and missed that they vote by now */
    assert_int_equal(ask(MEMBERS_REMOVE, 4, 5), CODE_OK);
    assert_int_equal(wished.want, MEMBERS_ADD);
    cluster.ready = true;
    assert_int_equal(ask(MEMBERS_REMOVE, 4, 5), CODE_OK);
    assert_int_equal(wished.want, MEMBERS_REMOVE);
}

static void a_node_that_cannot_cancel_an_add_reports_no_removal(void **state)
{
    (void)state;
    const struct members_wish removal = {MEMBERS_REMOVE, 2, {4, 5}};
    cluster.node = 2;
    assert_true(members_are_so(&cluster, &removal));
    cluster.ready = false;
    assert_false(members_are_so(&cluster, &removal));
    cluster.node = 4; /* a removed node never becomes ready again */
    assert_true(members_are_so(&cluster, &removal));
}

static void a_change_is_not_done_before_it_is_committed(void **state)
{
    (void)state;
    cluster.members_pending = true;
    assert_true(members_are_so(&cluster, &(struct members_wish){MEMBERS_LEAD, 1, {1}}));
    assert_false(members_are_so(&cluster, &(struct members_wish){MEMBERS_ADD, 2, {1, 2}}));
    assert_false(members_are_so(&cluster, &(struct members_wish){MEMBERS_REMOVE, 2, {4, 5}}));
    assert_int_equal(ask(MEMBERS_REMOVE, 4, 5), CODE_OK);
    assert_int_equal(wished.want, MEMBERS_REMOVE);
}

static void who_waits_for_a_vote_is_removed_too(void **state)
{
    (void)state;
    cluster.nodes[3].is_member = true;
    assert_int_equal(ask(MEMBERS_REMOVE, 4, 5), CODE_OK);
    assert_int_equal(wished.want, MEMBERS_REMOVE);
}

/* Node 4 is gone already, and node 2 was replaced while four nodes voted. */
static void a_removal_goes_on_beside_a_member_that_waits_for_its_vote(void **state)
{
    (void)state;
    cluster.nodes[4].votes = true;
    cluster.nodes[1].votes = false;
    assert_int_equal(ask(MEMBERS_REMOVE, 4, 5), CODE_FIELD_INVALID);
    cluster.nodes[1].is_member = true;
    assert_int_equal(ask(MEMBERS_REMOVE, 2, 5), CODE_FIELD_INVALID);
    assert_int_equal(ask(MEMBERS_REMOVE, 5, 0), CODE_FIELD_INVALID);
    cluster.nodes[1].reachable = false;
    assert_int_equal(ask(MEMBERS_REMOVE, 4, 5), CODE_NOT_NOW);
    assert_string_equal(failure.message,
                        "node 2 has no vote yet: it must be up and caught up first");
    assert_int_equal(wished.want, MEMBERS_AS_THEY_ARE);
    cluster.nodes[1].reachable = true;
    assert_int_equal(ask(MEMBERS_REMOVE, 4, 5), CODE_OK);
    assert_int_equal(wished.want, MEMBERS_REMOVE);
    cluster.nodes[4].votes = false;
    assert_false(members_are_so(&cluster, &wished));
    assert_int_equal(ask(MEMBERS_REMOVE, 1, 3), CODE_NOT_NOW);
    assert_string_equal(failure.message,
                        "node 2 has no vote yet: it must be up and caught up first");
    cluster.nodes[1].votes = true;
    assert_true(members_are_so(&cluster, &wished));
}

static void an_add_goes_on_while_a_new_member_copies_the_ledger(void **state)
{
    (void)state;
    cluster.nodes[3].is_member = true;
    cluster.nodes[3].reachable = false;
    assert_int_equal(ask(MEMBERS_ADD, 4, 5), CODE_OK);
    assert_int_equal(wished.want, MEMBERS_ADD);
    assert_int_equal(ask(MEMBERS_LEAD, 4, 0), CODE_NOT_NOW);
}

static void who_must_be_up_first_is_named(void **state)
{
    (void)state;
    cluster.nodes[4].reachable = false;
    assert_int_equal(ask(MEMBERS_ADD, 4, 5), CODE_NOT_NOW);
    assert_string_equal(failure.message, "node 5 is unreachable: start it");
    assert_int_equal(ask(MEMBERS_LEAD, 4, 0), CODE_NOT_NOW);
    cluster.nodes[1].index = 0;
    assert_int_equal(ask(MEMBERS_LEAD, 2, 0), CODE_NOT_NOW);
    cluster.nodes[0].reachable = false;
    assert_int_equal(ask(MEMBERS_LEAD, 1, 0), CODE_NO_LEADER); /* though it seems to be so */
    cluster.leader = 3;
    assert_int_equal(ask(MEMBERS_REMOVE, 2, 3), CODE_NOT_NOW);
    assert_string_equal(
        failure.message,
        "node 1 must be up and caught up first: too few healthy nodes would remain");
    cluster.leader = 0;
    assert_int_equal(ask(MEMBERS_LEAD, 3, 0), CODE_NO_LEADER);
    assert_int_equal(wished.want, MEMBERS_AS_THEY_ARE);
}

static void who_knows_no_members_does_not_judge(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < cluster.nodes_count; i++) {
        cluster.nodes[i].votes = false;
    }
    assert_int_equal(ask(MEMBERS_ADD, 4, 5), CODE_NOT_NOW);
    assert_int_equal(ask(MEMBERS_REMOVE, 2, 3), CODE_NOT_NOW);
}

/* The node is replaying a replacement, during which only two nodes voted. */
static void stale_members_neither_reject_nor_start_nor_complete_a_change(void **state)
{
    (void)state;
    cluster.members_stale = true;
    cluster.node = 4;
    assert_int_equal(ask(MEMBERS_ADD, 4, 5), CODE_NOT_NOW);
    cluster.node = 2;
    cluster.nodes[2].votes = false;
    assert_int_equal(ask(MEMBERS_ADD, 4, 5), CODE_OK);
    assert_int_equal(ask(MEMBERS_REMOVE, 2, 0), CODE_OK);
    assert_int_equal(wished.want, MEMBERS_AS_THEY_ARE);
    assert_false(members_are_so(&cluster, &(struct members_wish){MEMBERS_REMOVE, 2, {3, 4}}));
    assert_int_equal(ask(MEMBERS_LEAD, 2, 0), CODE_OK);
    assert_int_equal(wished.want, MEMBERS_LEAD);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(nodes_come_and_go_in_pairs, set_up),
        cmocka_unit_test_setup(what_is_so_already_is_not_asked_for, set_up),
        cmocka_unit_test_setup(a_removal_cancels_an_add_that_has_not_begun, set_up),
        cmocka_unit_test_setup(a_node_that_cannot_cancel_an_add_reports_no_removal, set_up),
        cmocka_unit_test_setup(a_change_is_not_done_before_it_is_committed, set_up),
        cmocka_unit_test_setup(who_waits_for_a_vote_is_removed_too, set_up),
        cmocka_unit_test_setup(a_removal_goes_on_beside_a_member_that_waits_for_its_vote, set_up),
        cmocka_unit_test_setup(an_add_goes_on_while_a_new_member_copies_the_ledger, set_up),
        cmocka_unit_test_setup(who_must_be_up_first_is_named, set_up),
        cmocka_unit_test_setup(who_knows_no_members_does_not_judge, set_up),
        cmocka_unit_test_setup(stale_members_neither_reject_nor_start_nor_complete_a_change,
                               set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
