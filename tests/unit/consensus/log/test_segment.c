#include "consensus/log/segment.h"

#include "base/bytes.h"
#include "consensus/raft/offline.h"
#include "tests/support/check.h"

#include <stdio.h>
#include <string.h>

enum { SECTOR = SEGMENT_SECTOR_BYTES, BATCHES = 8, SAMPLE_BYTES = 16 * SECTOR };

struct sample {
    uint8_t bytes[SAMPLE_BYTES];
    size_t ends[BATCHES + 1];     /* of so many batches */
    uint64_t counts[BATCHES + 1]; /* their entries */
};

static uint32_t sum_of(const uint8_t *bytes, size_t size)
{
    uint32_t sum = 0;
    for (size_t i = 0; i < size * 8; i++) {
        const bool differs = sum >> 31 != (((uint32_t)bytes[i / 8] >> (7 - i % 8)) & 1U);
        sum = (sum << 1) ^ (differs ? 0x04c11db7U : 0);
    }
    return sum;
}

static struct sample sample_make(uint64_t *seed)
{
    struct sample sample = {.bytes = {1}};
    size_t at = 8;
    for (size_t i = 1; i <= BATCHES; i++) {
        const size_t count = 1 + test_random(seed) % 4;
        const size_t size = 8 * (1 + test_random(seed) % 24);
        uint8_t *batch = sample.bytes + at;
        put_u64(batch + 8, count);
        for (size_t k = 1; k <= count; k++) {
            put_u64(batch + 16 * k, 1);
            batch[16 * k + 8] = 1;
            put_u32(batch + 16 * k + 12, (uint32_t)size);
        }
        uint8_t *data = batch + 16 + 16 * count;
        memset(data, 0x55, count * size);
        put_u32(batch, sum_of(batch + 8, 8 + 16 * count));
        put_u32(batch + 4, sum_of(data, count * size));
        at += 16 + count * (16 + size);
        sample.ends[i] = at;
        sample.counts[i] = sample.counts[i - 1] + count;
    }
    return sample;
}

static void each_flipped_bit_and_each_cut_within_a_batch_is_noticed(void **state)
{
    (void)state;
    uint64_t seed = 1;
    struct sample sample = sample_make(&seed);
    size_t before = 0;
    for (size_t at = 0; at < sample.ends[BATCHES]; at++) {
        before += at == sample.ends[before + 1];
        assert_int_equal(segment_judge(sample.bytes, at).state,
                         at == sample.ends[before] ? SEGMENT_WHOLE : SEGMENT_CUT);
        for (unsigned bit = 0; bit < 8; bit++) {
            sample.bytes[at] ^= (uint8_t)(1U << bit);
            const struct segment_verdict found = segment_judge(sample.bytes, SAMPLE_BYTES);
            assert_true(found.state == SEGMENT_DAMAGED || found.state == SEGMENT_CUT);
            assert_int_equal(found.whole_size, sample.ends[before]);
            sample.bytes[at] ^= (uint8_t)(1U << bit);
        }
    }
}

static void no_torn_write_is_taken_for_damage(void **state)
{
    (void)state;
    uint64_t seed = test_seed();
    for (int round = 0; round < 5000; round++) {
        struct sample sample = sample_make(&seed);
        const size_t begin = sample.ends[test_random(&seed) % BATCHES];
        for (size_t at = begin; at < SAMPLE_BYTES; at += SECTOR - at % SECTOR) {
            if (test_random(&seed) % 3 == 0) {
                memset(sample.bytes + at, 0, SECTOR - at % SECTOR);
            }
        }
        const struct segment_verdict found = segment_judge(sample.bytes, SAMPLE_BYTES);
        assert_true(found.state == SEGMENT_WHOLE || found.state == SEGMENT_TORN);
        assert_true(found.whole_size >= begin);
    }
}

static void put(const char *dir, const char *name, const uint8_t *bytes, size_t size)
{
    char path[600];
    (void)snprintf(path, sizeof(path), "%s/%s", dir, name);
    FILE *file = fopen(path, "wbe");
    assert_non_null(file);
    assert_int_equal(fwrite(bytes, 1, size, file), size);
    assert_int_equal(fclose(file), 0);
}

/* How many entries raft loads from two segments, of which the second has this size; 0: refused. */
static uint64_t loaded(const struct sample *first, const struct sample *second, size_t size)
{
    char *dir = test_dir_make();
    put(dir, "open-9", first->bytes, SAMPLE_BYTES);
    put(dir, "open-10", second->bytes, size);
    char error[1024];
    struct log_reading reading = {0};
    const enum status status = consensus_log_read(dir, &reading, error, sizeof(error));
    assert_int_equal(status, reading.end.index > 0 ? STATUS_OK : STATUS_CORRUPT);
    test_dir_remove(dir);
    return reading.end.index;
}

static void raft_loads_what_a_crash_leaves_and_nothing_else(void **state)
{
    (void)state;
    uint64_t seed = 1;
    const struct sample whole = sample_make(&seed);
    const size_t end = whole.ends[BATCHES];
    const uint64_t all = whole.counts[BATCHES];
    assert_int_equal(loaded(&whole, &whole, 0), all);
    assert_int_equal(loaded(&whole, &whole, end), 2 * all);
    assert_int_equal(loaded(&whole, &whole, end + 8), 2 * all);
    assert_int_equal(loaded(&whole, &whole, end - 20), 0);
    struct sample torn = whole;
    memset(torn.bytes + whole.ends[2], 0, SECTOR - whole.ends[2] % SECTOR);
    assert_int_equal(loaded(&whole, &torn, SAMPLE_BYTES), all + whole.counts[2]);
    assert_int_equal(loaded(&torn, &whole, SAMPLE_BYTES), 0);
    memset(torn.bytes, 0, SECTOR);
    assert_int_equal(loaded(&whole, &torn, SAMPLE_BYTES), all);
}

/* libraft continues one checksum over the entries of a batch. */
static void a_checksum_continues_at_any_byte(void **state)
{
    (void)state;
    uint8_t bytes[100] = {0};
    for (size_t size = 0; size < sizeof(bytes); size++) {
        for (size_t cut = 0; cut <= size; cut++) {
            const uint32_t first = segment_checksum(bytes, cut);
            assert_int_equal(segment_checksum_add(bytes + cut, size - cut, first),
                             sum_of(bytes, size));
        }
        bytes[size] = (uint8_t)(size * 167 + 13);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_flipped_bit_and_each_cut_within_a_batch_is_noticed),
        cmocka_unit_test(no_torn_write_is_taken_for_damage),
        cmocka_unit_test(raft_loads_what_a_crash_leaves_and_nothing_else),
        cmocka_unit_test(a_checksum_continues_at_any_byte),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
