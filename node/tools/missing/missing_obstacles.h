/*
 * Account states, overdraft limits, rules and closed periods in the cluster that would reject a
 * payment which the old ledger posted. A rejection consumes the payment's id, so the requests lift
 * each obstacle before the first payment that needs it, and put it back after the last payment.
 */
#ifndef NODE_MISSING_OBSTACLES_H
#define NODE_MISSING_OBSTACLES_H

#include "node/tools/missing/missing_since.h"

struct obstacles;

/* Reads the cluster's rules, and what it did after seq `common`. Every function here prints the
 * error when it returns false. Call obstacles_close in any case. */
bool obstacles_open(struct obstacles **obstacles, const struct since *since, uint64_t common);
void obstacles_close(struct obstacles *obstacles);

/* Takes note of a lost command that is not a payment. Commands come in the order of their seqs. */
bool obstacles_note(struct obstacles *obstacles, const struct command *command);

/*
 * For a capture or an approval whose funds are checked only now. The old ledger had reserved them
 * earlier, with the amounts of `reserved`, and a payer may have gone beyond its overdraft limit in
 * between. Call it before obstacles_lift.
 */
void obstacles_reserved(struct obstacles *obstacles, const struct decision *decision,
                        const struct payment *posted, const struct payment *reserved);

/* Writes the requests that must precede this payment. An approved payment may wait again. */
bool obstacles_lift(struct obstacles *obstacles, const struct payment *payment);

/*
 * Call these before and after you write a lost command that is not a payment, and that was noted.
 * They let it give an account a tier that no rule of the cluster names.
 */
void obstacles_tier_lift(struct obstacles *obstacles, const struct decision *decision,
                         const struct command *command);
void obstacles_tier_restore(struct obstacles *obstacles);

/* Writes the requests that put everything back. Returns how many requests this module wrote. */
uint64_t obstacles_restore(struct obstacles *obstacles);

#endif
