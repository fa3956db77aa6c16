/* What mandates allow and what limits refuse, from docs/reference/protocol.md alone. */
#include "tests/support/model_internal.h"

#include "tests/support/check.h"

#include <time.h>

bool model_rule_is_live(const struct model_rule *rule, int64_t time_ns)
{
    return !rule->ended && (rule->grant.until_ns == 0 || time_ns < rule->grant.until_ns);
}

int64_t model_period_end(enum period per, int64_t time_ns)
{
    const time_t seconds = time_ns / 1000000000;
    struct tm date;
    (void)gmtime_r(&seconds, &date);
    if (per == PERIOD_DAY || per == PERIOD_WEEK) {
        date.tm_mday += per == PERIOD_DAY ? 1 : 7 - (date.tm_wday + 6) % 7;
    } else if (per == PERIOD_MONTH || per == PERIOD_YEAR) {
        date.tm_mday = 1;
        date.tm_mon = per == PERIOD_MONTH ? date.tm_mon + 1 : 12;
    } else {
        return INT64_MAX;
    }
    date.tm_hour = date.tm_min = date.tm_sec = 0;
    return (int64_t)timegm(&date) * 1000000000;
}

bool model_pattern_takes(int pattern, int account)
{
    return pattern == MODEL_PAYS_ANY || pattern == MODEL_PAYS_NAMED || pattern == account;
}

i128 model_exposure(const struct model_account *account)
{
    return model_posted(account) + (i128)account->credits_held;
}

/* The account of the leg that has the counter and the tier. */
static int own_side(const struct model_rule *rule, const struct model_leg *leg)
{
    return rule->grant.each_credit ? leg->credit : leg->debit;
}

/* A restoring limit does not count what was freed of a hold. */
static u128 still_spent(const struct model *model, const struct model_rule *rule,
                        const struct model_spent *spent)
{
    const struct model_posted *part = &model->list[spent->place];
    const enum payment_status waited = model->records[part->id].outcome.wait.status;
    if (rule->grant.restores_unapproved &&
        (waited == PAYMENT_REFUSED || waited == PAYMENT_LAPSED)) {
        return 0;
    }
    const bool reserves = part->ends_ns != 0 || part->follows == FIELD_RAISE;
    return spent->amount -
           (rule->grant.restores && reserves ? model_freed(model, part, spent->leg) : 0);
}

u128 model_rule_room(const struct model *model, const struct model_rule *rule, int account,
                     int64_t time_ns)
{
    const int64_t window = model_period_end(rule->grant.per, time_ns);
    u128 sum = 0;
    for (uint32_t i = 0; i < rule->spent_count; i++) {
        const struct model_spent *spent = &rule->spent[i];
        if (spent->window == window &&
            (rule->grant.holder != MODEL_NONE || spent->account == account)) {
            sum += still_spent(model, rule, spent);
        }
    }
    assert_true(sum <= rule->grant.max || model->level >= 5);
    return sum < rule->grant.max ? rule->grant.max - sum : 0;
}

static bool has_tier_of(const struct model *model, const struct model_rule *rule, int account)
{
    const int tier = model->books.accounts[account].tier;
    return rule->grant.tier == 0 || rule->grant.tier == (tier == 0 ? MODEL_TIER_EMPTY : tier);
}

/* Whether it is a rule for this account, whatever the account's tier. */
static bool is_about(const struct model_grant *grant, int index,
                     const struct model_account *account)
{
    return grant->holder == MODEL_NONE && grant->currency == account->currency &&
           model_pattern_takes(grant->each_credit ? grant->credit : grant->debit, index) &&
           !(grant->per == PERIOD_BALANCE && account->debit_normal);
}

bool model_tier_is_known(const struct model *model, int index, const struct model_account *account,
                         int tier)
{
    bool has_tiers = false;
    bool is_named = false;
    for (int i = 0; i < model->rules.standing_count; i++) {
        const struct model_grant *grant = &model->rules.by_id[model->rules.standing[i]].grant;
        if (grant->tier != 0 && is_about(grant, index, account)) {
            has_tiers = true;
            is_named = is_named || grant->tier == tier;
        }
    }
    return model->level < 7 || tier == 0 || !has_tiers || is_named;
}

static u128 balance_room(const struct model_rule *rule, i128 exposure)
{
    return exposure < (i128)rule->grant.max ? rule->grant.max - (u128)exposure : 0;
}

bool model_rule_left(const struct model *model, const struct model_rule *rule, int account,
                     int64_t time_ns, u128 *left)
{
    const struct model_account *state = &model->books.accounts[account];
    if (!is_about(&rule->grant, account, state) || !has_tier_of(model, rule, account)) {
        return false;
    }
    *left = rule->grant.per == PERIOD_BALANCE ? balance_room(rule, model_exposure(state))
                                              : model_rule_room(model, rule, account, time_ns);
    return true;
}

/* ---- payments ------------------------------------------------------------------------------- */

static bool has(const struct model_user *user, int account)
{
    return (user->accounts >> account & 1) != 0;
}

/* Which side of the leg a sender lacks by himself. */
enum field model_own_lack(const struct model *model, int sender, const struct model_leg *leg)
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
    const enum field givers = model_own_lack(model, rule->lender, leg);
    if ((grant->debit != MODEL_NONE && grant->debit != leg->debit) || givers == FIELD_DEBIT ||
        (grant->currency != MODEL_NONE && debit->exists && debit->currency != grant->currency)) {
        return FIELD_DEBIT;
    }
    const bool unnamed =
        grant->holder != MODEL_NONE && model->books.accounts[leg->credit].debit_normal;
    return (grant->credit == MODEL_NONE ? unnamed
                                        : !model_pattern_takes(grant->credit, leg->credit))
               ? FIELD_CREDIT
               : givers;
}

enum field model_leg_lack(const struct model *model, int sender, const struct model_leg *leg,
                          int64_t time_ns)
{
    enum field lack = model_own_lack(model, sender, leg);
    for (int i = 0; i < model->rules.standing_count && lack != FIELD_NONE; i++) {
        const struct model_rule *rule = &model->rules.by_id[model->rules.standing[i]];
        if (rule->grant.holder == sender - 1 && model_rule_is_live(rule, time_ns) &&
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
        may = rule->grant.holder == sender - 1 && rule->lender == 0 &&
              model_rule_is_live(rule, time_ns) && rule->grant.credit == leg->credit &&
              rule_lack(model, rule, leg) == FIELD_NONE;
    }
    return may;
}

/* A limit per payment is for a hold with all its raises, or with all its captures. */
static bool is_for_whole_hold(const struct model_rule *rule, const struct model_payment *payment)
{
    return (payment->follows == FIELD_RAISE || payment->follows == FIELD_CAPTURE) &&
           rule->grant.per == PERIOD_PAYMENT;
}

/* The payment as limits see it. Of a capture they see only the excess. */
static void as_limited(const struct model *model, const struct model_payment *whole,
                       struct model_payment *limited)
{
    model_as_main(whole, limited);
    for (uint32_t i = 0; i < whole->legs_count; i++) {
        struct model_leg *leg = &limited->legs[i];
        if (whole->follows == FIELD_CAPTURE) {
            const struct model_posted *hold = model_posted_payment(model, whole->original - 1);
            leg->before = model_captured(model, hold, i) + leg->amount - leg->excess;
            leg->amount = leg->excess;
        } else if (whole->follows == FIELD_RAISE) {
            leg->before -= leg->lowered;
        } else if (!model_follower_posts(whole->follows)) {
            leg->amount = 0;
        }
    }
}

/* Whether a rule leaves out a leg that its two patterns match. */
static bool ignores(const struct model *model, const struct model_grant *grant,
                    const struct model_payment *payment, const struct model_leg *leg)
{
    for (uint32_t i = 0; i < grant->except_count; i++) {
        if (model_pattern_takes(grant->except[i], grant->each_credit ? leg->debit : leg->credit)) {
            return true;
        }
    }
    return grant->each_credit &&
           (payment->follows == FIELD_REFUND || (payment->skipped >> leg->credit & 1) != 0 ||
            (grant->per == PERIOD_BALANCE && model->books.accounts[leg->credit].debit_normal));
}

static bool covers(const struct model *model, const struct model_rule *rule, int sender,
                   const struct model_payment *payment, uint32_t index, int64_t time_ns)
{
    const struct model_leg *leg = &payment->legs[index];
    const int holder = rule->grant.holder;
    return (holder == MODEL_NONE ||
            (holder == sender - 1 && model_own_lack(model, sender, leg) != FIELD_NONE)) &&
           (leg->amount > 0 || is_for_whole_hold(rule, payment)) &&
           rule->grant.currency != MODEL_NONE && model_rule_is_live(rule, time_ns) &&
           !(rule->grant.exempt_forced && payment->force && payment->follows == FIELD_REFUND) &&
           rule_lack(model, rule, leg) == FIELD_NONE && !ignores(model, &rule->grant, payment, leg);
}

/* Can the limit refuse or delay this leg? */
static bool binds(const struct model *model, const struct model_rule *rule, int sender,
                  const struct model_payment *payment, uint32_t index, int64_t time_ns)
{
    return covers(model, rule, sender, payment, index, time_ns) &&
           has_tier_of(model, rule, own_side(rule, &payment->legs[index])) &&
           !(rule->grant.counts_forced && payment->force && payment->follows != FIELD_REFUND);
}

/* A mandate that counted a hold counts its excess, whoever captures it. */
static bool counts_excess(const struct model *model, const struct model_rule *mandate,
                          const struct model_payment *capture, uint32_t index, int64_t time_ns)
{
    const uint64_t place = model->list_places[capture->original - 1] - 1;
    const struct model_leg *leg = &capture->legs[index];
    const bool was_zero = model->list[place].legs[index].amount == 0;
    struct model_rule patterns = *mandate;
    patterns.lender = 0;
    bool counted = false;
    for (uint32_t i = 0; i < mandate->spent_count && leg->amount > 0; i++) {
        counted = counted || (mandate->spent[i].place == place &&
                              (was_zero ? rule_lack(model, &patterns, leg) == FIELD_NONE
                                        : mandate->spent[i].leg == index));
    }
    return counted && model_rule_is_live(mandate, time_ns);
}

static bool counts(const struct model *model, const struct model_rule *rule, int sender,
                   const struct model_payment *payment, uint32_t index, int64_t time_ns)
{
    if (payment->follows == FIELD_CAPTURE && rule->grant.holder != MODEL_NONE) {
        return counts_excess(model, rule, payment, index, time_ns);
    }
    return covers(model, rule, sender, payment, index, time_ns) &&
           (rule->grant.counts_all_tiers ||
            has_tier_of(model, rule, own_side(rule, &payment->legs[index])));
}

static bool exceed(const struct model_rule *rule, const struct model_payment *payment, uint32_t leg,
                   u128 left, u128 needed, struct model_outcome *outcome)
{
    outcome->available = (i128)left;
    outcome->needed = needed;
    outcome->rule = rule->grant.id;
    outcome->per = rule->grant.per;
    outcome->of_payee = rule->grant.each_credit;
    outcome->about = (uint64_t)1 << own_side(rule, &payment->legs[leg]);
    return model_refuse(outcome, CODE_LIMIT_EXCEEDED, FIELD_AMOUNT, leg);
}

static bool fits(const struct model *model, const struct model_rule *rule, int sender,
                 const struct model_payment *payment, struct model_outcome *outcome)
{
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const int account = own_side(rule, &payment->legs[i]);
        u128 needed = 0;
        u128 before = 0;
        if (!binds(model, rule, sender, payment, i, outcome->time_ns)) {
            continue;
        }
        for (uint32_t k = 0; k < payment->legs_count; k++) {
            const bool together =
                rule->grant.holder != MODEL_NONE || own_side(rule, &payment->legs[k]) == account;
            if (together && binds(model, rule, sender, payment, k, outcome->time_ns)) {
                needed += payment->legs[k].amount;
                before += is_for_whole_hold(rule, payment) ? payment->legs[k].before : 0;
            }
        }
        needed += needed > 0 ? before : 0;
        const u128 left = model_rule_room(model, rule, account, outcome->time_ns);
        if (needed > left) {
            return exceed(rule, payment, i, left, needed, outcome);
        }
    }
    return true;
}

/* `payment` is as limits see it. `whole` has the accounts that really pay, and the held part of a
 * capture, which posts before the excess is judged. */
static bool balance_fits(const struct model *model, const struct model_books *books,
                         const struct model_rule *rule, const struct model_payment *whole,
                         const struct model_payment *payment, bool is_netted,
                         struct model_outcome *outcome)
{
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        if (!binds(model, rule, 0, payment, i, outcome->time_ns)) {
            continue;
        }
        const int account = payment->legs[i].credit;
        i128 before = model_exposure(&books->accounts[account]);
        i128 rise = 0;
        for (uint32_t k = 0; k < payment->legs_count; k++) {
            const i128 judged = (i128)payment->legs[k].amount;
            const i128 captured = (i128)whole->legs[k].amount - judged;
            if (whole->legs[k].credit == account) {
                before += captured;
                rise += binds(model, rule, 0, payment, k, outcome->time_ns) ? judged : 0;
            } else if (whole->legs[k].debit == account) {
                before -= captured;
                rise -= is_netted ? judged : 0;
            }
        }
        if (rise > 0 && (u128)rise > balance_room(rule, before)) {
            return exceed(rule, payment, i, balance_room(rule, before), (u128)rise, outcome);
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
            if (model_rule_is_live(rule, outcome->time_ns) &&
                model_own_lack(model, sender, leg) != FIELD_NONE &&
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

static bool needs_approval(const struct model *model, int sender,
                           const struct model_payment *payment, int64_t time_ns)
{
    bool needs = false;
    for (int i = 0; i < model->rules.standing_count && !needs; i++) {
        const struct model_rule *rule = &model->rules.by_id[model->rules.standing[i]];
        needs = rule->grant.approvers != 0 && is_exceeded(model, rule, sender, payment, time_ns);
    }
    return needs;
}

bool model_rules_allow(const struct model *model, const struct model_books *books, int sender,
                       const struct model_payment *whole, struct model_outcome *outcome)
{
    struct model_payment limited;
    const struct model_payment *payment = &limited;
    as_limited(model, whole, &limited);
    const int count = model->rules.standing_count;
    const bool posts_at_once =
        payment->hold_seconds == 0 && !needs_approval(model, sender, payment, outcome->time_ns);
    for (int i = 0; i < 3 * count; i++) { /* mandates, the payers' rules, the payees' rules */
        const struct model_rule *rule = &model->rules.by_id[model->rules.standing[i % count]];
        const int round = rule->grant.holder != MODEL_NONE ? 0 : rule->grant.each_credit ? 2 : 1;
        if (round != i / count || rule->grant.approvers != 0) {
            continue;
        }
        if (rule->grant.per == PERIOD_BALANCE
                ? !balance_fits(model, books, rule, whole, payment, posts_at_once, outcome)
                : !fits(model, rule, sender, payment, outcome)) {
            return false;
        }
    }
    for (int i = 0; i < count; i++) {
        const struct model_rule *rule = &model->rules.by_id[model->rules.standing[i]];
        if (rule->grant.approvers != 0 &&
            is_exceeded(model, rule, sender, payment, outcome->time_ns)) {
            if (payment->hold_seconds != 0 || payment->follows == FIELD_CAPTURE) {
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

void model_rules_note(struct model *model, int sender, const struct model_payment *whole,
                      const struct model_outcome *outcome)
{
    struct model_payment limited;
    const struct model_payment *payment = &limited;
    as_limited(model, whole, &limited);
    const int64_t time_ns = outcome->time_ns;
    for (int i = 0; i < model->rules.standing_count; i++) {
        struct model_rule *rule = &model->rules.by_id[model->rules.standing[i]];
        if (rule->grant.approvers != 0 && is_exceeded(model, rule, sender, payment, time_ns)) {
            continue; /* a rule does not count what its approvers decide */
        }
        const enum period per = rule->grant.per;
        const bool has_counter = per != PERIOD_PAYMENT && per != PERIOD_BALANCE;
        for (uint32_t k = 0; k < payment->legs_count && has_counter; k++) {
            if (!counts(model, rule, sender, payment, k, time_ns)) {
                continue;
            }
            rule->spent = realloc(rule->spent, (rule->spent_count + 1) * sizeof(*rule->spent));
            assert_non_null(rule->spent);
            rule->spent[rule->spent_count++] =
                (struct model_spent){.place = model->list_count,
                                     .window = model_period_end(per, time_ns),
                                     .leg = k,
                                     .account = own_side(rule, &payment->legs[k]),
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
