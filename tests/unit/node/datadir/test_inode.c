#include "node/datadir/inode.h"

#include "tests/support/check.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

static struct inode made(const char *path)
{
    const int fd = open(path, O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
    assert_true(fd >= 0);
    const struct inode inode = inode_of(fd);
    assert_int_equal(close(fd), 0);
    if (!inode_is_known(&inode)) {
        skip(); /* the tests' directory is on another file system */
    }
    return inode;
}

static void test_a_renamed_file_keeps_its_inode(void **state)
{
    (void)state;
    char *root = test_dir_make();
    char from[600];
    char to[600];
    (void)snprintf(from, sizeof(from), "%s/a", root);
    (void)snprintf(to, sizeof(to), "%s/b", root);
    const struct inode first = made(from);
    assert_int_equal(rename(from, to), 0);
    const struct inode renamed = made(to);
    assert_true(inode_equal(&first, &renamed));
    const struct inode other = made(from);
    assert_false(inode_equal(&first, &other));
    test_dir_remove(root);
}

/* What is unpacked may be given the number of a file that was removed before. */
static void test_the_same_number_born_at_another_time_is_another_inode(void **state)
{
    (void)state;
    const struct inode a = {.number = 7, .born_ns = 1790000000000000000};
    struct inode b = a;
    assert_true(inode_equal(&a, &b));
    b.born_ns++;
    assert_false(inode_equal(&a, &b));
    b = a;
    b.number++;
    assert_false(inode_equal(&a, &b));
}

static void test_other_file_systems_say_nothing(void **state)
{
    (void)state;
    const int fd = open("/proc/version", O_RDONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    const struct inode inode = inode_of(fd);
    assert_false(inode_is_known(&inode));
    assert_int_equal(close(fd), 0);
}

static void test_the_form(void **state)
{
    (void)state;
    const struct inode inode = {.number = 0x0102, .born_ns = -3};
    struct buffer bytes;
    buffer_init(&bytes, INODE_BYTES);
    inode_write(&bytes, &inode);
    assert_false(bytes.failed);
    assert_int_equal(bytes.size, INODE_BYTES);
    struct reader reader = reader_of(bytes.data, bytes.size);
    const struct inode read = inode_read(&reader);
    assert_true(!reader.failed && inode_equal(&inode, &read));
    buffer_deinit(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_renamed_file_keeps_its_inode),
        cmocka_unit_test(test_the_same_number_born_at_another_time_is_another_inode),
        cmocka_unit_test(test_other_file_systems_say_nothing),
        cmocka_unit_test(test_the_form),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
