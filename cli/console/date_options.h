/* Prepares a command's dates before it runs, so that reading them later needs no request. */
#ifndef CLIENT_DATE_OPTIONS_H
#define CLIENT_DATE_OPTIONS_H

#include "base/system/clock.h"
#include "cli/console/console.h"

/* The options borrow their new values from here. */
struct date_options {
    char first[TIME_TEXT_BYTES];
    char last[TIME_TEXT_BYTES];
    char effective[TIME_TEXT_BYTES];
};

/*
 * Replaces --month and --year with --at, or with --from and --to. Reads the ledger's zone if an
 * option depends on it. Replaces --effective-at with the time to send. Prints what is wrong.
 */
enum client_exit date_options_prepare(struct console *console, struct date_options *room);

#endif
