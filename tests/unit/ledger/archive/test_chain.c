/* Which ledgers continue another one: the records must lead from its digest to theirs. */
#include "ledger/archive/chain.h"

#include "tests/support/driver_fixture.h"
#include "tests/support/ledger_driver.h"

static const struct digest none;

static int set_up(void **state)
{
    (void)state;
    driver_open(&driver);
    driver_lead(&driver);
    return 0;
}

static bool continues(struct driver *later, uint64_t seq, const struct digest *digest)
{
    bool found = false;
    check_ok(ledger_commit(later->ledger));
    check_ok(ledger_continues(later->ledger, seq, digest, &found));
    return found;
}

static void pay(struct driver *payer, uint64_t id, u128 amount)
{
    /* One entry of three records, of which the last one is refused. */
    const struct command batch[3] = {make_payment(id, "alice", "bob", amount),
                                     make_payment(id + 1, "bob", "alice", 1),
                                     make_payment(id + 2, "bob", "alice", 1000000)};
    struct call *call = call_make(REQUEST_INDEPENDENT, batch, 3);
    driver_call(payer, call);
    assert_true(call->answered);
    call_free(call);
}

static void a_ledger_continues_each_of_its_states(void **state)
{
    (void)state;
    struct position seen[8];
    assert_true(continues(&driver, 0, &none)); /* a new one */
    driver_make_bank(&driver);
    for (uint64_t i = 0; i < 8; i++) {
        seen[i] = ledger_position(driver.ledger);
        pay(&driver, 100 + 10 * i, 1 + i);
    }
    assert_true(continues(&driver, 0, &none));
    for (uint64_t i = 0; i < 8; i++) {
        assert_true(continues(&driver, seen[i].seq, &seen[i].digest));
        assert_false(continues(&driver, seen[i].seq + 1, &seen[i].digest));
        assert_false(continues(&driver, seen[i].seq, &seen[7 - i].digest));
    }
    const struct position last = ledger_position(driver.ledger);
    assert_true(continues(&driver, last.seq, &last.digest));
    assert_false(continues(&driver, last.seq + 1, &last.digest));
}

static void another_history_is_noticed(void **state)
{
    (void)state;
    struct driver other;
    driver_open(&other);
    driver_lead(&other);
    driver_make_bank(&driver);
    driver_make_bank(&other);
    pay(&driver, 100, 5);
    pay(&other, 100, 6);
    const struct position ours = ledger_position(driver.ledger);
    for (uint64_t i = 0; i < 3; i++) {
        pay(&other, 200 + 10 * i, 1);
    }
    assert_true(continues(&other, 0, &none));
    assert_false(continues(&other, ours.seq, &ours.digest));
    driver_close(&other);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_ledger_continues_each_of_its_states, set_up, tear_down),
        cmocka_unit_test_setup_teardown(another_history_is_noticed, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
