/*
 * mandate.create, mandate.end, rule.create, rule.end. What has ended keeps its row and its id: no
 * late retry brings it back, and refusals of long ago still name it.
 */
#include "ledger/model/commands.h"

#include "base/check.h"
#include "base/system/clock.h"
#include "ledger/model/rule.h"
#include "ledger/rules/rights.h"

static bool is_of_mandate(const struct command *command)
{
    return command_row(command->kind)->shown == SHOWN_MANDATE;
}

static enum code refuse(struct decision *decision, enum code code, enum field field)
{
    decision->field = field;
    return code;
}

/* The sender, if he is a user and no administrator. */
static bool lender_find(struct view *view, const struct sender *sender, struct user *user)
{
    return !sender_is_local(sender) && state_user(view, sender->user, user) &&
           user->role != ROLE_ADMIN;
}

bool rights_rule_find(struct view *view, const struct command *command, struct text id,
                      struct rule *rule)
{
    struct user user;
    return state_rule_named(view, id, rule) && (rule->holder != 0) == is_of_mandate(command) &&
           (!lender_find(view, &command->sender, &user) || rule_concerns(rule, &user));
}

/* Those that have ended, or whose time is past, make room. */
static void in_force_live(struct view *view, uint64_t holder, int64_t time_ns,
                          struct in_force *in_force)
{
    uint32_t kept = 0;
    (void)state_in_force(view, holder, in_force);
    for (uint32_t i = 0; i < in_force->count; i++) {
        struct rule rule;
        if (state_rule(view, in_force->seqs[i], &rule) && rule_is_live(&rule, time_ns)) {
            in_force->seqs[kept++] = rule.seq;
        }
    }
    in_force->count = kept;
}

/* Writes one that is new or has just ended, and the list that it is in. */
static void rule_put(struct view *view, const struct rule *rule, const struct decision *decision)
{
    struct in_force in_force;
    view_put(view, rule_table(rule), key_of_number(&rule->seq), rule);
    in_force_live(view, rule->holder, decision->time_ns, &in_force);
    if (rule->ended_seq == 0) {
        if (in_force.count == IN_FORCE_MAX) {
            view_fail(view, STATUS_CORRUPT); /* there was room when this was decided */
            return;
        }
        in_force.seqs[in_force.count++] = rule->seq;
        view_put(view, TABLE_GIVEN_IDS, name_text(&rule->id), &rule->seq);
    }
    in_force.first_seq = in_force.first_seq != 0 ? in_force.first_seq : decision->seq;
    in_force.changed_seq = decision->seq;
    view_put(view, TABLE_IN_FORCE, key_of_number(&rule->holder), &in_force);
}

/* ---- mandate.create, rule.create ------------------------------------------------------------ */

bool mandate_create_allowed(struct view *view, const struct command *command,
                            const struct user *user)
{
    (void)view;
    const struct rule_create *create = &command->rule_create;
    return user_has_name(user, create->id) && user_has_pattern(user, create->debit);
}

/* As it was made: a retry is the same command, also after its end. */
bool rule_create_seen(struct view *view, const struct command *command, struct seen *seen)
{
    struct rule rule;
    if (!rights_rule_find(view, command, command->rule_create.id, &rule)) {
        return false;
    }
    seen->code = CODE_OK;
    seen->number = rule.seq;
    return state_command(view, rule.seq, &seen->command);
}

static bool has_currency(const struct rule_create *create)
{
    return create->currency.number != 0 || create->currency.text.size > 0;
}

static enum code mandate_check(struct view *view, const struct rule_create *create,
                               struct decision *decision)
{
    struct user holder;
    if (create->has_max && !has_currency(create)) {
        return refuse(decision, CODE_MISSING_FIELD, FIELD_CURRENCY);
    }
    if (create->per != PERIOD_PAYMENT && !create->has_max) {
        return refuse(decision, CODE_MISSING_FIELD, FIELD_MAX);
    }
    if (create->has_until && (create->until_ns < 0 || create->until_ns > TIME_NS_MAX)) {
        return refuse(decision, CODE_TIMESTAMP_INVALID, FIELD_UNTIL);
    }
    return state_user(view, create->holder.number, &holder)
               ? CODE_OK
               : refuse(decision, CODE_NOT_FOUND, FIELD_HOLDER);
}

static enum code approvers_check(struct view *view, const struct rule_create *create,
                                 struct decision *decision)
{
    const struct patterns *approvers = &create->approvers;
    if (approvers->count == 0 && (create->has_need || create->has_within_seconds)) {
        return refuse(decision, CODE_MISSING_FIELD, FIELD_APPROVERS);
    }
    if (create->has_need && (create->need < 1 || create->need > approvers->count)) {
        return refuse(decision, CODE_FIELD_INVALID, FIELD_NEED);
    }
    if (create->has_within_seconds &&
        (create->within_seconds < 1 || create->within_seconds > HOLD_SECONDS_MAX)) {
        return refuse(decision, CODE_FIELD_INVALID, FIELD_WITHIN_SECONDS);
    }
    for (uint32_t i = 0; i < approvers->count; i++) {
        uint64_t number = 0;
        if (!state_user_number(view, approvers->list[i], &number)) {
            decision->leg = i;
            return refuse(decision, CODE_NOT_FOUND, FIELD_APPROVERS);
        }
    }
    return CODE_OK;
}

/* The first field that means nothing in a rule with each_credit; FIELD_NONE if there is none. */
static enum field credit_rule_misfit(const struct rule_create *create)
{
    return create->approvers.count > 0       ? FIELD_APPROVERS
           : create->exempt_forced           ? FIELD_EXEMPT_FORCED
           : period_has_counter(create->per) ? FIELD_NONE
           : create->restores                ? FIELD_RESTORES
           : create->restores_unapproved     ? FIELD_RESTORES_UNAPPROVED
           : create->counts_all_tiers        ? FIELD_COUNTS_ALL_TIERS
                                             : FIELD_NONE;
}

static bool names_debit_normal(struct view *view, struct text pattern)
{
    uint64_t number = 0;
    struct account account;
    return account_id_valid(pattern) && state_account_number(view, pattern, &number) &&
           state_account(view, number, &account) && account.debit_normal;
}

static struct text credit_of(const struct rule_create *create)
{
    return create->credit.size > 0 ? create->credit : TEXT("*");
}

static enum code rule_check(struct view *view, const struct rule_create *create,
                            struct decision *decision)
{
    if (create->each_credit && create->credit.size == 0) {
        return refuse(decision, CODE_MISSING_FIELD, FIELD_CREDIT);
    }
    if (create->each_credit && credit_rule_misfit(create) != FIELD_NONE) {
        return refuse(decision, CODE_FIELD_INVALID, credit_rule_misfit(create));
    }
    const struct text other = create->each_credit ? create->debit : credit_of(create);
    for (uint32_t i = 0; i < create->except.count; i++) {
        const struct text except = create->except.list[i];
        if (!pattern_within(except, other) || text_equal(except, other)) {
            return refuse(decision, CODE_FIELD_INVALID, FIELD_EXCEPT);
        }
    }
    return create->per == PERIOD_BALANCE && names_debit_normal(view, create->credit)
               ? refuse(decision, CODE_FIELD_INVALID, FIELD_CREDIT)
               : approvers_check(view, create, decision);
}

static bool is_lent_by(const struct rule *mandate, const struct user *user)
{
    return mandate->lent && mandate->giver == user->number;
}

/* A holder is not asked, so no stranger may take all his places. */
static bool giver_has_room(struct view *view, const struct command *command,
                           const struct in_force *live)
{
    struct user giver;
    struct user holder;
    struct rule mandate;
    uint32_t given = 0;
    if (!lender_find(view, &command->sender, &giver) ||
        !state_user(view, command->rule_create.holder.number, &holder) ||
        (user_is_lent(&holder) && holder.maker == giver.number)) {
        return true;
    }
    for (uint32_t i = 0; i < live->count && state_rule(view, live->seqs[i], &mandate); i++) {
        given += is_lent_by(&mandate, &giver) ? 1 : 0;
    }
    return given < LENT_TO_OTHER_MAX;
}

enum code rule_create_decide(struct view *view, const struct command *command,
                             struct decision *decision, struct plan *plan)
{
    (void)plan;
    const struct rule_create *create = &command->rule_create;
    const bool is_mandate = is_of_mandate(command);
    struct rule taken;
    struct currency currency;
    struct in_force in_force;
    if (state_rule_named(view, create->id, &taken)) {
        return refuse(decision, CODE_ALREADY_EXISTS, FIELD_ID);
    }
    if (create->per == PERIOD_BALANCE && (is_mandate || !create->each_credit)) {
        return refuse(decision, CODE_FIELD_INVALID, FIELD_PER);
    }
    const enum code code =
        is_mandate ? mandate_check(view, create, decision) : rule_check(view, create, decision);
    if (code != CODE_OK) {
        return code;
    }
    if (!is_mandate && create->counts_all_tiers && !create->has_tier) {
        return refuse(decision, CODE_MISSING_FIELD, FIELD_TIER);
    }
    if (has_currency(create) &&
        !state_currency(view, (uint32_t)create->currency.number, &currency)) {
        return refuse(decision, CODE_CURRENCY_NOT_FOUND, FIELD_CURRENCY);
    }
    in_force_live(view, is_mandate ? create->holder.number : 0, decision->time_ns, &in_force);
    return in_force.count < IN_FORCE_MAX &&
                   (!is_mandate || giver_has_room(view, command, &in_force))
               ? CODE_OK
               : refuse(decision, CODE_TOO_MANY, is_mandate ? FIELD_HOLDER : FIELD_ID);
}

static void approvers_set(struct view *view, const struct rule_create *create, struct rule *rule)
{
    rule->approvers_count = (uint8_t)create->approvers.count;
    rule->need = create->has_need ? (uint8_t)create->need : 1;
    rule->within_seconds =
        create->has_within_seconds ? (uint32_t)create->within_seconds : APPROVAL_SECONDS_DEFAULT;
    for (uint32_t i = 0; i < rule->approvers_count; i++) {
        uint64_t number = 0;
        if (!state_user_number(view, create->approvers.list[i], &number)) {
            view_fail(view, STATUS_CORRUPT); /* he was there when this was decided */
        }
        rule->approvers[i] = (uint32_t)number;
    }
}

void rule_create_effect(struct view *view, const struct command *command, struct decision *decision,
                        struct plan *plan)
{
    (void)plan;
    const struct rule_create *create = &command->rule_create;
    const bool has_max = !is_of_mandate(command) || create->has_max;
    struct user user;
    struct rule rule = {.seq = decision->seq,
                        .currency = (uint32_t)create->currency.number,
                        .has_max = has_max,
                        .per = create->per,
                        .restores = create->restores,
                        .restores_unapproved = create->restores_unapproved,
                        .max = has_max ? create->max : 0,
                        .giver = command->sender.user,
                        .until_ns = INT64_MAX};
    name_set(&rule.id, create->id);
    name_set(&rule.debit, create->debit);
    name_set(&rule.credit, credit_of(create));
    if (is_of_mandate(command)) {
        if (!state_user(view, create->holder.number, &user)) {
            view_fail(view, STATUS_CORRUPT);
            return;
        }
        rule.holder = user.number;
        rule.lent = lender_find(view, &command->sender, &user);
        rule.until_ns = create->has_until ? create->until_ns : INT64_MAX;
    } else {
        rule.exempt_forced = create->exempt_forced;
        rule.counts_forced = create->counts_forced;
        rule.counts_all_tiers = create->counts_all_tiers;
        rule.each_credit = create->each_credit;
        for (; rule.except_count < create->except.count; rule.except_count++) {
            name_set(&rule.except[rule.except_count], create->except.list[rule.except_count]);
        }
        rule.has_tier = create->has_tier;
        if (create->has_tier && create->tier.size > 0) {
            name_set(&rule.tier, create->tier);
        }
        if (create->approvers.count > 0) {
            approvers_set(view, create, &rule);
        }
    }
    rule_put(view, &rule, decision);
}

/* ---- mandate.end, rule.end ------------------------------------------------------------------ */

/* Has its holder another one, not from this user, that names some of the same payees? */
static bool binds_another(struct view *view, const struct rule *mandate, const struct user *user)
{
    const struct text credit = name_text(&mandate->credit);
    struct in_force held;
    struct rule other;
    (void)state_in_force(view, mandate->holder, &held);
    for (uint32_t i = 0; i < held.count && state_rule(view, held.seqs[i], &other); i++) {
        const struct text named = name_text(&other.credit);
        if (other.seq != mandate->seq && !is_lent_by(&other, user) &&
            rule_touches(&other, name_text(&mandate->debit)) && !text_equal(named, TEXT("*")) &&
            (pattern_within(named, credit) || pattern_within(credit, named))) {
            return true;
        }
    }
    return false;
}

/*
 * Does it limit what this user may not pay himself, though the debited accounts are his? A prefix,
 * or a name that is still free, may come to mean a debit-normal account.
 */
static bool reaches_beyond(struct view *view, const struct rule *mandate, const struct user *user)
{
    const struct text credit = name_text(&mandate->credit);
    uint64_t number = 0;
    struct account account;
    if (mandate->holder == user->number) {
        return true;
    }
    if (text_equal(credit, TEXT("*")) || user_has_pattern(user, credit)) {
        return false;
    }
    if (account_id_valid(credit) && state_account_number(view, credit, &number)) {
        return state_account(view, number, &account) && account.debit_normal;
    }
    return mandate->ended_seq == 0 && binds_another(view, mandate, user);
}

/* Its giver, and whoever could have given it. Nobody else: to end the tighter of two gives more. */
bool mandate_end_allowed(struct view *view, const struct command *command, const struct user *user)
{
    struct rule mandate;
    if (!rights_rule_find(view, command, command->rule_end.id, &mandate)) {
        return true; /* he is told that there is none */
    }
    return is_lent_by(&mandate, user) || (user_has_name(user, name_text(&mandate.id)) &&
                                          user_has_pattern(user, name_text(&mandate.debit)) &&
                                          !reaches_beyond(view, &mandate, user));
}

/* It has been ended already. */
bool rule_end_seen(struct view *view, const struct command *command, struct seen *seen)
{
    struct rule rule;
    seen->code = CODE_OK;
    seen->number = 0;
    seen->command.rule_end = command->rule_end;
    return rights_rule_find(view, command, command->rule_end.id, &rule) && rule.ended_seq != 0;
}

enum code rule_end_decide(struct view *view, const struct command *command,
                          struct decision *decision, struct plan *plan)
{
    (void)plan;
    struct rule rule;
    return rights_rule_find(view, command, command->rule_end.id, &rule) && rule.ended_seq == 0
               ? CODE_OK
               : refuse(decision, CODE_NOT_FOUND, FIELD_ID);
}

void rule_end_effect(struct view *view, const struct command *command, struct decision *decision,
                     struct plan *plan)
{
    (void)plan;
    struct rule rule;
    if (!state_rule_named(view, command->rule_end.id, &rule)) {
        view_fail(view, STATUS_CORRUPT);
        return;
    }
    rule.ended_seq = decision->seq;
    rule_put(view, &rule, decision);
}
