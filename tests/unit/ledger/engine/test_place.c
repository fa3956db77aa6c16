/* How requests fill entries, and what the entries keep. */
#include "ledger/engine/internal.h"
#include "tests/support/bank_rig.h"
#include "tests/support/check.h"

#include <stdio.h>

static void a_barrier_is_answered_by_an_empty_entry(void **state)
{
    (void)state;
    struct call *call = call_make(REQUEST_BARRIER, NULL, 0);
    const uint64_t before = driver_seq(&driver);
    const struct digest digest = ledger_position(driver.ledger).digest;
    driver_submit(&driver, call);
    const struct ledger_entry *entry = driver_verify(&driver);
    assert_non_null(entry);
    const struct applied applied = driver_apply_entry(&driver, entry);
    assert_true(applied.own && applied.count == 0);
    assert_int_equal(call->request.code, CODE_OK);
    assert_true(call->request.seq == before && driver_seq(&driver) == before);
    const struct position after = ledger_position(driver.ledger);
    assert_true(digest_equal(&digest, &after.digest));
    call_free(call);
}

static void a_batch_goes_on_in_the_next_entry(void **state)
{
    (void)state;
    struct call *call = call_make_long(REQUEST_INDEPENDENT, 1000, 600);
    driver_submit(&driver, call);
    uint32_t entries = 0;
    for (const struct ledger_entry *entry = driver_verify(&driver); entry != NULL;
         entry = driver_verify(&driver)) {
        assert_false(call->answered);
        assert_true(entry->bytes.size <= ENTRY_BYTES_MAX);
        (void)driver_apply_entry(&driver, entry);
        entries++;
    }
    assert_int_equal(entries, 3);
    for (uint32_t i = 0; i < 600; i += 97) {
        assert_int_equal(call_code(call, i), CODE_OK);
    }
    call_free(call);
}

static void a_currency_too_soon_is_refused_unrecorded(void **state)
{
    (void)state;
    enum { EACH = 2048 };
    static_assert(CURRENCIES_AT_ONCE_MAX % EACH == 0, "full batches");
    static char codes[EACH][CURRENCY_CODE_BYTES_MAX + 1];
    struct command *commands = calloc(EACH, sizeof(*commands));
    assert_non_null(commands);
    const uint64_t before = driver_seq(&driver);
    for (uint32_t made = 0; made < CURRENCIES_AT_ONCE_MAX; made += EACH) {
        for (uint32_t i = 0; i < EACH; i++) {
            (void)snprintf(codes[i], sizeof(codes[i]), "C%u", made + i);
            commands[i] = make_currency(codes[i], 0);
        }
        struct call *call = call_make(REQUEST_INDEPENDENT, commands, EACH);
        driver_call(&driver, call);
        assert_int_equal(call_code(call, EACH - 2), CODE_OK);
        /* EUR is there, too. */
        assert_int_equal(call_code(call, EACH - 1),
                         made + EACH < CURRENCIES_AT_ONCE_MAX ? CODE_OK : CODE_TOO_MANY_CURRENCIES);
        call_free(call);
    }
    assert_true(driver_seq(&driver) == before + CURRENCIES_AT_ONCE_MAX - 1);
    driver.now_ns += CURRENCIES_PAUSE_S * (int64_t)1000000000;
    assert_int_equal(driver_do(&driver, &commands[EACH - 1], NULL), CODE_OK);
    free(commands);
}

static void the_overlay_is_empty_when_nothing_is_in_flight(void **state)
{
    (void)state;
    assert_true(overlay_empty(&driver.ledger->overlay));
    const struct command command = make_payment(2, "alice", "bob", 1);
    struct call *call = call_make(REQUEST_SINGLE, &command, 1);
    driver_submit(&driver, call);
    const struct ledger_entry *entry = driver_verify(&driver);
    assert_false(overlay_empty(&driver.ledger->overlay));
    (void)driver_apply_entry(&driver, entry);
    assert_true(overlay_empty(&driver.ledger->overlay));
    assert_true(overlay_empty(&driver.ledger->trial));
    call_free(call);
}

static void a_full_overlay_waits_for_an_apply(void **state)
{
    (void)state;
    struct call *calls[2];
    const struct ledger_entry *first = NULL;
    for (uint64_t i = 0; i < 2; i++) {
        const struct command command = make_payment(2 + i, "alice", "bob", 1);
        calls[i] = call_make(REQUEST_SINGLE, &command, 1);
        driver_submit(&driver, calls[i]);
        if (i == 0) {
            first = driver_verify(&driver);
            driver.ledger->overlay_full = true; /* as if a million accounts were touched */
        }
    }
    assert_false(ledger_waiting(driver.ledger, 0));
    assert_null(driver_verify(&driver));
    (void)driver_apply_entry(&driver, first);
    assert_true(ledger_waiting(driver.ledger, 0));
    driver_settle(&driver);
    assert_int_equal(call_code(calls[1], 0), CODE_OK);
    call_free(calls[0]);
    call_free(calls[1]);
}

static void the_log_leaves_out_the_accounts_own_currency(void **state)
{
    (void)state;
    size_t sizes[2];
    for (uint64_t i = 0; i < 2; i++) {
        struct command command = make_payment(2 + i, "alice", "bob", 1);
        if (i == 1) {
            command.payment.legs[0].currency.text = TEXT("EUR");
        }
        struct call *call = call_make(REQUEST_SINGLE, &command, 1);
        driver_submit(&driver, call);
        const struct ledger_entry *entry = driver_verify(&driver);
        struct entry_header header;
        struct reader items;
        struct entry_item item;
        struct command read;
        struct text form;
        check_ok(entry_read(entry->bytes.data, entry->bytes.size, &header, &items));
        check_ok(entry_item_read(&items, &item));
        check_ok(command_read(&items, &read, &form));
        assert_true(read.payment.legs[0].currency.number == 0);
        sizes[i] = form.size;
        (void)driver_apply_entry(&driver, entry);
        call_free(call);
    }
    assert_true(sizes[0] == sizes[1]);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, bank_set_up, bank_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_barrier_is_answered_by_an_empty_entry),
        TEST(a_batch_goes_on_in_the_next_entry),
        TEST(a_currency_too_soon_is_refused_unrecorded),
        TEST(the_overlay_is_empty_when_nothing_is_in_flight),
        TEST(a_full_overlay_waits_for_an_apply),
        TEST(the_log_leaves_out_the_accounts_own_currency),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
