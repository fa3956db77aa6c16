/* Each condition of a read without a log entry. The test plays Raft and the peers. */
#include "base/check.h"
#include "consensus/raft/internal.h"
#include "node/cluster/cluster.h"
#include "node/recovery/recovery.h"
#include "node/request/read_index.h"
#include "node/request/request.h"
#include "tests/support/check.h"
#include "tests/support/node_rig.h"

enum { TERM = 5, ROUNDS = 4 };
#define MS UINT64_C(1000000)

static struct node_rig *rig;
static struct raft *raft;
static struct consensus_members members;
static struct list entries; /* made by the ledger thread, and not committed yet */
static uint64_t log_index;
static uint64_t deduced_seq; /* of every stamp */

void members_get(const struct consensus *,
                 struct consensus_members *out) __asm__("__wrap_consensus_members");
void members_get(const struct consensus *consensus, struct consensus_members *out)
{
    (void)consensus;
    *out = members;
}

struct consensus_stamp stamp_get(const struct consensus *,
                                 uint64_t index) __asm__("__wrap_consensus_stamp_at");
struct consensus_stamp stamp_get(const struct consensus *consensus, uint64_t index)
{
    (void)consensus;
    (void)index;
    return (struct consensus_stamp){.seq = deduced_seq};
}

void peers_pause(struct consensus *, bool pause) __asm__("__wrap_consensus_pause");
void peers_pause(struct consensus *consensus, bool pause)
{
    (void)consensus;
    assert_true(pause);
}

/* Runs the core and the ledger thread until they wait for Raft or a peer. */
static void settle(void)
{
    for (int round = 0; round < ROUNDS; round++) {
        struct list events;
        list_init(&events);
        node_inbox(&rig->node);
        node_rig_step(rig);
        (void)queue_pop_all(&rig->node.events, &events);
        for (struct list *item; (item = list_pop(&events)) != NULL;) {
            if (ledger_event_job(item) == NULL) {
                list_push(&entries, item);
            } else {
                queue_push_always(&rig->node.events, item, 0);
            }
        }
        core_events(&rig->node);
    }
}

/* Hands the oldest entry to the ledger thread, which does not run yet. */
static void commit(void)
{
    assert_false(list_empty(&entries));
    struct ledger_event *event = CONTAINER_OF(list_pop(&entries), struct ledger_event, queued.node);
    event->entry->proposed = true;
    ledger_thread_stored(rig->node.ledger_thread, ++log_index);
    ledger_thread_apply(rig->node.ledger_thread, log_index, event->entry->bytes.data,
                        event->entry->bytes.size);
    free(event);
}

static struct call *submit(struct call *call)
{
    check_ok(node_submit(&rig->node, call));
    settle();
    return call;
}

static void expect_done(struct call *call)
{
    assert_true(list_empty(&entries) && node_rig_answered(rig, call));
    assert_int_equal(call->code, CODE_OK);
    node_rig_call_free(call);
}

static void expect_logged(struct call *call)
{
    assert_false(node_rig_answered(rig, call));
    do {
        commit();
        settle();
    } while (!list_empty(&entries));
    expect_done(call);
}

static void execute(const struct command *command)
{
    struct call *call = node_rig_execute(rig, "EUR");
    buffer_clear(&call->request);
    request_write_head(&call->request, REQUEST_SINGLE, 1);
    command_write(&call->request, command);
    expect_logged(submit(call));
}

static struct link_item sent(enum link_item_kind kind)
{
    struct link_item item = {0};
    assert_true(node_rig_sent(rig, 2, &item));
    assert_int_equal(item.kind, kind);
    return item;
}

static void tell(uint32_t peer, uint64_t ticket, uint64_t raft_id, uint64_t term)
{
    const struct link_item item = {.ticket = ticket, .confirmation = {raft_id, term}};
    read_index_on_tell(&rig->node, peer, &item);
    settle();
}

static struct call *confirmed(struct call *call)
{
    submit(call);
    tell(2, sent(LINK_TERM_ASK).ticket, 2, TERM);
    return call;
}

static void follower_reads(uint64_t term)
{
    struct buffer bytes;
    buffer_init(&bytes, 64);
    request_write_head(&bytes, REQUEST_BARRIER, 0);
    const struct link_item item = {
        .kind = LINK_READ, .confirmation = {2, term}, .bytes = text_in(&bytes)};
    forward_on_request(&rig->node, 2, &item);
    buffer_deinit(&bytes);
}

static int set_up(void **state)
{
    node_rig_set_up(state);
    rig = *state;
    list_init(&entries);
    log_index = 0;
    raft = rig->node.consensus->raft;
    *raft = (struct raft){.state = RAFT_LEADER, .current_term = TERM};
    members = (struct consensus_members){
        .list = {{.raft_id = 1}, {.raft_id = 2}, {.raft_id = 3}, {.raft_id = 4}, {.raft_id = 5}},
        .count = 3,
        .settled = true};
    for (uint32_t id = 2; id <= 3; id++) {
        struct peer_state *peer = node_peer(&rig->node, id);
        peer->status = (struct link_status){.flags = PEER_READ_INDEX, .term = TERM};
        peer->log.raft_id = id;
    }
    rig->node.term = TERM;
    node_rig_lead(rig);
    expect_logged(submit(node_rig_execute(rig, "EUR")));
    return 0;
}

static void only_a_fresh_confirmation_of_a_voter_counts(void **state)
{
    (void)state;
    struct call *call = submit(node_rig_read(rig));
    const uint64_t earlier = sent(LINK_TERM_ASK).ticket;
    tell(2, earlier, 2, TERM);
    expect_done(call);
    members.list[members.count++].role = MEMBER_STANDBY;
    call = submit(node_rig_read(rig));
    const uint64_t ticket = sent(LINK_TERM_ASK).ticket;
    tell(3, earlier, 3, TERM);
    tell(2, ticket, 2, TERM - 1);
    tell(2, ticket, 2, TERM + 1);
    tell(2, ticket, UINT64_C(7) << 32 | 2, TERM);
    tell(4, ticket, 4, TERM);
    tell(4, ticket, 3, TERM);
    assert_false(node_rig_answered(rig, call));
    tell(3, ticket, 3, TERM);
    expect_done(call);
}

static void a_new_process_has_other_tickets(void **state)
{
    (void)state;
    uint64_t tickets[2];
    for (size_t i = 0; i < ARRAY_COUNT(tickets); i++) {
        rig->node.run += 1000;
        read_index_open(&rig->node);
        struct call *call = submit(node_rig_read(rig));
        tickets[i] = sent(LINK_TERM_ASK).ticket;
        tell(2, tickets[i], 2, TERM);
        expect_done(call);
    }
    assert_int_not_equal(tickets[0], tickets[1]);
}

static void a_follower_gets_the_seq_of_all_committed_entries(void **state)
{
    (void)state;
    struct call *write = submit(node_rig_execute(rig, "USD"));
    const int64_t logged_ns = (int64_t)rig->now_ns + 1;
    rig->now_ns += MS;
    commit();
    follower_reads(TERM);
    settle();
    const struct link_item answer = sent(LINK_ANSWER);
    assert_int_equal(answer.seq, 2);
    assert_int_equal(answer.time_ns, logged_ns);
    expect_done(write);
}

static void a_read_waits_for_what_a_follower_may_have_deduced(void **state)
{
    (void)state;
    struct call *write = submit(node_rig_execute(rig, "USD"));
    rig->node.consensus->deduce.told_last = (struct consensus_end){TERM, log_index + 1};
    deduced_seq = 2;
    follower_reads(TERM);
    settle();
    assert_int_equal(sent(LINK_ANSWER).seq, 2);
    struct call *read = confirmed(node_rig_read(rig));
    assert_false(node_rig_answered(rig, read));
    commit();
    settle();
    expect_done(write);
    expect_done(read);
    deduced_seq = 0;
    expect_logged(submit(node_rig_read(rig)));
    rig->node.consensus->deduce = (struct deduce){0};
}

static void a_follower_reports_the_time_of_an_entry_that_it_lacks(void **state)
{
    (void)state;
    ledger_thread_epoch_end(rig->node.ledger_thread);
    rig->node.role = ROLE_FOLLOWER;
    rig->node.leader = 2;
    rig->node.epoch_runs = false;
    struct call *call = submit(node_rig_read(rig));
    const struct link_item answer = {
        .ticket = sent(LINK_READ).ticket, .seq = 1, .time_ns = (int64_t)(rig->now_ns + 6000 * MS)};
    forward_on_answer(&rig->node, 2, &answer);
    settle();
    struct answer_head head;
    struct reader reader = reader_of(call->answer.data, call->answer.size);
    check_ok(answer_head_read(&reader, &head));
    assert_int_equal(head.time_ns, answer.time_ns);
    expect_done(call);
}

static void five_voters_need_three(void **state)
{
    (void)state;
    members.count = 5;
    follower_reads(TERM);
    const uint64_t ticket = sent(LINK_TERM_ASK).ticket;
    tell(2, ticket, 2, TERM);
    assert_false(node_rig_sent(rig, 2, &(struct link_item){0}));
    tell(5, ticket, 5, TERM);
    assert_int_equal(sent(LINK_ANSWER).seq, 1);
}

static void a_node_confirms_its_present_term_while_it_takes_part(void **state)
{
    (void)state;
    const struct link_item ask = {.ticket = 9};
    raft->current_term++; /* the core hears of it only at the end of the loop's round */
    read_index_on_ask(&rig->node, 2, &ask);
    const struct link_item told = sent(LINK_TERM_TELL);
    assert_true(told.ticket == 9 && told.confirmation.raft_id == 1);
    assert_int_equal(told.confirmation.term, TERM + 1);
    told_begin(&rig->node);
    read_index_on_ask(&rig->node, 2, &ask);
    assert_false(node_rig_sent(rig, 2, &(struct link_item){0}));
}

static void a_read_waits_for_the_first_entry_of_the_term(void **state)
{
    (void)state;
    rig->node.epoch_runs = false;
    struct call *call = submit(node_rig_read(rig));
    assert_false(node_rig_answered(rig, call));
    rig->node.epoch_runs = true;
    node_route(&rig->node, CONTAINER_OF(rig->node.epoch_jobs.next, struct job, node));
    tell(2, sent(LINK_TERM_ASK).ticket, 2, TERM);
    expect_done(call);
}

static void a_confirmation_does_not_outlast_its_epoch(void **state)
{
    (void)state;
    ledger_thread_epoch_end(rig->node.ledger_thread);
    ledger_thread_epoch_begin(rig->node.ledger_thread, rig->node.epoch + 1, TERM);
    expect_logged(confirmed(node_rig_read(rig)));
}

static void the_barrier_is_logged_whenever_a_condition_fails(void **state)
{
    (void)state;
    members.settled = false;
    expect_logged(submit(node_rig_read(rig)));
    members.settled = true;
    raft->commit_index = 1;
    expect_logged(submit(node_rig_read(rig)));
    raft->commit_index = 0;
    rig->now_ns += READ_TIME_REFRESH_MS * MS * 2;
    expect_logged(submit(node_rig_read(rig)));

    struct call *call = submit(node_rig_read(rig));
    members.index++;
    tell(2, sent(LINK_TERM_ASK).ticket, 2, TERM);
    expect_logged(call);
    call = submit(node_rig_read(rig));
    read_index_tick(&rig->node, rig->now_ns + READ_CONFIRM_MS * MS);
    settle();
    expect_logged(call);
}

static void reads_that_depend_on_time_are_logged(void **state)
{
    (void)state;
    static const struct query queries[] = {
        {.kind = QUERY_INFO},
        {.kind = QUERY_CURRENCY_LIST},
        {.kind = QUERY_SIMULATE},
        {.kind = QUERY_RULE_LIST},
        {.kind = QUERY_MANDATE_LIST},
        {.kind = QUERY_ACCOUNT_LIST, .final = true},
        {.kind = QUERY_ACCOUNT_LIST, .effective = true},
        {.kind = QUERY_ACCOUNT_LIST, .to.kind = POINT_TIME},
        {.kind = QUERY_EVENT_LIST, .from.kind = POINT_TIME},
    };
    for (size_t i = 0; i < ARRAY_COUNT(queries); i++) {
        struct call *call = node_rig_read(rig);
        call->kind = CALL_SCAN;
        call->query = queries[i];
        call->query.live = true; /* it need not wait for a commit */
        expect_logged(submit(call));
    }
    struct call *call = node_rig_read(rig);
    call->query = (struct query){.kind = QUERY_PAYMENT_GET, .id.bytes = {1}};
    expect_logged(confirmed(call));
}

static void a_read_waits_for_an_expiry_that_is_due(void **state)
{
    (void)state;
    struct command command = {.kind = COMMAND_ACCOUNT_OPEN,
                              .account_open = {.id = TEXT("a"),
                                               .currency.text = TEXT("EUR"),
                                               .overdraft.kind = OVERDRAFT_UNLIMITED}};
    execute(&command);
    command.account_open.id = TEXT("b");
    execute(&command);
    command = (struct command){
        .kind = COMMAND_PAYMENT,
        .payment = {.kind = KIND_HOLD,
                    .id.bytes = {1},
                    .hold_seconds = 1,
                    .legs_count = 1,
                    .legs = {{.debit.text = TEXT("a"), .credit.text = TEXT("b"), .amount = 1}}}};
    execute(&command);
    rig->now_ns += 600 * MS;
    expect_logged(submit(node_rig_execute(rig, "USD")));
    expect_done(confirmed(node_rig_read(rig)));
    rig->now_ns += 600 * MS;
    expect_logged(confirmed(node_rig_read(rig)));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, node_rig_tear_down)
    const struct CMUnitTest tests[] = {
        TEST(only_a_fresh_confirmation_of_a_voter_counts),
        TEST(a_new_process_has_other_tickets),
        TEST(a_follower_gets_the_seq_of_all_committed_entries),
        TEST(a_read_waits_for_what_a_follower_may_have_deduced),
        TEST(a_follower_reports_the_time_of_an_entry_that_it_lacks),
        TEST(five_voters_need_three),
        TEST(a_node_confirms_its_present_term_while_it_takes_part),
        TEST(a_read_waits_for_the_first_entry_of_the_term),
        TEST(a_confirmation_does_not_outlast_its_epoch),
        TEST(the_barrier_is_logged_whenever_a_condition_fails),
        TEST(reads_that_depend_on_time_are_logged),
        TEST(a_read_waits_for_an_expiry_that_is_due),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
