/* Log entries of the first release that its real programs rarely or never write. The data that
 * they do write is tested in tests/cluster/test_release_data.py. */
#include "node/legacy/legacy.h"

#include "ledger/archive/replay.h"
#include "node/datadir/directory.h"
#include "tests/support/check.h"

#include <stdlib.h>
#include <string.h>

enum { MAP_BYTES = 64 * 1024 * 1024, HEADER_BYTES = 96, ITEMS_BYTES_MAX = 64 };

/* The currency EUR, and the accounts "a" and "b" without an overdraft. */
static const uint8_t OPENING[] = {0, 1, 3, 'E', 'U', 'R', 2,   0, 2, 1, 'a',
                                  1, 0, 0, 0,   2,   1,   'b', 1, 0, 0};
/* A payment of 5 from "a" to "b", which the leader expected to be insufficient_funds. */
static const uint8_t PAYMENT[] = {CODE_INSUFFICIENT_FUNDS, 3, 1, [18] = 16, 1, 1, 2, 0, 5};

struct rig {
    char *path;
    struct metrics metrics;
    struct ledger *ledger;
    struct applied applied;
};

static enum status apply(struct rig *rig, uint64_t first_seq, uint32_t count, const uint8_t *items,
                         size_t size)
{
    uint8_t entry[HEADER_BYTES + ITEMS_BYTES_MAX] = {1};
    put_u32(entry + 4, count);
    put_u64(entry + 8, 1);
    put_u64(entry + 16, first_seq);
    put_u64(entry + 24, 1000 + first_seq);
    put_u32(entry + 88, (uint32_t)size);
    memcpy(entry + HEADER_BYTES, items, size);
    const struct text bytes = {(const char *)entry, HEADER_BYTES + size};
    return legacy_apply(rig->ledger, bytes, &rig->applied);
}

static void rig_open(struct rig *rig)
{
    char error[256];
    *rig = (struct rig){.path = test_dir_make()};
    const struct ledger_options options = {
        .path = rig->path, .map_bytes = MAP_BYTES, .metrics = &rig->metrics};
    check_ok(ledger_open(&rig->ledger, &options, error, sizeof(error)));
    check_ok(ledger_replay_begin(rig->ledger));
    check_ok(apply(rig, 1, 3, OPENING, sizeof(OPENING)));
}

static void rig_close(struct rig *rig)
{
    ledger_close(rig->ledger);
    test_dir_remove(rig->path);
}

static void an_entry_that_does_not_continue_the_seq_is_void(void **state)
{
    (void)state;
    static struct rig rig;
    rig_open(&rig);
    check_ok(apply(&rig, 5, 1, PAYMENT, sizeof(PAYMENT)));
    assert_true(rig.applied.was_void && ledger_position(rig.ledger).seq == 3);
    check_ok(apply(&rig, 4, 1, PAYMENT, sizeof(PAYMENT)));
    assert_true(!rig.applied.was_void && ledger_position(rig.ledger).seq == 4);
    rig_close(&rig);
}

static void an_unexpected_outcome_and_a_short_entry_are_corruption(void **state)
{
    (void)state;
    static struct rig rig;
    rig_open(&rig);
    uint8_t posted[sizeof(PAYMENT)];
    memcpy(posted, PAYMENT, sizeof(posted));
    posted[0] = CODE_OK;
    check_status(apply(&rig, 4, 1, posted, sizeof(posted)), STATUS_CORRUPT);
    for (size_t size = 0; size < sizeof(PAYMENT); size++) {
        check_status(apply(&rig, 4, 1, PAYMENT, size), STATUS_CORRUPT);
    }
    assert_true(ledger_position(rig.ledger).seq == 3);
    check_status(apply(&rig, 4, 2, PAYMENT, sizeof(PAYMENT)), STATUS_CORRUPT);
    rig_close(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_entry_that_does_not_continue_the_seq_is_void),
        cmocka_unit_test(an_unexpected_outcome_and_a_short_entry_are_corruption),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
