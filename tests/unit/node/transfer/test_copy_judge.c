/* Whose state is believed. Who asks whom is in tests/cluster/test_thief.py. */
#include "node/transfer/transfer.h"
#include "tests/support/check.h"

static void a_majority_decides(void **state)
{
    (void)state;
    static const struct {
        uint32_t nodes, same, other;
        bool continues, believed;
    } cases[] = {
        {3, 2, 0, true, true},   {3, 2, 0, false, true}, /* this node is the one that is wrong */
        {3, 1, 1, true, false},                          /* one against one */
        {3, 1, 0, true, true},   /* nobody can say: without this node nothing goes on */
        {3, 1, 0, false, false}, /* but not at the price of what it knows */
        {2, 1, 0, true, true},   /* there is nobody else */
        {5, 3, 1, false, true},  {5, 2, 2, true, false},  {5, 2, 1, true, false},
        {5, 2, 0, true, true},   {5, 2, 0, false, false},
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const bool believed =
            copy_is_believed(cases[i].nodes, cases[i].same, cases[i].other, cases[i].continues);
        if (believed != cases[i].believed) {
            fail_msg("case %zu", i);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_majority_decides)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
