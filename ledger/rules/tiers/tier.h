/*
 * A tier selects rules, so a mistyped one would remove an account's limits. Where rules with a tier
 * cover an account, it can therefore get only a tier that one of them names, or none.
 */
#ifndef LEDGER_TIER_H
#define LEDGER_TIER_H

#include "ledger/model/state.h"

/* May the account get this tier? Only its id, currency, normal side and tier are read. */
enum code tier_decide(struct view *view, const struct account *account, struct text tier,
                      struct decision *decision);

/* Lists the tiers of a decision's `tier_rules`, each once and quoted, as far as they fit. */
struct text tier_list(struct view *view, uint64_t tier_rules, char room[TIER_LIST_BYTES_MAX]);

#endif
