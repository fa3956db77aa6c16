/* Compares the effective times of a file with the ledger's settings and its recorded payments. */
#ifndef CLIENT_BATCH_DATES_H
#define CLIENT_BATCH_DATES_H

#include "cli/batch/batch_file.h"
#include "cli/console/console.h"

/*
 * Warns about the latest date if it is far in the future. Gives each line that was sent in an
 * earlier time zone its recorded time (books_date_recall). No id depends on a date, so this changes
 * only what a retry reports. Prints what is wrong.
 */
enum client_exit batch_dates_check(struct console *console, struct batch_file *file);

/* See refund_dates_warn. Call it after the file was sent: its reads count against a user's rate. */
void batch_refund_dates_warn(struct console *console, const struct batch_file *file);

#endif
