/* Where calls go: to the ledger, to the leader, or back to the client. */
#include "node/apply/commit_pace.h"
#include "node/cluster/cluster.h"
#include "node/request/request.h"
#include "node/wiring.h"
#include "tests/support/check.h"
#include "tests/support/node_rig.h"

static void submit(struct node_rig *rig, struct call *call)
{
    check_ok(node_submit(&rig->node, call));
    node_inbox(&rig->node);
    node_rig_step(rig);
}

static void expect_code(struct node_rig *rig, struct call *call, enum code code)
{
    assert_true(node_rig_answered(rig, call));
    assert_int_equal(call->code, code);
    node_rig_call_free(call);
}

/* What the core does with a barrier that the ledger thread has answered. */
static void barrier_event(struct node_rig *rig)
{
    struct list events;
    list_init(&events);
    assert_int_equal(queue_pop_all(&rig->node.events, &events), 1);
    struct job *job = ledger_event_job(list_pop(&events));
    assert_int_equal(job->queued.kind, LEDGER_EVENT_BARRIER);
    node_barrier_done(&rig->node, job, job->request.code);
    node_rig_step(rig);
}

static void a_leader_keeps_its_requests(void **state)
{
    struct node_rig *rig = *state;
    struct link_item item;
    node_rig_lead(rig);
    struct call *call = node_rig_execute(rig, "EUR");
    submit(rig, call);
    assert_false(node_rig_answered(rig, call));
    node_rig_apply(rig, 1);
    assert_true(node_rig_answered(rig, call));
    assert_true(call->outcomes_count == 1 && call->seq == 1);
    assert_false(node_rig_sent(rig, 2, &item) || node_rig_sent(rig, 3, &item));
    expect_code(rig, call, CODE_OK);
}

static void a_follower_forwards_to_the_leader(void **state)
{
    struct node_rig *rig = *state;
    struct call *call = node_rig_execute(rig, "EUR");
    const size_t size = call->request.size;
    submit(rig, call);
    struct link_item item;
    assert_true(node_rig_sent(rig, 2, &item));
    assert_int_equal(item.kind, LINK_REQUEST);
    assert_int_equal(item.bytes.size, size);
    assert_false(node_rig_sent(rig, 3, &item));
    assert_false(node_rig_answered(rig, call));
    forward_link_down(&rig->node, 2);
    expect_code(rig, call, CODE_UNKNOWN); /* the leader may have it */
}

static void without_a_leader_a_request_is_refused(void **state)
{
    struct node_rig *rig = *state;
    rig->node.leader = 0;
    struct call *call = node_rig_execute(rig, "EUR");
    submit(rig, call);
    expect_code(rig, call, CODE_NO_LEADER);
    rig->node.leader = 2;
    node_peer(&rig->node, 2)->answers = false;
    call = node_rig_execute(rig, "EUR");
    submit(rig, call);
    expect_code(rig, call, CODE_NO_LEADER);
}

/* After a cut that was healed each of the two ways comes back by itself. */
static void a_leader_is_asked_once_it_can_answer(void **state)
{
    struct node_rig *rig = *state;
    const struct consensus_callbacks callbacks = node_consensus_callbacks();
    struct link_item item;
    struct call *before = node_rig_execute(rig, "EUR");
    submit(rig, before);
    assert_true(node_rig_sent(rig, 2, &item));
    callbacks.on_link(&rig->node, 2, false);
    expect_code(rig, before, CODE_UNKNOWN); /* at once: nobody will say */
    callbacks.on_link(&rig->node, 2, true);
    struct call *early = node_rig_execute(rig, "EUR");
    submit(rig, early);
    assert_false(node_rig_sent(rig, 2, &item));
    const struct link_status status = {
        .client_address = TEXT("localhost:2"), .term = 1, .role = ROLE_LEADER};
    gossip_on_status(&rig->node, 2, &status);
    node_inbox(&rig->node);
    assert_true(node_rig_sent(rig, 2, &item));
    callbacks.on_link(&rig->node, 2, false);
    expect_code(rig, early, CODE_UNKNOWN);
}

static void a_new_leader_lets_requests_wait_for_its_epoch(void **state)
{
    struct node_rig *rig = *state;
    rig->node.role = ROLE_LEADER;
    rig->node.leader = 1;
    struct call *call = node_rig_execute(rig, "EUR");
    submit(rig, call);
    assert_false(node_rig_answered(rig, call));
    assert_false(list_empty(&rig->node.epoch_jobs));
    struct job *job = CONTAINER_OF(rig->node.epoch_jobs.next, struct job, node);
    node_rig_lead(rig);
    node_route(&rig->node, job);
    assert_true(list_empty(&rig->node.epoch_jobs));
    node_rig_step(rig);
    node_rig_apply(rig, 1);
    expect_code(rig, call, CODE_OK);
}

static void a_job_is_routed_a_few_times_only(void **state)
{
    struct node_rig *rig = *state;
    rig->node.role = ROLE_LEADER; /* without an epoch: it comes back again and again */
    struct call *call = node_rig_execute(rig, "EUR");
    submit(rig, call);
    for (int i = 1; i < BOUNCES_MAX; i++) {
        node_route(&rig->node, CONTAINER_OF(rig->node.epoch_jobs.next, struct job, node));
        assert_false(node_rig_answered(rig, call));
    }
    node_route(&rig->node, CONTAINER_OF(rig->node.epoch_jobs.next, struct job, node));
    expect_code(rig, call, CODE_NO_LEADER);
}

static void what_is_too_much_is_not_taken(void **state)
{
    struct node_rig *rig = *state;
    struct call *call = node_rig_execute(rig, "EUR");
    const size_t size = call->request.size;
    atomic_store(&rig->node.admission.full, true);
    check_status(node_submit(&rig->node, call), STATUS_FULL);
    assert_int_equal(call->request.size, size); /* the caller still has it */
    atomic_store(&rig->node.admission.full, false);
    atomic_store(&rig->node.admission.closed, true);
    check_status(node_submit(&rig->node, call), STATUS_CLOSED);
    assert_false(node_rig_answered(rig, call));
    node_rig_call_free(call);
}

/* Fills the entries in flight and leaves so many commands waiting; the calls in order. */
static void backlog_make(struct node_rig *rig, struct call *calls[ENTRIES_WINDOW + 1],
                         uint32_t waiting)
{
    node_rig_lead(rig);
    for (uint32_t i = 0; i <= ENTRIES_WINDOW; i++) {
        calls[i] = node_rig_batch(rig, i < ENTRIES_WINDOW ? 1 : waiting);
        submit(rig, calls[i]);
        node_rig_step(rig);
    }
}

static void backlog_free(struct node_rig *rig, struct call *calls[ENTRIES_WINDOW + 1])
{
    ledger_thread_stop(rig->node.ledger_thread);
    for (uint32_t i = 0; i <= ENTRIES_WINDOW; i++) {
        assert_true(node_rig_answered(rig, calls[i]));
        node_rig_call_free(calls[i]);
    }
}

static void behind_a_long_wait_nothing_more_is_taken(void **state)
{
    struct node_rig *rig = *state;
    struct call *calls[ENTRIES_WINDOW + 1];
    backlog_make(rig, calls, ENTRY_COMMANDS_ENOUGH);
    rig->now_ns += (BACKLOG_MS_MAX - 1) * UINT64_C(1000000);
    assert_false(node_busy(&rig->node));
    rig->now_ns += UINT64_C(1000000);
    assert_true(node_busy(&rig->node));
    struct call *call = node_rig_execute(rig, "EUR");
    check_status(node_submit(&rig->node, call), STATUS_FULL);
    struct call *read = node_rig_read(rig);
    read->read_mode = READ_STALE; /* reads cost no entry */
    submit(rig, read);
    expect_code(rig, read, CODE_OK);
    ledger_thread_epoch_end(rig->node.ledger_thread); /* nothing waits any more */
    node_rig_step(rig);
    assert_false(node_busy(&rig->node));
    node_rig_call_free(call);
    backlog_free(rig, calls);
}

/* However fast they came: nobody has waited yet. A larger one leaves room for smaller ones. */
static void too_many_commands_are_not_taken_at_all(void **state)
{
    enum { MORE_MAX = 32 };
    struct node_rig *rig = *state;
    struct call *calls[ENTRIES_WINDOW + 1];
    backlog_make(rig, calls, ENTRY_COMMANDS_ENOUGH);
    struct call *more[MORE_MAX];
    uint32_t count = 0;
    for (uint32_t room = BACKLOG_COMMANDS_MAX - ENTRY_COMMANDS_ENOUGH; room > 0; count++) {
        const uint32_t most = (room - 1) / 2 + 1;
        if (most < ENTRY_COMMANDS_ENOUGH) {
            struct call *larger = node_rig_batch(rig, most + 1);
            check_status(node_submit(&rig->node, larger), STATUS_FULL);
            node_rig_call_free(larger);
        }
        assert_false(node_busy(&rig->node));
        assert_true(count < MORE_MAX);
        const uint32_t size = most < ENTRY_COMMANDS_ENOUGH ? most : ENTRY_COMMANDS_ENOUGH;
        more[count] = node_rig_batch(rig, size);
        atomic_store(&rig->node.admission.window_parts, NODE_REQUESTS_MAX * WINDOW_GROWTH);
        submit(rig, more[count]); /* still in the queue */
        room -= size;
    }
    assert_true(node_busy(&rig->node));
    node_rig_step(rig); /* taken, and waiting */
    assert_true(node_busy(&rig->node));
    struct call *call = node_rig_execute(rig, "EUR");
    check_status(node_submit(&rig->node, call), STATUS_FULL);
    node_rig_call_free(call);
    backlog_free(rig, calls);
    for (uint32_t i = 0; i < count; i++) {
        assert_true(node_rig_answered(rig, more[i]));
        node_rig_call_free(more[i]);
    }
}

/* One request may cost as much as all others may together: the next such one is refused, and they
 * are not. A payment counts as often as it has legs. */
static void who_brings_much_fills_only_his_own_backlog(void **state)
{
    enum { COUNT = BACKLOG_COMMANDS_MAX / LEGS_MAX, BULK = ENTRY_COMMANDS_ENOUGH / LEGS_MAX + 1 };
    struct node_rig *rig = *state;
    struct call *calls[ENTRIES_WINDOW + 1];
    struct call *single = node_rig_execute(rig, "EUR");
    struct call *bulk = node_rig_legs(rig, BULK);
    backlog_make(rig, calls, 1);
    struct call *much = node_rig_legs(rig, COUNT);
    submit(rig, much);
    for (int step = 0; step < 2; step++) {
        check_status(node_submit(&rig->node, bulk), STATUS_FULL);
        assert_true(admission_window_open(&rig->node.admission));
        assert_false(node_busy(&rig->node));
        node_rig_step(rig);
        rig->now_ns += 2 * BACKLOG_MS_MAX * UINT64_C(1000000);
    }
    submit(rig, single);
    ledger_thread_epoch_end(rig->node.ledger_thread); /* nothing waits any more */
    node_rig_step(rig);
    assert_false(ledger_thread_behind(rig->node.ledger_thread, BULK * LEGS_MAX, rig->now_ns));
    node_rig_call_free(bulk);
    backlog_free(rig, calls);
    struct call *taken[] = {single, much};
    for (size_t i = 0; i < ARRAY_COUNT(taken); i++) {
        assert_true(node_rig_answered(rig, taken[i]));
        node_rig_call_free(taken[i]);
    }
}

static void what_the_next_entry_takes_may_wait_for_long(void **state)
{
    struct node_rig *rig = *state;
    struct call *calls[ENTRIES_WINDOW + 1];
    backlog_make(rig, calls, ENTRY_COMMANDS_ENOUGH - 1);
    rig->now_ns += 4 * BACKLOG_MS_MAX * UINT64_C(1000000);
    assert_false(node_busy(&rig->node));
    backlog_free(rig, calls);
}

static void a_leader_short_of_disk_takes_no_payments(void **state)
{
    struct node_rig *rig = *state;
    node_rig_lead(rig);
    atomic_store(&rig->node.admission.disk_short, true);
    struct call *call = node_rig_execute(rig, "EUR");
    submit(rig, call);
    expect_code(rig, call, CODE_STORAGE_FULL);
    struct call *read = node_rig_read(rig);
    read->read_mode = READ_STALE;
    submit(rig, read);
    expect_code(rig, read, CODE_OK);
}

static void stale_reads_are_answered_here(void **state)
{
    struct node_rig *rig = *state;
    struct link_item item;
    struct call *call = node_rig_read(rig);
    call->read_mode = READ_STALE;
    submit(rig, call);
    assert_false(node_rig_sent(rig, 2, &item));
    expect_code(rig, call, CODE_OK);
}

static void a_read_of_a_seq_waits_for_it(void **state)
{
    struct node_rig *rig = *state;
    node_rig_lead(rig);
    struct call *read = node_rig_read(rig);
    read->read_mode = READ_MIN_SEQ;
    read->min_seq = 1;
    submit(rig, read);
    assert_false(node_rig_answered(rig, read));
    assert_int_equal(atomic_load(&rig->node.admission.reads[READ_MIN_SEQ]), 1);
    assert_int_equal(atomic_load(&rig->node.admission.jobs), 0);
    struct call *call = node_rig_execute(rig, "EUR");
    submit(rig, call);
    node_rig_apply(rig, 1);
    expect_code(rig, call, CODE_OK);
    expect_code(rig, read, CODE_OK);
}

static void reads_share_a_barrier_and_later_ones_the_next(void **state)
{
    struct node_rig *rig = *state;
    node_rig_lead(rig);
    struct call *reads[3];
    for (int i = 0; i < 2; i++) {
        reads[i] = node_rig_read(rig);
        check_ok(node_submit(&rig->node, reads[i]));
    }
    node_inbox(&rig->node);
    node_rig_step(rig);
    reads[2] = node_rig_read(rig);
    submit(rig, reads[2]); /* came after the barrier was issued: it must not use it */
    node_rig_apply(rig, 1);
    barrier_event(rig);
    assert_true(node_rig_answered(rig, reads[0]) && node_rig_answered(rig, reads[1]));
    assert_false(node_rig_answered(rig, reads[2]));
    assert_int_equal(node_barrier_wait_ns(&rig->node), 0);
    node_barrier_issue(&rig->node);
    node_rig_step(rig);
    node_rig_apply(rig, 2);
    barrier_event(rig);
    for (int i = 0; i < 3; i++) {
        expect_code(rig, reads[i], CODE_OK);
    }
}

static void a_read_waits_for_the_seq_of_its_barrier(void **state)
{
    struct node_rig *rig = *state;
    struct call *read = node_rig_read(rig);
    submit(rig, read);
    struct link_item item;
    assert_true(node_rig_sent(rig, 2, &item)); /* the barrier goes to the leader */
    const struct link_item answer = {
        .kind = LINK_ANSWER, .ticket = item.ticket, .code = CODE_OK, .seq = 9};
    forward_on_answer(&rig->node, 2, &answer);
    node_rig_step(rig);
    assert_false(node_rig_answered(rig, read)); /* this node has not reached seq 9 */
    rig->now_ns = read->deadline_ns;
    node_rig_step(rig);
    expect_code(rig, read, CODE_READ_TIMEOUT);
}

static void reads_of_a_failed_barrier_were_surely_not_executed(void **state)
{
    struct node_rig *rig = *state;
    struct call *read = node_rig_read(rig);
    struct link_item item;
    submit(rig, read);
    assert_true(node_rig_sent(rig, 2, &item));
    forward_link_down(&rig->node, 2); /* unknown, for a request */
    expect_code(rig, read, CODE_LEADERSHIP_LOST);
    rig->node.leader = 0;
    read = node_rig_read(rig);
    submit(rig, read);
    expect_code(rig, read, CODE_NO_LEADER);
}

static void create(struct node_rig *rig, const char *code, uint64_t index)
{
    struct call *call = node_rig_execute(rig, code);
    submit(rig, call);
    node_rig_apply(rig, index);
    expect_code(rig, call, CODE_OK);
}

static struct call *scan_from(struct node_rig *rig, uint64_t min_seq)
{
    struct call *scan = node_rig_read(rig);
    scan->kind = CALL_SCAN;
    scan->read_mode = READ_MIN_SEQ;
    scan->min_seq = min_seq;
    submit(rig, scan);
    return scan;
}

static void a_scan_brings_the_commit_of_its_seq_forward(void **state)
{
    struct node_rig *rig = *state;
    const struct metrics *metrics = &rig->node.metrics;
    node_rig_lead(rig);
    struct call *scan = scan_from(rig, 2);
    create(rig, "EUR", 1);
    assert_int_equal(metric_get(metrics, METRIC_FLUSHES), 0);
    create(rig, "USD", 2);
    expect_code(rig, scan, CODE_OK);
    create(rig, "CHF", 3);
    expect_code(rig, scan_from(rig, 2), CODE_OK);
    assert_int_equal(metric_get(metrics, METRIC_FLUSHES), 1);
    expect_code(rig, scan_from(rig, 3), CODE_OK);
    assert_int_equal(metric_get(metrics, METRIC_FLUSHES), 2);
}

static struct call *arriving;

/* A clock on which the first commit takes a millisecond, during which `arriving` is submitted. */
static uint64_t committing_ns(void *data)
{
    struct node_rig *rig = data;
    if (arriving != NULL && metric_get(&rig->node.metrics, METRIC_FLUSHES) == 1) {
        struct call *call = arriving;
        arriving = NULL;
        rig->now_ns += 1000000;
        check_ok(node_submit(&rig->node, call));
    }
    return rig->now_ns;
}

static void scans_wait_after_a_commit_that_delayed_a_command(void **state)
{
    struct node_rig *rig = *state;
    node_rig_lead(rig);
    create(rig, "EUR", 1);
    struct call *call = arriving = node_rig_execute(rig, "USD");
    rig->clock.monotonic_ns = committing_ns;
    expect_code(rig, scan_from(rig, 1), CODE_OK);
    node_rig_step(rig);
    node_rig_apply(rig, 2);
    expect_code(rig, call, CODE_OK);
    struct call *scan = scan_from(rig, 2);
    for (uint32_t i = 0; i < COMMIT_EARLY_REST_TIMES; i++) {
        assert_false(node_rig_answered(rig, scan));
        rig->now_ns += 1000000;
        node_rig_step(rig);
    }
    expect_code(rig, scan, CODE_OK);
}

/* A clock on which each look takes half of what reads may take in one turn. */
static uint64_t slow_ns(void *data)
{
    struct node_rig *rig = data;
    rig->now_ns += READ_TURN_US * UINT64_C(500);
    return rig->now_ns;
}

static void many_reads_let_payments_in_between(void **state)
{
    enum { READS = 50 };
    struct node_rig *rig = *state;
    struct call *reads[READS];
    node_rig_lead(rig);
    for (uint32_t i = 0; i < READS; i++) {
        reads[i] = node_rig_read(rig);
        reads[i]->read_mode = READ_STALE;
        check_ok(node_submit(&rig->node, reads[i]));
    }
    struct call *call = node_rig_execute(rig, "EUR");
    check_ok(node_submit(&rig->node, call));
    rig->clock.monotonic_ns = slow_ns;
    assert_int_equal(ledger_thread_step(rig->node.ledger_thread), LEDGER_STEP_MORE);
    assert_int_equal(queue_count(&rig->node.events), 1); /* its entry is on its way */
    assert_true(node_rig_answered(rig, reads[0]));
    assert_false(node_rig_answered(rig, reads[READS - 1]));
    node_rig_step(rig);
    for (uint32_t i = 0; i < READS; i++) {
        expect_code(rig, reads[i], CODE_OK);
    }
    node_rig_apply(rig, 1);
    expect_code(rig, call, CODE_OK);
}

static void waiting_reads_take_no_place_of_payments(void **state)
{
    struct node_rig *rig = *state;
    node_rig_lead(rig);
    struct call *read = node_rig_read(rig);
    atomic_store(&rig->node.admission.reads[READ_LINEARIZABLE], NODE_READS_MAX);
    check_status(node_submit(&rig->node, read), STATUS_FULL);
    struct call *call = node_rig_execute(rig, "EUR");
    submit(rig, call);
    node_rig_apply(rig, 1);
    expect_code(rig, call, CODE_OK);
    atomic_store(&rig->node.admission.reads[READ_LINEARIZABLE], 0);
    atomic_store(&rig->node.admission.jobs, NODE_REQUESTS_MAX);
    read->read_mode = READ_STALE;
    submit(rig, read);
    expect_code(rig, read, CODE_OK);
    atomic_store(&rig->node.admission.jobs, 0);
}

/* Whoever waits for a seq that never comes keeps nobody from reading what is there. */
static void reads_that_wait_for_a_seq_take_no_place_of_others(void **state)
{
    static struct call *waiting[NODE_READS_MAX];
    struct node_rig *rig = *state;
    node_rig_lead(rig);
    for (uint32_t i = 0; i < NODE_READS_MAX; i++) {
        waiting[i] = node_rig_read(rig);
        waiting[i]->read_mode = READ_MIN_SEQ;
        waiting[i]->min_seq = 1;
        check_ok(node_submit(&rig->node, waiting[i]));
    }
    struct call *late = node_rig_read(rig);
    late->read_mode = READ_MIN_SEQ;
    late->min_seq = 1;
    check_status(node_submit(&rig->node, late), STATUS_FULL);
    late->min_seq = 0; /* reached long ago */
    submit(rig, late);
    expect_code(rig, late, CODE_OK);
    late = node_rig_read(rig);
    late->read_mode = READ_STALE;
    submit(rig, late);
    expect_code(rig, late, CODE_OK);
    struct call *call = node_rig_execute(rig, "EUR");
    submit(rig, call);
    node_rig_apply(rig, 1);
    expect_code(rig, call, CODE_OK);
    for (uint32_t i = 0; i < NODE_READS_MAX; i++) {
        expect_code(rig, waiting[i], CODE_OK);
    }
}

static struct call *read_ahead(struct node_rig *rig, uint64_t user, uint64_t min_seq)
{
    struct call *call = node_rig_read(rig);
    call->read_mode = READ_MIN_SEQ;
    call->min_seq = min_seq;
    call->share.slot = share_slot_of_user(user);
    return call;
}

/* All other places count as taken. */
static void only_the_user_with_most_reads_is_rejected(void **state)
{
    enum { MOST = 8 };
    struct call *waiting[MOST + 1];
    struct node_rig *rig = *state;
    _Atomic uint32_t *taken = &rig->node.admission.reads[READ_MIN_SEQ];
    node_rig_lead(rig);
    atomic_store(taken, NODE_READS_MAX - MOST);
    for (uint32_t i = 0; i < MOST; i++) {
        waiting[i] = read_ahead(rig, 7, 1);
        check_ok(node_submit(&rig->node, waiting[i]));
    }
    struct call *late = read_ahead(rig, 7, 1);
    check_status(node_submit(&rig->node, late), STATUS_FULL);
    waiting[MOST] = read_ahead(rig, 8, 1);
    check_ok(node_submit(&rig->node, waiting[MOST]));
    struct call *call = node_rig_execute(rig, "EUR");
    submit(rig, call);
    node_rig_apply(rig, 1);
    expect_code(rig, call, CODE_OK);
    for (uint32_t i = 0; i < ARRAY_COUNT(waiting); i++) {
        expect_code(rig, waiting[i], CODE_OK);
    }
    assert_int_equal(shares_held(&rig->node.admission.pools[READ_MIN_SEQ].shares, 7), 0);
    node_rig_call_free(late);
    atomic_store(taken, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, node_rig_set_up, node_rig_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_leader_keeps_its_requests),
        TEST(only_the_user_with_most_reads_is_rejected),
        TEST(a_follower_forwards_to_the_leader),
        TEST(without_a_leader_a_request_is_refused),
        TEST(a_leader_is_asked_once_it_can_answer),
        TEST(a_new_leader_lets_requests_wait_for_its_epoch),
        TEST(a_job_is_routed_a_few_times_only),
        TEST(what_is_too_much_is_not_taken),
        TEST(behind_a_long_wait_nothing_more_is_taken),
        TEST(too_many_commands_are_not_taken_at_all),
        TEST(who_brings_much_fills_only_his_own_backlog),
        TEST(what_the_next_entry_takes_may_wait_for_long),
        TEST(a_leader_short_of_disk_takes_no_payments),
        TEST(stale_reads_are_answered_here),
        TEST(a_read_of_a_seq_waits_for_it),
        TEST(reads_share_a_barrier_and_later_ones_the_next),
        TEST(a_read_waits_for_the_seq_of_its_barrier),
        TEST(reads_of_a_failed_barrier_were_surely_not_executed),
        TEST(a_scan_brings_the_commit_of_its_seq_forward),
        TEST(scans_wait_after_a_commit_that_delayed_a_command),
        TEST(many_reads_let_payments_in_between),
        TEST(waiting_reads_take_no_place_of_payments),
        TEST(reads_that_wait_for_a_seq_take_no_place_of_others),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
