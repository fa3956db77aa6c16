/* The snapshot that a resuming node writes. tests/cluster/test_resume.py has the other cases. */
#include "node/recovery/recovery.h"

#include "consensus/log/segment.h"
#include "consensus/raft/snapshot_file.h"
#include "tests/support/check.h"
#include "tests/support/child.h"
#include "tests/support/node_rig.h"

#include <fcntl.h>
#include <unistd.h>

enum { STORED_TERM = 1, TRANSFERRED_INDEX = 20 };

static uint64_t peer_term;

struct position __wrap_ledger_thread_position(struct ledger_thread *thread);
struct position __wrap_ledger_thread_position(struct ledger_thread *thread)
{
    (void)thread;
    return (struct position){.index = TRANSFERRED_INDEX, .term = STORED_TERM};
}

static void resume(void *data)
{
    struct node *node = data;
    atomic_store(&node->admission.closed, true); /* it exits instead of restarting */
    doubt_log_refused(node);
    resume_run(node, peer_term, TEXT(""));
}

static uint64_t snapshot_index_after_resume(struct node *node, uint64_t term)
{
    const int dir_fd = open(datadir_raft_path(node->dir), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct snapshot_meta members = {0};
    snapshot_meta_update(&members, 1, TEXT("members."));
    assert_true(segment_store(dir_fd, MEMBERS_FILE, members.bytes, members.size));
    char output[4096];
    peer_term = term;
    assert_int_equal(child_run(resume, node, output, sizeof(output)), EXIT_DONE);
    struct segment_list list;
    check_ok(segment_list_open(&list, dir_fd));
    const uint64_t index = list.snapshot.index;
    segment_list_close(&list);
    (void)close(dir_fd);
    return index;
}

static void no_snapshot_ends_at_an_election_that_the_node_missed(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    assert_int_equal(snapshot_index_after_resume(node, STORED_TERM + 1), 0);
    assert_int_equal(snapshot_index_after_resume(node, STORED_TERM), TRANSFERRED_INDEX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(no_snapshot_ends_at_an_election_that_the_node_missed,
                                        node_rig_set_up, node_rig_tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
