/*
 * Keeps the ledger at the feature level that the log states. The journal does not record the level
 * at which a ledger started, so nodes that were restored from equal journals may differ in it.
 */
#include "ledger/engine/internal.h"

#include "base/check.h"
#include "ledger/model/level.h"

void ledger_level_set(struct ledger *ledger, uint32_t level)
{
    assert(level >= LEVEL_OLDEST && level <= LEVEL_NEWEST);
    ledger->position.level = level;
    ledger->store_view.view.level = level;
    metric_set(ledger->metrics, METRIC_LEVEL, level);
}

static bool contains_raise(struct reader items)
{
    struct entry_item item;
    while (reader_left(&items) > 0 && entry_item_read(&items, &item) == STATUS_OK) {
        struct command command;
        if (item.kind == ENTRY_ITEM_COMMAND && command_read(&items, &command, NULL) == STATUS_OK &&
            command.kind == COMMAND_LEVEL_RAISE) {
            return true;
        }
    }
    return false;
}

void level_follow(struct ledger *ledger, const struct entry_header *header, struct reader items)
{
    const uint32_t own = ledger->position.level;
    /* The first barrier of a term has no first seq, and says nothing about the level. */
    if (header->level == own || header->first_seq != ledger->position.seq + 1) {
        return;
    }
    /* The commands before a raise still run at the lower level. */
    if (header->level < own || !contains_raise(items)) {
        ledger_level_set(ledger, header->level);
    }
}
