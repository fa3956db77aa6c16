/* Holds that run out: the leader ends each once, at its time, also where nobody asks anything. */
#include "ledger/engine/internal.h"

#include "tests/support/bank_rig.h"
#include "tests/support/check.h"
#include "tests/support/follow_rig.h"

#define SECOND_NS ((int64_t)1000000000)

static struct outcome outcome;

static enum code ask(struct command command)
{
    return driver_do(&driver, &command, &outcome);
}

/* How much of alice's money is held. */
static u128 held(void)
{
    struct account alice;
    struct view *view = &driver.ledger->store_view.view;
    uint64_t number = 0;
    check_ok(ledger_begin(driver.ledger));
    assert_true(state_account_number(view, TEXT("alice"), &number));
    assert_true(state_account(view, number, &alice));
    return alice.debits_held;
}

static void an_idle_ledger_ends_holds(void **state)
{
    (void)state;
    assert_int_equal(ask(make_hold(10, "alice", "shop", 100, 60)), CODE_OK);
    const int64_t ends_ns = outcome.time_ns + 60 * SECOND_NS;
    assert_int_equal(ask(make_hold(11, "alice", "shop", 10, 90)), CODE_OK);
    driver.now_ns = ends_ns - 2000; /* the driver's clock goes on by 1000 with each look */
    driver_settle(&driver);
    assert_true(held() == 110);
    driver.now_ns = ends_ns;
    const uint64_t seq = driver_seq(&driver);
    driver_settle(&driver);
    assert_true(held() == 10 && driver_seq(&driver) == seq + 1);
    driver.now_ns += 100 * SECOND_NS;
    driver_settle(&driver);
    assert_true(held() == 0 && driver_seq(&driver) == seq + 2);
    assert_false(ledger_waiting(driver.ledger, INT64_MAX - 1));
    assert_int_equal(ask(make_capture(12, 10, 0)), CODE_HOLD_ENDED);
    assert_int_equal(outcome.status, PAYMENT_EXPIRED);
    assert_true(uuid_equal(&outcome.payment, &(struct uuid){0}));
}

/* A capture compares its own time, whether the end is in the log or not. */
static void at_its_end_a_hold_is_over(void **state)
{
    (void)state;
    for (int late = 0; late < 2; late++) {
        const uint64_t id = 10 + 10 * (uint64_t)late;
        assert_int_equal(ask(make_hold(id, "alice", "shop", 100, 60)), CODE_OK);
        const int64_t ends_ns = outcome.time_ns + 60 * SECOND_NS;
        driver.ledger->ends_wait = true; /* as after a full entry: this one takes no ends */
        driver.now_ns = ends_ns - 1000 - (late == 0 ? 1 : 0);
        assert_int_equal(ask(make_capture(id + 1, id, 0)), late == 0 ? CODE_OK : CODE_HOLD_ENDED);
        assert_true(outcome.time_ns == ends_ns - (late == 0 ? 1 : 0));
    }
    assert_true(held() == 0 && driver_posted(&driver, "shop") == 100);
}

/* The end was on its way when its leader was deposed: it was lost, or it was not. Never twice. */
static void the_next_leader_ends_what_was_left(void **state)
{
    (void)state;
    for (int applied = 0; applied < 2; applied++) {
        assert_int_equal(ask(make_hold(10 + (uint64_t)applied, "alice", "shop", 100, 60)), CODE_OK);
        driver.now_ns += 61 * SECOND_NS;
        struct ledger_entry *entry = driver_verify(&driver);
        assert_non_null(entry);
        struct buffer bytes;
        buffer_init(&bytes, ENTRY_BYTES_MAX);
        write_bytes(&bytes, entry->bytes.data, entry->bytes.size);
        driver_resign(&driver);
        if (applied == 1) {
            (void)driver_apply(&driver, bytes.data, bytes.size);
            assert_true(held() == 0);
        }
        buffer_deinit(&bytes);
        const uint64_t seq = driver_seq(&driver);
        driver_lead(&driver);
        driver_settle(&driver);
        assert_true(held() == 0 && driver_seq(&driver) == seq + 1 - (uint64_t)applied);
    }
}

/* Many end at once: an entry takes so many of them, and a batch of full size has its turn. */
static void ends_do_not_stop_a_full_batch(void **state)
{
    enum { HOLDS = 2 * EXPIRIES_PER_ENTRY_MAX + 10 };
    (void)state;
    static struct command commands[HOLDS];
    for (uint32_t i = 0; i < HOLDS; i++) {
        commands[i] = make_hold(1000 + i, "bank", "shop", 1, 60);
    }
    struct call *call = call_make(REQUEST_INDEPENDENT, commands, HOLDS);
    driver_call(&driver, call);
    call_free(call);
    driver.now_ns += 61 * SECOND_NS;
    const uint64_t seq = driver_seq(&driver);
    struct call *large = call_make_long(REQUEST_ATOMIC, 100000, 250);
    driver_submit(&driver, large);
    struct ledger_entry *entry = driver_verify(&driver);
    (void)driver_apply_entry(&driver, entry);
    assert_true(driver_seq(&driver) == seq + EXPIRIES_PER_ENTRY_MAX && !large->answered);
    entry = driver_verify(&driver);
    (void)driver_apply_entry(&driver, entry);
    assert_true(large->answered && driver_seq(&driver) == seq + EXPIRIES_PER_ENTRY_MAX + 250);
    driver_settle(&driver); /* the ends rest after a request, but not without one */
    assert_int_equal(driver_seq(&driver), seq + EXPIRIES_PER_ENTRY_MAX + 250);
    driver.now_ns += SECOND_NS;
    driver_settle(&driver);
    assert_true(driver_seq(&driver) == seq + HOLDS + 250);
    call_free(large);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, bank_set_up, bank_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_idle_ledger_ends_holds),
        TEST(at_its_end_a_hold_is_over),
        TEST(the_next_leader_ends_what_was_left),
        TEST(ends_do_not_stop_a_full_batch),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
