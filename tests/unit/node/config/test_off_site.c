/* Which settings turn the off-site copy on, and which records count. */
#include "node/config/off_site.h"

#include "base/check.h"
#include "node/datadir/directory.h"
#include "tests/support/check.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

/* Writes a file into a directory that has both the settings and the data, and reads the state. */
static struct off_site read_with(const char *directory, const char *name, const char *content)
{
    char path[PATH_BYTES_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", directory, name);
    assert_true(content == NULL ? mkdir(path, 0700) == 0
                                : directory_file_write(path, text_of(content)));
    (void)snprintf(path, sizeof(path), "%s/cluster.conf", directory);
    const int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const struct off_site copy = off_site_read(fd, path, 1000);
    (void)close(fd);
    return copy;
}

static void the_last_assignment_counts(void **state)
{
    (void)state;
    static const char *const on[] = {"OFF_SITE=no\n OFF_SITE = \"yes\"\r\n", "OFF_SITE=ys"};
    static const char *const off[] = {"", "#OFF_SITE=yes", "OFF_SITE=yes\nOFF_SITE='no'",
                                      "OFF_SITE=", "OFF_SITE_HOST=x"};
    char *path = test_dir_make();
    assert_false(read_with(path, "backup", "OFF_SITE=yes").is_configured);
    assert_true(read_with(path, "node", "NODE=1").is_configured);
    for (size_t i = 0; i < ARRAY_COUNT(on); i++) {
        assert_true(read_with(path, "backup", on[i]).is_configured);
    }
    for (size_t i = 0; i < ARRAY_COUNT(off); i++) {
        assert_false(read_with(path, "backup", off[i]).is_configured);
    }
    assert_int_equal(read_with(path, "off-site", "1000 7\n").time_s, 0);
    test_dir_remove(path);
}

static void a_valid_record_counts_if_the_settings_are_unreadable(void **state)
{
    (void)state;
    static const char *const invalid[] = {"", "x", "5\n", "5 7", "5 \n", "5 -1\n", "1001 7\n"};
    char *path = test_dir_make();
    assert_false(read_with(path, "node", "NODE=1").is_configured);
    assert_false(read_with(path, "backup", NULL).is_configured);
    struct off_site copy = read_with(path, "off-site", "1000 7\n");
    assert_true(copy.is_configured && copy.time_s == 1000 && copy.seq == 7);
    for (size_t i = 0; i < ARRAY_COUNT(invalid); i++) {
        copy = read_with(path, "off-site", invalid[i]);
        assert_true(copy.is_configured && copy.time_s == 0 && copy.seq == 0);
    }
    test_dir_remove(path);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_last_assignment_counts),
        cmocka_unit_test(a_valid_record_counts_if_the_settings_are_unreadable),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
