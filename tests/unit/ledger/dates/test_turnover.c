/* Past totals. Closing the driver also scrubs and rebuilds their rows. */
#include "ledger/dates/turnover.h"

#include "ledger/engine/internal.h"
#include "ledger/model/codec.h"
#include "tests/support/driver_fixture.h"

enum { FIRST_SLOT = 2000000, SLOTS = 40, CURRENCIES = 2 };

static int set_up(void **state)
{
    (void)state;
    driver_open(&driver);
    driver.now_ns = FIRST_SLOT * DATE_SLOT_NS;
    driver_lead(&driver);
    const struct command commands[] = {make_currency("AAA", 2),
                                       make_currency("BBB", 0),
                                       make_account("a1", "AAA", false, -1),
                                       make_account("a2", "AAA", false, 0),
                                       make_account("b1", "BBB", false, -1),
                                       make_account("b2", "BBB", false, 0)};
    for (size_t i = 0; i < ARRAY_COUNT(commands); i++) {
        assert_int_equal(driver_do(&driver, &commands[i], NULL), CODE_OK);
    }
    return 0;
}

static void totals_expect(uint32_t slot, const uint64_t expected[CURRENCIES])
{
    const struct query query = {
        .kind = QUERY_TOTALS, .has_before = true, .before_ns = slot * DATE_SLOT_NS};
    struct buffer answer;
    struct answer_head head;
    buffer_init(&answer, ANSWER_BYTES_MAX);
    check_ok(ledger_query(driver.ledger, &query, &answer));
    struct reader reader = reader_of(answer.data, answer.size);
    check_ok(answer_head_read(&reader, &head));
    assert_int_equal(head.count, CURRENCIES);
    for (uint32_t i = 0; i < CURRENCIES; i++) {
        struct currency_shown shown;
        check_ok(currency_shown_read(&reader, &shown));
        assert_int_equal(u192_low(read_u192(&reader)), expected[i]);
    }
    assert_int_equal(reader_left(&reader), 0);
    buffer_deinit(&answer);
}

/* The two currencies move in different slots, and some slots have only a hold or a refusal. */
static void slot_fill(uint32_t number, uint64_t sums[CURRENCIES])
{
    static uint64_t id = 1;
    struct command hold = make_payment(id++, "a1", "a2", 1000);
    hold.payment.kind = KIND_HOLD;
    hold.payment.hold_seconds = 1000000;
    const struct command refused = make_payment(id++, "b2", "b1", 1000000);
    assert_int_equal(driver_do(&driver, number % 7 == 0 ? &hold : &refused, NULL),
                     number % 7 == 0 ? CODE_OK : CODE_INSUFFICIENT_FUNDS);
    for (uint32_t i = 0; i < number % 3; i++) {
        struct command payment = make_payment(id++, "a1", "a2", number);
        sums[0] += number;
        if (number % 5 == 0) {
            add_leg(&payment, "b1", "b2", 3);
            sums[1] += 3;
        }
        assert_int_equal(driver_do(&driver, &payment, NULL), CODE_OK);
        if (number % 4 == 0) { /* the next payment finds its row without `noted_slot` */
            check_ok(ledger_commit(driver.ledger));
            driver_restart(&driver);
            driver_lead(&driver);
        }
        driver.now_ns += DATE_SLOT_NS / 3;
    }
}

static void every_past_total_is_the_sum_of_the_earlier_legs(void **state)
{
    (void)state;
    uint64_t before[SLOTS + 1][CURRENCIES] = {0};
    for (uint32_t i = 0; i < SLOTS; i++) {
        driver.now_ns = (FIRST_SLOT + i) * DATE_SLOT_NS;
        memcpy(before[i + 1], before[i], sizeof(before[i]));
        slot_fill(i, before[i + 1]);
    }
    for (uint32_t i = 0; i <= SLOTS; i++) {
        totals_expect(FIRST_SLOT + i, before[i]);
    }
    totals_expect(0, before[0]);
    totals_expect(2 * FIRST_SLOT, before[SLOTS]);
    assert_true(before[SLOTS][0] > 0 && before[SLOTS][1] > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(every_past_total_is_the_sum_of_the_earlier_legs, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
