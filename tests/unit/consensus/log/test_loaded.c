#include "consensus/log/loaded.h"

#include "base/bytes.h"
#include "tests/support/check.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

static void put(const char *dir, const char *name, const uint8_t *bytes, size_t size)
{
    char path[600];
    (void)snprintf(path, sizeof(path), "%s/%s", dir, name);
    const int fd = open(path, O_CREAT | O_TRUNC | O_WRONLY | O_CLOEXEC, 0600);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, bytes, size), size);
    assert_int_equal(close(fd), 0);
}

static void a_snapshot_without_its_end_is_noticed(void **state)
{
    (void)state;
    static const char name[] = "snapshot-1-2-3.meta";
    char *dir = test_dir_make();
    uint8_t bytes[40] = {0};
    put_u64(bytes + 24, 8); /* the configuration has 8 bytes */
    assert_false(loaded_cut_short(dir));
    put(dir, "snapshot-1-2-3", bytes, 0);
    put(dir, "open-1", bytes, 0);
    put(dir, name, bytes, 40);
    assert_false(loaded_cut_short(dir));
    put(dir, name, bytes, 39);
    assert_true(loaded_cut_short(dir));
    put(dir, name, bytes, 31);
    assert_true(loaded_cut_short(dir));
    put(dir, name, bytes, 0);
    assert_true(loaded_cut_short(dir));
    test_dir_remove(dir);
    assert_false(loaded_cut_short("/nowhere"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_snapshot_without_its_end_is_noticed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
