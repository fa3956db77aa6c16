/*
 * Which copies are whole, and go on from this node's ledger; and that a damaged one can end its
 * reader only. This program is also the one that is started to read.
 */
#include "node/transfer/copy_check.h"

#include "ledger/storage/store.h"
#include "tests/support/check.h"
#include "tests/support/ledger_driver.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FILE_BYTES = 1024, PAGE_BYTES = 4096, DAMAGES = 12 };
#define MAP_BYTES ((uint64_t)1 << 30)

static struct driver driver;
static char copy[FILE_BYTES];
static char file[FILE_BYTES + 16];
static const struct position nothing;

static void copy_now(void)
{
    (void)unlink(file);
    check_ok(ledger_commit(driver.ledger));
    const int fd = open(file, O_CREAT | O_WRONLY | O_EXCL, 0600);
    assert_true(fd >= 0);
    test_ledger_copy(driver.dir, fd);
    assert_int_equal(close(fd), 0);
}

static int set_up(void **state)
{
    (void)state;
    driver_open(&driver);
    driver_lead(&driver);
    driver_make_bank(&driver);
    (void)snprintf(copy, sizeof(copy), "%s/copy", driver.dir);
    (void)snprintf(file, sizeof(file), "%s/data.mdb", copy);
    assert_int_equal(mkdir(copy, 0700), 0);
    copy_now();
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    char lock[FILE_BYTES + 16];
    (void)snprintf(lock, sizeof(lock), "%s/lock.mdb", copy);
    (void)unlink(lock);
    (void)unlink(file);
    assert_int_equal(rmdir(copy), 0);
    driver_close(&driver);
    return 0;
}

static void a_later_state_of_the_same_ledger_is_sound(void **state)
{
    (void)state;
    const struct position before = ledger_position(driver.ledger);
    const struct command paid = make_payment(7, "bank", "alice", 5);
    assert_int_equal(driver_do(&driver, &paid, NULL), CODE_OK);
    const struct position after = ledger_position(driver.ledger);
    assert_int_equal(copy_check(copy, MAP_BYTES, &nothing), EXIT_DONE);
    assert_int_equal(copy_check(copy, MAP_BYTES, &after), EXIT_DIVERGED); /* it is an older one */
    copy_now();
    assert_int_equal(copy_check(copy, MAP_BYTES, &before), EXIT_DONE);
}

static void a_foreign_ledger_is_told_apart(void **state)
{
    (void)state;
    struct position own = ledger_position(driver.ledger);
    own.digest.bytes[7] ^= 1;
    assert_int_equal(copy_check(copy, MAP_BYTES, &own), EXIT_DIVERGED);
}

static void a_file_that_is_no_ledger_is_refused(void **state)
{
    (void)state;
    assert_int_equal(truncate(file, 100), 0);
    assert_int_equal(copy_check(copy, MAP_BYTES, &nothing), EXIT_DATA);
}

/* A digest that the records do not lead to, though it stands in both places. */
static void a_ledger_with_a_made_up_digest_is_refused(void **state)
{
    (void)state;
    const struct store_options options = {.path = copy, .map_bytes = MAP_BYTES};
    struct store *store = NULL;
    struct store_txn *txn = NULL;
    struct store_view view;
    struct position position;
    char error[256] = "";
    check_ok(store_open(&store, &options, error, sizeof(error)));
    check_ok(store_write_begin(store, &txn));
    check_ok(store_position(txn, &position));
    check_ok(store_view_init(&view, txn));
    position.digest.bytes[0] ^= 1;
    const struct text key = {.data = (const char *)&position.seq, .size = sizeof(position.seq)};
    view.view.functions->delete (&view.view, TABLE_DIGESTS, key);
    state_digest_put(&view.view, position.seq, &position.digest);
    check_ok(view.view.error);
    store_view_deinit(&view);
    check_ok(store_write_commit(store, &position));
    store_close(store);
    assert_int_equal(copy_check(copy, MAP_BYTES, &nothing), EXIT_DATA);
}

static enum exit_status check_apart(const struct position *own)
{
    uv_loop_t loop;
    struct copy_checker checker;
    assert_int_equal(uv_loop_init(&loop), 0);
    check_ok(copy_checker_start(&checker, &loop, copy, MAP_BYTES, own));
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_true(checker.ended && checker.closed);
    assert_int_equal(uv_loop_close(&loop), 0);
    return checker.found;
}

static void a_process_of_its_own_finds_the_same(void **state)
{
    (void)state;
    struct position own = ledger_position(driver.ledger);
    assert_int_equal(check_apart(&nothing), EXIT_DONE);
    assert_int_equal(check_apart(&own), EXIT_DONE);
    own.digest.bytes[31] ^= 1;
    assert_int_equal(check_apart(&own), EXIT_DIVERGED);
}

/* Each page in turn says that its rows are where none are: LMDB follows it out of the file. */
static void a_damaged_page_ends_nobody_else(void **state)
{
    (void)state;
    uint32_t refused = 0;
    for (off_t page = 2; page < 2 + DAMAGES; page++) {
        copy_now();
        uint8_t wild[64];
        memset(wild, 0xff, sizeof(wild));
        const int fd = open(file, O_WRONLY);
        assert_true(fd >= 0);
        assert_int_equal(pwrite(fd, wild, sizeof(wild), page * PAGE_BYTES + 16), sizeof(wild));
        assert_int_equal(close(fd), 0);
        refused += check_apart(&nothing) != EXIT_DONE;
    }
    assert_true(refused > 0);
}

/* A supervisor signals all processes of the service. A FIFO keeps the check from finishing. */
static void a_stop_signal_is_not_taken_for_a_crash(void **state)
{
    (void)state;
    uv_loop_t loop;
    struct copy_checker checker;
    assert_int_equal(unlink(file), 0);
    assert_int_equal(mkfifo(file, 0600), 0);
    assert_int_equal(uv_loop_init(&loop), 0);
    check_ok(copy_checker_start(&checker, &loop, copy, MAP_BYTES, &nothing));
    assert_int_equal(uv_process_kill(&checker.process, SIGTERM), 0);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    assert_int_equal(checker.found, EXIT_AGAIN);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(int argc, char **argv)
{
    if (argc > 1 && strcmp(argv[1], COPY_CHECK_VERB) == 0) {
        return copy_check_main(argc, argv);
    }
    const struct CMUnitTest tests[] = {
        TEST(a_later_state_of_the_same_ledger_is_sound),
        TEST(a_foreign_ledger_is_told_apart),
        TEST(a_file_that_is_no_ledger_is_refused),
        TEST(a_ledger_with_a_made_up_digest_is_refused),
        TEST(a_process_of_its_own_finds_the_same),
        TEST(a_damaged_page_ends_nobody_else),
        TEST(a_stop_signal_is_not_taken_for_a_crash),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
