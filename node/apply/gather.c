/*
 * When the next log entry is made. An entry costs the nodes as much as about ten payments, so
 * requests that arrive close together share one. The next entry waits for at most as many commands
 * as the last one had: clients that send when they get a response have all returned by then. A
 * single client therefore never waits.
 */
#include "node/apply/gather.h"

#include "base/limits.h"

bool gather_waits(struct gather *gather, uint64_t now_ns, uint64_t commands)
{
    const uint64_t gap_ns = ENTRY_GAP_US * UINT64_C(1000);
    const uint64_t waited_ns = now_ns - gather->entry_at_ns;
    const uint64_t enough =
        gather->entry_commands < ENTRY_GAP_COMMANDS ? gather->entry_commands : ENTRY_GAP_COMMANDS;
    if (enough > 1 && commands < enough && waited_ns < gap_ns) {
        gather->missing = enough - commands;
        gather->left_ns = gap_ns - waited_ns;
        return true;
    }
    *gather = (struct gather){.entry_at_ns = now_ns, .entry_commands = commands};
    return false;
}
