/* One client fills the leader's queue, and the writes of other clients still get through. */
#include "node/apply/ledger_internal.h"
#include "node/request/request.h"
#include "tests/support/check.h"
#include "tests/support/node_rig.h"

enum { FLOODER = 1, OTHER = 2, BATCH = 1024, CALLS_MAX = 128 };

static struct call *calls[CALLS_MAX];
static uint32_t calls_count;

/* NULL: it was rejected. */
static struct call *offer(struct node_rig *rig, struct client_share share, uint32_t commands)
{
    struct call *call = node_rig_batch(rig, commands);
    call->share = share;
    if (node_submit(&rig->node, call) != STATUS_OK) {
        node_rig_call_free(call);
        return NULL;
    }
    assert_true(calls_count < CALLS_MAX);
    calls[calls_count++] = call;
    node_rig_step(rig);
    return call;
}

static void flood(struct node_rig *rig)
{
    calls_count = 0;
    node_rig_lead(rig);
    while (offer(rig, (struct client_share){.slot = FLOODER}, BATCH) != NULL) {
    }
    rig->now_ns += BACKLOG_MS_MAX * UINT64_C(1000000);
    assert_true(node_busy(&rig->node));
}

static void finish(struct node_rig *rig)
{
    ledger_thread_stop(rig->node.ledger_thread);
    for (uint32_t i = 0; i < calls_count; i++) {
        assert_true(node_rig_answered(rig, calls[i]));
        node_rig_call_free(calls[i]);
    }
}

static void oldest_entry_apply(struct node_rig *rig, uint64_t index)
{
    struct list events;
    list_init(&events);
    assert_true(queue_pop_all(&rig->node.events, &events) > 0);
    struct ledger_event *event = CONTAINER_OF(events.next, struct ledger_event, queued.node);
    list_remove(&event->queued.node);
    queue_push_list(&rig->node.events, &events);
    event->entry->proposed = true;
    ledger_thread_stored(rig->node.ledger_thread, index);
    ledger_thread_apply(rig->node.ledger_thread, index, event->entry->bytes.data,
                        event->entry->bytes.size);
    free(event);
    node_rig_step(rig);
}

static void another_client_is_admitted_and_overtakes(void **state)
{
    struct node_rig *rig = *state;
    flood(rig);
    const struct call *last = calls[calls_count - 1];
    assert_null(offer(rig, (struct client_share){.slot = FLOODER}, 1));
    assert_int_equal(ledger_writes_ordered_cost(rig->node.ledger_thread), FAIR_ORDERED_COST);
    const struct call *other = offer(rig, (struct client_share){.slot = OTHER}, 1);
    assert_non_null(other);
    assert_true(ledger_writes_ordered_cost(rig->node.ledger_thread) < ENTRY_COMMANDS_ENOUGH);
    for (uint64_t index = 1; other->code != CODE_OK; index++) {
        oldest_entry_apply(rig, index);
    }
    assert_int_equal(
        atomic_load(&rig->node.admission.pools[POOL_WRITES].reserve_used[RESERVE_MINOR]), 0);
    ledger_thread_epoch_end(rig->node.ledger_thread);
    node_rig_step(rig);
    assert_int_equal(last->code, CODE_LEADERSHIP_LOST);
    assert_false(ledger_thread_has_work(rig->node.ledger_thread));
    finish(rig);
}

/* Time passes first, because a small entry waits a moment for more commands. */
static void gathered_entry_apply(struct node_rig *rig, uint64_t index)
{
    for (uint32_t i = 0; i < 2; i++) {
        rig->now_ns += 3 * UINT64_C(1000000);
        node_rig_step(rig);
    }
    oldest_entry_apply(rig, index);
}

static void large_batches_run_alone_beside_a_minor_client(void **state)
{
    struct node_rig *rig = *state;
    const struct pipeline *pipeline = &rig->node.ledger_thread->pipeline;
    const struct client_share minor = {.slot = OTHER};
    uint64_t index = 1;
    calls_count = 0;
    node_rig_lead(rig);
    while (offer(rig, (struct client_share){.slot = FLOODER}, 2 * BATCH) != NULL) {
    }
    const struct call *other = offer(rig, minor, 1);
    while (other->code != CODE_OK) {
        gathered_entry_apply(rig, index++);
    }
    for (uint32_t i = 0; i < 2; i++) {
        assert_int_equal(pipeline->in_flight, 1);
        other = offer(rig, minor, 1);
        gathered_entry_apply(rig, index++);
        gathered_entry_apply(rig, index++);
        assert_int_equal(other->code, CODE_OK);
    }
    rig->now_ns += UINT64_C(1000000000); /* the minor client is gone */
    node_rig_step(rig);
    assert_int_equal(pipeline->in_flight, 2);
    finish(rig);
}

/* The ledger charges each approval of a payment that is not pending like a wide replay. */
static void a_held_write_gets_its_turn_inside_a_costly_batch(void **state)
{
    struct node_rig *rig = *state;
    const struct command approval = {.kind = COMMAND_PAYMENT,
                                     .payment = {.id = {{1}}, .step = STEP_APPROVE}};
    calls_count = 0;
    node_rig_lead(rig);
    while (calls_count < 2) {
        struct call *call = calls[calls_count++] = node_rig_batch(rig, 1);
        buffer_clear(&call->request);
        request_write_head(&call->request, REQUEST_INDEPENDENT, BATCH_ITEMS_MAX);
        for (uint32_t i = 0; i < BATCH_ITEMS_MAX; i++) {
            command_write(&call->request, &approval);
        }
        call->share.slot = FLOODER;
        check_ok(node_submit(&rig->node, call));
        node_rig_step(rig);
    }
    const struct call *other = offer(rig, (struct client_share){.slot = OTHER}, 1);
    for (uint64_t index = 1; other->code != CODE_OK; index++) {
        assert_true(index <= ENTRIES_WINDOW + 1);
        gathered_entry_apply(rig, index);
    }
    assert_false(list_empty(&rig->node.ledger_thread->held));
    finish(rig);
}

static uint64_t step_ns;

static uint64_t stepping_monotonic(void *data)
{
    return ((struct node_rig *)data)->now_ns += step_ns;
}

static struct call *batch_offer(struct node_rig *rig, enum request_mode mode, struct command item)
{
    struct call *call = calls[calls_count++] = node_rig_batch(rig, 1);
    buffer_clear(&call->request);
    request_write_head(&call->request, mode, 2 * BATCH);
    for (uint32_t i = 0; i < 2 * BATCH; i++) {
        put_u32(item.payment.id.bytes, calls_count * 2 * BATCH + i);
        command_write(&call->request, &item);
    }
    call->share.slot = FLOODER;
    check_ok(node_submit(&rig->node, call));
    node_rig_step(rig);
    return call;
}

/* Returns the entries in flight after a second batch. Each look at the clock takes `slow_ms`. */
static uint32_t in_flight_after_two(struct node_rig *rig, enum request_mode mode, uint64_t slow_ms)
{
    const struct leg leg = {.debit.text = TEXT("a"), .credit.text = TEXT("b"), .amount = 1};
    const struct command payment = {.kind = COMMAND_PAYMENT,
                                    .payment = {.legs_count = 1, .legs = {leg}}};
    calls_count = 0;
    node_rig_lead(rig);
    rig->clock.monotonic_ns = stepping_monotonic;
    step_ns = slow_ms * 1000000;
    (void)batch_offer(rig, mode, payment);
    step_ns = 0;
    (void)batch_offer(rig, mode, payment);
    rig->now_ns += 3 * UINT64_C(1000000);
    node_rig_step(rig);
    return rig->node.ledger_thread->pipeline.in_flight;
}

static void a_slow_atomic_batch_runs_alone_and_small_writes_go_first(void **state)
{
    struct node_rig *rig = *state;
    assert_int_equal(in_flight_after_two(rig, REQUEST_ATOMIC, 51), 1);
    const struct call *other = offer(rig, (struct client_share){.slot = OTHER}, 1);
    gathered_entry_apply(rig, 1);
    gathered_entry_apply(rig, 2);
    assert_int_equal(other->code, CODE_OK);
    assert_true(calls[0]->code == CODE_OK && calls[1]->code != CODE_OK);
    rig->now_ns += UINT64_C(1000000000); /* the other client's own contention has ended */
    node_rig_step(rig);
    assert_true(ledger_writes_ordered_cost(rig->node.ledger_thread) < FAIR_ORDERED_COST);
    gathered_entry_apply(rig, 3);
    assert_int_equal(calls[1]->code, CODE_OK);
    finish(rig);
}

static void quick_atomic_batches_keep_their_pipeline(void **state)
{
    assert_int_equal(in_flight_after_two(*state, REQUEST_ATOMIC, 49), 2);
    finish(*state);
}

static void plain_batches_keep_their_pipeline_on_a_slow_machine(void **state)
{
    assert_int_equal(in_flight_after_two(*state, REQUEST_INDEPENDENT, 51), 2);
    finish(*state);
}

/* The last commit took so long, and delayed payments. Does a list get the next one at once? */
static bool list_gets_commit(struct node_rig *rig, uint64_t commit_ms, uint64_t slow_ms)
{
    rig->node.ledger_thread->pace = (struct commit_pace){.ended_ns = rig->now_ns,
                                                         .took_ns = commit_ms * UINT64_C(1000000),
                                                         .delayed_payments = true};
    (void)in_flight_after_two(rig, REQUEST_ATOMIC, slow_ms);
    oldest_entry_apply(rig, 1);
    struct call *list = calls[calls_count++] = node_rig_read(rig);
    list->kind = CALL_SCAN;
    list->read_mode = READ_MIN_SEQ;
    list->min_seq = 1;
    check_ok(node_submit(&rig->node, list));
    node_rig_step(rig);
    const bool is_committed = metric_get(&rig->node.metrics, METRIC_FLUSHES) == 1;
    finish(rig);
    return is_committed;
}

static void a_list_gets_its_commit_at_once_after_a_slow_atomic_batch(void **state)
{
    assert_true(list_gets_commit(*state, 100, 100));
}

static void a_list_still_waits_if_the_commit_was_slower_than_the_batch(void **state)
{
    assert_false(list_gets_commit(*state, 500, 51));
}

static void a_list_still_waits_after_quick_atomic_batches(void **state)
{
    assert_false(list_gets_commit(*state, 500, 49));
}

static void extra_cost_makes_large_requests_wait_for_a_while(void **state)
{
    struct node_rig *rig = *state;
    calls_count = 0;
    node_rig_lead(rig);
    (void)batch_offer(rig, REQUEST_INDEPENDENT,
                      (struct command){.kind = COMMAND_PAYMENT, .payment.step = STEP_APPROVE});
    assert_true(ledger_writes_ordered_cost(rig->node.ledger_thread) < FAIR_ORDERED_COST);
    rig->now_ns += 3 * UINT64_C(1000000000);
    node_rig_step(rig);
    assert_int_equal(ledger_writes_ordered_cost(rig->node.ledger_thread), FAIR_ORDERED_COST);
    finish(rig);
}

static void the_reserve_is_bounded_and_keeps_room_for_an_administrator(void **state)
{
    struct node_rig *rig = *state;
    const struct client_share urgent = {.slot = FLOODER, .urgent = true};
    flood(rig);
    uint16_t admitted = 0;
    while (offer(rig, (struct client_share){.slot = (uint16_t)(OTHER + admitted)}, BATCH) != NULL) {
        admitted++;
    }
    assert_in_range(admitted, 1, SHARE_RESERVE_COST / BATCH);
    assert_null(offer(rig, urgent, BATCH));
    assert_non_null(offer(rig, urgent, 1));
    atomic_store(&rig->node.admission.doubted, true);
    assert_null(offer(rig, urgent, 1));
    finish(rig);
}

static void urgent_requests_leave_the_reserve_to_others(void **state)
{
    struct node_rig *rig = *state;
    const struct client_share urgent = {.slot = FLOODER, .urgent = true};
    flood(rig);
    while (offer(rig, urgent, LEGS_MAX) != NULL) {
    }
    assert_non_null(offer(rig, (struct client_share){.slot = OTHER}, 1));
    assert_non_null(offer(rig, urgent, 1));
    finish(rig);
}

static void a_full_queue_of_bulk_is_known_before_parsing(void **state)
{
    struct node_rig *rig = *state;
    const struct client_share flooder = {.slot = FLOODER};
    calls_count = 0;
    node_rig_lead(rig);
    assert_true(node_spares(&rig->node, flooder, BATCH_ITEMS_MAX));
    atomic_store(&rig->node.ledger_thread->queued_bulk, BACKLOG_COMMANDS_MAX);
    assert_false(node_busy(&rig->node));
    assert_false(node_spares(&rig->node, flooder, BATCH_ITEMS_MAX));
    atomic_store(&rig->node.ledger_thread->queued_bulk, 0);
    finish(rig);
}

static void a_delegate_is_admitted_beside_a_flooding_sibling(void **state)
{
    struct node_rig *rig = *state;
    const struct client_share flooder = {.slot = FLOODER, .delegate = 1};
    calls_count = 0;
    node_rig_lead(rig);
    while (offer(rig, flooder, BATCH) != NULL) {
    }
    rig->now_ns += BACKLOG_MS_MAX * UINT64_C(1000000);
    assert_null(offer(rig, flooder, 1));
    assert_non_null(offer(rig, (struct client_share){.slot = FLOODER, .delegate = 2}, 1));
    finish(rig);
}

static void a_follower_names_the_client_to_the_leader(void **state)
{
    struct node_rig *rig = *state;
    struct link_item told;
    struct link_item answer;
    struct call *forwarded = offer(rig, (struct client_share){.slot = FLOODER, .delegate = 9}, 1);
    node_inbox(&rig->node);
    assert_true(node_rig_sent(rig, 2, &told));
    assert_true(told.kind == LINK_SHARE && told.share.slot == FLOODER && told.share.delegate == 9);
    told.share.delegate = 0;
    forward_link_down(&rig->node, 2);
    assert_true(node_rig_answered(rig, forwarded));
    node_rig_call_free(forwarded);

    flood(rig);
    struct call *call = node_rig_execute(rig, "EUR");
    const struct link_item request = {.kind = LINK_REQUEST, .bytes = text_in(&call->request)};
    forward_on_share(&rig->node, 3, &told);
    forward_on_request(&rig->node, 3, &request);
    assert_true(node_rig_sent(rig, 3, &answer) && answer.code == CODE_OVERLOADED);
    told.share.slot = OTHER;
    forward_on_share(&rig->node, 3, &told);
    forward_on_request(&rig->node, 3, &request);
    assert_false(node_rig_sent(rig, 3, &answer));
    node_rig_call_free(call);
    finish(rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(another_client_is_admitted_and_overtakes, node_rig_set_up,
                                        node_rig_tear_down),
        cmocka_unit_test_setup_teardown(large_batches_run_alone_beside_a_minor_client,
                                        node_rig_set_up, node_rig_tear_down),
        cmocka_unit_test_setup_teardown(a_held_write_gets_its_turn_inside_a_costly_batch,
                                        node_rig_set_up, node_rig_tear_down),
        cmocka_unit_test_setup_teardown(a_slow_atomic_batch_runs_alone_and_small_writes_go_first,
                                        node_rig_set_up, node_rig_tear_down),
        cmocka_unit_test_setup_teardown(quick_atomic_batches_keep_their_pipeline, node_rig_set_up,
                                        node_rig_tear_down),
        cmocka_unit_test_setup_teardown(plain_batches_keep_their_pipeline_on_a_slow_machine,
                                        node_rig_set_up, node_rig_tear_down),
        cmocka_unit_test_setup_teardown(a_list_gets_its_commit_at_once_after_a_slow_atomic_batch,
                                        node_rig_set_up, node_rig_tear_down),
        cmocka_unit_test_setup_teardown(a_list_still_waits_if_the_commit_was_slower_than_the_batch,
                                        node_rig_set_up, node_rig_tear_down),
        cmocka_unit_test_setup_teardown(a_list_still_waits_after_quick_atomic_batches,
                                        node_rig_set_up, node_rig_tear_down),
        cmocka_unit_test_setup_teardown(extra_cost_makes_large_requests_wait_for_a_while,
                                        node_rig_set_up, node_rig_tear_down),
        cmocka_unit_test_setup_teardown(the_reserve_is_bounded_and_keeps_room_for_an_administrator,
                                        node_rig_set_up, node_rig_tear_down),
        cmocka_unit_test_setup_teardown(a_follower_names_the_client_to_the_leader, node_rig_set_up,
                                        node_rig_tear_down),
        cmocka_unit_test_setup_teardown(urgent_requests_leave_the_reserve_to_others,
                                        node_rig_set_up, node_rig_tear_down),
        cmocka_unit_test_setup_teardown(a_delegate_is_admitted_beside_a_flooding_sibling,
                                        node_rig_set_up, node_rig_tear_down),
        cmocka_unit_test_setup_teardown(a_full_queue_of_bulk_is_known_before_parsing,
                                        node_rig_set_up, node_rig_tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
