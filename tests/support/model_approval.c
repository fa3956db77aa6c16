/*
 * Pending payments in the reference model. Only the workload of office.h has rules with approvers,
 * so these are not modelled: batches, and rejection by an administrator.
 */
#include "tests/support/model_internal.h"

#include "tests/support/check.h"

#include <string.h>

static bool has(uint32_t users, int sender)
{
    return sender > 0 && (users >> sender & 1) != 0;
}

void model_wait_add(const struct model_rule *rule, const struct model_payment *payment,
                    struct model_outcome *outcome)
{
    struct model_wait *wait = &outcome->wait;
    const int64_t ends_ns = outcome->time_ns + (int64_t)rule->grant.within_seconds * 1000000000;
    if (wait->rules_count == 0) {
        wait->status = PAYMENT_PENDING;
        wait->ends_ns = payment->valid_until_ns != 0 ? payment->valid_until_ns : INT64_MAX;
    }
    wait->ends_ns = ends_ns < wait->ends_ns ? ends_ns : wait->ends_ns;
    assert_true(wait->rules_count < MODEL_WAIT_RULES);
    wait->rules[wait->rules_count++] = rule->grant.id;
}

/* A delegated user acts for its parent. */
static int principal(const struct model *model, int sender)
{
    const struct model_user *user = &model->users.users[sender - 1];
    return user->maker != 0 && user->role == ROLE_READ ? user->maker : sender;
}

void model_wait_bar(const struct model *model, int sender, struct model_wait *wait)
{
    for (int user = 1; sender > 0 && user <= MODEL_USERS; user++) {
        wait->barred |= principal(model, user) == principal(model, sender) ? 1U << user : 0;
    }
}

static bool is_named(const struct model *model, const struct model_wait *wait, int sender)
{
    bool named = false;
    for (uint32_t i = 0; i < wait->rules_count; i++) {
        named = named || has(model->rules.by_id[wait->rules[i]].grant.approvers, sender);
    }
    return named;
}

/* The approval of a user that is frozen now does not count. */
static bool has_enough(const struct model *model, const struct model_wait *wait)
{
    bool enough = true;
    for (uint32_t i = 0; i < wait->rules_count; i++) {
        const struct model_grant *rule = &model->rules.by_id[wait->rules[i]].grant;
        uint32_t count = 0;
        for (int user = 1; user <= MODEL_USERS; user++) {
            count += has(rule->approvers & wait->approved, user) &&
                     model_user_live(&model->users, user - 1);
        }
        enough = enough && count >= rule->need;
    }
    return enough;
}

static enum code step_right(struct model *model, const struct model_command *command,
                            int64_t time_ns)
{
    const struct model_record *kept = &model->records[command->payment->id];
    const struct model_wait *wait = &kept->outcome.wait;
    if (command->step == STEP_DEADLINE) {
        return time_ns >= wait->ends_ns ? CODE_OK : CODE_NOT_ALLOWED;
    }
    const enum code code = model_may(model, command, time_ns);
    if (code != CODE_OK) {
        return code;
    }
    const bool named = is_named(model, wait, command->sender);
    if (kept->payment == NULL || (!named && model_hidden(model, command, command->payment->id))) {
        return CODE_NOT_FOUND;
    }
    const bool may = command->step == STEP_APPROVE ? named && !has(wait->barred, command->sender)
                                                   : named || command->sender == kept->sender;
    return may ? CODE_OK : CODE_NOT_ALLOWED;
}

/* The sender must still be authorized, and no account may have been frozen or closed. */
static enum code approved_post(struct model *model, const struct model_record *kept,
                               const struct model_posted *listed, int64_t time_ns)
{
    struct model_payment whole = *kept->payment;
    struct model_outcome outcome = {.time_ns = time_ns};
    const struct model_command first = {.kind = COMMAND_PAYMENT,
                                        .sender = kept->sender,
                                        .sender_key = kept->sender_key,
                                        .payment = &whole};
    whole.legs_count = listed->legs_count;
    memcpy(whole.legs, listed->legs, listed->legs_count * sizeof(*listed->legs));
    whole.forced = model_forced(model, &first);
    whole.use_expiring = listed->use_expiring;
    whole.passes_expiry = whole.force && model_is_unbound(model, kept->sender);
    whole.is_approved = true;
    if (model_may(model, &first, time_ns) != CODE_OK ||
        !model_may_pay(model, &first, &whole, &outcome)) {
        return CODE_NOT_APPROVED;
    }
    model_post_approved(&model->books, &whole, &outcome);
    model_outcome_free(&outcome);
    return outcome.code;
}

static void wait_end(struct model *model, struct model_record *kept, enum payment_status status,
                     int64_t time_ns)
{
    const struct model_posted *listed = model_posted_payment(model, kept->payment->id);
    model_hold(&model->books, listed->legs, listed->legs_count, true);
    kept->outcome.wait.status = status;
    kept->outcome.code = status == PAYMENT_APPROVED ? approved_post(model, kept, listed, time_ns)
                                                    : CODE_NOT_APPROVED;
    model_dues_update(&model->books, time_ns);
    if (kept->outcome.code == CODE_OK) {
        return;
    }
    kept->outcome.wait.status = status == PAYMENT_LAPSED ? status : PAYMENT_REFUSED;
    for (uint32_t i = 0; i < listed->legs_count; i++) {
        listed->legs[i].amount = 0; /* a refund takes nothing from its original after all */
    }
    if (kept->payment->reference != MODEL_NONE) {
        model->books.references[kept->payment->reference] = 0;
    }
}

void model_run_step(struct model *model, const struct model_command *command, uint64_t term,
                    int64_t time_ns, struct model_outcome *outcome)
{
    struct model_record *kept = &model->records[command->payment->id];
    struct model_wait *wait = &kept->outcome.wait;
    outcome->code = step_right(model, command, time_ns);
    if (outcome->code != CODE_OK) {
        return;
    }
    if (wait->status != PAYMENT_PENDING) {
        outcome->replayed = true;
    } else if (time_ns >= wait->ends_ns || command->step == STEP_REJECT) {
        wait_end(model, kept, time_ns >= wait->ends_ns ? PAYMENT_LAPSED : PAYMENT_REFUSED, time_ns);
    } else {
        const bool again = has(wait->approved, command->sender);
        wait->approved |= 1U << command->sender;
        if (has_enough(model, wait)) {
            wait_end(model, kept, PAYMENT_APPROVED, time_ns);
        }
        outcome->replayed = again && wait->status == PAYMENT_PENDING;
    }
    if (!outcome->replayed) {
        model_begin(model, term, time_ns, outcome);
    }
    outcome->code = kept->outcome.code;
    outcome->wait = *wait;
}
