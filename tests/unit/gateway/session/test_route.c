/* gateway/session/route.h over real sockets: what each path does, and who may use it. */
#include "base/check.h"
#include "gateway/session/route.h"
#include "tests/support/check.h"
#include "tests/support/gateway_rig.h"

#include <stdio.h>
#include <string.h>

/* One list at a time; it needs no end. */
static struct origins *origins_of(const char *const *texts, uint32_t count)
{
    static struct origins origins;
    origins_init(&origins);
    origins_set(&origins, texts, count);
    return &origins;
}

static const char *request_once(struct rig *rig, const char *request, uint16_t wanted)
{
    static char text[256 * 1024];
    struct peer peer;
    peer_open(&peer, rig->port, NULL);
    assert_int_equal(peer_request(&peer, request), wanted);
    assert_true(peer.text.size < sizeof text);
    memcpy(text, peer.text.data, peer.text.size);
    peer_close(&peer);
    return text;
}

static void check_contains(const char *text, const char *wanted)
{
    if (strstr(text, wanted) == NULL) {
        fail_msg("no '%s' in '%s'", wanted, text);
    }
}

#define UPGRADE                                                                                    \
    "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n" \
    "Sec-WebSocket-Version: 13\r\n"

static void test_no_page_of_another_host_may_pay(void **state)
{
    (void)state;
    static const char *const origins[] = {"https://bank.example"};
    struct rig *rig = rig_open();
    rig->options.origins = origins_of(origins, 1);
    rig_start(rig);
#define POST "POST /v1 HTTP/1.1\r\nHost: a:1\r\nContent-Length: 2\r\n"
    (void)request_once(rig, POST "\r\n[]", 415);
    (void)request_once(rig, POST "Content-Type: text/plain\r\n\r\n[]", 415);
    (void)request_once(rig, POST "Content-Type: application/x-www-form-urlencoded\r\n\r\n[]", 415);
#define JSON POST "Content-Type: application/json; charset=utf-8\r\n"
    (void)request_once(rig, JSON "\r\n[]", 200);
    (void)request_once(rig, JSON "Origin: http://a:1\r\n\r\n[]", 200);
    (void)request_once(rig, JSON "Origin: https://bank.example\r\n\r\n[]", 200);
    (void)request_once(rig, JSON "Origin: http://a:2\r\n\r\n[]", 403);
    (void)request_once(rig, JSON "Origin: null\r\n\r\n[]", 403);
    (void)request_once(rig, JSON "Origin: \r\n\r\n[]", 403);
    (void)request_once(rig, JSON "Origin: https://bank.example.evil\r\n\r\n[]", 403);
#define GET_V1 "GET /v1 HTTP/1.1\r\nHost: a:1\r\n" UPGRADE
    (void)request_once(rig, GET_V1 "\r\n", 101);
    (void)request_once(rig, GET_V1 "Origin: http://a:1\r\n\r\n", 101);
    (void)request_once(rig, GET_V1 "Origin: https://bank.example\r\n\r\n", 101);
    (void)request_once(rig, GET_V1 "Origin: https://evil\r\n\r\n", 403);
    (void)request_once(rig, GET_V1 "Sec-WebSocket-Protocol: mqtt\r\n\r\n", 400);
    (void)request_once(rig, GET_V1 "Sec-WebSocket-Protocol: mqtt, payledger.v1\r\n\r\n", 101);
    rig_close(rig);
}

/*
 * Whoever answers for http://pay.example in a foreign network owns no page of https://pay.example,
 * and neither does one of another port. Where the list has the host it alone counts.
 */
static void test_a_page_of_another_scheme_may_not_pay(void **state)
{
    (void)state;
    static const char *const origins[] = {"https://pay.example", "http://localhost:3000",
                                          "https://shop.example:8443"};
    static const struct {
        const char *host;
        const char *origin;
        uint16_t status;
    } cases[] = {{"pay.example", "https://pay.example", 101},
                 {"pay.example", "http://pay.example", 403},
                 {"Pay.Example", "http://Pay.Example", 403},
                 {"pay.example:443", "http://pay.example:443", 403},
                 {"shop.example", "http://shop.example", 403},
                 {"shop.example:8443", "http://shop.example:8443", 403},
                 {"shop.example:8443", "https://shop.example:8443", 101},
                 {"localhost:2346", "http://localhost:2346", 101},
                 {"localhost:2346", "http://localhost:3000", 101},
                 {"localhost:2346", "https://localhost:2346", 403},
                 {"127.0.0.1:2346", "http://127.0.0.1:2346", 101},
                 {"127.0.0.1:2346", "https://127.0.0.1:2346", 403}};
    struct rig *rig = rig_open();
    rig->options.origins = origins_of(origins, ARRAY_COUNT(origins));
    rig_start(rig);
    char text[512];
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        (void)snprintf(text, sizeof text,
                       "GET /v1 HTTP/1.1\r\nHost: %s\r\nOrigin: %s\r\n" UPGRADE "\r\n",
                       cases[i].host, cases[i].origin);
        (void)request_once(rig, text, cases[i].status);
    }
    rig_close(rig);
}

/* A name of his own that points to this machine makes a page of his one of this host. */
static void test_only_our_own_names_are_answered(void **state)
{
    (void)state;
    static const char *const origins[] = {"https://pay.example:8443", "http://[2001:db8::7]"};
    static const struct {
        const char *host;
        uint16_t status;
    } cases[] = {{"127.0.0.1:2346", 200},
                 {"10.1.2.3", 200},
                 {"[::1]:2346", 200},
                 {"[2001:db8::7]", 200},
                 {"LocalHost:1", 200},
                 {"A:1", 200},
                 {"pay.example", 200},
                 {"Pay.Example:443", 200},
                 {"evil.example", 421},
                 {"evil.example:2346", 421},
                 {"localhost.evil", 421},
                 {"127.0.0.1.evil.example", 421},
                 {"a.evil", 421},
                 {"pay.example.evil", 421},
                 {"", 421},
                 {"[127.0.0.1]", 421},
                 {"127.1", 421},
                 {"a,evil", 421},
                 {"evil/127.0.0.1", 400},
                 {"evil@127.0.0.1", 400},
                 {"127.0.0.1:x", 400},
                 {"a b", 400},
                 {"[::1", 400},
                 {"::1", 400}};
    static const char *const requests[] = {"GET /metrics", "GET /", "POST /readyz", "GET /none",
                                           "OPTIONS /v1"};
    struct rig *rig = rig_open();
    rig->options.origins = origins_of(origins, ARRAY_COUNT(origins));
    rig_start(rig);
    char text[512];
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        (void)snprintf(text, sizeof text,
                       "POST /v1 HTTP/1.1\r\nHost: %s\r\nContent-Type: application/json\r\n"
                       "Content-Length: 2\r\n\r\n[]",
                       cases[i].host);
        (void)request_once(rig, text, cases[i].status);
        (void)snprintf(text, sizeof text, "GET /v1 HTTP/1.1\r\nHost: %s\r\n" UPGRADE "\r\n",
                       cases[i].host);
        (void)request_once(rig, text, cases[i].status == 200 ? 101 : cases[i].status);
    }
    for (size_t i = 0; i < ARRAY_COUNT(requests); i++) {
        (void)snprintf(text, sizeof text, "%s HTTP/1.1\r\nHost: evil.example\r\n\r\n", requests[i]);
        check_contains(request_once(rig, text, 421), "origins");
    }
    /* The host of the target counts, whatever the header says. */
    (void)request_once(rig, "GET http://evil.example/metrics HTTP/1.1\r\nHost: a\r\n\r\n", 421);
    (void)request_once(rig, "GET /livez HTTP/1.1\r\nHost: balancer\r\n\r\n", 200);
    (void)request_once(rig, "GET /livez HTTP/1.0\r\n\r\n", 200);
    (void)request_once(rig, "GET /livez HTTP/1.1\r\n\r\n", 400);
    (void)request_once(rig, "GET /livez HTTP/1.1\r\nHost: a\r\nHost: a\r\n\r\n", 400);
    rig_close(rig);
}

static void test_pages_of_listed_origins_may_read_the_answer(void **state)
{
    (void)state;
    static const char *const origins[] = {"https://bank.example"};
    struct rig *rig = rig_open();
    rig->options.origins = origins_of(origins, 1);
    rig_start(rig);
#define PREFLIGHT                                                                                  \
    "OPTIONS /v1 HTTP/1.1\r\nHost: a:1\r\nAccess-Control-Request-Method: POST\r\n"                 \
    "Access-Control-Request-Headers: content-type\r\nOrigin: "
#define ALLOWED "Access-Control-Allow-Origin: https://bank.example\r\nVary: Origin\r\n"
    const char *text = request_once(rig, PREFLIGHT "https://bank.example\r\n\r\n", 204);
    check_contains(text, ALLOWED "Access-Control-Allow-Methods: GET, POST, OPTIONS\r\n"
                                 "Access-Control-Allow-Headers: Authorization, *\r\n");
    assert_null(strstr(text, "Content-Length"));
    text = request_once(rig, PREFLIGHT "https://evil.example\r\n\r\n", 403);
    assert_null(strstr(text, "Access-Control"));
    text = request_once(rig, PREFLIGHT "http://a:1\r\n\r\n", 204);
    assert_null(strstr(text, "Access-Control"));
    check_contains(request_once(rig, JSON "Origin: https://bank.example\r\n\r\n[]", 200), ALLOWED);
    check_contains(request_once(rig, POST "Origin: https://bank.example\r\n\r\n[]", 415), ALLOWED);
    assert_null(strstr(request_once(rig, JSON "\r\n[]", 200), "Access-Control"));
    rig_close(rig);
}

static void test_bodies_are_plain_json(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    rig_start(rig);
    (void)request_once(rig, POST "Content-Type: application/json-rpc\r\n\r\n[]", 200);
    (void)request_once(rig, POST "Content-Type: Application/JSON-RPC;charset=UTF-8\r\n\r\n[]", 200);
    (void)request_once(rig, POST "Content-Type: application/jsonrequest\r\n\r\n[]", 200);
    (void)request_once(rig, POST "Content-Type: application/json-rpcx\r\n\r\n[]", 415);
    check_contains(request_once(rig, JSON "Content-Encoding: gzip\r\n\r\n[]", 415),
                   "Accept-Encoding: identity\r\n");
    (void)request_once(rig, JSON "Content-Encoding: identity\r\n\r\n[]", 200);
    rig_close(rig);
}

static void test_paths_and_methods(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    rig_start(rig);
#define END " HTTP/1.1\r\nHost: a\r\n\r\n"
    check_contains(request_once(rig, "GET /livez" END, 200), "\r\n\r\nok\n");
    check_contains(request_once(rig, "GET /livez?verbose" END, 200), "nosniff");
    check_contains(request_once(rig, "HEAD /livez" END, 200), "Content-Length: 3\r\n");
    check_contains(request_once(rig, "GET /readyz" END, 200), "ready\n");
    check_contains(request_once(rig, "HEAD /readyz" END, 200),
                   "Payledger-Node: 1\r\nPayledger-Role: leader\r\n");
    atomic_store(&rig->node.ready, false);
    check_contains(request_once(rig, "GET /readyz" END, 503), "not ready: no leader is known\n");
    check_contains(request_once(rig, "GET /elsewhere" END, 404), "Cache-Control: no-store");
    check_contains(request_once(rig, "GET /v1/" END, 404), "");
    check_contains(request_once(rig, "GET //v1" END, 404), "");
    check_contains(request_once(rig, "DELETE /v1" END, 405), "Allow: GET, POST, OPTIONS\r\n");
    check_contains(request_once(rig, "POST /metrics" END, 405), "Allow: GET, HEAD\r\n");
    check_contains(request_once(rig, "PUT /livez" END, 405), "Allow: GET, HEAD\r\n");
    check_contains(request_once(rig, "OPTIONS /v1" END, 204), "Allow: GET, POST, OPTIONS\r\n");
    check_contains(request_once(rig, "OPTIONS *" END, 204), "Allow: ");
    check_contains(request_once(rig, "OPTIONS /metrics" END, 405), "Allow: GET, HEAD\r\n");
    check_contains(request_once(rig, "GET /v1" END, 400), "WebSocket");
    check_contains(request_once(rig, "GET / HTTP/1.1\r\nHost: a\r\n" UPGRADE "\r\n", 404), "/v1");
    check_contains(request_once(rig, "GET /metrics HTTP/1.1\r\nHost: a\r\n" UPGRADE "\r\n", 404),
                   "");
    rig_close(rig);
}

static void test_metrics_are_prometheus_text(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    rig_start(rig);
    const char *text = request_once(rig, "GET /metrics" END, 200);
    check_contains(text, "payledger_clock_offset_seconds{node=\"1\"} -0.002000\n");
    check_contains(text, "Content-Type: text/plain; version=0.0.4");
    check_contains(text, "# TYPE payledger_requests_total counter\n");
    check_contains(text, "payledger_http_requests_total 1\n");
    rig_close(rig);
}

/* A ledger that knows one currency, on disk. */
static struct ledger *ledger_make(const char *dir, struct metrics *metrics)
{
    char error[256] = "";
    struct ledger *ledger = NULL;
    const struct ledger_options options = {
        .path = dir, .map_bytes = 64 * 1024 * 1024, .metrics = metrics};
    check_ok(ledger_open(&ledger, &options, error, sizeof error));
    struct buffer bytes;
    buffer_init(&bytes, 4096);
    const struct command command = {.kind = COMMAND_CURRENCY_CREATE,
                                    .currency_create = {.code = TEXT("EUR"), .scale = 2}};
    request_write_head(&bytes, REQUEST_SINGLE, 1);
    command_write(&bytes, &command);
    struct ledger_request request = {
        .bytes = {.data = (const char *)bytes.data, .size = bytes.size}};
    struct list answered;
    list_init(&answered);
    struct ledger_entry *entry = NULL;
    struct applied applied = {0};
    ledger_epoch_begin(ledger, 1, 1);
    ledger_submit(ledger, &request, &answered);
    check_ok(ledger_verify(ledger, INT64_C(1700000000000000000), &entry, &answered));
    assert_non_null(entry);
    entry->proposed = true;
    check_ok(ledger_apply(ledger, 1, entry->bytes.data, entry->bytes.size, &applied, &answered));
    check_ok(ledger_commit(ledger));
    assert_int_equal(request.code, CODE_OK);
    buffer_deinit(&request.outcomes);
    buffer_deinit(&bytes);
    return ledger;
}

static void test_metrics_say_whether_each_currency_balances(void **state)
{
    (void)state;
    char *dir = test_dir_make();
    struct rig *rig = rig_open();
    struct ledger *ledger = ledger_make(dir, &rig->metrics);
    rig->options.ledger = ledger;
    rig_start(rig);
    const char *text = request_once(rig, "GET /metrics" END, 200);
    check_contains(text, "# TYPE payledger_currency_balanced gauge\n");
    check_contains(text, "payledger_currency_balanced{currency=\"EUR\"} 1\n");
    check_contains(text, "payledger_currency_accounts{currency=\"EUR\"} 0\n");
    rig_close(rig);
    ledger_close(ledger);
    test_dir_remove(dir);
}

static void test_the_page_may_run_nothing_but_its_own(void **state)
{
    (void)state;
    struct rig *rig = rig_open();
    rig_start(rig);
    const char *text = request_once(rig, "GET /" END, 200);
    check_contains(text, "Content-Type: text/html; charset=utf-8\r\n");
    check_contains(text, "Content-Security-Policy: default-src 'none';");
    check_contains(text, "connect-src 'self'");
    check_contains(text, "style-src 'sha256-");
    assert_null(strstr(text, "unsafe"));
    rig_close(rig);

    /* printf %s 'alert(1)' | openssl dgst -sha256 -binary | base64 */
    char policy[ROUTE_POLICY_BYTES];
    assert_true(route_page_policy(TEXT("<style></style><script>alert(1)</script>"), policy));
    check_contains(policy, "script-src 'sha256-bhHHL3z2vDgxUt0W3dWQOrprscmda2Y5pLsLg4GF+pI='");
    check_contains(policy, "; require-trusted-types-for 'script';");
    check_contains(policy, "style-src 'sha256-47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU='");
    assert_false(route_page_policy(TEXT("<script>unfinished"), policy));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_page_of_another_host_may_pay),
        cmocka_unit_test(test_a_page_of_another_scheme_may_not_pay),
        cmocka_unit_test(test_only_our_own_names_are_answered),
        cmocka_unit_test(test_pages_of_listed_origins_may_read_the_answer),
        cmocka_unit_test(test_bodies_are_plain_json),
        cmocka_unit_test(test_paths_and_methods),
        cmocka_unit_test(test_metrics_are_prometheus_text),
        cmocka_unit_test(test_metrics_say_whether_each_currency_balances),
        cmocka_unit_test(test_the_page_may_run_nothing_but_its_own),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
