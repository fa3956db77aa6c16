#include "base/system/log.h"
#include "node/apply/ledger_internal.h"
#include "tests/support/check.h"
#include "tests/support/child.h"

#include <string.h>

static void damaged(void *data, const char *what)
{
    (void)data;
    (void)what;
    fail_stop(EXIT_DIVERGED, "test", "taken for damage");
}

static void fail_with(void *data)
{
    static struct ledger_thread thread;
    thread.options.damaged = damaged;
    ledger_entry_fail(&thread, *(const enum status *)data, 41, 7);
}

static void a_newer_entry_is_no_damage(void **state)
{
    (void)state;
    char output[1024];
    enum status status = STATUS_NEWER;
    assert_int_equal(child_run(fail_with, &status, output, sizeof(output)), EXIT_NEWER);
    assert_non_null(
        strstr(output, "raft index 41 requires feature level 7, but this version supports"));
    status = STATUS_INVALID;
    assert_int_equal(child_run(fail_with, &status, output, sizeof(output)), EXIT_DATA);
    assert_non_null(strstr(output, "raft index 41 is corrupt"));
    status = STATUS_IO;
    assert_int_equal(child_run(fail_with, &status, output, sizeof(output)), EXIT_DISK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_newer_entry_is_no_damage)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
