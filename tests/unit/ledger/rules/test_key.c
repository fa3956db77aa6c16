/* Keys: numbers that are never given out anew, and ends that are for ever. */
#include "base/check.h"
#include "tests/support/driver_fixture.h"
#include "tests/support/users_rig.h"

#include <stdio.h>

static struct outcome outcome;

/* ann may pay from all accounts; her first key is "ann". */
static int set_up(void **state)
{
    (void)state;
    driver_open(&driver);
    driver_lead(&driver);
    driver_make_bank(&driver);
    const struct command ann = make_user("ann", ROLE_PAY, "*");
    return driver_do(&driver, &ann, NULL) == CODE_OK ? 0 : -1;
}

static enum code do_it(struct command command)
{
    return driver_do(&driver, &command, &outcome);
}

static enum code pay_with(uint64_t key)
{
    static uint64_t next_id = 100;
    return do_it(sent_by(make_payment(next_id++, "alice", "bob", 1), 1, key));
}

static void an_ended_key_stays_so(void **state)
{
    (void)state;
    assert_int_equal(pay_with(1), CODE_OK);
    assert_int_equal(do_it(make_key("ann", "second")), CODE_OK);
    assert_int_equal(pay_with(2), CODE_OK);
    assert_int_equal(do_it(make_key_end("ann", 2)), CODE_OK);
    assert_int_equal(pay_with(2), CODE_KEY_UNKNOWN);
    assert_int_equal(do_it(make_key_end("ann", 2)), CODE_OK);
    assert_true(outcome.replayed && outcome.seq == 0);
    /* A late retry of its making, and a new key: neither brings it back. */
    assert_int_equal(do_it(make_key("ann", "second")), CODE_OK);
    assert_true(outcome.replayed);
    assert_int_equal(pay_with(2), CODE_KEY_UNKNOWN);
    assert_int_equal(do_it(make_key("ann", "third")), CODE_OK);
    assert_int_equal(pay_with(2), CODE_KEY_UNKNOWN);
    assert_int_equal(pay_with(3), CODE_OK);
    assert_int_equal(pay_with(4), CODE_KEY_UNKNOWN);
}

static void a_key_ends_by_the_ledgers_clock(void **state)
{
    (void)state;
    struct command key = make_key("ann", "short");
    key.key_create.has_until = true;
    key.key_create.until_ns = driver.now_ns + 1000000;
    assert_int_equal(do_it(key), CODE_OK);
    assert_int_equal(pay_with(2), CODE_OK);
    const int64_t step_ns = 1000; /* of the driver's clock, at each command */
    driver.now_ns = key.key_create.until_ns - 1 - step_ns;
    assert_int_equal(pay_with(2), CODE_OK);
    driver.now_ns = key.key_create.until_ns - step_ns;
    assert_int_equal(pay_with(2), CODE_KEY_UNKNOWN); /* at its very end */
    key.key_create.until_ns++;
    assert_int_equal(do_it(key), CODE_ALREADY_EXISTS);
    assert_int_equal(outcome.field, FIELD_UNTIL);
}

static void a_user_has_so_many_keys(void **state)
{
    (void)state;
    char name[8];
    for (int i = 1; i < USER_KEYS_MAX; i++) {
        (void)snprintf(name, sizeof(name), "k%d", i);
        struct command key = make_key("ann", name);
        key.key_create.has_until = i == 1;
        key.key_create.until_ns = i == 1 ? driver.now_ns + 1000000 : 0;
        assert_int_equal(do_it(key), CODE_OK);
    }
    assert_int_equal(do_it(make_key("ann", "more")), CODE_TOO_MANY);
    driver.now_ns += 2000000; /* one of them has ended by itself, and makes room */
    assert_int_equal(do_it(make_key("ann", "more")), CODE_OK);
    assert_int_equal(do_it(make_key("ann", "still more")), CODE_TOO_MANY);
    assert_int_equal(do_it(make_key_end("ann", 3)), CODE_OK);
    assert_int_equal(do_it(make_key("ann", "still more")), CODE_OK);
}

static void what_is_not_there_is_named(void **state)
{
    (void)state;
    assert_int_equal(do_it(make_key("ghost", "x")), CODE_NOT_FOUND);
    assert_int_equal(outcome.field, FIELD_USER);
    assert_int_equal(do_it(make_key_end("ghost", 1)), CODE_NOT_FOUND);
    assert_int_equal(do_it(make_key_end("ann", 2)), CODE_NOT_FOUND);
    assert_int_equal(outcome.field, FIELD_NUMBER);
    assert_int_equal(do_it(make_user("ben", ROLE_PAY, NULL)), CODE_OK);
    assert_int_equal(do_it(make_key("ann", "ben")), CODE_ALREADY_EXISTS);
    assert_int_equal(outcome.field, FIELD_FINGERPRINT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_ended_key_stays_so, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_key_ends_by_the_ledgers_clock, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_user_has_so_many_keys, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_is_not_there_is_named, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
