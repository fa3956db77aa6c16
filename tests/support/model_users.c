/*
 * Users in the model: the rules of who may do what, from docs/reference/protocol.md alone, and what
 * commands do to users, keys and the ledger's access.
 */
#include "tests/support/model_internal.h"

#include "tests/support/check.h"

#include <stdio.h>

/* The second half have their names under those of the first. */
enum { HALF = MODEL_USERS / 2 };

const char *model_user_name(int user)
{
    static char names[MODEL_USERS + 1][16];
    const bool under = user >= HALF && user < MODEL_USERS;
    (void)snprintf(names[user], sizeof(names[user]), "user%d%s", (under ? user - HALF : user) % 100,
                   under ? ":bot" : "");
    return names[user];
}

static const struct model_user *lender(const struct model_users *users, int index)
{
    const struct model_user *user = &users->users[index];
    return user->maker != 0 && user->role == ROLE_READ ? &users->users[user->maker - 1] : NULL;
}

bool model_user_live(const struct model_users *users, int index)
{
    const struct model_user *maker = lender(users, index);
    return users->users[index].exists && !users->users[index].frozen &&
           (maker == NULL ||
            (!maker->frozen && (maker->role == ROLE_PAY || maker->role == ROLE_ADMIN)));
}

uint64_t model_user_accounts(const struct model_users *users, int index)
{
    const struct model_user *maker = lender(users, index);
    const uint64_t own = users->users[index].accounts;
    return maker == NULL || maker->accounts == UINT64_MAX ? own
           : own == UINT64_MAX                            ? 0
                                                          : own & maker->accounts;
}

struct sender model_sender(const struct model_users *users, int sender, uint32_t key)
{
    if (sender <= 0) {
        return (struct sender){.user = sender == MODEL_LOCAL ? USER_LOCAL + 3 : 0};
    }
    uint64_t number = 1;
    while (users->made[number - 1] != sender - 1) {
        number++;
    }
    return (struct sender){.user = number, .key = key};
}

static struct model_user_key *key_of(struct model_user *user, uint32_t number)
{
    for (uint32_t i = 0; i < user->keys_count; i++) {
        if (user->keys[i].number == number) {
            return &user->keys[i];
        }
    }
    return NULL;
}

/* ---- who may -------------------------------------------------------------------------------- */

static bool has_account(const struct model_user *user, int account)
{
    return (user->accounts >> account & 1) != 0;
}

static bool pays(const struct model_user *user, const struct model_command *command)
{
    return command->kind == COMMAND_PAYMENT &&
           (!command->payment->force ||
            (user->may & (command->payment->follows == FIELD_REFUND ? MAY_FORCE : MAY_FORCE_PAY)) !=
                0);
}

static bool manages(const struct model_user *user, int account, const struct model_credit *credit)
{
    return (user->may & MAY_EXPIRE) != 0 && has_account(user, account) &&
           (credit->expires_ns == 0 ||
            (has_account(user, credit->main) && has_account(user, credit->expires_to)));
}

static bool may_set_state(const struct model_user *user, enum account_state from,
                          enum account_state to)
{
    if (to == ACCOUNT_CLOSED) {
        return (user->may & MAY_CLOSE) != 0;
    }
    return from != ACCOUNT_CLOSED &&
           (user->may & (to == ACCOUNT_OPEN ? MAY_UNFREEZE : MAY_FREEZE)) != 0;
}

/* What of it a payer may: pay, and open accounts that can't make money. */
static bool payer_may(const struct model *model, const struct model_user *user,
                      const struct model_command *command)
{
    const bool sets_tier = (user->may & MAY_TIER) != 0;
    if (command->kind == COMMAND_ACCOUNT_UPDATE) {
        const enum account_state state = model->books.accounts[command->account].state;
        const bool moves = command->credit.expires_ns != 0;
        return (command->metadata != 0 || command->has_state || command->tier != 0 || moves) &&
               (!moves ||
                manages(user, command->account, &model->books.accounts[command->account].credit)) &&
               (!command->has_state || may_set_state(user, state, command->state)) &&
               (command->tier == 0 || sets_tier) && !command->has_overdraft &&
               has_account(user, command->account);
    }
    return pays(user, command) ||
           (command->kind == COMMAND_ACCOUNT_OPEN &&
            (command->credit.expires_ns == 0 ||
             manages(user, command->account, &command->credit)) &&
            (command->tier <= MODEL_TIER_EMPTY || sets_tier) && !command->debit_normal &&
            !command->unlimited && command->limit == 0 && has_account(user, command->account));
}

/* A payer makes readers of what is his, and looks after their keys. */
static bool lends(const struct model_users *users, const struct model_command *command)
{
    const struct model_user *user = &users->users[command->sender - 1];
    const struct model_change *change = &command->change;
    const bool is_delegate = change->user < MODEL_USERS && lender(users, change->user) == user;
    const uint64_t own_rate = user->rate == 0 ? UINT64_MAX : user->rate;
    const bool gives_rate = (user->may & MAY_RATE) != 0 && change->has_rate &&
                            (change->rate == 0 ? UINT64_MAX : change->rate) <= own_rate;
    if (command->kind == COMMAND_KEY_CREATE || command->kind == COMMAND_KEY_END) {
        return is_delegate;
    }
    if (command->kind == COMMAND_USER_UPDATE) {
        return is_delegate && gives_rate &&
               !(change->has_role || change->has_accounts || change->has_frozen || change->has_may);
    }
    return command->kind == COMMAND_USER_CREATE && change->has_role && change->role == ROLE_READ &&
           change->may == 0 && (!change->has_rate || change->rate == 1 || gives_rate) &&
           (!change->has_accounts || (change->accounts & ~user->accounts) == 0) &&
           (user->accounts == UINT64_MAX || change->user == command->sender - 1 + HALF) &&
           (!users->users[change->user].exists || lender(users, change->user) == user);
}

/* Who runs the cluster stops what is wrong, and starts nothing again. */
static bool operator_may(const struct model *model, const struct model_command *command)
{
    const struct model_change *change = &command->change;
    if (command->kind == COMMAND_USER_UPDATE) {
        return change->has_frozen && change->frozen && !change->has_role && !change->has_accounts &&
               !change->has_may && !change->has_rate &&
               (change->user == MODEL_USERS || !model->users.users[change->user].exists ||
                model->users.users[change->user].role != ROLE_ADMIN);
    }
    if (command->kind == COMMAND_ACCOUNT_UPDATE) {
        return command->has_state && command->state == ACCOUNT_FROZEN && !command->has_overdraft &&
               command->metadata == 0 && command->tier == 0 && command->credit.expires_ns == 0 &&
               model->books.accounts[command->account].state != ACCOUNT_CLOSED;
    }
    return command->kind == COMMAND_LEVEL_RAISE;
}

static bool accountant_may(const struct model_user *user, const struct model_command *command)
{
    const struct period_set *set = &command->period;
    return command->kind == COMMAND_PERIOD_SET && (user->may & MAY_PERIOD) != 0 &&
           !(set->has_zone || set->has_window_seconds || set->has_future_seconds ||
             set->has_date_expiries);
}

/* The permissions that a user cannot be given. */
static int may_barred(enum role role, bool has_parent)
{
    const bool may_close_books = role == ROLE_OPERATE || (role == ROLE_READ && !has_parent);
    return role == ROLE_PAY ? 0 : may_close_books ? ~MAY_PERIOD : ~0;
}

enum code model_may(struct model *model, const struct model_command *command, int64_t time_ns)
{
    if (command->sender == MODEL_LOCAL) {
        return CODE_OK;
    }
    if (command->sender == 0) {
        return model->users.closed ? CODE_LOGIN_REQUIRED : CODE_OK;
    }
    struct model_user *user = &model->users.users[command->sender - 1];
    const struct model_user_key *key = key_of(user, command->sender_key);
    if (key == NULL || !model_user_live(&model->users, command->sender - 1) ||
        time_ns >= key->until_ns) {
        return CODE_KEY_UNKNOWN;
    }
    const bool may = user->role == ROLE_ADMIN || command->step != STEP_NONE ||
                     accountant_may(user, command) ||
                     (user->role == ROLE_PAY && lends(&model->users, command)) ||
                     (user->role == ROLE_PAY && model_payer_gives(model, command)) ||
                     (user->role == ROLE_READ && pays(user, command) &&
                      (model->rules.holders >> (command->sender - 1) & 1) != 0) ||
                     (user->role == ROLE_OPERATE && operator_may(model, command)) ||
                     (user->role == ROLE_PAY && payer_may(model, user, command));
    return may ? CODE_OK : CODE_NOT_ALLOWED;
}

/* Whose accounts bind him; NULL: nobody's. */
static const struct model_user *bound(const struct model *model,
                                      const struct model_command *command)
{
    const struct model_user *user =
        command->sender > 0 ? &model->users.users[command->sender - 1] : NULL;
    return user == NULL || user->role == ROLE_ADMIN ? NULL : user;
}

bool model_is_unbound(const struct model *model, int sender)
{
    return bound(model, &(struct model_command){.sender = sender}) == NULL;
}

uint64_t model_forced(const struct model *model, const struct model_command *command)
{
    const struct model_user *user = bound(model, command);
    return !command->payment->force ? 0 : user == NULL ? UINT64_MAX : user->accounts;
}

static bool refuse_side(const struct model_payment *whole, enum field side, uint32_t leg,
                        struct model_outcome *outcome)
{
    if (whole->follows == FIELD_REFUND || whole->follows == FIELD_RAISE) {
        outcome->named =
            1 + (side == FIELD_DEBIT ? whole->legs[leg].debit : whole->legs[leg].credit);
    }
    return model_refuse(outcome, CODE_NOT_ALLOWED,
                        whole->follows != FIELD_NONE ? whole->follows : side, leg);
}

/* An expiring account that the ledger did not choose needs the permission `expire`. */
static bool may_name(const struct model *model, const struct model_user *user,
                     const struct model_payment *whole, struct model_outcome *outcome)
{
    for (uint32_t side = 0; side < 2 * whole->legs_count; side++) {
        const struct model_leg *leg = &whole->legs[side / 2];
        const int index = side % 2 == 0 ? leg->debit : leg->credit;
        const struct model_account *account = &model->books.accounts[index];
        const bool needs = whole->follows == FIELD_REFUND ? side % 2 == 0 && leg->amount > 0
                           : whole->follows == FIELD_CAPTURE
                               ? whole->force
                               : whole->follows != FIELD_RELEASE && whole->follows != FIELD_LOWER &&
                                     (leg->amount > 0 || whole->extend_seconds != 0);
        if (needs && model_is_expiring(account) && !manages(user, index, &account->credit)) {
            return refuse_side(whole, side % 2 == 0 ? FIELD_DEBIT : FIELD_CREDIT, side / 2,
                               outcome);
        }
    }
    return true;
}

static bool may_pay_legs(const struct model *model, const struct model_command *command,
                         const struct model_payment *whole, struct model_outcome *outcome)
{
    const struct model_user *user = bound(model, command);
    const bool frees = whole->follows == FIELD_RELEASE || whole->follows == FIELD_LOWER;
    const bool ends_hold = whole->follows == FIELD_CAPTURE || frees;
    for (uint32_t i = 0; whole->force && whole->follows != FIELD_REFUND && i < whole->legs_count;
         i++) {
        const enum field field = model_own_lack(model, command->sender, &whole->legs[i]);
        if (field != FIELD_NONE) {
            return refuse_side(whole, field, i, outcome);
        }
    }
    bool is_payee = ends_hold && user->role == ROLE_PAY;
    for (uint32_t i = 0; i < whole->legs_count; i++) {
        is_payee = is_payee && has_account(user, whole->legs[i].credit);
    }
    if (is_payee) {
        return true;
    }
    if (frees) {
        uint32_t leg = 0;
        while (user->role == ROLE_PAY && has_account(user, whole->legs[leg].credit)) {
            leg++;
        }
        return model_refuse(outcome, CODE_NOT_ALLOWED, whole->follows, leg);
    }
    for (uint32_t i = 0; whole->force && i < whole->legs_count; i++) {
        if (whole->legs[i].amount > 0 && !has_account(user, whole->legs[i].debit)) {
            return model_refuse(outcome, CODE_NOT_ALLOWED, FIELD_REFUND, i);
        }
    }
    struct model_leg left[LEGS_MAX];
    if (ends_hold) {
        const struct model_posted *hold = model_posted_payment(model, whole->original - 1);
        model_left(model, hold, hold->newest, left);
    }
    for (uint32_t i = 0; i < whole->legs_count; i++) {
        const struct model_leg *leg = &whole->legs[i];
        if (leg->amount == 0 && !ends_hold && whole->extend_seconds == 0) {
            continue;
        }
        const enum field field = model_leg_lack(model, command->sender, leg, outcome->time_ns);
        if (field != FIELD_NONE) {
            return refuse_side(whole, field, i, outcome);
        }
    }
    for (uint32_t i = 0; ends_hold && !whole->is_late && i < whole->legs_count; i++) {
        if (whole->legs[i].amount < left[i].amount &&
            !model_takes_less(model, command->sender, &whole->legs[i], outcome->time_ns)) {
            return model_refuse(outcome, CODE_NOT_ALLOWED, FIELD_CAPTURE, i);
        }
    }
    return true;
}

bool model_may_pay(const struct model *model, const struct model_command *command,
                   const struct model_payment *whole, struct model_outcome *outcome)
{
    const struct model_user *user = bound(model, command);
    struct model_payment as_main;
    if (user == NULL) {
        return true;
    }
    model_as_main(whole, &as_main);
    if (!may_name(model, user, &as_main, outcome)) {
        return false;
    }
    if (may_pay_legs(model, command, &as_main, outcome)) {
        return true;
    }
    const struct model_leg *leg = &as_main.legs[outcome->leg];
    if (outcome->named != 0 && user->role == ROLE_PAY && has_account(user, leg->credit)) {
        outcome->named = 1 + leg->debit; /* its own account is not what the sender lacks */
    }
    return false;
}

/* ---- what commands do ----------------------------------------------------------------------- */

/* An administrator who can come in whatever the time. */
static bool is_anchor(const struct model_user *user)
{
    bool found = false;
    for (uint32_t i = 0; i < user->keys_count; i++) {
        found = found || user->keys[i].until_ns == INT64_MAX;
    }
    return found && user->exists && !user->frozen && user->role == ROLE_ADMIN;
}

static bool has_anchor(const struct model *model)
{
    bool found = false;
    for (int i = 0; i < MODEL_USERS; i++) {
        found = found || is_anchor(&model->users.users[i]);
    }
    return found;
}

/* Puts the user back where nobody could undo the change. */
static bool locks_out(struct model *model, struct model_user *user, const struct model_user *before,
                      enum field field, struct model_outcome *outcome)
{
    if (!is_anchor(before) || has_anchor(model)) {
        return false;
    }
    *user = *before;
    (void)model_refuse(outcome, CODE_LAST_ADMIN, field, 0);
    return true;
}

static void key_give(struct model_users *users, int user, int key, int64_t until_ns)
{
    struct model_user *owner = &users->users[user];
    owner->keys_made++;
    owner->keys[owner->keys_count] =
        (struct model_user_key){.number = owner->keys_made, .until_ns = until_ns};
    owner->keys_count++;
    users->key_user[key] = user + 1;
    users->key_number[key] = owner->keys_made;
}

/* Which field of a user's making is another one now. */
static enum field create_differs(const struct model_change *a, const struct model_change *b)
{
    const bool same_role =
        a->has_role ? a->role == (b->has_role ? b->role : ROLE_PAY) : !b->has_role;
    return !same_role ? FIELD_ROLE
           : a->has_accounts != b->has_accounts || (a->has_accounts && a->accounts != b->accounts)
               ? FIELD_ACCOUNTS
           : a->has_key != b->has_key || (a->has_key && a->key != b->key) ? FIELD_FINGERPRINT
           : a->has_rate != b->has_rate || a->rate != b->rate             ? FIELD_RATE
           : a->may != b->may                                             ? FIELD_MAY
                                                                          : FIELD_NONE;
}

void model_run_user(struct model *model, const struct model_command *command, uint64_t term,
                    int64_t time_ns, struct model_outcome *outcome)
{
    struct model_users *users = &model->users;
    const struct model_change *change = &command->change;
    struct model_user *user = &users->users[change->user];
    if (user->exists) {
        const enum field field = create_differs(change, &user->first);
        if (field != FIELD_NONE) {
            (void)model_refuse(outcome, CODE_ALREADY_EXISTS, field, 0);
            return;
        }
        outcome->replayed = true;
    } else if (change->has_key && users->key_user[change->key] != 0) {
        (void)model_refuse(outcome, CODE_ALREADY_EXISTS, FIELD_FINGERPRINT, 0);
        return;
    } else if (change->has_role && (change->may & may_barred(change->role, false)) != 0) {
        (void)model_refuse(outcome, CODE_FIELD_INVALID, FIELD_MAY, 0);
        return;
    } else {
        model_begin(model, term, time_ns, outcome);
        *user = (struct model_user){.exists = true,
                                    .may = change->may,
                                    .role = change->has_role ? change->role : ROLE_PAY,
                                    .accounts = change->has_accounts ? change->accounts : 0,
                                    .maker = bound(model, command) != NULL ? command->sender : 0,
                                    .first = *change,
                                    .seq = outcome->seq,
                                    .term = term,
                                    .time_ns = time_ns,
                                    .changed_seq = outcome->seq};
        user->rate = change->has_rate ? change->rate : user->maker != 0 ? 1 : 0;
        users->made[users->made_count] = change->user;
        users->made_count++;
        if (change->has_key) {
            key_give(users, change->user, change->key, INT64_MAX);
        }
    }
    outcome->seq = user->seq;
    outcome->term = user->term;
    outcome->time_ns = user->time_ns;
}

/* The user that a command is about; else there is none. */
static struct model_user *find(struct model *model, const struct model_change *change,
                               enum field field, struct model_outcome *outcome)
{
    if (change->user == MODEL_USERS || !model->users.users[change->user].exists) {
        (void)model_refuse(outcome, CODE_NOT_FOUND, field, 0);
        return NULL;
    }
    return &model->users.users[change->user];
}

void model_run_user_update(struct model *model, const struct model_command *command, uint64_t term,
                           int64_t time_ns, struct model_outcome *outcome)
{
    const struct model_change *change = &command->change;
    struct model_user *user = find(model, change, FIELD_ID, outcome);
    if (user == NULL) {
        return;
    }
    const struct model_user before = *user;
    user->role = change->has_role ? change->role : user->role;
    user->accounts = change->has_accounts ? change->accounts : user->accounts;
    user->frozen = change->has_frozen ? change->frozen : user->frozen;
    user->may = change->has_may ? change->may : user->role == before.role ? user->may : 0;
    user->rate = change->has_rate ? change->rate : user->rate;
    if (user->rate == before.rate && user->role == before.role &&
        user->accounts == before.accounts && user->frozen == before.frozen &&
        user->may == before.may) {
        outcome->replayed = true;
        return;
    }
    if (change->has_if_seq && before.changed_seq > change->if_seq) {
        *user = before;
        outcome->original_seq = before.changed_seq;
        (void)model_refuse(outcome, CODE_CHANGED_MEANWHILE, FIELD_IF_SEQ, 0);
        return;
    }
    if ((user->may & may_barred(user->role, user->maker != 0)) != 0) {
        *user = before;
        (void)model_refuse(outcome, CODE_FIELD_INVALID, FIELD_MAY, 0);
        return;
    }
    if (!locks_out(model, user, &before, FIELD_ID, outcome)) {
        model_begin(model, term, time_ns, outcome);
        user->changed_seq = outcome->seq;
    }
}

static void keys_drop_past(struct model_user *user, int64_t time_ns)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < user->keys_count; i++) {
        if (user->keys[i].until_ns > time_ns) {
            user->keys[kept++] = user->keys[i];
        }
    }
    user->keys_count = kept;
}

void model_run_key(struct model *model, const struct model_command *command, uint64_t term,
                   int64_t time_ns, struct model_outcome *outcome)
{
    struct model_users *users = &model->users;
    const struct model_change *change = &command->change;
    const int64_t until_ns = change->has_until ? change->until_ns : INT64_MAX;
    struct model_user *user = find(model, change, FIELD_USER, outcome);
    if (user == NULL) {
        return;
    }
    if (users->key_user[change->key] != 0) {
        const bool own = users->key_user[change->key] == change->user + 1;
        const struct model_user_key *key =
            own ? key_of(user, users->key_number[change->key]) : NULL;
        outcome->replayed = own && (key == NULL || key->until_ns == until_ns);
        if (!outcome->replayed) {
            (void)model_refuse(outcome, CODE_ALREADY_EXISTS, own ? FIELD_UNTIL : FIELD_FINGERPRINT,
                               0);
        }
        return;
    }
    uint32_t live = 0;
    for (uint32_t i = 0; i < user->keys_count; i++) {
        live += user->keys[i].until_ns > time_ns ? 1 : 0;
    }
    if (live == USER_KEYS_MAX) {
        (void)model_refuse(outcome, CODE_TOO_MANY, FIELD_USER, 0);
        return;
    }
    keys_drop_past(user, time_ns);
    model_begin(model, term, time_ns, outcome);
    key_give(users, change->user, change->key, until_ns);
    user->changed_seq = outcome->seq;
}

void model_run_key_end(struct model *model, const struct model_command *command, uint64_t term,
                       int64_t time_ns, struct model_outcome *outcome)
{
    const struct model_change *change = &command->change;
    struct model_user *user = find(model, change, FIELD_USER, outcome);
    if (user == NULL) {
        return;
    }
    if (change->number < 1 || change->number > user->keys_made) {
        (void)model_refuse(outcome, CODE_NOT_FOUND, FIELD_NUMBER, 0);
        return;
    }
    struct model_user_key *key = key_of(user, change->number);
    outcome->replayed = key == NULL;
    if (key == NULL) {
        return;
    }
    const struct model_user before = *user;
    for (; key + 1 < &user->keys[user->keys_count]; key++) {
        key[0] = key[1];
    }
    user->keys_count--;
    if (!locks_out(model, user, &before, FIELD_USER, outcome)) {
        model_begin(model, term, time_ns, outcome);
        user->changed_seq = outcome->seq;
    }
}

void model_run_access(struct model *model, const struct model_command *command, uint64_t term,
                      int64_t time_ns, struct model_outcome *outcome)
{
    const bool closed = command->change.closed;
    outcome->replayed = closed == model->users.closed;
    if (outcome->replayed) {
        return;
    }
    if (command->sender == 0) {
        (void)model_refuse(outcome, CODE_NOT_ALLOWED, FIELD_NONE, 0);
    } else if (closed && !has_anchor(model)) {
        (void)model_refuse(outcome, CODE_LAST_ADMIN, FIELD_CLOSED, 0);
    } else {
        model_begin(model, term, time_ns, outcome);
        model->users.closed = closed;
    }
}
