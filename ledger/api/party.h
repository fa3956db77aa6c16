/*
 * The accounts that a command names. Event filters and the index of events by account must agree
 * on them.
 */
#ifndef LEDGER_PARTY_H
#define LEDGER_PARTY_H

#include "ledger/model/command.h"

enum { PARTIES_MAX = 2 * LEGS_MAX };

struct party {
    const struct ref *ref; /* in the command; NULL: the command opens the account */
    uint64_t number;       /* 0: no account had the id */
    struct text id;        /* empty: not looked up yet */
};

/* Returns their number. A payment names all accounts of its legs, even if it was refused. */
uint32_t command_parties(const struct command *command, struct party parties[PARTIES_MAX]);

#endif
