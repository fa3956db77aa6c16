/*
 * The clients and the judge of scenario "approvals": the office of tests/support/office.h in
 * the place of the usual ones. Nobody waits for answers there; the office asks again by itself.
 */
#ifndef TESTS_SIMULATION_APPROVALS_H
#define TESTS_SIMULATION_APPROVALS_H

#include "ledger/model/command.h"
#include "tests/simulation/process.h"

void approvals_begin(void);
bool approvals_begun(void);
/* Sends the next request to this node. */
void approvals_ask(struct process *process, struct dice *dice);
/* An answer must say nothing that the log has not. */
void approvals_receive(const char *text);
/* The next command of the canonical log: gives the code that its record must have. */
enum code approvals_logged(const struct command *command, uint64_t seq, int64_t time_ns);
/* Whether an account is as it must be at that seq. */
bool approvals_account_is(const struct account *account, uint64_t seq);
/* Was a payment approved, and has another one run out? */
bool approvals_are_varied(void);
/* Long after the last request: nothing waits any more. */
void approvals_end(void);

#endif
