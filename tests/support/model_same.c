/* What the model takes for the same payment, sent again. */
#include "tests/support/model_internal.h"

/*
 * A currency that only one of them gives is compared with that of both accounts, if they had one
 * in common when the payment was recorded.
 */
static bool currencies_differ(const struct model_books *books, const struct model_leg *now,
                              const struct model_leg *then, uint64_t recorded_seq)
{
    const struct model_account *debit = &books->accounts[now->debit];
    const struct model_account *credit = &books->accounts[now->credit];
    if ((now->currency == MODEL_NONE) == (then->currency == MODEL_NONE)) {
        return now->currency != then->currency;
    }
    const bool both_stood =
        debit->exists && debit->seq < recorded_seq && credit->exists && credit->seq < recorded_seq;
    const int given = now->currency != MODEL_NONE ? now->currency : then->currency;
    return both_stood && debit->currency == credit->currency && given != debit->currency;
}

/* Refunds say nothing of accounts. */
static bool amounts_differ(const struct model_payment *now, const struct model_payment *then,
                           struct model_outcome *outcome)
{
    outcome->field = FIELD_AMOUNTS;
    if (now->amounts_given != then->amounts_given) {
        return true;
    }
    if (now->amounts_given && now->legs_count != then->legs_count) {
        return true;
    }
    for (uint32_t i = 0; now->amounts_given && i < now->legs_count; i++) {
        outcome->leg = i;
        if (now->legs[i].amount != then->legs[i].amount) {
            return true;
        }
    }
    outcome->field = FIELD_NONE;
    outcome->leg = 0;
    return false;
}

static bool legs_differ(const struct model_books *books, const struct model_payment *now,
                        const struct model_payment *then, uint64_t recorded_seq,
                        struct model_outcome *outcome)
{
    if ((now->original == 0) != (then->original == 0)) {
        outcome->field = now->original != 0 ? now->follows : then->follows;
        return true;
    }
    if (now->original != 0) {
        return amounts_differ(now, then, outcome);
    }
    if (now->legs_count != then->legs_count) {
        outcome->field = FIELD_LEGS;
        return true;
    }
    for (uint32_t i = 0; i < now->legs_count; i++) {
        const struct model_leg *a = &now->legs[i];
        const struct model_leg *b = &then->legs[i];
        outcome->leg = i;
        if (a->debit != b->debit) {
            outcome->field = FIELD_DEBIT;
            return true;
        }
        if (a->credit != b->credit) {
            outcome->field = FIELD_CREDIT;
            return true;
        }
        if (a->amount != b->amount) {
            outcome->field = FIELD_AMOUNT;
            return true;
        }
        if (currencies_differ(books, a, b, recorded_seq)) {
            outcome->field = FIELD_CURRENCY;
            return true;
        }
        if (a->up_to != b->up_to) {
            outcome->field = FIELD_UP_TO;
            return true;
        }
    }
    outcome->leg = 0;
    return false;
}

bool model_differ(const struct model_books *books, const struct model_payment *now,
                  const struct model_payment *then, uint64_t recorded_seq, bool guesses,
                  struct model_outcome *outcome)
{
    outcome->code = CODE_IDEMPOTENCY_MISMATCH;
    if (legs_differ(books, now, then, recorded_seq, outcome)) {
        return true;
    }
    if (now->effective_at_ns != then->effective_at_ns) {
        outcome->field = FIELD_EFFECTIVE_AT;
        return true;
    }
    if (now->reference != then->reference) {
        outcome->field = FIELD_REFERENCE;
        return true;
    }
    if (then->metadata_value != MODEL_METADATA_ERASED &&
        now->metadata_value != then->metadata_value) {
        outcome->field = FIELD_METADATA;
        return true;
    }
    for (enum field field = FIELD_REFUND; field <= FIELD_RELEASE; field++) {
        const uint64_t asks = field == now->follows ? now->original : 0;
        const uint64_t stands = field == then->follows ? then->original : 0;
        if (asks != stands ||
            (field == FIELD_HOLD_SECONDS && now->hold_seconds != then->hold_seconds)) {
            outcome->field = field;
            return true;
        }
    }
    if (now->force != then->force) {
        outcome->field = FIELD_FORCE;
        return true;
    }
    outcome->field = model_extras_differ(now, then, guesses);
    if (outcome->field != FIELD_NONE) {
        return true;
    }
    outcome->code = CODE_OK;
    return false;
}
