#include "ledger/storage/key_batch.h"

#include "ledger/model/table.h"
#include "tests/support/check.h"

static struct key_batch batch;

/* Keys share `shared` bytes, and then have many zeros and ties. Their value is their number. */
static void fill(uint64_t *dice, uint32_t count, size_t shared)
{
    key_batch_clear(&batch);
    while (batch.count < count) {
        char bytes[64];
        const struct text key = {bytes, shared + 1 + test_random(dice) % 20};
        for (size_t i = 0; i < key.size; i++) {
            bytes[i] = (char)(i < shared ? 'a' : test_random(dice) % 4 == 0 ? -1 : 0);
        }
        const uint64_t hash = key.size; /* most hashes are equal */
        const uint64_t number = batch.count;
        if (key_batch_find(&batch, hash, key) == NULL) {
            assert_true(key_batch_add(&batch, hash, key, key_of_number(&number), number % 3 == 0));
            assert_memory_equal(key_batch_find(&batch, hash, key), &number, sizeof(number));
        }
    }
}

static void every_key_comes_once_in_order_with_its_value(void **state)
{
    (void)state;
    uint64_t dice = test_seed();
    const uint32_t counts[] = {1, 2, 3, 7, 8, 9, 1000, KEY_SMALL_RUN_KEYS};
    key_batch_init(&batch);
    for (size_t round = 0; round < sizeof(counts) / sizeof(counts[0]); round++) {
        const uint32_t count = counts[round];
        bool seen[KEY_SMALL_RUN_KEYS] = {false};
        fill(&dice, count, round % 3 * 6);
        assert_int_equal(batch.by_time_count, (count + 2) / 3);
        const struct batch_key *sorted = key_batch_sort(&batch);
        struct text last = TEXT("");
        for (uint32_t i = 0; i < count; i++) {
            const struct text key = key_batch_key(&batch, &sorted[i]);
            const uint64_t number = get_u64((const uint8_t *)key.data + key.size);
            assert_true(key_compare(TABLE_REFERENCES, last, key) < 0);
            assert_true(number < count && !seen[number]);
            assert_int_equal(sorted[i].by_time, number % 3 == 0);
            seen[number] = true;
            last = key;
        }
    }
    key_batch_deinit(&batch);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_key_comes_once_in_order_with_its_value),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
