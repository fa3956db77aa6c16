/* A simulation predicts the real request, and leaves the ledger as it was. */
#include "ledger/model/rule.h"
#include "tests/support/check.h"
#include "tests/support/ledger_driver.h"

static enum code simulated(struct driver *driver, const struct command *command)
{
    static struct outcome outcome;
    struct call *call = call_make(REQUEST_INDEPENDENT, command, 1);
    struct reader reader = driver_simulate(driver, call, 0);
    check_ok(outcome_read(&reader, &outcome));
    call_free(call);
    return outcome.code;
}

static void it_counts_towards_no_limit(void **state)
{
    (void)state;
    static struct driver driver;
    driver_open(&driver);
    driver_lead(&driver);
    driver_make_bank(&driver);
    const struct command rule = {.kind = COMMAND_RULE_CREATE,
                                 .rule_create = {.id = TEXT("cap"),
                                                 .debit = TEXT("alice"),
                                                 .currency = {.text = TEXT("EUR")},
                                                 .max = 100,
                                                 .per = PERIOD_TOTAL}};
    const struct command first = make_payment(2, "alice", "shop", 60);
    const struct command second = make_payment(3, "alice", "shop", 60);
    assert_int_equal(driver_do(&driver, &rule, NULL), CODE_OK);
    assert_int_equal(simulated(&driver, &first), CODE_OK);
    assert_int_equal(simulated(&driver, &second), CODE_OK);
    assert_true(driver_posted(&driver, "alice") == 1000);
    assert_int_equal(driver_do(&driver, &first, NULL), CODE_OK);
    assert_int_equal(simulated(&driver, &second), CODE_LIMIT_EXCEEDED);
    driver_close(&driver);
}

static void it_does_not_see_entries_in_flight(void **state)
{
    (void)state;
    static struct driver driver;
    driver_open(&driver);
    driver_lead(&driver);
    driver_make_bank(&driver);
    const struct command first = make_payment(2, "alice", "shop", 600);
    const struct command second = make_payment(3, "alice", "shop", 600);
    struct call *call = call_make(REQUEST_SINGLE, &first, 1);
    driver_submit(&driver, call);
    const struct ledger_entry *entry = driver_verify(&driver);
    assert_int_equal(simulated(&driver, &second), CODE_OK);
    assert_false(driver_apply_entry(&driver, entry).different);
    assert_int_equal(call_code(call, 0), CODE_OK);
    assert_int_equal(simulated(&driver, &second), CODE_INSUFFICIENT_FUNDS);
    call_free(call);
    driver_close(&driver);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_counts_towards_no_limit),
        cmocka_unit_test(it_does_not_see_entries_in_flight),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
