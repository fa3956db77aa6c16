/* The record of backups: its bounds, and for how long a loss is reported. */
#include "node/datadir/backup_record.h"

#include "tests/support/check.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static void the_newest_places_are_kept(void **state)
{
    (void)state;
    char *path = test_dir_make();
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct backup_record record;
    for (uint32_t i = 0; i < 25; i++) {
        struct backup_place place = {.last.seq = i};
        (void)snprintf(place.path, sizeof(place.path), "/%0*u", i < 20 ? 1 : 1000, i);
        assert_int_equal(backup_record_put(fd, &place), STATUS_OK);
        backup_record_read(fd, &record);
        assert_string_equal(record.places[0].path, place.path);
        assert_int_equal(record.places[record.count - 1].last.seq, i + 1 - record.count);
        assert_true(i != 19 || record.count == BACKUP_PLACES_MAX);
    }
    assert_int_equal(record.count, 3);
    (void)close(fd);
    test_dir_remove(path);
}

static void a_missing_volume_is_reported_until_it_returns(void **state)
{
    (void)state;
    struct backup_place place = {.last = {7, 2, 100}, .complete_s = 1};
    assert_true(backup_place_compare(&place, &(struct backup_state){1, 50, 0}, false, 10));
    assert_false(backup_place_compare(&place, &(struct backup_state){1, 50, 200}, true, 20));
    assert_true(place.lost_until_s == UINT64_MAX && place.complete_s == 0);
    assert_false(backup_place_compare(&place, &(struct backup_state){8, 2, 100}, true, 30));
    assert_int_equal(place.lost_until_s, 0);
}

static void missing_files_are_reported_for_a_day(void **state)
{
    (void)state;
    struct backup_place place = {.last = {7, 2, 100}};
    assert_true(backup_place_compare(&place, &(struct backup_state){7, 2, 99}, true, 10));
    assert_false(backup_place_compare(&place, &(struct backup_state){7, 2, 100}, true, 20));
    assert_int_equal(place.lost_until_s, 10 + BACKUP_VANISHED_SECONDS);
}

static void a_stray_copy_does_not_pass_for_the_volume(void **state)
{
    (void)state;
    const struct backup_state volume = {7, 2, 100};
    const struct backup_state stray = {1, 50, 100};
    struct backup_place place = {.last = stray, .lost = volume, .lost_until_s = UINT64_MAX};
    assert_false(backup_place_compare(&place, &volume, true, 10));
    assert_true(backup_place_compare(&place, &stray, true, 20));
    assert_false(backup_place_compare(&place, &volume, true, 30));
    assert_int_equal(place.lost_until_s, 0);
}

static void runs_that_write_nothing_remember_what_was_lost(void **state)
{
    (void)state;
    struct backup_place place = {.last = {7, 2, 100}};
    assert_true(backup_place_compare(&place, &(struct backup_state){7, 3, 0}, false, 10));
    assert_true(backup_place_compare(&place, &(struct backup_state){7, 3, 0}, false, 20));
    assert_int_equal(place.lost.seq, 100);
}

static void only_a_later_check_of_the_same_depth_clears_a_failure(void **state)
{
    (void)state;
    const struct backup_check failed = {.end_s = 1000, .status = 65, .is_full = true};
    assert_false(
        backup_check_replaces(&(struct backup_check){1001, 0, false, false}, &failed, 1001));
    assert_false(backup_check_replaces(&(struct backup_check){999, 0, true, false}, &failed, 1001));
    assert_true(backup_check_replaces(&(struct backup_check){1001, 0, true, false}, &failed, 1001));
    /* The failed one had a clock that was ahead. */
    assert_true(backup_check_replaces(&(struct backup_check){500, 0, true, false}, &failed, 500));
    const struct backup_check no_space = {1001, 74, true, true};
    assert_false(backup_check_replaces(&no_space, &failed, 1001));
    assert_true(
        backup_check_replaces(&no_space, &(struct backup_check){1000, 74, true, false}, 1001));
    assert_false(backup_check_replaces(&(struct backup_check){.end_s = 1002}, &no_space, 1002));
    assert_true(
        backup_check_replaces(&(struct backup_check){1002, 65, false, false}, &no_space, 1002));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_newest_places_are_kept),
        cmocka_unit_test(only_a_later_check_of_the_same_depth_clears_a_failure),
        cmocka_unit_test(a_missing_volume_is_reported_until_it_returns),
        cmocka_unit_test(missing_files_are_reported_for_a_day),
        cmocka_unit_test(a_stray_copy_does_not_pass_for_the_volume),
        cmocka_unit_test(runs_that_write_nothing_remember_what_was_lost),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
