/* Faults on purpose exist in builds for them alone, and there only the one that is named. */
#include "base/mutant.h"

#include "tests/support/check.h"

#include <unistd.h>

static void a_fault_is_active_only_where_it_is_built_in_and_named(void **state)
{
    (void)state;
#ifdef PAYLEDGER_MUTANTS
    assert_true(MUTANT("a-fault"));
#else
    assert_false(MUTANT("a-fault"));
#endif
    assert_false(MUTANT("a-fault-more"));
    assert_false(MUTANT("a"));
    assert_false(MUTANT(""));
}

int main(int argc, char **argv)
{
    /* The variable is read before main(). */
    if (argc > 0 && getenv("PAYLEDGER_MUTANT") == NULL &&
        setenv("PAYLEDGER_MUTANT", "a-fault", 1) == 0) {
        (void)execv(argv[0], argv);
    }
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_fault_is_active_only_where_it_is_built_in_and_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
