/* The accounts that each kind of command names. */
#include "ledger/api/party.h"

#include "tests/support/check.h"
#include "tests/support/ledger_driver.h"

static struct party parties[PARTIES_MAX];

static void a_payment_names_both_sides_of_each_leg(void **state)
{
    (void)state;
    struct command command = make_payment(1, "alice", "bob", 1);
    add_leg(&command, "alice", "shop", 1);
    command.payment.legs[0].credit = (struct ref){.number = 7};
    assert_int_equal(command_parties(&command, parties), 4);
    assert_true(parties[0].number == 0 && text_equal(parties[0].id, TEXT("alice")));
    assert_true(parties[1].number == 7 && parties[1].id.size == 0);
    assert_ptr_equal(parties[3].ref, &command.payment.legs[1].credit);
}

static void other_commands_name_their_own_account_or_none(void **state)
{
    (void)state;
    struct command command = make_account("alice", "EUR", false, 0);
    assert_int_equal(command_parties(&command, parties), 1);
    assert_true(parties[0].ref == NULL && text_equal(parties[0].id, TEXT("alice")));
    command = make_update("bob", ACCOUNT_FROZEN);
    assert_int_equal(command_parties(&command, parties), 1);
    assert_ptr_equal(parties[0].ref, &command.account_update.account);
    command = make_currency("EUR", 2);
    assert_int_equal(command_parties(&command, parties), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_payment_names_both_sides_of_each_leg),
        cmocka_unit_test(other_commands_name_their_own_account_or_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
