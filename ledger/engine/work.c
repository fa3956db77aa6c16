/*
 * The cost of a command is its number of legs, but a small command can read thousands of rows: the
 * records of a long hold, 64 rules, or the legs of the payment that it replays. The leader counts
 * the rows while it decides, and adds those beyond the usual to the cost of the entry.
 */
#include "ledger/engine/internal.h"

#include "base/mutant.h"

void work_charge(struct pending *pending, const struct ledger_request *request, uint64_t rows,
                 uint64_t usual_rows)
{
    /* A simulation or a check is decided in one piece. */
    if (rows <= usual_rows || (request != NULL && (request->simulated || request->checked)) ||
        MUTANT("extra-cost-uncharged")) {
        return;
    }
    const uint32_t extra_cost = (uint32_t)((rows - usual_rows) / WORK_ROWS_PER_COST);
    pending->extra_cost += extra_cost;
    pending->cost += extra_cost;
}
