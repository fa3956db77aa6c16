/*
 * Whom a request is about, for its line in the log: an account, or a payment with one of its legs.
 * That is the leg at fault where there is one, else the first.
 */
#ifndef GATEWAY_REQUEST_ABOUT_H
#define GATEWAY_REQUEST_ABOUT_H

#include "gateway/call.h"

void about_command(struct request_about *about, const struct command *command, uint32_t leg);

/* Reads the commands of a call's request once, in order. */
struct command_walk {
    struct reader reader;
    uint32_t next, count;
};

/* The walk is empty if `call` is NULL or has not kept its request. */
struct command_walk command_walk_of(const struct call *call);

/* about_command for the command with this index. Does nothing if the walk has no such command, or
 * has passed it. */
void about_command_at(struct request_about *about, struct command_walk *walk, uint32_t index,
                      uint32_t leg);

/* Of a payment that the parser has refused: what is well formed in it. */
void about_malformed(struct request_about *about, const struct value *payment,
                     const struct failure *failure);

/*
 * Notes what the ledger has answered to the request's command of this index. Of several refusals
 * the first is kept, but one that is in no ledger goes before those that are.
 */
void refusals_note(struct refusals *refusals, uint32_t command, const struct outcome *outcome);

/* What the line of an answered call tells. It reads the request, so it is asked for a line only. */
struct request_about about_answered(const struct call *call);

#endif
