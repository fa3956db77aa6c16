/* Held counters against an array, through commits, aborts, restarts, evictions and folds. */
#include "ledger/storage/store_internal.h"
#include "tests/support/store_rig.h"

#include <sys/mman.h>

/* Payers are this far apart, so that a few of them fill several slices. */
enum { PAYERS = 40, SPACING = 300, RULES = 3 };

struct sums {
    uint64_t of[PAYERS][RULES];
};

static uint64_t dice;
static struct store_rig *rig;

static uint64_t below(uint64_t bound)
{
    return test_random(&dice) % bound;
}

static struct store_txn *writer(void)
{
    struct store_txn *txn = NULL;
    check_ok(store_write_begin(rig->store, &txn));
    return txn;
}

static uint64_t used(struct store_txn *txn, uint64_t payer, uint64_t rule)
{
    uint8_t key[COUNTER_KEY_BYTES];
    struct counter counter = {0};
    const enum status status =
        store_value(txn, TABLE_COUNTERS, counter_key(key, 1 + rule, 1 + payer * SPACING), &counter);
    assert_true(status == STATUS_OK || status == STATUS_NOT_FOUND);
    return (uint64_t)counter.used;
}

static void count(struct sums *sums, uint64_t payer, uint64_t rule)
{
    uint8_t key[COUNTER_KEY_BYTES];
    assert_int_equal(used(writer(), payer, rule), sums->of[payer][rule]);
    sums->of[payer][rule] += 1 + below(1 << 12);
    const struct counter counter = {.rule_seq = 1 + rule,
                                    .account = 1 + payer * SPACING,
                                    .changed_seq = 100,
                                    .resets_ns = INT64_MAX,
                                    .used = sums->of[payer][rule]};
    check_ok(store_counter_put(writer(), counter_key(key, 1 + rule, counter.account), &counter));
}

static void commit(void)
{
    check_ok(store_write_commit(rig->store, &(struct position){.level = 1}));
}

static void file_check(const struct sums *sums)
{
    struct store_txn *txn = NULL;
    check_ok(store_read_begin(rig->store, &txn));
    for (uint64_t i = 0; i < (uint64_t)PAYERS * RULES; i++) {
        assert_int_equal(used(txn, i / RULES, i % RULES), sums->of[i / RULES][i % RULES]);
    }
    store_read_end(txn);
}

/* The size of a log goes by the number of accounts. */
static void begin(void **state, uint32_t accounts_min)
{
    rig = *state;
    store_sizes.accounts_min = accounts_min;
    store_sizes.change_block_bytes = 200;
    store_sizes.accounts_per_block = 1000;
    store_sizes.slice_blocks = 6;
    const struct account last = store_rig_account((uint64_t)PAYERS * SPACING, "last");
    check_ok(store_account_put(writer(), &last, true));
    commit();
}

/* Returns the largest size of the log. */
static uint32_t model_run(bool resizes)
{
    struct sums sums = {0};
    struct sums committed = sums;
    uint32_t blocks_max = 0;
    for (int round = 0; round < 300; round++) {
        for (uint64_t i = below(12); i > 0; i--) {
            count(&sums, below(PAYERS), below(RULES));
        }
        const uint64_t end = below(10);
        if (end == 0) {
            store_close(rig->store);
            rig->store = store_rig_open(rig->dir, STORE_RIG_MAP_BYTES, false);
            rig->store->slots_wanted = resizes ? (uint32_t)ACCOUNTS_CACHED_MIN << below(12) : 0;
        } else if (end == 1) {
            store_write_abort(rig->store);
        } else {
            commit();
            committed = sums;
        }
        sums = committed;
        file_check(&sums);
        struct changes *changes = NULL;
        check_ok(changes_of(writer(), HELD_PAYERS, &changes));
        blocks_max = changes->total > blocks_max ? changes->total : blocks_max;
    }
    return blocks_max;
}

static void a_small_ledger_loses_no_count(void **state)
{
    begin(state, UINT32_MAX);
    assert_int_equal(model_run(true), 0);
}

static void a_ledger_with_a_log_loses_no_count(void **state)
{
    begin(state, 1);
    assert_in_range(model_run(false), 6, 12 + 11);
}

static void payers_that_share_slots_lose_no_count(void **state)
{
    begin(state, 1);
    store_sizes.accounts_per_block = 1;
    assert_true(model_run(true) > 0);
}

static void changed_counters_count_as_pages(void **state)
{
    struct sums sums = {0};
    begin(state, UINT32_MAX);
    count(&sums, 0, 0);
    commit();
    count(&sums, 0, 0);
    assert_int_equal(store_write_pages(rig->store), 1);
    assert_int_equal(rig->store->rows_put[TABLE_PAYERS], 0);
}

static void payers_far_apart_take_a_page_each(void **state)
{
    enum { PAGE_BYTES = 4096 };
    struct sums sums = {0};
    begin(state, 1);
    for (uint64_t payer = 0; payer < PAYERS; payer++) {
        count(&sums, payer, 0);
    }
    struct cache *cache = &rig->store->held[HELD_PAYERS];
    assert_non_null(cache_place(cache, cache->slots_count / 2));
    static unsigned char resident[(size_t)ACCOUNTS_CACHED_DEFAULT * HELD_SLOT_BYTES / PAGE_BYTES];
    assert_int_equal(mincore(cache->slots, sizeof(resident) * PAGE_BYTES, resident), 0);
    uint32_t pages = 0;
    for (size_t i = 0; i < sizeof(resident); i++) {
        pages += resident[i] & 1;
    }
    assert_in_range(pages, 1, PAYERS + 1);
}

#define TEST(test) cmocka_unit_test_setup_teardown(test, store_rig_set_up, store_rig_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_small_ledger_loses_no_count), TEST(a_ledger_with_a_log_loses_no_count),
        TEST(payers_that_share_slots_lose_no_count), TEST(changed_counters_count_as_pages),
        TEST(payers_far_apart_take_a_page_each)};
    dice = test_seed();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
