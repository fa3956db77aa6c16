/* A ledger that is given up: is it kept where the copy lacks what it has? */
#include "node/request/request.h"
#include "node/transfer/transfer.h"
#include "tests/support/check.h"
#include "tests/support/node_rig.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FILE_BYTES = 1024 };

static char copy[FILE_BYTES];

static void path_of(const struct node_rig *rig, const char *name, char path[FILE_BYTES])
{
    assert_true(snprintf(path, FILE_BYTES, "%s/%s", datadir_path(rig->node.dir), name) <
                FILE_BYTES);
}

static void create(struct node_rig *rig, const char *code, uint64_t index)
{
    struct call *call = node_rig_execute(rig, code);
    check_ok(node_submit(&rig->node, call));
    node_rig_step(rig);
    node_rig_apply(rig, index);
    assert_true(node_rig_answered(rig, call) && call->code == CODE_OK);
    node_rig_call_free(call);
    check_ok(ledger_commit(rig->node.ledger));
}

static int set_up(void **state)
{
    assert_int_equal(node_rig_set_up(state), 0);
    struct node_rig *rig = *state;
    path_of(rig, "copy", copy);
    assert_int_equal(mkdir(copy, 0700), 0);
    node_rig_lead(rig);
    create(rig, "EUR", 4);
    return 0;
}

static void copy_now(struct node_rig *rig)
{
    char path[FILE_BYTES + 16];
    (void)snprintf(path, sizeof(path), "%s/data.mdb", copy);
    const int fd = open(path, O_CREAT | O_WRONLY | O_EXCL, 0600);
    assert_true(fd >= 0);
    test_ledger_copy(datadir_ledger_path(rig->node.dir), fd);
    assert_int_equal(close(fd), 0);
}

/* LMDB may have a file open only once in a process. */
static void look(struct node_rig *rig)
{
    struct node *node = &rig->node;
    if (node->ledger_thread != NULL) {
        ledger_thread_close(node->ledger_thread);
        node->ledger_thread = NULL;
    }
    ledger_close(node->ledger);
    kept_look(node, copy);
    const struct ledger_options options = {.path = datadir_ledger_path(node->dir),
                                           .map_bytes = rig->config.map_bytes,
                                           .metrics = &node->metrics};
    char error[256] = "";
    check_ok(ledger_open(&node->ledger, &options, error, sizeof(error)));
}

static void what_the_copy_has_is_not_kept(void **state)
{
    struct node_rig *rig = *state;
    copy_now(rig);
    look(rig);
    char kept[FILE_BYTES];
    path_of(rig, "ledger.kept-1", kept);
    assert_int_equal(access(kept, F_OK), -1);
}

static void what_the_copy_lacks_is_kept(void **state)
{
    struct node_rig *rig = *state;
    copy_now(rig);
    create(rig, "USD", 5);
    look(rig);
    char kept[FILE_BYTES];
    char ours[FILE_BYTES];
    struct stat kept_file;
    struct stat our_file;
    path_of(rig, "ledger.kept-2/data.mdb", kept);
    path_of(rig, "ledger/data.mdb", ours);
    assert_int_equal(stat(kept, &kept_file), 0);
    assert_int_equal(stat(ours, &our_file), 0);
    assert_true(kept_file.st_ino == our_file.st_ino); /* a second name */
    look(rig);                                        /* after a crash, once more */
}

static void a_full_disk_does_not_stop_a_node_whose_log_has_the_entries(void **state)
{
    struct node_rig *rig = *state;
    copy_now(rig);
    create(rig, "USD", 5);
    rig->config.disk_reserve_bytes = UINT64_MAX;
    look(rig);
    char kept[FILE_BYTES];
    path_of(rig, "ledger.kept-2", kept);
    assert_int_equal(access(kept, F_OK), -1);
}

static void another_ledger_with_the_same_seq_is_not_mistaken_for_it(void **state)
{
    struct node_rig *rig = *state;
    char path[FILE_BYTES];
    path_of(rig, "ledger.kept-2", path);
    assert_int_equal(mkdir(path, 0700), 0);
    path_of(rig, "ledger.kept-2/data.mdb", path);
    assert_int_equal(close(open(path, O_CREAT | O_WRONLY, 0600)), 0);
    copy_now(rig);
    create(rig, "USD", 5);
    look(rig);
    look(rig);
    path_of(rig, "ledger.kept-2.2/data.mdb", path);
    assert_int_equal(access(path, F_OK), 0);
    path_of(rig, "ledger.kept-2.3", path);
    assert_int_equal(access(path, F_OK), -1);
}

static void a_ledger_that_cannot_be_compared_is_kept(void **state)
{
    struct node_rig *rig = *state;
    look(rig);
    char kept[FILE_BYTES];
    path_of(rig, "ledger.kept-1/data.mdb", kept);
    assert_int_equal(access(kept, F_OK), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, node_rig_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(what_the_copy_has_is_not_kept),
        TEST(what_the_copy_lacks_is_kept),
        TEST(a_full_disk_does_not_stop_a_node_whose_log_has_the_entries),
        TEST(another_ledger_with_the_same_seq_is_not_mistaken_for_it),
        TEST(a_ledger_that_cannot_be_compared_is_kept),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
