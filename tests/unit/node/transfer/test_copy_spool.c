/* The spool frees LMDB from the peer's speed, and yields before its node runs out of space. */
#include "node/transfer/copy_spool.h"
#include "tests/support/check.h"
#include "tests/support/ledger_driver.h"

#include <signal.h>
#include <stdatomic.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* The disk has 800 MB above its reserve: the file grows down to 300 MB, the abort is at 200 MB. */
enum { MB = 1024 * 1024, DISK_MB = 900, RESERVE_MB = 100, WORDS = MB, WAITS_MAX = 60000 };

static struct driver driver;
static struct copy_spool *spool;
static _Atomic uint64_t disk_mb, room_mb; /* after the first look */
static _Atomic int disk_looks, room_looks;
static _Atomic bool copied;

int __wrap_statvfs(const char *path, struct statvfs *disk);
int __wrap_statvfs(const char *path, struct statvfs *disk)
{
    (void)path;
    *disk = (struct statvfs){.f_frsize = MB, .f_bavail = disk_looks++ == 0 ? DISK_MB : disk_mb};
    return 0;
}

uint64_t __wrap_ledger_room(struct ledger *ledger);
uint64_t __wrap_ledger_room(struct ledger *ledger)
{
    (void)ledger;
    return (room_looks++ == 0 ? DISK_MB : room_mb) * MB;
}

/* 8 MB, more than the pipe holds, in which every position has its own value. */
enum status __wrap_ledger_copy(struct ledger *ledger, int fd);
enum status __wrap_ledger_copy(struct ledger *ledger, int fd)
{
    (void)ledger;
    enum status status = STATUS_OK;
    uint64_t words[512];
    for (uint64_t at = 0; at < WORDS && status == STATUS_OK; at += ARRAY_COUNT(words)) {
        for (size_t i = 0; i < ARRAY_COUNT(words); i++) {
            words[i] = at + i;
        }
        status = write(fd, words, sizeof(words)) == sizeof(words) ? STATUS_OK : STATUS_IO;
    }
    copied = true;
    return status;
}

static void begin(uint64_t disk_then_mb, uint64_t map_reserve_mb)
{
    disk_mb = disk_then_mb;
    room_mb = DISK_MB;
    disk_looks = 0;
    room_looks = 0;
    copied = false;
    const struct copy_spool_options options = {.dir = driver.dir,
                                               .disk_reserve_bytes = (uint64_t)RESERVE_MB * MB,
                                               .map_reserve_bytes = map_reserve_mb * MB};
    check_ok(copy_spool_open(&spool, driver.ledger, &options));
}

static void copied_wait(void)
{
    for (int i = 0; i < WAITS_MAX && !copied; i++) {
        (void)usleep(1000);
    }
    assert_true(copied);
}

static void looks_wait(int count)
{
    const int wanted = disk_looks + count;
    for (int i = 0; i < WAITS_MAX && disk_looks < wanted; i++) {
        (void)usleep(1000);
    }
    assert_true(disk_looks >= wanted);
}

/* Reads in pieces of an odd size; returns how the copy ended. */
static enum status all_read(void)
{
    static uint64_t words[WORDS + 4096];
    size_t bytes = 0;
    size_t size = 1;
    while (size > 0) {
        const enum status status = copy_spool_read(spool, (uint8_t *)words + bytes, 30011, &size);
        if (status != STATUS_OK) {
            return status;
        }
        bytes += size;
        assert_true(bytes <= WORDS * sizeof(uint64_t));
    }
    assert_int_equal(bytes, WORDS * sizeof(uint64_t));
    for (uint64_t i = 0; i < WORDS; i++) {
        assert_true(words[i] == i);
    }
    return STATUS_OK;
}

static void the_transaction_ends_before_the_peer_reads(void **state)
{
    (void)state;
    begin(DISK_MB, RESERVE_MB);
    copied_wait();
    check_ok(all_read());
}

static void a_low_disk_buffers_a_part_and_loses_nothing(void **state)
{
    (void)state;
    begin(250, RESERVE_MB);
    looks_wait(8);
    assert_false(copied);
    check_ok(all_read());
}

static void a_filling_map_ends_the_transaction(void **state)
{
    (void)state;
    begin(250, 820); /* 80 MB above the reserve: the abort is at 830 MB */
    room_mb = 829;
    copied_wait();
    check_status(all_read(), STATUS_LIMIT);
}

/* Also free pages of an earlier attempt, which take no more disk now. */
static void held_pages_are_bounded_by_an_eighth_of_the_spare_disk(void **state)
{
    (void)state;
    begin(250, RESERVE_MB);
    room_mb = 801;
    looks_wait(4);
    assert_false(copied);
    room_mb = 799;
    copied_wait();
    check_status(all_read(), STATUS_LIMIT);
}

static void a_filling_disk_ends_even_a_complete_spool(void **state)
{
    (void)state;
    begin(DISK_MB, RESERVE_MB);
    copied_wait();
    disk_mb = 199;
    enum status status = STATUS_OK;
    for (int i = 0; i < WAITS_MAX && status == STATUS_OK; i++) {
        uint8_t byte = 0;
        size_t size = 0;
        status = copy_spool_read(spool, &byte, 1, &size);
        (void)usleep(1000);
    }
    check_status(status, STATUS_LIMIT);
}

static int set_up(void **state)
{
    (void)state;
    (void)signal(SIGPIPE, SIG_IGN);
    driver_open(&driver);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    copy_spool_close(spool);
    driver_close(&driver);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_transaction_ends_before_the_peer_reads),
        TEST(a_low_disk_buffers_a_part_and_loses_nothing),
        TEST(a_filling_map_ends_the_transaction),
        TEST(held_pages_are_bounded_by_an_eighth_of_the_spare_disk),
        TEST(a_filling_disk_ends_even_a_complete_spool),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
