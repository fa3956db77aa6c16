/* Faults on purpose exist in builds for them alone, and there only the one that is named. */
#include "base/mutant.h"

#include "tests/support/check.h"

/* The priority makes this run before the constructor that reads the variable. */
__attribute__((constructor(101))) static void fault_name(void)
{
    (void)setenv("PAYLEDGER_MUTANT", "a-fault", 1);
}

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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_fault_is_active_only_where_it_is_built_in_and_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
