#include "cli/bench/bench_machine.h"

#include "tests/support/check.h"

#include <errno.h>
#include <string.h>

static struct bench_machine machine;

static void the_machine_is_described(void **state)
{
    (void)state;
    bench_machine_read(&machine);
    assert_true(machine.cores > 0 && machine.memory_bytes > 0 && machine.cpu[0] != '\0');
    assert_memory_equal(machine.kernel, "Linux ", strlen("Linux "));
}

static void a_missing_directory_is_an_error(void **state)
{
    (void)state;
    assert_int_equal(bench_machine_flush("/nowhere", &machine.flush_us), ENOENT);
    assert_int_equal(machine.flush_us.count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_machine_is_described),
        cmocka_unit_test(a_missing_directory_is_an_error),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
