/* Decides whether a sender may set the conditions of a payment, and whether they are met. */
#include "ledger/rules/condition.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/rules/sight.h"

static bool refuse(struct decision *decision, enum code code, enum field field, uint32_t index)
{
    decision->code = code;
    decision->field = field;
    decision->leg = index;
    return false;
}

bool conditions_seen(struct view *view, const struct user *payer, const struct payment *payment,
                     struct decision *decision)
{
    const struct user *viewer = sight_viewer(payer);
    for (uint32_t i = 0; viewer != NULL && i < payment->conditions_count; i++) {
        const struct ref *ref = payment_side(payment, payment->conditions[i].side);
        struct account account;
        struct text id = ref->text;
        if (ref->number != 0 && state_account(view, ref->number, &account)) {
            id = (struct text){.data = account.id, .size = account.id_size};
        }
        if (!sight_account(viewer, id)) {
            return refuse(decision, CODE_NOT_ALLOWED, FIELD_ACCOUNT, i);
        }
    }
    return true;
}

/* The first test that fails, or FIELD_NONE. Each sum is of two values below 2^126. */
static enum field test_failed(const struct condition *condition, const struct account *account,
                              uint64_t entries_before)
{
    const i128 posted = account_posted(account);
    const u128 incoming = account->debit_normal ? account->debits_held : account->credits_held;
    if (condition->has_min && posted - (i128)account_held(account) < condition->min) {
        return FIELD_MIN;
    }
    if (condition->has_max &&
        posted + (MUTANT("max-ignores-holds") ? 0 : (i128)incoming) > condition->max) {
        return FIELD_MAX;
    }
    return condition->has_entries && entries_before != condition->entries ? FIELD_ENTRIES
                                                                          : FIELD_NONE;
}

bool conditions_met(const struct payment *payment, const struct plan *plan,
                    struct decision *decision)
{
    assert(plan->posted);
    for (uint32_t i = 0; i < payment->conditions_count; i++) {
        const uint32_t index = plan->side_account[payment->conditions[i].side];
        uint64_t entries = plan->accounts[index].entries_count;
        for (uint32_t side = 0; side < 2 * payment->legs_count; side++) {
            entries -= plan->side_account[side] == index ? 1 : 0;
        }
        const enum field failed =
            test_failed(&payment->conditions[i], &plan->accounts[index], entries);
        if (failed != FIELD_NONE) {
            return refuse(decision, CODE_CONDITION_FAILED, failed, i);
        }
    }
    return true;
}
