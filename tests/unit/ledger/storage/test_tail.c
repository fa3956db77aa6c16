/* The newest records in memory: whole, in their order, and gone without harm. */
#include "ledger/storage/tail.h"

#include "tests/support/check.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

static struct tail *tail;
static struct buffer out;

static int set_up(void **state)
{
    (void)state;
    check_ok(tail_open(&tail));
    tail_begin(tail, 10, 3);
    buffer_init(&out, 2 * TAIL_RING_BYTES);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    buffer_deinit(&out);
    tail_close(tail);
    return 0;
}

/* Records of different sizes that say their seq. */
static struct text record_of(uint64_t seq, char text[256])
{
    const int size = snprintf(text, 256, "%llu:%*s", (unsigned long long)seq, (int)(seq % 200), "");
    return (struct text){.data = text, .size = (size_t)size};
}

static void tell(uint64_t from, uint64_t to)
{
    char text[256];
    for (uint64_t seq = from; seq <= to; seq++) {
        tail_add(tail, record_of(seq, text), 0, 0);
    }
    tail_tell(tail, to, 3);
}

static uint32_t expect(uint64_t seq, size_t bytes_max)
{
    char text[256];
    buffer_clear(&out);
    const uint32_t count = tail_read(tail, seq, bytes_max, &out);
    struct reader reader = reader_of(out.data, out.size);
    for (uint32_t i = 0; i < count; i++) {
        assert_true(text_equal(read_text(&reader, 256), record_of(seq + i, text)));
    }
    assert_int_equal(reader_left(&reader), 0);
    return count;
}

static void records_are_there_once_they_are_told(void **state)
{
    (void)state;
    char text[256];
    assert_true(tail_seq(tail) == 10 && expect(10, 1000) == 0 && expect(11, 1000) == 0);
    tail_add(tail, record_of(11, text), 0, 0);
    assert_true(tail_seq(tail) == 10 && expect(11, 1000) == 0);
    tail_tell(tail, 11, 3);
    assert_true(tail_seq(tail) == 11 && expect(11, 1000) == 1);
    tell(12, 50);
    assert_int_equal(expect(11, TAIL_RING_BYTES), 40);
    assert_int_equal(expect(50, TAIL_RING_BYTES), 1);
    assert_int_equal(expect(51, TAIL_RING_BYTES), 0);
    assert_int_equal(expect(20, 0), 1); /* one at least */
    assert_in_range(expect(20, 100), 2, 4);
}

static void old_records_give_way(void **state)
{
    (void)state;
    const uint64_t newest = 3 * (uint64_t)TAIL_RECORDS_MAX;
    for (uint64_t seq = 11; seq <= newest; seq += 1000) {
        tell(seq, seq + 999);
    }
    const uint64_t last = tail_seq(tail);
    uint64_t first = last;
    while (expect(first - 1, 0) == 1) {
        first--;
    }
    assert_in_range(last - first, TAIL_RECORDS_MAX / 2, TAIL_RECORDS_MAX);
    assert_int_equal(expect(first, 2 * TAIL_RING_BYTES), last - first + 1);
    assert_int_equal(expect(11, 0), 0);
}

/* Before their places do: the ring of bytes is full first. */
static void large_records_give_way_earlier(void **state)
{
    (void)state;
    enum { SIZE = 2000, COUNT = 10000 };
    static char record[SIZE];
    uint32_t there = 0;
    for (uint64_t seq = 11; seq < 11 + COUNT; seq++) {
        (void)snprintf(record, sizeof record, "%llu", (unsigned long long)seq);
        tail_add(tail, (struct text){record, sizeof record}, 0, 0);
        tail_tell(tail, seq, 3);
    }
    for (uint64_t seq = 11; seq < 11 + COUNT; seq++) {
        buffer_clear(&out);
        if (tail_read(tail, seq, 0, &out) == 0) {
            assert_int_equal(there, 0);
            continue;
        }
        struct reader reader = reader_of(out.data, out.size);
        assert_true(strtoull(read_text(&reader, SIZE).data, NULL, 10) == seq);
        there++;
    }
    assert_int_equal(there, TAIL_RING_BYTES / SIZE);
}

static void new_accounts_have_names(void **state)
{
    (void)state;
    char text[256];
    char id[ACCOUNT_ID_BYTES_MAX];
    uint8_t size = 0;
    uint32_t currency = 0;
    struct account account = {.currency = 7};
    const uint64_t count = TAIL_ACCOUNTS_MAX + 100;
    for (uint64_t i = 1; i <= count; i++) {
        account.id_size =
            (uint8_t)snprintf(account.id, sizeof account.id, "a%llu", (unsigned long long)(3 + i));
        tail_add_account(tail, &account);
    }
    tail_add(tail, record_of(11, text), 0, 0);
    assert_false(tail_account(tail, 4 + 100, id, &size, &currency));
    tail_tell(tail, 11, 3 + count);
    assert_false(tail_account(tail, 3, id, &size, &currency));
    assert_false(tail_account(tail, 4, id, &size, &currency)); /* long ago */
    assert_false(tail_account(tail, 4 + count, id, &size, &currency));
    assert_true(tail_account(tail, 3 + count, id, &size, &currency));
    assert_int_equal(size, 5);
    assert_memory_equal(id, "a4199", 5);
    assert_int_equal(currency, 7);
}

/* An entry that is too large for it: the file will have it. */
static void what_does_not_fit_is_left_out(void **state)
{
    (void)state;
    static char large[TAIL_RING_BYTES / 4];
    tell(11, 20);
    for (int i = 0; i < 5; i++) {
        tail_add(tail, (struct text){large, sizeof large}, 0, 0);
    }
    tail_tell(tail, 25, 3);
    assert_true(tail_seq(tail) == 25 && expect(20, 0) == 0 && expect(25, 0) == 0);
    tell(26, 30);
    assert_int_equal(expect(26, TAIL_RING_BYTES), 5);
}

static _Atomic bool stopping;

static void *read_on(void *data)
{
    struct buffer own;
    char text[256];
    (void)data;
    buffer_init(&own, 2 * TAIL_RING_BYTES);
    while (!atomic_load(&stopping)) {
        const uint64_t seq = tail_seq(tail);
        buffer_clear(&own);
        const uint32_t count = tail_read(tail, seq, TAIL_PIECE_BYTES, &own);
        struct reader reader = reader_of(own.data, own.size);
        for (uint32_t i = 0; i < count; i++) {
            if (!text_equal(read_text(&reader, 256), record_of(seq + i, text))) {
                return &stopping;
            }
        }
    }
    buffer_deinit(&own);
    return NULL;
}

static void readers_see_whole_records(void **state)
{
    (void)state;
    pthread_t reader;
    void *failed = NULL;
    atomic_store(&stopping, false);
    assert_int_equal(pthread_create(&reader, NULL, read_on, NULL), 0);
    for (uint64_t seq = 11; seq <= 300000; seq += 50) {
        tell(seq, seq + 49);
    }
    atomic_store(&stopping, true);
    assert_int_equal(pthread_join(reader, &failed), 0);
    assert_null(failed);
}

static void other_accounts_are_passed_over(void **state)
{
    (void)state;
    static const uint64_t legs[][2] = {{1, 2},  {2, 1}, {1, 70}, {1, 6},
                                       {70, 1}, {0, 0}, {1, 2},  {1, 2}};
    struct tail_marks marks = {0};
    tail_marks_add(&marks, 70);
    for (size_t i = 0; i < ARRAY_COUNT(legs); i++) {
        tail_add(tail, TEXT("record"), legs[i][0], legs[i][1]);
    }
    tail_tell(tail, 18, 3);
    assert_int_equal(tail_skip(tail, 9, 18, &marks), 9); /* it is not there */
    assert_int_equal(tail_skip(tail, 11, 18, &marks), 13);
    assert_int_equal(tail_skip(tail, 14, 18, &marks), 15);
    assert_int_equal(tail_skip(tail, 16, 18, &marks), 16);
    assert_int_equal(tail_skip(tail, 17, 18, &marks), 18);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(records_are_there_once_they_are_told, set_up, tear_down),
        cmocka_unit_test_setup_teardown(old_records_give_way, set_up, tear_down),
        cmocka_unit_test_setup_teardown(large_records_give_way_earlier, set_up, tear_down),
        cmocka_unit_test_setup_teardown(new_accounts_have_names, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_does_not_fit_is_left_out, set_up, tear_down),
        cmocka_unit_test_setup_teardown(readers_see_whole_records, set_up, tear_down),
        cmocka_unit_test_setup_teardown(other_accounts_are_passed_over, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
