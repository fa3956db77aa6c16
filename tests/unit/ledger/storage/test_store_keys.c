/* The indexes of ids and references against an array, with runs of a few keys. */
#include "base/check.h"
#include "ledger/storage/store_internal.h"
#include "tests/support/store_rig.h"

#include <endian.h>
#include <string.h>
#include <unistd.h>

enum { KEYS = 3000, READERS = 3 };

/* Sorted. A model has the value of each, or 0. */
static struct row_key keys[KEYS];
static enum table table;
static uint64_t dice;

static uint64_t below(uint64_t bound)
{
    return test_random(&dice) % bound;
}

static int keys_order(const void *a, const void *b)
{
    return key_compare(table, row_key_text(a), row_key_text(b));
}

/* References have all sizes and long common prefixes. The last two bytes make each key unique. */
static void keys_make(enum table of)
{
    table = of;
    for (int i = 0; i < KEYS; i++) {
        const bool id = table == TABLE_PAYMENT_IDS;
        const size_t size = id ? 16 : 2 + below(below(8) == 0 ? KEY_BYTES_MAX - 1 : 12);
        for (size_t k = 0; k < size; k++) {
            keys[i].bytes[k] = (uint8_t)(id ? below(256) : 255 * (below(10) == 0 ? 1U : 0U));
        }
        if (id && below(3) == 0) { /* they pass for ordered by time, but come in any order */
            put_u32(keys[i].bytes, (uint32_t)(0x70 + below(20) / 19));
        }
        put_u16(keys[i].bytes + size - 2, (uint16_t)i);
        keys[i].size = (uint8_t)size;
    }
    qsort(keys, KEYS, sizeof(keys[0]), keys_order);
}

static void reopen(struct store_rig *rig)
{
    store_close(rig->store);
    rig->store = store_rig_open(rig->dir, 4 * (uint64_t)STORE_RIG_MAP_BYTES, false);
}

static void sizes_set(struct store_rig *rig, uint32_t run_keys, uint32_t drain_runs)
{
    store_sizes.small_run_keys = (run_keys + 4) / 5;
    store_sizes.run_keys = run_keys;
    store_sizes.drain_runs = drain_runs;
    store_sizes.key_block_bytes = 100;
    reopen(rig);
}

static struct store_txn *writer(struct store_rig *rig)
{
    struct store_txn *txn = NULL;
    check_ok(store_write_begin(rig->store, &txn));
    return txn;
}

static void commit(struct store_rig *rig)
{
    check_ok(store_write_commit(rig->store, &(struct position){.level = 1}));
}

static enum status put(struct store_txn *txn, uint64_t at, uint64_t value, unsigned flags)
{
    return store_put(txn, table, store_text_value(row_key_text(&keys[at])), key_of_number(&value),
                     flags);
}

/* 0: absent. UINT64_MAX: an error. */
static uint64_t get(struct store_txn *txn, uint64_t at)
{
    uint64_t value = 0;
    const enum status status = store_value(txn, table, row_key_text(&keys[at]), &value);
    return status == STATUS_OK ? value : status == STATUS_NOT_FOUND ? 0 : UINT64_MAX;
}

static void check_next(struct store_txn *txn, const uint64_t *model, uint64_t at)
{
    struct store_row row;
    const enum status status = store_next(txn, table, row_key_text(&keys[at]), &row);
    do {
        at++;
    } while (at < KEYS && model[at] == 0);
    check_status(status, at < KEYS ? STATUS_OK : STATUS_NOT_FOUND);
    assert_true(at == KEYS || text_equal(row.key, row_key_text(&keys[at])));
}

static void check_all(struct store_txn *txn, const uint64_t *model)
{
    struct store_walk walk = {.table = table};
    struct store_row row;
    uint64_t count = 0;
    check_ok(store_count(txn, table, &count));
    for (uint64_t at = 0; at < KEYS; at++) {
        assert_int_equal(get(txn, at), model[at]);
        if (model[at] != 0) {
            check_ok(store_walk_next(txn, &walk, &row));
            assert_true(text_equal(row.key, row_key_text(&keys[at])));
            assert_int_equal(number_of(row.value), model[at]);
            count--;
        }
        if (below(500) == 0) {
            check_next(txn, model, below(KEYS));
        }
    }
    check_status(store_walk_next(txn, &walk, &row), STATUS_NOT_FOUND);
    assert_int_equal(count, 0);
}

static struct reader_state {
    struct store_txn *txn;
    uint64_t model[KEYS];
} readers[READERS];

static void reader_end(struct reader_state *reader)
{
    if (reader->txn != NULL) {
        check_all(reader->txn, reader->model);
        store_read_end(reader->txn);
        reader->txn = NULL;
    }
}

static void readers_end(void)
{
    for (int i = 0; i < READERS; i++) {
        reader_end(&readers[i]);
    }
}

static void write_one(struct store_txn *txn, uint64_t *model, uint64_t value)
{
    const uint64_t at = below(KEYS);
    if (below(4) != 0) { /* a put relies on a look-up just before it, if there was one */
        assert_int_equal(get(txn, at), model[at]);
    }
    if (model[at] != 0 && table == TABLE_PAYMENT_IDS) {
        check_status(put(txn, at, value, MDB_NOOVERWRITE), STATUS_CORRUPT);
        return;
    }
    check_ok(put(txn, at, value, table == TABLE_PAYMENT_IDS ? MDB_NOOVERWRITE : 0));
    model[at] = value;
    assert_int_equal(get(txn, at), value);
}

static void run_model(struct store_rig *rig, enum table of, uint32_t run_keys, uint32_t drain_runs)
{
    static uint64_t model[KEYS];
    static uint64_t committed[KEYS];
    memset(model, 0, sizeof(model));
    memset(committed, 0, sizeof(committed));
    keys_make(of);
    sizes_set(rig, run_keys, drain_runs);
    for (uint64_t round = 1; round <= 100; round++) {
        for (uint64_t i = below(100); i > 0; i--) {
            write_one(writer(rig), model, round * 100 + i);
        }
        check_next(writer(rig), model, below(KEYS));
        const uint64_t end = below(20);
        if (end == 0) {
            readers_end();
            reopen(rig);
        } else if (end < 3) {
            store_write_abort(rig->store);
        } else {
            commit(rig);
            memcpy(committed, model, sizeof(model));
        }
        memcpy(model, committed, sizeof(model));
        if (below(8) == 0) {
            struct reader_state *reader = &readers[below(READERS)];
            reader_end(reader);
            check_ok(store_read_begin(rig->store, &reader->txn));
            memcpy(reader->model, model, sizeof(model));
        }
    }
    readers_end();
    reopen(rig);
    struct store_txn *txn = NULL;
    struct runs *runs = NULL;
    check_ok(store_read_begin(rig->store, &txn));
    check_all(txn, model);
    check_ok(keys_runs(txn, table, &runs));
    assert_true(runs->first > 0); /* some were drained */
    assert_true(table == TABLE_PAYMENT_IDS ? runs->ordered_keys > 100 : runs->ordered_keys == 0);
    assert_true(runs->next - runs->first <= drain_runs + drain_runs / KEY_DRAIN_PACE + 2);
    store_read_end(txn);
}

static void runs_of_some_blocks_agree_with_the_model(void **state)
{
    run_model(*state, TABLE_PAYMENT_IDS, 20, 8);
    run_model(*state, TABLE_REFERENCES, 30, 4);
}

static void the_most_runs_agree_with_the_model(void **state)
{
    run_model(*state, TABLE_PAYMENT_IDS, 2, KEY_DRAIN_RUNS);
    run_model(*state, TABLE_REFERENCES, 1, KEY_DRAIN_RUNS);
}

static void fill(struct store_rig *rig, uint64_t *model, uint64_t from, uint64_t to)
{
    for (uint64_t i = from; i < to; i++) {
        const uint64_t at = i * 7 % KEYS;
        check_ok(put(writer(rig), at, i + 1, 0));
        model[at] = i + 1;
    }
    commit(rig);
}

static void an_old_reader_outlives_the_filters_of_its_runs(void **state)
{
    struct store_rig *rig = *state;
    static uint64_t model[KEYS];
    keys_make(TABLE_REFERENCES);
    sizes_set(rig, 2, 16);
    fill(rig, model, 0, 30);
    check_ok(store_read_begin(rig->store, &readers[0].txn));
    memcpy(readers[0].model, model, sizeof(model));
    fill(rig, model, 30, 4 * KEY_FILTER_RUNS);
    readers_end();
}

static void ids_in_time_order_make_only_one_small_run(void **state)
{
    struct store_rig *rig = *state;
    struct runs *runs = NULL;
    keys_make(TABLE_PAYMENT_IDS);
    sizes_set(rig, 11, 16);
    for (uint64_t at = 0; at < KEYS; at++) { /* each five in reverse order */
        put_u64(keys[at].bytes, htobe64((at / 1000) << 32 | (at / 5 * 5 + 4 - at % 5)));
    }
    for (uint64_t at = 0; at < KEYS; at++) {
        assert_int_equal(get(writer(rig), at), 0);
        check_ok(put(writer(rig), at, at + 1, MDB_NOOVERWRITE));
        const uint64_t earlier = at - below(at < 30 ? at + 1 : 30);
        assert_int_equal(get(writer(rig), earlier), earlier + 1);
    }
    commit(rig);
    check_ok(keys_runs(writer(rig), table, &runs));
    assert_true(runs->small == 1 && runs->next == 0);
    uint64_t blocks = 0;
    check_ok(store_count_plain(writer(rig), TABLE_ORDERED_IDS, &blocks));
    assert_in_range(blocks, KEYS / 4, KEYS * 2 / 5); /* a full block has a link and three ids */
    for (uint64_t at = 0; at < KEYS; at++) {
        assert_int_equal(get(writer(rig), at), at + 1);
    }
}

static void put_if_new(struct store_rig *rig, uint64_t *model, uint64_t at)
{
    if (at < KEYS && model[at] == 0) {
        check_ok(put(writer(rig), at, at + 1, MDB_NOOVERWRITE));
        model[at] = at + 1;
    }
}

/* Time passes ids that came early: single ones, which settle, and groups, which count as ordered.
 */
static void no_gap_hides_an_id(void **state)
{
    enum { PER_LEAD = 64, NEAR = 30 };
    struct store_rig *rig = *state;
    static uint64_t model[KEYS];
    uint64_t in_gaps = 0;
    keys_make(TABLE_PAYMENT_IDS);
    sizes_set(rig, 4, 2);
    for (uint64_t at = 0; at < KEYS; at++) { /* each two have the same prefix */
        put_u64(keys[at].bytes, htobe64((1 + at / PER_LEAD) << 32 | at / 2));
    }
    for (uint64_t now = NEAR; now + NEAR < KEYS; now++) {
        put_if_new(rig, model, now - below(4));
        const uint64_t early = now + below(below(2) == 0 ? 2 * PER_LEAD : KEYS);
        for (uint64_t i = below(15) != 0 ? 0 : below(3) != 0 ? 1 : 3; i > 0; i--) {
            put_if_new(rig, model, early + i);
        }
        for (uint64_t at = now - NEAR; at < now + NEAR; at++) {
            assert_int_equal(get(writer(rig), at), model[at]);
        }
        const struct key_index *index = keys_index(writer(rig), table);
        in_gaps += index->ordered.gap_high != 0 && index->settled.gap_high != 0 ? 1 : 0;
        if (below(30) == 0) {
            commit(rig);
        }
    }
    assert_true(in_gaps > KEYS / 4);
}

static void a_commit_may_come_between_a_look_up_and_its_put(void **state)
{
    struct store_rig *rig = *state;
    keys_make(TABLE_PAYMENT_IDS);
    sizes_set(rig, 8, 16);
    for (uint64_t at = 0; at < 100; at++) {
        put_u32(keys[at].bytes, 0x70);
        assert_int_equal(get(writer(rig), at), 0);
        commit(rig);
        check_ok(put(writer(rig), at, at + 1, MDB_NOOVERWRITE));
        assert_int_equal(get(writer(rig), at), at + 1);
    }
}

static void a_filter_has_few_false_positives(void **state)
{
    (void)state;
    enum { COUNT = 4096 };
    struct key_filter filter;
    uint32_t hits = 0;
    key_filter_init(&filter, COUNT);
    assert_true(key_filter_begin(&filter, 0));
    for (uint64_t i = 0; i < COUNT; i++) {
        key_filter_add(&filter, key_of_number(&i));
    }
    key_filter_end(&filter, 0);
    for (uint64_t i = 0; i < 100 * (uint64_t)COUNT; i++) {
        const uint64_t hash = key_filter_hash(&filter, key_of_number(&i));
        const uint64_t runs = key_filter_runs(&filter, hash, 0, 0, 1);
        assert_true(i >= COUNT || runs == 1);
        hits += (uint32_t)runs;
    }
    assert_true(hits < COUNT + COUNT / 10); /* one in a thousand of the others */
    key_filter_deinit(&filter);
}

static void loaded_filters_equal_those_that_were_added_one_by_one(void **state)
{
    (void)state;
    enum { FIRST = 70, NEXT = FIRST + KEY_FILTER_RUNS + 9, RUN_KEYS = 50 };
    struct key_filter filters[2];
    key_filter_init(&filters[0], RUN_KEYS);
    key_filter_init(&filters[1], RUN_KEYS);
    filters[1].seed = filters[0].seed;
    for (uint64_t run = FIRST; run < NEXT; run++) {
        for (int loads = 0; loads < 2; loads++) {
            assert_true(key_filter_begin(&filters[loads], run));
            for (uint64_t i = run * RUN_KEYS; i < (run + 1) * RUN_KEYS; i++) {
                key_filter_add(&filters[loads], key_of_number(&i));
            }
            (loads ? key_filter_load : key_filter_end)(&filters[loads], run);
        }
    }
    key_filter_interleave(&filters[1]);
    assert_memory_equal(filters[0].used, filters[1].used, sizeof(filters[0].used));
    for (uint64_t i = 0; i < (uint64_t)NEXT * RUN_KEYS; i++) {
        const uint64_t hash = key_filter_hash(&filters[0], key_of_number(&i));
        const uint64_t group = i / RUN_KEYS / KEY_GROUP_RUNS;
        assert_int_equal(key_filter_runs(&filters[1], hash, group, FIRST, NEXT),
                         key_filter_runs(&filters[0], hash, group, FIRST, NEXT));
    }
    key_filter_deinit(&filters[0]);
    key_filter_deinit(&filters[1]);
}

enum { OLD_KEYS = 1600 };

/* Restarts just as a drain begins, and reads a first piece of the old tree. */
static struct key_index *old_filter_begin(struct store_rig *rig, uint64_t *model)
{
    keys_make(TABLE_REFERENCES);
    sizes_set(rig, 20, 20);
    fill(rig, model, 0, OLD_KEYS - 1);
    reopen(rig);
    fill(rig, model, OLD_KEYS - 1, OLD_KEYS);
    struct key_index *index = keys_index(writer(rig), table);
    assert_true(index->old.seen > 0 && !index->old.trusted);
    return index;
}

static void the_old_filter_has_the_keys_that_are_drained_while_it_is_built(void **state)
{
    static uint64_t model[KEYS];
    const struct key_index *index = old_filter_begin(*state, model);
    for (uint64_t from = OLD_KEYS; from < OLD_KEYS + 600; from += 40) {
        fill(*state, model, from, from + 40);
        for (uint64_t at = 0; at < KEYS; at++) {
            assert_int_equal(get(writer(*state), at), model[at]);
        }
    }
    uint64_t passed = 0;
    for (uint64_t i = 0; i < 1000; i++) {
        passed += keys_old_may_have(&index->old, test_random(&dice)) ? 1 : 0;
    }
    assert_in_range(passed, 0, 100);
}

/* LMDB counts a key that the reading never meets, as with a stale page. */
static void an_old_tree_with_a_hidden_key_is_corrupt(void **state)
{
    static uint64_t model[KEYS];
    const struct key_index *index = old_filter_begin(*state, model);
    const struct text lowest = {"\0", 1};
    uint64_t value = 7;
    check_ok(store_put(writer(*state), TABLE_OLD_REFERENCES, store_text_value(lowest),
                       key_of_number(&value), 0));
    check_status(keys_old_read(writer(*state), table, OLD_KEYS), STATUS_CORRUPT);
    assert_non_null(strstr(store_damage(writer(*state)->store), "LMDB counts other rows"));
    assert_false(index->old.trusted);
    check_ok(store_value(writer(*state), table, lowest, &value));
}

static uint64_t flipped_model[KEYS];

static bool keys_right(struct store_txn *txn)
{
    bool right = true;
    for (uint64_t at = 0; right && at < KEYS; at++) {
        const uint64_t value = flipped_model[at] != 0 ? get(txn, at) : UINT64_MAX;
        right = value == flipped_model[at] || value == UINT64_MAX;
    }
    return right;
}

static bool keys_read_right(struct store *store)
{
    struct store_txn *txn = NULL;
    return (store_read_begin(store, &txn) != STATUS_OK || keys_right(txn)) &&
           (store_write_begin(store, &txn) != STATUS_OK || keys_right(txn));
}

static void a_flipped_bit_never_hides_a_key_of_a_run(void **state)
{
    keys_make(TABLE_REFERENCES);
    sizes_set(*state, 100, 16);
    fill(*state, flipped_model, 0, 570); /* every part but the old tree has keys */
    assert_true(store_rig_flip_bits(*state, 300, keys_read_right) > 20);
}

static void a_missing_block_of_ordered_ids_is_noticed(void **state)
{
    struct store_rig *rig = *state;
    static uint64_t model[KEYS];
    struct store_row block;
    keys_make(TABLE_PAYMENT_IDS);
    for (uint64_t at = 0; at < KEYS; at++) {
        put_u64(keys[at].bytes, htobe64(at));
    }
    sizes_set(rig, 10, 16);
    fill(rig, model, 0, 200);
    const uint64_t hidden[] = {3 * 7, 100 * 7, 199 * 7}; /* from the first block to the last */
    for (size_t i = 0; i < ARRAY_COUNT(hidden); i++) {
        const struct text id = row_key_text(&keys[hidden[i]]);
        check_ok(keys_block(writer(rig), TABLE_ORDERED_IDS, 0, id, false, &block));
        check_ok(keys_block_delete(writer(rig), TABLE_ORDERED_IDS, 0,
                                   (struct text){block.key.data + RUN_NUMBER_BYTES, id.size}));
        uint64_t errors = 0;
        for (uint64_t at = 0; at < KEYS; at++) {
            const uint64_t value = get(writer(rig), at);
            assert_true(value == model[at] || value == UINT64_MAX);
            errors += value == UINT64_MAX ? 1 : 0;
        }
        assert_in_range(errors, 1, 4 * 7);
        store_write_abort(rig->store);
    }
}

/* Writes the table's fifth leaf over its second one, and gives the last id of the first. */
static void leaf_misplace(struct store_rig *rig, enum table part, struct row_key *id)
{
    const size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE);
    const uint8_t *leaves[5] = {0};
    struct store_row row = {0};
    for (size_t count = 0; count < ARRAY_COUNT(leaves);) {
        check_ok(store_next(writer(rig), part, row.key, &row));
        const uint8_t *page = (const uint8_t *)row.key.data - (uintptr_t)row.key.data % page_bytes;
        if (count == 0 || page != leaves[count - 1]) {
            leaves[count++] = page;
        }
        if (count == 1 && row.key.size >= sizeof(struct uuid)) {
            const char *end = row.key.data + row.key.size;
            row_key_set(id, (struct text){end - sizeof(struct uuid), sizeof(struct uuid)});
        }
    }
    int file = -1;
    assert_int_equal(mdb_env_get_fd(rig->store->env, &file), MDB_SUCCESS);
    const off_t offset = (off_t)(get_u64(leaves[1]) * page_bytes); /* it begins with its number */
    assert_int_equal(pwrite(file, leaves[4], page_bytes, offset), page_bytes);
}

static void check_misplaced_leaf(struct store_rig *rig, enum table part, struct runs runs)
{
    static uint64_t model[KEYS];
    struct row_key id = {0};
    struct key_reach reach = {0};
    keys_make(TABLE_PAYMENT_IDS);
    sizes_set(rig, part == TABLE_OLD_IDS ? 10 : KEYS / 2, 2);
    fill(rig, model, 0, KEYS);
    leaf_misplace(rig, part, &id);
    check_status(keys_settled_gap(writer(rig), &runs, row_key_text(&id), &reach), STATUS_CORRUPT);
    assert_int_equal(reach.gap_high, 0);
}

static void a_misplaced_leaf_of_the_old_tree_widens_no_gap(void **state)
{
    check_misplaced_leaf(*state, TABLE_OLD_IDS, (struct runs){0});
}

static void a_misplaced_leaf_of_a_run_widens_no_gap(void **state)
{
    check_misplaced_leaf(*state, TABLE_ID_RUNS, (struct runs){.next = 1});
}

#define STORE_TEST(test)                                                                           \
    cmocka_unit_test_setup_teardown(test, store_rig_set_up, store_rig_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORE_TEST(runs_of_some_blocks_agree_with_the_model),
        STORE_TEST(the_most_runs_agree_with_the_model),
        STORE_TEST(an_old_reader_outlives_the_filters_of_its_runs),
        STORE_TEST(ids_in_time_order_make_only_one_small_run),
        STORE_TEST(no_gap_hides_an_id),
        STORE_TEST(a_misplaced_leaf_of_the_old_tree_widens_no_gap),
        STORE_TEST(a_misplaced_leaf_of_a_run_widens_no_gap),
        STORE_TEST(a_commit_may_come_between_a_look_up_and_its_put),
        cmocka_unit_test(a_filter_has_few_false_positives),
        cmocka_unit_test(loaded_filters_equal_those_that_were_added_one_by_one),
        STORE_TEST(the_old_filter_has_the_keys_that_are_drained_while_it_is_built),
        STORE_TEST(an_old_tree_with_a_hidden_key_is_corrupt),
        STORE_TEST(a_flipped_bit_never_hides_a_key_of_a_run),
        STORE_TEST(a_missing_block_of_ordered_ids_is_noticed),
    };
    dice = test_seed();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
