#include "node/apply/gather.h"

#include "base/limits.h"
#include "tests/support/check.h"

enum { GAP_NS = ENTRY_GAP_US * 1000, START_NS = 1000000 };

static void who_pays_alone_never_waits(void **state)
{
    (void)state;
    struct gather gather = {0};
    for (uint64_t i = 0; i < 10; i++) {
        assert_false(gather_waits(&gather, START_NS + i, 1));
    }
}

static void an_entry_waits_for_as_many_commands_as_the_last_had(void **state)
{
    (void)state;
    struct gather gather = {0};
    assert_false(gather_waits(&gather, START_NS, 8));
    assert_true(gather_waits(&gather, START_NS + 10, 3));
    assert_int_equal(gather.missing, 5);
    assert_int_equal(gather.left_ns, GAP_NS - 10);
    assert_true(gather_waits(&gather, START_NS + 20, 7));
    assert_false(gather_waits(&gather, START_NS + 30, 8));
}

static void nobody_waits_longer_than_the_gap(void **state)
{
    (void)state;
    struct gather gather = {0};
    assert_false(gather_waits(&gather, START_NS, 8));
    assert_true(gather_waits(&gather, START_NS + GAP_NS - 1, 5));
    assert_false(gather_waits(&gather, START_NS + GAP_NS, 5));
    /* The gap begins anew with each entry. */
    assert_true(gather_waits(&gather, START_NS + GAP_NS + 1, 1));
    assert_false(gather_waits(&gather, START_NS + 2 * GAP_NS, 1));
    /* After an entry with one command not even a read barrier, which has none, waits. */
    assert_false(gather_waits(&gather, START_NS + 2 * GAP_NS + 1, 0));
}

static void enough_company_ends_the_wait(void **state)
{
    (void)state;
    struct gather gather = {0};
    assert_false(gather_waits(&gather, START_NS, 2 * ENTRY_GAP_COMMANDS));
    assert_true(gather_waits(&gather, START_NS, ENTRY_GAP_COMMANDS - 1));
    assert_false(gather_waits(&gather, START_NS, ENTRY_GAP_COMMANDS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_pays_alone_never_waits),
        cmocka_unit_test(an_entry_waits_for_as_many_commands_as_the_last_had),
        cmocka_unit_test(nobody_waits_longer_than_the_gap),
        cmocka_unit_test(enough_company_ends_the_wait),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
