#include "consensus/raft/flow.h"
#include "consensus/raft/internal.h"
#include "tests/support/check.h"
#include "tests/support/trio.h"

#include <string.h>

/* Entries 11..20 were sent in term 3 over connection 1 at 1,000 ms. */
static const struct flow_peer sent = {.term = 3, .epoch = 1, .from = 10, .to = 20, .sent_ms = 1000};

static void entries_on_their_way_are_repetitions(void **state)
{
    (void)state;
    assert_true(
        flow_repeats(&sent, 3, 1, 10, 1, 9000, PEER_RESEND_MS)); /* all of them, still queued */
    assert_true(flow_repeats(&sent, 3, 1, 15, 1, 9000, PEER_RESEND_MS)); /* some of them */
    assert_true(flow_repeats(&sent, 3, 1, 10, 0, 1000 + PEER_RESEND_MS - 1, PEER_RESEND_MS));
}

static void news_are_never_held_back(void **state)
{
    (void)state;
    assert_false(flow_repeats(&sent, 3, 1, 20, 1000, 1000, PEER_RESEND_MS)); /* what follows */
    assert_false(flow_repeats(&sent, 3, 1, 9, 1000, 1000,
                              PEER_RESEND_MS)); /* what the follower lacks before */
    assert_false(
        flow_repeats(&sent, 4, 1, 10, 1000, 1000, PEER_RESEND_MS)); /* another leadership */
    assert_false(
        flow_repeats(&sent, 3, 2, 10, 1000, 1000, PEER_RESEND_MS)); /* another connection */
    assert_false(flow_repeats(&sent, 3, 1, 10, 0, 1000 + PEER_RESEND_MS, PEER_RESEND_MS));
    const struct flow_peer nothing = {.term = 0};
    assert_false(flow_repeats(&nothing, 1, 1, 1, 1000, 1000, PEER_RESEND_MS));
}

/* --- raft_io.send
 * ------------------------------------------------------------------------------------- */

struct fake {
    struct raft_io io;
    struct raft raft;
    struct consensus consensus;
    struct raft_io_send *taken[8];
    raft_io_send_cb taken_done[8];
    struct raft_append_entries messages[8];
    uint32_t taken_count;
    uint32_t done_count;
    bool change_first;
    uv_loop_t loop;
};

static int fake_send(struct raft_io *io, struct raft_io_send *request,
                     const struct raft_message *message, raft_io_send_cb done)
{
    struct fake *fake = io->impl;
    fake->messages[fake->taken_count] = message->append_entries;
    fake->taken[fake->taken_count] = request;
    fake->taken_done[fake->taken_count++] = done;
    return 0;
}

static void raft_sent(struct raft_io_send *request, int status)
{
    struct fake *fake = request->data;
    (void)status;
    fake->done_count++;
}

static raft_time fake_time(struct raft_io *io)
{
    (void)io;
    return 5000;
}

static void send_entries(struct fake *fake, struct raft_io_send *request, raft_index previous,
                         unsigned count)
{
    static struct raft_entry entries[RAFT_UNACKNOWLEDGED_MAX];
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES, .server_id = 2};
    for (unsigned i = 0; i < RAFT_UNACKNOWLEDGED_MAX; i++) {
        entries[i].term = i + 1;
        entries[i].buf.len = 1000;
    }
    entries[0].type = fake->change_first ? RAFT_CHANGE : RAFT_COMMAND;
    message.append_entries.term = 1;
    message.append_entries.prev_log_index = previous;
    message.append_entries.entries = entries;
    message.append_entries.n_entries = count;
    request->data = fake;
    assert_int_equal(fake->io.send(&fake->io, request, &message, raft_sent), 0);
}

static struct fake *fake_open(void)
{
    struct fake *fake = calloc(1, sizeof *fake);
    assert_non_null(fake);
    assert_int_equal(uv_loop_init(&fake->loop), 0);
    fake->io = (struct raft_io){
        .version = 1, .impl = fake, .data = &fake->raft, .send = fake_send, .time = fake_time};
    fake->raft.data = &fake->consensus;
    struct endpoint *endpoint = &fake->consensus.endpoint;
    endpoint->loop = &fake->loop;
    endpoint->peers_count = 2;
    endpoint->peers[0].id = 1;
    endpoint->peers[1].id = 2;
    struct transport *transport = &fake->consensus.transport;
    transport->endpoint = endpoint;
    list_init(&transport->pumps);
    flow_install(&fake->consensus.flow, &fake->io, transport, 3000);
    return fake;
}

static void a_long_message_is_split_and_completes_with_its_last_piece(void **state)
{
    (void)state;
    enum { PIECE = RAFT_INFLIGHT_ENTRIES_MAX };
    struct fake *fake = fake_open();
    struct raft_io_send request;
    send_entries(fake, &request, 10, 2 * PIECE + 1);
    assert_int_equal(fake->taken_count, 3);
    for (uint32_t i = 0; i < 3; i++) {
        const struct raft_append_entries *piece = &fake->messages[i];
        assert_int_equal(piece->n_entries, i < 2 ? PIECE : 1);
        assert_int_equal(piece->prev_log_index, 10 + i * PIECE);
        assert_int_equal(piece->prev_log_term, i * PIECE);
        assert_int_equal(piece->entries[0].term, i * PIECE + 1);
        assert_int_equal(fake->done_count, 0);
        fake->taken_done[i](fake->taken[i], 0);
    }
    assert_int_equal(fake->done_count, 1);
    assert_int_equal(fake->consensus.flow.peers[0].queued, 0);
    assert_int_equal(uv_loop_close(&fake->loop), 0);
    free(fake);
}

static void large_entries_shorten_the_queue_of_a_follower(void **state)
{
    (void)state;
    enum { LARGE = RAFT_LARGE_ENTRY_BYTES / 8 * 8 };
    struct trio *trio = trio_open(1);
    trio_start_all(trio);
    const struct raft *raft = trio_elect(trio)->consensus->raft;
    trio_pay(trio, 1, 1, LARGE + 8);
    trio_pay(trio, 2, RAFT_UNACKNOWLEDGED_MAX - 1, 8);
    assert_int_equal(raft->max_inflight_entries, RAFT_INFLIGHT_ENTRIES_MAX);
    trio_pay(trio, 1000, 1, LARGE);
    assert_int_equal(raft->max_inflight_entries, RAFT_UNACKNOWLEDGED_MAX);
    trio_close(trio);
}

static void repetition_is_dropped_and_answered_later(void **state)
{
    (void)state;
    struct fake *fake = fake_open();
    struct raft_io_send requests[4];
    send_entries(fake, &requests[0], 10, 4);
    send_entries(fake, &requests[1], 10, 4); /* raft's probe: the first ones still wait */
    send_entries(fake, &requests[2], 14, 2); /* news */
    send_entries(fake, &requests[3], 14, 0); /* a heartbeat */
    assert_int_equal(fake->taken_count, 3);
    assert_int_equal(fake->consensus.flow.peers[0].queued, 6000);
    assert_int_equal(fake->done_count, 0); /* never inside raft's call */
    flow_answer(&fake->consensus.flow);
    assert_int_equal(fake->done_count, 1);
    for (uint32_t i = 0; i < fake->taken_count; i++) {
        fake->taken_done[i](fake->taken[i], 0);
    }
    assert_int_equal(fake->done_count, 4);
    assert_int_equal(fake->consensus.flow.peers[1].queued, 0);
    assert_int_equal(uv_loop_close(&fake->loop), 0);
    free(fake);
}

static void only_a_membership_change_is_repeated_once_it_left_the_queue(void **state)
{
    (void)state;
    for (uint32_t change = 0; change < 2; change++) {
        struct fake *fake = fake_open();
        struct raft_io_send requests[3];
        fake->change_first = change == 1;
        send_entries(fake, &requests[0], 10, 2);
        send_entries(fake, &requests[1], 10, 2);
        assert_int_equal(fake->taken_count, 1);
        fake->taken_done[0](fake->taken[0], 0);
        send_entries(fake, &requests[2], 10, 2);
        assert_int_equal(fake->taken_count, 1 + change);
        if (fake->change_first) {
            fake->taken_done[1](fake->taken[1], 0);
        }
        flow_answer(&fake->consensus.flow);
        assert_int_equal(fake->done_count, 3);
        assert_int_equal(uv_loop_close(&fake->loop), 0);
        free(fake);
    }
}

static void a_vote_that_met_a_dead_connection_is_sent_once_more(void **state)
{
    (void)state;
    struct fake *fake = calloc(1, sizeof *fake);
    assert_non_null(fake);
    fake->io = (struct raft_io){.impl = fake, .data = &fake->raft, .send = fake_send};
    fake->raft.data = &fake->consensus;
    list_init(&fake->consensus.transport.pumps);
    flow_install(&fake->consensus.flow, &fake->io, &fake->consensus.transport, 3000);
    struct raft_io_send request = {.data = fake};
    const struct raft_message vote = {.type = RAFT_REQUEST_VOTE_RESULT, .server_id = 2};
    assert_int_equal(fake->io.send(&fake->io, &request, &vote, raft_sent), 0);
    fake->taken_done[0](fake->taken[0], RAFT_IOERR);
    assert_true(fake->taken_count == 2 && fake->done_count == 0);
    fake->taken_done[1](fake->taken[1], RAFT_IOERR);
    assert_true(fake->taken_count == 2 && fake->done_count == 1);
    free(fake);
}

/* A dropped message is a heartbeat less: a short election timeout leaves less time for that. */
static void short_timeouts_are_kept_alive(void **state)
{
    (void)state;
    struct raft_io io = {.send = fake_send};
    struct flow flow;
    flow_install(&flow, &io, NULL, 150);
    assert_int_equal(flow.resend_ms, 50);
    assert_false(flow_repeats(&sent, 3, 1, 10, 0, 1000 + 50, flow.resend_ms));
    io.send = fake_send;
    flow_install(&flow, &io, NULL, 10 * PEER_RESEND_MS);
    assert_int_equal(flow.resend_ms, PEER_RESEND_MS);
}

static void the_first_entry_after_a_pause_is_sent_at_once(void **state)
{
    (void)state;
    struct trio *trio = trio_open(3);
    trio_start_all(trio);
    trio_pay(trio, 1, 1, 64);
    const uint32_t heartbeat_ms = trio_options(trio, 1).heartbeat_ms;
    for (uint64_t number = 2; number <= 4; number++) {
        trio_run_for(trio, 3 * heartbeat_ms + heartbeat_ms / 3);
        struct consensus *leader = trio_elect(trio)->consensus;
        check_ok(consensus_propose(leader, &number, sizeof number));
        assert_int_equal(leader->flow.peers[0].to, consensus_last_index(leader));
        assert_int_equal(leader->flow.peers[1].to, consensus_last_index(leader));
        assert_int_equal(leader->raft->heartbeat_timeout, heartbeat_ms);
    }
    trio_close(trio);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(entries_on_their_way_are_repetitions),
        cmocka_unit_test(a_long_message_is_split_and_completes_with_its_last_piece),
        cmocka_unit_test(large_entries_shorten_the_queue_of_a_follower),
        cmocka_unit_test(news_are_never_held_back),
        cmocka_unit_test(a_vote_that_met_a_dead_connection_is_sent_once_more),
        cmocka_unit_test(short_timeouts_are_kept_alive),
        cmocka_unit_test(the_first_entry_after_a_pause_is_sent_at_once),
        cmocka_unit_test(repetition_is_dropped_and_answered_later),
        cmocka_unit_test(only_a_membership_change_is_repeated_once_it_left_the_queue),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
