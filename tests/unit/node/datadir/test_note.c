#include "node/datadir/note.h"

#include "base/limits.h"
#include "tests/support/check.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const struct note_kind kind = {.name = "note", .magic = "paylTEST", .version = 2};
static const struct note_kind other = {.name = "note", .magic = "paylELSE", .version = 2};
static const struct note_kind earlier = {.name = "note", .magic = "paylTEST", .version = 1};
static const struct note_kind later = {.name = "note", .magic = "paylTEST", .version = 3};

struct fixture {
    char *dir;
    int fd;
};

static int setup(void **state)
{
    static struct fixture fixture;
    fixture.dir = test_dir_make();
    fixture.fd = open(fixture.dir, O_RDONLY | O_DIRECTORY);
    assert_true(fixture.fd >= 0);
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;
    (void)close(fixture->fd);
    test_dir_remove(fixture->dir);
    return 0;
}

static void check_holds(int fd, const char *wanted)
{
    struct buffer out;
    buffer_init(&out, NOTE_BYTES_MAX);
    check_ok(note_read(fd, &kind, &out));
    assert_int_equal(out.size, strlen(wanted));
    assert_true(out.size == 0 || memcmp(out.data, wanted, out.size) == 0);
    buffer_deinit(&out);
}

static enum status read_as(int fd, const struct note_kind *as)
{
    struct buffer out;
    buffer_init(&out, NOTE_BYTES_MAX);
    enum status status = note_read(fd, as, &out);
    buffer_deinit(&out);
    return status;
}

static void test_the_last_write_stays(void **state)
{
    struct fixture *fixture = *state;
    check_status(read_as(fixture->fd, &kind), STATUS_NOT_FOUND);
    check_ok(note_write(fixture->fd, &kind, "first", 5));
    check_holds(fixture->fd, "first");
    check_ok(note_write(fixture->fd, &kind, "2", 1));
    check_holds(fixture->fd, "2");
    check_ok(note_write(fixture->fd, &kind, "", 0));
    check_holds(fixture->fd, "");
    struct stat stat_buffer;
    assert_int_equal(fstatat(fixture->fd, "note.tmp", &stat_buffer, 0), -1);
    assert_int_equal(fstatat(fixture->fd, "note", &stat_buffer, 0), 0);
    assert_int_equal(stat_buffer.st_mode & 0777, 0600);
}

static void test_removed_is_gone(void **state)
{
    struct fixture *fixture = *state;
    check_ok(note_write(fixture->fd, &kind, "x", 1));
    check_ok(note_remove(fixture->fd, &kind));
    check_status(read_as(fixture->fd, &kind), STATUS_NOT_FOUND);
    check_ok(note_remove(fixture->fd, &kind));
}

static void test_other_kinds_and_long_files_are_damage(void **state)
{
    struct fixture *fixture = *state;
    check_ok(note_write(fixture->fd, &kind, "x", 1));
    check_status(read_as(fixture->fd, &other), STATUS_CORRUPT);
    int fd = openat(fixture->fd, "note", O_RDWR);
    assert_true(fd >= 0);
    assert_int_equal(ftruncate(fd, NOTE_BYTES_MAX + 1), 0);
    check_status(read_as(fixture->fd, &kind), STATUS_CORRUPT);
    assert_int_equal(ftruncate(fd, 0), 0);
    check_status(read_as(fixture->fd, &kind), STATUS_CORRUPT);
    (void)close(fd);
}

static void test_a_later_version_is_no_damage(void **state)
{
    struct fixture *fixture = *state;
    check_ok(note_write(fixture->fd, &kind, "x", 1));
    check_status(read_as(fixture->fd, &earlier), STATUS_NEWER);
    check_status(read_as(fixture->fd, &later), STATUS_CORRUPT);
    const int fd = openat(fixture->fd, "note", O_RDWR);
    assert_int_equal(pwrite(fd, "y", 1, 16), 1);
    check_status(read_as(fixture->fd, &earlier), STATUS_CORRUPT);
    (void)close(fd);
}

static void test_a_failed_write_leaves_the_old_note(void **state)
{
    struct fixture *fixture = *state;
    check_ok(note_write(fixture->fd, &kind, "old", 3));
    assert_int_equal(mkdirat(fixture->fd, "note.tmp", 0700), 0);
    check_status(note_write(fixture->fd, &kind, "new", 3), STATUS_IO);
    check_holds(fixture->fd, "old");
}

static void test_a_link_is_not_followed(void **state)
{
    struct fixture *fixture = *state;
    assert_int_equal(symlinkat("/etc/hostname", fixture->fd, "note"), 0);
    check_status(read_as(fixture->fd, &kind), STATUS_IO);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_last_write_stays, setup, teardown),
        cmocka_unit_test_setup_teardown(test_removed_is_gone, setup, teardown),
        cmocka_unit_test_setup_teardown(test_other_kinds_and_long_files_are_damage, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_later_version_is_no_damage, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_failed_write_leaves_the_old_note, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_link_is_not_followed, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
