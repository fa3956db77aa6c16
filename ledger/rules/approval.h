/*
 * Payments that wait for approval. Such a one has passed all other checks, and its money is held.
 *
 * What happens to it afterwards is a step: an approval, a rejection, or its deadline. A step is a
 * payment with the same id. The client names that id alone, and the leader fills in all the rest,
 * so that the record which posts the payment says by itself who paid whom, as any other does.
 */
#ifndef LEDGER_APPROVAL_H
#define LEDGER_APPROVAL_H

#include "ledger/rules/limit.h"

/* Lets a payment wait for these rules: fills in decision->wait. */
void approval_begin(struct view *view, const struct command *command, const struct plan *plan,
                    const struct beyond *beyond, struct decision *decision);

/*
 * Fills in a step from the payment that it names, and gives that one's seq; 0: there is none. It
 * stays without legs unless that payment waits. Its texts are borrowed as by state_command.
 */
uint64_t approval_resolve(struct view *view, struct payment *step);

/*
 * What a step makes of its payment, as far as people and time go: decision->wait, with CODE_OK or
 * CODE_NOT_APPROVED. Else nothing is recorded: CODE_NOT_FOUND, CODE_NOT_ALLOWED, or
 * CODE_ALREADY_EXISTS where it would change nothing.
 */
enum code approval_decide(struct view *view, const struct command *step, const struct plan *plan,
                          struct decision *decision);

/* Writes what decision->wait says, of the first record or a step: all but the accounts. */
void approval_effect(struct view *view, const struct payment *payment,
                     const struct decision *decision);

/* The step that ends the wait which began at seq, by its deadline. False: a hold took that seq. */
bool approval_end(struct view *view, uint64_t seq, struct command *end);

#endif
