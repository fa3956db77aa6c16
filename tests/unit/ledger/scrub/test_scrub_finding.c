/* Contradictions between rows: what another node's ledger says of them, and those that are known.
 */
#include "ledger/scrub/scrub.h"

#include "ledger/storage/store.h"
#include "tests/support/driver_fixture.h"
#include "tests/support/ledger_driver.h"

#include <stdio.h>
#include <string.h>

static int set_up(void **state)
{
    (void)state;
    driver_open(&driver);
    driver.damaged = true;
    driver_lead(&driver);
    driver_make_bank(&driver);
    check_ok(ledger_flush(driver.ledger));
    driver_resign(&driver);
    return 0;
}

static void alice_may_owe_more(struct store_view *view, struct position *position)
{
    (void)position;
    struct account account;
    assert_true(state_account(&view->view, 1, &account));
    account.overdraft_limit += 1000;
    state_account_put(&view->view, &account);
}

static void alice_may_owe_as_before(struct store_view *view, struct position *position)
{
    (void)position;
    struct account account;
    assert_true(state_account(&view->view, 1, &account));
    account.overdraft_limit -= 1000;
    state_account_put(&view->view, &account);
}

static void totals_are_other(struct store_view *view, struct position *position)
{
    (void)position;
    struct currency currency;
    assert_true(state_currency(&view->view, 1, &currency));
    currency.debits_posted.words[0] ^= 5;
    currency.credits_posted.words[0] ^= 5;
    state_currency_put(&view->view, &currency);
}

static enum status pass(const struct scrub_known *known, struct scrub_finding *finding)
{
    struct scrub *scrub = NULL;
    bool done = false;
    enum status status = STATUS_OK;
    check_ok(scrub_open(&scrub, driver.ledger, SCRUB_IN_PIECES));
    scrub_pass_over(scrub, known);
    while (status == STATUS_OK && !done) {
        status = scrub_step(scrub, 1, &done);
    }
    assert_int_equal(scrub_contradicts(scrub, finding), status == STATUS_CORRUPT);
    scrub_close(scrub);
    return status;
}

/* Where both ledgers have it, where only one does, and where one is behind. */
static void another_ledger_tells_whose_fault_it_is(void **state)
{
    (void)state;
    static void (*const changes[][2])(struct store_view *, struct position *) = {
        {alice_may_owe_more, alice_may_owe_as_before}, /* found at a row, */
        {totals_are_other, totals_are_other}};         /* and at the end of a table */
    for (size_t i = 0; i < ARRAY_COUNT(changes); i++) {
        struct scrub_finding finding = {0};
        driver_change(&driver, changes[i][0]);
        check_status(pass(NULL, &finding), STATUS_CORRUPT);
        assert_int_equal(finding.key_size > 0, i == 0);
        assert_int_equal(scrub_again(driver.ledger, &finding), SCRUB_SAME);
        driver_change(&driver, changes[i][1]);
        assert_int_equal(scrub_again(driver.ledger, &finding), SCRUB_FINE);
        assert_string_equal(ledger_damage(driver.ledger), "");
        finding.seq++;
        assert_int_equal(scrub_again(driver.ledger, &finding), SCRUB_UNCLEAR);
    }
}

static void what_is_known_is_passed_over(void **state)
{
    (void)state;
    struct scrub_finding finding = {0};
    struct scrub_known known = {.count = 1};
    driver_change(&driver, alice_may_owe_more);
    (void)snprintf(known.what[0], SCRUB_WHAT_BYTES, "something else");
    check_status(pass(&known, &finding), STATUS_CORRUPT);
    memcpy(known.what[0], finding.what, SCRUB_WHAT_BYTES);
    check_ok(pass(&known, &finding));
    driver_change(&driver, totals_are_other); /* what is not known is still found */
    check_status(pass(&known, &finding), STATUS_CORRUPT);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(another_ledger_tells_whose_fault_it_is),
        TEST(what_is_known_is_passed_over),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
