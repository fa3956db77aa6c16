/*
 * What the sender of a command may do. His rights are looked up when it is executed, on the leader
 * and again at apply: what was taken from him before its seq is gone, also for what waited in a
 * queue.
 *
 * An open ledger asks nobody who sends no key. Who sends one has his own rights there, too.
 */
#ifndef LEDGER_RIGHTS_H
#define LEDGER_RIGHTS_H

#include "ledger/model/commands.h"

/* Whether there is anything to look up: not in an open ledger, for commands without a sender. */
static inline bool rights_matter(const struct view *view, const struct command *command)
{
    return command->sender.user != 0 || view->closed;
}

/* A user as he counts now (user_narrow). False: there is none, or he or his maker was stopped. */
bool rights_user(struct view *view, uint64_t number, struct user *user);
/* The same, or NULL; in view->sender, until another one is asked for there or a user changes. */
const struct user *rights_sender(struct view *view, uint64_t number);
/* The same for a sender that is known to be live. NULL if it may pay from all accounts. */
const struct user *rights_payer(struct view *view, uint64_t number);

/*
 * The first check of every command: key, user, role, and what its row says of finer rights. Else
 * CODE_LOGIN_REQUIRED, CODE_KEY_UNKNOWN or CODE_NOT_ALLOWED, which are never recorded. *payer is
 * who pays only from his own accounts; NULL where the sender may pay from all. After a refusal it
 * means nothing. He lives in *room: view->sender, or, while that is in use, a user with number 0.
 */
enum code rights_judge(struct view *view, const struct command *command, int64_t time_ns,
                       struct user *room, const struct user **payer);

/*
 * May this user do that with all legs of the payment? A leg needs the right on its debit account,
 * and on its credit account, too, where that is debit-normal: else anybody takes money out of
 * `cash`. A hold is a promise to the payee: who has its credit accounts may capture and release it,
 * the payer only capture it in full. held: what is left of the hold, read only for a capture. After
 * a refusal the decision names the account. No mandate stands in for the debit account of a forced
 * refund, or for any account of a forced payment or capture. To name an expiring account needs
 * `expire`; with use_expiring its main account stands for it.
 *
 * Legs that are not his own need mandates that are older than the decision's seq and live at its
 * time: *mandates has all that bind any of them. Their limits are judged later
 * (ledger/rules/limit.h).
 */
bool rights_on_legs(struct view *view, const struct user *payer, const struct payment *payment,
                    const u128 *held, struct decision *decision, struct covers *mandates);

struct rule;
/* The mandate or rule with this id, if it is of the command's kind and its sender may see it. */
bool rights_rule_find(struct view *view, const struct command *command, struct text id,
                      struct rule *rule);

/* ---- the finer rights of commands' rows ----------------------------------------------------- */

bool account_open_allowed(struct view *view, const struct command *command,
                          const struct user *user);
bool account_update_allowed(struct view *view, const struct command *command,
                            const struct user *user);
bool payment_create_allowed(struct view *view, const struct command *command,
                            const struct user *user);
bool user_create_allowed(struct view *view, const struct command *command, const struct user *user);
bool key_create_allowed(struct view *view, const struct command *command, const struct user *user);
bool key_end_allowed(struct view *view, const struct command *command, const struct user *user);
bool user_update_allowed(struct view *view, const struct command *command, const struct user *user);
bool period_set_allowed(struct view *view, const struct command *command, const struct user *user);
bool mandate_create_allowed(struct view *view, const struct command *command,
                            const struct user *user);
bool mandate_update_allowed(struct view *view, const struct command *command,
                            const struct user *user);
bool mandate_end_allowed(struct view *view, const struct command *command, const struct user *user);

#endif
