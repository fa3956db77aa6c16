/* The parts of account.open and account.update that concern expiring accounts. */
#ifndef LEDGER_CREDIT_TERMS_H
#define LEDGER_CREDIT_TERMS_H

#include "ledger/model/state.h"

/* Has it any of the four fields of an expiring account? */
static inline bool credit_terms_given(const struct account_open *open)
{
    return open->main.number != 0 || open->main.text.size > 0 || open->pays.size > 0 ||
           open->has_expires_at || open->expires_to.number != 0 || open->expires_to.text.size > 0;
}

/* Whether a user who is no administrator has `expire`, and owns the account and its two others. */
bool credit_is_managed_by(struct view *view, const struct account *account,
                          const struct user *user);
/* The same for an account that is to be opened, whose id the user owns. */
bool credit_open_allowed(struct view *view, const struct account_open *open,
                         const struct user *user);

/* Each returns a code that is never stored, and sets the decision's field. */
enum code credit_open_decide(struct view *view, const struct account_open *open,
                             struct decision *decision);
enum code credit_update_decide(const struct account_update *update, const struct account *account,
                               struct decision *decision);

/* Each changes *account, which the caller then writes. */
void credit_open_effect(struct view *view, const struct account_open *open,
                        const struct decision *decision, struct account *account);
void credit_expiry_move(struct view *view, int64_t expires_ns, const struct decision *decision,
                        struct account *account);

#endif
