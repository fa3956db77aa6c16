/*
 * The ledger's level as state. There is one level yet, so "before the first" plays the older one: a
 * ledger that says 0 has no command but the raise.
 */
#include "ledger/model/level.h"

#include "ledger/engine/internal.h"
#include "tests/support/check.h"
#include "tests/support/ledger_driver.h"

static struct driver driver;

static int set_up(void **state)
{
    (void)state;
    driver_open(&driver);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    driver_close(&driver); /* its state is made anew from its records, and compared */
    return 0;
}

/* As if an older program had led so far. */
static void lead_at_level_0(void)
{
    driver_resign(&driver);
    driver.ledger->position.level = 0;
    driver.ledger->store_view.view.level = 0;
    driver_lead(&driver);
}

static struct command make_raise(uint64_t to)
{
    return (struct command){.kind = COMMAND_LEVEL_RAISE, .level_raise = {.to = to}};
}

static void a_new_ledger_goes_to_the_newest_level_first(void **state)
{
    (void)state;
    lead_at_level_0();
    const struct command currency = make_currency("EUR", 2);
    struct outcome outcome;
    assert_true(ledger_waiting(driver.ledger, 0)); /* nobody need ask for anything */
    assert_int_equal(driver_do(&driver, &currency, &outcome), CODE_OK);
    assert_true(outcome.seq == 2);
    assert_int_equal(ledger_position(driver.ledger).level, LEVEL_NEWEST);
    check_ok(ledger_commit(driver.ledger));
    driver_restart(&driver);
    assert_int_equal(ledger_position(driver.ledger).level, LEVEL_NEWEST);
}

static void a_first_raise_that_is_lost_comes_again(void **state)
{
    (void)state;
    lead_at_level_0();
    assert_non_null(driver_verify(&driver));
    assert_null(driver_verify(&driver));
    driver_lead(&driver);
    driver_settle(&driver);
    assert_true(driver_seq(&driver) == 1);
    assert_int_equal(ledger_position(driver.ledger).level, LEVEL_NEWEST);
}

static void what_the_level_has_not_is_refused_until_it_is_raised(void **state)
{
    (void)state;
    const struct command payment = make_payment(7, "alice", "bob", 1);
    const struct command raise = make_raise(1);
    const struct command beyond = make_raise(LEVEL_NEWEST + 1);
    struct outcome outcome;
    driver_lead(&driver);
    driver_make_bank(&driver);
    lead_at_level_0();
    const uint64_t seq = driver_seq(&driver);
    assert_false(ledger_waiting(driver.ledger, 0)); /* only people raise a ledger that is in use */
    assert_int_equal(driver_do(&driver, &payment, NULL), CODE_NOT_SUPPORTED_YET);
    assert_int_equal(driver_do(&driver, &beyond, NULL), CODE_NOT_NOW);
    assert_true(driver_seq(&driver) == seq);
    assert_int_equal(driver_do(&driver, &raise, &outcome), CODE_OK);
    assert_true(outcome.seq == seq + 1 && !outcome.replayed);
    assert_int_equal(ledger_position(driver.ledger).level, 1);
    assert_int_equal(driver_do(&driver, &payment, NULL), CODE_OK);
    assert_int_equal(driver_do(&driver, &raise, &outcome), CODE_OK);
    assert_true(outcome.replayed && driver_seq(&driver) == seq + 2);
}

/* Below its real level an older program would take it for one of its own. */
static void an_entry_with_another_level_than_it_leads_to_is_damaged(void **state)
{
    (void)state;
    const struct command raise = make_raise(LEVEL_NEWEST + 1);
    const struct entry_header header = {.level = LEVEL_NEWEST,
                                        .term = 1,
                                        .time_ns = 5,
                                        .id = uuid_of(3),
                                        .first_seq = 1,
                                        .count = 1};
    const struct entry_item item = {.kind = ENTRY_ITEM_COMMAND, .expected = CODE_OK};
    struct buffer bytes;
    struct list answered;
    struct applied applied;
    list_init(&answered);
    buffer_init(&bytes, ENTRY_BYTES_MAX);
    entry_begin(&bytes);
    entry_item_write(&bytes, &item);
    command_write(&bytes, &raise);
    entry_finish(&bytes, &header);
    check_status(ledger_apply(driver.ledger, 1, bytes.data, bytes.size, &applied, &answered),
                 STATUS_INVALID);
    buffer_deinit(&bytes);
    driver.damaged = true;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_new_ledger_goes_to_the_newest_level_first),
        TEST(a_first_raise_that_is_lost_comes_again),
        TEST(what_the_level_has_not_is_refused_until_it_is_raised),
        TEST(an_entry_with_another_level_than_it_leads_to_is_damaged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
