/* confirm_results on a follower of three nodes, whose request the leader, node 2, has answered. */
#include "node/cluster/cluster.h"
#include "node/request/confirm.h"
#include "node/request/request.h"
#include "tests/support/check.h"
#include "tests/support/node_rig.h"

enum { INDEX = 7, SEQ = 5, LEADER = 2, OTHER = 3 };

static const struct digest right = {{1}};
static const struct digest wrong = {{2}};
static struct node_rig *rig;
static struct call *call;

static void report(uint32_t peer, const struct digest *digest, uint64_t disputed_index)
{
    const struct link_applied applied = {.index = INDEX,
                                         .seq = SEQ,
                                         .digest = *digest,
                                         .disputed_index = disputed_index,
                                         .disputed_term = disputed_index != 0 ? 1 : 0};
    confirm_on_applied(&rig->node, peer, &applied);
}

static void apply(bool disputed)
{
    const struct position position = {.index = INDEX, .seq = SEQ, .term = 1, .digest = right};
    confirm_on_entry(&rig->node, &position, disputed);
}

static void leader_answers(const struct digest *digest)
{
    struct link_item item;
    check_ok(node_submit(&rig->node, call));
    node_inbox(&rig->node);
    assert_true(node_rig_sent(rig, LEADER, &item));
    report(LEADER, digest, 0);
    const struct link_item answer = {.kind = LINK_ANSWER, .ticket = item.ticket, .seq = SEQ};
    forward_on_answer(&rig->node, LEADER, &answer);
    assert_false(node_rig_answered(rig, call));
}

static void check_response(enum code code)
{
    assert_true(node_rig_answered(rig, call));
    assert_int_equal(call->code, code);
}

static int set_up(void **state)
{
    (void)node_rig_set_up(state);
    rig = *state;
    node_rig_confirm(rig);
    call = node_rig_execute(rig, "EUR");
    return 0;
}

static int tear_down(void **state)
{
    confirm_tick(&rig->node, UINT64_MAX);
    confirm_close(&rig->node);
    node_rig_call_free(call);
    return node_rig_tear_down(state);
}

static void the_follower_counts_itself(void **state)
{
    (void)state;
    leader_answers(&right);
    apply(false);
    check_response(CODE_OK);
}

static void a_quorum_without_the_leader_confirms_nothing(void **state)
{
    (void)state;
    leader_answers(&wrong);
    apply(false);
    report(OTHER, &right, 0);
    assert_false(node_rig_answered(rig, call));
    confirm_tick(&rig->node, call->deadline_ns);
    check_response(CODE_UNKNOWN);
}

static void a_repaired_leader_does_not_confirm_its_earlier_response(void **state)
{
    (void)state;
    leader_answers(&wrong);
    apply(false);
    forward_link_down(&rig->node, LEADER);
    report(LEADER, &right, 0);
    check_response(CODE_UNKNOWN);
}

static void a_node_that_disputes_a_check_does_not_count(void **state)
{
    (void)state;
    leader_answers(&right);
    apply(true);
    report(OTHER, &right, INDEX);
    assert_false(node_rig_answered(rig, call));
    report(OTHER, &right, 0);
    check_response(CODE_OK);
}

static void a_peer_without_the_setting_confirms_by_its_status(void **state)
{
    (void)state;
    leader_answers(&right);
    apply(true);
    struct link_status status = {
        .index = INDEX, .seq = SEQ, .digest = right, .flags = PEER_CONFIRMS};
    confirm_on_status(&rig->node, OTHER, &status);
    assert_false(node_rig_answered(rig, call));
    status.flags = 0;
    confirm_on_status(&rig->node, OTHER, &status);
    check_response(CODE_OK);
}

static void a_node_that_lags_confirms_although_the_leader_moves_on(void **state)
{
    (void)state;
    leader_answers(&right);
    const struct link_applied later = {.index = INDEX + 9, .seq = SEQ + 9, .digest = wrong};
    confirm_on_applied(&rig->node, LEADER, &later);
    apply(false);
    check_response(CODE_OK);
}

static void only_a_quorum_of_disputes_overrules_a_leader(void **state)
{
    (void)state;
    rig->node.role = ROLE_LEADER;
    report(LEADER, &right, INDEX);
    assert_false(confirm_leader_disputed(&rig->node));
    report(OTHER, &right, INDEX);
    assert_true(confirm_leader_disputed(&rig->node));
    rig->node.term++;
    assert_false(confirm_leader_disputed(&rig->node));
}

static bool reports_to(uint32_t peer)
{
    bool reports = false;
    for (struct link_item item; node_rig_sent(rig, peer, &item);) {
        reports = reports || (item.kind == LINK_APPLIED && item.applied.index == INDEX);
    }
    return reports;
}

static void only_the_leader_gets_a_report_before_the_tick(void **state)
{
    (void)state;
    confirm_tick(&rig->node, rig->now_ns);
    assert_false(reports_to(LEADER) || reports_to(OTHER));
    apply(false);
    confirm_flush(&rig->node);
    assert_true(reports_to(LEADER));
    assert_false(reports_to(OTHER));
    confirm_tick(&rig->node, rig->now_ns + 1);
    assert_false(reports_to(LEADER));
    assert_true(reports_to(OTHER));
}

static void a_node_without_a_vote_gets_a_report_at_once(void **state)
{
    (void)state;
    node_peer(&rig->node, OTHER)->is_guest = true;
    apply(false);
    confirm_flush(&rig->node);
    assert_true(reports_to(OTHER));
}

/* The number of events that a list finds now. */
static uint32_t events_count(bool oldest_first, bool live)
{
    struct event_filter *const all = NULL;
    const struct query query = {.kind = QUERY_EVENT_LIST,
                                .limit = LIST_ITEMS_MAX,
                                .oldest_first = oldest_first,
                                .live = live,
                                .until_seq = SEQ_MAX,
                                .filters = &all,
                                .filters_count = 1};
    struct buffer answer;
    struct answer_head head;
    buffer_init(&answer, ANSWER_BYTES_MAX);
    check_ok(ledger_scan(rig->node.ledger, &query, &answer));
    struct reader reader = reader_of(answer.data, answer.size);
    check_ok(answer_head_read(&reader, &head));
    buffer_deinit(&answer);
    assert_int_equal(head.seq, head.count);
    return head.count;
}

static void events_wait_for_a_quorum_and_a_list_for_its_seq(void **state)
{
    (void)state;
    node_rig_lead(rig);
    check_ok(node_submit(&rig->node, call));
    node_rig_step(rig);
    node_rig_apply(rig, 1);
    core_events(&rig->node);
    struct call *list = node_rig_read(rig);
    list->kind = CALL_SCAN;
    list->query = (struct query){.kind = QUERY_EVENT_LIST, .live = true};
    list->read_mode = READ_MIN_SEQ;
    list->min_seq = 1;
    check_ok(node_submit(&rig->node, list));
    const struct position own = ledger_thread_position(rig->node.ledger_thread);
    struct link_applied applied = {.index = own.index, .seq = own.seq, .digest = wrong};
    confirm_on_applied(&rig->node, OTHER, &applied);
    node_rig_step(rig);
    assert_false(node_rig_answered(rig, list));
    assert_int_equal(ledger_told(rig->node.ledger) + events_count(true, true), 0);
    check_ok(ledger_commit(rig->node.ledger));
    assert_int_equal(events_count(true, false) + events_count(false, false), 0);

    applied.digest = own.digest;
    confirm_on_applied(&rig->node, LEADER, &applied);
    check_response(CODE_OK);
    assert_int_equal(events_count(true, true) + events_count(false, false), 2);
    node_rig_step(rig);
    assert_true(node_rig_answered(rig, list));
    assert_int_equal(list->code, CODE_OK);
    node_rig_call_free(list);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_follower_counts_itself),
        TEST(a_quorum_without_the_leader_confirms_nothing),
        TEST(a_repaired_leader_does_not_confirm_its_earlier_response),
        TEST(a_node_that_disputes_a_check_does_not_count),
        TEST(a_peer_without_the_setting_confirms_by_its_status),
        TEST(a_node_that_lags_confirms_although_the_leader_moves_on),
        TEST(only_a_quorum_of_disputes_overrules_a_leader),
        TEST(only_the_leader_gets_a_report_before_the_tick),
        TEST(a_node_without_a_vote_gets_a_report_at_once),
        TEST(events_wait_for_a_quorum_and_a_list_for_its_seq),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
