/*
 * Rows whose checksums are right and that contradict each other: what an old page in place of a new
 * one would bring.
 */
#include "ledger/scrub/scrub.h"

#include "ledger/storage/store_parties.h"
#include "tests/support/driver_fixture.h"
#include "tests/support/ledger_driver.h"

#include <stdio.h>
#include <string.h>

enum { BANK = 4 }; /* its account number */

static int set_up(void **state)
{
    (void)state;
    driver_open(&driver);
    driver.damaged = true;
    driver_lead(&driver);
    driver_make_bank(&driver);
    struct command paid = make_payment(7, "bank", "alice", 5);
    paid.payment.has_reference = true;
    paid.payment.reference = TEXT("one");
    assert_int_equal(driver_do(&driver, &paid, NULL), CODE_OK);
    check_ok(ledger_flush(driver.ledger));
    driver_resign(&driver);
    return 0;
}

static enum status scrub_in(enum scrub_mode mode)
{
    struct scrub *scrub = NULL;
    bool done = false;
    check_ok(scrub_open(&scrub, driver.ledger, mode));
    enum status status = STATUS_OK;
    while (status == STATUS_OK && !done) {
        status = scrub_step(scrub, 1, &done);
    }
    scrub_close(scrub);
    return status;
}

/* Changes the store with `change`, as if it had always been so, and says what the scrub finds. */
static const char *scrub_after(enum scrub_mode mode,
                               void (*change)(struct store_view *view, struct position *position))
{
    driver_change(&driver, change);
    check_status(scrub_in(mode), STATUS_CORRUPT);
    return ledger_damage(driver.ledger);
}

static struct account account_get(struct store_view *view, uint64_t number)
{
    struct account account;
    assert_true(state_account(&view->view, number, &account));
    return account;
}

static void balance_changes(struct store_view *view, struct position *position)
{
    (void)position;
    struct account account = account_get(view, 1);
    account.credits_posted.words[0] += 1;
    state_account_put(&view->view, &account);
}

static void account_is_old(struct store_view *view, struct position *position)
{
    (void)position;
    struct account account = account_get(view, 1);
    assert_true(account.entries_count == 2);
    account.entries_count = 1; /* as after the first payment */
    account.credits_posted = u192_of(1000);
    account.history_seq[0]--;
    state_account_put(&view->view, &account);
}

static void account_has_no_entries(struct store_view *view, struct position *position)
{
    (void)position;
    struct account account = account_get(view, 1);
    account.entries_count = 0;
    state_account_put(&view->view, &account);
}

/* A thief's copy: all payments are right, and his account may owe what it likes. */
static void account_may_owe_more(struct store_view *view, struct position *position)
{
    (void)position;
    struct account account = account_get(view, 1);
    account.overdraft_limit = 1000000;
    state_account_put(&view->view, &account);
}

static void currency_has_another_scale(struct store_view *view, struct position *position)
{
    (void)position;
    struct currency currency;
    assert_true(state_currency(&view->view, 1, &currency));
    currency.scale++;
    state_currency_put(&view->view, &currency);
}

static void totals_are_old(struct store_view *view, struct position *position)
{
    (void)position;
    struct currency currency;
    assert_true(state_currency(&view->view, 1, &currency));
    currency.debits_posted.words[0] -= 5;
    currency.credits_posted.words[0] -= 5;
    state_currency_put(&view->view, &currency);
}

static void books_do_not_balance(struct store_view *view, struct position *position)
{
    (void)position;
    struct currency currency;
    assert_true(state_currency(&view->view, 1, &currency));
    currency.debits_posted.words[0] -= 5;
    state_currency_put(&view->view, &currency);
}

/* Everything but the payment itself is from the time before it. */
static void only_the_payment_is_new(struct store_view *view, struct position *position)
{
    account_is_old(view, position);
    totals_are_old(view, position);
    struct account bank = account_get(view, BANK);
    assert_true(bank.entries_count == 2 && u192_low(bank.debits_posted) == 1005);
    bank.entries_count = 1;
    bank.debits_posted = u192_of(1000);
    bank.history_seq[0]--;
    state_account_put(&view->view, &bank);
}

static void reference_leads_elsewhere(struct store_view *view, struct position *position)
{
    state_reference_put(&view->view, TEXT("two"), position->seq);
}

static void id_leads_elsewhere(struct store_view *view, struct position *position)
{
    struct account account = account_get(view, 1);
    account.number = 5;
    account.id[0] = 'b';
    state_account_put(&view->view, &account); /* a copy of alice: blice */
    position->accounts_count = 5;
}

/* The newest payment has another one's command: its own id leads to it, the command's id does not.
 */
static void id_is_another_ones(struct store_view *view, struct position *position)
{
    const struct command paid = make_payment(7, "bank", "alice", 5);
    const struct uuid own = make_payment(8, "bank", "alice", 5).payment.id;
    struct payment_seen seen;
    assert_true(state_payment(&view->view, &paid.payment.id, &seen));
    char bytes[256];
    assert_true(seen.command.size <= sizeof(bytes));
    memcpy(bytes, seen.command.data, seen.command.size);
    const struct decision decision = {.code = CODE_INSUFFICIENT_FUNDS,
                                      .kind = COMMAND_PAYMENT,
                                      .seq = position->seq + 1,
                                      .term = 1};
    state_record_put(&view->view, (struct text){.data = bytes, .size = seen.command.size},
                     &decision);
    struct command recorded;
    assert_true(state_command(&view->view, decision.seq, &recorded));
    account_events_put(&view->view, &recorded, &decision);
    state_payment_id_put(&view->view, &own, decision.seq);
    position->seq++;
    position->payments_count++;
    state_digest_put(&view->view, position->seq, &position->digest);
}

static void level_is_old(struct store_view *view, struct position *position)
{
    const struct command raise = {.kind = COMMAND_LEVEL_RAISE,
                                  .level_raise.to = position->level + 1};
    const struct decision decision = {
        .kind = COMMAND_LEVEL_RAISE, .seq = position->seq + 1, .term = 1};
    struct buffer form;
    buffer_init(&form, 16);
    command_write(&form, &raise);
    account_events_put(&view->view, &raise, &decision);
    state_record_put(&view->view, (struct text){(const char *)form.data, form.size}, &decision);
    buffer_deinit(&form);
    position->seq++;
    state_digest_put(&view->view, position->seq, &position->digest);
}

static void position_is_behind(struct store_view *view, struct position *position)
{
    (void)view;
    position->seq--;
}

static void digest_is_another(struct store_view *view, struct position *position)
{
    (void)view;
    position->digest.bytes[0] ^= 1;
}

static void contradictions_are_named(void **state)
{
    static const struct {
        void (*change)(struct store_view *view, struct position *position);
        const char *said;
    } cases[] = {
        {balance_changes, "table=accounts key=1: its newest entry has another balance"},
        {account_is_old, "table=currencies key=1: its totals are not the sums"},
        {account_has_no_entries, "table=accounts key=1: its entries are not those"},
        {account_may_owe_more, ": the account that it opened has other terms"},
        {currency_has_another_scale, ": the currency that it created has another scale"},
        {totals_are_old, "table=currencies key=1: its totals are not the sums"},
        {only_the_payment_is_new, ": the account is behind a payment of its own"},
        {books_do_not_balance, "table=currencies key=1: its books do not balance"},
        {reference_leads_elsewhere, "table=references key=two: the payment has another reference"},
        {id_leads_elsewhere, "table=accounts key=5: its newest entry is in no payment"},
        {id_is_another_ones, "table=payments key=8: its id leads to another payment"},
        {level_is_old, "table=payments key=8: the ledger is below the level that it was raised to"},
        {position_is_behind, "table=payments key=-: LMDB counts other rows"},
        {digest_is_another, "table=meta key=position: its digest is not the newest"},
    };
    const enum scrub_mode modes[] = {SCRUB_AT_ONCE, SCRUB_IN_PIECES};
    for (size_t i = 0; i < 2 * sizeof(cases) / sizeof(cases[0]); i++) {
        assert_int_equal(set_up(state), 0);
        const char *said = scrub_after(modes[i % 2], cases[i / 2].change);
        if (strstr(said, cases[i / 2].said) == NULL) {
            fail_msg("case %zu, mode %zu: %s, not: %s", i / 2, i % 2, said, cases[i / 2].said);
        }
        assert_int_equal(tear_down(state), 0);
    }
}

/* The first page of a table is said to be behind the end of the file, wherever its name stands. */
static void root_lose(const char *path, const char *name)
{
    enum { ROOT_BEHIND_NAME = 40, FILE_BYTES_MAX = 4 << 20 }; /* in LMDB's struct MDB_db */
    static char bytes[FILE_BYTES_MAX];
    const size_t name_size = strlen(name);
    FILE *file = fopen(path, "r+b");
    assert_non_null(file);
    const size_t size = fread(bytes, 1, sizeof(bytes), file);
    assert_true(size > 0 && size < sizeof(bytes));
    for (size_t i = 0; i + name_size + ROOT_BEHIND_NAME + 8 <= size; i++) {
        if (memcmp(bytes + i, name, name_size) == 0) {
            memset(bytes + i + name_size + ROOT_BEHIND_NAME, 0x11, 8);
        }
    }
    rewind(file);
    assert_int_equal(fwrite(bytes, 1, size, file), size);
    assert_int_equal(fclose(file), 0);
}

/* LMDB counts its rows as if nothing were wrong, and refuses whatever is asked next. */
static void a_table_whose_root_is_lost_is_damage(void **state)
{
    assert_int_equal(set_up(state), 0);
    char path[PATH_BYTES_MAX + 16];
    char error[256] = "";
    (void)snprintf(path, sizeof(path), "%s/data.mdb", driver.dir);
    ledger_close(driver.ledger);
    root_lose(path, "payment_ids");
    const struct ledger_options options = {
        .path = driver.dir, .map_bytes = (uint64_t)4 << 30, .metrics = &driver.metrics};
    check_ok(ledger_open(&driver.ledger, &options, error, sizeof(error)));
    check_status(scrub_in(SCRUB_AT_ONCE), STATUS_CORRUPT);
    assert_int_equal(tear_down(state), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(contradictions_are_named),
        cmocka_unit_test(a_table_whose_root_is_lost_is_damage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
