/* tests/cluster/test_batch_old.py has the lookups against a real ledger. */
#include "cli/batch/batch_old.h"

#include "tests/support/check.h"
#include "tests/support/scripted_node.h"

static struct script script;
static struct listener listener;
static struct script_console console;

/* Looks twice; the node answers by `steps`. */
static enum status find(const char *steps, struct text bytes)
{
    script = (struct script){.steps = steps};
    listener_open(&listener, script_serve, &script);
    script_console_open(&console, &listener);
    struct batch_old old = {.console = &console.console, .name = TEXT("may"), .bytes = bytes};
    const enum status status = batch_old_find(&old);
    assert_int_equal(batch_old_find(&old), status);
    batch_old_deinit(&old);
    script_console_close(&console);
    listener_close(&listener);
    return status;
}

static void empty_lines_are_not_looked_up(void **state)
{
    (void)state;
    assert_int_equal(find("", TEXT("\n\r\n")), STATUS_NOT_FOUND);
    assert_int_equal(script.count, 0);
}

static void a_failed_lookup_does_not_mean_unpaid(void **state)
{
    (void)state;
    assert_int_equal(find("f", TEXT("a line\n")), STATUS_AGAIN);
    assert_int_equal(script.count, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(empty_lines_are_not_looked_up),
        cmocka_unit_test(a_failed_lookup_does_not_mean_unpaid),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
