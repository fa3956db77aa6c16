/* What an account, a currency and a payment are made of, on a view in memory. */
#include "ledger/model/state.h"

#include "tests/support/ledger_driver.h"
#include "tests/support/view_fixture.h"
#include "tests/support/view_rig.h"

static int set_up(void **state)
{
    (void)state;
    view_rig_open(&rig);
    const struct command commands[] = {make_currency("EUR", 2),
                                       make_account("alice", "EUR", false, 0),
                                       make_account("bob", "EUR", false, 0)};
    for (uint32_t i = 0; i < ARRAY_COUNT(commands); i++) {
        assert_int_equal(view_rig_do(&rig, &commands[i]), CODE_OK);
    }
    return 0;
}

static void a_new_account_has_a_name_and_a_changed_one_keeps_it(void **state)
{
    (void)state;
    uint64_t number = 0;
    struct account account = {.number = 3, .id = "carol", .id_size = 5, .currency = 1};
    state_account_put(rig.view, &account);
    account.credits_posted = u192_of(5);
    state_account_put(rig.view, &account);
    assert_int_equal(state_accounts(rig.view), 3);
    assert_true(state_account_number(rig.view, TEXT("carol"), &number) && number == 3);
    assert_true(state_account(rig.view, 3, &account) && u192_low(account.credits_posted) == 5);
    assert_false(state_account(rig.view, 0, &account));
    assert_false(state_account(rig.view, 4, &account));
}

static void a_payment_is_found_by_its_id_with_its_outcome_and_form(void **state)
{
    (void)state;
    const struct command payment = make_payment(9, "alice", "bob", 10);
    struct payment_seen seen;
    const struct uuid id = uuid_of(9);
    assert_false(state_payment(rig.view, &id, &seen));
    assert_int_equal(view_rig_do(&rig, &payment), CODE_INSUFFICIENT_FUNDS);
    assert_true(state_payment(rig.view, &id, &seen));
    assert_int_equal(seen.seq, rig.seq);
    assert_int_equal(seen.code, CODE_INSUFFICIENT_FUNDS);
    assert_int_equal(seen.command.size, rig.form.size);
    assert_memory_equal(seen.command.data, rig.form.data, rig.form.size);
}

static void every_command_has_a_record_and_only_payments_an_id(void **state)
{
    (void)state;
    struct text record;
    for (uint64_t seq = 1; seq <= rig.seq; seq++) {
        assert_true(
            rig.view->functions->get(rig.view, TABLE_PAYMENTS, key_of_number(&seq), &record));
    }
    assert_int_equal(rig.view->count[TABLE_PAYMENTS], rig.seq);
    assert_int_equal(rig.view->count[TABLE_PAYMENT_IDS], 0);
}

static void only_the_newest_digests_stay(void **state)
{
    (void)state;
    const struct digest digest = {.bytes = {1}};
    struct digest found;
    for (uint64_t seq = 1; seq <= DIGESTS_KEPT + 2; seq++) {
        state_digest_put(rig.view, seq, &digest);
    }
    const uint64_t gone = 2;
    const uint64_t oldest = 3;
    const struct view_functions *functions = rig.view->functions;
    assert_false(functions->get(rig.view, TABLE_DIGESTS, key_of_number(&gone), &found));
    assert_true(functions->get(rig.view, TABLE_DIGESTS, key_of_number(&oldest), &found));
    assert_int_equal(rig.view->count[TABLE_DIGESTS], DIGESTS_KEPT);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_new_account_has_a_name_and_a_changed_one_keeps_it),
        TEST(a_payment_is_found_by_its_id_with_its_outcome_and_form),
        TEST(every_command_has_a_record_and_only_payments_an_id),
        TEST(only_the_newest_digests_stay),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
