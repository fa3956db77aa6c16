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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_client_is_minor_only_beside_a_much_larger_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
