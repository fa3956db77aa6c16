/* Says whether a dated report counts by ledger time or by effective time, and where that matters.
 */
#ifndef CLIENT_TIME_BASIS_H
#define CLIENT_TIME_BASIS_H

#include "cli/console/console.h"

/*
 * Call it after a command has succeeded. It does nothing unless that is a report with a date or a
 * time. It writes only to console->errors, and a failed request only ends the comparison.
 */
void time_basis_report(struct console *console);

#endif
