/* What is sent, as the node's own parser reads it, and what a node answers, judged both ways. */
#include "cli/bench/bench_message.h"

#include "tests/support/bench_rig.h"
#include "tests/support/check.h"

#include <stdio.h>
#include <string.h>

enum { TEXT_BYTES = 8192 };

static struct bench_rig *rig;
static struct message_reader *reader;
static struct buffer out;
static struct bench_errors errors;
static struct bench_batch batch;
static struct bench_verdict verdict;
static char message[TEXT_BYTES];

static int set_up(void **state)
{
    (void)state;
    rig = bench_rig_open(1);
    check_ok(message_reader_open(&reader, MESSAGE_BYTES_MAX));
    buffer_init(&out, SESSION_WRITE_BYTES_MAX);
    errors = (struct bench_errors){.counts = {0}};
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    buffer_deinit(&out);
    message_reader_close(reader);
    bench_rig_close(rig);
    return 0;
}

static void begin(uint32_t payments)
{
    rig->options.payments = payments;
    bench_rig_begin(rig);
    batch = (struct bench_batch){.plan = &rig->plan, .lane = 1, .number = 5, .ms = 77};
}

static const char *id_of(uint32_t item)
{
    static char text[UUID_TEXT_BYTES];
    const struct uuid id = bench_item_id(&batch, item);
    uuid_format(&id, text);
    return text;
}

/* ---- requests ----------------------------------------------------------------------------- */

/* The params of what was written. */
static const struct value *params_of(const char *method)
{
    const struct value *root = NULL;
    struct failure failure;
    const struct text text = {(const char *)out.data, out.size};
    assert_false(out.failed);
    assert_int_equal(message_parse(reader, text, &root, &failure), CODE_OK);
    assert_true(text_equal(value_text(value_member(root, "method")), text_of(method)));
    return value_member(root, "params");
}

static void check_item(const struct value *item, uint32_t number)
{
    const struct text debit = value_text(value_member(item, "debit"));
    assert_true(text_equal(value_text(value_member(item, "id")), text_of(id_of(number))));
    assert_true(text_equal(value_text(value_member(item, "amount")), TEXT("100")));
    assert_int_equal(debit.size, BENCH_ACCOUNT_BYTES - 1);
    assert_memory_equal(debit.data, "bench-000000", 12);
    assert_false(text_equal(debit, value_text(value_member(item, "credit"))));
}

static void test_requests(void **state)
{
    (void)state;
    struct bench_dice dice = {.state = 1};
    begin(1);
    bench_request_pay(&batch, &dice, 7, &out);
    check_item(params_of("payment.create"), 0);
    begin(3);
    buffer_clear(&out);
    bench_request_pay(&batch, &dice, 7, &out);
    const struct value *items = value_member(params_of("payment.batch"), "items");
    assert_int_equal(value_count(items), 3);
    check_item(value_next(value_next(value_first(items))), 2);
    buffer_clear(&out);
    bench_request_account(42, 0, true, &out);
    const struct value *params = params_of("account.get");
    assert_true(text_equal(value_text(value_member(params, "id")), TEXT("bench-0000042")));
    assert_true(value_member(params, "stale") != NULL);
    begin(BATCH_ITEMS_MAX);
    buffer_clear(&out);
    bench_request_pay(&batch, &dice, 1, &out);
    assert_false(out.failed);
    assert_true(out.size <= MESSAGE_BYTES_MAX &&
                out.size <= (size_t)BATCH_ITEMS_MAX * BENCH_PAYMENT_BYTES_MAX);
}

/* ---- answers ------------------------------------------------------------------------------ */

static void answer(const char *format, ...) __attribute__((format(printf, 1, 2)));
static void answer(const char *format, ...)
{
    va_list arguments;
    const int size = snprintf(message, sizeof(message), "{\"jsonrpc\":\"2.0\",\"id\":1007,");
    va_start(arguments, format);
    (void)vsnprintf(message + size, sizeof(message) - (size_t)size, format, arguments);
    va_end(arguments);
}

/* As gateway/render/render.c writes it. */
static void answer_posted(uint32_t item, const char *replayed)
{
    answer("\"result\":{\"id\":\"%s\",\"status\":\"posted\",\"seq\":918,\"term\":3,"
           "\"time\":\"2026-11-23T12:00:00.000000000Z\",\"replayed\":%s,\"balances\":["
           "{\"account\":\"bench-0000001\",\"posted\":\"-5\"},"
           "{\"account\":\"bench-0000002\",\"posted\":\"5\"}]}}",
           id_of(item), replayed);
}

static void answer_batch(const char *refused, uint32_t posted)
{
    answer("\"result\":{\"refused\":[%s],\"posted\":%u,\"seq\":9,\"term\":3,"
           "\"time\":\"2026-11-23T12:00:00.000000000Z\"}}",
           refused, posted);
}

static bool scanned(void)
{
    return bench_answer_scan(&batch, text_of(message), &verdict);
}

static bool judged(void)
{
    const struct value *root = NULL;
    struct failure failure;
    struct reply reply;
    assert_int_equal(message_parse(reader, text_of(message), &root, &failure), CODE_OK);
    assert_true(reply_read(root, &reply));
    return bench_answer_read(&batch, &reply, &errors, &verdict);
}

static void check_verdict(uint32_t posted, uint32_t refused, uint32_t unknown, uint64_t seq)
{
    assert_int_equal(verdict.posted, posted);
    assert_int_equal(verdict.refused, refused);
    assert_int_equal(verdict.unknown, unknown);
    assert_int_equal(verdict.seq, seq);
}

static uint64_t errors_of(enum code code)
{
    uint32_t rows = 0;
    const struct code_info *table = code_table(&rows);
    return errors.counts[code_info(code) - table];
}

static void test_both_ways_find_what_was_posted(void **state)
{
    (void)state;
    uint32_t slot = 0;
    begin(1);
    answer_posted(0, "false");
    assert_true(bench_answer_slot(text_of(message), &slot) && slot == 7);
    assert_true(bench_answer_has_result(text_of(message)));
    assert_true(scanned());
    check_verdict(1, 0, 0, 918);
    assert_true(judged());
    check_verdict(1, 0, 0, 918);
    answer_posted(0, "true");
    assert_false(scanned());
    assert_true(judged());
    answer_posted(1, "false"); /* another id */
    assert_false(scanned() || judged());
    begin(3);
    answer_batch("", 3);
    assert_true(scanned());
    check_verdict(3, 0, 0, 9);
    assert_true(judged());
    check_verdict(3, 0, 0, 9);
    assert_false(bench_answer_slot(TEXT("{\"jsonrpc\":\"2.0\",\"id\":2024,"), &slot));
    assert_false(bench_answer_slot(TEXT("{\"jsonrpc\":\"2.0\",\"id\":null,"), &slot));
}

/* Each byte of a good answer is changed once: the short way takes none of these for the good one,
 * but for those in numbers, in the time and in balances, which it does not know beforehand. */
static void test_the_short_way_takes_no_other_text(void **state)
{
    (void)state;
    begin(1);
    answer_posted(0, "false");
    const size_t size = strlen(message);
    const size_t time_at = (size_t)(strstr(message, "\"time\":\"") + 8 - message);
    const size_t seq_at = (size_t)(strstr(message, "\"seq\":") + 6 - message);
    for (size_t i = strlen("{\"jsonrpc\":\"2.0\",\"id\":1007"); i < size; i++) {
        const char kept = message[i];
        message[i] = 'x';
        assert_true(i >= time_at || (i >= seq_at && i < seq_at + 3) || !scanned());
        message[i] = kept;
        assert_false(bench_answer_scan(&batch, (struct text){message, i}, &verdict));
    }
}

static void test_an_answer_accounts_for_each_item(void **state)
{
    (void)state;
    static const struct {
        const char *refused;
        uint32_t posted;
    } rows[] = {{"", 2},
                {"", 4},
                {"{\"index\":1,\"error\":{}}", 3},
                {"{\"index\":3,\"error\":{}}", 2},
                {"{\"index\":1}", 2},
                {"{\"index\":1,\"error\":{}},{\"index\":1,\"error\":{}}", 1},
                {"{\"index\":2,\"error\":{}},{\"index\":0,\"error\":{}}", 1}};
    begin(3);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        answer_batch(rows[i].refused, rows[i].posted);
        assert_false(scanned() || judged());
    }
}

static void test_refusals_are_counted_by_their_codes(void **state)
{
    (void)state;
    begin(3);
    answer("\"error\":{\"code\":-32014,\"message\":\"no\",\"data\":{\"code\":\"overloaded\","
           "\"retryable\":true,\"recorded\":false,\"retry_after_ms\":40}}}");
    assert_true(judged());
    check_verdict(0, 3, 0, 0);
    assert_int_equal(verdict.overloaded, 3);
    assert_int_equal(verdict.retry_after_ms, 40);
    assert_int_equal(errors_of(CODE_OVERLOADED), 3);
    answer_batch("{\"index\":0,\"error\":{\"data\":{\"code\":\"insufficient_funds\"}}},"
                 "{\"index\":2,\"error\":{\"data\":{\"code\":\"unknown\"}}}",
                 1);
    assert_true(judged());
    check_verdict(1, 1, 1, 9);
    assert_int_equal(errors_of(CODE_INSUFFICIENT_FUNDS), 1);
    answer("\"error\":{\"code\":-32603,\"message\":\"no\"}}");
    assert_true(judged());
    assert_int_equal(errors.counts[BENCH_CODES - 1], 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_requests, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_both_ways_find_what_was_posted, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_the_short_way_takes_no_other_text, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_an_answer_accounts_for_each_item, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_refusals_are_counted_by_their_codes, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
