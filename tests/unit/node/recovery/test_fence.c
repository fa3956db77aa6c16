/* This node's log has the entries 11 to 30 of term 3, each with one command. It has applied 20. */
#include "node/recovery/recovery.h"

#include "consensus/raft/internal.h"
#include "node/wiring.h"
#include "tests/support/check.h"
#include "tests/support/node_rig.h"

#include <stdlib.h>

enum { TERM = 3, FIRST = 11, APPLIED = 20, LAST = 30 };

static struct history_mark ledger;

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker requires this name */
struct position __wrap_ledger_thread_position(struct ledger_thread *thread);
struct position __wrap_ledger_thread_position(struct ledger_thread *thread)
{
    (void)thread;
    return (struct position){
        .index = ledger.index, .seq = ledger.seq, .term = ledger.term, .time_ns = ledger.time_ns};
}
/* NOLINTEND(bugprone-reserved-identifier) */

static void number_stamp(const void *bytes, size_t size, struct consensus_stamp *stamp)
{
    (void)size;
    const uint64_t number = *(const uint64_t *)bytes;
    *stamp = (struct consensus_stamp){.id = number, .seq = number, .time_ns = 10 * (int64_t)number};
}

static void entry_add(struct node *node, uint64_t index, enum raft_entry_type type, uint64_t number)
{
    const struct raft_entry entry = {.type = type, .buf = {&number, sizeof(number)}};
    stamps_add(node->consensus, index, &entry, 1);
}

/* The report of a peer that has this history up to the index, and has compared it too. */
static struct link_history at(const struct node *node, uint64_t index)
{
    static uint64_t run;
    return (struct link_history){.run = ++run,
                                 .echo = node->run,
                                 .term = TERM,
                                 .ledger = {index, index, TERM, 10 * (int64_t)index},
                                 .committed = {TERM, index},
                                 .committed_id = index,
                                 .end = {TERM, index},
                                 .shared = {TERM, index},
                                 .shared_id = index};
}

static int set_up(void **state)
{
    (void)node_rig_set_up(state);
    struct node *node = &((struct node_rig *)*state)->node;
    struct raft *raft = node->consensus->raft;
    *raft = (struct raft){.state = RAFT_FOLLOWER, .current_term = TERM, .last_applied = APPLIED};
    raft->trail = (struct raft_trail){.size = 2, .back = 1, .offset = FIRST - 1};
    raft->trail.records = calloc(2, sizeof(*raft->trail.records));
    if (raft->trail.records == NULL) {
        return 1;
    }
    raft->trail.records[0].index = LAST;
    raft->trail.records[0].term = TERM;
    node->consensus->callbacks.entry_stamp = number_stamp;
    stamps_reset(&node->consensus->guard.stamps, FIRST);
    for (uint64_t index = FIRST; index <= LAST; index++) {
        entry_add(node, index, RAFT_COMMAND, index);
    }
    ledger = at(node, APPLIED).ledger;
    return 0;
}

static int tear_down(void **state)
{
    struct consensus *consensus = ((struct node_rig *)*state)->node.consensus;
    stamps_reset(&consensus->guard.stamps, 0);
    free(consensus->raft->trail.records);
    return node_rig_tear_down(state);
}

static bool admits(struct node *node, struct link_history report)
{
    struct peer_state *peer = node_peer(node, 2);
    const struct link_item item = {.kind = LINK_HISTORY, .history = report};
    const bool passes = fence_passes(node, peer, &item);
    assert_int_equal(passes, !fence_peer_differs(node, peer));
    return fence_admits(node, peer);
}

/* Asserts whether a peer at the index is admitted, if one field of its report has this value. */
#define EXPECT(is_admitted, index, field, value)                                                   \
    do {                                                                                           \
        struct link_history changed = at(node, index);                                             \
        changed.field = value;                                                                     \
        assert_int_equal(admits(node, changed), is_admitted);                                      \
    } while (0)

static void a_peer_may_lag_or_lead_by_any_distance(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    for (uint64_t index = 0; index < LAST + 10; index++) {
        assert_true(admits(node, at(node, index)));
    }
    EXPECT(true, 15, committed_id, 0);
    EXPECT(true, 25, committed_id, 99); /* this node's entry there is not committed */
}

static void the_log_shows_another_entry_of_the_same_term(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    EXPECT(false, 15, committed_id, 99);
    EXPECT(false, 15, ledger.seq, 14);
    EXPECT(false, 15, ledger.time_ns, 149);
    EXPECT(false, 25, shared_id, 99);
    assert_int_equal(node_peer(node, 2)->history.match, HISTORY_OTHER_TAIL);
}

static void the_order_shows_a_fork_outside_the_log(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    EXPECT(false, 5, ledger.seq, APPLIED + 1);
    EXPECT(false, 5, ledger.term, TERM + 1);
    EXPECT(false, 5, ledger.time_ns, 201);
    EXPECT(false, 40, ledger.seq, APPLIED - 1);
    EXPECT(false, 40, ledger.term, TERM - 1);
    EXPECT(false, 40, ledger.time_ns, 199);
}

static void a_slower_history_is_found_at_its_next_entry(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    struct link_history report = at(node, 40);
    assert_true(admits(node, report));
    ledger = (struct history_mark){APPLIED + 1, APPLIED + 1, TERM, 405};
    report.ledger = at(node, 50).ledger;
    assert_false(admits(node, report));
    assert_int_equal(fence_outdated_by(node), 2);
    ledger = at(node, 45).ledger;
    assert_false(admits(node, report));
}

static void a_leader_or_a_later_log_must_have_what_is_committed(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    EXPECT(false, LAST + 1, term, TERM - 1);
    node->consensus->raft->state = RAFT_LEADER;
    assert_true(admits(node, at(node, LAST)));
    EXPECT(false, 25, committed_id, 99);
    EXPECT(false, LAST + 1, committed.index, 0); /* it has rejoined with its ledger */
    EXPECT(true, LAST + 1, term, TERM + 1);      /* this leader is deposed */
}

static void each_broken_link_needs_a_new_comparison(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    EXPECT(false, APPLIED, match, HISTORY_OTHER);
    EXPECT(false, APPLIED, echo, 0);
    node_consensus_callbacks().on_link(node, 2, false);
    EXPECT(true, APPLIED, echo, node->run + 1);
    EXPECT(false, APPLIED, echo, node->run);
    const struct link_item earlier_release = {.kind = LINK_LOG, .log.run = UINT64_MAX};
    assert_true(fence_passes(node, node_peer(node, 2), &earlier_release));
    assert_true(fence_admits(node, node_peer(node, 2)));
}

static void two_quorums_of_different_eras_differ_even_when_idle(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    struct link_history forced = at(node, 40);
    forced.pays = true;
    forced.term = forced.committed.term = forced.end.term = TERM + RAFT_FORCED_TERMS;
    assert_true(admits(node, forced));
    struct peer_state *leader = node_peer(node, 3);
    leader->heard_at_ns = rig->now_ns;
    leader->history.report.pays = true;
    node->leader = leader->id;
    node->term = TERM;
    fence_tick(node, rig->now_ns);
    assert_false(admits(node, forced));
    forced.pays = false;
    assert_false(admits(node, forced));
    forced.committed.term = TERM; /* nobody has followed its `proceed` */
    assert_true(admits(node, forced));
}

static void hear(struct node *node, uint32_t id, struct link_history report)
{
    report.raft_id = id;
    (void)fence_passes(node, node_peer(node, id),
                       &(struct link_item){.kind = LINK_HISTORY, .history = report});
}

/* The report of a peer that has committed in the next era, and has no quorum now. */
static struct link_history in_next_era(const struct node *node)
{
    struct link_history report = at(node, 40);
    report.term = report.committed.term = report.end.term = TERM + RAFT_FORCED_TERMS;
    report.shared = (struct consensus_end){0};
    return report;
}

static void only_a_node_that_lags_by_an_era_ignores_others_that_do(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    struct link_history lagging = at(node, 15);
    struct link_history uncompared = in_next_era(node);
    uncompared.echo = 0;
    hear(node, 3, uncompared);
    assert_true(admits(node, lagging));
    hear(node, 3, in_next_era(node));
    assert_false(admits(node, lagging));
    assert_true(fence_admits(node, node_peer(node, 3)));

    rig->now_ns += (PEER_CONNECT_MS + PEER_SILENT_MS) * UINT64_C(1000000);
    assert_true(admits(node, lagging));
    node->consensus->raft->trail.records[0].term = TERM + RAFT_FORCED_TERMS;
    node->consensus->raft->last_applied = 0; /* it does not know that its log is committed */
    hear(node, 3, in_next_era(node));
    assert_true(admits(node, lagging));
}

static void a_new_disk_does_not_pass_on_the_term_of_another_history(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    struct link_history empty = at(node, 0);
    empty.term = TERM + RAFT_FORCED_TERMS;
    assert_true(admits(node, empty)); /* an interrupted `proceed` also raises the term */
    struct link_history other = in_next_era(node);
    other.match = HISTORY_FORKED;
    hear(node, 3, other);
    assert_false(admits(node, empty));
    assert_true(admits(node, at(node, 0)));
    node->consensus->raft->current_term = empty.term;
    assert_false(admits(node, at(node, 15)));
    assert_true(admits(node, in_next_era(node)));
}

static void a_lagging_node_hears_a_leader_of_an_earlier_release(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    hear(node, 3, in_next_era(node));
    node_peer(node, 2)->log.end = in_next_era(node).end;
    assert_true(fence_admits(node, node_peer(node, 2)));
}

static void the_latest_of_two_eras_counts(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    struct link_history latest = in_next_era(node);
    latest.term = latest.committed.term = latest.end.term = TERM + 2 * RAFT_FORCED_TERMS;
    hear(node, 3, latest);
    assert_false(admits(node, in_next_era(node)));
}

static struct link_history report_for(struct node_rig *rig, uint32_t id)
{
    struct link_item item;
    fence_send(&rig->node, node_peer(&rig->node, id));
    assert_true(node_rig_sent(rig, id, &item));
    return item.history;
}

/* Moves this log to the next era. Returns the report of a peer that still pays in the first. */
static struct link_history era_leave(struct node *node)
{
    node->consensus->raft->trail.records[0].term = TERM + RAFT_FORCED_TERMS;
    struct link_history report = at(node, 15);
    report.pays = true;
    report.match = HISTORY_OTHER;
    return report;
}

static bool is_left_behind(struct node *node, uint32_t sender, struct link_history report)
{
    hear(node, sender, report);
    return fence_is_left_behind(node, 3);
}

static void a_peer_is_left_behind_while_it_goes_on_in_an_earlier_era(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    const struct link_history paying = era_leave(node);
    struct link_history others[] = {paying, paying, paying, paying};
    others[0].pays = false;
    others[1].match = HISTORY_SAME;
    others[2].term += RAFT_FORCED_TERMS;
    others[3].term = others[3].end.term = TERM + RAFT_FORCED_TERMS;
    for (size_t i = 0; i < ARRAY_COUNT(others); i++) {
        assert_true(is_left_behind(node, 3, paying));
        assert_false(is_left_behind(node, 3, others[i]));
    }
    others[0].match = HISTORY_FORKED;
    assert_true(is_left_behind(node, 3, others[0]));
    assert_false(fence_is_left_behind(node, 2));
    assert_false(fence_is_left_behind(node, 0));
    rig->now_ns += PEER_SILENT_MS * UINT64_C(1000000);
    assert_false(fence_is_left_behind(node, 3));
}

static void a_witness_needs_this_history_and_era(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    (void)era_leave(node);
    struct link_history witness = at(node, APPLIED);
    witness.term = witness.end.term = TERM + RAFT_FORCED_TERMS;
    witness.left_behind[1] = 3;
    struct link_history others[] = {witness, witness, witness, witness};
    others[0].match = HISTORY_OTHER;
    others[1].echo = 0; /* it has not heard this process */
    others[2].end.term -= RAFT_FORCED_TERMS;
    others[3].end.term += RAFT_FORCED_TERMS;
    for (size_t i = 0; i < ARRAY_COUNT(others); i++) {
        assert_false(is_left_behind(node, 2, others[i]));
        assert_true(is_left_behind(node, 2, witness));
    }
    rig->now_ns += PEER_SILENT_MS * UINT64_C(1000000);
    assert_false(fence_is_left_behind(node, 3));
}

static void a_witness_asks_again_after_each_restart_of_a_peer(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    struct link_history paying = era_leave(node);
    for (uint32_t starts = 0; starts < 2; starts++) {
        hear(node, 2, at(node, APPLIED));
        hear(node, 3, paying); /* it may have been on its way for long */
        assert_int_equal(report_for(rig, 2).left_behind[1], 0);
        paying.echo = report_for(rig, 3).ticket;
        hear(node, 3, paying);
        assert_int_equal(report_for(rig, 2).left_behind[1], 3);
    }
    const struct link_item earlier_release = {.kind = LINK_LOG, .log.run = UINT64_MAX};
    assert_true(fence_passes(node, node_peer(node, 2), &earlier_release));
    assert_int_equal(report_for(rig, 3).ticket, paying.echo);
}

static void a_report_names_the_entry_where_raft_would_join_the_logs(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    static const uint64_t cases[][3] = {
        {TERM, 25, 25}, {TERM + 1, 25, 25}, {TERM + 1, 40, LAST}, {TERM - 1, 25, 0}, {TERM, 5, 0}};
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct link_item item;
        node_peer(node, 2)->history.report.end = (struct consensus_end){cases[i][0], cases[i][1]};
        fence_send(node, node_peer(node, 2));
        assert_true(node_rig_sent(*state, 2, &item));
        assert_int_equal(item.history.shared.index, cases[i][2]);
        assert_int_equal(item.history.shared_id, cases[i][2]);
    }
}

static void a_sole_voter_ignores_only_a_history_from_before_its_shrink(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    node->voters = 1;
    node->votes = true;
    struct link_item item = {.kind = LINK_HISTORY, .history = at(node, 40)};
    item.history.ledger.term = item.history.committed.term = TERM - 1;
    assert_true(fence_passes(node, node_peer(node, 2), &item));
    short_log_on_change(node, &(struct voters_change){.at = {TERM, 5}, .after = {{1}, 1}});
    assert_false(fence_passes(node, node_peer(node, 2), &item));
    item.history.committed.term = TERM;
    assert_true(fence_passes(node, node_peer(node, 2), &item));
}

static void a_node_that_repairs_itself_avoids_a_quorum_of_an_earlier_era(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    struct endpoint endpoint = {.identity.raft_id = 1};
    struct handshake peer = {.kind = CONNECTION_COPY, .from = 2, .to = 1, .standing.pays = true};
    short_log_on_change(node, &(struct voters_change){.at = {RAFT_FORCED_TERMS, 5}});
    endpoint.standing = fence_stored_standing(node); /* that change is not committed */
    assert_int_equal(endpoint_check(&endpoint, &peer, 2), REFUSAL_NONE);
    agreed_store(node, &(struct position){.level = 1, .index = 6, .term = RAFT_FORCED_TERMS + 1});
    endpoint.standing = fence_stored_standing(node);
    assert_int_equal(endpoint_check(&endpoint, &peer, 2), REFUSAL_EARLIER);
    peer.standing.pays = false; /* it may only lag */
    assert_int_equal(endpoint_check(&endpoint, &peer, 2), REFUSAL_NONE);
}

static void stamps_follow_truncations_and_snapshots(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    struct consensus *consensus = node->consensus;
    consensus->raft->trail.offset = 18;
    entry_add(node, 25, RAFT_COMMAND, 77);
    entry_add(node, 26, RAFT_BARRIER, 0);
    static const uint64_t ids[] = {0, 19, 20, 21, 22, 23, 24, 77, 77, 0};
    for (size_t i = 0; i < ARRAY_COUNT(ids); i++) {
        assert_int_equal(consensus_stamp_at(consensus, 18 + i).id, ids[i]);
    }
    assert_int_equal(consensus->guard.stamps.list.size, 9 * sizeof(struct consensus_stamp));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_peer_may_lag_or_lead_by_any_distance),
        TEST(the_log_shows_another_entry_of_the_same_term),
        TEST(the_order_shows_a_fork_outside_the_log),
        TEST(a_slower_history_is_found_at_its_next_entry),
        TEST(a_leader_or_a_later_log_must_have_what_is_committed),
        TEST(each_broken_link_needs_a_new_comparison),
        TEST(two_quorums_of_different_eras_differ_even_when_idle),
        TEST(only_a_node_that_lags_by_an_era_ignores_others_that_do),
        TEST(a_new_disk_does_not_pass_on_the_term_of_another_history),
        TEST(a_lagging_node_hears_a_leader_of_an_earlier_release),
        TEST(the_latest_of_two_eras_counts),
        TEST(a_peer_is_left_behind_while_it_goes_on_in_an_earlier_era),
        TEST(a_witness_needs_this_history_and_era),
        TEST(a_witness_asks_again_after_each_restart_of_a_peer),
        TEST(a_report_names_the_entry_where_raft_would_join_the_logs),
        TEST(a_sole_voter_ignores_only_a_history_from_before_its_shrink),
        TEST(a_node_that_repairs_itself_avoids_a_quorum_of_an_earlier_era),
        TEST(stamps_follow_truncations_and_snapshots),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
