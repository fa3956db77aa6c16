/* Where a payer's counters go, and what finds a row of them that is stale. */
#include "ledger/archive/replay.h"
#include "ledger/engine/internal.h"
#include "ledger/scrub/scrub.h"
#include "ledger/storage/limits/payer_row.h"
#include "ledger/storage/store_internal.h"
#include "tests/support/work_rig.h"

#include <stdio.h>

#define TEST(name) cmocka_unit_test_setup_teardown(name, work_set_up, bank_tear_down)

enum { RULES = PAYER_COUNTERS_MAX + 2 };

static const char *name_of(uint32_t number)
{
    static char names[2 * RULES][8];
    (void)snprintf(names[number], sizeof(names[number]), "r%u", number);
    return names[number];
}

static void rule_add(uint32_t number, u128 max)
{
    EXPECT(NOBODY, make_rule(name_of(number), "alice", max, PERIOD_DAY), OK);
}

static uint64_t alice(void)
{
    uint64_t number = 0;
    check_ok(ledger_begin(driver.ledger));
    assert_true(state_account_number(&driver.ledger->store_view.view, TEXT("alice"), &number));
    return number;
}

static struct payer payer_read(void)
{
    const uint64_t number = alice();
    struct text row = {0};
    struct payer payer;
    check_ok(store_payer_row(driver.ledger->txn, number, &row));
    assert_true(payer_row_read(row, number, &payer));
    return payer;
}

static uint64_t table_rows(void)
{
    uint64_t rows = 0;
    check_ok(ledger_begin(driver.ledger));
    check_ok(store_count(driver.ledger->txn, TABLE_COUNTERS, &rows));
    return rows;
}

static enum status scrub_pass(enum scrub_mode mode)
{
    struct scrub *scrub = NULL;
    enum status status = STATUS_OK;
    check_ok(ledger_commit(driver.ledger));
    check_ok(scrub_open(&scrub, driver.ledger, mode));
    for (bool done = false; status == STATUS_OK && !done;) {
        status = scrub_step(scrub, 5, &done);
    }
    scrub_close(scrub);
    return status;
}

static enum status rebuild(char *error, size_t size)
{
    struct driver other = {0};
    driver_open(&other);
    const enum status status = ledger_rebuild(driver.ledger, other.ledger, error, size);
    driver_close(&other);
    return status;
}

static void all_checks_pass(void)
{
    char error[256] = "";
    check_ok(scrub_pass(SCRUB_AT_ONCE));
    check_ok(scrub_pass(SCRUB_IN_PIECES));
    check_ok(rebuild(error, sizeof(error)));
}

static void counters_beyond_the_row_limit_like_the_others(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < RULES; i++) {
        rule_add(i, i == RULES - 1 ? 50 : 100);
    }
    EXPECT(NOBODY, pay("alice", "shop", 30), OK);
    assert_true(payer_read().has_more && table_rows() == RULES - PAYER_COUNTERS_MAX);
    EXPECT(NOBODY, make_rule_end(name_of(0)), OK);
    rule_add(RULES, 25);
    EXPECT(NOBODY, pay("alice", "shop", 20), OK); /* the new one takes the ended one's place */
    EXPECT(NOBODY, pay("alice", "shop", 1), LIMIT_EXCEEDED);
    assert_int_equal(table_rows(), RULES - PAYER_COUNTERS_MAX + 1);
    EXPECT(NOBODY, make_rule_end(name_of(RULES - 1)), OK);
    EXPECT(NOBODY, pay("alice", "shop", 6), LIMIT_EXCEEDED);
    EXPECT(NOBODY, pay("alice", "shop", 5), OK);
    all_checks_pass();
}

static void ended_rules_make_room_and_the_others_keep_their_count(void **state)
{
    (void)state;
    rule_add(0, RULES);
    for (uint32_t i = 1; i <= RULES; i++) {
        rule_add(i, 100);
        EXPECT(NOBODY, pay("alice", "shop", 1), OK);
        EXPECT(NOBODY, make_rule_end(name_of(i)), OK);
    }
    EXPECT(NOBODY, pay("alice", "shop", 1), LIMIT_EXCEEDED);
    assert_int_equal(table_rows(), PAYER_COUNTERS_MAX - 1);
    assert_int_equal(payer_read().count, 1 + RULES - table_rows());
    all_checks_pass();
}

static struct payer planted;
static uint64_t planted_account;

static void plant(struct store_view *view, struct position *position)
{
    (void)position;
    uint8_t room[PAYER_ROW_BYTES_MAX];
    check_ok(
        held_put(view->txn, HELD_PAYERS, planted_account, payer_row_write(room, &planted), true));
}

static void damage_check(enum status status, const char *what)
{
    check_status(status, STATUS_CORRUPT);
    assert_non_null(strstr(ledger_damage(driver.ledger), what));
    ledger_damage_forget(driver.ledger);
}

static void a_stale_or_wrong_row_is_found(void **state)
{
    (void)state;
    rule_add(0, 100);
    EXPECT(NOBODY, pay("alice", "shop", 30), OK);
    const struct payer older = payer_read();
    EXPECT(NOBODY, pay("alice", "shop", 30), OK);
    const struct payer right = payer_read();
    struct payer excess = right;
    excess.counters[0].used = 101;
    const struct {
        struct payer payer;
        const char *what;
    } cases[] = {{older, "lacks this payment"}, {{0}, "is missing"}, {excess, "more has passed"}};
    planted_account = alice();
    check_ok(ledger_commit(driver.ledger));
    driver_resign(&driver);
    driver.damaged = true;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        planted = cases[i].payer;
        driver_change(&driver, plant);
        damage_check(scrub_pass(SCRUB_AT_ONCE), cases[i].what);
        damage_check(scrub_pass(SCRUB_IN_PIECES), cases[i].what);
    }
    char error[256] = "";
    planted = right;
    planted.counters[0].used = 30; /* as if a stale row had counted the second payment */
    driver_change(&driver, plant);
    check_status(rebuild(error, sizeof(error)), STATUS_CORRUPT);
    assert_non_null(strstr(error, "table=payers"));
}

/* The row goes back to before a payment, and then counts one under another rule. */
static void a_stale_counter_is_found_beside_a_newer_one(void **state)
{
    (void)state;
    struct command rules[] = {make_rule("shop", "alice", 100, PERIOD_DAY),
                              make_rule("bob", "alice", 100, PERIOD_DAY)};
    for (size_t i = 0; i < ARRAY_COUNT(rules); i++) {
        rules[i].rule_create.credit = rules[i].rule_create.id;
        EXPECT(NOBODY, rules[i], OK);
    }
    EXPECT(NOBODY, pay("alice", "shop", 10), OK);
    const struct counter older = payer_read().counters[0];
    EXPECT(NOBODY, pay("alice", "shop", 90), OK);
    EXPECT(NOBODY, pay("alice", "bob", 1), OK);
    planted = payer_read();
    planted_account = alice();
    check_ok(ledger_commit(driver.ledger));
    driver_resign(&driver);
    driver.damaged = true;
    planted.counters[0] = older;
    driver_change(&driver, plant);
    damage_check(scrub_pass(SCRUB_IN_PIECES), "lacks this payment");
    planted.counters[0] = planted.counters[--planted.count];
    driver_change(&driver, plant);
    damage_check(scrub_pass(SCRUB_IN_PIECES), "is missing");
}

/* Otherwise each node would take a contradiction that all share for a fault of its own disk. */
static void a_peer_repeats_a_finding_about_a_counter(void **state)
{
    (void)state;
    rule_add(0, 100);
    EXPECT(NOBODY, pay("alice", "shop", 30), OK);
    planted = payer_read();
    planted.counters[0].used = 101;
    planted_account = alice();
    check_ok(ledger_commit(driver.ledger));
    driver_resign(&driver);
    driver.damaged = true;
    driver_change(&driver, plant);
    struct scrub *scrub = NULL;
    struct scrub_finding finding;
    bool done = false;
    check_ok(scrub_open(&scrub, driver.ledger, SCRUB_AT_ONCE));
    check_status(scrub_step(scrub, UINT32_MAX, &done), STATUS_CORRUPT);
    assert_true(scrub_contradicts(scrub, &finding));
    scrub_close(scrub);
    assert_int_equal(scrub_again(driver.ledger, &finding), SCRUB_SAME);
}

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(counters_beyond_the_row_limit_like_the_others),
                                       TEST(ended_rules_make_room_and_the_others_keep_their_count),
                                       TEST(a_stale_or_wrong_row_is_found),
                                       TEST(a_stale_counter_is_found_beside_a_newer_one),
                                       TEST(a_peer_repeats_a_finding_about_a_counter)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
