/* The model's commands as clients of the ledger write them. */
#include "tests/support/model_world.h"

#include "tests/support/check.h"

#include <string.h>

struct uuid model_uuid(const struct model *model, uint64_t id)
{
    return id < model->ids_max ? uuid_of(id + 1) : model->expiries[id - model->ids_max].id;
}

bool model_is_own(const struct command *command)
{
    return command->kind == COMMAND_PAYMENT &&
           (command->payment.kind == KIND_END || command->payment.kind == KIND_EXPIRY);
}

enum code model_run_own(struct model *model, const struct payment *own, uint64_t term,
                        int64_t time_ns)
{
    if (own->kind == KIND_END) {
        const struct uuid hold = uuid_of(model_end(model, time_ns, 0) + 1);
        assert_true(uuid_equal(&own->original, &hold));
        return CODE_OK;
    }
    const int account = model_due(model, time_ns);
    if (account == MODEL_NONE) {
        fail_msg("an expiry at seq %llu, where none is due", (unsigned long long)model->seq + 1);
    }
    const struct model_record *kept = model_expire(model, account, &own->id, term, time_ns);
    assert_true(own->legs_count == 2 && own->legs[0].amount == kept->payment->legs[0].amount);
    assert_true(own->effective_at_ns == kept->payment->effective_at_ns);
    return kept->outcome.code;
}

static void real_payment(const struct model *model, const struct model_payment *payment,
                         enum payment_step step, struct command *command)
{
    struct payment *real = &command->payment;
    real->id = uuid_of(payment->id + 1);
    real->step = (uint8_t)step;
    if (step != STEP_NONE) {
        return;
    }
    real->short_form = payment->short_form;
    real->has_valid_until = payment->valid_until_ns != 0;
    real->valid_until_ns = payment->valid_until_ns;
    real->has_effective_at = payment->effective_at_ns != 0;
    real->effective_at_ns = payment->effective_at_ns;
    real->has_reference = payment->reference != MODEL_NONE;
    if (real->has_reference) {
        real->reference = text_of(model_reference_name(payment->reference));
    }
    real->has_metadata = payment->metadata != NULL;
    if (real->has_metadata) {
        real->metadata = text_of(payment->metadata);
    }
    real->kind = payment->hold_seconds != 0 ? KIND_HOLD : KIND_PLAIN;
    real->hold_seconds = payment->hold_seconds;
    real->legs_count = payment->legs_count;
    real->keep = payment->keep;
    real->force = payment->force;
    real->use_expiring = payment->use_expiring;
    real->up_to = model_is_sweep(payment);
    real->has_total = payment->total != 0;
    real->total = payment->total;
    real->has_conditions = payment->conditions_count > 0;
    real->conditions_count = payment->conditions_count;
    memcpy(real->conditions, payment->conditions, sizeof(real->conditions));
    if (payment->original != 0) {
        real->kind = payment->follows == FIELD_REFUND    ? KIND_REFUND
                     : payment->follows == FIELD_CAPTURE ? KIND_CAPTURE
                     : payment->follows == FIELD_RAISE   ? KIND_RAISE
                     : payment->follows == FIELD_LOWER   ? KIND_LOWER
                                                         : KIND_RELEASE;
        real->all_captures = payment->all_captures;
        real->extends = payment->extend_seconds != 0;
        real->hold_seconds = payment->extend_seconds;
        real->original = model_uuid(model, payment->original - 1);
        real->has_amounts = payment->amounts_given;
        for (uint32_t i = 0; i < payment->legs_count; i++) {
            real->legs[i].amount = payment->legs[i].amount;
        }
        return;
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const struct model_leg *leg = &payment->legs[i];
        real->legs[i] = (struct leg){.debit = {.text = text_of(model_account_name(leg->debit))},
                                     .credit = {.text = text_of(model_account_name(leg->credit))},
                                     .up_to = leg->up_to,
                                     .amount = leg->amount};
        if (leg->currency != MODEL_NONE) {
            real->legs[i].currency.text = text_of(model_currency_name(leg->currency));
        }
    }
}

static struct digest fingerprint_of(int key)
{
    return digest_of(&key, sizeof(key));
}

/* "*", or each account by itself. */
static struct patterns real_patterns(const struct model_change *change)
{
    struct patterns patterns = {.count = 0};
    for (int i = 0; change->has_accounts && i < MODEL_ACCOUNTS; i++) {
        if (change->accounts == UINT64_MAX) {
            return (struct patterns){.count = 1, .list = {TEXT("*")}};
        }
        if ((change->accounts >> i & 1) != 0) {
            patterns.list[patterns.count] = text_of(model_account_name(i));
            patterns.count++;
        }
    }
    return patterns;
}

static void real_change(const struct model_change *change, struct command *real)
{
    const struct text user = text_of(model_user_name(change->user));
    switch ((int)real->kind) {
    case COMMAND_USER_CREATE:
        real->user_create =
            (struct user_create){.id = user,
                                 .has_role = change->has_role,
                                 .role = change->has_role ? (uint8_t)change->role : 0,
                                 .accounts = real_patterns(change),
                                 .may = change->may,
                                 .has_rate = change->has_rate,
                                 .rate = change->rate,
                                 .has_fingerprint = change->has_key};
        if (change->has_key) {
            real->user_create.fingerprint = fingerprint_of(change->key);
        }
        break;
    case COMMAND_USER_UPDATE:
        real->user_update =
            (struct user_update){.user = {.text = user},
                                 .has_role = change->has_role,
                                 .role = change->has_role ? (uint8_t)change->role : 0,
                                 .accounts = real_patterns(change),
                                 .has_frozen = change->has_frozen,
                                 .has_may = change->has_may,
                                 .may = change->may,
                                 .has_rate = change->has_rate,
                                 .rate = change->rate,
                                 .frozen = change->has_frozen && change->frozen,
                                 .has_if_seq = change->has_if_seq,
                                 .if_seq = change->has_if_seq ? change->if_seq : 0};
        break;
    case COMMAND_KEY_CREATE:
        real->key_create =
            (struct key_create){.user = {.text = user},
                                .fingerprint = fingerprint_of(change->key),
                                .has_until = change->has_until,
                                .until_ns = change->has_until ? change->until_ns : 0};
        break;
    case COMMAND_KEY_END:
        real->key_end = (struct key_end){.user = {.text = user}, .number = change->number};
        break;
    default:
        real->access_set.closed = change->closed;
    }
}

static struct rule_create real_grant(const struct model_grant *grant)
{
    const bool has_max = grant->currency != MODEL_NONE;
    struct patterns approvers = {.count = 0};
    for (int i = 0; i < MODEL_USERS; i++) {
        if ((grant->approvers >> (i + 1) & 1) != 0) {
            approvers.list[approvers.count++] = text_of(model_user_name(i));
        }
    }
    struct patterns except = {.count = 0};
    for (uint32_t i = 0; i < grant->except_count; i++) {
        except.list[except.count++] = text_of(model_pays_name(grant->except[i]));
    }
    const bool omits_credit =
        grant->omits_credit || (grant->credit == MODEL_NONE && !grant->each_credit);
    return (struct rule_create){
        .id = text_of(model_rule_name(grant->id)),
        .holder.text = text_of(grant->holder == MODEL_NONE ? "" : model_user_name(grant->holder)),
        .debit = text_of(grant->debit == MODEL_NONE ? "*" : model_account_name(grant->debit)),
        .credit = text_of(omits_credit ? "" : model_pays_name(grant->credit)),
        .each_credit = grant->each_credit,
        .except = except,
        .currency.text = text_of(has_max ? model_currency_name(grant->currency) : ""),
        .has_max = has_max,
        .max = grant->max,
        .per = (uint8_t)grant->per,
        .restores = grant->restores,
        .restores_unapproved = grant->restores_unapproved,
        .exempt_forced = grant->exempt_forced,
        .counts_forced = grant->counts_forced,
        .counts_all_tiers = grant->counts_all_tiers,
        .has_tier = grant->tier != 0,
        .tier = text_of(model_tier(grant->tier)),
        .approvers = approvers,
        .has_need = grant->need != 0,
        .need = grant->need,
        .has_within_seconds = grant->within_seconds != 0,
        .within_seconds = grant->within_seconds,
        .has_until = grant->until_ns != 0,
        .until_ns = grant->until_ns};
}

static struct rule_update real_rule_update(const struct model_grant *grant)
{
    return (struct rule_update){.id = text_of(model_rule_name(grant->id)),
                                .has_max = grant->has_max,
                                .max = grant->has_max ? grant->max : 0,
                                .has_until = grant->until_ns != 0,
                                .until_ns = grant->until_ns,
                                .has_counts_forced = grant->has_counts_forced,
                                .counts_forced = grant->has_counts_forced && grant->counts_forced,
                                .has_if_seq = grant->has_if_seq,
                                .if_seq = grant->has_if_seq ? grant->if_seq : 0};
}

struct model_grant model_grant_update(int id, const struct command *command)
{
    const struct rule_update *update = &command->rule_update;
    const bool is_rule = command->kind == COMMAND_RULE_UPDATE; /* the other's fields are unset */
    const bool has_counts_forced = is_rule && update->has_counts_forced;
    return (struct model_grant){.id = id,
                                .has_max = update->has_max,
                                .max = update->max,
                                .until_ns = !is_rule && update->has_until ? update->until_ns : 0,
                                .has_counts_forced = has_counts_forced,
                                .counts_forced = has_counts_forced && update->counts_forced,
                                .has_if_seq = update->has_if_seq,
                                .if_seq = update->if_seq};
}

static void real_open(const struct model_command *command, struct command *real)
{
    real->account_open = (struct account_open){
        .id = text_of(model_account_name(command->account)),
        .currency = {.text = text_of(model_currency_name(command->currency))},
        .debit_normal = command->debit_normal,
        .tier = text_of(model_tier(command->tier)),
        .has_metadata = command->metadata != 0,
        .metadata = text_of(model_metadata(command->metadata)),
        .overdraft = {.kind = command->unlimited ? OVERDRAFT_UNLIMITED : OVERDRAFT_LIMIT,
                      .limit = command->unlimited ? 0 : command->limit}};
    if (command->credit.expires_ns != 0) {
        struct account_open *open = &real->account_open;
        open->main.text = text_of(model_account_name(command->credit.main));
        open->pays = text_of(model_pays_name(command->credit.pays));
        open->has_expires_at = true;
        open->expires_at_ns = command->credit.expires_ns;
        open->expires_to.text = text_of(model_account_name(command->credit.expires_to));
    }
}

static void real_update(const struct model_command *command, struct command *real)
{
    real->account_update =
        (struct account_update){.account = {.text = text_of(model_account_name(command->account))},
                                .has_state = command->has_state,
                                .has_tier = command->tier != 0,
                                .tier = text_of(model_tier(command->tier)),
                                .has_overdraft = command->has_overdraft,
                                .has_if_seq = command->has_if_seq,
                                .has_metadata = command->metadata != 0,
                                .metadata = text_of(model_metadata(command->metadata)),
                                .state = command->has_state ? (uint8_t)command->state : 0,
                                .if_seq = command->has_if_seq ? command->if_seq : 0};
    if (command->has_overdraft) {
        real->account_update.overdraft =
            (struct overdraft){.kind = command->unlimited ? OVERDRAFT_UNLIMITED : OVERDRAFT_LIMIT,
                               .limit = command->unlimited ? 0 : command->limit};
    }
    real->account_update.has_expires_at = command->credit.expires_ns != 0;
    real->account_update.expires_at_ns = command->credit.expires_ns;
}

void model_real_command(const struct model *model, const struct model_command *command,
                        struct command *real)
{
    memset(real, 0, sizeof(*real));
    real->kind = command->kind;
    real->sender = model_sender(&model->users, command->sender, command->sender_key);
    switch (command->kind) {
    case COMMAND_CURRENCY_CREATE:
        real->currency_create =
            (struct currency_create){.code = text_of(model_currency_name(command->currency)),
                                     .scale = (uint8_t)command->scale};
        break;
    case COMMAND_ACCOUNT_OPEN:
        real_open(command, real);
        break;
    case COMMAND_ACCOUNT_UPDATE:
        real_update(command, real);
        break;
    case COMMAND_LEVEL_RAISE:
        real->level_raise.to = command->level;
        break;
    case COMMAND_METADATA_ERASE:
        real->metadata_erase = command->erase;
        break;
    case COMMAND_PAYMENT:
        real_payment(model, command->payment, command->step, real);
        break;
    case COMMAND_USER_CREATE:
    case COMMAND_USER_UPDATE:
    case COMMAND_KEY_CREATE:
    case COMMAND_KEY_END:
    case COMMAND_ACCESS_SET:
        real_change(&command->change, real);
        break;
    case COMMAND_MANDATE_CREATE:
    case COMMAND_RULE_CREATE:
        real->rule_create = real_grant(&command->grant);
        break;
    case COMMAND_MANDATE_END:
    case COMMAND_RULE_END:
        real->rule_end.id = text_of(model_rule_name(command->grant.id));
        break;
    case COMMAND_MANDATE_UPDATE:
    case COMMAND_RULE_UPDATE:
        real->rule_update = real_rule_update(&command->grant);
        break;
    case COMMAND_PERIOD_SET:
        real->period_set = command->period;
        break;
    case COMMAND_KINDS:
        fail();
    }
}
