/* The model's checks of a payment's accounts: their names, states and balances. */
#include "tests/support/model_internal.h"

/* No balance, whatever its sign, has so many minor units. */
static const i128 balance_end = (i128)1 << 126;

/* Money that leaves the account on its normal side, minus money that comes in. */
static i128 net_fall(const struct model_books *books, const struct model_payment *payment,
                     int account)
{
    i128 fall = 0;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const i128 amount = (i128)payment->legs[i].amount;
        if (payment->legs[i].debit == account) {
            fall += amount;
        }
        if (payment->legs[i].credit == account) {
            fall -= amount;
        }
    }
    return books->accounts[account].debit_normal ? -fall : fall;
}

/* What the payment may cost the account: of a hold all that it may have to pay. */
static i128 cost_of(const struct model_books *books, const struct model_payment *payment,
                    int account)
{
    i128 cost = 0;
    if (payment->hold_seconds == 0) {
        return net_fall(books, payment, account);
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const struct model_leg *leg = &payment->legs[i];
        const int payer = books->accounts[account].debit_normal ? leg->credit : leg->debit;
        cost += payer == account ? (i128)leg->amount : 0;
    }
    return cost;
}

/* Does the side's account refuse the payment if it has expired? */
static bool meets_expiry(const struct model_payment *payment, uint32_t side)
{
    const struct model_leg *leg = &payment->legs[side / 2];
    if (payment->passes_expiry && !model_is_chosen(payment, side)) {
        return false;
    }
    if (payment->follows == FIELD_REFUND) {
        return side % 2 == 0 && leg->amount > 0 && !payment->is_approved;
    }
    if (payment->follows == FIELD_RELEASE || payment->follows == FIELD_LOWER) {
        return false;
    }
    return side % 2 == 0 ? model_fresh(payment, side / 2) > 0 : leg->amount > 0;
}

static bool check_states(const struct model_books *books, const struct model_payment *payment,
                         struct model_outcome *outcome)
{
    const struct model_leg *legs = payment->legs;
    const struct model_account *accounts = books->accounts;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        if (legs[i].amount > 0 && accounts[legs[i].debit].state == ACCOUNT_CLOSED) {
            return model_refuse(outcome, CODE_ACCOUNT_CLOSED, FIELD_DEBIT, i);
        }
        if (legs[i].amount > 0 && accounts[legs[i].credit].state == ACCOUNT_CLOSED) {
            return model_refuse(outcome, CODE_ACCOUNT_CLOSED, FIELD_CREDIT, i);
        }
    }
    for (uint32_t i = 0; payment->use_expiring && i < payment->legs_count; i++) {
        if (model_fresh(payment, i) > 0 &&
            accounts[model_main_of(payment)].state == ACCOUNT_CLOSED) {
            return model_refuse(outcome, CODE_ACCOUNT_CLOSED, FIELD_DEBIT, payment->legs_count - 1);
        }
    }
    for (uint32_t side = 0; side < 2 * payment->legs_count; side++) {
        const int index = side % 2 == 0 ? legs[side / 2].debit : legs[side / 2].credit;
        if (model_is_expired(&accounts[index], outcome->time_ns) && meets_expiry(payment, side)) {
            return model_refuse(outcome, CODE_ACCOUNT_EXPIRED,
                                side % 2 == 0 ? FIELD_DEBIT : FIELD_CREDIT, side / 2);
        }
    }
    return true;
}

bool model_check_names(const struct model_books *books, const struct model_payment *payment,
                       struct model_outcome *outcome)
{
    const struct model_leg *legs = payment->legs;
    const struct model_account *accounts = books->accounts;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        if (!accounts[legs[i].debit].exists) {
            return model_refuse(outcome, CODE_ACCOUNT_NOT_FOUND, FIELD_DEBIT, i);
        }
        if (!accounts[legs[i].credit].exists) {
            return model_refuse(outcome, CODE_ACCOUNT_NOT_FOUND, FIELD_CREDIT, i);
        }
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const int debit = accounts[legs[i].debit].currency;
        const int credit = accounts[legs[i].credit].currency;
        const int given = legs[i].currency;
        if (given != MODEL_NONE && (given != debit || given != credit)) {
            return model_refuse(outcome, CODE_CURRENCY_MISMATCH, FIELD_CURRENCY, i);
        }
        if (debit != credit) {
            return model_refuse(outcome, CODE_CURRENCY_MISMATCH, FIELD_CREDIT, i);
        }
    }
    for (uint32_t i = 0; i < payment->legs_count && payment->total != 0; i++) {
        if (accounts[legs[i].debit].currency != accounts[legs[0].debit].currency) {
            return model_refuse(outcome, CODE_CURRENCY_MISMATCH, FIELD_TOTAL, i);
        }
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        if (legs[i].debit == legs[i].credit) {
            return model_refuse(outcome, CODE_SAME_ACCOUNT, FIELD_CREDIT, i);
        }
    }
    return check_states(books, payment, outcome);
}

/* More debits, or more credits, would be held of the account than it can count. */
static bool is_held_beyond(const struct model_books *books, const struct model_payment *payment,
                           int account, struct model_outcome *outcome)
{
    for (int side = 0; side < 2; side++) {
        const struct model_account *state = &books->accounts[account];
        const u128 before = side == 0 ? state->debits_held : state->credits_held;
        u128 more = 0;
        for (uint32_t i = 0; i < payment->legs_count; i++) {
            const struct model_leg *leg = &payment->legs[i];
            more += (side == 0 ? leg->debit : leg->credit) == account ? leg->amount : 0;
        }
        if (before + more >= (u128)balance_end) {
            outcome->available = balance_end - 1 - (i128)before;
            outcome->needed = more;
            return true;
        }
    }
    return false;
}

/* The payment carries the account's balance beyond its end: says how far it could have gone. */
static bool is_beyond(const struct model_books *books, const struct model_payment *payment,
                      int account, struct model_outcome *outcome)
{
    if (payment->hold_seconds != 0) {
        return is_held_beyond(books, payment, account, outcome);
    }
    const i128 before = model_posted(&books->accounts[account]);
    const i128 rise = -net_fall(books, payment, account);
    if (before + rise >= balance_end) {
        outcome->available = balance_end - 1 - before;
        outcome->needed = (u128)rise;
        return true;
    }
    if (before + rise <= -balance_end) {
        outcome->available = before + balance_end - 1;
        outcome->needed = (u128)-rise;
        return true;
    }
    return false;
}

bool model_check_overflow(const struct model_books *books, const struct model_payment *payment,
                          struct model_outcome *outcome)
{
    for (uint32_t i = 0; i < payment->legs_count && payment->follows == FIELD_RAISE; i++) {
        const u128 room = ((u128)1 << 112) - 1 - payment->legs[i].before;
        if (payment->legs[i].amount > room) {
            outcome->available = (i128)room;
            outcome->needed = payment->legs[i].amount;
            return model_refuse(outcome, CODE_OVERFLOW, FIELD_AMOUNT, i);
        }
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        if (is_beyond(books, payment, payment->legs[i].debit, outcome) ||
            is_beyond(books, payment, payment->legs[i].credit, outcome)) {
            return model_refuse(outcome, CODE_OVERFLOW, FIELD_AMOUNT, i);
        }
    }
    return true;
}

/* Whether a freeze of the side's account is in the payment's way. */
static bool meets_freeze(const struct model_books *books, const struct model_payment *payment,
                         uint32_t side, int index)
{
    if (model_is_chosen(payment, side)) {
        return model_fresh(payment, side / 2) > 0;
    }
    /* This includes a raise that changes nothing, which only the gateway rejects. */
    const bool raises_credit = payment->use_expiring && payment->follows == FIELD_RAISE;
    return (payment->forced >> index & 1) == 0 &&
           (cost_of(books, payment, index) > 0 || payment->extend_seconds != 0 || raises_credit);
}

/* Money may come into a frozen account, and pass through it; in all it may not have less. */
bool model_check_frozen(const struct model_books *books, const struct model_payment *payment,
                        struct model_outcome *outcome)
{
    if (payment->use_expiring && payment->follows != FIELD_REFUND && !payment->force &&
        books->accounts[model_main_of(payment)].state == ACCOUNT_FROZEN) {
        return model_refuse(outcome, CODE_ACCOUNT_FROZEN, FIELD_DEBIT, payment->legs_count - 1);
    }
    for (uint32_t i = 0; i < 2 * payment->legs_count; i++) {
        const bool debited = i % 2 == 0;
        const int index = debited ? payment->legs[i / 2].debit : payment->legs[i / 2].credit;
        const struct model_account *account = &books->accounts[index];
        if (account->state == ACCOUNT_FROZEN && account->debit_normal != debited &&
            meets_freeze(books, payment, i, index)) {
            return model_refuse(outcome, CODE_ACCOUNT_FROZEN, debited ? FIELD_DEBIT : FIELD_CREDIT,
                                i / 2);
        }
    }
    return true;
}

/* The account of this side pays through it, and can not afford what the payment takes in all. */
static bool side_is_short(const struct model_books *books, const struct model_payment *payment,
                          int index, bool debited, struct model_outcome *outcome)
{
    const struct model_account *account = &books->accounts[index];
    const bool is_free = payment->follows == FIELD_CAPTURE || (payment->forced >> index & 1) != 0;
    if (account->unlimited || account->debit_normal == debited ||
        (is_free && !model_is_expiring(account))) {
        return false;
    }
    const i128 fall = cost_of(books, payment, index);
    const i128 available = model_posted(account) + (i128)account->limit - (i128)model_held(account);
    if (fall <= 0 || available >= fall) {
        return false;
    }
    outcome->available = available;
    outcome->needed = (u128)fall;
    return true;
}

bool model_check_funds(const struct model_books *books, const struct model_payment *payment,
                       struct model_outcome *outcome)
{
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        if (side_is_short(books, payment, payment->legs[i].debit, true, outcome)) {
            return model_refuse(outcome, CODE_INSUFFICIENT_FUNDS, FIELD_DEBIT, i);
        }
        if (side_is_short(books, payment, payment->legs[i].credit, false, outcome)) {
            return model_refuse(outcome, CODE_INSUFFICIENT_FUNDS, FIELD_CREDIT, i);
        }
    }
    return true;
}
