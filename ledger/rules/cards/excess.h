/*
 * The excess of a forced capture is what it takes beyond what is still held. Limits have counted
 * the held part already, so they judge and count only the excess.
 */
#ifndef LEDGER_EXCESS_H
#define LEDGER_EXCESS_H

#include "ledger/model/commands.h"

/* `held` is what was left of each leg before the capture. */
static inline u128 excess_of(const struct payment *capture, const u128 held[LEGS_MAX], uint32_t leg)
{
    const u128 amount = capture->legs[leg].amount;
    return amount > held[leg] ? amount - held[leg] : 0;
}

/*
 * Judges the excess against the rules. False: the decision has the refusal. Otherwise
 * decision->counted has the rules, and the mandates that counted the hold, which never refuse.
 */
bool excess_allowed(struct view *view, const struct payment *capture, struct plan *plan,
                    struct decision *decision);

/* Counts the excess, and leaves only the legs with an excess in decision->counted. */
void excess_count(struct view *view, const struct payment *capture, const u128 held[LEGS_MAX],
                  struct decision *decision);

#endif
