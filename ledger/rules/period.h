/* The period close and the window for `effective_at`. */
#ifndef LEDGER_RULES_PERIOD_H
#define LEDGER_RULES_PERIOD_H

#include "ledger/model/state.h"

/* The present settings. They are valid until the next call on the view. */
const struct period_settings *period_settings(struct view *view);

/*
 * Both check a payment that has `effective_at`, at the decision's time. A payment that posts
 * nothing passes. If they return false, the decision has the refusal. The open period runs from
 * `closed_before` to `future_seconds` after that time.
 */
bool period_is_open(struct view *view, const struct payment *payment, struct decision *decision);
/* `payer` is that of rights_judge. */
bool period_window_allows(struct view *view, const struct user *payer,
                          const struct payment *payment, struct decision *decision);

#endif
