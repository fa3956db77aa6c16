#include "gateway/json/plain_text.h"
#include "tests/support/check.h"

static void what_people_can_compare_is_plain(void **state)
{
    (void)state;
    static const char *const texts[] = {
        "",
        "order 7",
        "\xC3\xA9t\xC3\xA9 \xE2\x82\xAC 5",
        "\xD7\xA9\xD7\x9C\xD7\x95\xD7\x9D", /* Hebrew needs no marks */
        "cake \xF0\x9F\x8E\x82",
    };
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        assert_null(plain_text_fault(text_of(texts[i])));
    }
}

static void marks_that_hide_are_faults(void **state)
{
    (void)state;
    static const char *const texts[] = {
        "a\nb",           "\t",
        "a\x7F",          "\xC2\x85",
        "\xC2\x9F",       "a\xD8\x9C",
        "a\xE2\x80\x8E",  "\xE2\x80\x8F b",
        "\xE2\x80\xA8",   "7\xE2\x80\xAE-1",
        "\xE2\x81\xA6 7", "7\xE2\x81\xA9",
    };
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        const char *fault = plain_text_fault(text_of(texts[i]));
        assert_non_null(fault);
        assert_non_null(strstr(fault, "control character"));
    }
}

static void what_nobody_sees_is_a_fault(void **state)
{
    (void)state;
    static const char *const texts[] = {
        "7\xC2\xAD", /* soft hyphen */
        ("7\xE2\x80\x8B"
         "7"),
        "\xEF\xBB\xBF 7",
        "7\xE2\x81\xA0",
        "7\xE3\x85\xA4",
        "7\xF3\xA0\x80\xA0",                            /* a tag */
        "\xE2\x9D\xA4\xEF\xB8\x8F",                     /* a heart and how to show it */
        "\xF0\x9F\x91\xA9\xE2\x80\x8D\xF0\x9F\x92\xBB", /* two emoji joined */
    };
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        const char *fault = plain_text_fault(text_of(texts[i]));
        assert_non_null(fault);
        assert_non_null(strstr(fault, "invisible character"));
    }
}

static void the_only_blank_is_the_plain_one_inside(void **state)
{
    (void)state;
    static const char *const texts[] = {
        " ", " a", "a ", "a\xC2\xA0z", "\xE2\x80\x89 7", "a\xE3\x80\x80z", "7\xE2\xA0\x80",
    };
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        const char *fault = plain_text_fault(text_of(texts[i]));
        assert_non_null(fault);
        assert_non_null(strstr(fault, "space"));
    }
}

static void letters_and_accents_are_not_apart(void **state)
{
    (void)state;
    const char *fault = plain_text_fault(TEXT("Mu\xCC\x88ller"));
    assert_non_null(fault);
    assert_non_null(strstr(fault, "form NFC"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_people_can_compare_is_plain),
        cmocka_unit_test(marks_that_hide_are_faults),
        cmocka_unit_test(what_nobody_sees_is_a_fault),
        cmocka_unit_test(the_only_blank_is_the_plain_one_inside),
        cmocka_unit_test(letters_and_accents_are_not_apart),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
