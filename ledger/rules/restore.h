/*
 * Mandates and rules with `restores`: what a hold frees returns to the period that
 * counted it, if that period still runs.
 *
 * A hold and each of its raises can be counted in different periods, and by different mandates and
 * rules. Captures use them up oldest first, so the rest that is freed belongs to the newest.
 */
#ifndef LEDGER_RESTORE_H
#define LEDGER_RESTORE_H

#include "ledger/model/state.h"

/*
 * Lowers the counters for a payment that ends or lowers a hold, and lists them in decision->counted
 * for the scrub, after those of a forced capture's excess. held: what was left of each leg before
 * the payment. It reads at most RESTORE_RECORDS_MAX records besides the hold's, and restores at
 * most IN_FORCE_MAX mandates. The rest stays counted.
 */
void restore_limits(struct view *view, const struct payment *payment, const struct original *hold,
                    const u128 held[LEGS_MAX], struct decision *decision);

/*
 * Could restore_limits look back far for a payment that follows this hold now? It reads at most
 * LONG_HOLD_RECORDS + 1 records. Only the leader asks, before it decides a payment.
 */
bool restore_is_long(struct view *view, const struct uuid *hold);

/* The same as restore_limits for limits with `restores_unapproved`, at the step that refuses a
 * pending payment. */
void restore_unapproved(struct view *view, const struct payment *step, struct decision *decision);

#endif
