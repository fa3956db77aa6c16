/* Walks all of Unicode beside python3, whose tables ours are made from. */
#include "base/text/normal_form.h"

#include "base/check.h"
#include "tests/support/check.h"

#include <stdio.h>
#include <string.h>

static void check_form(const char *text, const char *wanted)
{
    char form[3 * NORMAL_FORM_BYTES_MAX];
    const size_t size = normal_form(text_of(text), form);
    assert_int_equal(size, strlen(wanted));
    assert_memory_equal(form, wanted, size);
    assert_int_equal(normal_form_is(text_of(text)), strcmp(text, wanted) == 0);
}

static void what_looks_the_same_has_one_form(void **state)
{
    (void)state;
    check_form("", "");
    check_form("order 7", "order 7");
    check_form("Mu\xCC\x88ller", "M\xC3\xBCller"); /* as macOS writes names */
    check_form("\xE2\x84\xAB", "\xC3\x85");        /* the unit of length, and the letter */
    check_form("\xE1\x84\x92\xE1\x85\xA1\xE1\x86\xAB", "\xED\x95\x9C"); /* Korean */
    check_form("s\xCC\x87\xCC\xA3", "\xE1\xB9\xA9");                    /* dot above, then below */
    check_form("\xE1\xBA\xB9\xCC\x81",
               "\xE1\xBA\xB9\xCC\x81"); /* Yoruba: there is no such letter */
    check_form("\xCC\x81"
               "a",
               "\xCC\x81"
               "a");
}

static void a_text_of_any_size_has_room(void **state)
{
    (void)state;
    char text[NORMAL_FORM_BYTES_MAX];
    char form[3 * NORMAL_FORM_BYTES_MAX];
    for (size_t i = 0; i < sizeof(text); i += 2) {
        memcpy(text + i, "\xCD\x84", 2); /* U+0344 is two marks, for ever apart */
    }
    assert_int_equal(normal_form((struct text){text, sizeof(text)}, form), 2 * sizeof(text));
    for (size_t i = 0; i < sizeof(text); i += 4) {
        memcpy(text + i, "\xF0\x9D\x85\xA0", 4); /* U+1D160: a note of three parts */
    }
    assert_int_equal(normal_form((struct text){text, sizeof(text)}, form), 3 * sizeof(text));
}

static size_t hex_read(const char *hex, size_t digits, char *text)
{
    for (size_t i = 0; i + 1 < digits; i += 2) {
        unsigned byte = 0;
        assert_int_equal(sscanf(hex + i, "%2x", &byte), 1);
        text[i / 2] = (char)byte;
    }
    return digits / 2;
}

static void all_of_unicode_is_as_python_has_it(void **state)
{
    (void)state;
    char line[256];
    FILE *examples = popen(PAYLEDGER_SOURCE_DIR "/scripts/unicode --examples", "r");
    assert_non_null(examples);
    assert_non_null(fgets(line, sizeof(line), examples));
    /* A later Unicode has more letters; those of before stay as they are. */
    const bool later = strcmp(line, "same\n") != 0;
    uint64_t count = 0;
    uint64_t differ = 0;
    while (fgets(line, sizeof(line), examples) != NULL) {
        char text[64];
        char wanted[64];
        char form[3 * NORMAL_FORM_BYTES_MAX];
        const size_t digits = strcspn(line, " ");
        const size_t size = hex_read(line, digits, text);
        const char *second = line + digits + 1;
        const struct text right = {wanted, hex_read(second, strcspn(second, "\n"), wanted)};
        const struct text ours = {form, normal_form((struct text){text, size}, form)};
        count++;
        if (!text_equal(ours, right)) {
            differ++;
            if (!later) {
                print_error("%s", line);
            }
        }
    }
    assert_int_equal(pclose(examples), 0);
    assert_true(count > 1200000);
    assert_true(later ? differ < count / 100 : differ == 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_looks_the_same_has_one_form),
        cmocka_unit_test(a_text_of_any_size_has_room),
        cmocka_unit_test(all_of_unicode_is_as_python_has_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
