#include "cli/console/escape.h"

#include "tests/support/check.h"

static void check(void (*print)(FILE *, struct text), const char *text, const char *wanted)
{
    char printed[128] = "";
    FILE *out = fmemopen(printed, sizeof(printed), "w");
    print(out, text_of(text));
    assert_int_equal(fclose(out), 0);
    assert_string_equal(printed, wanted);
}

static void test_control_characters_do_not_reach_the_terminal(void **state)
{
    (void)state;
    check(escape_message, "a\x1b[m\r\n\xc2\x9b\xc3\xa4\x9b\xc3", "a?[m?\n??\xc3\xa4??");
    check(escape_json, "[\"\x7f\xc2\x9b\xc3\xa4\xe2\x80\x8f\",\n1]",
          "[\"\\u007f\\u009b\xc3\xa4\\u200f\",\n1]");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_control_characters_do_not_reach_the_terminal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
