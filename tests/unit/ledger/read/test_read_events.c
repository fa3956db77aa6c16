/* event.list: what is told, by which filter, and where it goes on. */
#include "ledger/read/read.h"

#include "base/check.h"
#include "tests/support/check.h"
#include "tests/support/follow_rig.h"
#include "tests/support/found.h"
#include "tests/support/users_rig.h"

#include <string.h>

static struct driver driver;
static struct outcome outcome;
static struct buffer answer;
static struct answer_head head;
static struct event_cursor last;
static struct event_shown event; /* the last one of a page */
static struct event_filter *filter;
static struct event_filter *const no_filter;

static enum code ask(struct command command)
{
    return driver_do(&driver, &command, &outcome);
}

/*
 * 1 to 6: EUR, alice, bob, shop, bank, and 1000 from bank to alice. Then: 7 alice pays bob; 8 is
 * refused; 9 holds for shop, 10 captures; 11 freezes bob; 12 pays nobody; 13 ends by itself.
 */
static int set_up(void **state)
{
    (void)state;
    driver_open(&driver);
    driver_lead(&driver);
    driver_make_bank(&driver);
    assert_true(driver_seq(&driver) == 6);
    assert_int_equal(ask(make_payment(7, "alice", "bob", 100)), CODE_OK);
    assert_int_equal(ask(make_payment(8, "alice", "shop", 901)), CODE_INSUFFICIENT_FUNDS);
    assert_int_equal(ask(make_hold(9, "alice", "shop", 50, 60)), CODE_OK);
    assert_int_equal(ask(make_capture(10, 9, 40)), CODE_OK);
    assert_int_equal(ask(make_update("bob", ACCOUNT_FROZEN)), CODE_OK);
    assert_int_equal(ask(make_payment(12, "alice", "nobody", 1)), CODE_ACCOUNT_NOT_FOUND);
    assert_int_equal(ask(make_hold(13, "alice", "shop", 1, 1)), CODE_OK);
    driver.now_ns += (int64_t)2 * 1000000000;
    driver_settle(&driver);
    assert_true(driver_seq(&driver) == 14);
    check_ok(ledger_commit(driver.ledger));
    buffer_init(&answer, ANSWER_BYTES_MAX);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    buffer_deinit(&answer);
    free(filter);
    driver_close(&driver);
    return 0;
}

static struct query all_events(void)
{
    return (struct query){.kind = QUERY_EVENT_LIST,
                          .limit = 100,
                          .oldest_first = true,
                          .until_seq = SEQ_MAX,
                          .filters = &no_filter,
                          .filters_count = 1};
}

static struct event_filter *filter_make(const char *account, const char *type)
{
    struct event_filter *made = calloc(1, sizeof(*made) + sizeof(made->accounts[0]));
    assert_non_null(made);
    made->accounts_count = account != NULL ? 1 : 0;
    if (account != NULL) {
        made->accounts[0].size = (uint8_t)strlen(account);
        memcpy(made->accounts[0].pattern, account, strlen(account));
    }
    made->types = type == NULL ? 0 : (u128)1 << event_type_find(text_of(type));
    return made;
}

static struct query chosen(const char *account, const char *type)
{
    struct query query = all_events();
    free(filter);
    filter = filter_make(account, type);
    query.filters = &filter;
    return query;
}

/* Asks for a page, whose events must have these seqs; 0 ends them. */
static void expect_page(const struct query *query, const uint64_t *seqs)
{
    uint32_t count = 0;
    buffer_clear(&answer);
    check_ok(found_scan(driver.ledger, query, &answer));
    struct reader reader = reader_of(answer.data, answer.size);
    check_ok(answer_head_read(&reader, &head));
    assert_int_equal(head.code, CODE_OK);
    for (; seqs[count] != 0; count++) {
        assert_true(count < head.count);
        check_ok(event_shown_read(&reader, &event));
        assert_true(event.seq == seqs[count]);
        assert_true(read_varint(&reader) == 1 && read_varint(&reader) == 0); /* its filter */
    }
    assert_int_equal(head.count, count);
    assert_true(event_cursor_read(&reader, &last) && reader_left(&reader) == 0);
}

#define EXPECT_PAGE(query, ...) expect_page(query, (const uint64_t[]){__VA_ARGS__, 0})

static enum code refusal(const struct query *query)
{
    buffer_clear(&answer);
    check_ok(found_scan(driver.ledger, query, &answer));
    struct reader reader = reader_of(answer.data, answer.size);
    check_ok(answer_head_read(&reader, &head));
    assert_int_equal(head.count, 0);
    return head.code;
}

static void each_seq_is_one_event(void **state)
{
    (void)state;
    static const char *const types[] = {"currency.created", "account.opened",  "account.opened",
                                        "account.opened",   "account.opened",  "payment.posted",
                                        "payment.posted",   "payment.refused", "payment.held",
                                        "payment.posted",   "account.updated", "payment.refused",
                                        "payment.held",     "payment.expired"};
    struct query query = all_events();
    query.limit = 1;
    for (uint64_t seq = 1; seq <= 14; seq++) {
        EXPECT_PAGE(&query, seq);
        assert_string_equal(event_type_name(event.type), types[seq - 1]);
        assert_true(last.seq == seq && head.cursor == seq && head.seq == 14);
        query.has_after = true;
        query.after = last;
    }
    EXPECT_PAGE(&query, 0);
    assert_true(last.seq == 14 && head.cursor == 14);
}

static void spans_leave_out_where_they_begin(void **state)
{
    (void)state;
    struct query query = all_events();
    query.from = (struct point){.kind = POINT_SEQ, .seq = 11};
    EXPECT_PAGE(&query, 12, 13, 14);
    query.to = (struct point){.kind = POINT_SEQ, .seq = 12};
    EXPECT_PAGE(&query, 12);
    assert_true(head.seq == 12 && head.cursor == 12);
    query.from.seq = 13;
    EXPECT_PAGE(&query, 0);
    query.oldest_first = false;
    query.from = (struct point){.kind = POINT_SEQ, .seq = 9};
    EXPECT_PAGE(&query, 12, 11, 10);
    assert_true(head.cursor == 0);
    query.limit = 2;
    EXPECT_PAGE(&query, 12, 11);
    assert_true(head.cursor == 11 && last.seq == 11);
    query.has_after = true;
    query.after = last;
    EXPECT_PAGE(&query, 10);
    assert_true(head.cursor == 0);
}

static void filters_take_what_they_name(void **state)
{
    (void)state;
    struct query query = chosen("bob", NULL);
    EXPECT_PAGE(&query, 3, 7, 11);
    query = chosen("shop", NULL); /* refused, held, captured and over are of both accounts */
    EXPECT_PAGE(&query, 4, 8, 9, 10, 13, 14);
    query = chosen("nobody", NULL); /* a name that nobody has is in the record all the same */
    EXPECT_PAGE(&query, 12);
    query = chosen("*", NULL);
    EXPECT_PAGE(&query, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14);
    query = chosen(NULL, "payment.refused");
    EXPECT_PAGE(&query, 8, 12);
    query = chosen("shop", "payment.posted");
    EXPECT_PAGE(&query, 10);
    assert_true(last.seq == 14); /* what was passed over is not looked at again */
    query.oldest_first = false;
    EXPECT_PAGE(&query, 10);
}

/* Nothing that came later shows. */
static void an_event_is_told_from_its_record(void **state)
{
    (void)state;
    struct query query = all_events();
    query.from = (struct point){.kind = POINT_SEQ, .seq = 8};
    query.limit = 1;
    EXPECT_PAGE(&query, 9);
    assert_int_equal(event.payment.outcome.status, PAYMENT_HELD); /* it was captured since */
    assert_true(event.payment.taken[0] == 0);
    assert_true(event.holds && event.held[0] == 50 && event.held[1] == 0);
    query.from.seq = 9;
    EXPECT_PAGE(&query, 10);
    assert_int_equal(event.payment.outcome.status, PAYMENT_POSTED);
    assert_true(event.holds && event.held[0] == 0 && event.payment.payment.legs[0].amount == 40);
    query.from.seq = 10;
    EXPECT_PAGE(&query, 11);
    assert_true(text_equal(event.command.account_update.account.text, TEXT("bob")));
}

static void a_cursor_belongs_to_one_history(void **state)
{
    (void)state;
    struct query query = all_events();
    EXPECT_PAGE(&query, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14);
    query.has_after = true;
    query.after = (struct event_cursor){.seq = last.seq, .check = last.check ^ 1};
    assert_int_equal(refusal(&query), CODE_CURSOR_FOREIGN);
    query.after = (struct event_cursor){.seq = last.seq - 1, .check = last.check};
    assert_int_equal(refusal(&query), CODE_CURSOR_FOREIGN);
    query.after = (struct event_cursor){.seq = last.seq + 1, .check = last.check};
    assert_int_equal(refusal(&query), CODE_READ_TIMEOUT);
    query.after = event_cursor_of(0, 0, CODE_OK);
    query.limit = 1;
    EXPECT_PAGE(&query, 1);
    query = all_events();
    query.from = (struct point){.kind = POINT_SEQ, .seq = 15};
    assert_int_equal(refusal(&query), CODE_POINT_NOT_REACHED);
}

/* What takes an event is told with it: one look is enough for many who follow. */
static void many_filters_are_read_for_together(void **state)
{
    (void)state;
    struct event_filter *filters[] = {filter_make("bob", NULL), NULL,
                                      filter_make(NULL, "payment.refused"),
                                      filter_make("sh:*", NULL)};
    struct query query = all_events();
    query.filters = filters;
    query.filters_count = 4;
    query.from = (struct point){.kind = POINT_SEQ, .seq = 6};
    query.limit = 2;
    buffer_clear(&answer);
    check_ok(found_scan(driver.ledger, &query, &answer));
    struct reader reader = reader_of(answer.data, answer.size);
    check_ok(answer_head_read(&reader, &head));
    assert_int_equal(head.count, 2);
    check_ok(event_shown_read(&reader, &event));
    assert_true(read_varint(&reader) == 2 && read_varint(&reader) == 0 &&
                read_varint(&reader) == 1);
    check_ok(event_shown_read(&reader, &event));
    assert_true(read_varint(&reader) == 2 && read_varint(&reader) == 1 &&
                read_varint(&reader) == 2);
    free(filters[0]);
    free(filters[2]);
    free(filters[3]);
}

static void a_read_for_very_many_patterns_ends_early(void **state)
{
    (void)state;
    enum { RECORDS = 4, FILTERS = EVENT_PATTERNS_PER_LOOK * LIST_RECORDS_MAX / RECORDS };
    static struct event_filter *filters[FILTERS];
    struct query query = chosen("nobody:*", NULL);
    EXPECT_PAGE(&query, 0);
    assert_true(last.seq == 14);
    for (size_t i = 0; i < FILTERS; i++) {
        filters[i] = filter;
    }
    query.filters = filters;
    query.filters_count = FILTERS;
    EXPECT_PAGE(&query, 0);
    assert_true(last.seq == RECORDS);
}

/* From the tail: accounts that were just opened, too. Last, since it adds to the ledger. */
static void what_is_not_written_yet_is_told(void **state)
{
    (void)state;
    struct query query = chosen("new", NULL);
    query.from = (struct point){.kind = POINT_SEQ, .seq = 13};
    assert_int_equal(ask(make_account("new", "EUR", false, 0)), CODE_OK);
    assert_int_equal(ask(make_payment(16, "alice", "new", 2)), CODE_OK);
    assert_int_equal(ask(make_payment(17, "new", "shop", 3)), CODE_INSUFFICIENT_FUNDS);
    assert_true(ledger_told(driver.ledger) == 17);
    EXPECT_PAGE(&query, 0);
    query.live = true;
    EXPECT_PAGE(&query, 15, 16, 17);
    assert_true(head.seq == 17 && last.seq == 17);
    assert_true(text_equal(event.payment.payment.legs[0].debit.text, TEXT("new")));
    assert_true(text_equal(event.payment.payment.legs[0].currency.text, TEXT("EUR")));
    struct query one = query;
    one.limit = 1;
    EXPECT_PAGE(&one, 15);
    assert_true(head.cursor < head.seq); /* not the end */
    query.until_seq = 16;
    EXPECT_PAGE(&query, 15, 16);
    const struct event_cursor told = last;
    query.until_seq = SEQ_MAX;
    query.has_after = true;
    query.after = told;
    EXPECT_PAGE(&query, 17);
    query.after.check ^= 1;
    assert_int_equal(refusal(&query), CODE_CURSOR_FOREIGN);
    query.after = (struct event_cursor){.seq = 18};
    assert_int_equal(refusal(&query), CODE_READ_TIMEOUT);
    /* The same once it is written. */
    check_ok(ledger_commit(driver.ledger));
    query.after = told;
    EXPECT_PAGE(&query, 17);
    query = chosen(NULL, NULL);
    query.begin_only = true;
    query.live = true;
    EXPECT_PAGE(&query, 0);
    assert_true(last.seq == 17);
}

/* The file does not know him yet: that is no damage, and his events come once it does. */
static void a_user_who_is_not_written_yet_is_waited_for(void **state)
{
    (void)state;
    struct query query = all_events();
    query.live = true;
    query.from = (struct point){.kind = POINT_SEQ, .seq = 17};
    assert_int_equal(ask(make_user("ann", ROLE_PAY, NULL)), CODE_OK);
    assert_int_equal(ask(make_key("ann", "second")), CODE_OK);
    assert_int_equal(ask(make_frozen("ann", true)), CODE_OK);
    EXPECT_PAGE(&query, 18);
    assert_true(last.seq == 18 && head.seq == 18);
    check_ok(ledger_commit(driver.ledger));
    EXPECT_PAGE(&query, 18, 19, 20);
    assert_true(text_equal(event.command.user_update.user.text, TEXT("ann")));
}

/* Its id shares a bucket of the tail's index with all others of this function. */
static struct command colliding_hold(uint8_t number)
{
    struct command hold = make_hold(1, "bank", "shop", 9, 600);
    memset(hold.payment.id.bytes, number, sizeof(hold.payment.id.bytes));
    return hold;
}

static void an_original_is_found_in_the_tail_or_waited_for(void **state)
{
    (void)state;
    struct query query = chosen(NULL, "payment.posted");
    struct command hold = colliding_hold(1);
    struct command capture = make_capture(30, 1, 5);
    query.live = true;
    query.from = (struct point){.kind = POINT_SEQ, .seq = 20};
    hold.payment.has_reference = true;
    hold.payment.reference = TEXT("order");
    capture.payment.original = hold.payment.id;
    assert_int_equal(ask(hold), CODE_OK);
    assert_int_equal(ask(colliding_hold(2)), CODE_OK);
    assert_int_equal(ask(capture), CODE_OK);
    assert_int_equal(ask(make_refund(31, 30, 1)), CODE_OK);
    EXPECT_PAGE(&query, 23, 24);
    assert_true(text_equal(event.payment.original_reference, TEXT("order")));
    for (uint8_t number = 3; number < 30; number++) {
        assert_int_equal(ask(colliding_hold(number)), CODE_OK);
    }
    EXPECT_PAGE(&query, 0);
    assert_true(last.seq == 22);
    check_ok(ledger_commit(driver.ledger));
    EXPECT_PAGE(&query, 23, 24);
    assert_true(text_equal(event.payment.original_reference, TEXT("order")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_seq_is_one_event),
        cmocka_unit_test(spans_leave_out_where_they_begin),
        cmocka_unit_test(filters_take_what_they_name),
        cmocka_unit_test(an_event_is_told_from_its_record),
        cmocka_unit_test(a_cursor_belongs_to_one_history),
        cmocka_unit_test(many_filters_are_read_for_together),
        cmocka_unit_test(a_read_for_very_many_patterns_ends_early),
        cmocka_unit_test(what_is_not_written_yet_is_told),
        cmocka_unit_test(a_user_who_is_not_written_yet_is_waited_for),
        cmocka_unit_test(an_original_is_found_in_the_tail_or_waited_for),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
