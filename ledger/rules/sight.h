/*
 * What a user sees. Reads, answers, events and the rules about retries and originals all ask here,
 * and nowhere else is it decided. What he does not see is told as if it were not there.
 *
 * A `viewer` is a user whose sight is limited, as he counts now (user_narrow). NULL stands for who
 * sees all: operators, administrators, users with the pattern *, and who asks without a key.
 *
 * What takes a view may move bytes that were borrowed from it. So first judge, then read what is to
 * be shown, then veil it: veils need no state.
 */
#ifndef LEDGER_SIGHT_H
#define LEDGER_SIGHT_H

#include "ledger/api/event.h"

enum sight {
    SIGHT_NONE,
    SIGHT_ALONE, /* he sees it, but not the other payment that its refusal names */
    SIGHT_WHOLE
};

/* The user himself, or NULL where he sees all. So do NULL and number 0. */
const struct user *sight_viewer(const struct user *user);
/* The same by a sender's number; the result lives as long as rights_sender()'s. Who is not there,
 * or was stopped, has no accounts, and lives in *room. */
const struct user *sight_viewer_find(struct view *view, uint64_t number, struct user *room);

/* By its name, whether there is such an account or not. */
bool sight_account(const struct user *viewer, struct text id);
/* Is he told that the user with this id has sent something? */
bool sight_sender(const struct user *viewer, struct text id);

/*
 * Of what was recorded. He sees payments that he sent, that wait or waited for his approval, or
 * that name an account of his, and what opened or changed such an account. Accounts that come with
 * their names are not looked up.
 */
enum sight sight_record(struct view *view, const struct user *viewer, const struct command *command,
                        const struct decision *decision);
/* Does a view that is older than the record have the other payments that this depends on? */
bool sight_can_judge(struct view *view, const struct command *command,
                     const struct decision *decision);
/* As sight_record, by a seq that there is. */
enum sight sight_seq(struct view *view, const struct user *viewer, uint64_t seq);
/* Did the user send this recorded payment, or does it name one of the user's accounts? */
bool sight_takes_part(struct view *view, const struct user *viewer, const struct command *payment);
/* Is there a payment with this id that he does not see? */
bool sight_hides(struct view *view, const struct user *viewer, const struct uuid *id);

/* These take out what is others': balances, entry numbers, senders, counts. */
void sight_veil_balances(const struct user *viewer, struct outcome *outcome);
void sight_veil_payment(const struct user *viewer, enum sight sight, struct payment_shown *shown);
void sight_veil_event(const struct user *viewer, enum sight sight, struct event_shown *event);
void sight_veil_currency(const struct user *viewer, struct currency_shown *shown);

#endif
