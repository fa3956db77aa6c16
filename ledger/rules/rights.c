/* Who may do what: roles and accounts of users, against each command. */
#include "ledger/rules/rights.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/rule.h"
#include "ledger/rules/credit/terms.h"

/* Commands that the leader makes itself have no sender, and need none. */
static bool is_leaders_own(const struct command *command)
{
    return command->kind == COMMAND_PAYMENT &&
           (command->payment.kind == KIND_END || command->payment.kind == KIND_EXPIRY ||
            command->payment.step == STEP_DEADLINE);
}

bool rights_user(struct view *view, uint64_t number, struct user *user)
{
    struct user maker;
    if (!state_user(view, number, user)) {
        return false;
    }
    if (user_is_lent(user) && !MUTANT("maker-not-asked")) {
        if (!state_user(view, user->maker, &maker)) {
            return false;
        }
        user_narrow(user, &maker);
        user->may = MUTANT("may-delegated") ? maker.may : 0;
    }
    return !user->frozen;
}

/* *room may have him already. Only who is live stays there. */
static const struct user *user_in(struct view *view, uint64_t number, struct user *room)
{
    assert(number != 0);
    if (room->number == number || rights_user(view, number, room)) {
        return room;
    }
    room->number = 0;
    return NULL;
}

const struct user *rights_sender(struct view *view, uint64_t number)
{
    return user_in(view, number, &view->sender);
}

const struct user *rights_payer(struct view *view, uint64_t number)
{
    const struct user *user =
        number == 0 || number > USER_LOCAL ? NULL : rights_sender(view, number);
    return user != NULL && user->role != ROLE_ADMIN ? user : NULL;
}

enum code rights_judge(struct view *view, const struct command *command, int64_t time_ns,
                       struct user *room, const struct user **payer)
{
    const struct sender *sender = &command->sender;
    *payer = NULL;
    if (sender->user == 0) {
        return view->closed && !is_leaders_own(command) ? CODE_LOGIN_REQUIRED : CODE_OK;
    }
    if (sender_is_local(sender)) {
        return CODE_OK;
    }
    const struct user *user = user_in(view, sender->user, room);
    const struct user_key *key = user != NULL ? user_key_find(user, sender->key) : NULL;
    if (user == NULL ||
        ((key == NULL || time_ns >= key->until_ns) && !MUTANT("key-asked-at-login"))) {
        return CODE_KEY_UNKNOWN;
    }
    if (user->role == ROLE_ADMIN) {
        return CODE_OK;
    }
    *payer = user;
    /* Approvers may have any role: the rules that name them are asked (ledger/rules/approval.c). */
    if (command->kind == COMMAND_PAYMENT && command->payment.step != STEP_NONE) {
        return CODE_OK;
    }
    const struct command_row *row = command_row(command->kind);
    const bool has_role = (row->roles & 1U << user->role) != 0 ||
                          (MUTANT("reader-makes-users") && command->kind == COMMAND_USER_CREATE);
    return has_role && (row->allowed == NULL || row->allowed(view, command, user))
               ? CODE_OK
               : CODE_NOT_ALLOWED;
}

/* ---- the finer rights of commands' rows ----------------------------------------------------- */

/* Ordinary ones under his names: another one would make money. */
bool account_open_allowed(struct view *view, const struct command *command, const struct user *user)
{
    const struct account_open *open = &command->account_open;
    return !open->debit_normal && open->overdraft.kind == OVERDRAFT_LIMIT &&
           open->overdraft.limit == 0 && user_has_account(user, open->id) &&
           (open->tier.size == 0 || (user->may & MAY_TIER) != 0) &&
           (!credit_terms_given(open) || credit_open_allowed(view, open, user));
}

/* The permissions that a `pay` user needs for an update. */
static uint32_t may_needed(const struct account_update *update)
{
    static const uint8_t by_state[] = {
        [ACCOUNT_OPEN] = MAY_UNFREEZE, [ACCOUNT_FROZEN] = MAY_FREEZE, [ACCOUNT_CLOSED] = MAY_CLOSE};
    return (update->has_state ? by_state[update->state] : 0U) | (update->has_tier ? MAY_TIER : 0U) |
           (update->has_expires_at ? MAY_EXPIRE : 0U);
}

/* Operators only freeze. Only an administrator reopens an account or changes its overdraft. */
bool account_update_allowed(struct view *view, const struct command *command,
                            const struct user *user)
{
    const struct account_update *update = &command->account_update;
    struct account account;
    const bool exists = state_account(view, update->account.number, &account);
    const bool reopens = exists && account.state == ACCOUNT_CLOSED && update->has_state &&
                         update->state != ACCOUNT_CLOSED && !MUTANT("may-reopens");
    const bool moves_foreign = update->has_expires_at && exists && account.main != 0 &&
                               !credit_is_managed_by(view, &account, user) &&
                               !MUTANT("foreign-expiry-moved");
    if (reopens || update->has_overdraft || moves_foreign) {
        return false;
    }
    if (user->role == ROLE_PAY) {
        const uint32_t needed = may_needed(update);
        return (needed != 0 || update->has_metadata) && (needed & ~(uint32_t)user->may) == 0 &&
               (user_has_account(user, exists ? text_of(account.id) : update->account.text) ||
                (needed != 0 && MUTANT("may-reaches-foreign")));
    }
    return update->has_state && update->state == ACCOUNT_FROZEN && !update->has_metadata &&
           !update->has_tier && !update->has_expires_at;
}

/*
 * A reader who has never held a mandate leaves nothing in the log. One whose mandates have ended
 * still learns what became of his payments.
 */
bool payment_create_allowed(struct view *view, const struct command *command,
                            const struct user *user)
{
    struct in_force held;
    const struct payment *payment = &command->payment;
    const bool refunds = payment->kind == KIND_REFUND || MUTANT("force-refund-pays");
    return (!payment->force || (user->may & (refunds ? MAY_FORCE : MAY_FORCE_PAY)) != 0) &&
           (user->role != ROLE_READ || state_in_force(view, user->number, &held));
}

static bool is_lent_by(struct view *view, uint64_t number, const struct user *maker)
{
    struct user user;
    return state_user(view, number, &user) && user_is_lent(&user) && user.maker == maker->number;
}

/* A rate of 0 is unlimited, and so above every other. */
static bool may_give_rate(const struct user *parent, uint64_t rate)
{
    return ((parent->may & MAY_RATE) != 0 || MUTANT("rate-for-all")) &&
           (parent->rate == 0 || ((rate != 0 || MUTANT("limited-parent-lifts-rate")) &&
                                  (rate <= parent->rate || MUTANT("rate-above-parent"))));
}

/* Readers under his names who see no more than he does. Of another's user he is told nothing. */
bool user_create_allowed(struct view *view, const struct command *command, const struct user *user)
{
    const struct user_create *create = &command->user_create;
    uint64_t number = 0;
    for (uint32_t i = 0; i < create->accounts.count; i++) {
        if (!user_has_pattern(user, create->accounts.list[i])) {
            return false;
        }
    }
    return create->has_role && create->role == ROLE_READ && create->may == 0 &&
           (!create->has_rate || create->rate == LENT_USER_RATE ||
            may_give_rate(user, create->rate)) &&
           user_has_name(user, create->id) &&
           (!state_user_number(view, create->id, &number) || is_lent_by(view, number, user));
}

/* Not for himself: the thief of one key would stay for ever. */
bool key_create_allowed(struct view *view, const struct command *command, const struct user *user)
{
    return is_lent_by(view, command->key_create.user.number, user);
}

bool key_end_allowed(struct view *view, const struct command *command, const struct user *user)
{
    return is_lent_by(view, command->key_end.user.number, user);
}

bool user_update_allowed(struct view *view, const struct command *command, const struct user *user)
{
    const struct user_update *update = &command->user_update;
    struct user changed;
    if (update->has_role || update->has_may || update->accounts.count > 0) {
        return false;
    }
    if (user->role == ROLE_PAY) {
        return update->has_rate && (!update->has_frozen || MUTANT("rate-unfreezes")) &&
               may_give_rate(user, update->rate) &&
               (is_lent_by(view, update->user.number, user) || MUTANT("rate-reaches-foreign"));
    }
    return update->has_frozen && update->frozen && !update->has_rate &&
           (!state_user(view, update->user.number, &changed) || changed.role != ROLE_ADMIN);
}

/* Only closing and reopening. The other settings bind this user too, or change what dates mean. */
bool period_set_allowed(struct view *view, const struct command *command, const struct user *user)
{
    (void)view;
    const struct period_set *set = &command->period_set;
    return (user->may & MAY_PERIOD) != 0 && !set->has_window_seconds && !set->has_future_seconds &&
           !set->has_zone && (!set->has_date_expiries || MUTANT("accountant-dates-expiries"));
}
