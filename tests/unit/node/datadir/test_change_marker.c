/* Which change of the voters the marker keeps. */
#include "node/datadir/change_marker.h"

#include "node/datadir/note.h"
#include "tests/support/check.h"

#include <fcntl.h>
#include <unistd.h>

static const struct voters_change MARKED = {
    .at = {3, 10}, .before_index = 6, .before = {{1, 2}, 2}, .after = {{1, 2, 3}, 3}};

/* Returns the marker after `first`, or a marker of release 0.4.0, and then `second`. */
static struct voters_change after_both(const struct voters_change *first, struct consensus_end at)
{
    static const struct note_kind old = {.name = "change", .magic = "paylCHNG", .version = 1};
    static const uint8_t position[16] = {[0] = 3, [8] = 10};
    char *dir = test_dir_make();
    const int dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    check_ok(first != NULL ? change_marker_advance(dir_fd, first)
                           : note_write(dir_fd, &old, position, sizeof(position)));
    check_ok(change_marker_advance(dir_fd, &(struct voters_change){.at = at, .after = {{9}, 1}}));
    struct voters_change found;
    check_ok(change_marker_read(dir_fd, &found));
    (void)close(dir_fd);
    test_dir_remove(dir);
    return found;
}

static void a_refilled_log_does_not_move_the_marker_back(void **state)
{
    (void)state;
    const struct voters_change found = after_both(&MARKED, (struct consensus_end){2, 6});
    assert_true(found.at.index == 10 && found.before_index == 6 && found.before.count == 2);
    assert_true(found.after.count == 3 && found.after.raft_ids[2] == 3);
}

static void a_later_or_competing_change_replaces_it(void **state)
{
    (void)state;
    assert_int_equal(after_both(&MARKED, (struct consensus_end){3, 11}).at.index, 11);
    assert_int_equal(after_both(&MARKED, (struct consensus_end){2, 9}).at.index, 9);
}

static void a_marker_of_the_last_release_has_a_position_and_no_voters(void **state)
{
    (void)state;
    const struct voters_change found = after_both(NULL, (struct consensus_end){2, 9});
    assert_true(found.at.term == 3 && found.at.index == 10 && found.after.count == 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_refilled_log_does_not_move_the_marker_back),
        cmocka_unit_test(a_later_or_competing_change_replaces_it),
        cmocka_unit_test(a_marker_of_the_last_release_has_a_position_and_no_voters),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
