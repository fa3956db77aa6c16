/*
 * The payment rules of the first release. They decide the payments that were acknowledged but are
 * only in the Raft log. Today's rules would decide some of them differently: amounts reached 2^126,
 * and the gross counters were limited instead of the balances.
 */
#include "node/legacy/legacy_internal.h"

#include "base/check.h"
#include "ledger/model/commands.h"
#include "ledger/model/history.h"

static bool refuse(struct decision *decision, enum code code, enum field field, uint32_t leg)
{
    decision->code = code;
    decision->field = field;
    decision->leg = leg;
    return false;
}

static enum field side_field(uint32_t side)
{
    return side % 2 == 1 ? FIELD_CREDIT : FIELD_DEBIT;
}

static struct account *side_account(struct plan *plan, uint32_t side)
{
    return &plan->accounts[plan->side_account[side]];
}

/* Loads each account once. Number 0 stands for a name that the leader did not find. */
static bool accounts_load(struct view *view, const struct payment *payment, struct plan *plan,
                          struct decision *decision)
{
    for (uint32_t side = 0; side < 2 * payment->legs_count; side++) {
        const struct leg *leg = &payment->legs[side / 2];
        const uint64_t number = side % 2 == 1 ? leg->credit.number : leg->debit.number;
        uint32_t index = 0;
        while (index < plan->accounts_count && plan->accounts[index].number != number) {
            index++;
        }
        plan->side_account[side] = (uint8_t)index;
        if (index < plan->accounts_count) {
            continue;
        }
        if (number == 0 || !state_account(view, number, &plan->accounts[index])) {
            return refuse(decision, CODE_ACCOUNT_NOT_FOUND, side_field(side), side / 2);
        }
        plan->posted_before[index] = account_posted(&plan->accounts[index]);
        plan->accounts_count++;
    }
    return true;
}

static bool legs_valid(const struct payment *payment, struct plan *plan, struct decision *decision)
{
    for (uint32_t leg = 0; leg < payment->legs_count; leg++) {
        const struct ref *given = &payment->legs[leg].currency;
        const bool is_given = given->number != 0 || given->text.size > 0;
        const uint32_t debit = side_account(plan, 2 * leg)->currency;
        const uint32_t credit = side_account(plan, 2 * leg + 1)->currency;
        if (debit != credit || (is_given && debit != given->number)) {
            return refuse(decision, CODE_CURRENCY_MISMATCH,
                          is_given ? FIELD_CURRENCY : FIELD_CREDIT, leg);
        }
    }
    for (uint32_t leg = 0; leg < payment->legs_count; leg++) {
        if (side_account(plan, 2 * leg) == side_account(plan, 2 * leg + 1)) {
            return refuse(decision, CODE_SAME_ACCOUNT, FIELD_CREDIT, leg);
        }
    }
    return true;
}

/* NULL after an error of the view. */
static struct currency *currency_load(struct view *view, struct plan *plan, uint32_t number)
{
    for (uint32_t i = 0; i < plan->currencies_count; i++) {
        if (plan->currencies[i].number == number) {
            return &plan->currencies[i];
        }
    }
    if (!state_currency(view, number, &plan->currencies[plan->currencies_count])) {
        view_fail(view, STATUS_CORRUPT);
        return NULL;
    }
    return &plan->currencies[plan->currencies_count++];
}

/* No counter of an account exceeds the total of its currency, so only that total can overflow. */
static bool legs_post(struct view *view, const struct payment *payment, struct plan *plan,
                      struct decision *decision)
{
    for (uint32_t leg = 0; leg < payment->legs_count; leg++) {
        const u128 amount = payment->legs[leg].amount;
        struct account *debit = side_account(plan, 2 * leg);
        struct account *credit = side_account(plan, 2 * leg + 1);
        struct currency *totals = currency_load(view, plan, debit->currency);
        if (totals == NULL || u192_low(totals->debits_posted) + amount >= STORED_AMOUNT_LIMIT) {
            return refuse(decision, CODE_OVERFLOW, FIELD_AMOUNT, leg);
        }
        debit->debits_posted = u192_plus(debit->debits_posted, amount);
        credit->credits_posted = u192_plus(credit->credits_posted, amount);
        totals->debits_posted = u192_plus(totals->debits_posted, amount);
        totals->credits_posted = u192_plus(totals->credits_posted, amount);
        history_append(debit, decision->seq, &decision->sides[2 * leg]);
        history_append(credit, decision->seq, &decision->sides[2 * leg + 1]);
    }
    return true;
}

/* The overdraft limit binds only an account whose balance the whole payment lowers. */
static bool funds_suffice(const struct payment *payment, struct plan *plan,
                          struct decision *decision)
{
    for (uint32_t side = 0; side < 2 * payment->legs_count; side++) {
        const struct account *account = side_account(plan, side);
        if ((side % 2 == 1) != account->debit_normal ||
            account->overdraft_kind == OVERDRAFT_UNLIMITED) {
            continue;
        }
        const i128 change = account_posted(account) - plan->posted_before[plan->side_account[side]];
        const i128 available = account_available(account);
        if (change < 0 && available < 0) {
            decision->available = available - change;
            decision->needed = (u128)-change;
            return refuse(decision, CODE_INSUFFICIENT_FUNDS, side_field(side), side / 2);
        }
    }
    return true;
}

void legacy_payment_decide(struct view *view, const struct payment *payment, bool reference_taken,
                           struct decision *decision)
{
    assert(payment->legs_count > 0 && payment->legs_count <= LEGS_MAX);
    assert(decision->code == CODE_OK && decision->sides_count == 0);
    struct plan plan = {.payer = NULL};
    if (!accounts_load(view, payment, &plan, decision) || !legs_valid(payment, &plan, decision)) {
        return;
    }
    if (payment->has_reference && reference_taken) {
        (void)refuse(decision, CODE_REFERENCE_CONFLICT, FIELD_REFERENCE, 0);
        return;
    }
    if (payment->has_valid_until && decision->time_ns >= payment->valid_until_ns) {
        (void)refuse(decision, CODE_PAYMENT_EXPIRED, FIELD_VALID_UNTIL, 0);
        return;
    }
    if (!legs_post(view, payment, &plan, decision) || !funds_suffice(payment, &plan, decision)) {
        return;
    }
    decision->sides_count = 2 * payment->legs_count;
    for (uint32_t i = 0; i < plan.accounts_count; i++) {
        state_account_put(view, &plan.accounts[i]);
    }
    for (uint32_t i = 0; i < plan.currencies_count; i++) {
        state_currency_put(view, &plan.currencies[i]);
    }
}
