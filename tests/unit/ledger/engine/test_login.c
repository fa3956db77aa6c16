/* What other threads are told of keys and access: as it was applied, also before it is written. */
#include "base/check.h"
#include "tests/support/driver_fixture.h"
#include "tests/support/users_rig.h"

static int set_up(void **state)
{
    (void)state;
    driver_open(&driver);
    driver_lead(&driver);
    return 0;
}

static uint64_t do_it(struct command command)
{
    struct outcome outcome;
    assert_int_equal(driver_do(&driver, &command, &outcome), CODE_OK);
    assert_true(ledger_access(driver.ledger).changed_seq == outcome.seq);
    return outcome.seq;
}

static enum status log_in(const char *key, struct login *login)
{
    const struct digest fingerprint = fingerprint_of(key);
    return ledger_login(driver.ledger, &fingerprint, login);
}

/* With and without a commit after each change. */
static void a_key_lets_in_until_it_ends(void **state)
{
    (void)state;
    struct login login = {.until_ns = 0};
    for (int commits = 0; commits < 2; commits++) {
        const char *id = commits == 0 ? "ann" : "ben";
        check_status(log_in(id, &login), STATUS_NOT_FOUND);
        (void)do_it(make_user(id, ROLE_OPERATE, NULL));
        check_ok(commits == 0 ? STATUS_OK : ledger_commit(driver.ledger));
        check_ok(log_in(id, &login));
        assert_string_equal(login.id, id);
        assert_true(login.role == ROLE_OPERATE && login.until_ns == INT64_MAX);
        assert_true(login.sender.user == (uint64_t)commits + 1 && login.sender.key == 1);
        (void)do_it(make_frozen(id, true));
        check_ok(commits == 0 ? STATUS_OK : ledger_commit(driver.ledger));
        check_status(log_in(id, &login), STATUS_NOT_FOUND);
        (void)do_it(make_frozen(id, false));
        check_ok(log_in(id, &login));
        (void)do_it(make_key_end(id, 1));
        check_ok(commits == 0 ? STATUS_OK : ledger_commit(driver.ledger));
        check_status(log_in(id, &login), STATUS_NOT_FOUND);
    }
}

static void a_crash_takes_back_what_was_not_written(void **state)
{
    (void)state;
    struct login login;
    (void)do_it(make_user("ann", ROLE_PAY, NULL));
    check_ok(ledger_commit(driver.ledger));
    (void)do_it(make_user("ben", ROLE_PAY, NULL));
    driver_restart(&driver);
    check_ok(log_in("ann", &login));
    check_status(log_in("ben", &login), STATUS_NOT_FOUND);
}

static void access_is_known_after_a_start(void **state)
{
    (void)state;
    assert_false(ledger_access(driver.ledger).closed);
    (void)do_it(make_user("ann", ROLE_ADMIN, NULL));
    (void)do_it(make_access(true));
    assert_true(ledger_access(driver.ledger).closed);
    check_ok(ledger_commit(driver.ledger));
    driver_restart(&driver);
    assert_true(ledger_access(driver.ledger).closed);
    driver_lead(&driver);
    const struct command command = make_currency("EUR", 2);
    assert_int_equal(driver_do(&driver, &command, NULL), CODE_LOGIN_REQUIRED);
    /* A new user has the number behind those that there are. */
    (void)do_it(make_user("ben", ROLE_PAY, NULL));
    (void)do_it(make_access(false));
    assert_int_equal(driver_do(&driver, &command, NULL), CODE_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_key_lets_in_until_it_ends, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_crash_takes_back_what_was_not_written, set_up, tear_down),
        cmocka_unit_test_setup_teardown(access_is_known_after_a_start, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
