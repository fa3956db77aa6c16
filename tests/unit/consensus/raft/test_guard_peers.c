/* The guard between raft and the other nodes: what it drops, and what it sets right. */
#include "base/system/log.h"
#include "consensus/raft/internal.h"
#include "tests/support/check.h"
#include "tests/support/child.h"

#include <stdio.h>
#include <string.h>

/* A raft_io that keeps what it is told. */
struct fake {
    struct raft_io io;
    struct raft raft;
    struct consensus consensus;
    raft_io_recv_cb recv;
    uint32_t received;
    struct raft_message sent;
};

static struct fake *fake_of(struct raft_io *io)
{
    return io->impl;
}

static int fake_start(struct raft_io *io, unsigned tick_ms, raft_io_tick_cb tick,
                      raft_io_recv_cb recv)
{
    (void)tick_ms;
    (void)tick;
    fake_of(io)->recv = recv;
    return 0;
}

static int fake_send(struct raft_io *io, struct raft_io_send *request,
                     const struct raft_message *message, raft_io_send_cb done)
{
    (void)request;
    (void)done;
    fake_of(io)->sent = *message;
    return 0;
}

static int fake_put(struct raft_io *io, unsigned trailing, struct raft_io_snapshot_put *request,
                    const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb done)
{
    (void)io;
    (void)trailing;
    (void)snapshot;
    done(request, 0);
    return 0;
}

static void raft_recv(struct raft_io *io, struct raft_message *message)
{
    (void)message;
    fake_of(io)->received++;
}

static struct fake *fake_open(void)
{
    struct fake *fake = calloc(1, sizeof *fake);
    assert_non_null(fake);
    fake->io = (struct raft_io){
        .version = 1, .impl = fake, .data = &fake->raft, .start = fake_start, .send = fake_send};
    fake->io.snapshot_put = fake_put;
    fake->raft.io = &fake->io;
    fake->raft.data = &fake->consensus;
    fake->consensus.raft = &fake->raft;
    guard_init(&fake->consensus.guard, NULL);
    guard_install(&fake->consensus.guard, &fake->raft);
    return fake;
}

/* --- what it hears --- */

static bool hears_two(void *data, uint32_t peer)
{
    (void)data;
    return peer == 2;
}

/* Whoever has not yet said what it remembers of this node gets neither vote nor answer. */
static void only_who_may_be_heard_is(void **state)
{
    (void)state;
    struct fake *fake = fake_open();
    assert_int_equal(fake->io.start(&fake->io, 25, NULL, raft_recv), 0);
    fake->consensus.callbacks.may_hear = hears_two;
    struct raft_message heartbeat = {.type = RAFT_APPEND_ENTRIES, .server_id = 3};
    fake->recv(&fake->io, &heartbeat);
    assert_int_equal(fake->received, 0);
    assert_int_equal(fake->consensus.guard.heard_leader, 0);
    heartbeat.server_id = 5ULL << 32 | 2; /* whichever life */
    fake->recv(&fake->io, &heartbeat);
    assert_int_equal(fake->received, 1);
    free(fake);
}

/* The library dereferences NULL in this case (legacy.c of 0.22.1, takeSnapshotCb). */
static void snapshot_of_the_leader_waits_for_an_own_one(void **state)
{
    (void)state;
    struct fake *fake = fake_open();
    assert_int_equal(fake->io.start(&fake->io, 25, NULL, raft_recv), 0);
    struct raft_message message = {.type = RAFT_INSTALL_SNAPSHOT, .server_id = 2};
    raft_configuration_init(&message.install_snapshot.conf);
    assert_int_equal(raft_configuration_add(&message.install_snapshot.conf, 1, "1", RAFT_VOTER), 0);
    message.install_snapshot.data.base = raft_malloc(8);
    message.install_snapshot.data.len = 8;
    fake->raft.legacy.snapshot_taking = true;
    fake->recv(&fake->io, &message);
    assert_int_equal(fake->received, 0); /* dropped, and its memory is free: ASan would tell */
    fake->raft.legacy.snapshot_taking = false;
    struct raft_message heartbeat = {.type = RAFT_APPEND_ENTRIES, .server_id = 2};
    fake->recv(&fake->io, &heartbeat);
    fake->recv(&fake->io, &message); /* raft owns it now; here nobody takes it */
    assert_int_equal(fake->received, 2);
    free(fake);
}

/* It would write over its own memory. */
static void a_leader_hears_no_other_leader_of_its_term(void **state)
{
    (void)state;
    struct fake *fake = fake_open();
    struct metrics metrics = {0};
    fake->consensus.guard.metrics = &metrics;
    assert_int_equal(fake->io.start(&fake->io, 25, NULL, raft_recv), 0);
    fake->raft.state = RAFT_LEADER;
    fake->raft.current_term = 7;
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES, .server_id = 2};
    message.append_entries.term = 7;
    fake->recv(&fake->io, &message);
    assert_int_equal(fake->received, 0);
    assert_int_equal(metric_get(&metrics, METRIC_PEER_REFUSED), 1);
    message.append_entries.term = 8;
    fake->recv(&fake->io, &message);
    assert_int_equal(fake->received, 1);
    free(fake);
}

/* The library reads a follower's memory as a candidate's (recv_request_vote_result.c of 0.22.1). */
static void votes_come_to_candidates_only(void **state)
{
    (void)state;
    struct fake *fake = fake_open();
    assert_int_equal(fake->io.start(&fake->io, 25, NULL, raft_recv), 0);
    struct raft_message message = {.type = RAFT_REQUEST_VOTE_RESULT, .server_id = 2};
    fake->raft.state = RAFT_FOLLOWER;
    fake->recv(&fake->io, &message);
    fake->raft.state = RAFT_LEADER;
    fake->recv(&fake->io, &message);
    assert_int_equal(fake->received, 0);
    fake->raft.state = RAFT_CANDIDATE;
    fake->recv(&fake->io, &message);
    assert_int_equal(fake->received, 1);
    free(fake);
}

static bool vote_is_heard(struct fake *fake, raft_term term, raft_index index)
{
    struct raft_message message = {.type = RAFT_REQUEST_VOTE, .server_id = 3};
    message.request_vote.last_log_term = term;
    message.request_vote.last_log_index = index;
    fake->received = 0;
    fake->recv(&fake->io, &message);
    return fake->received == 1;
}

static void who_lacks_what_a_peer_knows_to_be_committed_gets_no_vote(void **state)
{
    (void)state;
    struct fake *fake = fake_open();
    assert_int_equal(fake->io.start(&fake->io, 25, NULL, raft_recv), 0);
    assert_true(vote_is_heard(fake, 2, 75));
    consensus_heed_committed(&fake->consensus, 2, (struct consensus_end){3, 80});
    assert_false(vote_is_heard(fake, 3, 79));
    assert_false(vote_is_heard(fake, 2, 90)); /* longer, but from an older term */
    assert_true(vote_is_heard(fake, 3, 80));
    assert_true(vote_is_heard(fake, 4, 70));
    /* raft itself refuses a shorter log than its own, and answers. */
    fake->raft.trail.records = calloc(2, sizeof *fake->raft.trail.records);
    assert_non_null(fake->raft.trail.records);
    fake->raft.trail.size = 2;
    fake->raft.trail.back = 1;
    fake->raft.trail.records[0].index = 78;
    fake->raft.trail.records[0].term = 3;
    assert_true(vote_is_heard(fake, 3, 77));
    assert_false(vote_is_heard(fake, 3, 78));
    /* The peer is gone. */
    consensus_heed_committed(&fake->consensus, 0, (struct consensus_end){0});
    assert_true(vote_is_heard(fake, 3, 78));
    free(fake->raft.trail.records);
    free(fake);
}

/* A peer that only claims to know more must not keep the others from a leader for ever. */
static void a_peer_that_never_leads_is_heeded_no_more(void **state)
{
    (void)state;
    struct fake *fake = fake_open();
    fake->consensus.election_timeout_ms = 1000;
    assert_int_equal(fake->io.start(&fake->io, 25, NULL, raft_recv), 0);
    consensus_heed_committed(&fake->consensus, 2, (struct consensus_end){3, UINT64_MAX});
    for (uint32_t i = 0; i < RAFT_HEED_TIMEOUTS; i++) {
        guard_look(&fake->consensus.guard); /* nobody was refused: nothing is waited for */
    }
    for (uint32_t i = 0; i < RAFT_HEED_TIMEOUTS; i++) {
        assert_false(vote_is_heard(fake, 3, 79));
        guard_look(&fake->consensus.guard);
    }
    assert_true(vote_is_heard(fake, 3, 79));
    consensus_heed_committed(&fake->consensus, 2, (struct consensus_end){4, 80});
    assert_true(vote_is_heard(fake, 3, 79));
    free(fake);
}

/* Each such vote ends a term: one peer could keep the others without a leader. */
static void who_was_not_given_the_lead_disrupts_no_leader(void **state)
{
    (void)state;
    struct fake *fake = fake_open();
    assert_int_equal(fake->io.start(&fake->io, 25, NULL, raft_recv), 0);
    struct raft_message vote = {.type = RAFT_REQUEST_VOTE, .server_id = 3};
    fake->raft.state = RAFT_LEADER;
    vote.request_vote.disrupt_leader = true;
    fake->recv(&fake->io, &vote);
    assert_false(vote.request_vote.disrupt_leader);
    fake->raft.leader_state.transferee = 3;
    vote.request_vote.disrupt_leader = true;
    fake->recv(&fake->io, &vote);
    assert_true(vote.request_vote.disrupt_leader);
    fake->raft.state = RAFT_FOLLOWER;
    struct raft_server self = {.id = fake->raft.id, .role = RAFT_VOTER};
    fake->raft.configuration = (struct raft_configuration){.servers = &self, .n = 1};
    uint32_t believed = 0;
    for (uint32_t ms = 0; ms <= RAFT_HANDED_MS; ms += GUARD_PERIOD_MS) {
        vote.request_vote.disrupt_leader = true;
        fake->recv(&fake->io, &vote);
        believed += vote.request_vote.disrupt_leader;
        guard_look(&fake->consensus.guard);
    }
    assert_int_equal(believed, 2);
    free(fake);
}

/* raft would end the process: right where nobody else leads, wrong for one forged heartbeat. */
static void contradiction_send(void *data)
{
    struct fake *fake = data;
    struct raft_message forged = {.type = RAFT_APPEND_ENTRIES, .server_id = 3};
    forged.append_entries = (struct raft_append_entries){
        .term = 4, .prev_log_index = 50, .prev_log_term = (raft_term)1 << 63};
    fake->recv(&fake->io, &forged);
}

static void who_contradicts_what_is_committed_is_heard_only_where_nobody_else_leads(void **state)
{
    (void)state;
    struct fake *fake = fake_open();
    assert_int_equal(fake->io.start(&fake->io, 25, NULL, raft_recv), 0);
    fake->raft.current_term = 3;
    fake->raft.commit_index = 50;
    fake->raft.trail.snapshot.index = 50;
    fake->raft.trail.snapshot.term = 3;
    struct raft_message heartbeat = {.type = RAFT_APPEND_ENTRIES, .server_id = 2};
    heartbeat.append_entries =
        (struct raft_append_entries){.term = 3, .prev_log_index = 50, .prev_log_term = 3};
    for (uint32_t i = 1; i <= 5; i++) {
        contradiction_send(fake);
        fake->recv(&fake->io, &heartbeat);
        guard_look(&fake->consensus.guard);
        assert_int_equal(fake->received, i);
    }
    for (uint32_t i = 0; i < 3; i++) {
        contradiction_send(fake);
        guard_look(&fake->consensus.guard);
        assert_int_equal(fake->received, 5);
    }
    char output[1024];
    assert_int_equal(child_run(contradiction_send, fake, output, sizeof output), EXIT_DIVERGED);
    free(fake);
}

static bool take_none(void *data, uint32_t peer, const struct consensus_end *end)
{
    (void)data;
    return peer != 2 || end->index != 60 || end->term != 3;
}

static void a_snapshot_waits_until_its_state_is_there(void **state)
{
    (void)state;
    struct fake *fake = fake_open();
    assert_int_equal(fake->io.start(&fake->io, 25, NULL, raft_recv), 0);
    fake->raft.current_term = 3;
    struct raft_message message = {.type = RAFT_INSTALL_SNAPSHOT, .server_id = 2};
    message.install_snapshot.term = 3;
    message.install_snapshot.last_index = 60;
    message.install_snapshot.last_term = 3;
    fake->consensus.callbacks.on_offer = take_none;
    uint8_t manifest[MANIFEST_BYTES];
    manifest_encode(&(struct consensus_manifest){.index = 60}, manifest);
    struct raft_buffer *data = &message.install_snapshot.data;
    *data = (struct raft_buffer){raft_malloc(MANIFEST_BYTES), MANIFEST_BYTES};
    memcpy(data->base, manifest, MANIFEST_BYTES);
    fake->recv(&fake->io, &message);
    assert_int_equal(fake->received, 0);
    fake->raft.trail.snapshot.index = 60; /* raft has it: it answers so */
    fake->raft.trail.snapshot.term = 3;
    *data = (struct raft_buffer){raft_calloc(1, MANIFEST_BYTES), MANIFEST_BYTES};
    fake->recv(&fake->io, &message); /* a corrupt manifest never reaches it */
    assert_int_equal(fake->received, 0);
    *data = (struct raft_buffer){manifest, MANIFEST_BYTES};
    fake->recv(&fake->io, &message);
    assert_int_equal(fake->received, 1);
    fake->raft.trail.snapshot.index = 0;
    fake->raft.current_term = 4; /* it refuses an old leader by itself */
    fake->recv(&fake->io, &message);
    assert_int_equal(fake->received, 2);
    free(fake);
}

/* A term of 2^64 - 2 would be taken over, stored, and be the last one for ever. */
static void terms_that_no_election_reaches_are_dropped(void **state)
{
    (void)state;
    static const unsigned short types[] = {RAFT_APPEND_ENTRIES,   RAFT_APPEND_ENTRIES_RESULT,
                                           RAFT_REQUEST_VOTE,     RAFT_REQUEST_VOTE_RESULT,
                                           RAFT_INSTALL_SNAPSHOT, RAFT_TIMEOUT_NOW};
    struct fake *fake = fake_open();
    assert_int_equal(fake->io.start(&fake->io, 25, NULL, raft_recv), 0);
    fake->raft.state = RAFT_CANDIDATE;
    fake->raft.current_term = 7;
    const raft_term farthest = 7 + ((raft_term)1 << RAFT_TERM_JUMP_BITS);
    for (size_t i = 0; i < ARRAY_COUNT(types); i++) {
        for (int absurd = 0; absurd < 3; absurd++) {
            const raft_term term = absurd == 0 ? farthest : absurd == 1 ? farthest + 1 : UINT64_MAX;
            struct raft_message message = {.type = types[i], .server_id = 2};
            /* The first field of each. */
            message.request_vote.term = message.install_snapshot.term = term;
            message.append_entries.term = message.append_entries_result.term = term;
            message.request_vote_result.term = message.timeout_now.term = term;
            fake->received = 0;
            fake->recv(&fake->io, &message);
            assert_int_equal(fake->received, absurd == 0 ? 1 : 0);
        }
    }
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES, .server_id = 2};
    message.append_entries.term = UINT64_MAX;
    message.append_entries.entries = raft_calloc(2, sizeof(struct raft_entry));
    message.append_entries.n_entries = 2;
    void *batch = raft_malloc(16);
    message.append_entries.entries[0].batch = message.append_entries.entries[1].batch = batch;
    fake->recv(&fake->io, &message); /* ASan tells whether its memory is free */
    assert_int_equal(fake->received, 0);
    free(fake);
}

/* As raft does where an entry comes back while its copy from before is still in use. */
static void raft_does_not_append(struct raft_io *io, struct raft_message *message)
{
    (void)message;
    (void)snprintf(fake_of(io)->raft.errmsg, sizeof fake_of(io)->raft.errmsg, "append 6 entries: ");
}

static void entries_come_back(void *data)
{
    struct fake *fake = data;
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES, .server_id = 2};
    fake->recv(&fake->io, &message);
}

static void a_log_that_raft_has_lost_stops_the_node(void **state)
{
    (void)state;
    struct fake *fake = fake_open();
    assert_int_equal(fake->io.start(&fake->io, 25, NULL, raft_recv), 0);
    (void)snprintf(fake->raft.errmsg, sizeof fake->raft.errmsg, "send message of type 1 to 2: ");
    entries_come_back(fake);
    assert_int_equal(fake->received, 1);
    assert_int_equal(fake->io.start(&fake->io, 25, NULL, raft_does_not_append), 0);
    char output[1024];
    assert_int_equal(child_run(entries_come_back, fake, output, sizeof output), EXIT_DISK);
    assert_non_null(strstr(output, "in use"));
    free(fake);
}

/* --- what it tells others --- */

static void refused_pre_vote_tells_the_higher_term(void **state)
{
    (void)state;
    struct fake *fake = fake_open();
    fake->raft.current_term = 8;
    struct raft_io_send request;
    struct raft_message message = {.type = RAFT_REQUEST_VOTE_RESULT, .server_id = 3};
    message.request_vote_result = (struct raft_request_vote_result){.term = 5, .pre_vote = true};
    assert_int_equal(fake->io.send(&fake->io, &request, &message, NULL), 0);
    assert_int_equal(fake->sent.request_vote_result.term, 8);
    assert_int_equal(message.request_vote_result.term, 5); /* raft's own stays as it is */

    message.request_vote_result.vote_granted = true;
    assert_int_equal(fake->io.send(&fake->io, &request, &message, NULL), 0);
    assert_int_equal(fake->sent.request_vote_result.term, 5);

    message.request_vote_result = (struct raft_request_vote_result){.term = 9, .pre_vote = true};
    assert_int_equal(fake->io.send(&fake->io, &request, &message, NULL), 0);
    assert_int_equal(fake->sent.request_vote_result.term, 9);
    free(fake);
}

static void rejection_tells_the_last_entry(void **state)
{
    (void)state;
    struct fake *fake = fake_open();
    struct raft_io_send request;
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES_RESULT, .server_id = 3};
    message.append_entries_result.rejected = 7;
    message.append_entries_result.last_log_index = 0xdeadbeef; /* raft leaves what was there */
    assert_int_equal(fake->io.send(&fake->io, &request, &message, NULL), 0);
    assert_int_equal(fake->sent.append_entries_result.last_log_index, 0); /* the log is empty */
    message.append_entries_result.rejected = 0;
    message.append_entries_result.last_log_index = 5;
    fake->consensus.guard.held = 6;
    assert_int_equal(fake->io.send(&fake->io, &request, &message, NULL), 0);
    assert_int_equal(fake->sent.append_entries_result.last_log_index, 5);
    free(fake);
}

/* Refuses as the library does what is of an old term: "stored up to", and an index of the stack's.
 */
static void raft_refuses(struct raft_io *io, struct raft_message *message)
{
    struct raft_io_send request;
    struct raft_message answer = {.type = RAFT_APPEND_ENTRIES_RESULT,
                                  .server_id = message->server_id};
    answer.append_entries_result.last_log_index = 0xdeadbeef;
    assert_int_equal(io->send(io, &request, &answer, NULL), 0);
}

static void refusals_of_an_old_term_are_no_success(void **state)
{
    (void)state;
    struct fake *fake = fake_open();
    assert_int_equal(fake->io.start(&fake->io, 25, NULL, raft_refuses), 0);
    fake->raft.current_term = 8;
    fake->consensus.guard.held = 0xdeadbeef;
    struct raft_message message = {.type = RAFT_INSTALL_SNAPSHOT, .server_id = 2};
    message.install_snapshot.term = 7;
    fake->recv(&fake->io, &message);
    assert_int_equal(fake->sent.append_entries_result.last_log_index, 0);
    message = (struct raft_message){.type = RAFT_APPEND_ENTRIES, .server_id = 2};
    message.append_entries.term = 7;
    fake->recv(&fake->io, &message);
    assert_int_equal(fake->sent.append_entries_result.last_log_index, 0);
    /* In the term of today success stays success. */
    message.append_entries.term = 8;
    fake->recv(&fake->io, &message);
    assert_int_equal(fake->sent.append_entries_result.last_log_index, 0xdeadbeef);
    raft_refuses(&fake->io, &message);
    assert_int_equal(fake->sent.append_entries_result.last_log_index, 0xdeadbeef);
    free(fake);
}

static void raft_refuses_139(struct raft_io *io, struct raft_message *message)
{
    struct raft_io_send request;
    struct raft_message answer = {.type = RAFT_APPEND_ENTRIES_RESULT,
                                  .server_id = message->server_id};
    answer.append_entries_result.rejected = 139;
    assert_int_equal(io->send(io, &request, &answer, NULL), 0);
}

static void what_the_snapshot_covers_is_not_refused(void **state)
{
    (void)state;
    struct fake *fake = fake_open();
    assert_int_equal(fake->io.start(&fake->io, 25, NULL, raft_refuses_139), 0);
    const struct raft_append_entries_result *told = &fake->sent.append_entries_result;
    fake->raft.current_term = 5;
    fake->raft.last_stored = fake->consensus.guard.held = 145;
    fake->raft.trail.snapshot.index = 144;
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES, .server_id = 2};
    message.append_entries.term = 5;
    fake->recv(&fake->io, &message);
    assert_true(told->rejected == 0 && told->last_log_index == 144);
    fake->raft.last_stored = 143; /* applied before the own disk had it */
    fake->recv(&fake->io, &message);
    assert_true(told->rejected == 0 && told->last_log_index == 143);
    fake->raft.trail.snapshot.index = 139;
    fake->recv(&fake->io, &message);
    assert_true(told->rejected == 139);
    fake->raft.trail.snapshot.index = 144;
    message.append_entries.term = 4; /* the leader of an old term may lack what is covered */
    fake->recv(&fake->io, &message);
    assert_true(told->rejected == 139);
    free(fake);
}

/* As raft does: from within the callback, with the newer snapshot's index and the older one's term.
 */
static void raft_got_snapshot(struct raft_io_snapshot_get *request, struct raft_snapshot *snapshot,
                              int status)
{
    struct fake *fake = request->data;
    assert_int_equal(status, 0);
    static struct raft_io_send send;
    struct raft_message message = {.type = RAFT_INSTALL_SNAPSHOT, .server_id = 2};
    message.install_snapshot.last_index = snapshot->index;
    message.install_snapshot.last_term = 3;
    assert_int_equal(fake->io.send(&fake->io, &send, &message, NULL), 0);
    assert_int_equal(snapshot->configuration_index, 7);
    assert_int_equal(snapshot->configuration.servers[0].id, 5);
    assert_string_equal(snapshot->bufs[0].base, "manifest");
    loaded_free(snapshot, NULL, 0);
}

static void snapshot_goes_out_with_the_term_of_its_index(void **state)
{
    (void)state;
    struct fake *fake = fake_open();
    struct raft_io_snapshot_get request = {.data = fake};
    char manifest[MANIFEST_BYTES] = "manifest";
    struct raft_buffer buffer = {.base = manifest, .len = sizeof(manifest)};
    struct raft_snapshot newer = {
        .index = 142, .term = 4, .configuration_index = 7, .bufs = &buffer, .n_bufs = 1};
    assert_int_equal(raft_configuration_add(&newer.configuration, 5, "5", RAFT_VOTER), 0);
    guard_snapshot_keep(&fake->consensus.guard, &newer);
    raft_configuration_close(&newer.configuration);
    assert_int_equal(fake->io.snapshot_get(&fake->io, &request, raft_got_snapshot), 0);
    assert_int_equal(fake->sent.install_snapshot.last_index, 142);
    assert_int_equal(fake->sent.install_snapshot.last_term, 4);
    free(fake);
}

static void raft_put_snapshot(struct raft_io_snapshot_put *request, int status)
{
    *(int *)request->data = status;
}

static void an_install_that_ends_during_a_stop_counts_as_cancelled(void **state)
{
    (void)state;
    struct fake *fake = fake_open();
    int status = -1;
    struct raft_io_snapshot_put request = {.data = &status};
    char manifest[MANIFEST_BYTES] = "manifest";
    struct raft_buffer buffer = {.base = manifest, .len = sizeof(manifest)};
    struct raft_snapshot snapshot = {.index = 9, .term = 4, .bufs = &buffer, .n_bufs = 1};
    assert_int_equal(raft_configuration_add(&snapshot.configuration, 5, "5", RAFT_VOTER), 0);
    assert_int_equal(fake->io.snapshot_put(&fake->io, 0, &request, &snapshot, raft_put_snapshot),
                     0);
    assert_int_equal(status, 0);
    fake->raft.legacy.closing = true;
    assert_int_equal(fake->io.snapshot_put(&fake->io, 0, &request, &snapshot, raft_put_snapshot),
                     0);
    assert_int_equal(status, RAFT_CANCELED);
    raft_configuration_close(&snapshot.configuration);
    free(fake);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_who_may_be_heard_is),
        cmocka_unit_test(snapshot_of_the_leader_waits_for_an_own_one),
        cmocka_unit_test(a_leader_hears_no_other_leader_of_its_term),
        cmocka_unit_test(votes_come_to_candidates_only),
        cmocka_unit_test(who_lacks_what_a_peer_knows_to_be_committed_gets_no_vote),
        cmocka_unit_test(a_peer_that_never_leads_is_heeded_no_more),
        cmocka_unit_test(who_was_not_given_the_lead_disrupts_no_leader),
        cmocka_unit_test(who_contradicts_what_is_committed_is_heard_only_where_nobody_else_leads),
        cmocka_unit_test(a_snapshot_waits_until_its_state_is_there),
        cmocka_unit_test(terms_that_no_election_reaches_are_dropped),
        cmocka_unit_test(a_log_that_raft_has_lost_stops_the_node),
        cmocka_unit_test(refused_pre_vote_tells_the_higher_term),
        cmocka_unit_test(rejection_tells_the_last_entry),
        cmocka_unit_test(refusals_of_an_old_term_are_no_success),
        cmocka_unit_test(what_the_snapshot_covers_is_not_refused),
        cmocka_unit_test(snapshot_goes_out_with_the_term_of_its_index),
        cmocka_unit_test(an_install_that_ends_during_a_stop_counts_as_cancelled),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
