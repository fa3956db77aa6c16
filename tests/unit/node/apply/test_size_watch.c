/* The gauges of a ledger's size, and the advice to the kernel. */
#include "node/apply/size_watch.h"

#include "ledger/engine/internal.h"
#include "ledger/storage/store_sizes.h"
#include "tests/support/driver_fixture.h"
#include "tests/support/ledger_driver.h"

#include <stdio.h>
#include <string.h>
#include <sys/mman.h>

#define DAY_NS (INT64_C(86400) * 1000000000)

enum { USED_BYTES = 1000 * 1000 };

static struct size_watch watch;

static int set_up(void **state)
{
    (void)state;
    driver_open(&driver);
    driver_lead(&driver);
    driver_make_bank(&driver);
    check_ok(ledger_commit(driver.ledger));
    metric_set(&driver.metrics, METRIC_LEDGER_BYTES, USED_BYTES);
    watch = (struct size_watch){.ledger = driver.ledger, .metrics = &driver.metrics};
    return 0;
}

static void pay_until(uint64_t seq)
{
    while (driver_seq(&driver) < seq) {
        const struct command command = make_payment(driver_seq(&driver), "bank", "bob", 1);
        assert_int_equal(driver_do(&driver, &command, NULL), CODE_OK);
    }
    check_ok(ledger_commit(driver.ledger));
}

static uint64_t gauge_after(int64_t days, enum metric metric)
{
    check_ok(size_watch_look(&watch, driver.now_ns + days * DAY_NS));
    return metric_get(&driver.metrics, metric);
}

static void growth_is_the_share_of_the_last_week(void **state)
{
    (void)state;
    pay_until(75);
    driver.now_ns += 2 * DAY_NS;
    pay_until(100);
    assert_int_equal(gauge_after(0, METRIC_LEDGER_GROWTH), USED_BYTES);
    assert_int_equal(gauge_after(6, METRIC_LEDGER_GROWTH), USED_BYTES / 4);
    assert_int_equal(gauge_after(8, METRIC_LEDGER_GROWTH), 0);
}

static void the_index_grows_with_drained_ids(void **state)
{
    (void)state;
    assert_int_equal(gauge_after(0, METRIC_INDEX_BYTES), 0);
    pay_until(500);
    assert_in_range(gauge_after(0, METRIC_INDEX_BYTES), 400 * 24, 500 * 100);
}

/* The kernel shows MADV_RANDOM as the flag `rr`. */
static bool map_is_random(void)
{
    FILE *maps = fopen("/proc/self/smaps", "re");
    assert_non_null(maps);
    bool in_ledger = false;
    bool random = false;
    for (char line[1024]; fgets(line, sizeof(line), maps) != NULL;) {
        in_ledger = in_ledger || strstr(line, "/data.mdb") != NULL;
        if (strncmp(line, "VmFlags:", 8) == 0) {
            random = random || (in_ledger && strstr(line, " rr ") != NULL);
            in_ledger = false;
        }
    }
    assert_int_equal(fclose(maps), 0);
    return random;
}

static void read_ahead_ends_when_the_ledger_outgrows_memory(void **state)
{
    (void)state;
    const uint64_t limits[] = {0, USED_BYTES, USED_BYTES - 1}; /* 0: not known yet */
    for (size_t i = 0; i < ARRAY_COUNT(limits); i++) {
        metric_set(&driver.metrics, METRIC_MEMORY_LIMIT, limits[i]);
        check_ok(size_watch_look(&watch, driver.now_ns));
        assert_int_equal(map_is_random(), i == 2);
    }
}

static uint32_t requests_ahead;

int advise_real(void *at, size_t size, int advice) __asm__("__real_madvise");
int advise(void *at, size_t size, int advice) __asm__("__wrap_madvise");
int advise(void *at, size_t size, int advice)
{
    requests_ahead += advice == MADV_WILLNEED ? 1 : 0;
    return advise_real(at, size, advice);
}

/* Reads every record of the given step, or walks the journal for step 0. */
static bool reads_ahead(uint64_t step)
{
    struct store_txn *txn = NULL;
    struct store_walk walk = {.table = TABLE_PAYMENTS};
    struct store_row row;
    requests_ahead = 0;
    check_ok(store_read_begin(driver.ledger->store, &txn));
    for (uint64_t seq = 1; seq<driver_seq(&driver); seq += step> 0 ? step : 1) {
        check_ok(step > 0 ? store_record_bytes(txn, seq, &row.value)
                          : store_walk_next(txn, &walk, &row));
    }
    store_read_end(txn);
    return requests_ahead > 0;
}

static void readers_in_order_keep_their_read_ahead(void **state)
{
    (void)state;
    pay_until(500);
    assert_false(reads_ahead(1));
    assert_true(ledger_advise_random(driver.ledger));
    assert_true(reads_ahead(1) && reads_ahead(0));
    assert_false(reads_ahead(7));
}

int main(void)
{
    store_sizes.small_run_keys = 4;
    store_sizes.run_keys = 8;
    store_sizes.drain_runs = 2;
    store_sizes.all_ids_in_runs = true;
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(growth_is_the_share_of_the_last_week),
        TEST(the_index_grows_with_drained_ids),
        TEST(readers_in_order_keep_their_read_ahead),
        TEST(read_ahead_ends_when_the_ledger_outgrows_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
