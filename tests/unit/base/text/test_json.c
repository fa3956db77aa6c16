/* Characters and integers of JSON text, and whether two texts say the same. */
#include "base/limits.h"
#include "base/text/json_same.h"
#include "base/text/json_text.h"
#include "tests/support/check.h"

#include <stdio.h>

static void integers_come_from_the_source_text(void **state)
{
    (void)state;
    static const char *const good[] = {
        "0", "-0", "7", "-12", "9007199254740992", "-9007199254740992"};
    static const int64_t values[] = {0, 0, 7, -12, 9007199254740992, -9007199254740992};
    for (size_t i = 0; i < ARRAY_COUNT(good); i++) {
        int64_t value = 1;
        assert_true(json_integer_parse(text_of(good[i]), &value));
        assert_true(value == values[i]);
    }
    static const char *const bad[] = {"",
                                      "-",
                                      "01",
                                      "7.0",
                                      "1e3",
                                      "+1",
                                      "9007199254740993",
                                      "-9007199254740993",
                                      "99999999999999999",
                                      " 1",
                                      "1 "};
    for (size_t i = 0; i < ARRAY_COUNT(bad); i++) {
        int64_t value = 42;
        assert_false(json_integer_parse(text_of(bad[i]), &value));
        assert_true(value == 42);
    }
}

static void utf8_is_judged_alone_too(void **state)
{
    (void)state;
    assert_true(json_utf8_valid(TEXT("")));
    assert_true(json_utf8_valid(TEXT("a\xC3\xA9\xF4\x8F\xBF\xBF")));
    assert_false(json_utf8_valid(TEXT("a\xC3")));
    assert_false(json_utf8_valid(TEXT("\xFF")));
}

static void json_is_shortened_to_what_it_says(void **state)
{
    (void)state;
    static const char *const pairs[][2] = {
        {"{ \"a b\" : [ 1 ,\t2.0 ]\r\n}", "{\"a b\":[1,2.0]}"},
        {"{\"\\u00e9\":\"\\ud83d\\ude00\\/\\u0041\"}", "{\"\xC3\xA9\":\"\xF0\x9F\x98\x80/A\"}"},
        {"[\"\\\" \\\\\", \"\\n \\u000a\\u0022\"]", "[\"\\\" \\\\\",\"\\n \\u000a\\u0022\"]"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(pairs); i++) {
        char out[64];
        const struct text wanted = text_of(pairs[i][1]);
        const size_t size = json_shorten(text_of(pairs[i][0]), wanted.size, out);
        assert_true(text_equal((struct text){out, size}, wanted));
        assert_true(json_same((struct text){out, size}, text_of(pairs[i][0])));
        assert_int_equal(json_shorten(text_of(pairs[i][0]), wanted.size - 1, out), 0);
    }
}

/* Both ways round, and each with itself. */
static bool same(const char *a, const char *b)
{
    const bool result = json_same(text_of(a), text_of(b));
    assert_int_equal(json_same(text_of(b), text_of(a)), result);
    assert_true(json_same(text_of(a), text_of(a)) && json_same(text_of(b), text_of(b)));
    return result;
}

static void one_value_written_in_two_ways_is_the_same(void **state)
{
    (void)state;
    static const char *const pairs[][2] = {
        {"{}", " { } "},
        {"{\"a\":1,\"b\":[true,null]}", "{ \"b\" : [ true , null ],\r\n\t\"a\":1 }"},
        {"{\"x\":{\"a\":1,\"b\":2},\"w\":0}", "{\"w\":0,\"x\":{\"b\":2,\"a\":1}}"},
        {"{\"\":0,\"a\":1,\"ab\":2,\"b\":3}", "{\"b\":3,\"ab\":2,\"a\":1,\"\":0}"},
        {"{\"order\":\"\\u00e9\\/\\n\"}", "{\"\\u006frder\":\"\xC3\xA9/\\u000a\"}"},
        {"[\"\\ud83d\\ude00\"]", "[\"\xF0\x9F\x98\x80\"]"},
        {"[\"\\\"\\\\\"]", "[\"\\u0022\\u005c\"]"},
        {"1", "1.0"},
        {"1", "1e0"},
        {"1", "10E-1"},
        {"1", "0.001e+3"},
        {"100", "1e2"},
        {"0", "-0"},
        {"0", "0.000e55"},
        {"-1.50", "-15e-1"},
        {"1e400", "10e399"},
        {"1e-9999999999999999", "10e-000010000000000000000"},
        {"12345678901234567890123456789012345678901234567890",
         "1234567890123456789012345678901234567890123456789e1"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(pairs); i++) {
        if (!same(pairs[i][0], pairs[i][1])) {
            fail_msg("%s differs from %s", pairs[i][0], pairs[i][1]);
        }
    }
}

static void other_values_differ(void **state)
{
    (void)state;
    static const char *const pairs[][2] = {
        {"{}", "[]"},
        {"{}", "{\"a\":null}"},
        {"{\"a\":1}", "{\"a\":\"1\"}"},
        {"{\"a\":1}", "{\"A\":1}"},
        {"{\"a\":1,\"b\":2}", "{\"a\":2,\"b\":1}"},
        {"{\"a\":{\"b\":1}}", "{\"a\":{},\"b\":1}"},
        {"[1,2]", "[2,1]"},
        {"[1,2]", "[12]"},
        {"[[1],2]", "[[1,2]]"},
        {"[\"a\",\"b\"]", "[\"ab\"]"},
        {"[\"a\"]", "[\"a \"]"},
        {"[\"\\u00e9\"]", "[\"e\\u0301\"]"}, /* another normal form is another text */
        {"true", "false"},
        {"null", "0"},
        {"1", "-1"},
        {"10", "1"},
        {"1e1", "1e-1"},
        {"1e12", "1e21"},
        {"9007199254740993", "9007199254740992"},
        {"0.1", "0.1000000000000000055511151231257827"},
        {"1e400", "1e401"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(pairs); i++) {
        if (same(pairs[i][0], pairs[i][1])) {
            fail_msg("%s is the same as %s", pairs[i][0], pairs[i][1]);
        }
    }
}

/* Each is the same as its bytes, and nothing else: not even with a blank behind it. */
static void what_is_no_json_is_only_itself(void **state)
{
    (void)state;
    static const char *const texts[] = {
        "",
        "{",
        "}",
        "{]",
        "[}",
        "[1,]",
        "{\"a\":1,}",
        "{,}",
        "{\"a\"}",
        "{a:1}",
        "[1 2]",
        "1 2",
        "tru",
        "\"",
        "\"\\x\"",
        "\"\\ud800\"",
        "\"\\u0000\"",
        "\"\n\"",
        "01",
        "00",
        "-",
        "1.",
        ".1",
        "1e",
        "1e+",
        "+1",
        "[\"a\"",
        "{\"a\":1}}",
        "{\"a\":1,\"a\":1}",
        "{\"a\":1,\"\\u0061\":2}",
        "1e100000000000000000",
        "[[[[[[[[[[[[[[[[[1]]]]]]]]]]]]]]]]]",
    };
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        char blank[64];
        (void)snprintf(blank, sizeof blank, "%s ", texts[i]);
        if (same(texts[i], blank)) {
            fail_msg("%s has a form", texts[i]);
        }
    }
}

/* The longest text, with as many members as can be, in both orders. */
static void a_full_text_is_compared_too(void **state)
{
    (void)state;
    static char texts[2][METADATA_BYTES_MAX + 2];
    enum { MEMBERS = 450 };
    for (int way = 0; way < 2; way++) {
        size_t size = 0;
        for (int i = 0; i < MEMBERS; i++) {
            const int member = way == 0 ? i : MEMBERS - 1 - i;
            size += (size_t)snprintf(texts[way] + size, sizeof texts[way] - size, "%c\"%x\":10",
                                     i == 0 ? '{' : ',', (unsigned)member);
        }
        assert_true(size < METADATA_BYTES_MAX);
        memset(texts[way] + size, ' ', METADATA_BYTES_MAX - size);
        texts[way][METADATA_BYTES_MAX - 1] = '}';
    }
    assert_true(same(texts[0], texts[1]));
    texts[0][METADATA_BYTES_MAX] = ' ';
    assert_false(same(texts[0], texts[1]));
    memset(texts, 0, sizeof texts);
    memset(texts[0], '[', METADATA_BYTES_MAX);
    assert_false(same(texts[0], "[]"));
    for (size_t i = 0; i < METADATA_BYTES_MAX; i++) {
        texts[0][i] = "[10,"[i == 0 ? 0 : 1 + (i - 1) % 3];
    }
    texts[0][METADATA_BYTES_MAX - 1] = ']';
    memcpy(texts[1], texts[0], sizeof texts[0]);
    texts[1][METADATA_BYTES_MAX - 2] = '1';
    assert_false(same(texts[0], texts[1]));
}

static void each_byte_is_noticed_at_each_place(void **state)
{
    (void)state;
    for (int byte = 0; byte < 256; byte++) {
        const bool plain = byte >= ' ' && byte < 128 && byte != '"' && byte != '\\';
        for (size_t place = 0; place < 19; place++) {
            char bytes[] = " !#[]~\x7f !#[]~\x7f !#[]";
            const struct text text = {bytes, 19};
            bytes[place] = (char)byte;
            assert_int_equal(json_plain_size(text), plain ? 19 : place);
            assert_int_equal(json_utf8_valid(text), byte < 128);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(integers_come_from_the_source_text),
        cmocka_unit_test(utf8_is_judged_alone_too),
        cmocka_unit_test(json_is_shortened_to_what_it_says),
        cmocka_unit_test(one_value_written_in_two_ways_is_the_same),
        cmocka_unit_test(other_values_differ),
        cmocka_unit_test(what_is_no_json_is_only_itself),
        cmocka_unit_test(a_full_text_is_compared_too),
        cmocka_unit_test(each_byte_is_noticed_at_each_place),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
