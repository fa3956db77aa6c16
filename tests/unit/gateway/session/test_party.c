/* When something runs short on a worker, the client that holds most of it gives way. */
#include "gateway/session/session.h"
#include "tests/support/check.h"
#include "tests/support/gateway_rig.h"
#include "tests/support/live_ledger.h"

#include <stdio.h>
#include <string.h>

#define KEY_FORMAT      "plk1_%cAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8"
#define REQUEST(method) "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"" method "\"}"

enum { REPLY_MS = 30000, PEERS_MAX = 32, LISTS = 200 };
/* HOG is the parent of DELEGATE and SIBLING. */
enum who { NOBODY, HOG, DELEGATE, SIBLING, OTHER, ADMIN, USERS };

static struct rig *rig;
static struct peer peers[PEERS_MAX];
static uint32_t peers_count;
static _Atomic uint32_t blamed[SHORTAGES];

static enum status login_find(void *data, const struct digest *fingerprint, struct login *login)
{
    (void)data;
    for (uint32_t who = HOG; who < USERS; who++) {
        char key[64];
        (void)snprintf(key, sizeof key, KEY_FORMAT, (char)('A' + who));
        const struct digest known = digest_of(key, strlen(key));
        if (digest_equal(&known, fingerprint)) {
            /* The ledger has no users, and lets only those of a node's configuration read. */
            *login = (struct login){
                .sender = {.user = USER_LOCAL + who},
                .role = who == ADMIN ? ROLE_ADMIN : ROLE_READ,
                .user = {.maker = who == DELEGATE || who == SIBLING ? USER_LOCAL + HOG : 0},
                .until_ns = INT64_MAX,
                .id = "app"};
            return STATUS_OK;
        }
    }
    return STATUS_NOT_FOUND;
}

static void shortage_note(void *data, enum shortage shortage, uint64_t user, const char *address)
{
    (void)data;
    (void)address;
    atomic_store(&blamed[shortage], user == 0 ? USERS : (uint32_t)(user - USER_LOCAL));
}

static int set_up(void **state)
{
    (void)state;
    rig = rig_open();
    rig->options.ledger = live_ledger_open();
    rig->options.backend.login = login_find;
    rig->options.backend.shortage = shortage_note;
    rig->options.request_timeout_ms = UINT32_MAX;
    rig->times.silent_ms = rig->times.stall_ms = UINT32_MAX;
    for (uint32_t i = 0; i < SHORTAGES; i++) {
        atomic_store(&blamed[i], NOBODY);
    }
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    while (peers_count > 0) {
        peer_close(&peers[--peers_count]);
    }
    wait_for_count(&rig->memory.total, 0);
    rig_close(rig);
    live_ledger_close();
    return 0;
}

static void expect(struct peer *peer, const char *wanted)
{
    do {
        assert_true(peer_reply(peer, REPLY_MS));
    } while (strstr((const char *)peer->text.data, "\"progress\"") != NULL);
    if (strstr((const char *)peer->text.data, wanted) == NULL) {
        fail_msg("no '%s' in '%.300s'", wanted, (const char *)peer->text.data);
    }
}

static void ask(struct peer *peer, const char *request, const char *wanted)
{
    peer_message(peer, request);
    expect(peer, wanted);
}

static struct peer *knock(enum who who)
{
    char text[256];
    struct peer *peer = &peers[peers_count++];
    peer_open_websocket(peer, rig->port, NULL);
    (void)snprintf(text, sizeof text,
                   "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"session.login\","
                   "\"params\":{\"key\":\"" KEY_FORMAT "\"}}",
                   (char)('A' + who));
    peer_message(peer, who == NOBODY ? REQUEST("ledger.totals") : text);
    return peer;
}

static struct peer *enter(enum who who)
{
    struct peer *peer = knock(who);
    expect(peer, "\"result\"");
    return peer;
}

static void connections_are_taken_from_the_user_with_most(void **state)
{
    (void)state;
    rig->options.sessions_max = 4;
    rig->node.closed = true;
    rig_start(rig);
    for (uint32_t i = 0; i < 4; i++) {
        enter(HOG);
    }
    assert_false(peer_reply(knock(HOG), REPLY_MS));
    for (uint32_t i = 0; i < 2; i++) {
        enter(OTHER);
        assert_int_equal(peer_close_code(&peers[i], REPLY_MS), WEBSOCKET_TRY_LATER);
    }
    assert_int_equal(blamed[SHORTAGE_CONNECTIONS], HOG);
    assert_false(peer_reply(knock(OTHER), REPLY_MS)); /* both have two now */
    for (uint32_t i = 0; i < 5; i++) {
        enter(ADMIN);
    }
}

static void a_delegate_gives_way_to_its_parent_and_siblings(void **state)
{
    (void)state;
    rig->options.sessions_max = 6;
    rig->node.closed = true;
    rig_start(rig);
    for (uint32_t i = 0; i < 6; i++) {
        enter(DELEGATE);
    }
    enter(HOG);
    assert_int_equal(peer_close_code(&peers[0], REPLY_MS), WEBSOCKET_TRY_LATER);
    enter(SIBLING);
    assert_int_equal(peer_close_code(&peers[1], REPLY_MS), WEBSOCKET_TRY_LATER);
    assert_int_equal(blamed[SHORTAGE_CONNECTIONS], DELEGATE);
}

static void a_delegate_takes_a_feed_from_a_sibling(void **state)
{
    (void)state;
    rig->feeds_max = 4;
    rig_start(rig);
    struct peer *delegate = enter(DELEGATE);
    for (uint32_t i = 0; i < 4; i++) {
        ask(delegate, REQUEST("event.subscribe"), "\"result\"");
    }
    ask(enter(SIBLING), REQUEST("event.subscribe"), "\"result\"");
    expect(delegate, "\"code\":\"overloaded\"}");
    assert_int_equal(blamed[SHORTAGE_FEEDS], DELEGATE);
}

enum { UPLOAD_BYTES = 200 * 1024 };

/* Sends a request over HTTP, all but its last byte. */
static struct peer *upload_begin(enum who who)
{
    static char text[UPLOAD_BYTES + 512];
    struct peer *peer = &peers[peers_count++];
    peer_open(peer, rig->port, NULL);
    const int size = snprintf(
        text, sizeof text,
        "POST /v1 HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n"
        "Content-Type: application/json\r\nAuthorization: Bearer " KEY_FORMAT "\r\n\r\n%-*s",
        UPLOAD_BYTES, (char)('A' + who), UPLOAD_BYTES - 1, REQUEST("ledger.totals"));
    peer_send(peer, text, (size_t)size);
    return peer;
}

static void slow_uploads_outlast_those_of_the_largest_holder(void **state)
{
    (void)state;
    rig->input_bytes_max = UINT64_C(10) * UPLOAD_BYTES;
    rig_start(rig);
    struct peer *slow[] = {upload_begin(OTHER), upload_begin(HOG), upload_begin(SIBLING)};
    struct peer *first = upload_begin(DELEGATE);
    for (uint32_t i = 0; i < 12; i++) {
        ask(enter(OTHER), REQUEST("ledger.totals"), "\"result\""); /* the worker has caught up */
        upload_begin(DELEGATE);
    }
    assert_int_equal(peer_response(first, false), 503);
    assert_int_equal(blamed[SHORTAGE_INPUT], DELEGATE);
    for (size_t i = 0; i < ARRAY_COUNT(slow); i++) {
        assert_int_equal(peer_request(slow[i], " "), 200);
    }
}

static void a_request_in_flight_holds_no_body(void **state)
{
    (void)state;
    rig->input_bytes_max = UINT64_C(2) * UPLOAD_BYTES;
    rig_start(rig);
    atomic_store(&rig->node.hold, 4);
    for (uint32_t i = 1; i <= 4; i++) {
        peer_send_text(upload_begin(HOG), " ");
        wait_for_count(&rig->node.submitted, i);
    }
    for (uint32_t i = 0; i < 4; i++) {
        assert_int_equal(peer_response(&peers[i], false), 200);
    }
}

static bool never_busy(void *data)
{
    (void)data;
    return false;
}

static bool no_room_for_bulk(void *data, struct client_share share, uint32_t cost)
{
    (void)data;
    (void)share;
    return cost <= ENTRY_COMMANDS_ENOUGH;
}

static void rejected_bulk_is_not_parsed_and_its_sender_is_read_again(void **state)
{
    (void)state;
    static char batch[1024 * 1024];
    (void)snprintf(batch, sizeof batch, "%-*s", (int)sizeof batch - 1, REQUEST("payment.batch"));
    rig->options.backend.busy = never_busy;
    rig->options.backend.spares = no_room_for_bulk;
    rig->times.sweep_ms = UINT32_MAX;
    rig_start(rig);
    struct peer *hog = enter(HOG);
    for (uint32_t i = 0; i < 3; i++) {
        ask(hog, batch, "overloaded");
        ask(hog, REQUEST("ledger.totals"), "\"result\"");
    }
}

static void without_users_a_subscriber_gives_its_place(void **state)
{
    (void)state;
    rig->options.sessions_max = 2;
    rig_start(rig);
    ask(enter(NOBODY), REQUEST("event.subscribe"), "\"result\"");
    enter(NOBODY);
    enter(NOBODY);
    assert_int_equal(peer_close_code(&peers[0], REPLY_MS), WEBSOCKET_TRY_LATER);
    ask(&peers[1], REQUEST("ledger.totals"), "\"result\"");
}

static void feeds_are_taken_from_the_user_with_most(void **state)
{
    (void)state;
    rig->feeds_max = 4;
    rig_start(rig);
    struct peer *hog = enter(HOG);
    peer_message(hog, "{\"jsonrpc\":\"2.0\",\"id\":2,\"method\":\"event.list\","
                      "\"params\":{\"wait\":true,\"from\":6}}");
    for (uint32_t i = 0; i < 3; i++) {
        ask(hog, REQUEST("event.subscribe"), "\"result\"");
    }
    ask(enter(HOG), REQUEST("event.subscribe"), "too_many_subscriptions");
    struct peer *other = enter(NOBODY);
    ask(other, REQUEST("event.subscribe"), "\"result\"");
    expect(hog, "\"id\":2,\"result\":{\"events\":[]");
    ask(other, REQUEST("event.subscribe"), "\"result\"");
    expect(hog, "\"code\":\"overloaded\"}");
    assert_int_equal(blamed[SHORTAGE_FEEDS], HOG);
    assert_int_equal(live_ledger_pay(100, "bank", "alice", 1), CODE_OK);
    expect(other, "payment.posted");
}

/* Each scan takes a whole turn on this clock. */
static uint64_t slow_scans_ns(void *data)
{
    (void)data;
    static _Atomic uint64_t now_ns = 1000000;
    return atomic_fetch_add(&now_ns, WORKER_SCAN_TURN_US * UINT64_C(1000));
}

static _Atomic uint32_t lists_before; /* rendered while the other user waited */

static bool sibling_waits(const struct worker_party *party)
{
    LIST_FOREACH(node, &party->sessions)
    {
        const struct session *session = CONTAINER_OF(node, struct session, member.node);
        if (session->login.who.sender.user == USER_LOCAL + SIBLING &&
            !list_empty(&session->scanning)) {
            return true;
        }
    }
    return false;
}

/* The worker calls this once for each list that it renders. */
static struct access access_watch(void *data)
{
    (void)data;
    LIST_FOREACH(node, &rig->worker.parties.users)
    {
        const struct worker_party *party = CONTAINER_OF(node, struct worker_party, node);
        if ((party->user == USER_LOCAL + OTHER && !list_empty(&party->waiting)) ||
            sibling_waits(party)) {
            atomic_fetch_add(&lists_before, 1);
        }
    }
    return (struct access){.closed = false};
}

static void a_list_overtakes(enum who hog, enum who innocent)
{
    atomic_store(&lists_before, 0);
    enum { CONNECTIONS = 20 };
    static struct clock clock = {.monotonic_ns = slow_scans_ns};
    clock.wall_ns = clock_system()->wall_ns;
    rig->options.clock = &clock;
    rig->options.backend.access = access_watch;
    rig->times.sweep_ms = UINT32_MAX;
    rig_start(rig);
    for (uint32_t i = 0; i < CONNECTIONS; i++) {
        enter(hog);
    }
    struct peer *other = enter(innocent);
    atomic_store(&rig->node.hold, LISTS + 1);
    for (uint32_t i = 0; i < LISTS; i++) {
        peer_message(&peers[i % CONNECTIONS], REQUEST("account.list"));
    }
    wait_for_count(&rig->node.submitted, LISTS);
    ask(other, REQUEST("account.list"), "\"result\"");
    assert_in_range(lists_before, 0, CONNECTIONS / 4);
    for (uint32_t i = 0; i < LISTS; i++) {
        expect(&peers[i % CONNECTIONS], "\"result\"");
    }
}

static void a_list_does_not_wait_for_all_lists_of_another_user(void **state)
{
    (void)state;
    a_list_overtakes(HOG, OTHER);
}

static void a_list_does_not_wait_for_all_lists_of_a_sibling(void **state)
{
    (void)state;
    a_list_overtakes(DELEGATE, SIBLING);
}

static void a_sum_that_waits_for_its_turn_keeps_its_currency(void **state)
{
    (void)state;
    enum { SUMS = 8 };
    static struct clock clock = {.monotonic_ns = slow_scans_ns};
    clock.wall_ns = clock_system()->wall_ns;
    rig->options.clock = &clock;
    rig->times.sweep_ms = UINT32_MAX;
    rig_start(rig);
    struct peer *peer = enter(OTHER);
    atomic_store(&rig->node.hold, SUMS);
    for (uint32_t i = 0; i < SUMS; i++) {
        peer_message(peer, "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"account.sum\","
                           "\"params\":{\"currency\":\"EUR\"}}");
    }
    for (uint32_t i = 0; i < SUMS; i++) {
        expect(peer, "\"currency\":\"EUR\"");
    }
}

/* An array's responses are held until the node has answered its first request. */
static void array_begin(struct peer *peer)
{
    struct buffer text;
    buffer_init(&text, MESSAGE_BYTES_MAX);
    write_format(&text, "[" REQUEST("ledger.totals"));
    for (uint32_t i = 1; i < ENVELOPES_MAX; i++) {
        write_format(&text, "," REQUEST("rpc.discover"));
    }
    write_bytes(&text, "]", 2);
    peer_message(peer, (const char *)text.data);
    buffer_deinit(&text);
}

static void responses_stay_within_their_budget(void **state)
{
    (void)state;
    rig->unsent_bytes_max = UINT64_C(4) << 20;
    rig_start(rig);
    struct peer *hog = enter(HOG);
    struct peer *again = enter(HOG);
    struct peer *other = enter(NOBODY);
    atomic_store(&rig->node.hold, UINT32_MAX);
    array_begin(hog);
    ask(hog, REQUEST("ledger.totals"), "overloaded");
    ask(again, REQUEST("ledger.totals"), "overloaded");
    assert_int_equal(blamed[SHORTAGE_MEMORY], HOG);
    assert_in_range(rig->memory.total, 1, rig->unsent_bytes_max / RESPONSE_UNIT_BYTES);
    ask(other, REQUEST("cluster.status"), "\"result\"");
    array_begin(other); /* this passes the budget */
    assert_true(peer_sees_end(hog, REPLY_MS));
    ask(other, REQUEST("cluster.status"), "\"result\"");
}

static void a_delegates_responses_do_not_count_against_its_family(void **state)
{
    (void)state;
    rig->unsent_bytes_max = UINT64_C(4) << 20;
    rig_start(rig);
    struct peer *delegate = enter(DELEGATE);
    struct peer *others[] = {enter(HOG), enter(SIBLING)};
    atomic_store(&rig->node.hold, UINT32_MAX);
    array_begin(delegate);
    ask(delegate, REQUEST("ledger.totals"), "overloaded");
    for (size_t i = 0; i < ARRAY_COUNT(others); i++) {
        ask(others[i], REQUEST("cluster.status"), "\"result\"");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(connections_are_taken_from_the_user_with_most, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(without_users_a_subscriber_gives_its_place, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(feeds_are_taken_from_the_user_with_most, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_list_does_not_wait_for_all_lists_of_another_user, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_sum_that_waits_for_its_turn_keeps_its_currency, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_delegate_gives_way_to_its_parent_and_siblings, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_delegate_takes_a_feed_from_a_sibling, set_up, tear_down),
        cmocka_unit_test_setup_teardown(slow_uploads_outlast_those_of_the_largest_holder, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_request_in_flight_holds_no_body, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_list_does_not_wait_for_all_lists_of_a_sibling, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_delegates_responses_do_not_count_against_its_family,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(rejected_bulk_is_not_parsed_and_its_sender_is_read_again,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(responses_stay_within_their_budget, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
