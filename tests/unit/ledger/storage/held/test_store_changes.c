/* The account change log against an array of counters. */
#include "base/check.h"
#include "ledger/storage/store_internal.h"
#include "tests/support/store_rig.h"

#include <string.h>

/* Accounts are this far apart, so that a few of them fill several slices. */
enum { ACCOUNTS = 60, SPACING = 300, READERS = 3 };

static uint64_t dice;

static uint64_t below(uint64_t bound)
{
    return test_random(&dice) % bound;
}

static uint64_t number_at(uint64_t at)
{
    return 1 + at * SPACING;
}

static struct store_txn *writer(struct store_rig *rig)
{
    struct store_txn *txn = NULL;
    check_ok(store_write_begin(rig->store, &txn));
    return txn;
}

static void put(struct store_rig *rig, uint64_t number, uint64_t entries, bool is_new)
{
    struct account account = store_rig_account(number, entries % 2 == 0 ? "a" : "a-longer-row");
    account.entries_count = entries;
    check_ok(store_account_put(writer(rig), &account, is_new));
}

/* 0: an error. */
static uint64_t get(struct store_txn *txn, uint64_t number)
{
    struct account account;
    return store_account(txn, number, &account) == STATUS_OK ? account.entries_count : 0;
}

static void commit(struct store_rig *rig)
{
    check_ok(store_write_commit(rig->store, &(struct position){.level = 1}));
}

static void reopen(struct store_rig *rig)
{
    store_close(rig->store);
    rig->store = store_rig_open(rig->dir, STORE_RIG_MAP_BYTES, false);
}

static uint32_t blocks(struct store_rig *rig)
{
    struct changes *changes = NULL;
    check_ok(changes_of(writer(rig), HELD_ACCOUNTS, &changes));
    return changes->total;
}

static void begin(struct store_rig *rig, uint64_t *model)
{
    store_sizes.accounts_min = 1;
    store_sizes.change_block_bytes = 300;
    store_sizes.accounts_per_block = 1000; /* 17 blocks */
    store_sizes.slice_blocks = 6;
    for (uint64_t at = 0; at < ACCOUNTS; at++) {
        model[at] = 1;
        put(rig, number_at(at), 1, true);
    }
    commit(rig);
}

static void change_all(struct store_rig *rig, uint64_t *model)
{
    for (uint64_t at = 0; at < ACCOUNTS; at++) {
        put(rig, number_at(at), ++model[at], false);
    }
}

static struct reader_state {
    struct store_txn *txn;
    uint64_t model[ACCOUNTS];
} readers[READERS];

static void reader_end(struct reader_state *reader)
{
    struct store_walk walk = {.table = TABLE_ACCOUNTS};
    for (uint64_t at = 0; reader->txn != NULL && at < ACCOUNTS; at++) {
        const uint64_t wanted = reader->model[at];
        struct store_row row;
        struct account account;
        uint64_t entries = 0;
        assert_int_equal(get(reader->txn, number_at(at)), wanted);
        check_ok(store_account_entries(reader->txn, number_at(at), wanted, &entries));
        assert_int_equal(entries, wanted);
        check_ok(store_walk_next(reader->txn, &walk, &row));
        check_ok(account_row_read(row.value, number_at(at), &account));
        assert_int_equal(account.entries_count, wanted);
    }
    store_read_end(reader->txn);
    reader->txn = NULL;
}

static void reader_begin(struct store_rig *rig, struct reader_state *reader, const uint64_t *model)
{
    reader_end(reader);
    check_ok(store_read_begin(rig->store, &reader->txn));
    memcpy(reader->model, model, sizeof(reader->model));
}

static void readers_end(void)
{
    for (int i = 0; i < READERS; i++) {
        reader_end(&readers[i]);
    }
}

/* Returns the largest size of the log. */
static uint32_t model_run(struct store_rig *rig, bool resizes)
{
    uint64_t model[ACCOUNTS];
    uint64_t committed[ACCOUNTS];
    uint32_t blocks_max = 0;
    begin(rig, model);
    store_sizes.accounts_per_block = resizes ? 1 : store_sizes.accounts_per_block;
    for (int round = 0; round < 400; round++) {
        memcpy(committed, model, sizeof(model));
        for (uint64_t i = below(12); i > 0; i--) {
            const uint64_t at = below(ACCOUNTS);
            assert_int_equal(get(writer(rig), number_at(at)), model[at]);
            put(rig, number_at(at), ++model[at], false);
        }
        const uint64_t end = below(10);
        if (end == 0) {
            readers_end();
            reopen(rig);
            rig->store->slots_wanted = resizes ? (uint32_t)ACCOUNTS_CACHED_MIN
                                                     << (below(3) == 0 ? below(20) : below(5))
                                               : 0;
        } else if (end == 1) {
            store_write_abort(rig->store);
        } else {
            commit(rig);
            memcpy(committed, model, sizeof(model));
        }
        memcpy(model, committed, sizeof(model));
        blocks_max = blocks(rig) > blocks_max ? blocks(rig) : blocks_max;
        reader_begin(rig, &readers[below(READERS)], model);
    }
    readers_end();
    return blocks_max;
}

static void every_transaction_agrees_with_the_model(void **state)
{
    assert_in_range(model_run(*state, false), 10, 17 + 11);
}

static void so_it_does_with_shared_slots_and_a_changing_cache_size(void **state)
{
    assert_true(model_run(*state, true) > 0);
}

static void the_log_goes_on_when_accounts_share_slots(void **state)
{
    struct store_rig *rig = *state;
    uint64_t model[ACCOUNTS];
    begin(rig, model);
    change_all(rig, model);
    commit(rig);
    reopen(rig);
    assert_true(blocks(rig) > 0);
    put(rig, number_at(1), ++model[1], false);
    for (uint64_t at = 0; at < ACCOUNTS; at++) {
        put(rig, ACCOUNTS_CACHED_DEFAULT + number_at(at), 1, true);
        assert_int_equal(get(writer(rig), number_at(at)), model[at]);
    }
    store_sizes.slice_blocks = CHANGES_SLICE_BLOCKS; /* no fold may hide a stale row */
    commit(rig);
    reader_begin(rig, &readers[1], model);
    change_all(rig, model);
    commit(rig);
    change_all(rig, model);
    assert_int_equal(rig->store->rows_put[TABLE_ACCOUNTS], 0);
    const uint32_t before = blocks(rig);
    commit(rig);
    assert_true(blocks(rig) > before);
    reader_begin(rig, &readers[0], model);
    readers_end();
}

static uint64_t flipped_model[ACCOUNTS];

static bool accounts_read_right(struct store *store)
{
    struct store_txn *txns[2] = {NULL, NULL};
    bool right = true;
    const bool begun[2] = {store_read_begin(store, &txns[0]) == STATUS_OK,
                           store_write_begin(store, &txns[1]) == STATUS_OK};
    for (uint64_t i = 0; right && i < 2 * (uint64_t)ACCOUNTS; i++) {
        const uint64_t entries = begun[i % 2] ? get(txns[i % 2], number_at(i / 2)) : 0;
        right = entries == 0 || entries == flipped_model[i / 2];
    }
    return right;
}

static void a_flipped_bit_never_hides_a_change(void **state)
{
    begin(*state, flipped_model);
    change_all(*state, flipped_model);
    commit(*state);
    assert_true(store_rig_flip_bits(*state, 300, accounts_read_right) > 10);
}

#define STORE_TEST(test)                                                                           \
    cmocka_unit_test_setup_teardown(test, store_rig_set_up, store_rig_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORE_TEST(every_transaction_agrees_with_the_model),
        STORE_TEST(so_it_does_with_shared_slots_and_a_changing_cache_size),
        STORE_TEST(the_log_goes_on_when_accounts_share_slots),
        STORE_TEST(a_flipped_bit_never_hides_a_change),
    };
    dice = test_seed();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
