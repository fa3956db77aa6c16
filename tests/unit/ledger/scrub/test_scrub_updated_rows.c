/* A row loses a payment's change, as with a lost write, and a later payment updates the row. */
#include "ledger/scrub/scrub.h"

#include "ledger/storage/store.h"
#include "tests/support/driver_fixture.h"
#include "tests/support/follow_rig.h"

#include <string.h>

enum { ACCOUNTS = 4, PIECE_ROWS = 3 };

static struct account accounts[ACCOUNTS];
static struct currency currency;
static struct followed followed;
static uint64_t original_seq; /* of the payment from bank to alice */
static uint64_t next_id;

static int set_up(void **state)
{
    (void)state;
    driver_open(&driver);
    driver_lead(&driver);
    driver_make_bank(&driver);
    original_seq = driver_seq(&driver);
    next_id = 100;
    return 0;
}

static void refund(void)
{
    struct command command = make_refund(next_id++, 1, 1);
    assert_int_equal(driver_do(&driver, &command, NULL), CODE_OK);
    check_ok(ledger_commit(driver.ledger));
}

static void pay(void)
{
    const struct command command = make_payment(next_id++, "alice", "bob", 1);
    assert_int_equal(driver_do(&driver, &command, NULL), CODE_OK);
    check_ok(ledger_commit(driver.ledger));
}

static void rows_save(struct store_view *store, struct position *position)
{
    assert_int_equal(position->accounts_count, ACCOUNTS);
    for (uint32_t i = 0; i < ACCOUNTS; i++) {
        assert_true(state_account(&store->view, i + 1, &accounts[i]));
    }
    assert_true(state_currency(&store->view, 1, &currency));
    state_followed(&store->view, original_seq, 1, &followed);
}

/* The currency's totals are put back too, so that they cannot reveal the accounts. */
static void balances_put_back(struct store_view *store, struct position *position)
{
    (void)position;
    for (uint32_t i = 0; i < ACCOUNTS; i++) {
        state_account_put(&store->view, &accounts[i]);
    }
    state_currency_put(&store->view, &currency);
}

static void refunds_put_back(struct store_view *store, struct position *position)
{
    (void)position;
    state_followed_put(&store->view, original_seq, &followed);
}

static void rows_visit(void (*visit)(struct store_view *, struct position *))
{
    driver_resign(&driver);
    driver_change(&driver, visit);
    driver_lead(&driver);
}

/* A pass in pieces, with two more commands after each piece. */
static enum status pass_during(void (*command)(void))
{
    struct scrub *scrub = NULL;
    enum status status = scrub_open(&scrub, driver.ledger, SCRUB_IN_PIECES);
    bool done = false;
    for (uint32_t rows = PIECE_ROWS; status == STATUS_OK && !done; rows++) {
        status = scrub_step(scrub, rows, &done);
        command();
        command();
    }
    scrub_close(scrub);
    return status;
}

static void check_found(void (*command)(void),
                        void (*put_back)(struct store_view *, struct position *), const char *what)
{
    struct position position;
    command();
    check_ok(pass_during(command));
    rows_visit(rows_save);
    command();
    driver.damaged = true;
    rows_visit(put_back);
    command();
    assert_int_equal(scrub_all(driver.ledger, &position), STATUS_CORRUPT);
    assert_non_null(strstr(ledger_damage(driver.ledger), what));
    ledger_damage_forget(driver.ledger);
    assert_int_equal(pass_during(command), STATUS_CORRUPT);
}

static void a_stale_balance_is_found(void **state)
{
    (void)state;
    check_found(pay, balances_put_back, "lacks a recorded entry");
}

static void a_stale_refund_total_is_found(void **state)
{
    (void)state;
    check_found(refund, refunds_put_back, "lacks a recorded refund");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_stale_balance_is_found),
        TEST(a_stale_refund_total_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
