/*
 * The index of the records that a user sees although they name none of its accounts: payments that
 * it sent under a mandate or had to approve, for example. Its rows are in `account_events`. A
 * payment from or to the sender's own account adds none, and neither does one of an administrator.
 *
 * A row therefore depends on the user's accounts at that time. An update that takes some away
 * leaves a row USER_EVENTS_NARROWED, and the index is incomplete for the records before it.
 */
#ifndef LEDGER_USER_EVENTS_H
#define LEDGER_USER_EVENTS_H

#include "ledger/storage/store_parties.h"

/* The users that see a record whatever their accounts are, each once. Agrees with sight_record. */
struct record_users {
    uint32_t count;
    uint64_t numbers[2 + IN_FORCE_MAX * APPROVERS_MAX];
};

/* STATUS_NOT_FOUND: a rule that the payment waited for is missing. */
enum status MUST_CHECK record_users_find(struct store_txn *txn, const struct command *command,
                                         const struct decision *decision,
                                         struct record_users *users);

/* Under which party a record is for one of its users, if it has a row. */
struct party user_event_party(const struct decision *decision, uint64_t user);

/* Call once for each record that is written to the store's view. An error fails the view. */
void user_events_put(struct store_view *store, const struct command *command,
                     const struct decision *decision);

#endif
