/*
 * A payment against mandates and rules: the last of its checks. What it is counted in stands in its
 * record (decision->counted), so that counters are made anew from records without asking any rule.
 */
#ifndef LEDGER_LIMIT_H
#define LEDGER_LIMIT_H

#include "ledger/model/commands.h"

/* The rules with approvers that a payment is beyond, oldest first. */
struct beyond {
    uint32_t count;
    uint32_t leg;                /* the first that is beyond the first of them */
    uint64_t seqs[IN_FORCE_MAX]; /* for state_rule */
};

/* Whether there is anything to look up. */
static inline bool limits_matter(const struct view *view, const struct plan *plan)
{
    return (view->count[TABLE_RULES] | plan->mandates.count) != 0;
}

/*
 * Judges a payment, hold or refund that has passed all other checks, against the mandates that
 * rights_on_legs has found (plan->mandates), then against the debit rules, and last against the
 * credit rules. Its legs must be in the plan's accounts already. Writes nothing. For a raise or an
 * excess, a limit per payment also counts the `earlier` amount of each leg.
 *
 * False: CODE_LIMIT_EXCEEDED, with all that the decision says of it. Else decision->counted has
 * what limits_count will move: everything that covers it, but for the rules in *beyond.
 */
bool limits_allow(struct view *view, const struct payment *payment, const u128 *earlier,
                  const struct plan *plan, struct decision *decision, struct beyond *beyond);

/*
 * Has the payment that took seq passed these mandates, with these legs? Not where its sender paid
 * them by another right then, and needs the mandates only now.
 */
bool limits_were_passed(struct view *view, const struct payment *payment, uint64_t seq,
                        const struct covers *mandates);

/* Refuses what is beyond a rule and can't wait: CODE_APPROVAL_NEEDED. */
void limits_refuse_beyond(const struct beyond *beyond, struct decision *decision);

/* Moves the counters of decision->counted. */
void limits_count(struct view *view, const struct payment *payment,
                  const struct decision *decision);

/* How many counters the payments of one sender, with so many legs in all, may move.
 * ends_count: how many of them may change the mandates of other senders. */
uint32_t limits_counters_max(struct view *view, uint32_t legs_count, uint32_t ends_count);

/* A bit for each leg whose amount is not 0. */
uint64_t legs_moving(const struct payment *payment);

/* What one counter takes of a payment. */
struct share {
    uint64_t account; /* number of the limited one; 0 under a mandate */
    uint32_t leg;     /* the first */
    u128 amount;
};

struct rule;
/* Takes the legs of the next counter out of *legs, which has a bit for each and is not empty. */
struct share share_take(const struct rule *rule, const struct payment *payment, uint64_t *legs);

#endif
