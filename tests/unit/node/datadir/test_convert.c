/* Ledgers of other store formats: another number, and a table less. */
#include "node/datadir/convert.h"

#include "ledger/engine/internal.h"
#include "ledger/scrub/scrub.h"
#include "ledger/storage/store_internal.h"
#include "node/datadir/directory.h"
#include "node/request/request.h"
#include "tests/support/check.h"
#include "tests/support/node_rig.h"

#include <stdio.h>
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
    assert_int_equal(mdb_drop(txn->txn, store->tables[TABLE_CURRENCIES], 1), 0);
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
    assert_int_equal(faccessat(datadir_fd(rig->node.dir), "other.remade", F_OK, 0), -1);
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

#define TEST(name) cmocka_unit_test_setup_teardown(name, node_rig_set_up, node_rig_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_older_format_is_made_anew),
        TEST(a_newer_format_is_made_anew),
        TEST(with_another_digest_the_ledger_stays_as_it_was),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
