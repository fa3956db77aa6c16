/* What mandates allow and what limits refuse, from docs/reference/protocol.md alone. */
#include "tests/support/model_internal.h"

#include "tests/support/check.h"

#include <stdio.h>
#include <time.h>

enum { NAMERS = MODEL_USERS / 2 };

const char *model_rule_name(int id)
{
    static char names[MODEL_RULES][32];
    (void)snprintf(names[id], sizeof(names[id]), "user%d:r%d", id % NAMERS, id);
    return names[id];
}

static bool is_live(const struct model_rule *rule, int64_t time_ns)
{
    return !rule->ended && (rule->grant.until_ns == 0 || time_ns < rule->grant.until_ns);
}

static int window_of(enum period per, int64_t time_ns)
{
    const time_t seconds = time_ns / 1000000000;
    struct tm date;
    (void)gmtime_r(&seconds, &date);
    return per == PERIOD_TOTAL
               ? 0
               : date.tm_year * 1000 + (per == PERIOD_DAY ? date.tm_yday : date.tm_mon);
}

/* Once a hold has ended, a restoring limit counts only what was captured of it, oldest part first.
 */
static u128 still_spent(const struct model *model, const struct model_rule *rule,
                        const struct model_spent *spent)
{
    const struct model_posted *part = &model->list[spent->place];
    const struct model_posted *hold =
        part->follows == FIELD_RAISE ? &model->list[part->original - 1] : part;
    const enum payment_status waited = model->records[part->id].outcome.wait.status;
    if (rule->grant.restores_unapproved &&
        (waited == PAYMENT_REFUSED || waited == PAYMENT_LAPSED)) {
        return 0;
    }
    if (!rule->grant.restores || hold->ends_ns == 0 ||
        model_status(model, hold->id) == PAYMENT_HELD) {
        return spent->amount;
    }
    struct model_leg earlier[LEGS_MAX];
    model_left(model, hold, part->before, earlier);
    const u128 older = part == hold ? 0 : earlier[spent->leg].before;
    const u128 captured = model_captured(model, hold, spent->leg);
    return captured <= older                  ? 0
           : captured - older < spent->amount ? captured - older
                                              : spent->amount;
}

static u128 left_of(const struct model *model, const struct model_rule *rule, int debit,
                    int64_t time_ns)
{
    const int window = window_of(rule->grant.per, time_ns);
    u128 sum = 0;
    for (uint32_t i = 0; i < rule->spent_count; i++) {
        const struct model_spent *spent = &rule->spent[i];
        if (spent->window == window &&
            (rule->grant.holder != MODEL_NONE || spent->debit == debit)) {
            sum += still_spent(model, rule, spent);
        }
    }
    assert_true(sum <= rule->grant.max);
    return rule->grant.max - sum;
}

static bool has_tier_of(const struct model *model, const struct model_rule *rule, int account)
{
    const int tier = model->books.accounts[account].tier;
    return rule->grant.tier == 0 || rule->grant.tier == (tier == 0 ? MODEL_TIER_EMPTY : tier);
}

bool model_rule_left(const struct model *model, const struct model_rule *rule, int account,
                     int64_t time_ns, u128 *left)
{
    const struct model_grant *grant = &rule->grant;
    if (grant->holder != MODEL_NONE || (grant->debit != MODEL_NONE && grant->debit != account) ||
        grant->currency != model->books.accounts[account].currency ||
        !has_tier_of(model, rule, account)) {
        return false;
    }
    *left = left_of(model, rule, account, time_ns);
    return true;
}

/* ---- payments ------------------------------------------------------------------------------- */

static bool has(const struct model_user *user, int account)
{
    return account == MODEL_NONE ? user->accounts == UINT64_MAX
                                 : (user->accounts >> account & 1) != 0;
}

/* Which side of the leg a sender lacks by himself. */
static enum field own_lack(const struct model *model, int sender, const struct model_leg *leg)
{
    if (sender <= 0) {
        return FIELD_NONE;
    }
    const struct model_user *user = &model->users.users[sender - 1];
    if (user->role == ROLE_ADMIN) {
        return FIELD_NONE;
    }
    if (user->role != ROLE_PAY || !has(user, leg->debit)) {
        return FIELD_DEBIT;
    }
    return model->books.accounts[leg->credit].debit_normal && !has(user, leg->credit) ? FIELD_CREDIT
                                                                                      : FIELD_NONE;
}

/* Which side of the leg a mandate or rule is not about. */
static enum field rule_lack(const struct model *model, const struct model_rule *rule,
                            const struct model_leg *leg)
{
    const struct model_grant *grant = &rule->grant;
    const struct model_account *debit = &model->books.accounts[leg->debit];
    const enum field givers = own_lack(model, rule->lender, leg);
    if ((grant->debit != MODEL_NONE && grant->debit != leg->debit) || givers == FIELD_DEBIT ||
        (grant->currency != MODEL_NONE && debit->exists && debit->currency != grant->currency)) {
        return FIELD_DEBIT;
    }
    const bool unnamed =
        grant->holder != MODEL_NONE && model->books.accounts[leg->credit].debit_normal;
    return (grant->credit == MODEL_NONE ? unnamed : grant->credit != leg->credit) ? FIELD_CREDIT
                                                                                  : givers;
}

enum field model_leg_lack(const struct model *model, int sender, const struct model_leg *leg,
                          int64_t time_ns)
{
    enum field lack = own_lack(model, sender, leg);
    for (int i = 0; i < model->rules.standing_count && lack != FIELD_NONE; i++) {
        const struct model_rule *rule = &model->rules.by_id[model->rules.standing[i]];
        if (rule->grant.holder == sender - 1 && is_live(rule, time_ns) &&
            (rule->lender == 0 || !model->users.users[rule->lender - 1].frozen) &&
            rule_lack(model, rule, leg) != FIELD_DEBIT) {
            lack = rule_lack(model, rule, leg);
        }
    }
    return lack;
}

static bool is_owner(const struct model_user *user, int account)
{
    return user->role == ROLE_ADMIN || (user->role == ROLE_PAY && has(user, account));
}

bool model_takes_less(const struct model *model, int sender, const struct model_leg *leg,
                      int64_t time_ns)
{
    const struct model_user *user = &model->users.users[sender - 1];
    const struct model_user *behind =
        user->role == ROLE_READ && user->maker != 0 ? &model->users.users[user->maker - 1] : user;
    const bool is_debtor = is_owner(behind, leg->debit) && !is_owner(behind, leg->credit);
    bool may = is_owner(user, leg->credit);
    for (int i = 0; i < model->rules.standing_count && !may && !is_debtor; i++) {
        const struct model_rule *rule = &model->rules.by_id[model->rules.standing[i]];
        may = rule->grant.holder == sender - 1 && rule->lender == 0 && is_live(rule, time_ns) &&
              rule->grant.credit == leg->credit && rule_lack(model, rule, leg) == FIELD_NONE;
    }
    return may;
}

/* A limit per payment is for a hold with all its raises. */
static bool is_for_whole_hold(const struct model_rule *rule, const struct model_payment *payment)
{
    return payment->follows == FIELD_RAISE && rule->grant.per == PERIOD_PAYMENT;
}

static bool counts(const struct model *model, const struct model_rule *rule, int sender,
                   const struct model_payment *payment, uint32_t index, int64_t time_ns)
{
    const struct model_leg *leg = &payment->legs[index];
    const int holder = rule->grant.holder;
    return (holder == MODEL_NONE ||
            (holder == sender - 1 && own_lack(model, sender, leg) != FIELD_NONE)) &&
           payment->follows != FIELD_CAPTURE && payment->follows != FIELD_RELEASE &&
           (leg->amount > 0 || is_for_whole_hold(rule, payment)) &&
           rule->grant.currency != MODEL_NONE && is_live(rule, time_ns) &&
           has_tier_of(model, rule, leg->debit) && !(rule->grant.exempt_forced && payment->force) &&
           rule_lack(model, rule, leg) == FIELD_NONE;
}

static bool fits(const struct model *model, const struct model_rule *rule, int sender,
                 const struct model_payment *payment, struct model_outcome *outcome)
{
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const int debit = payment->legs[i].debit;
        u128 needed = 0;
        u128 before = 0;
        if (!counts(model, rule, sender, payment, i, outcome->time_ns)) {
            continue;
        }
        for (uint32_t k = 0; k < payment->legs_count; k++) {
            const bool together =
                rule->grant.holder != MODEL_NONE || payment->legs[k].debit == debit;
            if (together && counts(model, rule, sender, payment, k, outcome->time_ns)) {
                needed += payment->legs[k].amount;
                before += is_for_whole_hold(rule, payment) ? payment->legs[k].before : 0;
            }
        }
        needed += needed > 0 ? before : 0;
        const u128 left = left_of(model, rule, debit, outcome->time_ns);
        if (needed > left) {
            outcome->available = (i128)left;
            outcome->needed = needed;
            outcome->rule = rule->grant.id;
            outcome->about = (uint64_t)1 << debit;
            return model_refuse(outcome, CODE_LIMIT_EXCEEDED, FIELD_AMOUNT, i);
        }
    }
    return true;
}

/* Neither the sender nor the grantors of the mandates that it uses may approve a payment. */
static void approvers_bar(const struct model *model, int sender,
                          const struct model_payment *payment, struct model_outcome *outcome)
{
    model_wait_bar(model, sender, &outcome->wait);
    for (int i = 0; i < model->rules.standing_count; i++) {
        const struct model_rule *rule = &model->rules.by_id[model->rules.standing[i]];
        for (uint32_t k = 0; k < payment->legs_count && rule->grant.holder == sender - 1; k++) {
            const struct model_leg *leg = &payment->legs[k];
            if (is_live(rule, outcome->time_ns) && own_lack(model, sender, leg) != FIELD_NONE &&
                rule_lack(model, rule, leg) == FIELD_NONE) {
                model_wait_bar(model, rule->lender, &outcome->wait);
            }
        }
    }
}

static bool is_exceeded(const struct model *model, const struct model_rule *rule, int sender,
                        const struct model_payment *payment, int64_t time_ns)
{
    struct model_outcome ignored = {.time_ns = time_ns};
    return !fits(model, rule, sender, payment, &ignored);
}

bool model_rules_allow(const struct model *model, int sender, const struct model_payment *payment,
                       struct model_outcome *outcome)
{
    const int count = model->rules.standing_count;
    for (int i = 0; i < 2 * count; i++) { /* mandates first */
        const struct model_rule *rule = &model->rules.by_id[model->rules.standing[i % count]];
        if ((rule->grant.holder != MODEL_NONE) == (i < count) && rule->grant.approvers == 0 &&
            !fits(model, rule, sender, payment, outcome)) {
            return false;
        }
    }
    for (int i = 0; i < count; i++) {
        const struct model_rule *rule = &model->rules.by_id[model->rules.standing[i]];
        if (rule->grant.approvers != 0 &&
            is_exceeded(model, rule, sender, payment, outcome->time_ns)) {
            if (payment->hold_seconds != 0) {
                return model_refuse(outcome, CODE_APPROVAL_NEEDED, FIELD_AMOUNT, 0);
            }
            model_wait_add(rule, payment, outcome);
        }
    }
    if (outcome->wait.status == PAYMENT_PENDING) {
        approvers_bar(model, sender, payment, outcome);
    }
    return true;
}

void model_rules_note(struct model *model, int sender, const struct model_payment *payment,
                      const struct model_outcome *outcome)
{
    const int64_t time_ns = outcome->time_ns;
    for (int i = 0; i < model->rules.standing_count; i++) {
        struct model_rule *rule = &model->rules.by_id[model->rules.standing[i]];
        if (rule->grant.approvers != 0 && is_exceeded(model, rule, sender, payment, time_ns)) {
            continue; /* a rule does not count what its approvers decide */
        }
        for (uint32_t k = 0; k < payment->legs_count && rule->grant.per != PERIOD_PAYMENT; k++) {
            if (!counts(model, rule, sender, payment, k, time_ns)) {
                continue;
            }
            rule->spent = realloc(rule->spent, (rule->spent_count + 1) * sizeof(*rule->spent));
            assert_non_null(rule->spent);
            rule->spent[rule->spent_count++] =
                (struct model_spent){.place = model->list_count,
                                     .window = window_of(rule->grant.per, time_ns),
                                     .leg = k,
                                     .debit = payment->legs[k].debit,
                                     .amount = payment->legs[k].amount};
        }
    }
}

static void spent_cut(struct model_rule *rule, uint64_t count)
{
    while (rule->spent_count > 0 && rule->spent[rule->spent_count - 1].place >= count) {
        rule->spent_count--;
    }
    if (rule->spent_count == 0) {
        free(rule->spent);
        rule->spent = NULL;
    }
}

void model_rules_cut(struct model *model, uint64_t count)
{
    for (int i = 0; i < model->rules.standing_count; i++) {
        spent_cut(&model->rules.by_id[model->rules.standing[i]], count);
    }
}

/* ---- commands ------------------------------------------------------------------------------- */

static bool is_payer(const struct model *model, int sender)
{
    return sender > 0 && model->users.users[sender - 1].role == ROLE_PAY;
}

/* Is there one of this kind and id that the sender may know of? */
static bool is_known(const struct model *model, const struct model_command *command)
{
    const struct model_rule *rule = &model->rules.by_id[command->grant.id];
    const bool of_rule = command->kind == COMMAND_RULE_CREATE || command->kind == COMMAND_RULE_END;
    const int sender = command->sender;
    return rule->seq != 0 && of_rule == (rule->grant.holder == MODEL_NONE) &&
           (!is_payer(model, sender) || rule->lender == sender ||
            rule->grant.holder == sender - 1 ||
            has(&model->users.users[sender - 1], rule->grant.debit));
}

static void sweep(struct model_rules *rules, int holder, int64_t time_ns)
{
    for (int i = 0; i < rules->standing_count; i++) {
        struct model_rule *rule = &rules->by_id[rules->standing[i]];
        rule->swept = rule->swept || (rule->grant.holder == holder && !is_live(rule, time_ns));
    }
}

/* Would a mandate to the same payee be left, which the sender did not give? */
static bool has_twin(const struct model *model, const struct model_rule *rule, int sender)
{
    const struct model_grant *a = &rule->grant;
    bool found = false;
    for (int i = 0; i < model->rules.standing_count && !found && !rule->ended; i++) {
        const struct model_rule *other = &model->rules.by_id[model->rules.standing[i]];
        const struct model_grant *b = &other->grant;
        found = other != rule && !other->swept && other->lender != sender &&
                a->holder == b->holder && a->credit == b->credit &&
                (a->debit == b->debit || a->debit == MODEL_NONE || b->debit == MODEL_NONE);
    }
    return found;
}

bool model_payer_gives(const struct model *model, const struct model_command *command)
{
    const int index = command->sender - 1;
    const struct model_user *user = &model->users.users[index];
    const struct model_rule *rule = &model->rules.by_id[command->grant.id];
    const bool named = has(user, MODEL_NONE) || command->grant.id % NAMERS == index;
    if (command->kind != COMMAND_MANDATE_END) {
        return command->kind == COMMAND_MANDATE_CREATE && named && has(user, command->grant.debit);
    }
    const int credit = rule->grant.credit;
    return !is_known(model, command) || rule->lender == command->sender ||
           (named && has(user, rule->grant.debit) && rule->grant.holder != index &&
            (credit == MODEL_NONE || has(user, credit) ||
             (model->books.accounts[credit].exists ? !model->books.accounts[credit].debit_normal
                                                   : !has_twin(model, rule, command->sender))));
}

static enum field grants_differ(const struct model_grant *a, const struct model_grant *b)
{
    return a->holder != b->holder                              ? FIELD_HOLDER
           : a->debit != b->debit                              ? FIELD_DEBIT
           : a->holder != MODEL_NONE && a->credit != b->credit ? FIELD_CREDIT
           : a->currency != b->currency                        ? FIELD_CURRENCY
           : a->max != b->max                                  ? FIELD_MAX
           : a->credit != b->credit                            ? FIELD_CREDIT
           : a->per != b->per                                  ? FIELD_PER
           : a->until_ns != b->until_ns                        ? FIELD_UNTIL
           : a->restores != b->restores                        ? FIELD_RESTORES
           : a->exempt_forced != b->exempt_forced              ? FIELD_EXEMPT_FORCED
           : a->tier != b->tier                                ? FIELD_TIER
           : a->restores_unapproved != b->restores_unapproved  ? FIELD_RESTORES_UNAPPROVED
                                                               : FIELD_NONE;
}

static bool may_be_made(const struct model *model, int sender, const struct model_grant *grant,
                        int64_t time_ns, struct model_outcome *outcome)
{
    int live = 0;
    int his = 0;
    if (grant->holder != MODEL_NONE && !model->users.users[grant->holder].exists) {
        return model_refuse(outcome, CODE_NOT_FOUND, FIELD_HOLDER, 0);
    }
    if (grant->currency != MODEL_NONE && !model->books.currencies[grant->currency].exists) {
        return model_refuse(outcome, CODE_CURRENCY_NOT_FOUND, FIELD_CURRENCY, 0);
    }
    for (int i = 0; i < model->rules.standing_count; i++) {
        const struct model_rule *rule = &model->rules.by_id[model->rules.standing[i]];
        live += rule->grant.holder == grant->holder && is_live(rule, time_ns) ? 1 : 0;
        his +=
            rule->grant.holder == grant->holder && is_live(rule, time_ns) && rule->lender == sender
                ? 1
                : 0;
    }
    const bool is_stranger =
        is_payer(model, sender) && (model->users.users[grant->holder].maker != sender ||
                                    model->users.users[grant->holder].role != ROLE_READ);
    return (live < 64 && (!is_stranger || his < 16)) ||
           model_refuse(outcome, CODE_TOO_MANY,
                        grant->holder != MODEL_NONE ? FIELD_HOLDER : FIELD_ID, 0);
}

void model_run_rule(struct model *model, const struct model_command *command, uint64_t term,
                    int64_t time_ns, struct model_outcome *outcome)
{
    struct model_rules *rules = &model->rules;
    const struct model_grant *grant = &command->grant;
    struct model_rule *rule = &rules->by_id[grant->id];
    if (rule->seq != 0) {
        const enum field field =
            is_known(model, command) ? grants_differ(grant, &rule->grant) : FIELD_ID;
        if (field != FIELD_NONE) {
            (void)model_refuse(outcome, CODE_ALREADY_EXISTS, field, 0);
            return;
        }
        *outcome = (struct model_outcome){
            .replayed = true, .seq = rule->seq, .term = rule->term, .time_ns = rule->time_ns};
    } else if (may_be_made(model, command->sender, grant, time_ns, outcome)) {
        model_begin(model, term, time_ns, outcome);
        sweep(rules, grant->holder, time_ns);
        *rule =
            (struct model_rule){.grant = *grant,
                                .lender = is_payer(model, command->sender) ? command->sender : 0,
                                .seq = outcome->seq,
                                .term = term,
                                .time_ns = time_ns};
        rules->standing[rules->standing_count++] = grant->id;
        rules->ids_end = grant->id < rules->ids_end ? rules->ids_end : grant->id + 1;
        rules->holders |= grant->holder != MODEL_NONE ? (uint64_t)1 << grant->holder : 0;
    }
    outcome->rule_live = is_live(rule, time_ns);
    outcome->rule_left = outcome->rule_live && grant->holder != MODEL_NONE
                             ? left_of(model, rule, MODEL_NONE, time_ns)
                             : 0;
}

void model_run_rule_end(struct model *model, const struct model_command *command, uint64_t term,
                        int64_t time_ns, struct model_outcome *outcome)
{
    struct model_rules *rules = &model->rules;
    struct model_rule *rule = &rules->by_id[command->grant.id];
    if (!is_known(model, command)) {
        (void)model_refuse(outcome, CODE_NOT_FOUND, FIELD_ID, 0);
        return;
    }
    outcome->replayed = rule->ended;
    if (rule->ended) {
        return;
    }
    model_begin(model, term, time_ns, outcome);
    rule->ended = true;
    sweep(rules, rule->grant.holder, time_ns);
    spent_cut(rule, 0);
    int kept = 0;
    for (int i = 0; i < rules->standing_count; i++) {
        rules->standing[kept] = rules->standing[i];
        kept += rules->standing[i] != command->grant.id ? 1 : 0;
    }
    rules->standing_count = kept;
}
