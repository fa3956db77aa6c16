#include "base/shares.h"

#include "tests/support/check.h"

static void a_client_is_minor_only_beside_a_much_larger_one(void **state)
{
    (void)state;
    static struct shares shares;
    const uint16_t user = share_slot_of_user(5);
    const uint16_t connection = share_slot_of_connection(5);
    assert_false(shares_is_minor(&shares, user, 1));
    shares_take(&shares, connection, 100);
    shares_take(&shares, user, 40);
    assert_false(shares_is_minor(&shares, connection, 0));
    assert_true(shares_is_minor(&shares, user, 19));
    assert_false(shares_is_minor(&shares, user, 20));
    shares_give_back(&shares, connection, 99);
    assert_false(shares_is_minor(&shares, user, 0));
    assert_true(shares_is_minor(&shares, connection, 1));
}

/* Over HTTP, a connection takes once and then only waits for its response. */
static void the_next_largest_is_found_when_the_largest_has_finished(void **state)
{
    (void)state;
    static struct shares shares;
    const uint16_t small = share_slot_of_user(5);
    for (uint32_t i = 0; i < 3; i++) {
        shares_take(&shares, share_slot_of_connection(i), 100);
    }
    shares_give_back(&shares, share_slot_of_connection(0), 100);
    assert_true(shares_is_minor(&shares, small, 1));
    shares_give_back(&shares, share_slot_of_connection(1), 100);
    shares_take(&shares, small, 1);
    assert_true(shares_is_minor(&shares, small, 1));
    shares_give_back(&shares, share_slot_of_connection(2), 100);
    assert_false(shares_is_minor(&shares, small, 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_client_is_minor_only_beside_a_much_larger_one),
        cmocka_unit_test(the_next_largest_is_found_when_the_largest_has_finished),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
