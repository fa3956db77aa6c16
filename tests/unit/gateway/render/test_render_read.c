/* gateway/render/render.h: what reads found. */
#include "gateway/render/render.h"

#include "base/check.h"
#include "tests/support/check.h"
#include "tests/support/render_rig.h"

#include <stdio.h>
#include <string.h>

#define STATE "\"seq\":42,\"term\":3,\"time\":" TIME

static void accounts_are_shown(void **state)
{
    (void)state;
    begin(
        "{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"account.get\",\"params\":{\"id\":\"alice\"}}");
    struct answer_head head = a_head(1);
    struct account_shown view = an_account();
    answer_head_write(&call.answer, &head);
    account_shown_write(&call.answer, &view);
    assert_true(render_answer(&call, &out));
    assert_out("{\"jsonrpc\":\"2.0\",\"id\":7,\"result\":{" ACCOUNT "," STATE "}}");
    begin("{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"account.list\"}");
    head.cursor = 17;
    view.overdraft_kind = OVERDRAFT_UNLIMITED;
    view.overdraft_limit = 0;
    answer_head_write(&call.answer, &head);
    scan_finds((struct found){.kind = FOUND_ACCOUNT, .account = &view});
    assert_true(render_answer(&call, &out));
    assert_has("\"overdraft\":\"unlimited\"");
    assert_has("\"available\":null");
    assert_has("],\"cursor\":\"17\"," STATE "}}");
}

static void absent_objects_show_the_state(void **state)
{
    (void)state;
    begin("{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"payment.list\",\"params\":{"
          "\"account\":\"alice\"}}");
    struct answer_head head = a_head(0);
    head.code = CODE_NOT_FOUND;
    answer_head_write(&call.answer, &head);
    assert_false(render_answer(&call, &out));
    assert_out("{\"jsonrpc\":\"2.0\",\"id\":7,\"error\":{\"code\":-32012,"
               "\"message\":\"there is no such account: alice\",\"data\":{\"code\":\"not_found\","
               "\"param\":\"account\",\"retryable\":false,\"recorded\":false," STATE "}}}");
    begin("{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"account.list\"}");
    head.code = CODE_CURSOR_INVALID;
    answer_head_write(&call.answer, &head);
    assert_false(render_answer(&call, &out));
    assert_has("\"param\":\"cursor\"");
}

static void begin_payment_get(void)
{
    begin("{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"payment.get\",\"params\":{\"id\":\"" UUID
          "\"}}");
    struct answer_head head = a_head(1);
    answer_head_write(&call.answer, &head);
}

static void payments_show_legs_and_their_own_seq(void **state)
{
    (void)state;
    begin_payment_get();
    static struct payment_shown view;
    view = (struct payment_shown){
        .outcome = an_outcome(CODE_OK), .entries = {{-5, 1}, {5, 2}}, .taken = {3}};
    view.payment = (struct payment){.id = view.outcome.id,
                                    .short_form = true,
                                    .has_valid_until = true,
                                    .valid_until_ns = the_time(),
                                    .has_effective_at = true,
                                    .effective_at_ns = the_time(),
                                    .has_reference = true,
                                    .reference = TEXT("inv \"1\""),
                                    .has_metadata = true,
                                    .metadata = TEXT("{ \"a\" : 1.50 }"),
                                    .legs_count = 1};
    view.outcome.rows_count = 1;
    view.outcome.rows[0] = (struct outcome_row){.account = TEXT("a"), .posted = -5};
    view.payment.legs[0] =
        (struct leg){{0, TEXT("a")}, {0, TEXT("b")}, {0, TEXT("EUR")}, .amount = 5};
    payment_shown_write(&call.answer, &view);
    assert_true(render_answer(&call, &out));
    assert_out("{\"jsonrpc\":\"2.0\",\"id\":7,\"result\":{\"id\":\"" UUID
               "\",\"status\":\"posted\",\"seq\":918274,\"term\":12,\"time\":" TIME
               ",\"legs\":[{\"debit\":\"a\",\"credit\":\"b\",\"amount\":\"5\","
               "\"currency\":\"EUR\",\"debit_balance\":\"-5\",\"credit_balance\":\"5\","
               "\"debit_entry\":1,\"credit_entry\":2,\"refunded\":\"3\"}],"
               "\"balances\":[{\"account\":\"a\",\"posted\":\"-5\"}],\"valid_until\":" TIME
               ",\"effective_at\":" TIME
               ",\"reference\":\"inv \\\"1\\\"\",\"metadata\":{ \"a\" : 1.50 }}}");
}

static void refused_payments_show_their_error(void **state)
{
    (void)state;
    begin_payment_get();
    static struct payment_shown view;
    view = (struct payment_shown){.outcome = an_outcome(CODE_ACCOUNT_NOT_FOUND)};
    view.payment = (struct payment){.id = view.outcome.id, .short_form = true, .legs_count = 1};
    view.payment.legs[0] = (struct leg){{0, TEXT("a")}, {0, TEXT("b")}, {0, TEXT("")}, .amount = 5};
    view.outcome.field = FIELD_CREDIT;
    view.outcome.subject = TEXT("b");
    payment_shown_write(&call.answer, &view);
    assert_true(render_answer(&call, &out));
    assert_out("{\"jsonrpc\":\"2.0\",\"id\":7,\"result\":{\"id\":\"" UUID
               "\",\"status\":\"refused\",\"seq\":918274,\"term\":12,\"time\":" TIME
               ",\"legs\":[{\"debit\":\"a\",\"credit\":\"b\",\"amount\":\"5\"}],"
               "\"error\":{\"code\":-32010,\"message\":\"there is no such account: b\","
               "\"data\":{\"code\":\"account_not_found\",\"param\":\"credit\","
               "\"retryable\":false,\"recorded\":true,\"seq\":918274,\"term\":12,\"time\":" TIME
               ",\"replayed\":false}}}}");
}

static void totals_and_digests_are_shown(void **state)
{
    (void)state;
    begin("{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"ledger.totals\"}");
    struct answer_head head = a_head(1);
    struct currency_shown view = {.code = TEXT("EUR"),
                                  .scale = 2,
                                  .debits_posted = {{0, 0, UINT64_MAX}},
                                  .credits_posted = {{0, 0, UINT64_MAX}},
                                  .accounts_count = 3};
    answer_head_write(&call.answer, &head);
    currency_shown_write(&call.answer, &view);
    assert_true(render_answer(&call, &out));
    assert_out(
        "{\"jsonrpc\":\"2.0\",\"id\":7,\"result\":{\"totals\":[{\"currency\":\"EUR\","
        "\"scale\":2,\"debits_posted\":"
        "\"6277101735386680763495507056286727952638980837032266301440\","
        "\"credits_posted\":\"6277101735386680763495507056286727952638980837032266301440\","
        "\"debits_held\":\"0\",\"credits_held\":\"0\",\"accounts\":3}],\"cursor\":null," STATE
        "}}");
    begin("{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"ledger.digest\"}");
    head = a_head(0);
    head.digest.bytes[0] = 0xAB;
    answer_head_write(&call.answer, &head);
    assert_true(render_answer(&call, &out));
    assert_has("{\"digest\":\"ab0000");
    begin("{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"ledger.info\"}");
    head.payments_count = 9;
    answer_head_write(&call.answer, &head);
    assert_true(render_answer(&call, &out));
    assert_has("\"accounts\":0,\"payments\":9,\"curr");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(accounts_are_shown),
        cmocka_unit_test(absent_objects_show_the_state),
        cmocka_unit_test(payments_show_legs_and_their_own_seq),
        cmocka_unit_test(refused_payments_show_their_error),
        cmocka_unit_test(totals_and_digests_are_shown),
    };
    return cmocka_run_group_tests(tests, render_rig_open, render_rig_close);
}
