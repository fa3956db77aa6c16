/*
 * The installed libraft encodes each kind of message, and sends the bytes to two decoders: its own
 * and payledger's. Both must return what was sent.
 */
#include "consensus/transport/heads.h"
#include "tests/support/check.h"

#include <raft/uv.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { SELF = 1, PEER = 2, WIRE_BYTES = 4096 };

static struct {
    uv_loop_t loop;
    char *dir;
    struct raft_uv_transport transport;
    struct raft_io io;
    raft_uv_accept_cb accept;
    struct raft_uv_connect *connecting;
    int from_library, to_library;
    bool sent, closed;
    struct raft_message received;
} rig;

static int transport_init(struct raft_uv_transport *transport, raft_id id, const char *address)
{
    (void)transport;
    (void)id;
    (void)address;
    return 0;
}

static int transport_listen(struct raft_uv_transport *transport, raft_uv_accept_cb accept)
{
    (void)transport;
    rig.accept = accept;
    return 0;
}

static int transport_connect(struct raft_uv_transport *transport, struct raft_uv_connect *request,
                             raft_id id, const char *address, raft_uv_connect_cb done)
{
    (void)transport;
    (void)id;
    (void)address;
    request->cb = done;
    rig.connecting = request;
    return 0;
}

static void transport_close(struct raft_uv_transport *transport, raft_uv_transport_close_cb done)
{
    done(transport);
}

static void on_tick(struct raft_io *io)
{
    (void)io;
}

static void on_received(struct raft_io *io, struct raft_message *message)
{
    (void)io;
    rig.received = *message;
}

static void on_sent(struct raft_io_send *request, int status)
{
    (void)request;
    assert_int_equal(status, 0);
    rig.sent = true;
}

static void on_closed(struct raft_io *io)
{
    (void)io;
    rig.closed = true;
}

/* Returns the library's end of a new socket pair. */
static uv_stream_t *pair_open(int *own_end)
{
    int pair[2];
    uv_pipe_t *pipe = raft_malloc(sizeof(*pipe));
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    assert_int_equal(uv_pipe_init(&rig.loop, pipe, 0), 0);
    assert_int_equal(uv_pipe_open(pipe, pair[0]), 0);
    *own_end = pair[1];
    return (uv_stream_t *)pipe;
}

static int setup(void **state)
{
    (void)state;
    rig.dir = test_dir_make();
    rig.transport = (struct raft_uv_transport){.version = 1,
                                               .init = transport_init,
                                               .listen = transport_listen,
                                               .connect = transport_connect,
                                               .close = transport_close};
    assert_int_equal(uv_loop_init(&rig.loop), 0);
    assert_int_equal(raft_uv_init(&rig.io, &rig.loop, rig.dir, &rig.transport), 0);
    assert_int_equal(rig.io.init(&rig.io, SELF, "1"), 0);
    assert_int_equal(rig.io.start(&rig.io, 1000, on_tick, on_received), 0);
    rig.accept(&rig.transport, PEER, "2", pair_open(&rig.to_library));
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    rig.io.close(&rig.io, on_closed);
    assert_int_equal(uv_run(&rig.loop, UV_RUN_DEFAULT), 0);
    assert_true(rig.closed);
    raft_uv_close(&rig.io);
    assert_int_equal(uv_loop_close(&rig.loop), 0);
    close(rig.from_library);
    close(rig.to_library);
    test_dir_remove(rig.dir);
    return 0;
}

static size_t library_encode(const struct raft_message *message, uint8_t bytes[WIRE_BYTES])
{
    struct raft_io_send request;
    rig.sent = false;
    assert_int_equal(rig.io.send(&rig.io, &request, message, on_sent), 0);
    if (rig.connecting != NULL) {
        rig.connecting->cb(rig.connecting, pair_open(&rig.from_library), 0);
        rig.connecting = NULL;
    }
    while (!rig.sent) {
        (void)uv_run(&rig.loop, UV_RUN_NOWAIT);
    }
    const ssize_t size = read(rig.from_library, bytes, WIRE_BYTES);
    assert_in_range(size, 1, WIRE_BYTES - 1);
    return (size_t)size;
}

static struct raft_message library_decode(const uint8_t *bytes, size_t size)
{
    rig.received.type = 0;
    assert_int_equal(write(rig.to_library, bytes, size), size);
    while (rig.received.type == 0) {
        (void)uv_run(&rig.loop, UV_RUN_ONCE);
    }
    return rig.received;
}

static struct raft_message own_decode(const uint8_t *bytes, size_t size, size_t piece)
{
    struct heads heads = {.peer = PEER};
    struct raft_message message = {0};
    for (size_t at = 0; at < size; at += piece) {
        struct reader input = reader_of(bytes + at, size - at < piece ? size - at : piece);
        assert_int_equal(message.type, 0);
        assert_null(heads_take(&heads, &input, &message));
        assert_int_equal(reader_left(&input), 0);
    }
    return message;
}

#define SAME(field) assert_int_equal(a->field, b->field)

static void same_entries(const struct raft_append_entries *a, const struct raft_append_entries *b)
{
    SAME(version);
    SAME(term);
    SAME(prev_log_index);
    SAME(prev_log_term);
    SAME(leader_commit);
    SAME(n_entries);
    for (unsigned i = 0; i < a->n_entries; i++) {
        SAME(entries[i].term);
        SAME(entries[i].type);
        SAME(entries[i].buf.len);
        assert_memory_equal(a->entries[i].buf.base, b->entries[i].buf.base, a->entries[i].buf.len);
        assert_ptr_equal(a->entries[i].batch, a->entries[0].buf.base);
    }
}

static void same_install(const struct raft_install_snapshot *a,
                         const struct raft_install_snapshot *b)
{
    SAME(version);
    SAME(term);
    SAME(last_index);
    SAME(last_term);
    SAME(conf_index);
    SAME(conf.n);
    SAME(data.len);
    assert_memory_equal(a->data.base, b->data.base, a->data.len);
    for (unsigned i = 0; i < a->conf.n; i++) {
        SAME(conf.servers[i].id);
        SAME(conf.servers[i].role);
        assert_string_equal(a->conf.servers[i].address, b->conf.servers[i].address);
    }
}

static void same_message(const struct raft_message *a, const struct raft_message *b)
{
    SAME(type);
    SAME(server_id);
    switch (a->type) {
    case RAFT_APPEND_ENTRIES:
        same_entries(&a->append_entries, &b->append_entries);
        break;
    case RAFT_INSTALL_SNAPSHOT:
        same_install(&a->install_snapshot, &b->install_snapshot);
        break;
    case RAFT_APPEND_ENTRIES_RESULT:
        SAME(append_entries_result.version);
        SAME(append_entries_result.term);
        SAME(append_entries_result.rejected);
        SAME(append_entries_result.last_log_index);
        SAME(append_entries_result.features);
        SAME(append_entries_result.capacity);
        break;
    case RAFT_REQUEST_VOTE:
        SAME(request_vote.version);
        SAME(request_vote.term);
        SAME(request_vote.candidate_id);
        SAME(request_vote.last_log_index);
        SAME(request_vote.last_log_term);
        SAME(request_vote.disrupt_leader);
        SAME(request_vote.pre_vote);
        break;
    case RAFT_REQUEST_VOTE_RESULT:
        SAME(request_vote_result.version);
        SAME(request_vote_result.term);
        SAME(request_vote_result.vote_granted);
        SAME(request_vote_result.pre_vote);
        SAME(request_vote_result.features);
        SAME(request_vote_result.capacity);
        break;
    case RAFT_TIMEOUT_NOW:
        SAME(timeout_now.version);
        SAME(timeout_now.term);
        SAME(timeout_now.last_log_index);
        SAME(timeout_now.last_log_term);
        break;
    }
}

static void round_trip(struct raft_message sent)
{
    uint8_t bytes[WIRE_BYTES];
    sent.server_id = PEER;
    sent.server_address = "2";
    const size_t size = library_encode(&sent, bytes);
    for (size_t piece = 1; piece <= size; piece++) {
        struct raft_message own = own_decode(bytes, size, piece);
        same_message(&own, &sent);
        message_drop(&own);
    }
    for (uint8_t version = 0; version <= 2; version += 2) {
        bytes[2] = version;
        struct raft_message theirs = library_decode(bytes, size);
        struct raft_message own = own_decode(bytes, size, size);
        same_message(&own, &theirs);
        message_drop(&own);
        message_drop(&theirs);
    }
}

/* Numbers that differ from each other and need all 64 bits. */
#define WIDE(n) (UINT64_C(0x8070605040302000) + (n))

static void entries_and_heartbeats(void **state)
{
    (void)state;
    char bytes[] = "first...second..........third...";
    struct raft_entry entries[] = {{WIDE(5), RAFT_CHANGE, {bytes, 8}, NULL},
                                   {WIDE(6), RAFT_COMMAND, {bytes + 8, 16}, NULL},
                                   {WIDE(7), RAFT_BARRIER, {bytes + 24, 8}, NULL}};
    for (unsigned count = 0; count <= ARRAY_COUNT(entries); count++) {
        round_trip((struct raft_message){
            .type = RAFT_APPEND_ENTRIES,
            .append_entries = {0, WIDE(1), WIDE(2), WIDE(3), WIDE(4), entries, count}});
    }
    round_trip((struct raft_message){
        .type = RAFT_APPEND_ENTRIES_RESULT,
        .append_entries_result = {2, WIDE(1), WIDE(2), WIDE(3), 0x8104, 0x8205}});
}

static void elections(void **state)
{
    (void)state;
    for (int flags = 0; flags < 4; flags++) {
        const bool one = (flags & 1) != 0;
        const bool two = (flags & 2) != 0;
        round_trip(
            (struct raft_message){.type = RAFT_REQUEST_VOTE,
                                  .request_vote = {2, WIDE(1), PEER, WIDE(2), WIDE(3), one, two}});
        round_trip(
            (struct raft_message){.type = RAFT_REQUEST_VOTE_RESULT,
                                  .request_vote_result = {2, WIDE(1), one, two, 0x8104, 0x8205}});
    }
    round_trip((struct raft_message){.type = RAFT_TIMEOUT_NOW,
                                     .timeout_now = {0, WIDE(1), WIDE(2), WIDE(3)}});
}

static void snapshots(void **state)
{
    (void)state;
    char manifest[] = "a manifest";
    struct raft_configuration members;
    raft_configuration_init(&members);
    assert_int_equal(raft_configuration_add(&members, 1, "1", RAFT_VOTER), 0);
    assert_int_equal(raft_configuration_add(&members, WIDE(2), "2.12345", RAFT_STANDBY), 0);
    assert_int_equal(raft_configuration_add(&members, 3, "3", RAFT_SPARE), 0);
    round_trip((struct raft_message){
        .type = RAFT_INSTALL_SNAPSHOT,
        .install_snapshot = {
            0, WIDE(1), WIDE(2), WIDE(3), members, WIDE(4), {manifest, sizeof(manifest)}}});
    raft_configuration_close(&members);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(entries_and_heartbeats),
        cmocka_unit_test(elections),
        cmocka_unit_test(snapshots),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
