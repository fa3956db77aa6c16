/*
 * `payledgerd import`: runs a dated history through the real ledger, offline, and writes the result
 * as an ordinary backup. A running cluster thus needs no way to backdate a payment.
 */
#ifndef NODE_IMPORT_H
#define NODE_IMPORT_H

#include "base/system/log.h"

/* Takes the values of the options; `expect` and `salt` may be NULL. Prints the result. */
enum exit_status import_run(const char *from, const char *to, const char *expect, const char *salt);

#endif
