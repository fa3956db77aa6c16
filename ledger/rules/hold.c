/*
 * Decides about holds as about payments: on the final state of all legs, but nothing that comes in
 * helps to pay.
 */
#include "ledger/rules/hold.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/history.h"
#include "ledger/rules/credit/spending.h"

#define SECOND_NS ((int64_t)1000000000)
static_assert(HOLD_SECONDS_MAX < INT64_MAX / 1000000000 / 100, "an end is a time");

int64_t seconds_later_ns(int64_t time_ns, uint64_t seconds)
{
    assert(seconds <= HOLD_SECONDS_MAX);
    const int64_t span_ns = (int64_t)seconds * SECOND_NS;
    return time_ns < INT64_MAX - span_ns ? time_ns + span_ns : INT64_MAX;
}

int64_t hold_ends_ns(const struct payment *hold, int64_t time_ns)
{
    assert(hold->kind == KIND_HOLD);
    return seconds_later_ns(time_ns, hold->hold_seconds);
}

int64_t due_ns(const struct payment *payment, const struct decision *decision)
{
    if (decision->wait.status == PAYMENT_PENDING && payment->step == STEP_NONE) {
        return decision->wait.ends_ns;
    }
    return decision->code == CODE_OK && payment->kind == KIND_HOLD
               ? hold_ends_ns(payment, decision->time_ns)
               : 0;
}

/* What one leg changes. */
struct change {
    u128 posted;
    u128 held;
    u128 given_back;
};

static struct change change_of(const struct payment *payment, const struct plan *plan, uint32_t leg)
{
    const u128 amount = payment->legs[leg].amount;
    const u128 held = payment_reserves(payment) ? 0 : plan->held[leg];
    const bool keeps = payment->kind == KIND_LOWER || payment->keep ||
                       (payment->kind == KIND_CAPTURE && MUTANT("capture-keeps-the-rest"));
    return (struct change){.posted = payment->kind == KIND_CAPTURE ? amount : 0,
                           .held = payment_reserves(payment) ? amount : 0,
                           .given_back = keeps && amount < held ? amount : held};
}

static struct change change_of_wait(enum payment_status status, u128 amount)
{
    return (struct change){.posted = status == PAYMENT_APPROVED ? amount : 0,
                           .held = status == PAYMENT_PENDING ? amount : 0,
                           .given_back = status == PAYMENT_PENDING ? 0 : amount};
}

void hold_add_up(struct view *view, const struct payment *payment, struct plan *plan,
                 struct decision *decision)
{
    for (uint32_t i = 0; i < plan->accounts_count; i++) {
        plan->held_before[i] = account_held(&plan->accounts[i]);
    }
    for (uint32_t leg = 0; leg < payment->legs_count; leg++) {
        struct change change =
            payment_waited(decision->wait.status)
                ? change_of_wait(decision->wait.status, payment->legs[leg].amount)
                : change_of(payment, plan, leg);
        struct account *debit = &plan->accounts[plan->side_account[2 * leg]];
        struct account *credit = &plan->accounts[plan->side_account[2 * leg + 1]];
        struct currency *totals = &plan->currencies[plan->leg_currency[leg]];
        if (debit->debits_held + change.held < change.given_back ||
            credit->credits_held + change.held < change.given_back) {
            view_fail(view, STATUS_CORRUPT); /* the account's row or the hold's is outdated */
            change.given_back = 0;           /* later steps assert that no counter has wrapped */
        }
        debit->debits_held += change.held - change.given_back;
        if (!(payment->kind == KIND_END && MUTANT("end-forgets-credits"))) {
            credit->credits_held += change.held - change.given_back;
        }
        totals->debits_held =
            u192_minus(u192_plus(totals->debits_held, change.held), change.given_back);
        totals->credits_held = totals->debits_held;
        debit->debits_posted = u192_plus(debit->debits_posted, change.posted);
        credit->credits_posted = u192_plus(credit->credits_posted, change.posted);
        totals->debits_posted = u192_plus(totals->debits_posted, change.posted);
        totals->credits_posted = u192_plus(totals->credits_posted, change.posted);
        const bool follows = history_append(debit, decision->seq, &decision->sides[2 * leg]);
        if (!history_append(credit, decision->seq, &decision->sides[2 * leg + 1]) || !follows) {
            view_fail(view, STATUS_CORRUPT);
        }
    }
    plan->posted = true;
}

static bool refuse(struct decision *decision, enum code code, enum field field, uint32_t leg)
{
    decision->code = code;
    decision->field = field;
    decision->leg = leg;
    return false;
}

/* What the hold adds to one of the account's two counters. */
static u128 added(const struct payment *payment, const struct plan *plan, uint32_t index,
                  bool credits)
{
    u128 sum = 0;
    for (uint32_t leg = 0; leg < payment->legs_count; leg++) {
        const uint32_t side = 2 * leg + (credits ? 1 : 0);
        sum += plan->side_account[side] == index ? payment->legs[leg].amount : 0;
    }
    return sum;
}

/* A leg's amount plus all its raises is still an amount. */
static bool raises_fit(const struct payment *payment, const struct plan *plan,
                       struct decision *decision)
{
    for (uint32_t leg = 0; payment->kind == KIND_RAISE && leg < payment->legs_count; leg++) {
        if (plan->held[leg] + payment->legs[leg].amount >= AMOUNT_LIMIT) {
            decision->needed = payment->legs[leg].amount;
            decision->available = (i128)(AMOUNT_LIMIT - 1 - plan->held[leg]);
            return refuse(decision, CODE_OVERFLOW, FIELD_AMOUNT, leg);
        }
    }
    return true;
}

/* Counters of what is held stay below the limit of balances. */
static bool counters_fit(const struct payment *payment, const struct plan *plan,
                         struct decision *decision)
{
    for (uint32_t side = 0; side < 2 * payment->legs_count; side++) {
        const uint32_t index = plan->side_account[side];
        const struct account *account = &plan->accounts[index];
        const bool debits = account->debits_held >= BALANCE_LIMIT;
        if (debits || account->credits_held >= BALANCE_LIMIT) {
            const u128 after = debits ? account->debits_held : account->credits_held;
            decision->needed = added(payment, plan, index, !debits);
            decision->available = (i128)(BALANCE_LIMIT - 1 - (after - decision->needed));
            return refuse(decision, CODE_OVERFLOW, FIELD_AMOUNT, side / 2);
        }
    }
    return true;
}

/* By how much a side that may have to pay has less to spend; 0 for one that may be paid. */
static u128 promised(const struct plan *plan, uint32_t side)
{
    const uint32_t index = plan->side_account[side];
    const struct account *account = &plan->accounts[index];
    const bool is_credit = side % 2 == 1;
    return is_credit == account->debit_normal ? account_held(account) - plan->held_before[index]
                                              : 0;
}

static bool none_frozen(const struct payment *payment, const struct plan *plan,
                        struct decision *decision)
{
    if (payment->use_expiring && payment->kind != KIND_REFUND) {
        return spending_none_frozen(payment, plan, decision);
    }
    for (uint32_t side = 0; !payment->force && side < 2 * payment->legs_count; side++) {
        const struct account *account = &plan->accounts[plan->side_account[side]];
        const bool held_longer = payment->extends && (side % 2 == 1) == account->debit_normal;
        if (account->state == ACCOUNT_FROZEN && (held_longer || promised(plan, side) > 0)) {
            return refuse(decision, CODE_ACCOUNT_FROZEN, side % 2 == 1 ? FIELD_CREDIT : FIELD_DEBIT,
                          side / 2);
        }
    }
    return true;
}

bool hold_allows(const struct payment *payment, const struct plan *plan, struct decision *decision)
{
    if (payment->force && !payment_reserves(payment)) { /* it waits for approval */
        return counters_fit(payment, plan, decision);
    }
    if (!raises_fit(payment, plan, decision) || !counters_fit(payment, plan, decision) ||
        !none_frozen(payment, plan, decision)) {
        return false;
    }
    for (uint32_t side = 0; side < 2 * payment->legs_count; side++) {
        const struct account *account = &plan->accounts[plan->side_account[side]];
        const u128 more = promised(plan, side);
        const i128 available = account_available(account);
        if (account->overdraft_kind != OVERDRAFT_UNLIMITED && more > 0 && available < 0 &&
            (!payment->force || (account->main != 0 && !MUTANT("forced-hold-overdraws-credit")))) {
            decision->available = available + (i128)more;
            decision->needed = more;
            return refuse(decision, CODE_INSUFFICIENT_FUNDS,
                          side % 2 == 1 ? FIELD_CREDIT : FIELD_DEBIT, side / 2);
        }
    }
    return true;
}
