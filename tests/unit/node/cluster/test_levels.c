/* The feature level that the leader of a restored cluster chooses. */
#include "ledger/model/level.h"
#include "node/cluster/cluster.h"
#include "node/datadir/identity.h"
#include "tests/support/check.h"
#include "tests/support/node_rig.h"

enum { OLDER = LEVEL_NEWEST - 1, RESTORED_SEQ = 9 };

static uint32_t choice(struct node_rig *rig, uint64_t seq, uint32_t own_level, uint8_t peer_flags,
                       uint16_t peer_known, uint32_t peer_level)
{
    struct link_status *peer = &node_peer(&rig->node, 2)->status;
    *peer = (struct link_status){.seq = seq, .flags = peer_flags, .level_known = peer_known};
    peer->counters[METRIC_LEVEL] = peer_level;
    return levels_restored(&rig->node, &(struct position){.seq = seq, .level = own_level});
}

static void only_an_older_program_at_the_restore_point_decides(void **state)
{
    struct node_rig *rig = *state;
    const uint8_t adopts = PEER_ADOPTS_LEVEL;
    assert_int_equal(choice(rig, RESTORED_SEQ, LEVEL_NEWEST, 0, OLDER, OLDER), 0);
    struct identity restored = identity_of(&rig->config);
    identity_restore(&restored, RESTORED_SEQ, &(struct digest){{0}});
    union {
        const struct consensus_identity *given;
        struct consensus_identity *own;
    } identity = {datadir_identity(rig->node.dir)};
    identity.own->cluster_id = restored.self.cluster_id;

    assert_int_equal(choice(rig, RESTORED_SEQ, LEVEL_NEWEST, 0, OLDER, OLDER), OLDER);
    assert_int_equal(choice(rig, RESTORED_SEQ, OLDER, 0, LEVEL_NEWEST, LEVEL_NEWEST), LEVEL_NEWEST);
    /* This is how a later release sees the current one. */
    assert_int_equal(choice(rig, RESTORED_SEQ, LEVEL_NEWEST, adopts, OLDER, OLDER), OLDER);
    assert_int_equal(choice(rig, RESTORED_SEQ, LEVEL_NEWEST, adopts, LEVEL_NEWEST, OLDER), 0);
    assert_int_equal(choice(rig, RESTORED_SEQ, OLDER, 0, OLDER, OLDER), 0);
    assert_int_equal(choice(rig, RESTORED_SEQ, OLDER, 0, LEVEL_NEWEST + 1, LEVEL_NEWEST + 1), 0);
    assert_int_equal(choice(rig, RESTORED_SEQ + 1, LEVEL_NEWEST, 0, OLDER, OLDER), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_an_older_program_at_the_restore_point_decides,
                                        node_rig_set_up, node_rig_tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
