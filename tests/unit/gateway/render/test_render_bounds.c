/* gateway/render/render.h: answers that are as long as they may be. */
#include "gateway/render/render.h"

#include "base/check.h"
#include "ledger/api/outcome.h"
#include "tests/support/check.h"
#include "tests/support/render_rig.h"

#include <stdio.h>
#include <string.h>

/* How often the reply has this text. */
static uint32_t times_in_reply(const char *part)
{
    const size_t size = strlen(part);
    uint32_t count = 0;
    for (const uint8_t *at = out.data;
         (at = memmem(at, out.size - (size_t)(at - out.data), part, size)) != NULL; at += size) {
        count++;
    }
    return count;
}

/* A full batch of outcomes, each as long as one can be. */
static void begin_full_batch(const struct outcome *outcome, bool brief)
{
    static char json[BATCH_ITEMS_MAX * 100 + 200];
    static const char item[] =
        "{\"id\":\"" UUID "\",\"debit\":\"a\",\"credit\":\"b\",\"amount\":\"1\"},";
    int size = snprintf(json, sizeof json,
                        "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"payment.batch\",\"params\":{"
                        "\"mode\":\"independent\",\"items\":[");
    for (uint32_t i = 0; i < BATCH_ITEMS_MAX; i++) {
        memcpy(json + size, item, sizeof item);
        size += (int)sizeof item - 1;
    }
    (void)snprintf(json + size - 1, 40, "],\"results\":\"%s\"}}", brief ? "refused" : "all");
    assert_int_equal(begin(json), PREPARED_CALL);
    for (uint32_t i = 0; i < BATCH_ITEMS_MAX; i++) {
        if (brief) {
            write_u32(&call.answer, i);
        }
        outcome_write(&call.answer, outcome);
    }
    if (brief) {
        write_u32(&call.answer, 0);
    }
}

static void the_longest_answer_to_a_batch_has_all_outcomes(void **state)
{
    (void)state;
    static char name[ACCOUNT_ID_BYTES_MAX];
    memset(name, 'n', sizeof name);
    const struct text account = {name, sizeof name};
    struct outcome outcome = an_outcome(CODE_OK);
    outcome.seq = SEQ_MAX;
    outcome.term = outcome.seq;
    outcome.rows_count = 8;
    for (uint32_t i = 0; i < outcome.rows_count; i++) {
        outcome.rows[i] = (struct outcome_row){.account = account, .posted = 5};
    }
    begin_full_batch(&outcome, false);
    assert_true(render_answer(&call, &out));
    assert_true(out.size > BATCH_REPLY_BYTES_MAX / 2 && out.size <= MESSAGE_BYTES_MAX);
    assert_int_equal(times_in_reply("\"status\":\"posted\""), BATCH_ITEMS_MAX);
    const uint32_t whole = times_in_reply("\"balances\"");
    assert_true(whole > 0 && whole < BATCH_ITEMS_MAX);

    outcome = an_outcome(CODE_INSUFFICIENT_FUNDS);
    outcome.seq = SEQ_MAX;
    outcome.term = outcome.seq;
    outcome.short_form = false;
    outcome.field = FIELD_CURRENCY;
    outcome.leg = LEGS_MAX - 1;
    outcome.subject = account;
    outcome.currency = TEXT("EURO12345678");
    outcome.available = -(i128)(AMOUNT_LIMIT - 1);
    outcome.needed = AMOUNT_LIMIT - 1;
    for (int brief = 0; brief < 2; brief++) {
        begin_full_batch(&outcome, brief == 1);
        assert_true(render_answer(&call, &out));
        assert_true(out.size <= MESSAGE_BYTES_MAX);
        assert_int_equal(times_in_reply("\"error\""), BATCH_ITEMS_MAX);
        assert_int_equal(times_in_reply("\"code\":\"insufficient_funds\""), BATCH_ITEMS_MAX);
        assert_int_equal(times_in_reply("legs[63]"), BATCH_ITEMS_MAX);
    }
    call.rpc.terse = true;
    buffer_clear(&out);
    assert_true(render_answer(&call, &out));
    assert_true(out.size <= BATCH_ITEMS_MAX * TERSE_RESULT_BYTES_MAX);
    assert_int_equal(times_in_reply("\"needed\""), 0);
}

/* The cursor that a page of so many views gives back; all of them are one answer of the ledger. */
static uint64_t page_cursor(uint64_t ledger_cursor)
{
    assert_true(render_answer(&call, &out));
    assert_true(out.size >= LIST_BYTES_MAX && out.size < LIST_BYTES_MAX + 4096);
    struct failure failure;
    const struct value *root = NULL;
    const struct text text = {(const char *)out.data, out.size};
    assert_int_equal(message_parse(reader, text, &root, &failure), CODE_OK);
    static const char key[] = "],\"cursor\":\"";
    const char *at = memmem(out.data, out.size, key, sizeof key - 1);
    assert_non_null(at);
    const uint64_t cursor = strtoull(at + sizeof key - 1, NULL, 10);
    assert_true(cursor != ledger_cursor);
    return cursor;
}

static void a_page_ends_at_its_bound_and_goes_on_behind_it(void **state)
{
    enum { COUNT = 1000 };
    (void)state;
    struct answer_head head = a_head(COUNT);
    begin("{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"ledger.totals\",\"params\":{"
          "\"limit\":1000,\"cursor\":\"50\"}}");
    const struct u192 sum = {{0, 0, UINT64_MAX}};
    const struct currency_shown currency = {.code = TEXT("EUR"),
                                            .debits_posted = sum,
                                            .credits_posted = sum,
                                            .debits_held = sum,
                                            .credits_held = sum};
    answer_head_write(&call.answer, &head);
    for (uint32_t i = 0; i < COUNT; i++) {
        currency_shown_write(&call.answer, &currency);
    }
    const uint64_t cursor = page_cursor(0);
    assert_int_equal(cursor, 50 + times_in_reply("\"currency\""));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_longest_answer_to_a_batch_has_all_outcomes),
        cmocka_unit_test(a_page_ends_at_its_bound_and_goes_on_behind_it),
    };
    return cmocka_run_group_tests(tests, render_rig_open, render_rig_close);
}
