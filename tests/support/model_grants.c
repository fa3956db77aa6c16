/* The model's commands that make, change and end mandates and rules. */
#include "tests/support/model_internal.h"

#include "tests/support/check.h"

#include <stdio.h>
#include <string.h>

enum { NAMERS = MODEL_USERS / 2 };

const char *model_rule_name(int id)
{
    static char names[MODEL_RULES][32];
    (void)snprintf(names[id], sizeof(names[id]), "user%d:r%d", id % NAMERS, id);
    return names[id];
}

static bool has(const struct model_user *user, int account)
{
    return account == MODEL_NONE ? user->accounts == UINT64_MAX
                                 : (user->accounts >> account & 1) != 0;
}

static bool is_payer(const struct model *model, int sender)
{
    return sender > 0 && model->users.users[sender - 1].role == ROLE_PAY;
}

/* Is there one of this kind and id that the sender may know of? */
static bool is_known(const struct model *model, const struct model_command *command)
{
    const struct model_rule *rule = &model->rules.by_id[command->grant.id];
    const bool of_rule = command->kind == COMMAND_RULE_CREATE ||
                         command->kind == COMMAND_RULE_END || command->kind == COMMAND_RULE_UPDATE;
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
        rule->swept =
            rule->swept || (rule->grant.holder == holder && !model_rule_is_live(rule, time_ns));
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
    if (command->kind == COMMAND_MANDATE_UPDATE) {
        return !is_known(model, command) ||
               (rule->lender == command->sender && named && has(user, rule->grant.debit));
    }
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

static bool excepts_differ(const struct model_grant *a, const struct model_grant *b)
{
    return a->except_count != b->except_count ||
           memcmp(a->except, b->except, a->except_count * sizeof(a->except[0])) != 0;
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
           : a->counts_forced != b->counts_forced              ? FIELD_COUNTS_FORCED
           : a->counts_all_tiers != b->counts_all_tiers        ? FIELD_COUNTS_ALL_TIERS
           : a->each_credit != b->each_credit                  ? FIELD_EACH
           : excepts_differ(a, b)                              ? FIELD_EXCEPT
                                                               : FIELD_NONE;
}

/* An exception from a single account takes all of it, or nothing. */
static bool except_is_void(const struct model_grant *grant)
{
    const int other = grant->each_credit ? grant->debit : grant->credit;
    bool all = false;
    for (uint32_t i = 0; i < grant->except_count; i++) {
        const int except = grant->except[i];
        all = all || except == MODEL_PAYS_ANY || other >= 0 ||
              (except == MODEL_PAYS_NAMED && other != MODEL_NONE);
    }
    return all;
}

/* The first field that has no meaning beside the others; or FIELD_NONE. */
static enum field meaningless(const struct model *model, const struct model_grant *grant)
{
    const bool is_balance = grant->per == PERIOD_BALANCE;
    if (!grant->each_credit) {
        return is_balance ? FIELD_PER : except_is_void(grant) ? FIELD_EXCEPT : FIELD_NONE;
    }
    const bool lacks_counter = is_balance || grant->per == PERIOD_PAYMENT;
    const bool is_debit_normal =
        grant->credit >= 0 && model->books.accounts[grant->credit].debit_normal;
    return grant->approvers != 0                         ? FIELD_APPROVERS
           : grant->exempt_forced                        ? FIELD_EXEMPT_FORCED
           : lacks_counter && grant->restores            ? FIELD_RESTORES
           : lacks_counter && grant->restores_unapproved ? FIELD_RESTORES_UNAPPROVED
           : lacks_counter && grant->counts_all_tiers    ? FIELD_COUNTS_ALL_TIERS
           : except_is_void(grant)                       ? FIELD_EXCEPT
           : is_balance && is_debit_normal               ? FIELD_CREDIT
                                                         : FIELD_NONE;
}

static bool may_be_made(const struct model *model, int sender, const struct model_grant *grant,
                        int64_t time_ns, struct model_outcome *outcome)
{
    int live = 0;
    int his = 0;
    if (grant->omits_credit) {
        return model_refuse(outcome, CODE_MISSING_FIELD, FIELD_CREDIT, 0);
    }
    if (meaningless(model, grant) != FIELD_NONE) {
        return model_refuse(outcome, CODE_FIELD_INVALID, meaningless(model, grant), 0);
    }
    if (grant->counts_all_tiers && grant->tier == 0) {
        return model_refuse(outcome, CODE_MISSING_FIELD, FIELD_TIER, 0);
    }
    if (grant->holder != MODEL_NONE && !model->users.users[grant->holder].exists) {
        return model_refuse(outcome, CODE_NOT_FOUND, FIELD_HOLDER, 0);
    }
    if (grant->currency != MODEL_NONE && !model->books.currencies[grant->currency].exists) {
        return model_refuse(outcome, CODE_CURRENCY_NOT_FOUND, FIELD_CURRENCY, 0);
    }
    for (int i = 0; i < model->rules.standing_count; i++) {
        const struct model_rule *rule = &model->rules.by_id[model->rules.standing[i]];
        live += rule->grant.holder == grant->holder && model_rule_is_live(rule, time_ns) ? 1 : 0;
        his += rule->grant.holder == grant->holder && model_rule_is_live(rule, time_ns) &&
                       rule->lender == sender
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

static void rule_show(const struct model *model, const struct model_rule *rule, int64_t time_ns,
                      struct model_outcome *outcome)
{
    outcome->rule_live = model_rule_is_live(rule, time_ns);
    outcome->rule_left = outcome->rule_live && rule->grant.holder != MODEL_NONE
                             ? model_rule_room(model, rule, MODEL_NONE, time_ns)
                             : 0;
    outcome->rule_max = rule->grant.max;
    outcome->rule_changed_seq = rule->changed_seq;
}

void model_run_rule(struct model *model, const struct model_command *command, uint64_t term,
                    int64_t time_ns, struct model_outcome *outcome)
{
    struct model_rules *rules = &model->rules;
    const struct model_grant *grant = &command->grant;
    struct model_rule *rule = &rules->by_id[grant->id];
    if (rule->seq != 0) {
        const enum field field =
            is_known(model, command) ? grants_differ(grant, &rule->first) : FIELD_ID;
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
                                .first = *grant,
                                .changed_seq = outcome->seq,
                                .lender = is_payer(model, command->sender) ? command->sender : 0,
                                .seq = outcome->seq,
                                .term = term,
                                .time_ns = time_ns};
        rules->standing[rules->standing_count++] = grant->id;
        rules->ids_end = grant->id < rules->ids_end ? rules->ids_end : grant->id + 1;
        rules->holders |= grant->holder != MODEL_NONE ? (uint64_t)1 << grant->holder : 0;
    }
    rule_show(model, rule, time_ns, outcome);
}

void model_run_rule_update(struct model *model, const struct model_command *command, uint64_t term,
                           int64_t time_ns, struct model_outcome *outcome)
{
    const struct model_grant *asked = &command->grant;
    struct model_rule *rule = &model->rules.by_id[asked->id];
    struct model_grant next = rule->grant;
    next.max = asked->has_max ? asked->max : next.max;
    next.until_ns = asked->until_ns != 0 ? asked->until_ns : next.until_ns;
    next.counts_forced = asked->has_counts_forced ? asked->counts_forced : next.counts_forced;
    const bool lacks_limit = asked->has_max && next.currency == MODEL_NONE;
    if (!asked->has_max && asked->until_ns == 0 && !asked->has_counts_forced) {
        (void)model_refuse(outcome, CODE_MISSING_FIELD, FIELD_MAX, 0);
    } else if (is_known(model, command) && !lacks_limit &&
               grants_differ(&next, &rule->grant) == FIELD_NONE) {
        outcome->replayed = true;
    } else if (!is_known(model, command) || !model_rule_is_live(rule, time_ns)) {
        (void)model_refuse(outcome, CODE_NOT_FOUND, FIELD_ID, 0);
    } else if (lacks_limit) {
        (void)model_refuse(outcome, CODE_FIELD_INVALID, FIELD_MAX, 0);
    } else if (asked->has_if_seq && asked->if_seq < rule->changed_seq) {
        outcome->original_seq = rule->changed_seq;
        (void)model_refuse(outcome, CODE_CHANGED_MEANWHILE, FIELD_IF_SEQ, 0);
    } else {
        model_begin(model, term, time_ns, outcome);
        rule->grant = next;
        rule->changed_seq = outcome->seq;
    }
    rule_show(model, rule, time_ns, outcome);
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
    free(rule->spent);
    rule->spent = NULL;
    rule->spent_count = 0;
    int kept = 0;
    for (int i = 0; i < rules->standing_count; i++) {
        rules->standing[kept] = rules->standing[i];
        kept += rules->standing[i] != command->grant.id ? 1 : 0;
    }
    rules->standing_count = kept;
}
