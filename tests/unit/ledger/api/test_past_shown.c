/* Views of the past come back as they were written, and damage is refused. */
#include "ledger/api/past_shown.h"

#include "base/check.h"
#include "tests/support/check.h"

static struct buffer out;

static int set_up(void **state)
{
    (void)state;
    buffer_init(&out, 1024);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    buffer_deinit(&out);
    return 0;
}

static struct reader written(void)
{
    return reader_of(out.data, out.size);
}

static void an_account_comes_back(void **state)
{
    (void)state;
    const struct account_past view = {.id = TEXT("alice"),
                                      .currency = TEXT("EUR"),
                                      .scale = 2,
                                      .debit_normal = true,
                                      .posted = -7,
                                      .held = 6,
                                      .entries = 3,
                                      .seq = 9,
                                      .time_ns = 77};
    struct account_past back;
    account_past_write(&out, &view);
    struct reader reader = written();
    check_ok(account_past_read(&reader, &back));
    assert_true(text_equal(back.id, view.id) && text_equal(back.currency, view.currency));
    assert_true(back.scale == 2 && back.debit_normal && back.posted == -7 && back.entries == 3);
    assert_true(back.held == 6 && back.seq == 9 && back.time_ns == 77 && reader_left(&reader) == 0);
    for (size_t size = 0; size < out.size; size++) {
        reader = reader_of(out.data, size);
        check_status(account_past_read(&reader, &back), STATUS_INVALID);
    }
    out.data[out.size - 8 - 1 - 1 - 1 - 1 - 1] = 2; /* the side */
    reader = written();
    check_status(account_past_read(&reader, &back), STATUS_INVALID);
}

static void a_statement_comes_back(void **state)
{
    (void)state;
    const struct statement_head head = {
        .id = TEXT("alice"), .currency = TEXT("EUR"), .scale = 2, .opening = 5, .closing = -6};
    const struct line_shown line = {.seq = 9,
                                    .time_ns = 77,
                                    .payment = {.bytes = {1}},
                                    .refund = true,
                                    .original = {.bytes = {2}},
                                    .original_reference = TEXT("order 6"),
                                    .reference = TEXT("order 7"),
                                    .counterpart = TEXT("shop"),
                                    .debits = 3,
                                    .credits = 4,
                                    .posted = -6};
    struct statement_head head_back;
    struct line_shown back;
    statement_head_write(&out, &head);
    const size_t head_size = out.size;
    line_shown_write(&out, &line);
    struct reader reader = written();
    check_ok(statement_head_read(&reader, &head_back));
    assert_true(text_equal(head_back.id, head.id) && head_back.scale == 2);
    assert_true(head_back.opening == 5 && head_back.closing == -6);
    check_ok(line_shown_read(&reader, &back));
    assert_true(back.seq == 9 && back.time_ns == 77 && uuid_equal(&back.payment, &line.payment));
    assert_true(back.refund && uuid_equal(&back.original, &line.original));
    assert_true(text_equal(back.reference, line.reference));
    assert_true(text_equal(back.original_reference, line.original_reference));
    assert_true(text_equal(back.counterpart, line.counterpart));
    assert_true(back.debits == 3 && back.credits == 4 && back.posted == -6);
    for (size_t size = head_size; size < out.size; size++) {
        reader = reader_of(out.data + head_size, size - head_size);
        check_status(line_shown_read(&reader, &back), STATUS_INVALID);
    }
    out.data[out.size - 2] = 0; /* credits: one that moves nothing is no line */
    out.data[out.size - 3] = 0;
    reader = reader_of(out.data + head_size, out.size - head_size);
    check_status(line_shown_read(&reader, &back), STATUS_INVALID);
}

#define TEST_CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST_CASE(an_account_comes_back),
        TEST_CASE(a_statement_comes_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
