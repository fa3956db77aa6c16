/*
 * Void commands. A leader with a corrupt ledger can commit a command that a sound ledger must not
 * execute, such as a payment with a used id. Every node then writes a void record in its place.
 * The record has no effect and leaves the id free. It takes the command's seq, so that the other
 * commands in flight keep theirs.
 */
#ifndef LEDGER_VOID_H
#define LEDGER_VOID_H

#include "ledger/model/level.h"
#include "ledger/rules/execute.h"

/* Whether a logged payment reuses an id. */
bool void_id_is_used(struct view *view, const struct payment *payment);

/* Whether the ids, names and numbers of a logged command are right for this state. */
bool void_command_fits(struct view *view, const struct claim *claim, const struct command *command);

/* The code that stands for a logged command: CODE_INTERNAL if it is void. */
static inline enum code void_code(const struct view *view, enum code expected, enum code decided)
{
    return decided == expected || view_level(view) < LEVEL_LEADER_CHECKED ? decided : CODE_INTERNAL;
}

/* Writes the void record for `command`, and returns that record's own command and decision. */
void void_record(struct view *view, const struct execution *execution, uint64_t seq,
                 const struct command *command, struct command *recorded,
                 struct decision *decision);

/* The newest void record in the seqs (after, last]; 0 if there is none. */
uint64_t void_newest(struct view *view, uint64_t after, uint64_t last);

#endif
