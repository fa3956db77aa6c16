/*
 * Fails each allocation of a worker in turn, alone and with all later ones. Each response must be
 * the usual one or an error that is true, unless the connection ends.
 */
#include "tests/support/check.h"
#include "tests/support/failing_memory.h"
#include "tests/support/gateway_rig.h"
#include "tests/support/live_ledger.h"

#include <stdio.h>
#include <string.h>

#define HEAD                        "{\"jsonrpc\":\"2.0\",\"id\":"
#define REQUEST(id, method, params) HEAD #id ",\"method\":\"" method "\",\"params\":{" params "}}"
#define PAYMENT                                                                                    \
    "\"id\":\"0190e2a0-0000-7000-8000-%012u\",\"debit\":\"a\",\"credit\":\"b\",\"amount\":\"5\""

enum { REPLY_MS = 30000, TEXT_BYTES = 256 * 1024 };
enum transport { POST, WEBSOCKET, STREAM };

struct scene {
    enum transport transport;
    const char *request;
    uint32_t messages; /* that the client waits for */
    bool writes;
};

static struct ledger *ledger;
static _Thread_local bool is_client;

/* The worker reads the clock at the start of each callback, and the fake node never does. */
static uint64_t marking_ns(void *data)
{
    (void)data;
    memory_may_fail = !is_client;
    return clock_monotonic_ns(clock_system());
}

static bool has(const char *text, const char *part)
{
    return strstr(text, part) != NULL;
}

static void over_websocket(struct peer *peer, const struct scene *scene, struct buffer *heard)
{
    peer_send_text(peer, "GET /v1 HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\n"
                         "Connection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
                         "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n");
    if (peer_response(peer, true) != 101) {
        return;
    }
    check_ok(websocket_open(&peer->websocket, WEBSOCKET_SIDE_CLIENT, TEXT_BYTES));
    peer_message(peer, scene->request);
    for (uint32_t i = 0; i < scene->messages && peer_reply(peer, REPLY_MS); i++) {
        write_bytes(heard, peer->text.data, peer->text.size - 1);
        write_u8(heard, '\n');
        if (has((const char *)peer->text.data, "\"error\"")) {
            return;
        }
    }
}

static void over_post(struct peer *peer, const struct scene *scene, struct buffer *heard)
{
    static char text[TEXT_BYTES];
    (void)snprintf(text, sizeof text,
                   "POST /v1 HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\n"
                   "Content-Length: %zu\r\n\r\n%s",
                   strlen(scene->request), scene->request);
    const uint16_t status = peer_request(peer, text);
    if (status == 200) {
        write_format(heard, "%s\n", strstr((const char *)peer->text.data, "\r\n\r\n"));
    } else if (status != 0) {
        assert_in_range(status, 500, 503);
    }
}

static void over_stream(struct peer *peer, const struct scene *scene, struct buffer *heard)
{
    const uint16_t status = peer_request(peer, scene->request);
    if (status != 200 && status != 0) {
        assert_in_range(status, 500, 503);
    }
    for (uint32_t lines = 0; status == 200 && lines < scene->messages;) {
        if (peer->input.size == 0 && !peer_receive(peer, REPLY_MS)) {
            return;
        }
        lines += peer->input.data[0] == '\n' ? 1 : 0;
        write_u8(heard, peer->input.data[0]);
        buffer_consume(&peer->input, 1);
    }
}

/* A new worker has no buffers yet. Returns whether the node got a request. */
static bool play(const struct scene *scene, long failing, struct buffer *heard)
{
    static struct clock clock = {.monotonic_ns = marking_ns};
    clock.wall_ns = clock_system()->wall_ns;
    struct peer peer;
    struct rig *rig = rig_open();
    rig->options.ledger = ledger;
    rig->options.clock = &clock;
    rig->options.request_timeout_ms = REPLY_MS;
    rig->node.role = ROLE_ADMIN;
    atomic_store(&memory_countdown, failing);
    rig_start(rig);
    peer_open(&peer, rig->port, NULL);
    buffer_clear(heard);
    const uint64_t begin_ms = test_now_ms();
    (scene->transport == POST     ? over_post
     : scene->transport == STREAM ? over_stream
                                  : over_websocket)(&peer, scene, heard);
    assert_true(test_now_ms() - begin_ms < REPLY_MS);
    write_u8(heard, 0);
    const bool submitted = atomic_load(&rig->node.submitted) > 0;
    peer_close(&peer);
    rig_close(rig);
    return submitted;
}

/* Compares one response at a time, because those of an array can fail separately. */
static void judge(const struct scene *scene, const char *usual, const char *heard, bool submitted)
{
    if (strncmp(usual, heard, strlen(heard)) == 0) {
        return;
    }
    if (!has(heard, "\"error\"")) {
        fail_msg("a wrong response: %.900s", heard);
    }
    for (const char *at = strstr(heard, HEAD); at != NULL;) {
        static char one[TEXT_BYTES];
        const char *next = strstr(at + 1, HEAD);
        (void)snprintf(one, sizeof one, "%.*s", next == NULL ? TEXT_BYTES : (int)(next - at), at);
        const bool is_true = scene->writes && submitted ? has(one, "\"code\":\"unknown\"")
                                                        : has(one, "\"code\":\"overloaded\"") ||
                                                              has(one, "\"code\":\"internal\"");
        if (!has(usual, one) && !is_true) {
            fail_msg("a wrong response: %.900s", one);
        }
        at = next;
    }
}

static void sweep(struct scene scene)
{
    struct buffer usual;
    struct buffer heard;
    buffer_init(&usual, TEXT_BYTES);
    buffer_init(&heard, TEXT_BYTES);
    atomic_store(&memory_stays_out, false);
    (void)play(&scene, 0, &usual);
    const long count = -atomic_load(&memory_countdown);
    assert_true(count > 0);
    assert_true(has((const char *)usual.data, scene.transport == STREAM ? "cursor" : "\"result\""));
    /* A subscription waits for memory to return. */
    for (int lasting = 0; lasting < (scene.messages == 1 ? 2 : 1); lasting++) {
        atomic_store(&memory_stays_out, lasting == 1);
        for (long failing = 1; failing <= count; failing++) {
            const bool submitted = play(&scene, failing, &heard);
            judge(&scene, (const char *)usual.data, (const char *)heard.data, submitted);
        }
    }
    print_message("%ld allocations\n", count);
    buffer_deinit(&usual);
    buffer_deinit(&heard);
}

static int set_up(void **state)
{
    (void)state;
    is_client = true;
    ledger = live_ledger_open();
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    live_ledger_close();
    return 0;
}

static void a_payment(void **state)
{
    (void)state;
    char text[512];
    (void)snprintf(text, sizeof text,
                   REQUEST(1, "payment.create", PAYMENT ",\"metadata\":{\"a\":[1]}"), 1U);
    sweep((struct scene){POST, text, 1, true});
    sweep((struct scene){WEBSOCKET, text, 1, true});
}

/* The small batch has a malformed item, and the large one is read without a tree. */
static void batches(void **state)
{
    (void)state;
    for (unsigned items = 2; items <= 200; items *= 100) {
        struct buffer text;
        buffer_init(&text, TEXT_BYTES);
        write_format(&text,
                     HEAD "1,\"method\":\"payment.batch\",\"params\":{\"mode\":"
                          "\"independent\",\"items\":[%s",
                     items == 2 ? "{}," : "");
        for (unsigned i = 1; i <= items; i++) {
            write_format(&text, "{" PAYMENT "}%s", i, i < items ? "," : "]}}");
        }
        write_u8(&text, 0);
        sweep((struct scene){WEBSOCKET, (const char *)text.data, 1, true});
        buffer_deinit(&text);
    }
}

static void an_array_of_reads(void **state)
{
    (void)state;
    /* clang-format off */
    static const char text[] = "["
        REQUEST(1, "no.method", "") ","
        REQUEST(2, "account.list", "") ","
        REQUEST(3, "payment.list", "\"account\":\"alice\"") ","
        REQUEST(4, "event.list", "\"from\":0,\"wait\":true,\"accounts\":[\"alice\"]") ","
        REQUEST(5, "account.statement", "\"id\":\"alice\"") ","
        REQUEST(6, "ledger.totals", "") ","
        REQUEST(7, "cluster.status", "") "]";
    /* clang-format on */
    sweep((struct scene){POST, text, 1, false});
}

static void a_login(void **state)
{
    (void)state;
    sweep((struct scene){WEBSOCKET, REQUEST(1, "session.login", "\"key\":\"" FAKE_KEY "\""), 1,
                         false});
}

static void events(void **state)
{
    (void)state;
    sweep((struct scene){WEBSOCKET, REQUEST(1, "event.subscribe", "\"from\":0"), 7, false});
    sweep((struct scene){STREAM, "GET /v1/events?from=0 HTTP/1.1\r\nHost: a\r\n\r\n", 6, false});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_payment, set_up, tear_down),
        cmocka_unit_test_setup_teardown(batches, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_array_of_reads, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_login, set_up, tear_down),
        cmocka_unit_test_setup_teardown(events, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
