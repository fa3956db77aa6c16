/*
 * All accounts and currencies of a payment are loaded once and changed in a copy, which is judged
 * and then written.
 */
#include "ledger/model/commands.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/dates/turnover.h"
#include "ledger/model/history.h"
#include "ledger/model/reference.h"
#include "ledger/rules/approval.h"
#include "ledger/rules/cards/excess.h"
#include "ledger/rules/condition.h"
#include "ledger/rules/credit/expiry.h"
#include "ledger/rules/credit/spending.h"
#include "ledger/rules/hold.h"
#include "ledger/rules/limit.h"
#include "ledger/rules/original.h"
#include "ledger/rules/period.h"
#include "ledger/rules/restore.h"
#include "ledger/rules/rights.h"
#include "ledger/rules/sight.h"
#include "ledger/rules/sweep.h"

static_assert(2 * LEGS_MAX <= UINT8_MAX + 1, "indexes of accounts fit a byte");
static_assert(AMOUNT_LIMIT * LEGS_MAX < BALANCE_LIMIT,
              "no payment carries a balance beyond 128 bits");

static void refuse(struct decision *decision, enum code code, enum field field, uint32_t leg)
{
    assert(code != CODE_OK);
    decision->code = code;
    decision->field = field;
    decision->leg = leg;
}

static bool load_account(struct view *view, struct plan *plan, const struct ref *ref, uint32_t side)
{
    if (ref->number == 0) {
        return false; /* the leader found none: the log keeps the text */
    }
    for (uint32_t i = 0; i < plan->accounts_count; i++) {
        if (plan->accounts[i].number == ref->number) {
            plan->side_account[side] = (uint8_t)i;
            return true;
        }
    }
    const uint32_t index = plan->accounts_count;
    if (!state_account(view, ref->number, &plan->accounts[index])) {
        return false;
    }
    plan->posted_before[index] = account_posted(&plan->accounts[index]);
    plan->side_account[side] = (uint8_t)index;
    plan->states |= plan->accounts[index].state;
    plan->mains |= plan->accounts[index].main;
    plan->accounts_count++;
    return true;
}

static bool accounts_exist(struct view *view, const struct payment *payment, struct plan *plan,
                           struct decision *decision)
{
    for (uint32_t leg = 0; leg < payment->legs_count; leg++) {
        if (!load_account(view, plan, &payment->legs[leg].debit, 2 * leg)) {
            refuse(decision, CODE_ACCOUNT_NOT_FOUND, FIELD_DEBIT, leg);
            return false;
        }
        if (!load_account(view, plan, &payment->legs[leg].credit, 2 * leg + 1)) {
            refuse(decision, CODE_ACCOUNT_NOT_FOUND, FIELD_CREDIT, leg);
            return false;
        }
    }
    return true;
}

static struct account *debit_of(struct plan *plan, uint32_t leg)
{
    return &plan->accounts[plan->side_account[2 * leg]];
}

static struct account *credit_of(struct plan *plan, uint32_t leg)
{
    return &plan->accounts[plan->side_account[2 * leg + 1]];
}

/*
 * Nearly every payment by key: from a payer's own accounts into ordinary ones. That is seen on the
 * plan's copies, which are needed anyway. True: all are loaded. False decides nothing:
 * rights_on_legs() does.
 */
static bool is_plainly_his(struct view *view, const struct payment *payment, struct plan *plan)
{
    if (plan->payer->role != ROLE_PAY || payment_follows(payment)) {
        return false;
    }
    for (uint32_t leg = 0; leg < payment->legs_count; leg++) {
        if (!load_account(view, plan, &payment->legs[leg].debit, 2 * leg) ||
            !load_account(view, plan, &payment->legs[leg].credit, 2 * leg + 1)) {
            return false;
        }
        const struct account *debit = debit_of(plan, leg);
        if (credit_of(plan, leg)->debit_normal || plan->mains != 0 ||
            !user_has_account(plan->payer,
                              (struct text){.data = debit->id, .size = debit->id_size})) {
            return false;
        }
    }
    return true;
}

/* The gateway checks what a client writes, but not the amounts that a refund takes over. */
static bool amounts_in_range(const struct payment *payment, struct decision *decision)
{
    for (uint32_t leg = 0; leg < payment->legs_count; leg++) {
        if (payment_ceiling(payment, leg) >= AMOUNT_LIMIT) {
            refuse(decision, CODE_AMOUNT_OUT_OF_RANGE, FIELD_AMOUNT, leg);
            return false;
        }
    }
    return true;
}

static bool currencies_match(const struct payment *payment, struct plan *plan,
                             struct decision *decision)
{
    for (uint32_t leg = 0; leg < payment->legs_count; leg++) {
        const struct ref *given = &payment->legs[leg].currency;
        const uint32_t debit = debit_of(plan, leg)->currency;
        const uint32_t credit = credit_of(plan, leg)->currency;
        if (given->number == 0 && given->text.size == 0) {
            if (debit != credit) {
                refuse(decision, CODE_CURRENCY_MISMATCH, FIELD_CREDIT, leg);
                return false;
            }
            continue;
        }
        if (debit != given->number || credit != given->number) {
            refuse(decision, CODE_CURRENCY_MISMATCH, FIELD_CURRENCY, leg);
            return false;
        }
    }
    return true;
}

/* A total adds up the legs, so they must share a currency. */
static bool total_has_currency(const struct payment *payment, struct plan *plan,
                               struct decision *decision)
{
    for (uint32_t leg = 1; payment->has_total && leg < payment->legs_count; leg++) {
        if (debit_of(plan, leg)->currency != debit_of(plan, 0)->currency) {
            refuse(decision, CODE_CURRENCY_MISMATCH, FIELD_TOTAL, leg);
            return false;
        }
    }
    return true;
}

static bool accounts_differ(const struct payment *payment, struct plan *plan,
                            struct decision *decision)
{
    for (uint32_t leg = 0; leg < payment->legs_count; leg++) {
        if (debit_of(plan, leg) == credit_of(plan, leg)) {
            refuse(decision, CODE_SAME_ACCOUNT, FIELD_CREDIT, leg);
            return false;
        }
    }
    return true;
}

static bool none_closed(const struct payment *payment, const struct plan *plan,
                        struct decision *decision)
{
    for (uint32_t side = 0; plan->states != 0 && side < 2 * payment->legs_count; side++) {
        if (plan->accounts[plan->side_account[side]].state == ACCOUNT_CLOSED &&
            payment_ceiling(payment, side / 2) > 0) {
            refuse(decision, CODE_ACCOUNT_CLOSED, side % 2 == 1 ? FIELD_CREDIT : FIELD_DEBIT,
                   side / 2);
            return false;
        }
    }
    return true;
}

/* Normalizing a reference can take longer than the rest of its payment. */
static struct text key_of_reference(const struct payment *payment, struct plan *plan)
{
    if (plan->reference_key.size == 0) {
        plan->reference_key = reference_key(payment->reference, plan->reference_room);
    }
    return plan->reference_key;
}

/*
 * Only a posted payment owns its reference. A refused one moved no money, and its sender must be
 * able to try again under a new id with the same reference.
 */
static bool reference_free(struct view *view, const struct payment *payment, struct plan *plan,
                           struct decision *decision)
{
    uint64_t owner = 0;
    if (!payment->has_reference ||
        !state_reference(view, key_of_reference(payment, plan), &owner) ||
        original_gave_reference_back(view, owner)) {
        return true;
    }
    refuse(decision, CODE_REFERENCE_CONFLICT, FIELD_REFERENCE, 0);
    (void)state_payment_id(view, owner, &decision->payment); /* else the view has an error */
    return false;
}

static bool in_time(const struct payment *payment, struct decision *decision)
{
    if (payment->has_valid_until && decision->time_ns >= payment->valid_until_ns) {
        refuse(decision, CODE_PAYMENT_EXPIRED, FIELD_VALID_UNTIL, 0);
        return false;
    }
    return true;
}

/* Every payment adds the same to both sides: books that do not balance were damaged outside. */
static bool books_balance(const struct currency *currency)
{
    return u192_equal(currency->debits_posted, currency->credits_posted) &&
           u192_equal(currency->debits_held, currency->credits_held);
}

static void load_currencies(struct view *view, const struct payment *payment, struct plan *plan)
{
    for (uint32_t leg = 0; leg < payment->legs_count; leg++) {
        const uint32_t number = debit_of(plan, leg)->currency;
        uint32_t index = 0;
        while (index < plan->currencies_count && plan->currencies[index].number != number) {
            index++;
        }
        if (index == plan->currencies_count) {
            if (!state_currency(view, number, &plan->currencies[index])) {
                view_fail(view, STATUS_CORRUPT); /* an account always has its currency */
                plan->currencies[index] = (struct currency){.number = number};
            }
            if (!books_balance(&plan->currencies[index])) {
                view_fail(view, STATUS_CORRUPT);
            }
            plan->currencies_count++;
        }
        plan->leg_currency[leg] = (uint8_t)index;
    }
}

/* Posts all legs to the copies, which makes the sides. */
static void add_up(struct view *view, const struct payment *payment, struct plan *plan,
                   struct decision *decision)
{
    for (uint32_t leg = 0; leg < payment->legs_count; leg++) {
        const u128 amount = payment->legs[leg].amount;
        struct account *debit = debit_of(plan, leg);
        struct account *credit = credit_of(plan, leg);
        struct currency *totals = &plan->currencies[plan->leg_currency[leg]];
        assert(amount < STORED_AMOUNT_LIMIT); /* a refund may have a leg of 0 */
        debit->debits_posted = u192_plus(debit->debits_posted, amount);
        credit->credits_posted = u192_plus(credit->credits_posted, amount);
        totals->debits_posted = u192_plus(totals->debits_posted, amount);
        totals->credits_posted = u192_plus(totals->credits_posted, amount);
        const bool follows = history_append(debit, decision->seq, &decision->sides[2 * leg]);
        if (!history_append(credit, decision->seq, &decision->sides[2 * leg + 1]) || !follows) {
            view_fail(view, STATUS_CORRUPT);
        }
    }
    plan->posted = true;
}

/*
 * Only a balance that grows, up or down, can reach the limit: what went wrong can always be paid
 * back. The leg reported is the first that touches such an account.
 */
static bool balances_fit(const struct payment *payment, const struct plan *plan,
                         struct decision *decision)
{
    for (uint32_t side = 0; side < 2 * payment->legs_count; side++) {
        const uint32_t index = plan->side_account[side];
        const i128 after = account_posted(&plan->accounts[index]);
        if (!balance_valid(after)) {
            const i128 before = plan->posted_before[index];
            refuse(decision, CODE_OVERFLOW, FIELD_AMOUNT, side / 2);
            decision->available = (i128)BALANCE_LIMIT - 1 - (after > 0 ? before : -before);
            decision->needed = (u128)(after > 0 ? after - before : before - after);
            return false;
        }
    }
    return true;
}

/* Force ignores freezes and overdraft limits, but only of its sender's own accounts. */
static bool is_forced(const struct payment *payment, const struct plan *plan,
                      const struct account *account)
{
    return payment->force &&
           (plan->payer == NULL || user_has_account(plan->payer, text_of(account->id)) ||
            MUTANT("force-reaches-foreign"));
}

/*
 * A frozen account may take part as long as the payment as a whole does not lower its balance. The
 * side reported is the first in which such an account pays.
 */
static bool none_frozen(const struct payment *payment, const struct plan *plan,
                        struct decision *decision)
{
    if (plan->states != 0 && payment->use_expiring && payment->kind != KIND_REFUND) {
        return spending_none_frozen(payment, plan, decision);
    }
    for (uint32_t side = 0; plan->states != 0 && side < 2 * payment->legs_count; side++) {
        const uint32_t index = plan->side_account[side];
        const struct account *account = &plan->accounts[index];
        const bool is_credit = side % 2 == 1;
        if (account->state == ACCOUNT_FROZEN && is_credit == account->debit_normal &&
            account_posted(account) < plan->posted_before[index] &&
            !is_forced(payment, plan, account)) {
            refuse(decision, CODE_ACCOUNT_FROZEN, is_credit ? FIELD_CREDIT : FIELD_DEBIT, side / 2);
            return false;
        }
    }
    return true;
}

/*
 * A limit binds only accounts whose balance falls by the payment's net effect: what comes in is
 * never refused, even below the limit. The side reported is the first in which such an account
 * pays. Not even force overdraws an expiring account.
 */
static bool within_limits(const struct payment *payment, const struct plan *plan,
                          struct decision *decision)
{
    for (uint32_t side = 0; side < 2 * payment->legs_count; side++) {
        const uint32_t index = plan->side_account[side];
        const struct account *account = &plan->accounts[index];
        const bool is_credit = side % 2 == 1;
        if (is_credit != account->debit_normal || account->overdraft_kind == OVERDRAFT_UNLIMITED) {
            continue;
        }
        const i128 change = account_posted(account) - plan->posted_before[index];
        const i128 available = account_available(account);
        if (MUTANT("limits-forgotten") && payment->id.bytes[15] < 16) {
            continue;
        }
        if (change < 0 && available < 0 &&
            (!is_forced(payment, plan, account) ||
             (account->main != 0 && !MUTANT("force-overdraws-credit")))) {
            refuse(decision, CODE_INSUFFICIENT_FUNDS, is_credit ? FIELD_CREDIT : FIELD_DEBIT,
                   side / 2);
            decision->available = available - change;
            decision->needed = (u128)-change;
            return false;
        }
    }
    return true;
}

/* What was decided before: its accounts were there. */
static bool add_up_recorded(struct view *view, const struct payment *payment, struct plan *plan,
                            struct decision *decision)
{
    if (!accounts_exist(view, payment, plan, decision)) {
        view_fail(view, STATUS_CORRUPT);
        return false;
    }
    load_currencies(view, payment, plan);
    if (payment_follows(payment)) {
        original_recall(view, payment, &plan->original, plan->held);
    }
    if (view->error == STATUS_OK &&
        (payment_holds(payment) || payment_waited(decision->wait.status))) {
        hold_add_up(view, payment, plan, decision);
    } else {
        add_up(view, payment, plan, decision);
    }
    return view->error == STATUS_OK;
}

/* What was posted to the copies is held instead, as by a hold. */
static void decide_wait(struct view *view, const struct command *command,
                        const struct beyond *beyond, struct plan *plan, struct decision *decision)
{
    approval_begin(view, command, plan, beyond, decision);
    plan_empty(plan);
    if (!add_up_recorded(view, &command->payment, plan, decision) ||
        !hold_allows(&command->payment, plan, decision)) {
        decision->wait.status = PAYMENT_PLAIN;
        decision->counted.count = 0;
    } else if (!plan->replicated && spending_holds_too_much(plan)) {
        /* Release 0.5.0 lets it wait, so only the leader refuses it (ledger/engine/place.c). */
        decision->wait.status = PAYMENT_PLAIN;
        limits_refuse_beyond(beyond, decision);
    }
}

/* The last checks: conditions, then mandates and rules. */
static enum code decide_limits(struct view *view, const struct command *command, struct plan *plan,
                               struct decision *decision)
{
    struct beyond beyond;
    if (command->payment.has_conditions && !conditions_met(&command->payment, plan, decision)) {
        return decision->code;
    }
    if (!limits_matter(view, plan) ||
        !limits_allow(view, &command->payment, plan->held, plan, decision, &beyond) ||
        beyond.count == 0) {
        return decision->code;
    }
    if (plan->atomic || payment_reserves(&command->payment)) {
        limits_refuse_beyond(&beyond, decision);
    } else {
        decide_wait(view, command, &beyond, plan, decision);
    }
    return decision->code;
}

/* The last approval is judged like a capture. No account was closed: each has something held. */
static enum code decide_step(struct view *view, const struct command *command, struct plan *plan,
                             struct decision *decision)
{
    const struct payment *payment = &command->payment;
    decision->code = approval_decide(view, command, plan, decision);
    if (decision->wait.status == PAYMENT_APPROVED && payment->force) {
        plan->payer = rights_payer(view, decision->wait.sender); /* instead of the approver */
    }
    if (decision->wait.status == PAYMENT_APPROVED &&
        add_up_recorded(view, payment, plan, decision) &&
        ((payment->has_effective_at && !MUTANT("approval-ignores-close") &&
          !period_is_open(view, payment, decision)) ||
         (plan->mains != 0 && !spending_accounts_open(payment, plan, decision)) ||
         !balances_fit(payment, plan, decision) || !none_frozen(payment, plan, decision))) {
        decision->wait.status = PAYMENT_REFUSED;
        plan_empty(plan);
    }
    return decision->code;
}

/* A capture takes what was promised: the payer has it. To free money is good for everybody. */
static enum code decide_held(struct view *view, const struct command *command, struct plan *plan,
                             struct decision *decision)
{
    const struct payment *payment = &command->payment;
    hold_add_up(view, payment, plan, decision);
    if (payment_reserves(payment)) {
        return hold_allows(payment, plan, decision) ? decide_limits(view, command, plan, decision)
                                                    : decision->code;
    }
    if (payment->kind == KIND_CAPTURE && balances_fit(payment, plan, decision) &&
        none_frozen(payment, plan, decision) && payment->force &&
        within_limits(payment, plan, decision)) {
        (void)excess_allowed(view, payment, plan, decision);
    }
    return decision->code;
}

/* No freeze, overdraft limit or rule stops an expiry. */
static enum code decide_expiry(struct view *view, const struct payment *expiry, struct plan *plan,
                               struct decision *decision)
{
    if (!expiry_is_due(view, expiry, decision->time_ns)) {
        return CODE_INTERNAL; /* the leader had other balances: the payment is void */
    }
    if (add_up_recorded(view, expiry, plan, decision) && none_closed(expiry, plan, decision)) {
        (void)balances_fit(expiry, plan, decision);
    }
    return decision->code;
}

static enum code decide_new(struct view *view, const struct command *command, struct plan *plan,
                            struct decision *decision)
{
    const struct payment *payment = &command->payment;
    if (payment_follows(payment) && !original_allows(view, sight_viewer(plan->payer), payment,
                                                     decision, &plan->original, plan->held)) {
        return decision->code;
    }
    assert(payment->legs_count > 0 && payment->legs_count <= LEGS_MAX);
    const bool is_his = plan->payer != NULL && is_plainly_his(view, payment, plan);
    if (plan->payer != NULL && !is_his &&
        !rights_on_legs(view, plan->payer, payment, plan->held, decision, &plan->mandates)) {
        return decision->code;
    }
    if ((payment->has_effective_at &&
         !period_window_allows(view, plan->payer, payment, decision)) ||
        (payment->has_conditions && !conditions_seen(view, plan->payer, payment, decision)) ||
        (!is_his && !accounts_exist(view, payment, plan, decision)) ||
        !currencies_match(payment, plan, decision) ||
        !total_has_currency(payment, plan, decision) || !accounts_differ(payment, plan, decision) ||
        !none_closed(payment, plan, decision) ||
        (plan->mains != 0 && !spending_accounts_open(payment, plan, decision)) ||
        !reference_free(view, payment, plan, decision) || !in_time(payment, decision) ||
        (payment->has_effective_at && !period_is_open(view, payment, decision)) ||
        (payment->up_to && !sweep_allows(view, payment, decision))) {
        return decision->code;
    }
    load_currencies(view, payment, plan);
    if (payment_holds(payment)) {
        return decide_held(view, command, plan, decision);
    }
    add_up(view, payment, plan, decision);
    if (!balances_fit(payment, plan, decision) || !none_frozen(payment, plan, decision) ||
        !within_limits(payment, plan, decision)) {
        return decision->code;
    }
    return decide_limits(view, command, plan, decision);
}

static enum code decide_credit(struct view *view, const struct command *command, struct plan *plan,
                               struct decision *decision)
{
    const struct payment *payment = &command->payment;
    if (payment->kind == KIND_EXPIRY) {
        return decide_expiry(view, payment, plan, decision);
    }
    if (!payment_follows(payment) && !spending_is_resolved(view, payment, decision->time_ns)) {
        return CODE_INTERNAL; /* as for an expiry */
    }
    if (decide_new(view, command, plan, decision) != CODE_OK && payment->divided) {
        spending_refusal_merge(payment, decision);
    }
    return decision->code;
}

enum code payment_create_decide(struct view *view, const struct command *command,
                                struct decision *decision, struct plan *plan)
{
    const struct payment *payment = &command->payment;
    assert(decision->seq > 0 && decision->sides_count == 0 && !plan->posted);
    if (!amounts_in_range(payment, decision)) {
        return decision->code;
    }
    if (payment->step != STEP_NONE) {
        return decide_step(view, command, plan, decision);
    }
    return payment->use_expiring ? decide_credit(view, command, plan, decision)
                                 : decide_new(view, command, plan, decision);
}

static void limits_effect(struct view *view, const struct payment *payment, const struct plan *plan,
                          struct decision *decision)
{
    if (payment_is_forced_capture(payment)) {
        excess_count(view, payment, plan->held, decision);
    }
    if (payment_ends_hold(payment) || payment->kind == KIND_LOWER) {
        restore_limits(view, payment, &plan->original, plan->held, decision);
    } else if (decision->counted.count > 0 && payment->kind != KIND_CAPTURE) {
        limits_count(view, payment, decision);
    }
}

void payment_create_effect(struct view *view, const struct command *command,
                           struct decision *decision, struct plan *plan)
{
    const struct payment *payment = &command->payment;
    if (payment_waited(decision->wait.status)) {
        approval_effect(view, payment, decision);
        if (!payment_makes_entries(payment, decision->code, decision->wait.status)) {
            return;
        }
    }
    if (!plan->posted && !add_up_recorded(view, payment, plan, decision)) {
        return;
    }
    if (plan->mains != 0) {
        spending_effect(view, payment, plan, decision);
    }
    for (uint32_t i = 0; i < plan->accounts_count; i++) {
        if (MUTANT("credit-forgotten") && i > 0 && payment->id.bytes[15] == 7) {
            continue;
        }
        state_account_put(view, &plan->accounts[i]);
    }
    for (uint32_t i = 0; i < plan->currencies_count; i++) {
        turnover_note(view, &plan->currencies[i], decision->time_ns);
        state_currency_put(view, &plan->currencies[i]);
    }
    decision->sides_count = 2 * payment->legs_count;
    if (payment->use_expiring) {
        spending_note_credit(view, payment, decision);
    }
    if (payment->step != STEP_NONE) {
        if (payment_turned_down(decision->wait.status)) {
            restore_unapproved(view, payment, decision);
        }
        return; /* all else was done when it began to wait */
    }
    limits_effect(view, payment, plan, decision);
    if (payment->has_reference) {
        state_reference_put(view, key_of_reference(payment, plan), decision->seq);
    }
    if (payment_follows(payment)) {
        original_follow(view, payment, &plan->original, decision);
    } else if (payment->kind == KIND_HOLD) {
        state_due_put(view, hold_ends_ns(payment, decision->time_ns), decision->seq);
    }
}
