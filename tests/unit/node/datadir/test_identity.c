#include "node/datadir/identity.h"

#include "node/datadir/datadir.h"
#include "tests/support/check.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct fixture {
    char *root;
    struct config config;
    struct datadir *dir;
};

static void open_dir(struct fixture *fixture)
{
    char error[DATADIR_ERROR_BYTES];
    check_ok(datadir_open(&fixture->dir, &fixture->config, error, sizeof(error)));
    if (datadir_place(fixture->dir) == IDENTITY_UNKNOWN) {
        skip(); /* the tests' directory is on another file system */
    }
}

static int setup(void **state)
{
    static const char text[] = "cluster = \"demo\" data = \"node{id}\"\n"
                               "node 1 { peer = \"a:1\" client = \"localhost:1\" }\n"
                               "node 2 { peer = \"b:1\" client = \"localhost:2\" }\n"
                               "node 3 { peer = \"c:1\" client = \"localhost:3\" }\n"
                               "tls { ca = \"a\" cert = \"b\" key = \"c\" }";
    struct fixture *fixture = calloc(1, sizeof(*fixture));
    assert_non_null(fixture);
    fixture->root = test_dir_make();
    char path[512];
    char error[DATADIR_ERROR_BYTES];
    (void)snprintf(path, sizeof(path), "%s/cluster.conf", fixture->root);
    check_ok(config_parse(&fixture->config, text_of(text), path, 2, error, sizeof(error)));
    check_ok(datadir_format(&fixture->config, error, sizeof(error)));
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;
    datadir_close(fixture->dir);
    test_dir_remove(fixture->root);
    free(fixture);
    return 0;
}

/* The file with the same bytes, in its old place by name: as cp, tar or a restore make it. */
static void copy_identity(const struct fixture *fixture)
{
    char path[PATH_BYTES_MAX + 16];
    (void)snprintf(path, sizeof(path), "%s/identity", fixture->config.data);
    uint8_t bytes[4096];
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    const ssize_t size = read(fd, bytes, sizeof(bytes));
    assert_true(size > 0);
    assert_int_equal(close(fd), 0);
    assert_int_equal(unlink(path), 0);
    /* The inode may be given out again, and birth times move in steps of up to 10 ms. */
    assert_int_equal(usleep(20000), 0);
    fd = open(path, O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0600);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, bytes, (size_t)size), size);
    assert_int_equal(close(fd), 0);
}

static void test_a_renamed_folder_is_the_same(void **state)
{
    struct fixture *fixture = *state;
    open_dir(fixture);
    assert_int_equal(datadir_place(fixture->dir), IDENTITY_SAME);
    datadir_close(fixture->dir);
    char from[PATH_BYTES_MAX];
    memcpy(from, fixture->config.data, sizeof(from));
    (void)snprintf(fixture->config.data, sizeof(fixture->config.data), "%s/moved", fixture->root);
    assert_int_equal(rename(from, fixture->config.data), 0);
    open_dir(fixture);
    assert_int_equal(datadir_place(fixture->dir), IDENTITY_SAME);
}

static void test_a_copied_folder_is_noticed_until_somebody_vouches(void **state)
{
    struct fixture *fixture = *state;
    open_dir(fixture);
    const struct consensus_identity before = *datadir_identity(fixture->dir);
    datadir_close(fixture->dir);
    copy_identity(fixture);
    open_dir(fixture);
    assert_int_equal(datadir_place(fixture->dir), IDENTITY_COPIED);
    check_ok(datadir_vouch(fixture->dir));
    assert_int_equal(datadir_place(fixture->dir), IDENTITY_SAME);
    datadir_close(fixture->dir);
    open_dir(fixture);
    assert_int_equal(datadir_place(fixture->dir), IDENTITY_SAME);
    assert_memory_equal(&before, datadir_identity(fixture->dir), sizeof(before));
}

/* What another user's process wrote, the node's own would not open any more. */
static void test_another_users_node_is_told(void **state)
{
    struct fixture *fixture = *state;
    const char *data = fixture->config.data;
    char path[PATH_BYTES_MAX + 16];
    char error[DATADIR_ERROR_BYTES];
    assert_false(identity_is_foreign("/nowhere", error, sizeof(error)));
    assert_false(identity_is_foreign(data, error, sizeof(error)));
    if (geteuid() != 0) {
        skip(); /* only root gives files away */
    }
    (void)snprintf(path, sizeof(path), "%s/identity", data);
    assert_int_equal(chown(path, 12345, 12345), 0);
    assert_true(identity_is_foreign(data, error, sizeof(error)));
    assert_non_null(strstr(error, "uid 12345, but this process runs as uid 0: start it as"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_renamed_folder_is_the_same, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_copied_folder_is_noticed_until_somebody_vouches,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_another_users_node_is_told, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
