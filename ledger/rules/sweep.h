/*
 * Sweeps: payments and holds with up_to legs, which take what their source accounts have. The
 * leader writes the decided amounts into the log beside the ceilings, and every node recomputes
 * them.
 */
#ifndef LEDGER_SWEEP_H
#define LEDGER_SWEEP_H

#include "ledger/model/state.h"

/* Decides the amounts of a new payment. It stays undecided if one of its accounts is unknown. */
void sweep_resolve(struct view *view, struct payment *payment);

/* Whether the amounts are the right ones and reach the total. Otherwise the decision says why. */
bool sweep_allows(struct view *view, const struct payment *payment, struct decision *decision);

#endif
