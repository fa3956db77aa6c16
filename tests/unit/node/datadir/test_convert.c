/* Ledgers of other store formats: another number, and a table less. */
#include "node/datadir/convert.h"

#include "ledger/engine/internal.h"
#include "ledger/scrub/scrub.h"
#include "ledger/storage/store_internal.h"
#include "node/datadir/directory.h"
#include "node/datadir/next_ledger.h"
#include "node/request/request.h"
#include "tests/support/check.h"
#include "tests/support/node_rig.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { MAP_BYTES = 64 * 1024 * 1024 };

static char error[1024];
static char path[512];

/* The rig's ledger, as a program of that format would have left it at `path`. */
static struct position other_make(struct node_rig *rig, uint32_t format, bool wrong_digest)
{
    node_rig_lead(rig);
    struct call *call = node_rig_execute(rig, "XTS");
    check_ok(node_submit(&rig->node, call));
    node_rig_step(rig);
    node_rig_apply(rig, 4);
    assert_true(node_rig_answered(rig, call));
    node_rig_call_free(call);
    check_ok(ledger_flush(rig->node.ledger));

    (void)snprintf(path, sizeof(path), "%s/other", datadir_path(rig->node.dir));
    assert_true(directory_make(path));
    assert_int_equal(mdb_env_copy(rig->node.ledger->store->env, path), 0);
    const struct store_options options = {.path = path, .map_bytes = MAP_BYTES};
    struct store *store = NULL;
    struct store_txn *txn = NULL;
    check_ok(store_open(&store, &options, error, sizeof(error)));
    check_ok(store_write_begin(store, &txn));
    const struct text value = {(const char *)&format, sizeof(format)};
    check_ok(store_put(txn, TABLE_META, store_text_value(TEXT("format")), value, 0));
    if (format != ledger_store_format()) {
        assert_int_equal(mdb_drop(txn->txn, store->tables[TABLE_CURRENCIES], 1), 0);
    }
    struct position position = ledger_written(rig->node.ledger);
    position.term += 3; /* entries without commands came since */
    position.time_ns += 5;
    position.digest.bytes[0] ^= wrong_digest;
    check_ok(store_write_commit(store, &position));
    store_close(store);
    return position;
}

static enum status other_open(struct node_rig *rig, struct ledger **ledger)
{
    const struct ledger_options options = {
        .path = path, .map_bytes = MAP_BYTES, .metrics = &rig->node.metrics};
    return ledger_open(ledger, &options, error, sizeof(error));
}

static void check_converted(struct node_rig *rig, uint32_t format)
{
    const struct position before = other_make(rig, format, false);
    struct position after;
    struct ledger *ledger = NULL;
    check_ok(convert_ledger(path, MAP_BYTES, error, sizeof(error)));
    check_ok(other_open(rig, &ledger));
    check_ok(scrub_all(ledger, &after));
    ledger_close(ledger);
    assert_true(after.index == before.index && after.term == before.term);
    assert_true(after.time_ns == before.time_ns && after.currencies_count == 1);
    assert_true(digest_equal(&after.digest, &before.digest));
    assert_int_equal(faccessat(datadir_fd(rig->node.dir), "other.next", F_OK, 0), -1);
}

static void an_older_format_is_made_anew(void **state)
{
    check_converted(*state, ledger_store_format() - 1);
}

static void a_newer_format_is_made_anew(void **state)
{
    check_converted(*state, ledger_store_format() + 1);
}

static void with_another_digest_the_ledger_stays_as_it_was(void **state)
{
    struct ledger *ledger = NULL;
    (void)other_make(*state, ledger_store_format() + 1, true);
    check_status(convert_ledger(path, MAP_BYTES, error, sizeof(error)), STATUS_CORRUPT);
    check_status(other_open(*state, &ledger), STATUS_NEWER);
}

static void progress_ignore(void *data, uint64_t seq, uint64_t last)
{
    (void)data;
    (void)seq;
    (void)last;
}

/* Rebuilds the rig's ledger beside `path`, as `payledgerd rebuild` does. */
static void next_make(struct node_rig *rig)
{
    struct next_ledger next = {
        .source_path = path, .map_bytes = MAP_BYTES, .on_progress = progress_ignore};
    check_ok(next_ledger_lock(&next, true));
    check_ok(next_ledger_clear(&next));
    check_ok(next_ledger_follow(&next, rig->node.ledger, false));
    next_ledger_close(&next, true);
}

/* Overwrites the stored format and seq of the ledger in a directory of the rig. */
static void meta_set(struct node_rig *rig, const char *name, uint32_t format, uint64_t seq)
{
    char directory[sizeof(path)];
    (void)snprintf(directory, sizeof(directory), "%s/%s", datadir_path(rig->node.dir), name);
    const struct store_options options = {.path = directory, .map_bytes = MAP_BYTES};
    struct store *store = NULL;
    struct store_txn *txn = NULL;
    struct position position;
    check_ok(store_open(&store, &options, error, sizeof(error)));
    check_ok(store_write_begin(store, &txn));
    check_ok(store_position(txn, &position));
    const struct text value = {(const char *)&format, sizeof(format)};
    check_ok(store_put(txn, TABLE_META, store_text_value(TEXT("format")), value, 0));
    position.seq = seq;
    check_ok(store_write_commit(store, &position));
    store_close(store);
}

/* 0 if there is no such file. */
static uint64_t file_inode(struct node_rig *rig, const char *name)
{
    struct stat about;
    return fstatat(datadir_fd(rig->node.dir), name, &about, 0) == 0 ? about.st_ino : 0;
}

/* Starts on `path`, and checks which file is then the ledger, and which is beside it. */
static void check_start(struct node_rig *rig, uint64_t ledger, uint64_t next)
{
    const struct convert_watch watch = {.on_progress = progress_ignore};
    check_ok(convert_node_ledger(path, MAP_BYTES, &watch, error, sizeof(error)));
    assert_int_equal(file_inode(rig, "other/data.mdb"), ledger);
    assert_int_equal(file_inode(rig, "other.next/data.mdb"), next);
}

static void a_rebuilt_ledger_takes_the_place_and_the_position(void **state)
{
    const struct position before = other_make(*state, ledger_store_format(), false);
    next_make(*state);
    check_start(*state, file_inode(*state, "other.next/data.mdb"), 0);
    struct ledger *ledger = NULL;
    check_ok(other_open(*state, &ledger));
    const struct position after = ledger_written(ledger);
    ledger_close(ledger);
    assert_true(after.index == before.index && after.term == before.term);
    assert_true(after.time_ns == before.time_ns && after.level == before.level);
}

static void a_rebuilt_ledger_with_another_digest_is_deleted(void **state)
{
    (void)other_make(*state, ledger_store_format(), true);
    next_make(*state);
    check_start(*state, file_inode(*state, "other/data.mdb"), 0);
}

static void the_rebuilt_ledger_of_a_later_release_is_left_alone(void **state)
{
    const struct position end = other_make(*state, ledger_store_format(), false);
    next_make(*state);
    meta_set(*state, "other.next", ledger_store_format() + 1, end.seq);
    check_ok(convert_ledger(path, MAP_BYTES, error, sizeof(error))); /* as a state transfer does */
    assert_int_not_equal(file_inode(*state, "other.next/data.mdb"), 0);
    check_start(*state, file_inode(*state, "other/data.mdb"),
                file_inode(*state, "other.next/data.mdb"));
}

static void a_rebuilt_ledger_that_is_far_behind_does_not_delay_the_start(void **state)
{
    const struct position end = other_make(*state, ledger_store_format(), false);
    next_make(*state);
    meta_set(*state, "other", ledger_store_format(), end.seq + REBUILD_START_RECORDS_MAX + 1);
    check_start(*state, file_inode(*state, "other/data.mdb"),
                file_inode(*state, "other.next/data.mdb"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, node_rig_set_up, node_rig_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_older_format_is_made_anew),
        TEST(a_newer_format_is_made_anew),
        TEST(with_another_digest_the_ledger_stays_as_it_was),
        TEST(a_rebuilt_ledger_takes_the_place_and_the_position),
        TEST(a_rebuilt_ledger_with_another_digest_is_deleted),
        TEST(the_rebuilt_ledger_of_a_later_release_is_left_alone),
        TEST(a_rebuilt_ledger_that_is_far_behind_does_not_delay_the_start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
