/* A leader whose ledger has lost a write, and a sound follower that applies its entries. */
#include "ledger/archive/recall.h"
#include "ledger/engine/internal.h"
#include "ledger/model/level.h"
#include "ledger/rules/void.h"
#include "ledger/storage/store_internal.h"
#include "tests/support/check.h"
#include "tests/support/found.h"
#include "tests/support/ledger_driver.h"

#include <stdio.h>

static struct driver leader;
static struct driver follower;
static struct applied followed; /* the follower's view of the last entry */

/* The entry is in flight on the leader; the caller frees the copy. */
static struct buffer propose(struct call *call)
{
    struct buffer copy;
    buffer_init(&copy, ENTRY_BYTES_MAX);
    driver_submit(&leader, call);
    const struct ledger_entry *entry = driver_verify(&leader);
    assert_non_null(entry);
    write_bytes(&copy, entry->bytes.data, entry->bytes.size);
    return copy;
}

static void commit(struct buffer *entry)
{
    (void)driver_apply(&leader, entry->data, entry->size);
    followed = driver_apply(&follower, entry->data, entry->size);
    buffer_deinit(entry);
}

/* Returns the leader's result for the first command. */
static enum code run_all(enum request_mode mode, const struct command *commands, uint32_t count)
{
    struct call *call = call_make(mode, commands, count);
    struct buffer entry = propose(call);
    commit(&entry);
    const enum code code = call->request.code != CODE_OK ? call->request.code : call_code(call, 0);
    call_free(call);
    return code;
}

static enum code run(struct command command)
{
    return run_all(REQUEST_SINGLE, &command, 1);
}

static int set_up_at(uint32_t level)
{
    struct driver *const both[] = {&leader, &follower};
    for (size_t i = 0; i < ARRAY_COUNT(both); i++) {
        driver_open(both[i]);
        both[i]->ledger->abort_on_difference = false;
        ledger_level_set(both[i]->ledger, level);
    }
    leader.damaged = true;
    driver_lead(&leader);
    assert_int_equal(run(make_currency("EUR", 2)), CODE_OK);
    assert_int_equal(run(make_account("bank", "EUR", false, -1)), CODE_OK);
    assert_int_equal(run(make_account("alice", "EUR", false, 0)), CODE_OK);
    assert_int_equal(run(make_payment(1, "bank", "alice", 100)), CODE_OK);
    assert_int_equal(ledger_position(follower.ledger).level, level);
    return 0;
}

static int set_up(void **state)
{
    (void)state;
    return set_up_at(LEVEL_LEADER_CHECKED);
}

static int set_up_level_5(void **state)
{
    (void)state;
    return set_up_at(5);
}

static int set_up_level_2(void **state)
{
    (void)state;
    return set_up_at(2);
}

/* Closing also scrubs the follower's ledger and rebuilds it from its journal. */
static int tear_down(void **state)
{
    (void)state;
    driver_close(&leader);
    driver_close(&follower);
    return 0;
}

static struct {
    enum table table;
    struct text key;
    struct account account; /* of TABLE_ACCOUNTS: the older row */
} lost;

static void row_lose(struct store_view *view, struct position *position)
{
    (void)position;
    if (lost.table == TABLE_ACCOUNTS) {
        state_account_put(&view->view, &lost.account);
    } else {
        check_ok(store_delete(view->txn, lost.table, store_text_value(lost.key)));
    }
}

static void lose(enum table table, const void *key, size_t size)
{
    lost.table = table;
    lost.key = (struct text){key, size};
    driver_resign(&leader);
    check_ok(ledger_commit(leader.ledger));
    driver_change(&leader, row_lose);
    leader.ledger->logs_checks = true;
    driver_lead(&leader);
}

static void lose_id(uint64_t number)
{
    const struct uuid id = uuid_of(number);
    lose(TABLE_PAYMENT_IDS, id.bytes, sizeof(id.bytes));
}

static void alice_remember(void)
{
    assert_true(state_account(&leader.ledger->store_view.view, 2, &lost.account));
}

static bool is_void(uint64_t seq)
{
    check_ok(ledger_begin(follower.ledger));
    return void_newest(&follower.ledger->store_view.view, seq - 1, seq) == seq;
}

static struct command make_refund(uint64_t id, uint64_t original, u128 amount)
{
    return (struct command){.kind = COMMAND_PAYMENT,
                            .payment = {.id = uuid_of(id),
                                        .kind = KIND_REFUND,
                                        .original = uuid_of(original),
                                        .has_amounts = amount != 0,
                                        .short_form = amount != 0,
                                        .legs_count = amount != 0 ? 1 : 0,
                                        .legs = {{.amount = amount}}}};
}

static void a_used_id_is_void_and_the_other_payments_stand(void **state)
{
    (void)state;
    lose_id(1);
    const struct command both[] = {make_payment(1, "bank", "alice", 100),
                                   make_payment(2, "bank", "alice", 7)};
    assert_int_equal(run_all(REQUEST_INDEPENDENT, both, 2), CODE_OK);
    assert_true(followed.different && is_void(5) && !is_void(6));
    assert_int_equal(run(make_payment(3, "bank", "alice", 1)), CODE_OK);
    assert_true(followed.diverged && !followed.different);
    assert_true(driver_posted(&leader, "alice") == 208 && driver_posted(&follower, "alice") == 108);
}

static void an_atomic_batch_with_a_used_id_is_void_as_a_whole(void **state)
{
    (void)state;
    lose_id(1);
    const struct command both[] = {make_payment(2, "bank", "alice", 7),
                                   make_payment(1, "bank", "alice", 100)};
    assert_int_equal(run_all(REQUEST_ATOMIC, both, 2), CODE_OK);
    assert_true(is_void(5) && is_void(6) && driver_posted(&follower, "alice") == 100);
}

/* The leader tells the client that payment 1 was aborted, although it is posted. */
static void a_used_id_after_the_refused_item_is_void_from_level_5(void **state)
{
    (void)state;
    lose_id(1);
    const struct command both[] = {make_payment(2, "alice", "bank", 999),
                                   make_payment(1, "bank", "alice", 100)};
    assert_int_equal(run_all(REQUEST_ATOMIC, both, 2), CODE_INSUFFICIENT_FUNDS);
    const bool is_checked = ledger_position(follower.ledger).level >= 5;
    assert_true(followed.different == is_checked);
    assert_true(is_void(5) == is_checked && is_void(6) == is_checked);
}

/* The leader told the client that it was refused. */
static void a_payment_that_the_leader_refused_is_not_posted(void **state)
{
    (void)state;
    alice_remember();
    assert_int_equal(run(make_payment(2, "bank", "alice", 100)), CODE_OK);
    lose(TABLE_ACCOUNTS, NULL, 0);
    assert_int_equal(run(make_payment(3, "alice", "bank", 150)), CODE_INSUFFICIENT_FUNDS);
    assert_true(is_void(6) && driver_posted(&follower, "alice") == 200);
}

static void a_refund_of_the_wrong_rest_is_void(void **state)
{
    (void)state;
    const uint64_t seq = 4;
    assert_int_equal(run(make_payment(2, "bank", "alice", 500)), CODE_OK);
    assert_int_equal(run(make_refund(3, 1, 30)), CODE_OK);
    lose(TABLE_FOLLOWED, &seq, sizeof(seq));
    assert_int_equal(run(make_refund(4, 1, 0)), CODE_OK);
    assert_true(is_void(7) && driver_posted(&follower, "alice") == 570);
}

static void a_hidden_account_consumes_no_id(void **state)
{
    (void)state;
    lose(TABLE_ACCOUNT_IDS, "alice", 5);
    assert_int_equal(run(make_payment(2, "bank", "alice", 1)), CODE_ACCOUNT_NOT_FOUND);
    assert_true(is_void(5));
}

/* Else bob would get the number of the leader's second alice, and the money that is meant for her.
 */
static void numbers_after_a_void_account_reach_no_other_account(void **state)
{
    (void)state;
    lose(TABLE_ACCOUNT_IDS, "alice", 5);
    const struct command commands[] = {make_account("alice", "EUR", false, 0),
                                       make_account("bob", "EUR", false, 0),
                                       make_payment(2, "bank", "alice", 50)};
    struct call *calls[ARRAY_COUNT(commands)];
    struct buffer entries[ARRAY_COUNT(commands)];
    for (size_t i = 0; i < ARRAY_COUNT(commands); i++) {
        calls[i] = call_make(REQUEST_SINGLE, &commands[i], 1);
        entries[i] = propose(calls[i]);
    }
    for (size_t i = 0; i < ARRAY_COUNT(commands); i++) {
        commit(&entries[i]);
        call_free(calls[i]);
        assert_true(is_void(5 + i) && !followed.diverged);
        check_ok(ledger_commit(follower.ledger));
        driver_restart(&follower); /* it must decide alike without its memory */
        follower.ledger->abort_on_difference = false;
    }
    assert_int_equal(run(make_account("carol", "EUR", false, 0)), CODE_OK);
    assert_true(is_void(8) && ledger_position(follower.ledger).accounts_count == 2);
}

enum { LEG_TEXT_BYTES = 64 };

static void leg_describe(const struct leg *leg, char text[LEG_TEXT_BYTES])
{
    const struct text parts[] = {leg->debit.text, leg->credit.text, leg->currency.text};
    size_t size = 0;
    for (size_t i = 0; i < ARRAY_COUNT(parts) && parts[i].size > 0; i++) {
        size += (size_t)snprintf(text + size, LEG_TEXT_BYTES - size, "%s%.*s", i > 0 ? " " : "",
                                 (int)parts[i].size, parts[i].data);
    }
}

/* The leg that a subscriber of the follower sees in the aborted item at seq; "" for no event. */
static void expect_event(uint64_t seq, const char *expected)
{
    struct event_filter *const no_filter = NULL;
    const struct query query = {.kind = QUERY_EVENT_LIST,
                                .limit = 1,
                                .oldest_first = true,
                                .live = true,
                                .from = {.kind = POINT_SEQ, .seq = seq - 1},
                                .until_seq = SEQ_MAX,
                                .filters = &no_filter,
                                .filters_count = 1};
    struct buffer answer;
    struct answer_head head;
    struct event_shown event;
    char shown[LEG_TEXT_BYTES] = "";
    buffer_init(&answer, ANSWER_BYTES_MAX);
    check_ok(found_scan(follower.ledger, &query, &answer));
    struct reader reader = reader_of(answer.data, answer.size);
    check_ok(answer_head_read(&reader, &head));
    if (head.count > 0) {
        check_ok(event_shown_read(&reader, &event));
        assert_true(event.seq == seq && event.code == CODE_BATCH_ABORTED);
        leg_describe(&event.payment.payment.legs[0], shown);
    }
    assert_string_equal(shown, expected);
    buffer_deinit(&answer);
}

static void recalled_describe(void *text, const struct decision *decision,
                              const struct command *command)
{
    assert_int_equal(decision->code, CODE_BATCH_ABORTED);
    leg_describe(&command->payment.legs[0], text);
}

/* Takes three seqs. No node judges the last two items. */
static void batch_abort(uint64_t refused_id, struct command last)
{
    const struct command batch[] = {make_payment(refused_id, "bank", "nobody", 1),
                                    make_payment(3, "bank", "nobody", 1), last};
    assert_int_equal(run_all(REQUEST_ATOMIC, batch, 3), CODE_ACCOUNT_NOT_FOUND);
}

/* `item` has the number of the object from `repeated`, which `later` gives to another object. */
static void aborted_item_check(struct command repeated, struct command item, struct command later,
                               const char *expected)
{
    char recalled[LEG_TEXT_BYTES] = "";
    assert_int_equal(run(repeated), CODE_OK);
    batch_abort(10, item);
    assert_true(is_void(5) && !is_void(8));
    check_ok(ledger_commit(follower.ledger));
    expect_event(7, "bank nobody EUR");
    expect_event(8, expected);
    check_ok(ledger_recall(follower.ledger, 8, recalled_describe, recalled));
    assert_string_equal(recalled, expected);

    batch_abort(11, item);
    driver_lead(&follower);
    assert_int_equal(driver_do(&follower, &later, NULL), CODE_OK);
    expect_event(11, ""); /* until it is written */
    check_ok(ledger_commit(follower.ledger));
    expect_event(11, expected);
    expect_event(8, expected);
}

static void an_aborted_item_to_a_void_account_is_readable(void **state)
{
    (void)state;
    lose(TABLE_ACCOUNT_IDS, "alice", 5);
    aborted_item_check(make_account("alice", "EUR", false, 0), make_payment(4, "bank", "alice", 1),
                       make_account("carol", "EUR", false, 0), "bank payledger:void EUR");
}

static void an_aborted_item_from_a_void_account_is_readable(void **state)
{
    (void)state;
    lose(TABLE_ACCOUNT_IDS, "alice", 5);
    aborted_item_check(make_account("alice", "EUR", false, 0), make_payment(4, "alice", "bank", 1),
                       make_account("carol", "EUR", false, 0), "payledger:void bank");
}

static void an_aborted_item_in_a_void_currency_is_readable(void **state)
{
    (void)state;
    struct command item = make_payment(4, "bank", "alice", 1);
    item.payment.legs[0].currency.text = TEXT("EUR");
    lose(TABLE_CURRENCY_CODES, "EUR", 3);
    aborted_item_check(make_currency("EUR", 2), item, make_currency("USD", 2), "bank alice EUR");
}

/* The leader copies the legs of the original into a refund. */
static void an_aborted_refund_from_a_void_account_is_readable(void **state)
{
    (void)state;
    lose(TABLE_ACCOUNT_IDS, "alice", 5);
    assert_int_equal(run(make_account("alice", "EUR", false, 0)), CODE_OK);
    assert_int_equal(run(make_payment(2, "bank", "alice", 5)), CODE_OK);
    batch_abort(10, make_refund(4, 2, 0));
    check_ok(ledger_commit(follower.ledger));
    expect_event(9, "payledger:void bank");
}

static void a_leader_that_surprises_itself_responds_unknown(void **state)
{
    (void)state;
    const struct command command = make_payment(2, "alice", "bank", 100);
    struct call *call = call_make(REQUEST_SINGLE, &command, 1);
    struct buffer entry = propose(call);
    alice_remember();
    lost.account.state = ACCOUNT_FROZEN;
    state_account_put(&leader.ledger->store_view.view, &lost.account);
    commit(&entry);
    assert_int_equal(call->request.code, CODE_UNKNOWN);
    assert_false(followed.different);
    call_free(call);
}

static void a_wrong_response_without_a_command_is_disputed(void **state)
{
    (void)state;
    const struct command again[] = {make_payment(1, "bank", "alice", 100),
                                    make_payment(1, "bank", "alice", 100)};
    assert_int_equal(run(make_update("alice", ACCOUNT_FROZEN)), CODE_OK);
    alice_remember();
    assert_int_equal(run(make_update("alice", ACCOUNT_OPEN)), CODE_OK);
    lose(TABLE_ACCOUNTS, NULL, 0);
    assert_int_equal(run_all(REQUEST_ATOMIC, again, 2), CODE_OK);
    assert_false(followed.disputed);
    assert_int_equal(run(make_payment(1, "bank", "alice", 5)), CODE_IDEMPOTENCY_MISMATCH);
    assert_false(followed.disputed);
    assert_int_equal(run(make_update("alice", ACCOUNT_FROZEN)), CODE_OK); /* as a replay */
    assert_true(followed.disputed && followed.count == 0 && !followed.diverged);
}

static void a_change_that_changes_nothing_is_void(void **state)
{
    (void)state;
    alice_remember();
    assert_int_equal(run(make_update("alice", ACCOUNT_FROZEN)), CODE_OK);
    lose(TABLE_ACCOUNTS, NULL, 0);
    assert_int_equal(run(make_update("alice", ACCOUNT_FROZEN)), CODE_OK);
    assert_true(is_void(6));
}

/* An older release in the same cluster records this refusal. */
static void below_level_3_the_own_refusal_stands(void **state)
{
    (void)state;
    alice_remember();
    assert_int_equal(run(make_payment(2, "alice", "bank", 100)), CODE_OK);
    lose(TABLE_ACCOUNTS, NULL, 0);
    assert_int_equal(run(make_payment(3, "alice", "bank", 100)), CODE_OK);
    assert_true(followed.different && !is_void(6) && driver_posted(&follower, "alice") == 0);
    assert_true(metric_get(&follower.metrics, METRIC_PAYMENTS_REFUSED) == 1);
}

#define TEST(name)         cmocka_unit_test_setup_teardown(name, set_up, tear_down)
#define TEST_LEVEL_2(name) cmocka_unit_test_setup_teardown(name, set_up_level_2, tear_down)
#define TEST_LEVEL_5(name) cmocka_unit_test_setup_teardown(name, set_up_level_5, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_used_id_is_void_and_the_other_payments_stand),
        TEST(an_atomic_batch_with_a_used_id_is_void_as_a_whole),
        TEST(a_used_id_after_the_refused_item_is_void_from_level_5),
        TEST_LEVEL_5(a_used_id_after_the_refused_item_is_void_from_level_5),
        TEST(a_payment_that_the_leader_refused_is_not_posted),
        TEST(a_refund_of_the_wrong_rest_is_void),
        TEST(a_hidden_account_consumes_no_id),
        TEST(numbers_after_a_void_account_reach_no_other_account),
        TEST(an_aborted_item_to_a_void_account_is_readable),
        TEST(an_aborted_item_from_a_void_account_is_readable),
        TEST(an_aborted_item_in_a_void_currency_is_readable),
        TEST(an_aborted_refund_from_a_void_account_is_readable),
        TEST(a_leader_that_surprises_itself_responds_unknown),
        TEST(a_wrong_response_without_a_command_is_disputed),
        TEST(a_change_that_changes_nothing_is_void),
        TEST_LEVEL_2(a_used_id_is_void_and_the_other_payments_stand),
        TEST_LEVEL_2(numbers_after_a_void_account_reach_no_other_account),
        TEST_LEVEL_2(below_level_3_the_own_refusal_stands),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
