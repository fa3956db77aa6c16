#include "ledger/rules/resolve.h"

#include "base/check.h"
#include "tests/support/ledger_driver.h"
#include "tests/support/view_fixture.h"
#include "tests/support/view_rig.h"

/* EUR is 1, USD 2; alice 1 and bob 2 have EUR, dora 3 has USD. */
static int set_up(void **state)
{
    (void)state;
    view_rig_open(&rig);
    const struct command commands[] = {
        make_currency("EUR", 2),
        make_currency("USD", 2),
        make_account("alice", "EUR", false, 0),
        make_account("bob", "EUR", false, 0),
        make_account("dora", "USD", false, 0),
    };
    for (uint32_t i = 0; i < ARRAY_COUNT(commands); i++) {
        assert_int_equal(view_rig_do(&rig, &commands[i]), CODE_OK);
    }
    return 0;
}

static void resolve_in(struct command *command, const char *currency)
{
    for (uint32_t i = 0; i < command->payment.legs_count; i++) {
        command->payment.legs[i].currency.text = text_of(currency);
    }
    resolve(rig.view, command);
}

static void names_become_numbers_beside_the_text(void **state)
{
    (void)state;
    struct command command = make_payment(5, "alice", "ghost", 7);
    add_leg(&command, "dora", "bob", 8);
    resolve_in(&command, "XYZ");
    const struct payment resolved = command.payment;
    assert_int_equal(resolved.legs_count, 2);
    assert_int_equal(resolved.legs[0].debit.number, 1);
    assert_true(text_equal(resolved.legs[0].debit.text, TEXT("alice")));
    assert_int_equal(resolved.legs[0].credit.number, 0);
    assert_true(text_equal(resolved.legs[0].credit.text, TEXT("ghost")));
    assert_int_equal(resolved.legs[0].currency.number, 0);
    assert_true(text_equal(resolved.legs[0].currency.text, TEXT("XYZ")));
    assert_int_equal(resolved.legs[1].debit.number, 3);
    assert_int_equal(resolved.legs[1].credit.number, 2);
    assert_true(resolved.legs[0].amount == 7 && resolved.legs[1].amount == 8);
}

static void the_own_currency_is_the_one_of_both(void **state)
{
    (void)state;
    static const struct {
        const char *debit, *credit;
        uint32_t own;
    } cases[] = {{"alice", "bob", 1},
                 {"dora", "dora", 2},
                 {"alice", "dora", 0},
                 {"ghost", "alice", 0},
                 {"alice", "ghost", 0}};
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct command command = make_payment(5, cases[i].debit, cases[i].credit, 7);
        resolve_in(&command, "");
        assert_int_equal(resolve_own_currency(rig.view, &command.payment.legs[0]), cases[i].own);
    }
}

static void only_the_own_currency_is_left_out(void **state)
{
    (void)state;
    static const struct {
        const char *debit, *credit, *currency;
        bool kept;
    } cases[] = {{"alice", "bob", "EUR", false},
                 {"alice", "bob", "USD", true}, /* to be refused at apply, as it was given */
                 {"alice", "dora", "EUR", true},
                 {"alice", "ghost", "EUR", true}};
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct command command = make_payment(5, cases[i].debit, cases[i].credit, 7);
        resolve_in(&command, cases[i].currency);
        resolve_drop_own_currencies(rig.view, &command);
        const struct ref *currency = &command.payment.legs[0].currency;
        assert_int_equal(currency->number != 0, cases[i].kept);
        assert_int_equal(currency->text.size, cases[i].kept ? 3 : 0);
    }
    struct command unknown = make_payment(5, "alice", "bob", 7);
    resolve_in(&unknown, "XYZ");
    resolve_drop_own_currencies(rig.view, &unknown);
    assert_true(text_equal(unknown.payment.legs[0].currency.text, TEXT("XYZ")));
}

static void an_account_is_opened_in_a_numbered_currency(void **state)
{
    (void)state;
    struct command command = make_account("carol", "USD", true, 30);
    resolve(rig.view, &command);
    assert_int_equal(command.account_open.currency.number, 2);
    assert_true(text_equal(command.account_open.currency.text, TEXT("USD")));
    command = make_account("carol", "XYZ", false, -1);
    resolve(rig.view, &command);
    assert_int_equal(command.account_open.currency.number, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

/* The leader could not read back what it would log for these, or they are its own to write. */
static void a_request_cannot_have_the_leaders_forms(void **state)
{
    (void)state;
    static const struct payment forged[] = {
        {.kind = KIND_LOWER},
        {.kind = KIND_CAPTURE, .force = true},
        {.kind = KIND_REFUND, .use_expiring = true},
        {.kind = KIND_EXPIRY, .use_expiring = true, .legs_count = 2},
        {.short_form = true, .use_expiring = true, .divided = true, .legs_count = 2}};
    static struct command command = {.kind = COMMAND_PAYMENT};
    for (size_t i = 0; i < ARRAY_COUNT(forged); i++) {
        command.payment = forged[i];
        assert_false(names_only(&command));
    }
    command.payment = (struct payment){.kind = KIND_LOWER, .has_amounts = true, .legs_count = 1};
    assert_true(names_only(&command));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_request_cannot_have_the_leaders_forms),
        TEST(names_become_numbers_beside_the_text),
        TEST(the_own_currency_is_the_one_of_both),
        TEST(only_the_own_currency_is_left_out),
        TEST(an_account_is_opened_in_a_numbered_currency),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
