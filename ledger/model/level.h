/*
 * Levels: which rules, commands and forms a ledger has. The ledger's own level is state, the same
 * on every node, and grows by a command of the log; a program runs a range of them. Whatever is new
 * belongs to a level above those that there are, and is not used before the ledger has come to it.
 *
 * A ledger starts at LEVEL_OLDEST, or at LEVEL_NEWEST if it is restored, and then takes the level
 * that the log's entries state, which uses no seq. Until the cluster's first record, the leader
 * states a level that every node it has heard can run. Later only an operator raises the level
 * (gateway/methods/upgrade.h). Rules ask view_level(), never LEVEL_NEWEST.
 *
 * Entries of the log and the ledger's position say their level. Above LEVEL_NEWEST they are newer
 * than this program (STATUS_NEWER), which then ends and leaves everything as it is.
 */
#ifndef LEDGER_LEVEL_H
#define LEDGER_LEVEL_H

#include "ledger/model/next.h"

enum {
    LEVEL_OLDEST = 1,          /* below it there is nothing */
    LEVEL_REFERENCE_FORMS = 2, /* references that are not their own key (reference.h) */
    LEVEL_PAYMENT_EXTRAS = 2,  /* up_to, total, conditions, keep, raise, division of a total */
    LEVEL_ACCOUNT_METADATA = 2,
    LEVEL_LEADER_CHECKED = 3, /* a command that a node decides unlike the leader is void */
    LEVEL_WALLET = 3,         /* may, tier, restores, exempt_forced, all_captures */
    LEVEL_ERASURE = 3,        /* new metadata is erasable (ledger/rules/erasure.c) */
    LEVEL_PERIOD = 3,
    LEVEL_BOOKS = 4,           /* zone, future_seconds, `period` in may, restores_unapproved */
    LEVEL_CARDS = 5,           /* ledger/rules/cards/ and ledger/rules/credit/ */
    LEVEL_ABORTED_CHECKED = 5, /* a used id after a batch's refused item makes the batch void */
    LEVEL_ADVICE = 6,          /* force on holds and raises, date_expiries, `rate` in may */
    LEVEL_PAYEES = 7, /* each, except, per week, year and balance, and the check of tiers */
    LEVEL_NEWEST = 7 + NEXT_LEVELS
};

#endif
