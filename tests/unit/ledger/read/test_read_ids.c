/* Lists of payments whose ids lie in a span. */
#include "ledger/read/read.h"

#include "tests/support/check.h"
#include "tests/support/follow_rig.h"

#include <string.h>

static struct driver driver;
static struct buffer answer;
static struct answer_head head;

static int set_up(void **state)
{
    (void)state;
    driver_open(&driver);
    driver_lead(&driver);
    driver_make_bank(&driver);
    buffer_init(&answer, ANSWER_BYTES_MAX);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    buffer_deinit(&answer);
    driver_close(&driver);
    return 0;
}

static struct uuid id_parse(const char *text)
{
    struct uuid id;
    assert_true(uuid_parse(text_of(text), &id));
    return id;
}

static enum code pay(const char *id, u128 amount, uint64_t *seq)
{
    struct outcome outcome;
    struct command command = make_payment(1, "alice", "shop", amount);
    command.payment.id = id_parse(id);
    const enum code code = driver_do(&driver, &command, &outcome);
    *seq = outcome.seq;
    return code;
}

/* The last digits of the ids in a page, as a word. */
static const char *page(struct query *query)
{
    static char digits[16];
    memset(digits, 0, sizeof(digits));
    check_ok(ledger_commit(driver.ledger));
    buffer_clear(&answer);
    check_ok(ledger_scan(driver.ledger, query, &answer));
    struct reader reader = reader_of(answer.data, answer.size);
    check_ok(answer_head_read(&reader, &head));
    assert_true(head.count < sizeof(digits));
    for (uint32_t i = 0; i < head.count; i++) {
        struct payment_shown view;
        char text[UUID_TEXT_BYTES];
        check_ok(payment_shown_read(&reader, &view));
        uuid_format(&view.outcome.id, text);
        digits[i] = text[UUID_TEXT_BYTES - 2];
    }
    query->cursor = head.cursor;
    return digits;
}

static struct query beginning(const char *prefix, uint32_t limit)
{
    struct query query = {.kind = QUERY_ID_LIST, .limit = limit};
    assert_true(uuid_span(text_of(prefix), &query.id, &query.id_last));
    return query;
}

static void ids_that_begin_alike_are_listed_in_order(void **state)
{
    (void)state;
    uint64_t seq = 0;
    uint64_t outside = 0;
    assert_int_equal(pay("5a5a5a5a-5a5a-8000-8000-000000000003", 1, &seq), CODE_OK);
    assert_int_equal(pay("5a5a5a5a-5a5a-8000-8000-000000000001", 1, &seq), CODE_OK);
    assert_int_equal(pay("5a5a5a5a-5a5a-8000-8000-000000000002", (u128)1 << 90, &seq),
                     CODE_INSUFFICIENT_FUNDS);
    assert_int_equal(pay("5a5a5a5a-5a5b-8000-8000-000000000004", 1, &seq), CODE_OK);
    assert_int_equal(pay("5a5a5a5a-5a59-ffff-ffff-fffffffffff5", 1, &outside), CODE_OK);
    struct query query = beginning("5a5a5a5a-5a5a-", 10);
    assert_string_equal(page(&query), "123");
    assert_true(query.cursor == 0);
    query = beginning("5a5a5a5A-5A5", 2);
    assert_string_equal(page(&query), "51");
    assert_string_equal(page(&query), "23");
    assert_string_equal(page(&query), "4");
    assert_true(query.cursor == 0);
    query = beginning("5a5a5a5a-5a5a-8000-8000-000000000001", 10);
    assert_string_equal(page(&query), "1");
    query = beginning("5a5a5a5a-5a5a-8000-8000-0000000000", 10);
    assert_string_equal(page(&query), "123");
    query = beginning("5a5a5a5a-5a5c", 10);
    assert_string_equal(page(&query), "");
    const uint64_t foreign[] = {1, outside, seq + 2, UINT64_MAX};
    for (size_t i = 0; i < ARRAY_COUNT(foreign); i++) {
        query = beginning("5a5a5a5a-5a5a", 10);
        query.cursor = foreign[i];
        assert_string_equal(page(&query), "");
        assert_int_equal(head.code, CODE_CURSOR_INVALID);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(ids_that_begin_alike_are_listed_in_order, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
