#include "base/text/encoding.h"

#include "tests/support/check.h"

#include <string.h>

static void check(struct text text, const char *wanted, const char *fault)
{
    struct buffer room;
    buffer_init(&room, 64);
    const char *found = encoding_decode(&text, &room);
    if (fault == NULL) {
        assert_null(found);
        assert_true(text_equal(text, text_of(wanted)));
    } else {
        assert_true(found != NULL && strstr(found, fault) != NULL);
    }
    buffer_deinit(&room);
}

static void test_saved_forms_become_utf8(void **state)
{
    (void)state;
    check(TEXT(""), "", NULL);
    check(TEXT("\xef\xbb\xbfx\r\ny\r\n\x1a"), "x\r\ny\r\n", NULL);
    check(TEXT("x\ry\r"), "x\ny\n", NULL);
    check(TEXT("x\ry\n"), "x\ry\n", NULL);
    check(TEXT("\xff\xfex\0\xe4\0\r\0"), "x\xc3\xa4\n", NULL);
    check(TEXT("\xfe\xff\xd8\x3d\xde\x00"), "\xf0\x9f\x98\x80", NULL);
    check(TEXT("x\0y\0"), "xy", NULL);
    check(TEXT("\0x\0y"), "xy", NULL);
}

static void test_other_files_are_named(void **state)
{
    (void)state;
    check(TEXT("PK\3\4x"), NULL, "workbook");
    check(TEXT("\xff\xfe\0\0x\0\0\0"), NULL, "UTF-32");
    check(TEXT("\xff\xfex\0y"), NULL, "truncated UTF-16");
    check(TEXT("\xff\xfe\x3d\xd8"), NULL, "truncated UTF-16");
    check(TEXT("\xff\xfex\0\0\0"), NULL, "damaged");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_saved_forms_become_utf8),
        cmocka_unit_test(test_other_files_are_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
