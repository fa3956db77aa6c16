/* Decides which credit a payment takes, and what expiries and freezes refuse. */
#include "ledger/rules/credit/spending.h"

#include "base/mutant.h"
#include "ledger/rules/cards/excess.h"
#include "ledger/rules/credit/credit_list.h"
#include "ledger/rules/credit/expiry.h"

/* ---- choosing the legs ---------------------------------------------------------------------- */

struct sources {
    uint32_t count;
    uint32_t examined;
    uint64_t numbers[CREDITS_MAX];
    u128 amounts[CREDITS_MAX];
    u128 rest; /* for the main account */
};

static bool is_usable(const struct account *account, int64_t time_ns)
{
    return (account->state != ACCOUNT_FROZEN || MUTANT("frozen-credit-spent")) &&
           !account_has_expired(account, time_ns);
}

static u128 room_take(const struct account *account, u128 *rest)
{
    const u128 room = credit_room(account);
    const u128 taken = room < *rest ? room : *rest;
    *rest -= taken;
    return taken;
}

/* A leg that will be refused for its accounts or its currency gets no credit. */
static void sources_find(struct view *view, const struct leg *asked, u128 total, bool holds,
                         int64_t time_ns, struct sources *sources)
{
    struct credit_list credits;
    struct account payee;
    sources->count = sources->examined = 0;
    sources->rest = total;
    if (asked->debit.number == 0 || asked->debit.number == asked->credit.number ||
        asked->currency.number != 0 || asked->currency.text.size > 0 ||
        !state_account(view, asked->credit.number, &payee) ||
        payee.currency != state_account_currency(view, asked->debit.number)) {
        return;
    }
    (void)credit_list_get(view, asked->debit.number, time_ns, &credits);
    sources->examined = credits.count;
    for (uint32_t i = 0; i < credits.count && (holds || sources->rest > 0); i++) {
        const struct credit *credit = &credits.list[i];
        struct account account;
        if ((!payee_fits(name_text(&credit->pays), text_of(payee.id), payee.debit_normal) &&
             !MUTANT("credit-pays-anybody")) ||
            credit->number == payee.number || !state_account(view, credit->number, &account) ||
            !is_usable(&account, time_ns)) {
            continue;
        }
        sources->numbers[sources->count] = credit->number;
        sources->amounts[sources->count] = room_take(&account, &sources->rest);
        sources->count += holds || sources->amounts[sources->count] > 0 ? 1 : 0;
    }
}

void spending_resolve(struct view *view, struct payment *payment, int64_t time_ns)
{
    const struct leg asked = payment->legs[0];
    struct sources sources;
    assert(payment->use_expiring && payment->legs_count == 1);
    sources_find(view, &asked, asked.amount, payment->kind == KIND_HOLD, time_ns, &sources);
    payment->examined = (uint8_t)sources.examined;
    /* The credit legs keep the text of the main account, which is the one that errors name. */
    for (uint32_t i = 0; i <= sources.count; i++) {
        payment->legs[i] = asked;
        payment->legs[i].debit.number = i < sources.count ? sources.numbers[i] : asked.debit.number;
        payment->legs[i].amount = i < sources.count ? sources.amounts[i] : sources.rest;
    }
    for (uint32_t i = 0; payment->has_conditions && i < payment->conditions_count; i++) {
        uint8_t *side = &payment->conditions[i].side;
        *side = *side == 0 ? (uint8_t)(2 * sources.count) : *side;
    }
    payment->legs_count = sources.count + 1;
    payment->divided = sources.count > 0;
    payment->total = asked.amount;
}

bool spending_is_resolved(struct view *view, const struct payment *payment, int64_t time_ns)
{
    const struct leg *last = &payment->legs[payment->legs_count - 1];
    struct sources sources;
    sources_find(view, last, payment->divided ? payment->total : last->amount,
                 payment->kind == KIND_HOLD, time_ns, &sources);
    bool same = sources.count + 1 == payment->legs_count && sources.rest == last->amount;
    for (uint32_t i = 0; same && i < sources.count; i++) {
        const struct leg *leg = &payment->legs[i];
        same = leg->debit.number == sources.numbers[i] && leg->amount == sources.amounts[i] &&
               leg->credit.number == last->credit.number;
    }
    return same || MUTANT("leader-chooses-credit");
}

void spending_add(struct view *view, const struct payment *hold, int64_t time_ns, u128 amount,
                  u128 shares[LEGS_MAX])
{
    const uint32_t last = hold->legs_count - 1;
    for (uint32_t i = 0; i < last && amount > 0; i++) {
        struct account account;
        if (state_account(view, hold->legs[i].debit.number, &account) &&
            is_usable(&account, time_ns)) {
            shares[i] += room_take(&account, &amount);
        }
    }
    shares[last] += amount;
}

void spending_cost_note(struct view *view, struct payment *payment, int64_t time_ns)
{
    struct credit_list credits;
    (void)credit_list_get(view, payment_side(payment, payment_main_side(payment))->number, time_ns,
                          &credits);
    payment->examined = (uint8_t)credits.count;
}

/* ---- checks --------------------------------------------------------------------------------- */

static bool refuse(struct decision *decision, enum code code, uint32_t side)
{
    decision->code = code;
    decision->field = side % 2 == 1 ? FIELD_CREDIT : FIELD_DEBIT;
    decision->leg = side / 2;
    return false;
}

static const struct account *account_at(const struct plan *plan, uint32_t side)
{
    return &plan->accounts[plan->side_account[side]];
}

/* What a leg takes from its debit account that was not held before. */
static u128 amount_added(const struct payment *payment, const struct plan *plan, uint32_t leg)
{
    if (payment->step != STEP_NONE || payment_only_frees(payment)) {
        return 0;
    }
    return payment->kind == KIND_CAPTURE ? excess_of(payment, plan->held, leg)
                                         : payment_ceiling(payment, leg);
}

/* A refund returns credit to its source, also an expired one, where it expires at once. */
static bool side_is_barred(const struct payment *payment, const struct plan *plan, uint32_t side)
{
    const uint32_t leg = side / 2;
    const bool is_source = side % 2 == 0 && payment_party_leg(payment, leg) != leg;
    if (payment->force && (plan->payer == NULL || MUTANT("user-forces-expired")) &&
        (!payment_reserves(payment) || MUTANT("forced-hold-passes-expiry")) &&
        (!is_source || payment->kind == KIND_REFUND)) {
        return false;
    }
    return side % 2 == 0 ? amount_added(payment, plan, leg) > 0
                         : payment->kind != KIND_REFUND && !payment_only_frees(payment) &&
                               payment_ceiling(payment, leg) > 0;
}

bool spending_accounts_open(const struct payment *payment, const struct plan *plan,
                            struct decision *decision)
{
    if (payment->use_expiring && payment->kind != KIND_REFUND &&
        account_at(plan, payment_main_side(payment))->state == ACCOUNT_CLOSED) {
        for (uint32_t leg = 0; leg < payment->legs_count && !MUTANT("closed-main-spends"); leg++) {
            if (amount_added(payment, plan, leg) > 0) {
                return refuse(decision, CODE_ACCOUNT_CLOSED, payment_main_side(payment));
            }
        }
    }
    for (uint32_t side = 0; side < 2 * payment->legs_count; side++) {
        if (account_has_expired(account_at(plan, side), decision->time_ns) &&
            side_is_barred(payment, plan, side) && !MUTANT("expired-account-pays")) {
            return refuse(decision, CODE_ACCOUNT_EXPIRED, side);
        }
    }
    return true;
}

bool spending_none_frozen(const struct payment *payment, const struct plan *plan,
                          struct decision *decision)
{
    const uint32_t main = payment_main_side(payment);
    const struct account *payee = account_at(plan, 1);
    if (!payment->force && account_at(plan, main)->state == ACCOUNT_FROZEN &&
        !(payment->legs[main / 2].amount == 0 && MUTANT("frozen-main-spends"))) {
        return refuse(decision, CODE_ACCOUNT_FROZEN, main);
    }
    for (uint32_t side = 0; side < main; side += 2) {
        if (account_at(plan, side)->state == ACCOUNT_FROZEN &&
            amount_added(payment, plan, side / 2) > 0 && !MUTANT("frozen-credit-raised")) {
            return refuse(decision, CODE_ACCOUNT_FROZEN, side);
        }
    }
    return payment->force || !payee->debit_normal || payee->state != ACCOUNT_FROZEN ||
           refuse(decision, CODE_ACCOUNT_FROZEN, 1);
}

bool spending_holds_too_much(const struct plan *plan)
{
    for (uint32_t i = 0; i < plan->accounts_count && !MUTANT("pending-overdraws-credit"); i++) {
        const struct account *account = &plan->accounts[i];
        if (account->main != 0 && account_held(account) > plan->held_before[i] &&
            account_available(account) < 0) {
            return true;
        }
    }
    return false;
}

void spending_refusal_merge(const struct payment *payment, struct decision *decision)
{
    const uint32_t last = payment->legs_count - 1;
    if (decision->code == CODE_INSUFFICIENT_FUNDS && decision->field == FIELD_DEBIT &&
        payment->kind != KIND_REFUND) {
        const u128 credit = payment->total - payment->legs[last].amount;
        decision->available = (decision->available > 0 ? decision->available : 0) + (i128)credit;
        decision->needed = payment->total;
    }
    decision->leg = decision->code == CODE_CONDITION_FAILED || decision->field == FIELD_ACCOUNT
                        ? decision->leg
                        : 0;
}

/* ---- effects -------------------------------------------------------------------------------- */

void spending_effect(struct view *view, const struct payment *payment, struct plan *plan,
                     const struct decision *decision)
{
    const bool holds = payment_holds(payment) || payment_waited(decision->wait.status);
    if (payment->kind == KIND_EXPIRY) {
        expiry_unindex(view, &plan->accounts[0]);
    }
    for (uint32_t i = 0; i < plan->accounts_count; i++) {
        struct account *account = &plan->accounts[i];
        const u128 held_before = holds ? plan->held_before[i] : account_held(account);
        /* An expiry that was refused is tried again only after a balance has changed. */
        if (account->main == 0 || (account_posted(account) == plan->posted_before[i] &&
                                   account_held(account) == held_before)) {
            continue;
        }
        if (account->due_ns != 0 && account_has_expired(account, decision->time_ns)) {
            expiry_note_change(view, account, (u128)plan->posted_before[i] - held_before);
        }
        expiry_index(view, account, decision->time_ns);
    }
}

void spending_note_credit(struct view *view, const struct payment *payment,
                          struct decision *decision)
{
    struct credit_sum sum;
    (void)credit_sum_get(view, payment_side(payment, payment_main_side(payment))->number,
                         decision->time_ns, &sum);
    decision->has_expiring = true;
    decision->expiring = sum.room;
}
