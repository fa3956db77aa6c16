/* The rows of account_dates. Closing the driver also scrubs and rebuilds them. */
#include "ledger/dates/dates.h"

#include "ledger/engine/internal.h"
#include "tests/support/driver_fixture.h"

enum { NOW_SLOT = 30 * 65536 + 5 * 256 + 100, BANK = 4 };

static int set_up(void **state)
{
    (void)state;
    driver_open(&driver);
    driver.now_ns = NOW_SLOT * DATE_SLOT_NS + 1000;
    driver_lead(&driver);
    driver_make_bank(&driver);
    return 0;
}

static struct command dated(uint64_t id, u128 amount, int64_t time_ns)
{
    struct command command = make_payment(id, "bank", "alice", amount);
    command.payment.has_effective_at = true;
    command.payment.effective_at_ns = time_ns;
    return command;
}

static uint64_t rows_added(struct command command, enum code expected)
{
    const uint64_t before = driver.ledger->store_view.view.count[TABLE_ACCOUNT_DATES];
    assert_int_equal(driver_do(&driver, &command, NULL), expected);
    return driver.ledger->store_view.view.count[TABLE_ACCOUNT_DATES] - before;
}

static void a_tier_has_rows_only_if_the_two_times_differ_in_it(void **state)
{
    (void)state;
    assert_int_equal(rows_added(make_payment(2, "bank", "alice", 1), CODE_OK), 0);
    assert_int_equal(rows_added(dated(3, 1, NOW_SLOT * DATE_SLOT_NS), CODE_OK), 0);
    assert_int_equal(rows_added(dated(4, 1, NOW_SLOT * DATE_SLOT_NS - 1), CODE_OK), 4);
    assert_int_equal(rows_added(dated(5, 1, (NOW_SLOT + 256) * DATE_SLOT_NS), CODE_OK), 8);
    assert_int_equal(rows_added(dated(6, 1, 0), CODE_OK), 12);
    struct command two_legs = dated(7, 1, 0);
    add_leg(&two_legs, "alice", "bank", 1);
    assert_int_equal(rows_added(two_legs, CODE_OK), 12);
}

static void only_what_posts_has_rows(void **state)
{
    (void)state;
    struct command hold = dated(2, 1, 0);
    hold.payment.kind = KIND_HOLD;
    hold.payment.hold_seconds = 60;
    assert_int_equal(rows_added(hold, CODE_OK), 0);
    struct command refused = dated(3, 1, 0);
    refused.payment.legs[0].debit.text = TEXT("bob");
    assert_int_equal(rows_added(refused, CODE_INSUFFICIENT_FUNDS), 0);
}

static int64_t bank_before(uint32_t slot, uint64_t seq)
{
    struct u192 sum;
    uint32_t seeks = 0;
    check_ok(ledger_begin(driver.ledger));
    check_ok(dates_before(driver.ledger->txn, BANK, slot, seq, &sum, &seeks));
    assert_in_range(seeks, 1, 12); /* empty slots cost nothing */
    return (int64_t)u192_low(sum);
}

static void sums_are_known_at_every_seq(void **state)
{
    (void)state;
    const uint64_t seq = driver_seq(&driver);
    (void)rows_added(dated(2, 1, 0), CODE_OK);
    (void)rows_added(dated(3, 20, (NOW_SLOT - 1) * DATE_SLOT_NS), CODE_OK);
    (void)rows_added(dated(4, 300, 5), CODE_OK);
    assert_int_equal(bank_before(NOW_SLOT, seq), 0);
    assert_int_equal(bank_before(NOW_SLOT, seq + 1), -1);
    assert_int_equal(bank_before(NOW_SLOT, seq + 2), -21);
    assert_int_equal(bank_before(NOW_SLOT, seq + 3), -321);
    assert_int_equal(bank_before(NOW_SLOT - 1, seq + 3), -301);
    assert_int_equal(bank_before(NOW_SLOT + 1, seq + 3), 0);
}

static void short_keys_and_sums_keep_order_and_value(void **state)
{
    (void)state;
    const struct table_kind *kind = &table_kinds[TABLE_ACCOUNT_DATES];
    uint8_t bytes[2][sizeof(struct u192)];
    for (uint32_t bit = 0; bit < 56; bit++) {
        const uint64_t number = UINT64_C(1) << bit;
        const struct date_key key = {number, 0, 9, number};
        const struct date_key lower[] = {{number, 0, 9, number - 1},
                                         {number, 0, 8, UINT64_MAX},
                                         {number - 1, 2, date_slot(INT64_MAX), UINT64_MAX}};
        const struct text text = date_key_write(&key, bytes[0]);
        struct date_key read;
        assert_true(date_key_read(text, &read) && (bit > 18 || text.size <= 9));
        assert_true(read.account == number && read.bucket == 9 && read.seq == number);
        for (size_t i = 0; i < 3; i++) {
            assert_true(
                key_compare(TABLE_ACCOUNT_DATES, date_key_write(&lower[i], bytes[1]), text) < 0);
        }
    }
    for (uint32_t i = 0; i < 2 * 191; i++) {
        struct u192 sum = u192_of(0);
        struct u192 read;
        sum.words[i / 128] = UINT64_C(1) << i / 2 % 64;
        sum = i % 2 == 0 ? sum : u192_negated(sum);
        const struct text row = {(const char *)bytes[0], kind->encode(&sum, bytes[0])};
        check_ok(kind->decode(TEXT(""), row, &read));
        assert_true(u192_equal(sum, read) && row.size <= i / 16 + 2);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(short_keys_and_sums_keep_order_and_value),
        cmocka_unit_test_setup_teardown(a_tier_has_rows_only_if_the_two_times_differ_in_it, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(only_what_posts_has_rows, set_up, tear_down),
        cmocka_unit_test_setup_teardown(sums_are_known_at_every_seq, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
