/* Where the command line finds its key, and keeps a new one. */
#include "base/crypto/key_file.h"
#include "tests/support/check.h"
#include "tests/support/node_rig.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static char *home;
static char error[PATH_BYTES_MAX + 128];

static int set_up(void **state)
{
    (void)state;
    home = test_dir_make();
    (void)unsetenv("PAYLEDGER_KEY");
    return setenv("HOME", home, 1);
}

static int tear_down(void **state)
{
    (void)state;
    test_dir_remove(home);
    return 0;
}

static struct own_key found;

static bool is_wanted(void *wanted)
{
    return strcmp(found.text, wanted) == 0;
}

static void test_what_is_kept_is_found_again(void **state)
{
    (void)state;
    struct own_key usual;
    struct own_key keys[2];
    check_ok(own_key_find(&usual, error, sizeof error));
    assert_string_equal(usual.text, "");
    for (size_t i = 0; i < ARRAY_COUNT(keys); i++) {
        check_ok(own_key_make(&keys[i], usual.path, TEXT("../a b"), error, sizeof error));
        assert_non_null(strstr(keys[i].path, "/payledger/key----a-b-"));
    }
    assert_string_not_equal(keys[0].text, keys[1].text);
    for (size_t i = 0; i < ARRAY_COUNT(keys); i++) {
        assert_false(own_key_search(&found, usual.path, TEXT("../a"), is_wanted, keys[i].text));
        assert_true(own_key_search(&found, usual.path, TEXT("../a b"), is_wanted, keys[i].text));
        assert_string_equal(found.path, keys[i].path);
    }
    check_status(own_key_make(&found, "", TEXT("a"), error, sizeof error), STATUS_IO);
    assert_int_equal(link(keys[0].path, usual.path), 0);
    check_ok(own_key_find(&usual, error, sizeof error));
    assert_string_equal(usual.text, keys[0].text);
    assert_true(usual.of_file);
}

static void test_a_file_that_others_may_read_is_refused(void **state)
{
    (void)state;
    struct own_key key;
    check_ok(own_key_find(&key, error, sizeof error));
    assert_int_equal(chmod(key.path, 0604), 0);
    check_status(own_key_find(&key, error, sizeof error), STATUS_IO);
    assert_non_null(strstr(error, "other users can read"));
    assert_int_equal(chmod(key.path, 0600), 0);
}

static void test_the_environment_comes_first(void **state)
{
    (void)state;
    struct own_key key;
    char given[LOGIN_KEY_TEXT_BYTES];
    key_draw(given);
    assert_int_equal(setenv("PAYLEDGER_KEY", given, 1), 0);
    check_ok(own_key_find(&key, error, sizeof error));
    assert_string_equal(key.text, given);
    assert_false(key.of_file);
    assert_int_equal(setenv("PAYLEDGER_KEY", "hunter2", 1), 0);
    check_status(own_key_find(&key, error, sizeof error), STATUS_INVALID);
    assert_null(strstr(error, "hunter2"));
    assert_int_equal(setenv("PAYLEDGER_KEY", "", 1), 0);
    check_status(own_key_find(&key, error, sizeof error), STATUS_INVALID);
    assert_int_equal(unsetenv("PAYLEDGER_KEY"), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_is_kept_is_found_again),
        cmocka_unit_test(test_a_file_that_others_may_read_is_refused),
        cmocka_unit_test(test_the_environment_comes_first),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
