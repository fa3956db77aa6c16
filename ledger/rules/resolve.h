/*
 * Account ids and currency codes become numbers, as one view knows them. The text stays beside the
 * number, for comparisons; the codec writes the number alone where there is one.
 */
#ifndef LEDGER_RESOLVE_H
#define LEDGER_RESOLVE_H

#include "ledger/model/command.h"
#include "ledger/model/state.h"

/* All names of a command that has no numbers yet. */
void resolve(struct view *view, struct command *command);

/*
 * Whether another node's resolution holds on this view: every number exists, and no name that was
 * left unresolved does.
 */
bool resolve_holds(struct view *view, const struct payment *payment);

/* The currency that both accounts of a resolved leg have; 0 where there is no such one. */
uint32_t resolve_own_currency(struct view *view, const struct leg *leg);

/* Leaves out each leg's currency that is the accounts' own: the form that the log keeps. */
void resolve_drop_own_currencies(struct view *view, struct command *command);

/* Whether it has no numbers: a client's request, which may not choose them. */
bool names_only(const struct command *command);

#endif
