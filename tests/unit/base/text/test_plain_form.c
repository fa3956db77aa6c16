#include "base/text/plain_form.h"

#include "tests/support/check.h"

static void expect(const char *text, const char *wanted)
{
    char room[PLAIN_FORM_ROOM];
    assert_true(text_equal(plain_form(text_of(text), room), text_of(wanted)));
    assert_true(text_equal(plain_form(text_of(wanted), room), text_of(wanted)));
}

static void plain_texts_stay(void **state)
{
    (void)state;
    expect("", "");
    expect("order  7", "order  7");
    expect("\xC3\xA9t\xC3\xA9 \xF0\x9F\x8E\x82", "\xC3\xA9t\xC3\xA9 \xF0\x9F\x8E\x82");
    expect("no UTF-8 \xFF ", "no UTF-8 \xFF ");
}

static void invisible_characters_are_dropped(void **state)
{
    (void)state;
    expect("\xE2\x9D\xA4\xEF\xB8\x8F", "\xE2\x9D\xA4"); /* a heart with its selector */
    expect("\xEF\xBB\xBFor\xC2\xADx\xE2\x80\x8B", "orx");
    expect("7\xE2\x80\x8F-1", "7-1");
    expect("e\xE2\x80\x8D\xCC\x81", "\xC3\xA9"); /* dropped before the accent joins its letter */
}

static void separators_become_spaces_and_are_trimmed(void **state)
{
    (void)state;
    expect("a\tb\nc\x1Fx\xC2\xA0y\xE2\x80\xA8z", "a b c x y z");
    expect(" \xE2\x80\x8B\ta \xE3\x80\x80\xE2\x80\x8B", "a");
    expect(" \t", "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(plain_texts_stay),
        cmocka_unit_test(invisible_characters_are_dropped),
        cmocka_unit_test(separators_become_spaces_and_are_trimmed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
