/* gateway/render/render.h: errors, and the ids of requests. */
#include "gateway/render/render.h"

#include "base/check.h"
#include "tests/support/check.h"
#include "tests/support/render_rig.h"

#include <stdio.h>
#include <string.h>

static void failures_carry_code_param_and_id(void **state)
{
    (void)state;
    struct failure failure;
    buffer_clear(&out);
    failure_set(&failure, CODE_MALFORMED_JSON, NULL, "no (at byte 3)");
    render_failure(NULL, &failure, &out);
    assert_out("{\"jsonrpc\":\"2.0\",\"id\":null,\"error\":{\"code\":-32700,"
               "\"message\":\"no (at byte 3)\",\"data\":{\"code\":\"malformed_json\","
               "\"retryable\":false,\"recorded\":false}}}");
    begin_payment();
    failure_set(&failure, CODE_AMOUNT_ZERO, "legs[0].amount", NULL);
    render_failure(&call.rpc, &failure, &out);
    assert_out("{\"jsonrpc\":\"2.0\",\"id\":7,\"error\":{\"code\":-32602,"
               "\"message\":\"legs[0].amount: an amount must be greater than "
               "zero\",\"data\":{\"code\":\"amount_zero\","
               "\"param\":\"legs[0].amount\",\"retryable\":false,\"recorded\":false}}}");
}

static void every_code_has_an_error_object(void **state)
{
    (void)state;
    uint32_t count = 0;
    const struct code_info *infos = code_table(&count);
    assert_true(count > 40);
    for (uint32_t i = 0; i < count; i++) {
        buffer_clear(&out);
        render_code(NULL, infos[i].code, &out);
        const struct value *root = NULL;
        struct failure failure;
        struct reply reply;
        struct text text = {(const char *)out.data, out.size};
        assert_int_equal(message_parse(reader, text, &root, &failure), CODE_OK);
        assert_true(reply_read(root, &reply));
        assert_true(text_equal(reply.code, text_of(infos[i].name)));
        char message[FAILURE_MESSAGE_BYTES_MAX];
        (void)snprintf(message, sizeof message, "%s%s",
                       infos[i].code == CODE_BATCH_TOO_LARGE ? "items: " : "", infos[i].text);
        assert_true(text_equal(reply.message, text_of(message)));
        assert_int_equal(reply.rpc_number, infos[i].rpc_number);
        assert_int_equal(reply.retryable, infos[i].retryable == YES);
        assert_int_equal(reply.recorded, infos[i].recorded);
        assert_int_equal(reply.retry_after_ms, infos[i].retry_after_ms);
    }
}

static void calls_that_failed_are_errors(void **state)
{
    (void)state;
    begin_payment();
    call.code = CODE_OVERLOADED;
    assert_false(render_answer(&call, &out));
    assert_out("{\"jsonrpc\":\"2.0\",\"id\":7,\"error\":{\"code\":-32014,"
               "\"message\":\"too many requests in flight; retry "
               "later\",\"data\":{\"code\":\"overloaded\","
               "\"retryable\":true,\"recorded\":false,\"retry_after_ms\":100}}}");
    begin_payment();
    call.code = CODE_UNKNOWN;
    assert_false(render_answer(&call, &out));
    assert_has("\"retryable\":true,\"recorded\":null,\"retry_after_ms\":100");
    begin_payment();
    call.code = CODE_BATCH_TOO_LARGE;
    assert_false(render_answer(&call, &out));
    assert_has("\"param\":\"items\"");
}

static void damaged_answers_are_unknown_or_internal(void **state)
{
    (void)state;
    begin_payment();
    write_bytes(&call.answer, "\xFF\xFF", 2);
    assert_false(render_answer(&call, &out));
    assert_has("\"unknown\"");
    begin_payment();
    assert_false(render_answer(&call, &out)); /* no outcome at all */
    assert_has("\"unknown\"");
    begin("{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"ledger.totals\"}");
    assert_false(render_answer(&call, &out));
    assert_has("\"internal\"");
}

static void ids_are_echoed_as_sent(void **state)
{
    (void)state;
    static const char *const ids[] = {"0", "-0", "9007199254740992", "\"\"",
                                      "\"a\\\"\\\\b\xC3\xA9\""};
    for (size_t i = 0; i < ARRAY_COUNT(ids); i++) {
        char json[256];
        (void)snprintf(json, sizeof json,
                       "{\"jsonrpc\":\"2.0\",\"id\":%s,\"method\":\"ledger.totals\"}", ids[i]);
        begin(json);
        render_code(&call.rpc, CODE_NO_LEADER, &out);
        char wanted[256];
        (void)snprintf(wanted, sizeof wanted, "{\"jsonrpc\":\"2.0\",\"id\":%s,\"error\"", ids[i]);
        assert_memory_equal(out.data, wanted, strlen(wanted));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(failures_carry_code_param_and_id),
        cmocka_unit_test(every_code_has_an_error_object),
        cmocka_unit_test(calls_that_failed_are_errors),
        cmocka_unit_test(damaged_answers_are_unknown_or_internal),
        cmocka_unit_test(ids_are_echoed_as_sent),
    };
    return cmocka_run_group_tests(tests, render_rig_open, render_rig_close);
}
