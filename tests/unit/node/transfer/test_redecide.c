/* When a node may rebuild its own ledger. tests/cluster/test_agreement.py has the rebuilds. */
#include "node/transfer/transfer.h"

#include "node/recovery/recovery.h"
#include "node/transfer/journal_download.h"
#include "tests/support/check.h"
#include "tests/support/node_rig.h"

static uint32_t format;

uint32_t __wrap_ledger_format(const struct ledger *ledger);
uint32_t __wrap_ledger_format(const struct ledger *ledger)
{
    (void)ledger;
    return format;
}

static void a_marker_from_before_a_rollback_is_ignored(void **state)
{
    struct node *node = &((struct node_rig *)*state)->node;
    agreed_begin(node);
    struct download download;
    download_open(&download, node, &(struct download_options){0});
    format = AGREED_STORE_FORMAT - 1;
    assert_false(transfer_from_journal(&download));
    format = AGREED_STORE_FORMAT;
    assert_true(transfer_from_journal(&download));
    download_close(&download);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_marker_from_before_a_rollback_is_ignored, node_rig_set_up,
                                        node_rig_tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
