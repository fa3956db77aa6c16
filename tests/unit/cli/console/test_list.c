#include "cli/console/list.h"

#include "tests/support/check.h"
#include "tests/support/scripted_node.h"

#include <string.h>

static struct script script;
static struct listener listener;
static struct script_console console;

static void row_add(void *data, const struct value *row)
{
    char *ids = data;
    const struct text id = member_text(row, "id");
    (void)strncat(ids, id.data, id.size);
}

/* Lists the accounts of a node with this script; *ids gets their ids. */
static enum client_exit list_all(const char *steps, bool json, const char *limit, char ids[64])
{
    static const struct option option = {"--limit", "N", false, ""};
    const struct list list = {
        .method = "account.list", .rows = "accounts", .row = row_add, .data = ids};
    ids[0] = '\0';
    script = (struct script){.steps = steps};
    listener_open(&listener, script_serve, &script);
    script_console_open(&console, &listener);
    console.console.json = json;
    if (limit != NULL) {
        console.console.args.options[0] = (struct args_option){&option, limit};
        console.console.args.options_count = 1;
    }
    const enum client_exit end = list_run(&console.console, &list);
    script_console_close(&console);
    listener_close(&listener);
    return end;
}

static void test_only_a_cursor_of_null_is_the_end(void **state)
{
    (void)state;
    char ids[64];
    assert_int_equal(list_all("lkz", false, NULL, ids), CLIENT_DONE);
    assert_string_equal(ids, "abc");
    assert_int_equal(atomic_load(&script.count), 3);
    assert_null(strstr(script_request(&script, 0), "cursor"));
    assert_non_null(strstr(script_request(&script, 1), "\"cursor\":\"7\""));
    assert_non_null(strstr(script_request(&script, 2), "\"cursor\":\"8\""));
    assert_string_equal(console.errors, "");
}

static void test_json_is_one_document(void **state)
{
    (void)state;
    char ids[64];
    assert_int_equal(list_all("lkz", true, NULL, ids), CLIENT_DONE);
    assert_string_equal(
        console.out, "{\"accounts\":[{\"id\":\"a\"},{\"id\":\"b\"},{\"id\":\"c\"}],"
                     "\"cursor\":null,\"seq\":1,\"term\":1,\"time\":\"2026-11-23T13:00:00Z\"}\n");
}

static void test_what_is_left_is_told(void **state)
{
    (void)state;
    char ids[64];
    assert_int_equal(list_all("l", false, "1", ids), CLIENT_DONE);
    assert_string_equal(ids, "a");
    assert_string_equal(console.errors, "more rows exist beyond --limit 1\n");
    assert_int_equal(list_all("l", true, "1", ids), CLIENT_DONE);
    assert_non_null(strstr(console.out, "\"cursor\":\"7\""));
}

static void test_a_list_that_goes_in_circles_ends(void **state)
{
    (void)state;
    char ids[64];
    assert_int_equal(list_all("lkk", false, NULL, ids), CLIENT_USAGE);
    assert_non_null(strstr(console.errors, "has no cursor to continue the list"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_cursor_of_null_is_the_end),
        cmocka_unit_test(test_json_is_one_document),
        cmocka_unit_test(test_what_is_left_is_told),
        cmocka_unit_test(test_a_list_that_goes_in_circles_ends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
