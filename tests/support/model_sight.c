/* Sight in the model: each payment has a sender and a set of accounts, each user a set of his own.
 */
#include "tests/support/model_internal.h"

uint64_t model_seen_by(const struct model *model, int sender)
{
    return sender <= 0 || model->users.users[sender - 1].role >= ROLE_OPERATE
               ? UINT64_MAX
               : model_user_accounts(&model->users, sender - 1);
}

bool model_hidden(const struct model *model, const struct model_command *command, uint64_t id)
{
    const struct model_record *kept = &model->records[id];
    const uint64_t seen = model_seen_by(model, command->sender);
    return kept->payment != NULL && seen != UINT64_MAX && kept->sender != command->sender &&
           (kept->accounts & seen) == 0;
}

bool model_guesses(const struct model *model, const struct model_command *command)
{
    const struct model_record *kept = &model->records[command->payment->id];
    struct model_outcome ignored;
    return kept->payment != NULL && kept->sender != command->sender &&
           !model_conditions_seen(model_seen_by(model, command->sender), command->payment,
                                  &ignored);
}

/* One that follows names the accounts of its original, where that is seen and fits. */
static void follower_note(const struct model *model, const struct model_command *command,
                          struct model_record *kept)
{
    const struct model_payment *payment = command->payment;
    const uint64_t id = payment->original - 1;
    const struct model_record *first = &model->records[id];
    const bool fits =
        (first->payment != NULL || model_posted_payment(model, id) != NULL) &&
        !model_hidden(model, command, id) && first->legs_count > 0 &&
        (payment->follows == FIELD_REFUND && !payment->all_captures ? first->is_refundable
                                                                    : first->is_hold) &&
        (!payment->amounts_given || payment->legs_count == first->legs_count ||
         model_divides(model, payment, first));
    kept->has_one_payer = first->has_one_payer;
    kept->has_one_payee = first->has_one_payee;
    kept->use_expiring = first->use_expiring;
    kept->last_leg = first->last_leg;
    const bool only_last = first->use_expiring && first->legs_count == 1;
    kept->accounts = !fits ? 0 : only_last ? first->last_leg : first->accounts;
    kept->legs_count = fits ? first->legs_count : 0;
}

void model_sight_note(struct model *model, const struct model_command *command)
{
    const struct model_payment *payment = command->payment;
    struct model_record *kept = &model->records[payment->id];
    kept->sender = command->sender;
    kept->sender_key = command->sender_key;
    kept->is_hold = payment->hold_seconds != 0;
    kept->is_refundable =
        !kept->is_hold && (payment->follows == FIELD_NONE || payment->follows == FIELD_CAPTURE);
    if (payment->original != 0) {
        follower_note(model, command, kept);
        return;
    }
    kept->accounts = 0;
    kept->has_one_payer = model_has_one_payer(payment->legs, payment->legs_count);
    kept->has_one_payee = model_has_one_payee(payment->legs, payment->legs_count);
    kept->use_expiring = payment->use_expiring;
    kept->last_leg = (uint64_t)1 << payment->legs[0].debit | (uint64_t)1 << payment->legs[0].credit;
    kept->legs_count = payment->legs_count;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const struct model_leg *leg = &payment->legs[i];
        kept->accounts |= (uint64_t)1 << leg->debit | (uint64_t)1 << leg->credit;
        if (!model->books.accounts[leg->debit].exists ||
            !model->books.accounts[leg->credit].exists) {
            kept->legs_count = 0;
        }
    }
}

void model_sight_legs(struct model *model, const struct model_payment *whole, bool only_last)
{
    struct model_record *kept = &model->records[whole->id];
    /* The credit that would have paid gives sight of a refusal too, although it is not shown. */
    for (uint32_t i = 0; whole->original == 0 && i < whole->legs_count; i++) {
        kept->accounts |= (uint64_t)1 << whole->legs[i].debit;
    }
    if (only_last) {
        /* A follower that was sent with a total names no accounts. */
        const bool was_divided = whole->original != 0 && kept->legs_count > 1;
        kept->legs_count = kept->legs_count > 0 && !was_divided ? 1 : 0;
    } else if (whole->original == 0) {
        kept->legs_count = whole->legs_count;
        kept->has_one_payer = whole->legs_count == 1;
    }
}

void model_veil(const struct model *model, const struct model_command *command,
                struct model_outcome *outcome)
{
    const uint64_t seen = model_seen_by(model, command->sender);
    uint32_t kept = 0;
    if (seen == UINT64_MAX) {
        return;
    }
    for (uint32_t i = 0; i < outcome->rows_count; i++) {
        if ((seen >> outcome->rows[i].account & 1) != 0) {
            outcome->rows[kept++] = outcome->rows[i];
        }
    }
    outcome->rows_count = kept;
    outcome->has_expiring = outcome->has_expiring && (seen >> outcome->main & 1) != 0;
    const bool his_limit = outcome->code == CODE_LIMIT_EXCEEDED && !outcome->of_payee &&
                           model->records[command->payment->id].sender == command->sender;
    if (outcome->code == CODE_CONDITION_FAILED && (outcome->about & ~seen) != 0) {
        outcome->field = FIELD_NONE;
        outcome->leg = 0;
    }
    if ((outcome->sources & ~seen) != 0) {
        outcome->available = 0;
        outcome->needed = 0;
    }
    if ((outcome->about & ~seen) != 0 && !his_limit) {
        outcome->rule_veiled = true;
        outcome->available = 0;
        outcome->needed = outcome->code == CODE_INSUFFICIENT_FUNDS ? outcome->needed : 0;
    }
    if (outcome->owner != 0 && outcome->code != CODE_EXCEEDS_ORIGINAL) {
        const bool hidden = model->records[outcome->owner - 1].payment != NULL
                                ? model_hidden(model, command, outcome->owner - 1)
                                : model->records[command->payment->id].sender != command->sender;
        outcome->owner = hidden ? 0 : outcome->owner;
    }
}
