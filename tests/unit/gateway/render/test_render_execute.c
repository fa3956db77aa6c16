/* gateway/render/render.h: what became of commands. */
#include "gateway/render/render.h"

#include "base/check.h"
#include "tests/support/check.h"
#include "tests/support/render_rig.h"

#include <stdio.h>
#include <string.h>

static void posted_payments_show_balances(void **state)
{
    (void)state;
    begin_payment();
    struct outcome outcome = an_outcome(CODE_OK);
    outcome.rows_count = 2;
    outcome.rows[0] = (struct outcome_row){
        .account = TEXT("alice"), .posted = -80001, .has_rest = true, .held = 5, .available = -6};
    outcome.rows[1] = (struct outcome_row){
        .account = TEXT("shop"), .posted = 1999, .has_rest = true, .unlimited = true};
    outcome_write(&call.answer, &outcome);
    assert_true(render_answer(&call, &out));
    assert_out("{\"jsonrpc\":\"2.0\",\"id\":7,\"result\":{\"id\":\"" UUID
               "\",\"status\":\"posted\",\"seq\":918274,\"term\":12,\"time\":" TIME
               ",\"replayed\":false,\"balances\":[{\"account\":\"alice\",\"posted\":\"-80001\","
               "\"held\":\"5\",\"available\":\"-6\"},{\"account\":\"shop\",\"posted\":\"1999\","
               "\"held\":\"0\",\"available\":null}]}}");
}

static void replays_show_posted_balances_only(void **state)
{
    (void)state;
    begin_payment();
    struct outcome outcome = an_outcome(CODE_OK);
    outcome.replayed = true;
    outcome.rows_count = 1;
    outcome.rows[0] = (struct outcome_row){.account = TEXT("alice"), .posted = 3};
    outcome_write(&call.answer, &outcome);
    assert_true(render_answer(&call, &out));
    assert_has("\"replayed\":true");
    assert_has("[{\"account\":\"alice\",\"posted\":\"3\"}]");
}

static void recorded_refusals_show_their_seq(void **state)
{
    (void)state;
    begin_payment();
    struct outcome outcome = an_outcome(CODE_INSUFFICIENT_FUNDS);
    outcome.field = FIELD_DEBIT;
    outcome.subject = TEXT("alice");
    outcome.available = 500;
    outcome.needed = 1999;
    outcome.currency = TEXT("EUR");
    outcome_write(&call.answer, &outcome);
    assert_false(render_answer(&call, &out));
    assert_out("{\"jsonrpc\":\"2.0\",\"id\":7,\"error\":{\"code\":-32010,"
               "\"message\":\"alice has 500 available, 1999 needed\",\"data\":{"
               "\"code\":\"insufficient_funds\",\"param\":\"debit\",\"retryable\":false,"
               "\"recorded\":true,\"account\":\"alice\",\"currency\":\"EUR\","
               "\"available\":\"500\",\"needed\":\"1999\",\"seq\":918274,\"term\":12,\"time\":" TIME
               ",\"replayed\":false}}}");
}

static void mismatches_show_the_state(void **state)
{
    (void)state;
    begin_payment();
    struct outcome outcome = an_outcome(CODE_IDEMPOTENCY_MISMATCH);
    outcome.seq = 0;
    outcome.term = 0;
    outcome.time_ns = 0;
    outcome.field = FIELD_AMOUNT;
    outcome.original = (struct standing){.seq = 6, .time_ns = the_time(), .status = PAYMENT_PLAIN};
    outcome_write(&call.answer, &outcome);
    assert_false(render_answer(&call, &out));
    assert_out("{\"jsonrpc\":\"2.0\",\"id\":7,\"error\":{\"code\":-32011,"
               "\"message\":\"amount: the earlier payment with this id was paid; this request has "
               "different fields, and a new id would make a second payment\",\"data\":{"
               "\"code\":\"idempotency_mismatch\",\"param\":\"amount\",\"retryable\":false,"
               "\"recorded\":false,\"original\":{\"status\":\"posted\",\"seq\":6,\"time\":" TIME
               "},\"seq\":900,\"term\":12,\"time\":" TIME "}}}");
}

static void refused_changes_say_what_stands(void **state)
{
    (void)state;
    begin("{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"account.update\",\"params\":{"
          "\"id\":\"alice\",\"state\":\"closed\",\"if_seq\":3}}");
    struct outcome outcome = an_outcome(CODE_ACCOUNT_NOT_EMPTY);
    outcome.kind = COMMAND_ACCOUNT_UPDATE;
    outcome.seq = 0;
    outcome.rows[0] = (struct outcome_row){TEXT("alice"), 4251, true, true, 7, 0};
    outcome.rows_count = 1;
    outcome_write(&call.answer, &outcome);
    assert_false(render_answer(&call, &out));
    assert_has("\"recorded\":false,\"posted\":\"4251\",\"held\":\"7\",\"seq\"");
    buffer_clear(&call.answer);
    buffer_clear(&out);
    outcome.code = CODE_CHANGED_MEANWHILE;
    outcome.rows_count = 0;
    outcome.original.seq = 12;
    outcome_write(&call.answer, &outcome);
    assert_false(render_answer(&call, &out));
    assert_has("\"recorded\":false,\"changed_seq\":12,\"seq\"");
}

static void opened_accounts_and_currencies_show_themselves(void **state)
{
    (void)state;
    begin("{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"account.open\",\"params\":{"
          "\"id\":\"alice\",\"currency\":\"EUR\",\"overdraft\":\"100\"}}");
    struct outcome outcome = an_outcome(CODE_OK);
    struct account_shown view = an_account();
    outcome.kind = COMMAND_ACCOUNT_OPEN;
    outcome_write(&call.answer, &outcome);
    account_shown_write(&call.answer, &view);
    assert_true(render_answer(&call, &out));
    assert_out("{\"jsonrpc\":\"2.0\",\"id\":7,\"result\":{" ACCOUNT
               ",\"seq\":918274,\"term\":12,\"time\":" TIME ",\"replayed\":false}}");
    begin("{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"currency.create\",\"params\":{"
          "\"code\":\"EUR\",\"scale\":2}}");
    struct currency_shown currency = {.code = TEXT("EUR"), .scale = 2, .seq = 1};
    outcome.kind = COMMAND_CURRENCY_CREATE;
    outcome.replayed = true;
    outcome_write(&call.answer, &outcome);
    currency_shown_write(&call.answer, &currency);
    assert_true(render_answer(&call, &out));
    assert_out("{\"jsonrpc\":\"2.0\",\"id\":7,\"result\":{\"code\":\"EUR\",\"scale\":2,"
               "\"seq\":918274,\"term\":12,\"time\":" TIME ",\"replayed\":true}}");
}

static void batches_merge_outcomes_and_refused_items(void **state)
{
    (void)state;
    assert_int_equal(
        begin("{\"jsonrpc\":\"2.0\",\"id\":\"b\",\"method\":\"payment.batch\",\"params\":{"
              "\"mode\":\"independent\",\"items\":[7,{\"id\":\"" UUID "\",\"debit\":\"a\","
              "\"credit\":\"b\",\"amount\":\"1\"},{\"id\":\"" UUID "\",\"legs\":[{"
              "\"debit\":\"a\",\"credit\":\"b\",\"amount\":1}]},{\"id\":\"" UUID
              "\",\"legs\":[{\"debit\":\"a\",\"credit\":\"b\",\"amount\":\"1\"}]}]}}"),
        PREPARED_CALL);
    struct outcome outcome = an_outcome(CODE_OK);
    outcome_write(&call.answer, &outcome);
    outcome = an_outcome(CODE_SAME_ACCOUNT);
    outcome.short_form = false;
    outcome.field = FIELD_CREDIT;
    outcome_write(&call.answer, &outcome);
    assert_true(render_answer(&call, &out));
    assert_out("{\"jsonrpc\":\"2.0\",\"id\":\"b\",\"result\":{\"results\":["
               "{\"error\":{\"code\":-32602,\"message\":\"items[0]: must be an object\",\"data\":{"
               "\"code\":\"field_invalid\",\"param\":\"items[0]\",\"retryable\":false,"
               "\"recorded\":false}}},"
               "{\"result\":{\"id\":\"" UUID "\",\"status\":\"posted\",\"seq\":918274,\"term\":12,"
               "\"time\":" TIME ",\"replayed\":false,\"balances\":[]}},"
               "{\"error\":{\"code\":-32602,\"message\":\"items[2].legs[0].amount: 1 is not a "
               "string: for 19.99 EUR write "
               "\\\"1999\\\"\",\"data\":{\"code\":\"amount_not_string\",\"param\":\"items[2].legs["
               "0].amount\","
               "\"retryable\":false,\"recorded\":false}}},"
               "{\"error\":{\"code\":-32010,\"message\":\"debit and credit are the same account\","
               "\"data\":{\"code\":\"same_account\",\"param\":\"items[3].legs[0].credit\","
               "\"retryable\":false,\"recorded\":true,\"seq\":918274,\"term\":12,\"time\":" TIME
               ",\"replayed\":false}}}],\"seq\":900,\"term\":12,\"time\":" TIME "}}");
    /* Too few outcomes: nobody may say that the rest was not executed. */
    begin("{\"jsonrpc\":\"2.0\",\"id\":\"b\",\"method\":\"payment.batch\",\"params\":{"
          "\"mode\":\"atomic\",\"items\":[{\"id\":\"" UUID "\",\"debit\":\"a\",\"credit\":\"b\","
          "\"amount\":\"1\"}]}}");
    assert_false(render_answer(&call, &out));
    assert_has("\"unknown\"");
}

/* The ledger counts the items that it was given: of five these are 1, 3 and 4. */
static void brief_batches_name_refusals_in_item_order(void **state)
{
    (void)state;
#define GOOD "{\"id\":\"" UUID "\",\"debit\":\"a\",\"credit\":\"b\",\"amount\":\"1\"}"
    begin("{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"payment.batch\",\"params\":{\"mode\":"
          "\"independent\",\"results\":\"refused\",\"items\":[7," GOOD ",8," GOOD "," GOOD "]}}");
    const struct outcome outcome = an_outcome(CODE_SAME_ACCOUNT);
    write_u32(&call.answer, 1);
    outcome_write(&call.answer, &outcome);
    write_u32(&call.answer, 1);
    assert_true(render_answer(&call, &out));
    assert_has("}},{\"index\":2,\"error\":{\"code\":-32602,");
    assert_has("}},{\"index\":3,\"error\":{\"code\":-32010,");
    assert_has("}}],\"posted\":2,\"replayed\":1,\"seq\":900,\"term\":12,\"time\":" TIME "}}");
    put_u32(call.answer.data + call.answer.size - 4, 3); /* more than were posted */
    assert_false(render_answer(&call, &out));
    put_u32(call.answer.data, 3); /* no item has this place */
    assert_false(render_answer(&call, &out));
    buffer_clear(&call.answer); /* nor is it said how many were replays */
    assert_false(render_answer(&call, &out));
}

static void batches_of_bad_items_are_answered_at_once(void **state)
{
    (void)state;
    assert_int_equal(begin("{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"payment.batch\",\"params\":{"
                           "\"mode\":\"independent\",\"items\":[7]}}"),
                     PREPARED_IMMEDIATE);
    render_immediate(&call, NULL, &out);
    assert_out("{\"jsonrpc\":\"2.0\",\"id\":1,\"result\":{\"results\":[{\"error\":{"
               "\"code\":-32602,\"message\":\"items[0]: must be an object\",\"data\":{"
               "\"code\":\"field_invalid\",\"param\":\"items[0]\",\"retryable\":false,"
               "\"recorded\":false}}}]}}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(posted_payments_show_balances),
        cmocka_unit_test(replays_show_posted_balances_only),
        cmocka_unit_test(recorded_refusals_show_their_seq),
        cmocka_unit_test(mismatches_show_the_state),
        cmocka_unit_test(refused_changes_say_what_stands),
        cmocka_unit_test(opened_accounts_and_currencies_show_themselves),
        cmocka_unit_test(batches_merge_outcomes_and_refused_items),
        cmocka_unit_test(brief_batches_name_refusals_in_item_order),
        cmocka_unit_test(batches_of_bad_items_are_answered_at_once),
    };
    return cmocka_run_group_tests(tests, render_rig_open, render_rig_close);
}
