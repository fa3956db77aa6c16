/*
 * What `mandate create` and `rule create` look at beside the ledger's own checks. Both take
 * --debit, --credit, --approvers and --maker from the console's arguments, and end its last reply.
 */
#ifndef CLIENT_RULE_CHECK_H
#define CLIENT_RULE_CHECK_H

#include "cli/console/console.h"

/*
 * Before it is sent; ids: the holder, or the approvers as "anna,ben". A payer may have taken such
 * a name before an administrator gives it power: CLIENT_USAGE, unless --maker names him. Notes whom
 * it would not bind. Who can't list users is told nothing.
 */
enum client_exit rule_users_check(struct console *console, const char *ids);

/* Afterwards: notes a pattern that takes no account in this currency (empty: in any). */
void rule_accounts_note(struct console *console, struct text currency);

/*
 * Notes each --account and --user that matches nothing, so that a typing mistake does not
 * look like an empty result. That is no error: an account can be opened later.
 */
enum client_exit filters_note(struct console *console);
/* The same for one user or account pattern. */
enum client_exit filter_note(struct console *console, bool is_user, const char *value);

#endif
