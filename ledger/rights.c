/* Who may do what: roles and accounts of users, against each command and each leg. */
#include "ledger/rights.h"

#include "base/check.h"

/* Commands that the leader makes itself have no sender, and need none. */
static bool is_leaders_own(const struct command *command)
{
    return command->kind == COMMAND_PAYMENT && command->payment.kind == KIND_END;
}

bool rights_user(struct view *view, uint64_t number, struct user *user)
{
    struct user maker;
    if (!state_user(view, number, user)) {
        return false;
    }
    if (user_is_lent(user)) {
        if (!state_user(view, user->maker, &maker)) {
            return false;
        }
        user_narrow(user, &maker);
    }
    return !user->frozen;
}

enum code rights_judge(struct view *view, const struct command *command, int64_t time_ns,
                       struct user *payer)
{
    const struct sender *sender = &command->sender;
    const struct command_row *row = command_row(command->kind);
    payer->number = 0;
    if (sender->user == 0) {
        return view->closed && !is_leaders_own(command) ? CODE_LOGIN_REQUIRED : CODE_OK;
    }
    if (sender_is_local(sender)) {
        return CODE_OK;
    }
    struct user user;
    const struct user_key *key =
        rights_user(view, sender->user, &user) ? user_key_find(&user, sender->key) : NULL;
    if (key == NULL || time_ns >= key->until_ns) {
        return CODE_KEY_UNKNOWN;
    }
    if (user.role == ROLE_ADMIN) {
        return CODE_OK;
    }
    if ((row->roles & 1U << user.role) == 0 ||
        (row->allowed != NULL && !row->allowed(view, command, &user))) {
        return CODE_NOT_ALLOWED;
    }
    *payer = user;
    return CODE_OK;
}

/* It goes by names: whether there is such an account is nobody's business who may not pay from it.
 */
static bool may_use(struct view *view, const struct user *user, const struct ref *ref,
                    bool only_debit_normal)
{
    struct account account;
    if (ref->number == 0) {
        return only_debit_normal || user_has_account(user, ref->text);
    }
    if (!state_account(view, ref->number, &account)) {
        return false;
    }
    const struct text id = {.data = account.id, .size = account.id_size};
    return (only_debit_normal && !account.debit_normal) || user_has_account(user, id);
}

static bool refuse(struct decision *decision, enum field field, uint32_t leg)
{
    decision->code = CODE_NOT_ALLOWED;
    decision->field = field;
    decision->leg = leg;
    return false;
}

/* Whoever has all accounts that a hold is promised to. */
static bool is_payee(struct view *view, const struct user *user, const struct payment *payment,
                     struct decision *decision)
{
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        if (!may_use(view, user, &payment->legs[i].credit, false)) {
            return refuse(decision, FIELD_CREDIT, i);
        }
    }
    return true;
}

bool rights_on_legs(struct view *view, const struct user *payer, const struct payment *payment,
                    struct decision *decision)
{
    const bool ends_hold = payment->kind == KIND_CAPTURE || payment_releases(payment);
    if (ends_hold && is_payee(view, payer, payment, decision)) {
        return true;
    }
    if (payment_releases(payment)) {
        return false;
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const struct leg *leg = &payment->legs[i];
        if (leg->amount == 0 && payment->kind == KIND_REFUND) {
            continue;
        }
        if (!may_use(view, payer, &leg->debit, false)) {
            return refuse(decision, FIELD_DEBIT, i);
        }
        if (!may_use(view, payer, &leg->credit, true)) {
            return refuse(decision, FIELD_CREDIT, i);
        }
    }
    decision->code = CODE_OK; /* the payer may capture what the payee has not */
    decision->field = FIELD_NONE;
    decision->leg = 0;
    return true;
}

/* ---- the finer rights of commands' rows ----------------------------------------------------- */

/* Ordinary ones under his names: another one would make money. */
bool account_open_allowed(struct view *view, const struct command *command, const struct user *user)
{
    (void)view;
    const struct account_open *open = &command->account_open;
    return !open->debit_normal && open->overdraft.kind == OVERDRAFT_LIMIT &&
           open->overdraft.limit == 0 && user_has_account(user, open->id);
}

/* Operators stop; what they stopped, or somebody closed, only an administrator starts again. */
bool account_update_allowed(struct view *view, const struct command *command,
                            const struct user *user)
{
    (void)user;
    const struct account_update *update = &command->account_update;
    struct account account;
    return update->has_state && update->state == ACCOUNT_FROZEN && !update->has_overdraft &&
           (!state_account(view, update->account.number, &account) ||
            account.state != ACCOUNT_CLOSED);
}

bool payment_create_allowed(struct view *view, const struct command *command,
                            const struct user *user)
{
    (void)view;
    (void)user;
    return !command->payment.force;
}

static bool is_lent_by(struct view *view, uint64_t number, const struct user *maker)
{
    struct user user;
    return state_user(view, number, &user) && user_is_lent(&user) && user.maker == maker->number;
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
    return create->has_role && create->role == ROLE_READ &&
           (!create->has_rate || create->rate == LENT_USER_RATE) &&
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
    (void)user;
    const struct user_update *update = &command->user_update;
    struct user changed;
    return update->has_frozen && update->frozen && !update->has_role && !update->has_rate &&
           update->accounts.count == 0 &&
           (!state_user(view, update->user.number, &changed) || changed.role != ROLE_ADMIN);
}
