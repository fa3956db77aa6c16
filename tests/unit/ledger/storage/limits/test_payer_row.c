/* A payer's row against the array that it encodes. */
#include "ledger/storage/limits/payer_row.h"
#include "tests/support/check.h"

#include <string.h>

enum { ACCOUNT = 7 };

#define DAY_NS (INT64_C(86400) * 1000000000)

static uint64_t dice;

static struct counter counter_draw(uint64_t rule_seq)
{
    const u128 wide = (u128)test_random(&dice) << 64 | test_random(&dice);
    const int64_t day = (int64_t)(test_random(&dice) % 100000);
    return (struct counter){.rule_seq = rule_seq,
                            .account = ACCOUNT,
                            .changed_seq = SEQ_MAX - test_random(&dice) % 100,
                            .resets_ns = day % 3 == 0 ? INT64_MAX : day * DAY_NS,
                            .used = wide >> 1 >> test_random(&dice) % 128};
}

static void counter_check(struct text row, const struct counter *wanted)
{
    struct counter found;
    assert_true(payer_row_get(row, wanted->rule_seq, ACCOUNT, &found));
    assert_true(found.account == ACCOUNT && found.changed_seq == wanted->changed_seq &&
                found.resets_ns == wanted->resets_ns && found.used == wanted->used);
}

static void a_replaced_counter_leaves_the_others_alone(void **state)
{
    (void)state;
    for (uint32_t round = 0; round < 2000; round++) {
        struct payer payer = {.has_more = round % 2 == 0, .count = 1 + round % PAYER_COUNTERS_MAX};
        uint8_t rooms[3][PAYER_ROW_BYTES_MAX];
        for (uint32_t i = 0; i < payer.count; i++) {
            payer.counters[i] = counter_draw(SEQ_MAX / 2 + i);
        }
        const struct text before = payer_row_write(rooms[0], &payer);
        struct counter *changed = &payer.counters[test_random(&dice) % payer.count];
        *changed = counter_draw(changed->rule_seq);
        const struct text after = payer_row_replace(rooms[1], before, changed);
        assert_true(text_equal(after, payer_row_write(rooms[2], &payer)));
        for (uint32_t i = 0; i < payer.count; i++) {
            counter_check(after, &payer.counters[i]);
        }
        struct payer read;
        assert_true(payer_row_read(after, ACCOUNT, &read));
        assert_true(read.count == payer.count && read.has_more == payer.has_more);
    }
}

static void the_empty_row_has_no_counter(void **state)
{
    (void)state;
    uint8_t room[PAYER_ROW_BYTES_MAX];
    struct counter counter = counter_draw(3);
    assert_true(text_equal(payer_row_write(room, &(struct payer){0}), PAYER_ROW_EMPTY));
    assert_int_equal(payer_row_replace(room, PAYER_ROW_EMPTY, &counter).size, 0);
    assert_false(payer_row_get(PAYER_ROW_EMPTY, 3, ACCOUNT, &counter));
}

static void a_row_that_is_cut_or_too_long_is_not_valid(void **state)
{
    (void)state;
    uint8_t room[2 * PAYER_ROW_BYTES_MAX];
    struct payer payer = {.count = 1, .counters = {counter_draw(3)}};
    const struct text row = payer_row_write(room, &payer);
    for (size_t size = 0; size < row.size; size++) {
        assert_int_equal(payer_row_read((struct text){row.data, size}, ACCOUNT, &payer), size == 1);
    }
    const size_t step = row.size - 1;
    for (size_t count = 1; count <= PAYER_COUNTERS_MAX; count++) {
        memcpy(room + 1 + count * step, room + 1, step);
        const struct text longer = {row.data, row.size + count * step};
        assert_int_equal(payer_row_read(longer, ACCOUNT, &payer), count < PAYER_COUNTERS_MAX);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_replaced_counter_leaves_the_others_alone),
        cmocka_unit_test(the_empty_row_has_no_counter),
        cmocka_unit_test(a_row_that_is_cut_or_too_long_is_not_valid)};
    dice = test_seed();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
