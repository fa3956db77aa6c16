/* gateway/http/http.h: what is read from the wire, and what is refused. */
#include "base/check.h"
#include "base/limits.h"
#include "gateway/http/http.h"
#include "tests/support/check.h"

#include <stdio.h>
#include <string.h>

/* Feeds a whole text in pieces of `step` bytes; *taken: the bytes used when it ended. */
static enum status feed_steps(struct http *http, const char *text, size_t size, size_t step,
                              size_t *taken)
{
    *taken = 0;
    while (*taken < size) {
        const size_t part = size - *taken < step ? size - *taken : step;
        size_t used = 0;
        const enum status status = http_feed(http, (const uint8_t *)text + *taken, part, &used);
        *taken += used;
        if (status != STATUS_AGAIN) {
            return status;
        }
        assert_int_equal(used, part);
    }
    return STATUS_AGAIN;
}

static struct http *server(void)
{
    struct http *http = NULL;
    check_ok(http_open(&http, HTTP_SIDE_SERVER));
    return http;
}

static void check_text(struct text text, const char *wanted)
{
    assert_non_null(text.data);
    if (text.size != strlen(wanted) || memcmp(text.data, wanted, text.size) != 0) {
        fail_msg("'%.*s', wanted '%s'", (int)text.size, text.data, wanted);
    }
}

/* Refused with this HTTP status, whatever the pieces are. */
static void check_refused(const char *text, uint16_t wanted)
{
    static const size_t steps[] = {1, 7, SIZE_MAX};
    for (size_t i = 0; i < ARRAY_COUNT(steps); i++) {
        struct http *http = server();
        size_t taken = 0;
        const enum status status = feed_steps(http, text, strlen(text), steps[i], &taken);
        if (status != STATUS_PROTOCOL || http_error_status(http) != wanted) {
            fail_msg("%s: %s, wanted %u", text, status_name(status), wanted);
        }
        http_close(http);
    }
}

static void check_accepted(const char *text)
{
    struct http *http = server();
    size_t taken = 0;
    const enum status status = feed_steps(http, text, strlen(text), 3, &taken);
    if (status != STATUS_OK) {
        fail_msg("%s: %s", text, status_name(status));
    }
    http_close(http);
}

static const char upgrade[] = "GET /v1?token=none HTTP/1.1\r\n"
                              "Host: ledger.example:2346 \r\n"
                              "Origin:https://ledger.example:2346\r\n"
                              "Upgrade: websocket\r\n"
                              "connection: keep-alive,\t Upgrade\r\n"
                              "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
                              "Sec-WebSocket-Version: 13\r\n"
                              "Sec-WebSocket-Protocol: other\r\n"
                              "X-A-Name-That-Is-Much-Longer-Than-Any-That-We-Read: yes\r\n"
                              "Sec-WebSocket-Protocol: payledger.v1\r\n"
                              "\r\n";

static void test_reads_a_head_in_any_pieces(void **state)
{
    (void)state;
    for (size_t step = 1; step < sizeof upgrade + 8; step++) {
        struct http *http = server();
        assert_true(http_idle(http));
        size_t taken = 0;
        check_ok(feed_steps(http, upgrade, sizeof upgrade - 1, step, &taken));
        const struct http_message *message = http_message(http);
        check_text(message->method, "GET");
        check_text(message->path, "/v1");
        check_text(message->host, "ledger.example:2346");
        check_text(message->origin, "https://ledger.example:2346");
        check_text(message->upgrade, "websocket");
        check_text(message->connection, "keep-alive,\t Upgrade");
        check_text(message->websocket_key, "dGhlIHNhbXBsZSBub25jZQ==");
        check_text(message->websocket_version, "13");
        check_text(message->websocket_protocol, "other,payledger.v1");
        assert_null(message->content_type.data);
        assert_null(message->expect.data);
        assert_true(message->version_1_1);
        assert_true(message->keep_alive);
        assert_int_equal(message->body.size, 0);
        assert_false(http_idle(http));
        http_close(http);
    }
}

static void test_leaves_what_follows_an_upgrade_to_the_caller(void **state)
{
    (void)state;
    char bytes[sizeof upgrade + 4];
    memcpy(bytes, upgrade, sizeof upgrade - 1);
    memcpy(bytes + sizeof upgrade - 1, "\x81\x80zz", 4);
    struct http *http = server();
    size_t taken = 0;
    check_ok(feed_steps(http, bytes, sizeof upgrade + 3, SIZE_MAX, &taken));
    assert_int_equal(taken, sizeof upgrade - 1);
    http_close(http);
}

static void test_reads_pipelined_requests_one_by_one(void **state)
{
    (void)state;
    static const char bytes[] = "POST /v1 HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello"
                                "POST /v1 HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n"
                                "3;x=y\r\nabc\r\n2\r\nde\r\n0\r\nTrailer: x\r\n\r\n"
                                "GET / HTTP/1.0\r\n\r\n";
    static const char *const bodies[] = {"hello", "abcde", ""};
    for (size_t step = 1; step < sizeof bytes; step++) {
        struct http *http = server();
        size_t at = 0;
        for (size_t i = 0; i < ARRAY_COUNT(bodies); i++) {
            size_t taken = 0;
            check_ok(feed_steps(http, bytes + at, sizeof bytes - 1 - at, step, &taken));
            at += taken;
            const struct http_message *message = http_message(http);
            assert_int_equal(message->body.size, strlen(bodies[i]));
            assert_int_equal(message->keep_alive, i < 2);
            if (message->body.size > 0) {
                assert_memory_equal(message->body.data, bodies[i], message->body.size);
            }
            http_next(http);
            assert_true(http_idle(http));
            assert_int_equal(http_bytes(http), 0);
        }
        assert_int_equal(at, sizeof bytes - 1);
        http_close(http);
    }
}

static void test_refuses_what_two_readers_could_read_differently(void **state)
{
    (void)state;
    check_refused("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nContent-Length: 1\r\n\r\nx",
                  400);
    check_refused("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1, 1\r\n\r\nx", 400);
    check_refused("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n"
                  "Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
                  400);
    check_refused("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n"
                  "Content-Length: 1\r\n\r\n0\r\n\r\n",
                  400);
    check_refused("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: gzip, chunked\r\n\r\n", 400);
    check_refused("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n"
                  "Transfer-Encoding: identity\r\n\r\n",
                  400);
    check_refused("POST / HTTP/1.0\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n", 400);
    check_refused("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: -1\r\n\r\n", 400);
    check_refused("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 0x5\r\n\r\n", 400);
    check_refused("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 99999999999999999999\r\n\r\n",
                  413);
    check_refused("GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n", 400);
    check_refused("GET / HTTP/1.1\r\nHost: a\r\nOrigin: a\r\nOrigin: b\r\n\r\n", 400);
    check_refused("GET / HTTP/1.1\r\n\r\n", 400);
    check_refused("GET / HTTP/1.1\r\nHost : a\r\n\r\n", 400);
    check_refused("GET / HTTP/2.0\r\nHost: a\r\n\r\n", 400);
    check_refused("GET / HTTP/1.7\r\nHost: a\r\n\r\n", 400);
    check_refused("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n", 400);
    check_refused("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n"
                  "fffffffffffffffff\r\n",
                  400);
    check_refused("\x16\x03\x01\x02\x05\x01\x01\xfc\x03\x03", 400);
    check_refused("hello?\r\n\r\n", 400);
    check_refused("GET no-slash HTTP/1.1\r\nHost: a\r\n\r\n", 400);
    check_accepted("GET / HTTP/1.0\r\n\r\n");
    check_accepted("GET http://a/livez?x HTTP/1.1\r\nHost: a\r\n\r\n");
    check_accepted("POST / HTTP/1.1\r\nHost:\r\nContent-Length: 0\r\n\r\n");
}

/*
 * Request smuggling: a proxy that reads one of these in another way than we do sees other requests
 * than we execute (RFC 9112, 11.2).
 */
static void test_refuses_lines_that_are_not_plain(void **state)
{
    (void)state;
#define HEAD "POST / HTTP/1.1\r\nHost: a\r\n"
    check_refused("POST / HTTP/1.1\nHost: a\r\n\r\n", 400);
    check_refused("POST / HTTP/1.1\r\nHost: a\n\r\n", 400);
    check_refused(HEAD "\n", 400);
    check_refused(HEAD "X: a\rContent-Length: 1\r\n\r\n", 400);
    check_refused(HEAD "X: a\r\r\n\r\n", 400);
    check_refused("POST / HTTP/1.1\rHost: a\r\n\r\n", 400);
    check_refused(HEAD "X: a\r\n folded\r\n\r\n", 400);
    check_refused(HEAD "X: a\r\n\tfolded\r\n\r\n", 400);
    check_refused("POST / HTTP/1.1\r\n X: a\r\nHost: a\r\n\r\n", 400);
    check_refused(HEAD "X: a\vb\r\n\r\n", 400);
    check_refused(HEAD "X: a\x7f\r\n\r\n", 400);
    check_refused(HEAD "X\r\n\r\n", 400);
    check_refused(HEAD ": x\r\n\r\n", 400);
    check_refused(HEAD "Content-Length\t: 1\r\n\r\nx", 400);
    check_refused(HEAD "Content_Length(: 1\r\n\r\n", 400);
    check_refused(HEAD "Cont\xc3\xa9nt: 1\r\n\r\n", 400);
    check_refused("POST  / HTTP/1.1\r\nHost: a\r\n\r\n", 400);
    check_refused("POST / HTTP/1.1 \r\nHost: a\r\n\r\n", 400);
    check_refused("POST\t/ HTTP/1.1\r\nHost: a\r\n\r\n", 400);
    check_refused("POST /\xc3\xa9 HTTP/1.1\r\nHost: a\r\n\r\n", 400);
    check_refused("POST /#x HTTP/1.1\r\nHost: a\r\n\r\n", 400);
    check_refused("POST / http/1.1\r\nHost: a\r\n\r\n", 400);
    check_refused("POST /\r\n\r\n", 400);
    check_refused("CONNECT a:1 HTTP/1.1\r\nHost: a\r\n\r\n", 400);
    check_accepted("\r\nPOST / HTTP/1.1\r\nHost: a\r\nX:\r\nY: \t\xc3\xa9 \r\n\r\n");
}

static void test_refuses_bodies_that_could_end_elsewhere(void **state)
{
    (void)state;
    static const char *const lengths[] = {"+1", "1 1", "1;", " ", "", "1.0", "1e0", "\xb9", "0x1"};
    static const char *const encodings[] = {
        "",          "xchunked",    "chunked, chunked", "chunked, identity",
        "identity",  "\"chunked\"", "chunked;q=1",      ",chunked",
        "chunked ,", "deflate"};
    static const char *const sizes[] = {
        "+1\r\nx\r\n0\r\n\r\n", "-1\r\nx\r\n0\r\n\r\n", "0x1\r\nx\r\n0\r\n\r\n",
        " 1\r\nx\r\n0\r\n\r\n", "1 \r\nx\r\n0\r\n\r\n", "1 2\r\nx\r\n0\r\n\r\n",
        "\r\nx\r\n0\r\n\r\n", ";a\r\nx\r\n0\r\n\r\n", "1_0\r\nx\r\n0\r\n\r\n",
        /* An extension whose end a proxy may see elsewhere: there was a request behind it. */
        "2;\nxx\r\n4c\r\n0\r\n\r\n", "1;a\rb\r\nx\r\n0\r\n\r\n", "1\nx\r\n0\r\n\r\n",
        "1\r\nx\n0\r\n\r\n", "1\r\nxy\r\n0\r\n\r\n", "1\r\nx0\r\n\r\n", "1\r\nx\r0\r\n\r\n",
        "10000000000000001\r\nx\r\n0\r\n\r\n", "0\r\nX : y\r\n\r\n", "0\r\nX: y\r\n z\r\n\r\n",
        "0\r\nX: y\n\r\n", "0\r\n\n", "0\r\nGET / HTTP/1.1\r\n\r\n"};
    char text[512];
    for (size_t i = 0; i < ARRAY_COUNT(lengths); i++) {
        (void)snprintf(text, sizeof text, HEAD "Content-Length: %s\r\n\r\nxx", lengths[i]);
        check_refused(text, 400);
    }
    for (size_t i = 0; i < ARRAY_COUNT(encodings); i++) {
        (void)snprintf(text, sizeof text, HEAD "Transfer-Encoding: %s\r\n\r\n0\r\n\r\n",
                       encodings[i]);
        check_refused(text, 400);
    }
    for (size_t i = 0; i < ARRAY_COUNT(sizes); i++) {
        (void)snprintf(text, sizeof text, HEAD "Transfer-Encoding: chunked\r\n\r\n%s", sizes[i]);
        check_refused(text, 400);
    }
    check_refused(HEAD "Transfer-Encoding: chunked\r\n\r\nffffffffffffffff\r\n", 413);
    check_accepted(HEAD "Transfer-Encoding: Chunked\r\n\r\n01 ;a=\"b;c\"\r\nx\r\n0\r\n\r\n");
    /* Extensions and trailers are bounded, however many chunks there are. */
    struct buffer chunks;
    buffer_init(&chunks, 65536);
    write_format(&chunks, HEAD "Transfer-Encoding: chunked\r\n\r\n");
    for (int i = 0; i < 4000; i++) {
        write_format(&chunks, "1;ab\r\nx\r\n");
    }
    write_u8(&chunks, 0);
    check_refused((const char *)chunks.data, 400);
    buffer_deinit(&chunks);
#undef HEAD
}

static void test_the_target_may_name_the_host(void **state)
{
    (void)state;
    static const struct {
        const char *target, *host, *path;
    } cases[] = {{"/v1?a=/b", "a:1", "/v1"},
                 {"http://b.example:2/v1", "b.example:2", "/v1"},
                 {"HTTPS://b", "b", "/"},
                 {"http://b?x", "b", "/"},
                 {"*", "a:1", "*"}};
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        char text[128];
        (void)snprintf(text, sizeof text, "OPTIONS %s HTTP/1.1\r\nHost: a:1\r\n\r\n",
                       cases[i].target);
        struct http *http = server();
        size_t taken = 0;
        check_ok(feed_steps(http, text, strlen(text), 5, &taken));
        check_text(http_message(http)->host, cases[i].host);
        check_text(http_message(http)->path, cases[i].path);
        http_close(http);
    }
}

static void test_bounds_the_head(void **state)
{
    (void)state;
    char head[HTTP_HEAD_BYTES_MAX + 64];
    /* One byte less than the bound is fine, the bound itself without an end is not. */
    for (int over = 0; over < 2; over++) {
        const size_t size = (size_t)HTTP_HEAD_BYTES_MAX + (size_t)over;
        memset(head, 'x', sizeof head);
        memcpy(head, "GET / HTTP/1.1\r\nHost: a\r\nX: ", 28);
        memcpy(head + size - 4, "\r\n\r\n", 4);
        struct http *http = server();
        size_t taken = 0;
        const enum status status = feed_steps(http, head, size, SIZE_MAX, &taken);
        check_status(status, over == 0 ? STATUS_OK : STATUS_PROTOCOL);
        if (over == 1) {
            assert_int_equal(http_error_status(http), 400);
        }
        http_close(http);
    }
    /* A list that grows by each line is bounded as well. */
    struct buffer lines;
    buffer_init(&lines, sizeof head);
    write_format(&lines, "GET / HTTP/1.1\r\nHost: a\r\n");
    while (lines.size < 7000) {
        write_format(&lines, "Connection: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa\r\n");
    }
    write_format(&lines, "%s", "\r\n");
    write_u8(&lines, '\0');
    check_refused((const char *)lines.data, 400);
    buffer_deinit(&lines);
}

static void test_bounds_the_body(void **state)
{
    (void)state;
    char head[256];
    (void)snprintf(head, sizeof head, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n",
                   MESSAGE_BYTES_MAX + 1);
    check_refused(head, 413); /* before a byte of it came */
    (void)snprintf(head, sizeof head, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n",
                   MESSAGE_BYTES_MAX);
    struct http *http = server();
    size_t taken = 0;
    check_status(feed_steps(http, head, strlen(head), SIZE_MAX, &taken), STATUS_AGAIN);
    assert_true(http_in_body(http));
    assert_true(http_bytes(http) < 4096); /* announced bytes cost nothing */
    http_close(http);

    static char chunk[65536 + 64];
    const int prefix = snprintf(chunk, sizeof chunk, "10000\r\n");
    memset(chunk + prefix, 'x', 65536);
    memcpy(chunk + prefix + 65536, "\r\n", 2);
    http = server();
    static const char chunked[] =
        "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n";
    check_status(feed_steps(http, chunked, sizeof chunked - 1, SIZE_MAX, &taken), STATUS_AGAIN);
    enum status status = STATUS_AGAIN;
    uint32_t chunks = 0;
    for (; status == STATUS_AGAIN; chunks++) {
        status = feed_steps(http, chunk, (size_t)prefix + 65538, SIZE_MAX, &taken);
    }
    check_status(status, STATUS_PROTOCOL);
    assert_int_equal(http_error_status(http), 413);
    assert_int_equal(chunks, MESSAGE_BYTES_MAX / 65536 + 1);
    http_close(http);
}

static void test_asks_for_a_body_that_is_held_back(void **state)
{
    (void)state;
    static const char head[] =
        "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\nExpect: 100-continue\r\n\r\n";
    struct http *http = server();
    size_t taken = 0;
    check_status(feed_steps(http, head, sizeof head - 1, SIZE_MAX, &taken), STATUS_AGAIN);
    assert_true(http_wants_continue(http));
    assert_false(http_wants_continue(http));
    check_ok(feed_steps(http, "ok", 2, SIZE_MAX, &taken));
    http_close(http);
}

/* ---- what a proxy before us makes of it -------------------------------------------------------
 */

/* Reads one message that must be there; the caller closes *http. */
static const struct http_message *read_message(struct http **http, const char *text, size_t *taken)
{
    *http = server();
    const enum status status = feed_steps(*http, text, strlen(text), 5, taken);
    if (status != STATUS_OK) {
        fail_msg("%s: %s", text, status_name(status));
    }
    return http_message(*http);
}

/* An idle connection is closed in silence; an answer there would be taken for that of the next. */
static void test_a_blank_line_begins_no_request(void **state)
{
    (void)state;
    struct http *http = server();
    size_t taken = 0;
    check_status(feed_steps(http, "\r\n\r\n", 4, 2, &taken), STATUS_AGAIN);
    assert_true(http_idle(http));
    check_status(feed_steps(http, "\r\nG", 3, SIZE_MAX, &taken), STATUS_AGAIN);
    assert_false(http_idle(http));
    http_close(http);
    http = server();
    check_status(feed_steps(http, "\r", 1, 1, &taken), STATUS_AGAIN);
    assert_false(http_idle(http));
    http_close(http);
}

/* RFC 9112, 3.2 and 9110, 4.2.1: a proxy may go by the one, we by the other. */
static void test_both_names_of_the_host_must_be_valid(void **state)
{
    (void)state;
    check_refused("GET http://a/ HTTP/1.1\r\nHost: b c\r\n\r\n", 400);
    check_refused("GET http://a/ HTTP/1.1\r\nHost: b/c\r\n\r\n", 400);
    check_refused("GET http://a/ HTTP/1.0\r\nHost: b@c\r\n\r\n", 400);
    check_refused("GET http://b@a/ HTTP/1.1\r\nHost: a\r\n\r\n", 400);
    check_refused("GET http:///v1 HTTP/1.1\r\nHost: a\r\n\r\n", 400);
    check_refused("GET http://?/v1 HTTP/1.1\r\nHost: a\r\n\r\n", 400);
    check_refused("GET http://:1/v1 HTTP/1.1\r\nHost: a\r\n\r\n", 400);
    check_refused("GET http:// HTTP/1.1\r\nHost: a\r\n\r\n", 400);
    check_refused("GET ftp://a/v1 HTTP/1.1\r\nHost: a\r\n\r\n", 400);
    check_refused("GET a/v1 HTTP/1.1\r\nHost: a\r\n\r\n", 400);
    check_refused("GET ?/v1 HTTP/1.1\r\nHost: a\r\n\r\n", 400);
}

/* RFC 9112, 3.2.4 */
static void test_a_star_is_for_options_alone(void **state)
{
    (void)state;
    check_refused("GET * HTTP/1.1\r\nHost: a\r\n\r\n", 400);
    check_refused("OPTIONS *?x HTTP/1.1\r\nHost: a\r\n\r\n", 400);
    check_refused("OPTIONS *x HTTP/1.1\r\nHost: a\r\n\r\n", 400);
    check_accepted("OPTIONS * HTTP/1.1\r\nHost: a\r\n\r\n");
}

/* RFC 9112, 9.3: `close` counts, whatever stands beside it. */
static void test_close_means_the_end(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        bool keep_alive;
    } cases[] = {
        {"GET / HTTP/1.1\r\nHost: a\r\n\r\n", true},
        {"GET / HTTP/1.1\r\nHost: a\r\nConnection: keep-alive\r\nConnection: Close\r\n\r\n", false},
        {"GET / HTTP/1.0\r\n\r\n", false},
        {"GET / HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n", true},
        {"GET / HTTP/1.0\r\nConnection: keep-alive, close\r\n\r\n", false},
        {"GET / HTTP/1.0\r\nConnection: close\r\nConnection: keep-alive\r\n\r\n", false},
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct http *http = NULL;
        size_t taken = 0;
        if (read_message(&http, cases[i].text, &taken)->keep_alive != cases[i].keep_alive) {
            fail_msg("%s", cases[i].text);
        }
        http_close(http);
    }
}

/* RFC 9110, 6.5.1: what comes behind the body says nothing about the message. */
static void test_trailers_change_nothing(void **state)
{
    (void)state;
    struct http *http = NULL;
    size_t taken = 0;
    const struct http_message *message =
        read_message(&http,
                     "POST /v1 HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n"
                     "1\r\nx\r\n0\r\nHost: b\r\nOrigin: http://b\r\nContent-Length: 9\r\n"
                     "Connection: close\r\nContent-Type: application/json\r\n\r\n",
                     &taken);
    check_text(message->host, "a");
    check_text(message->body, "x");
    assert_null(message->origin.data);
    assert_null(message->content_length.data);
    assert_null(message->content_type.data);
    assert_true(message->keep_alive);
    http_close(http);
}

/* Each reader must find the next request at the same byte (RFC 9112, 6.3). */
static void test_the_next_request_begins_where_a_proxy_sees_it(void **state)
{
    (void)state;
#define NEXT "GET /livez HTTP/1.1\r\n"
    static const char *const cases[] = {
        /* No length: no body, whatever the method. */
        "POST /v1 HTTP/1.1\r\nHost: a\r\n\r\n",
        "POST /v1 HTTP/1.0\r\nConnection: keep-alive\r\n\r\n",
        /* A length: a body, whatever the method. */
        "GET /v1 HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\nxx",
        "HEAD / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\nxx",
        "OPTIONS * HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n",
        /* Ten, not eight; and sixteen. */
        "POST /v1 HTTP/1.1\r\nHost: a\r\nContent-Length: 010\r\n\r\n0123456789",
        ("POST /v1 HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n"
         "010;8\r\n0123456789abcdef\r\n000\r\n\r\n"),
        /* Names that only look like one that counts. */
        "POST /v1 HTTP/1.1\r\nHost: a\r\nContent_Length: 5\r\nX-Content-Length: 5\r\n\r\n",
        "POST /v1 HTTP/1.1\r\nHost: a\r\nTransfer_Encoding: chunked\r\nTE: chunked\r\n\r\n",
        /* Naming a header in Connection does not take it away here. */
        "POST /v1 HTTP/1.1\r\nHost: a\r\nConnection: Content-Length\r\nContent-Length: 2\r\n\r\nxx",
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        char text[512];
        (void)snprintf(text, sizeof text, "%s" NEXT, cases[i]);
        struct http *http = NULL;
        size_t taken = 0;
        (void)read_message(&http, text, &taken);
        if (taken != strlen(cases[i])) {
            fail_msg("%s: %zu bytes", cases[i], taken);
        }
        http_close(http);
    }
#undef NEXT
}

/* A "100 Continue" that nobody waits for is taken for the answer (RFC 9110, 10.1.1). */
static void test_asks_for_a_body_only_who_waits(void **state)
{
    (void)state;
    static const char *const cases[] = {
        "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\nExpect: y 100-continue\r\n\r\n",
        "POST / HTTP/1.0\r\nContent-Length: 2\r\nExpect: 100-continue\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\nExpect: 100-continue\r\n\r\nx",
        "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\nExpect: 100-continue\r\n\r\n2",
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct http *http = server();
        size_t taken = 0;
        check_status(feed_steps(http, cases[i], strlen(cases[i]), SIZE_MAX, &taken), STATUS_AGAIN);
        if (http_wants_continue(http)) {
            fail_msg("%s", cases[i]);
        }
        http_close(http);
    }
}

static void test_reads_responses(void **state)
{
    (void)state;
    static const char bytes[] = "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\n"
                                "Connection: Upgrade\r\n"
                                "Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n\x81";
    struct http *http = NULL;
    check_ok(http_open(&http, HTTP_SIDE_CLIENT));
    size_t taken = 0;
    check_ok(feed_steps(http, bytes, sizeof bytes - 1, 5, &taken));
    assert_int_equal(taken, sizeof bytes - 2);
    assert_int_equal(http_message(http)->status, 101);
    check_text(http_message(http)->websocket_accept, "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=");
    http_close(http);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_reads_a_head_in_any_pieces),
        cmocka_unit_test(test_leaves_what_follows_an_upgrade_to_the_caller),
        cmocka_unit_test(test_reads_pipelined_requests_one_by_one),
        cmocka_unit_test(test_refuses_what_two_readers_could_read_differently),
        cmocka_unit_test(test_refuses_lines_that_are_not_plain),
        cmocka_unit_test(test_refuses_bodies_that_could_end_elsewhere),
        cmocka_unit_test(test_the_target_may_name_the_host),
        cmocka_unit_test(test_bounds_the_head),
        cmocka_unit_test(test_bounds_the_body),
        cmocka_unit_test(test_asks_for_a_body_that_is_held_back),
        cmocka_unit_test(test_a_blank_line_begins_no_request),
        cmocka_unit_test(test_both_names_of_the_host_must_be_valid),
        cmocka_unit_test(test_a_star_is_for_options_alone),
        cmocka_unit_test(test_close_means_the_end),
        cmocka_unit_test(test_trailers_change_nothing),
        cmocka_unit_test(test_the_next_request_begins_where_a_proxy_sees_it),
        cmocka_unit_test(test_asks_for_a_body_only_who_waits),
        cmocka_unit_test(test_reads_responses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
