/* Lists of what followed a payment, and of the holds that have not ended. */
#include "ledger/read/read.h"

#include "tests/support/bank_rig.h"
#include "tests/support/check.h"
#include "tests/support/follow_rig.h"
#include "tests/support/found.h"

#define SECOND_NS ((int64_t)1000000000)

static struct outcome outcome;
static struct buffer answer;
static struct answer_head head;

static int set_up(void **state)
{
    assert_int_equal(bank_set_up(state), 0);
    buffer_init(&answer, ANSWER_BYTES_MAX);
    return 0;
}

static int tear_down(void **state)
{
    buffer_deinit(&answer);
    return bank_tear_down(state);
}

static enum code ask(struct command command)
{
    return driver_do(&driver, &command, &outcome);
}

/* Asks for a page, whose payments must have these ids; 0 ends them. */
static void expect_page(const struct query *query, const uint64_t *ids)
{
    uint32_t count = 0;
    check_ok(ledger_commit(driver.ledger));
    buffer_clear(&answer);
    check_ok(found_scan(driver.ledger, query, &answer));
    struct reader reader = reader_of(answer.data, answer.size);
    check_ok(answer_head_read(&reader, &head));
    assert_int_equal(head.code, CODE_OK);
    for (; ids[count] != 0; count++) {
        struct payment_shown view;
        const struct uuid id = uuid_of(ids[count]);
        assert_true(count < head.count);
        check_ok(payment_shown_read(&reader, &view));
        assert_true(uuid_equal(&view.outcome.id, &id));
    }
    assert_int_equal(head.count, count);
}

#define EXPECT_PAGE(query, ...) expect_page(query, (const uint64_t[]){__VA_ARGS__, 0})

static enum code refusal(struct query query)
{
    check_ok(ledger_commit(driver.ledger));
    buffer_clear(&answer);
    check_ok(found_scan(driver.ledger, &query, &answer));
    struct reader reader = reader_of(answer.data, answer.size);
    check_ok(answer_head_read(&reader, &head));
    assert_int_equal(head.count, 0);
    return head.code;
}

static struct query followers_of(uint64_t id)
{
    return (struct query){.kind = QUERY_FOLLOWER_LIST, .id = uuid_of(id), .limit = 10};
}

static void refunds_of_a_payment_are_listed_newest_first(void **state)
{
    (void)state;
    struct query query = followers_of(10);
    assert_int_equal(ask(make_payment(10, "alice", "shop", 100)), CODE_OK);
    assert_int_equal(ask(make_payment(20, "alice", "shop", 100)), CODE_OK);
    EXPECT_PAGE(&query, 0);
    assert_int_equal(ask(make_refund(11, 10, 10)), CODE_OK);
    assert_int_equal(ask(make_refund(21, 20, 10)), CODE_OK);
    const uint64_t of_another = outcome.seq;
    assert_int_equal(ask(make_refund(12, 10, 100)), CODE_EXCEEDS_ORIGINAL);
    const uint64_t refused = outcome.seq;
    const struct command batch[2] = {make_refund(13, 10, 20), make_refund(14, 10, 30)};
    struct call *call = call_make(REQUEST_ATOMIC, batch, 2);
    driver_call(&driver, call);
    assert_int_equal(call_code(call, 1), CODE_OK);
    call_free(call);
    EXPECT_PAGE(&query, 14, 13, 11);
    assert_true(head.cursor == 0);
    query.limit = 2;
    EXPECT_PAGE(&query, 14, 13);
    assert_int_equal(ask(make_refund(15, 10, 1)), CODE_OK); /* the cursor stays good */
    query.cursor = head.cursor;
    EXPECT_PAGE(&query, 11);
    assert_true(head.cursor == 0);
    const uint64_t foreign[] = {1, of_another, refused, outcome.seq + 1, UINT64_MAX};
    for (size_t i = 0; i < ARRAY_COUNT(foreign); i++) {
        query.cursor = foreign[i];
        assert_int_equal(refusal(query), CODE_CURSOR_INVALID);
    }
    assert_int_equal(refusal(followers_of(99)), CODE_NOT_FOUND);
}

static void what_ended_a_hold_followed_it(void **state)
{
    (void)state;
    const struct query first = followers_of(10);
    const struct query second = followers_of(20);
    assert_int_equal(ask(make_hold(10, "alice", "shop", 100, 60)), CODE_OK);
    assert_int_equal(ask(make_hold(20, "alice", "shop", 100, 60)), CODE_OK);
    assert_int_equal(ask(make_capture(11, 10, 40)), CODE_OK);
    driver.now_ns += 61 * SECOND_NS;
    driver_settle(&driver);
    EXPECT_PAGE(&first, 11);
    EXPECT_PAGE(&second, 20); /* its end has its id */
}

/* By its id, as payment.get shows it. */
static void expect_taken(uint64_t id, const uint64_t *taken, uint32_t count)
{
    const struct query query = {.kind = QUERY_PAYMENT_GET, .id = uuid_of(id)};
    struct payment_shown view;
    check_ok(ledger_commit(driver.ledger));
    buffer_clear(&answer);
    check_ok(found_scan(driver.ledger, &query, &answer));
    struct reader reader = reader_of(answer.data, answer.size);
    check_ok(answer_head_read(&reader, &head));
    assert_int_equal(head.count, 1);
    check_ok(payment_shown_read(&reader, &view));
    assert_int_equal(reader_left(&reader), 0);
    assert_int_equal(view.payment.legs_count, count);
    for (uint32_t i = 0; i < count; i++) {
        assert_true(view.taken[i] == taken[i]);
    }
}

#define EXPECT_TAKEN(id, ...)                                                                      \
    expect_taken(id, (const uint64_t[]){__VA_ARGS__},                                              \
                 sizeof((const uint64_t[]){__VA_ARGS__}) / sizeof(uint64_t))

static void legs_say_what_was_taken_of_them(void **state)
{
    (void)state;
    struct command two = make_payment(10, "alice", "shop", 100);
    two.payment.short_form = false;
    two.payment.legs_count = 2;
    two.payment.legs[1] = two.payment.legs[0];
    assert_int_equal(ask(two), CODE_OK);
    EXPECT_TAKEN(10, 0, 0);
    struct command refund = make_refund(11, 10, 30);
    refund.payment.short_form = false;
    refund.payment.legs_count = 2;
    refund.payment.legs[1].amount = 0;
    assert_int_equal(ask(refund), CODE_OK);
    refund.payment.id = uuid_of(12);
    assert_int_equal(ask(refund), CODE_OK);
    EXPECT_TAKEN(10, 60, 0);
    EXPECT_TAKEN(11, 0, 0);
    assert_int_equal(ask(make_hold(20, "alice", "shop", 100, 60)), CODE_OK);
    assert_int_equal(ask(make_hold(30, "alice", "shop", 100, 60)), CODE_OK);
    EXPECT_TAKEN(20, 0);
    assert_int_equal(ask(make_capture(21, 20, 40)), CODE_OK);
    assert_int_equal(ask(make_refund(22, 21, 5)), CODE_OK);
    EXPECT_TAKEN(20, 40);
    EXPECT_TAKEN(21, 5);
    driver.now_ns += 61 * SECOND_NS;
    driver_settle(&driver);
    EXPECT_TAKEN(30, 0); /* it ran out */
}

static void open_holds_are_listed_by_their_ends(void **state)
{
    (void)state;
    struct query query = {.kind = QUERY_HOLD_LIST, .limit = 10};
    EXPECT_PAGE(&query, 0);
    assert_int_equal(ask(make_hold(10, "alice", "shop", 1, 90)), CODE_OK);
    const uint64_t last = outcome.seq;
    assert_int_equal(ask(make_hold(11, "alice", "shop", 1, 60)), CODE_OK);
    assert_int_equal(ask(make_hold(12, "alice", "shop", 1, 60)), CODE_OK);
    assert_int_equal(ask(make_hold(13, "alice", "shop", 1, 30)), CODE_OK);
    EXPECT_PAGE(&query, 13, 11, 12, 10);
    assert_true(head.cursor == 0);
    query.limit = 2;
    EXPECT_PAGE(&query, 13, 11);
    query.cursor = head.cursor;
    assert_int_equal(ask(make_capture(14, 11, 0)), CODE_OK); /* the cursor stays good */
    const uint64_t capture = outcome.seq;
    EXPECT_PAGE(&query, 12, 10);
    assert_true(head.cursor == 0);
    query.cursor = last;
    EXPECT_PAGE(&query, 0);
    query.cursor = capture;
    assert_int_equal(refusal(query), CODE_CURSOR_INVALID);
    driver.now_ns += 31 * SECOND_NS;
    driver_settle(&driver);
    query = (struct query){.kind = QUERY_HOLD_LIST, .limit = 10};
    EXPECT_PAGE(&query, 12, 10);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(refunds_of_a_payment_are_listed_newest_first),
        TEST(what_ended_a_hold_followed_it),
        TEST(legs_say_what_was_taken_of_them),
        TEST(open_holds_are_listed_by_their_ends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
