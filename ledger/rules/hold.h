/*
 * Money that is held: promised to the payee, and not paid yet. A hold adds each leg to debits_held
 * of its debit account and to credits_held of its credit account. What an account may have to pay
 * lowers what it has available; what it may get never raises it. A capture or a release takes all
 * that is left of the hold away again; a capture with `keep` only what it posts, and a lowering its
 * amounts. A raise adds to the hold. A payment that waits for approval holds its money in the same
 * way.
 */
#ifndef LEDGER_HOLD_H
#define LEDGER_HOLD_H

#include "ledger/model/commands.h"

/* At most INT64_MAX. seconds: up to HOLD_SECONDS_MAX. */
int64_t seconds_later_ns(int64_t time_ns, uint64_t seconds);
/* When a hold that was made at this log time ends by itself. */
int64_t hold_ends_ns(const struct payment *hold, int64_t time_ns);

/* The end of a hold now, given the end that it was made with. */
static inline int64_t hold_ends_now_ns(const struct followed *followed, int64_t first_ns)
{
    return followed->ends_ns != 0 ? followed->ends_ns : first_ns;
}

/* With which end a record put its payment into table `due`; 0: it did not. */
int64_t due_ns(const struct payment *payment, const struct decision *decision);

/* Moves what is held, and posts what is captured, in the plan's copies, which makes the sides.
 * plan->held has what is left of the hold that a capture or release follows. */
void hold_add_up(struct view *view, const struct payment *payment, struct plan *plan,
                 struct decision *decision);

/* Whether the accounts of a hold can promise so much; else the decision says who can not. */
bool hold_allows(const struct payment *payment, const struct plan *plan, struct decision *decision);

#endif
