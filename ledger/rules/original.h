/*
 * Payments that follow an earlier one, their original: a refund gives back what it posted, a
 * capture posts what a hold holds, a release gives that back, a lowering gives back a part, and a
 * raise adds to it.
 *
 * The client names the original alone. The leader fills in the legs before the command goes into
 * the log, so that each record says by itself who paid whom how much; every node judges them
 * against the original anew. How much of each leg was taken stands in table `followed`. The
 * row of a hold also adds up its own refunds (`all_captures`) and those of its captures.
 */
#ifndef LEDGER_ORIGINAL_H
#define LEDGER_ORIGINAL_H

#include "ledger/model/state.h"

/*
 * Fills in the legs of a new payment that follows one, as they stand on the view: a refund's go the
 * other way than the original's, those of a capture or release the same way. Their amounts are
 * those that were asked for, or one total divided over the legs; else all that is left. Where
 * there is no such original it stays as it is, and will be refused. The same holds for an original
 * that the viewer may not see (NULL: sees all), because the new record would show its legs.
 */
void original_resolve(struct view *view, const struct user *viewer, struct payment *payment,
                      int64_t time_ns);

/* Whether its original is visible, fits, has not ended, and has so much left; else the decision
 * says what is wrong. held: what is left of each leg; for a raise, followed_whole().
 */
bool original_allows(struct view *view, const struct user *viewer, const struct payment *payment,
                     struct decision *decision, struct original *original, u128 held[LEGS_MAX]);
/* The same original and amounts for a payment that was decided before. */
void original_recall(struct view *view, const struct payment *payment, struct original *original,
                     u128 held[LEGS_MAX]);

/* Notes at the original, as one of those two functions has found it, that this payment has taken
 * its amounts. The payment takes decision->seq. */
void original_follow(struct view *view, const struct payment *payment, struct original *original,
                     struct decision *decision);

/* A refund waits for approval no longer: what it has taken stays so only where it is posted. */
void original_settle(struct view *view, const struct payment *refund,
                     const struct decision *decision);

/* Whether the payment that took seq came to nothing: its reference is free again. */
bool original_gave_reference_back(struct view *view, uint64_t seq);

/* The command that ends the hold which took seq, by itself. */
void original_end(struct view *view, uint64_t seq, struct command *end);

#endif
