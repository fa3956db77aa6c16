/* Points in time, spans and references in requests: what they become, and what is refused. */
#include "gateway/methods/method.h"

#include "base/check.h"
#include "tests/support/check.h"
#include "tests/support/method_rig.h"

#include <stdio.h>
#include <string.h>

static void a_point_is_a_seq_or_a_time(void **state)
{
    (void)state;
    assert_int_equal(prepare("account.get", "\"id\":\"a\",\"at\":120"), PREPARED_CALL);
    assert_int_equal(call.kind, CALL_SCAN);
    assert_true(call.query.to.kind == POINT_SEQ && call.query.to.seq == 120);
    assert_int_equal(prepare("account.get", "\"id\":\"a\",\"at\":\"1970-01-01T00:00:01Z\""),
                     PREPARED_CALL);
    assert_true(call.query.to.kind == POINT_TIME && call.query.to.time_ns == 1000000000);
    assert_int_equal(prepare("account.get", "\"id\":\"a\",\"at\":null"), PREPARED_CALL);
    assert_true(call.kind == CALL_READ && call.query.to.kind == POINT_NOW);
    static const char *const others[] = {"-1", "1.5", "\"120\"", "\"2026-12-01\"", "true", "[1]"};
    for (size_t i = 0; i < ARRAY_COUNT(others); i++) {
        char params[64];
        (void)snprintf(params, sizeof params, "\"id\":\"a\",\"at\":%s", others[i]);
        expect_refused("account.get", params, CODE_TIMESTAMP_INVALID, "at");
    }
}

static void a_list_has_a_prefix(void **state)
{
    (void)state;
    assert_int_equal(prepare("account.list", "\"prefix\":\"seller:\",\"at\":7"), PREPARED_CALL);
    assert_string_equal(call.query.account, "seller:");
    assert_true(call.query.to.seq == 7);
    expect_refused("account.list", "\"prefix\":\"\"", CODE_ID_INVALID, "prefix");
}

static void a_statement_goes_on_to_where_it_ended(void **state)
{
    (void)state;
    assert_int_equal(prepare("account.statement", "\"id\":\"a\",\"from\":5,\"to\":900,"
                                                  "\"cursor\":\"57-120\""),
                     PREPARED_CALL);
    assert_true(call.kind == CALL_SCAN && call.query.cursor == 57);
    assert_true(call.query.from.seq == 5);
    assert_true(call.query.to.kind == POINT_SEQ && call.query.to.seq == 120);
    assert_true(call.query.cursor_seq == 120);
    /* A node that is behind would end the span earlier, and show another closing balance. */
    assert_int_equal(
        prepare("account.statement", "\"id\":\"a\",\"cursor\":\"57-120\",\"stale\":true"),
        PREPARED_CALL);
    assert_true(call.query.cursor_seq == 120);
    assert_int_equal(
        prepare("account.statement", "\"id\":\"a\",\"cursor\":\"57-120\",\"min_seq\":130"),
        PREPARED_CALL);
    assert_true(call.min_seq == 130);
    static const char *const others[] = {"57",    "57-",      "-120", "121-120",
                                         "0-120", "57-120-1", "a-b",  "1-9007199254740992"};
    for (size_t i = 0; i < ARRAY_COUNT(others); i++) {
        char params[64];
        (void)snprintf(params, sizeof params, "\"id\":\"a\",\"cursor\":\"%s\"", others[i]);
        expect_refused("account.statement", params, CODE_CURSOR_INVALID, "cursor");
    }
    expect_refused("account.statement", "\"id\":\"a\",\"cursor\":57", CODE_CURSOR_INVALID,
                   "cursor");
}

static void a_statement_does_not_end_before_it_begins(void **state)
{
    (void)state;
    expect_refused("account.statement", "\"id\":\"a\",\"from\":6,\"to\":5", CODE_FIELD_INVALID,
                   "to");
    expect_refused("account.statement",
                   "\"id\":\"a\",\"from\":\"2027-01-01T00:00:00Z\",\"to\":\"2026-01-01T00:00:00Z\"",
                   CODE_FIELD_INVALID, "to");
    assert_int_equal(prepare("account.statement", "\"id\":\"a\",\"from\":5,\"to\":5"),
                     PREPARED_CALL);
    assert_int_equal(
        prepare("account.statement", "\"id\":\"a\",\"from\":\"2027-01-01T00:00:00Z\",\"to\":5"),
        PREPARED_CALL);
}

static void payments_are_listed_in_either_order(void **state)
{
    (void)state;
    assert_int_equal(prepare("payment.list", "\"account\":\"a\",\"order\":\"oldest\",\"to\":9"),
                     PREPARED_CALL);
    assert_true(call.query.oldest_first && call.query.to.seq == 9);
    assert_int_equal(prepare("payment.list", "\"account\":\"a\""), PREPARED_CALL);
    assert_true(!call.query.oldest_first && call.query.to.kind == POINT_NOW);
    expect_refused("payment.list", "\"account\":\"a\",\"order\":\"best\"", CODE_FIELD_INVALID,
                   "order");
}

#define ORIGINAL "\"original\":\"0198d2c4-a0f0-7c3e-9b1f-5a1122334455\""

static void one_field_says_which_payments_are_listed(void **state)
{
    (void)state;
    assert_int_equal(prepare("payment.list", ORIGINAL ",\"limit\":7,\"cursor\":\"9\""),
                     PREPARED_CALL);
    assert_true(call.kind == CALL_SCAN && call.query.kind == QUERY_FOLLOWER_LIST);
    assert_true(call.query.id.bytes[0] == 0x01 && call.query.id.bytes[15] == 0x55);
    assert_true(call.query.limit == 7 && call.query.cursor == 9 && call.query.account_size == 0);
    assert_int_equal(prepare("payment.list", "\"status\":\"held\""), PREPARED_CALL);
    assert_true(call.kind == CALL_SCAN && call.query.kind == QUERY_HOLD_LIST);
    assert_int_equal(prepare("payment.list", "\"prefix\":\"0198d2C4-a\""), PREPARED_CALL);
    assert_true(call.kind == CALL_SCAN && call.query.kind == QUERY_ID_LIST);
    assert_true(call.query.id.bytes[4] == 0xa0 && call.query.id_last.bytes[4] == 0xaf);
    expect_refused("payment.list", "\"prefix\":\"0198d2c4a\"", CODE_ID_INVALID, "prefix");
    expect_refused("payment.list", "\"prefix\":\"\"", CODE_FIELD_INVALID, "prefix");
    expect_refused("payment.list", "\"prefix\":\"0\",\"to\":5", CODE_FIELDS_EXCLUSIVE, "to");
    expect_refused("payment.list", "\"status\":\"held\",\"prefix\":\"0\"", CODE_FIELDS_EXCLUSIVE,
                   "prefix");
    expect_refused("payment.list", "\"status\":\"posted\"", CODE_FIELD_INVALID, "status");
    expect_refused("payment.list", "\"original\":\"5\"", CODE_ID_INVALID, "original");
    expect_refused("payment.list", "\"limit\":7", CODE_MISSING_FIELD, "account");
    expect_refused("payment.list", "\"account\":\"a\"," ORIGINAL, CODE_FIELDS_EXCLUSIVE,
                   "original");
    expect_refused("payment.list", "\"account\":\"a\",\"status\":\"held\"", CODE_FIELDS_EXCLUSIVE,
                   "status");
    expect_refused("payment.list", ORIGINAL ",\"status\":\"held\"", CODE_FIELDS_EXCLUSIVE,
                   "status");
    expect_refused("payment.list", ORIGINAL ",\"from\":5", CODE_FIELDS_EXCLUSIVE, "from");
    expect_refused("payment.list", "\"status\":\"held\",\"order\":\"oldest\"",
                   CODE_FIELDS_EXCLUSIVE, "order");
}

static void a_payment_has_an_id_or_a_reference(void **state)
{
    (void)state;
    assert_int_equal(prepare("payment.get", "\"reference\":\"order 7\""), PREPARED_CALL);
    assert_int_equal(call.query.reference_size, 7);
    assert_memory_equal(call.query.reference, "order 7", 7);
    expect_refused("payment.get", "", CODE_MISSING_FIELD, "id");
    expect_refused("payment.get",
                   "\"id\":\"0198d2c4-a0f0-7c3e-9b1f-5a1122334455\",\"reference\":\"order 7\"",
                   CODE_FIELDS_EXCLUSIVE, "reference");
    expect_refused("payment.get", "\"reference\":\"\"", CODE_FIELD_INVALID, "reference");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_point_is_a_seq_or_a_time),
        cmocka_unit_test(a_list_has_a_prefix),
        cmocka_unit_test(a_statement_goes_on_to_where_it_ended),
        cmocka_unit_test(a_statement_does_not_end_before_it_begins),
        cmocka_unit_test(payments_are_listed_in_either_order),
        cmocka_unit_test(one_field_says_which_payments_are_listed),
        cmocka_unit_test(a_payment_has_an_id_or_a_reference),
    };
    return cmocka_run_group_tests(tests, method_rig_open, method_rig_close);
}
