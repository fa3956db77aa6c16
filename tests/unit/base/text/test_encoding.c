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
    check(TEXT("\xff\xfe"), "", NULL);
}

static void test_other_files_are_rejected(void **state)
{
    (void)state;
    const struct text files[] = {TEXT("PK\3\4x"),
                                 TEXT("\xd0\xcf\x11\xe0"),
                                 TEXT("\x1f\x8b"),
                                 TEXT("x\0y\0"),
                                 TEXT("\0x\0y"),
                                 TEXT("\n\0x\0"), /* UTF-16 without a mark */
                                 TEXT("\xff\xfe\0\0x\0\0\0"),
                                 TEXT("\0\0\xfe\xff\0\0\0x"), /* UTF-32 */
                                 TEXT("\xff\xfex\0y"),
                                 TEXT("\xff\xfe\x3d\xd8"),
                                 TEXT("\xff\xfe\x3d\xd8x\0"),
                                 TEXT("\xff\xfe\x00\xdex\0"),
                                 TEXT("\xff\xfex\0\0\0")};
    for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
        check(files[i], NULL, "not text in UTF-8 or in UTF-16 with a byte order mark");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_saved_forms_become_utf8),
        cmocka_unit_test(test_other_files_are_rejected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
