/* How the result of a backup's check reaches the node's record. */
#include "node/tools/backup/backup_watch.h"

#include "tests/support/check.h"

#include <fcntl.h>
#include <unistd.h>

static struct backup_check recorded(int data_fd)
{
    struct backup_record record;
    backup_record_read(data_fd, &record);
    assert_int_equal(record.count, 1);
    return record.places[0].check;
}

static void a_pass_clears_a_failure_that_only_the_node_has_recorded(void **state)
{
    (void)state;
    char *data = test_dir_make();
    char *backup = test_dir_make();
    const int fd = open(data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct backup_files files;
    struct backup_watch watch;
    assert_int_equal(backup_files_open(&files, backup), EXIT_DONE);
    backup_watch_begin(&watch, data, &files);
    backup_watch_end(&watch, 0, true, 0);
    backup_files_close(&files);
    /* A round that crosses into the next second proves nothing, so there are several. */
    for (int round = 0; round < 3; round++) {
        backup_watch_checked(backup, EXIT_DONE, true, false);
        const struct backup_check full_volume = {recorded(fd).end_s, EXIT_DISK, true, true};
        assert_int_equal(
            backup_record_check(fd, &watch.place.last, &full_volume, full_volume.end_s), STATUS_OK);
        assert_int_equal(recorded(fd).status, EXIT_DISK);
        backup_watch_checked(backup, EXIT_DONE, true, false);
        assert_int_equal(recorded(fd).status, EXIT_DONE);
    }
    backup_watch_checked(backup, EXIT_DATA, true, false);
    backup_watch_checked(backup, EXIT_DONE, false, false);
    assert_int_equal(recorded(fd).status, EXIT_DATA); /* only a full check clears it */
    (void)close(fd);
    test_dir_remove(backup);
    test_dir_remove(data);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_pass_clears_a_failure_that_only_the_node_has_recorded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
