/* Who has written wants to hear that it came; who has not may hear nothing for ever. */
#include "base/limits.h"
#include "consensus/transport/receipt.h"
#include "tests/support/check.h"

static const uint8_t receipts[] = {RECEIPT_BYTE, RECEIPT_BYTE};

/* For how long nothing came when it is taken for lost; 0: not within a minute. */
static uint32_t missing_after_ms(struct receipt *receipt)
{
    for (uint32_t waited_ms = PEER_WATCH_MS; waited_ms <= 60000; waited_ms += PEER_WATCH_MS) {
        if (receipt_is_missing(receipt)) {
            return waited_ms;
        }
    }
    return 0;
}

static void only_what_was_written_is_waited_for(void **state)
{
    (void)state;
    struct receipt receipt = {0};
    assert_int_equal(missing_after_ms(&receipt), 0);
    receipt.awaited = true;
    assert_int_equal(missing_after_ms(&receipt), PEER_STALL_MS);
}

static void a_receipt_begins_the_wait_anew(void **state)
{
    (void)state;
    struct receipt receipt = {.awaited = true, .silent_ms = PEER_STALL_MS - PEER_WATCH_MS};
    assert_true(receipt_take(&receipt, receipts, sizeof receipts));
    assert_false(receipt_is_missing(&receipt));
    receipt.awaited = true;
    assert_int_equal(missing_after_ms(&receipt), PEER_STALL_MS);
}

static void anything_else_is_no_receipt(void **state)
{
    (void)state;
    static const uint8_t bytes[] = {RECEIPT_BYTE, 1};
    struct receipt receipt = {.awaited = true};
    assert_false(receipt_take(&receipt, bytes, sizeof bytes));
    assert_true(receipt.awaited);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_what_was_written_is_waited_for),
        cmocka_unit_test(a_receipt_begins_the_wait_anew),
        cmocka_unit_test(anything_else_is_no_receipt),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
