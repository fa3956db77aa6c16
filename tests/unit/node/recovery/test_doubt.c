/* A rig's node has an empty log of raft, and peers. */
#include "node/recovery/recovery.h"

#include "tests/support/check.h"
#include "tests/support/node_rig.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

static bool is_quarantined(struct node *node)
{
    check_ok(doubt_audit(node));
    return doubt_verdict(node) > VERDICT_RESTRICT;
}

static bool is_whole(struct node *node)
{
    check_ok(doubt_audit(node));
    doubt_log_loaded(node);
    return doubt_verdict(node) == VERDICT_VOTE;
}

/* The same identity in another file. */
static void identity_copy(struct node *node)
{
    const int dir = datadir_fd(node->dir);
    uint8_t bytes[4096];
    const int from = openat(dir, "identity", O_RDONLY | O_CLOEXEC);
    const int to = openat(dir, "copy", O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0600);
    assert_true(from >= 0 && to >= 0);
    const ssize_t size = read(from, bytes, sizeof(bytes));
    assert_true(size > 0 && write(to, bytes, (size_t)size) == size);
    assert_int_equal(renameat(dir, "copy", dir, "identity"), 0);
    (void)close(from);
    (void)close(to);
}

static void test_only_a_node_without_peers_runs_in_a_copied_folder(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    assert_false(is_quarantined(node));
    if (datadir_place(node->dir) == IDENTITY_UNKNOWN) {
        skip(); /* the tests' directory is on another file system */
    }
    identity_copy(node);
    assert_true(is_quarantined(node));
    const uint32_t peers_count = node->peers_count;
    node->peers_count = 0;
    assert_false(is_quarantined(node));
    node->peers_count = peers_count;
}

static void test_a_log_that_ends_before_the_ledger_is_refused(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    assert_true(is_whole(node));
    node->opened_index = 7;
    assert_false(is_whole(node));
    /* What was copied from a peer this node never acknowledged. */
    check_ok(datadir_copy_index_write(node->dir, 7));
    assert_true(is_whole(node));
    /* What a ledger that was given up had from the log counts all the same. */
    check_ok(datadir_log_index_write(node->dir, 3));
    assert_false(is_whole(node));
}

static void test_only_a_new_life_ends_a_doubt_that_was_noted(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    const int dir = datadir_fd(node->dir);
    node->opened_index = 7;
    check_ok(datadir_log_index_write(node->dir, 7));
    check_ok(datadir_doubt_write(node->dir));
    check_ok(datadir_vouch(node->dir));
    assert_true(is_quarantined(node));
    for (int i = 0; i < 2; i++) { /* as after a crash before the last step */
        check_ok(datadir_new_life(node->dir, node->opened_index));
        assert_int_equal(faccessat(dir, "raft.old/metadata1", F_OK, 0), 0);
        assert_int_equal(faccessat(dir, "raft/metadata1", F_OK, 0), -1);
    }
    struct identity identity;
    check_ok(identity_read(dir, &identity));
    assert_true(consensus_number(identity.self.raft_id) == 1 && identity.self.raft_id != 1);
    assert_false(datadir_is_doubted(node->dir));
    assert_int_equal(doubt_applied_index(node), 0);
}

static void test_the_logs_of_the_last_incarnations_are_preserved(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    const int dir = datadir_fd(node->dir);
    static const char *const files[] = {"raft/a", "raft/b", "raft/c", "raft/d"};
    for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
        assert_int_equal(close(openat(dir, files[i], O_CREAT | O_WRONLY, 0600)), 0);
        check_ok(datadir_new_life(node->dir, 0));
    }
    assert_int_equal(faccessat(dir, "raft.old/d", F_OK, 0), 0);
    assert_int_equal(faccessat(dir, "raft.old.1/c", F_OK, 0), 0);
    assert_int_equal(faccessat(dir, "raft.old.2/b", F_OK, 0), 0);
    assert_int_equal(faccessat(dir, "raft.old.3", F_OK, 0), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_only_a_node_without_peers_runs_in_a_copied_folder,
                                        node_rig_set_up, node_rig_tear_down),
        cmocka_unit_test_setup_teardown(test_a_log_that_ends_before_the_ledger_is_refused,
                                        node_rig_set_up, node_rig_tear_down),
        cmocka_unit_test_setup_teardown(test_only_a_new_life_ends_a_doubt_that_was_noted,
                                        node_rig_set_up, node_rig_tear_down),
        cmocka_unit_test_setup_teardown(test_the_logs_of_the_last_incarnations_are_preserved,
                                        node_rig_set_up, node_rig_tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
