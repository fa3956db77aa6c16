/* A second login on one WebSocket: whose are the requests before it, and those behind it? */
#include "base/system/clock.h"
#include "tests/support/login_asks.h"

/* Else an agent whose key was ended would pay without his limit, where nobody needs a key. */
static void test_what_follows_a_refused_login_is_refused(void **state)
{
    (void)state;
    static const char *const logins[] = {LOGIN(WRONG_KEY), LOGIN("hunter2"),
                                         "[" LOGIN(FAKE_KEY) "]"};
    struct rig *rig = rig_open();
    rig->node.role = ROLE_PAY;
    rig_start(rig);
    struct peer peer;
    peer_open_websocket(&peer, rig->port, NULL);
    for (size_t i = 0; i < ARRAY_COUNT(logins); i++) {
        peer_message(&peer, logins[i]);
        peer_message(&peer, PAYMENT);
        check_reply(&peer, "\"id\":\"in\",\"error\"");
        check_reply(&peer, "\"key_unknown\"");
        ask(&peer, LOGIN(FAKE_KEY), "\"key_number\":1");
        ask(&peer, PAYMENT, "\"id\":2,\"result\"");
    }
    rig->node.code = CODE_NO_LEADER;
    ask(&peer, LOGIN(WRONG_KEY), "\"no_leader\"");
    ask(&peer, PAYMENT, "\"no_leader\"");
    peer_close(&peer);
    rig_close(rig);
}

/* FAKE_KEY is user 1's, for a moment; WRONG_KEY here that of a reader whom he has made. */
static _Atomic int64_t first_until_ns;
static _Atomic uint64_t principal_seen;
static _Atomic int64_t now_ns;

static int64_t wall_ns(void *data)
{
    (void)data;
    return atomic_load(&now_ns);
}

static enum status two_logins(void *data, const struct digest *fingerprint, struct login *login)
{
    if (fake_node_backend(data).login(data, fingerprint, login) == STATUS_OK) {
        login->until_ns = atomic_load(&first_until_ns);
        return STATUS_OK;
    }
    *login = (struct login){.sender = {.user = 2, .key = 1},
                            .until_ns = INT64_MAX,
                            .id = "app:page",
                            .user = {.number = 2, .role = ROLE_READ, .maker = 1}};
    return STATUS_OK;
}

static enum status principal_note(void *data, struct call *call)
{
    atomic_store(&principal_seen, call->share.slot);
    return fake_node_backend(data).submit(data, call);
}

/* The read waits at the node while another key logs in. */
static void read_is_overtaken(struct rig *rig, struct peer *peer)
{
    const uint32_t submitted = atomic_load(&rig->node.submitted);
    atomic_store(&rig->node.hold, 2);
    peer_message(peer, ASK);
    wait_for_count(&rig->node.submitted, submitted + 1);
    ask(peer, LOGIN(WRONG_KEY), "\"app:page\"");
}

static void test_another_login_keeps_no_earlier_read_alive(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    rig->node.role = ROLE_ADMIN;
    static struct clock clock;
    clock = *clock_system();
    clock.wall_ns = wall_ns;
    rig->options.clock = &clock;
    rig->options.backend.login = two_logins;
    rig->options.backend.submit = principal_note;
    rig_start(rig);
    struct peer peer;
    peer_open_websocket(&peer, rig->port, NULL);
    read_is_overtaken(rig, &peer);
    atomic_store(&rig->node.closed, true);
    atomic_store(&rig->node.hold, 0);
    check_reply(&peer, "\"login_required\"");

    atomic_store(&first_until_ns, INT64_MAX);
    ask(&peer, LOGIN(FAKE_KEY), "\"result\"");
    read_is_overtaken(rig, &peer);
    atomic_store(&rig->node.hold, 0);
    check_reply(&peer, "\"id\":1,\"result\"");

    atomic_store(&first_until_ns, 1);
    ask(&peer, LOGIN(FAKE_KEY), "\"result\"");
    read_is_overtaken(rig, &peer);
    atomic_store(&now_ns, 1);
    atomic_store(&rig->node.hold, 0);
    check_reply(&peer, "\"key_unknown\"");

    /* A payer gets no more places by making more users: they all count as one. */
    atomic_store(&principal_seen, 0);
    ask(&peer, PAYMENT, "\"id\":2,\"result\"");
    assert_int_equal(atomic_load(&principal_seen), share_slot_of_delegates(1));
    peer_close(&peer);
    rig_close(rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_follows_a_refused_login_is_refused),
        cmocka_unit_test(test_another_login_keeps_no_earlier_read_alive),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
