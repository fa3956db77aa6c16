/*
 * Levels: which rules, commands and forms a ledger has. The ledger's own level is state, the same
 * on every node, and grows by a command of the log; a program runs a range of them. Whatever is new
 * belongs to a level above those that there are, and is not used before the ledger has come to it.
 *
 * A new ledger is at LEVEL_OLDEST, and its first leader raises it to LEVEL_NEWEST before anything
 * else. Later only people do (gateway/methods/upgrade.h). Rules ask view_level(), never
 * LEVEL_NEWEST.
 *
 * Entries of the log and the ledger's position say their level. Above LEVEL_NEWEST they are newer
 * than this program (STATUS_NEWER), which then ends and leaves everything as it is.
 */
#ifndef LEDGER_LEVEL_H
#define LEDGER_LEVEL_H

#include "ledger/model/next.h"

enum {
    LEVEL_OLDEST = 1, /* below it there is nothing */
    LEVEL_NEWEST = 1 + NEXT_LEVELS
};

#endif
