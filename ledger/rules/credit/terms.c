/* Decides who may open an expiring account or move its expiry, and with which terms. */
#include "ledger/rules/credit/terms.h"

#include "base/mutant.h"
#include "base/system/clock.h"
#include "ledger/rules/credit/credit_list.h"
#include "ledger/rules/credit/expiry.h"

/* An account that is not named is left to credit_open_decide, which says that it is missing. */
static bool owns(struct view *view, const struct user *user, const struct ref *ref)
{
    struct account account;
    if (state_account(view, ref->number, &account)) {
        return user_has_account(user, text_of(account.id));
    }
    return ref->text.size == 0 || user_has_account(user, ref->text);
}

/* An expiry passes freezes and rules, so the user must own every account that it touches. */
static bool manages(struct view *view, const struct user *user, const struct ref *main,
                    const struct ref *expires_to)
{
    return ((user->may & MAY_EXPIRE) != 0 || MUTANT("expire-for-all")) &&
           (owns(view, user, main) || MUTANT("expire-foreign-main")) &&
           (owns(view, user, expires_to) || MUTANT("expire-to-foreign"));
}

bool credit_is_managed_by(struct view *view, const struct account *account, const struct user *user)
{
    return user_has_account(user, text_of(account->id)) &&
           manages(view, user, &(struct ref){.number = account->main},
                   &(struct ref){.number = account->expires_to});
}

bool credit_open_allowed(struct view *view, const struct account_open *open,
                         const struct user *user)
{
    return manages(view, user, &open->main, &open->expires_to);
}

static enum code refuse(struct decision *decision, enum code code, enum field field)
{
    decision->field = field;
    return code;
}

static enum field field_missing(const struct account_open *open)
{
    return open->main.number == 0 && open->main.text.size == 0               ? FIELD_MAIN
           : open->pays.size == 0                                            ? FIELD_PAYS
           : !open->has_expires_at                                           ? FIELD_EXPIRES_AT
           : open->expires_to.number == 0 && open->expires_to.text.size == 0 ? FIELD_EXPIRES_TO
                                                                             : FIELD_NONE;
}

static bool is_overdraft(const struct overdraft *overdraft)
{
    return overdraft->kind != OVERDRAFT_LIMIT || overdraft->limit != 0;
}

static bool time_valid(int64_t time_ns)
{
    return time_ns >= 0 && time_ns <= TIME_NS_MAX;
}

enum code credit_open_decide(struct view *view, const struct account_open *open,
                             struct decision *decision)
{
    struct account main;
    struct account to;
    struct credit_list credits;
    if (field_missing(open) != FIELD_NONE) {
        return refuse(decision, CODE_MISSING_FIELD, field_missing(open));
    }
    if (open->debit_normal || is_overdraft(&open->overdraft) || open->tier.size > 0) {
        return refuse(decision, CODE_FIELD_INVALID,
                      open->debit_normal    ? FIELD_NORMAL
                      : open->tier.size > 0 ? FIELD_TIER
                                            : FIELD_OVERDRAFT);
    }
    if (!time_valid(open->expires_at_ns)) {
        return refuse(decision, CODE_TIMESTAMP_INVALID, FIELD_EXPIRES_AT);
    }
    if (!state_account(view, open->main.number, &main)) {
        return refuse(decision, CODE_NOT_FOUND, FIELD_MAIN);
    }
    if (main.debit_normal || main.main != 0 || main.currency != open->currency.number) {
        return refuse(decision, CODE_FIELD_INVALID, FIELD_MAIN);
    }
    if (!state_account(view, open->expires_to.number, &to)) {
        return refuse(decision, CODE_NOT_FOUND, FIELD_EXPIRES_TO);
    }
    /* An expiry into the main account would turn credit into cash. */
    if (to.main != 0 || to.currency != main.currency ||
        (to.number == main.number && !MUTANT("credit-expires-into-main"))) {
        return refuse(decision, CODE_FIELD_INVALID, FIELD_EXPIRES_TO);
    }
    (void)credit_list_get(view, main.number, decision->time_ns, &credits);
    return credits.count == CREDITS_MAX && open->expires_at_ns > decision->time_ns
               ? refuse(decision, CODE_TOO_MANY, FIELD_MAIN)
               : CODE_OK;
}

void credit_open_effect(struct view *view, const struct account_open *open,
                        const struct decision *decision, struct account *account)
{
    account->main = open->main.number;
    account->expires_to = open->expires_to.number;
    account->expires_ns = open->expires_at_ns;
    account->due_ns = 0;
    account->unused = 0;
    credit_list_place(view, account, open->pays, decision);
}

enum code credit_update_decide(const struct account_update *update, const struct account *account,
                               struct decision *decision)
{
    if (update->has_expires_at && !time_valid(update->expires_at_ns)) {
        return refuse(decision, CODE_TIMESTAMP_INVALID, FIELD_EXPIRES_AT);
    }
    if (update->has_expires_at &&
        (account->main == 0 ||
         (account_has_expired(account, decision->time_ns) &&
          update->expires_at_ns != account->expires_ns && !MUTANT("expired-credit-revived")))) {
        return refuse(decision, CODE_FIELD_INVALID, FIELD_EXPIRES_AT);
    }
    const enum field barred = account->main == 0                                     ? FIELD_NONE
                              : update->has_state && update->state == ACCOUNT_CLOSED ? FIELD_STATE
                              : update->has_overdraft && is_overdraft(&update->overdraft) &&
                                      !MUTANT("credit-gets-overdraft")
                                  ? FIELD_OVERDRAFT
                              : update->has_tier && update->tier.size > 0 ? FIELD_TIER
                                                                          : FIELD_NONE;
    return barred != FIELD_NONE ? refuse(decision, CODE_FIELD_INVALID, barred) : CODE_OK;
}

void credit_expiry_move(struct view *view, int64_t expires_ns, const struct decision *decision,
                        struct account *account)
{
    struct command opening;
    struct own_name pays;
    if (!state_command(view, account->seq, &opening) || account->main == 0 ||
        opening.account_open.pays.size == 0) {
        view_fail(view, STATUS_CORRUPT);
        return;
    }
    name_set(&pays, opening.account_open.pays);
    account->expires_ns = expires_ns;
    expiry_unindex(view, account);
    expiry_index(view, account, decision->time_ns);
    credit_list_place(view, account, name_text(&pays), decision);
}
