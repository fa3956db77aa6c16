/*
 * When the next log entry is made. An entry costs all nodes together as much as some ten payments,
 * and the processors that it takes are missing to those behind it: so payments that come close to
 * each other wait for company. Who pays alone never waits.
 */
#include "node/apply/gather.h"

#include "base/limits.h"

bool gather_waits(struct gather *gather, uint64_t now_ns, uint64_t commands)
{
    const bool alone = gather->entry_commands <= 1;
    const bool late = now_ns - gather->entry_at_ns >= ENTRY_GAP_US * UINT64_C(1000);
    if (!alone && !late && commands < ENTRY_GAP_COMMANDS) {
        return true;
    }
    *gather = (struct gather){.entry_at_ns = now_ns, .entry_commands = commands};
    return false;
}
