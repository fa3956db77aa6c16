/* gateway/http/http.h: header values compared, and responses written. */
#include "gateway/http/http.h"
#include "tests/support/check.h"

#include <string.h>

static void test_compares_lists_types_and_origins(void **state)
{
    (void)state;
    assert_true(http_list_has(TEXT("keep-alive, Upgrade"), "upgrade"));
    assert_true(http_list_has(TEXT(" ,\tUPGRADE\t,"), "upgrade"));
    assert_false(http_list_has(TEXT("upgrades"), "upgrade"));
    assert_false(http_list_has(TEXT("not upgrade"), "upgrade"));
    assert_false(http_list_has((struct text){0}, "upgrade"));
    assert_true(http_media_type_is(TEXT("Application/JSON; charset=utf-8"), "application/json"));
    assert_false(http_media_type_is(TEXT("text/plain; application/json"), "application/json"));
    assert_false(http_media_type_is(TEXT("application/jsonp"), "application/json"));
    assert_false(http_media_type_is((struct text){0}, "application/json"));
    assert_true(http_origin_matches_host(TEXT("http://a:1"), TEXT("a:1"), false));
    assert_true(http_origin_matches_host(TEXT("https://A"), TEXT("a"), true));
    assert_false(http_origin_matches_host(TEXT("https://a"), TEXT("a"), false));
    assert_false(http_origin_matches_host(TEXT("http://a"), TEXT("a"), true));
    assert_false(http_origin_matches_host(TEXT("http://a:2"), TEXT("a:1"), false));
    assert_false(http_origin_matches_host(TEXT("http://a.evil"), TEXT("a"), false));
    assert_false(http_origin_matches_host(TEXT("http://evil/a"), TEXT("a"), false));
    assert_false(http_origin_matches_host(TEXT("null"), TEXT("null"), false));
    assert_false(http_origin_matches_host(TEXT("http://"), TEXT(""), false));
    assert_false(http_origin_matches_host(TEXT("ftp://a"), TEXT("a"), false));
}

static void test_writes_responses(void **state)
{
    (void)state;
    struct buffer out;
    buffer_init(&out, 4096);
    struct http_response response = {
        .status = 405,
        .content_type = "text/plain",
        .allow = "GET, HEAD",
        .body = TEXT("no\n"),
        .wall_ns = INT64_C(784111777) * 1000000000,
        .retry_after_s = 7,
    };
    http_response_write(&out, &response);
    write_u8(&out, '\0');
    assert_string_equal((const char *)out.data,
                        "HTTP/1.1 405 Method Not Allowed\r\n"
                        "Date: Sun, 06 Nov 1994 08:49:37 GMT\r\n"
                        "Content-Type: text/plain\r\n"
                        "Content-Length: 3\r\n"
                        "Allow: GET, HEAD\r\n"
                        "Retry-After: 7\r\n"
                        "Cache-Control: no-store\r\n"
                        "X-Content-Type-Options: nosniff\r\n"
                        "X-Frame-Options: DENY\r\n"
                        "Referrer-Policy: no-referrer\r\n"
                        "Content-Security-Policy: default-src 'none'; frame-ancestors 'none'\r\n"
                        "Connection: close\r\n\r\nno\n");
    buffer_clear(&out);
    response.head_only = true;
    response.keep_alive = true;
    http_response_write(&out, &response);
    write_u8(&out, '\0');
    assert_non_null(strstr((const char *)out.data, "Content-Length: 3\r\n"));
    assert_non_null(strstr((const char *)out.data, "Connection: keep-alive\r\n\r\n"));
    assert_null(strstr((const char *)out.data, "no\n"));
    buffer_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_compares_lists_types_and_origins),
        cmocka_unit_test(test_writes_responses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
