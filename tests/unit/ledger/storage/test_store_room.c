/* Free pages count as capacity unless a live reader holds them. */
#include "tests/support/store_rig.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

/* Each commit rewrites at least three pages. */
enum { COMMITS = 100, HELD_BYTES_MIN = COMMITS * 2 * 4096, LOCK_BYTES_MAX = 64 * 1024 };

static uint64_t seq;

static void commits_make(struct store *store)
{
    for (int i = 0; i < COMMITS; i++) {
        struct store_txn *txn = NULL;
        struct store_view view;
        struct uuid id;
        check_ok(store_write_begin(store, &txn));
        check_ok(store_view_init(&view, txn));
        store_rig_record(&view, ++seq, &id);
        check_ok(view.view.error);
        store_view_deinit(&view);
        check_ok(store_write_commit(store, &(struct position){.level = 1, .seq = seq}));
    }
}

/* Another process that has the store open, in a read transaction or not, until it is killed. */
static pid_t reader_start(const char *dir, bool reads)
{
    int fds[2];
    char byte = 0;
    assert_int_equal(pipe(fds), 0);
    const pid_t pid = fork();
    if (pid == 0) {
        struct store_txn *txn = NULL;
        struct store *store = store_rig_open(dir, STORE_RIG_MAP_BYTES, true);
        if ((!reads || store_read_begin(store, &txn) == STATUS_OK) && write(fds[1], "", 1) == 1) {
            (void)sleep(60);
        }
        _exit(1);
    }
    assert_int_equal(close(fds[1]), 0);
    assert_int_equal(read(fds[0], &byte, 1), 1);
    assert_int_equal(close(fds[0]), 0);
    return pid;
}

static void reader_kill(pid_t pid)
{
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
}

static void pages_count_again_when_their_reader_ends(void **state)
{
    struct store_rig *rig = *state;
    struct store_txn *txn = NULL;
    const uint64_t before = store_room(rig->store);
    check_ok(store_read_begin(rig->store, &txn));
    commits_make(rig->store);
    const uint64_t held = store_room(rig->store);
    assert_true(held < before - HELD_BYTES_MIN);
    store_read_end(txn);
    assert_in_range(store_room(rig->store), held + HELD_BYTES_MIN, before);
}

static void a_killed_reader_holds_no_pages(void **state)
{
    struct store_rig *rig = *state;
    const pid_t reader = reader_start(rig->dir, true);
    commits_make(rig->store);
    const uint64_t held = store_room(rig->store);
    reader_kill(reader);
    assert_true(store_room(rig->store) > held + HELD_BYTES_MIN);
}

/* Gives the reader slots of `pid` to this process. */
static void slots_inherit(const char *dir, pid_t pid)
{
    static pid_t words[LOCK_BYTES_MAX / sizeof(pid_t)];
    char path[4096];
    (void)snprintf(path, sizeof(path), "%s/lock.mdb", dir);
    const int fd = open(path, O_RDWR | O_CLOEXEC);
    const ssize_t size = read(fd, words, sizeof(words));
    assert_true(size > 0);
    int found = 0;
    for (size_t i = 0; i < (size_t)size / sizeof(pid_t); i++) {
        found += words[i] == pid;
        words[i] = words[i] == pid ? getpid() : words[i];
    }
    assert_true(found > 0);
    assert_int_equal(pwrite(fd, words, (size_t)size, 0), size);
    assert_int_equal(close(fd), 0);
}

/* As after an exec, or in a restarted container, while a backup keeps the reader table alive. */
static void a_dead_reader_with_the_same_pid_holds_no_pages(void **state)
{
    struct store_rig *rig = *state;
    store_close(rig->store);
    const pid_t backup = reader_start(rig->dir, false);
    const pid_t reader = reader_start(rig->dir, true);
    reader_kill(reader);
    slots_inherit(rig->dir, reader);
    rig->store = store_rig_open(rig->dir, STORE_RIG_MAP_BYTES, false);
    reader_kill(backup);
    const uint64_t before = store_room(rig->store);
    commits_make(rig->store);
    assert_true(store_room(rig->store) > before - HELD_BYTES_MIN);
}

static int set_up(void **state)
{
    seq = 0;
    return store_rig_set_up(state);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, store_rig_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(pages_count_again_when_their_reader_ends),
        TEST(a_killed_reader_holds_no_pages),
        TEST(a_dead_reader_with_the_same_pid_holds_no_pages),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
