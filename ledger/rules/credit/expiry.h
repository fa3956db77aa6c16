/*
 * An expiry is a payment that the leader makes: it moves what an expired account has beyond its
 * holds to `expires_to`. Its last leg is 0 from the main account, so that it reaches the
 * subscribers of that account.
 *
 * Table `expiries` has each expiring account with such money, under its due time and number. The
 * account's row has that time. A new key is always later than the present ledger time, so the
 * leader never has to look behind the last key that it took.
 *
 * With date_expiries, an account that is due at its very end gets a dated expiry of what was free
 * then. Any rest gets a later due time, and so a second expiry at ledger time.
 */
#ifndef LEDGER_CREDIT_EXPIRY_H
#define LEDGER_CREDIT_EXPIRY_H

#include "ledger/model/state.h"

/* Puts the account into the table or takes it out, as its balances require. Both functions change
 * *account, which the caller then writes. */
void expiry_index(struct view *view, struct account *account, int64_t time_ns);
void expiry_unindex(struct view *view, struct account *account);

/* Call it before expiry_index when a balance of an expired account has changed. It keeps money
 * that returns out of a dated expiry that still waits. */
void expiry_note_change(struct view *view, struct account *account, u128 room_before);

/* The next account of the table behind *key, which it moves there. */
bool expiry_next(struct view *view, struct row_key *key, int64_t *due_ns, uint64_t *number);

/* The expiry of a due account, which is to take `seq` in the log entry with this secret id. */
void expiry_make(struct view *view, uint64_t number, const struct uuid *entry_id, uint64_t seq,
                 struct command *expiry);
/* Is it due, and has it the legs and the date that expiry_make gives on this view? */
bool expiry_is_due(struct view *view, const struct payment *expiry, int64_t time_ns);
/* The only effect of an expiry that was refused: its account leaves the table. */
void expiry_refused(struct view *view, const struct payment *expiry);

#endif
