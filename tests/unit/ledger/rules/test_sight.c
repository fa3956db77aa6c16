/* The edges of sight; tests/cluster/test_sight.py asks every method, the model all answers. */
#include "ledger/rules/sight.h"

#include "base/check.h"
#include "tests/support/check.h"
#include "tests/support/found.h"
#include "tests/support/users_rig.h"

static struct driver driver;
static struct outcome outcome;
static struct buffer answer;
static struct reader views;

enum { PAUL = 1, BOT = 2 };

static enum code do_it(struct command command)
{
    return driver_do(&driver, &command, &outcome);
}

static int set_up(void **state)
{
    (void)state;
    buffer_init(&answer, ANSWER_BYTES_MAX);
    driver_open(&driver);
    driver_lead(&driver);
    driver_make_bank(&driver);
    assert_int_equal(do_it(make_user("paul", ROLE_PAY, "p:*,alice,p:1,zoe")), CODE_OK);
    assert_int_equal(do_it(sent_by(make_user("paul:bot", ROLE_READ, "alice"), PAUL, 1)), CODE_OK);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    driver_close(&driver);
    buffer_deinit(&answer);
    return 0;
}

static struct answer_head ask(uint64_t user, struct query query)
{
    struct answer_head head;
    query.asker = (struct sender){.user = user, .key = 1};
    query.limit = 1;
    buffer_clear(&answer);
    check_ok(found_scan(driver.ledger, &query, &answer));
    views = reader_of(answer.data, answer.size);
    check_ok(answer_head_read(&views, &head));
    return head;
}

static void an_answer_has_only_his_balances(void **state)
{
    (void)state;
    for (int time = 0; time < 2; time++) {
        assert_int_equal(do_it(sent_by(make_payment(2, "alice", "shop", 5), PAUL, 1)), CODE_OK);
        assert_int_equal(outcome.rows_count, 1);
        assert_true(text_equal(outcome.rows[0].account, TEXT("alice")));
    }
}

static void his_accounts_are_listed_once_each(void **state)
{
    (void)state;
    static const char *const opened[] = {"p:2", "alice2", "p", "p:1", "p:", "zoey"};
    static const char *const listed[] = {"alice", "p:", "p:1", "p:2"};
    struct query query = {.kind = QUERY_ACCOUNT_LIST};
    struct account_shown shown;
    for (size_t i = 0; i < ARRAY_COUNT(opened); i++) {
        assert_int_equal(do_it(make_account(opened[i], "EUR", false, 0)), CODE_OK);
    }
    check_ok(ledger_commit(driver.ledger));
    for (size_t i = 0; i < ARRAY_COUNT(listed); i++) {
        query.cursor = ask(PAUL, query).cursor;
        check_ok(account_shown_read(&views, &shown));
        assert_true(text_equal(shown.id, text_of(listed[i])));
    }
    assert_int_equal(query.cursor, 0);
    query.cursor = driver_seq(&driver);
    assert_int_equal(ask(PAUL, query).code, CODE_CURSOR_INVALID);
}

/* The file is older than the change. */
static void old_states_are_read_with_the_rights_of_now(void **state)
{
    (void)state;
    const struct query query = {.kind = QUERY_PAYMENT_LIST, .account = "alice", .account_size = 5};
    struct command narrowed = make_frozen("paul", false);
    narrowed.user_update.accounts = (struct patterns){.count = 1, .list = {TEXT("p:*")}};
    check_ok(ledger_commit(driver.ledger));
    assert_int_equal(ask(BOT, query).count, 1);
    assert_int_equal(ask(BOT, (struct query){.kind = QUERY_TOTALS}).code, CODE_NOT_ALLOWED);
    assert_int_equal(do_it(narrowed), CODE_OK);
    assert_int_equal(ask(BOT, query).code, CODE_NOT_FOUND);
    assert_int_equal(do_it(make_key_end("paul:bot", 1)), CODE_OK);
    assert_int_equal(ask(BOT, query).code, CODE_KEY_UNKNOWN);
}

static void no_cursor_of_ids_names_anothers_payment(void **state)
{
    (void)state;
    struct query query = {.kind = QUERY_ID_LIST};
    memset(&query.id_last, 0xff, sizeof(query.id_last));
    assert_int_equal(do_it(make_user("nobody", ROLE_READ, NULL)), CODE_OK);
    for (uint64_t id = 2; id < 2 + LIST_RECORDS_MAX; id++) {
        assert_int_equal(do_it(make_payment(id, "bank", "bob", 1)), CODE_OK);
    }
    check_ok(ledger_commit(driver.ledger));
    const struct answer_head paused = ask(BOT + 1, query);
    assert_int_equal(paused.code, CODE_READ_TIMEOUT);
    query.resume_seq = paused.cursor;
    const struct answer_head ended = ask(BOT + 1, query);
    assert_true(ended.code == CODE_OK && ended.count == 0 && ended.cursor == 0);
    query.resume_seq = 0;
    query.cursor = paused.cursor;
    assert_int_equal(ask(BOT + 1, query).code, CODE_CURSOR_INVALID);
}

/* A cursor comes from outside. A failed scan would make the node take its ledger for damaged. */
static void no_cursor_fails_a_scan(void **state)
{
    (void)state;
    struct command hold = make_payment(2, "alice", "shop", 5);
    hold.payment.kind = KIND_HOLD;
    hold.payment.hold_seconds = 99;
    assert_int_equal(do_it(hold), CODE_OK);
    assert_int_equal(do_it(make_payment(3, "alice", "nobody", 5)), CODE_ACCOUNT_NOT_FOUND);
    assert_int_equal(do_it(make_payment(4, "bank", "bob", 5)), CODE_OK);
    check_ok(ledger_commit(driver.ledger));
    const uint64_t beyond = driver_seq(&driver) + 2;
    uint64_t random = test_seed();
    for (int i = 0; i < 5000; i++) {
        uint64_t draws[10];
        for (size_t k = 0; k < ARRAY_COUNT(draws); k++) {
            draws[k] = test_random(&random);
        }
        const struct query query = {.kind = (enum query_kind)(draws[0] % (QUERY_RULE_LIST + 1)),
                                    .account = "alice",
                                    .account_size = 5,
                                    .id = uuid_of(1 + draws[1] % 5),
                                    .id_last = uuid_of(5),
                                    .oldest_first = draws[2] % 2 == 0,
                                    .from = {(enum point_kind)(draws[3] % 2), draws[4] % beyond},
                                    .to = {(enum point_kind)(draws[5] % 2), draws[6] % beyond},
                                    .cursor = draws[7] % (draws[8] % 8 == 0 ? SEQ_MAX : beyond),
                                    .filters = (struct event_filter *[]){NULL},
                                    .filters_count = 1};
        (void)ask(draws[9] % 3, query);
    }
}

static void nobody_is_called_as_a_node_is(void **state)
{
    (void)state;
    assert_int_equal(do_it(make_user("node:3", ROLE_READ, NULL)), CODE_ALREADY_EXISTS);
}

static void hidden_amounts_hide_their_currency(void **state)
{
    (void)state;
    static const enum code codes[] = {CODE_OVERFLOW, CODE_LIMIT_EXCEEDED};
    static struct payment_shown shown;
    const struct user payee = {.id = "ann",
                               .id_size = 3,
                               .role = ROLE_READ,
                               .patterns_count = 1,
                               .pattern_sizes = {5},
                               .patterns = {"alice"}};
    for (size_t i = 0; i < ARRAY_COUNT(codes); i++) {
        shown.payment.legs_count = 1;
        shown.payment.legs[0] =
            (struct leg){.debit.text = TEXT("bank"), .credit.text = TEXT("alice")};
        shown.outcome = (struct outcome){
            .code = codes[i], .available = 1, .needed = 2, .currency = TEXT("EUR")};
        sight_veil_payment(&payee, SIGHT_WHOLE, &shown);
        assert_true(shown.outcome.available == 0 && shown.outcome.needed == 0);
        assert_int_equal(shown.outcome.currency.size, 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(no_cursor_fails_a_scan, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_answer_has_only_his_balances, set_up, tear_down),
        cmocka_unit_test_setup_teardown(his_accounts_are_listed_once_each, set_up, tear_down),
        cmocka_unit_test_setup_teardown(old_states_are_read_with_the_rights_of_now, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(no_cursor_of_ids_names_anothers_payment, set_up, tear_down),
        cmocka_unit_test(hidden_amounts_hide_their_currency),
        cmocka_unit_test_setup_teardown(nobody_is_called_as_a_node_is, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
