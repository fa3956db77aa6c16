/* Sweeps, conditions and the division of a total in the model. */
#include "tests/support/model_internal.h"

#include "tests/support/check.h"

bool model_is_sweep(const struct model_payment *payment)
{
    bool any = false;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        any = any || payment->legs[i].up_to;
    }
    return any;
}

bool model_has_one_payer(const struct model_leg *legs, uint32_t count)
{
    bool same = true;
    for (uint32_t i = 1; i < count; i++) {
        same = same && legs[i].debit == legs[i - 1].debit;
    }
    return same;
}

bool model_has_one_payee(const struct model_leg *legs, uint32_t count)
{
    bool same = true;
    for (uint32_t i = 1; i < count; i++) {
        same = same && legs[i].credit == legs[i - 1].credit;
    }
    return same;
}

bool model_divides(const struct model *model, const struct model_payment *payment,
                   const struct model_record *original)
{
    if (!payment->short_form || original->legs_count < 2) {
        return false;
    }
    if (payment->follows == FIELD_RAISE) {
        return original->use_expiring;
    }
    return (model->level >= 2 && original->has_one_payer) ||
           (model->level >= 5 && original->has_one_payee);
}

void model_take_in_order(u128 total, struct model_leg *legs, uint32_t count, bool reverse)
{
    for (uint32_t i = 0; i < count; i++) {
        struct model_leg *leg = &legs[reverse ? count - 1 - i : i];
        leg->amount = total < leg->amount ? total : leg->amount;
        total -= leg->amount;
    }
}

/* a * b = share * sum + rest, by adding up b, 2b, 4b ... for the bits of a. */
static u128 quotient(u128 a, u128 b, u128 sum, u128 *rest)
{
    u128 share = 0;
    u128 power_share = b / sum;
    u128 power_rest = b % sum;
    for (*rest = 0; a != 0; a >>= 1) {
        if ((a & 1) != 0) {
            share += power_share + (*rest + power_rest) / sum;
            *rest = (*rest + power_rest) % sum;
        }
        power_share = 2 * power_share + 2 * power_rest / sum;
        power_rest = 2 * power_rest % sum;
    }
    return share;
}

void model_divide(u128 total, struct model_leg *legs, uint32_t count)
{
    u128 rests[LEGS_MAX];
    u128 sum = 0;
    u128 given = 0;
    for (uint32_t i = 0; i < count; i++) {
        sum += legs[i].amount;
    }
    if (sum == 0) {
        return;
    }
    for (uint32_t i = 0; i < count; i++) {
        legs[i].amount = quotient(total, legs[i].amount, sum, &rests[i]);
        given += legs[i].amount;
    }
    for (uint32_t i = 0; i < count; i++) {
        uint32_t ahead = 0;
        for (uint32_t k = 0; k < count; k++) {
            ahead += rests[k] > rests[i] || (rests[k] == rests[i] && k < i) ? 1 : 0;
        }
        legs[i].amount += ahead < total - given ? 1 : 0;
    }
}

static void room_take(const struct model_books *books, const struct model_leg *leg, i128 *room)
{
    room[leg->debit] -= books->accounts[leg->debit].debit_normal ? 0 : (i128)leg->amount;
    room[leg->credit] -= books->accounts[leg->credit].debit_normal ? (i128)leg->amount : 0;
}

/* Decides one leg; the outcome notes it if it falls short. */
static void leg_sweep(const struct model_books *books, struct model_leg *leg, uint32_t index,
                      const i128 *room, u128 lacking, struct model_outcome *outcome)
{
    const bool by_debit = !books->accounts[leg->debit].debit_normal;
    const bool by_credit = !by_debit && books->accounts[leg->credit].debit_normal;
    const int source = by_credit ? leg->credit : leg->debit;
    u128 most = (by_debit || by_credit) && room[source] > 0 ? (u128)room[source] : 0;
    most = most < lacking ? most : lacking;
    outcome->sources |= (uint64_t)1 << source;
    if (most < leg->amount) {
        leg->amount = most;
        outcome->field = by_credit ? FIELD_CREDIT : FIELD_DEBIT;
        outcome->leg = index;
    }
}

bool model_sweep(const struct model_books *books, struct model_payment *payment,
                 struct model_outcome *outcome)
{
    i128 room[MODEL_ACCOUNTS];
    u128 reached = 0;
    for (int i = 0; i < MODEL_ACCOUNTS; i++) {
        room[i] = model_posted(&books->accounts[i]) - (i128)model_held(&books->accounts[i]);
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        if (!payment->legs[i].up_to) {
            room_take(books, &payment->legs[i], room);
            reached += payment->total != 0 ? payment->legs[i].amount : 0;
        }
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        struct model_leg *leg = &payment->legs[i];
        if (leg->up_to) {
            leg_sweep(books, leg, i, room,
                      payment->total != 0 ? payment->total - reached : leg->amount, outcome);
            room_take(books, leg, room);
            reached += leg->amount;
        }
    }
    if (reached > 0 && reached >= payment->total) {
        outcome->field = FIELD_NONE;
        outcome->leg = 0;
        return true;
    }
    outcome->sweep_short = true;
    outcome->available = (i128)reached;
    outcome->needed = payment->total != 0 ? payment->total : 1;
    return model_refuse(outcome, CODE_INSUFFICIENT_FUNDS, outcome->field, outcome->leg);
}

static int account_of(const struct model_payment *payment, uint32_t condition)
{
    const uint32_t side = payment->conditions[condition].side;
    return side % 2 == 0 ? payment->legs[side / 2].debit : payment->legs[side / 2].credit;
}

bool model_conditions_seen(uint64_t seen, const struct model_payment *payment,
                           struct model_outcome *outcome)
{
    for (uint32_t i = 0; i < payment->conditions_count; i++) {
        if ((seen >> account_of(payment, i) & 1) == 0) {
            return model_refuse(outcome, CODE_NOT_ALLOWED, FIELD_ACCOUNT, i);
        }
    }
    return true;
}

static enum field condition_failure(const struct model_books *books,
                                    const struct model_payment *payment, uint32_t index)
{
    const struct condition *condition = &payment->conditions[index];
    const int number = account_of(payment, index);
    const struct model_account *account = &books->accounts[number];
    i128 in = 0;
    i128 out = 0;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const struct model_leg *leg = &payment->legs[i];
        in += (account->debit_normal ? leg->debit : leg->credit) == number ? (i128)leg->amount : 0;
        out += (account->debit_normal ? leg->credit : leg->debit) == number ? (i128)leg->amount : 0;
    }
    const bool posts = payment->hold_seconds == 0;
    const i128 coming = (i128)(account->debits_held + account->credits_held - model_held(account));
    const i128 worst = model_posted(account) - (i128)model_held(account) - out + (posts ? in : 0);
    const i128 best = model_posted(account) + coming + in - (posts ? out : 0);
    return condition->has_min && worst < condition->min                       ? FIELD_MIN
           : condition->has_max && best > condition->max                      ? FIELD_MAX
           : condition->has_entries && account->entries != condition->entries ? FIELD_ENTRIES
                                                                              : FIELD_NONE;
}

bool model_conditions_met(const struct model_books *books, const struct model_payment *payment,
                          struct model_outcome *outcome)
{
    for (uint32_t i = 0; i < payment->conditions_count; i++) {
        const enum field field = condition_failure(books, payment, i);
        if (field != FIELD_NONE) {
            outcome->about = (uint64_t)1 << account_of(payment, i);
            return model_refuse(outcome, CODE_CONDITION_FAILED, field, i);
        }
    }
    return true;
}

enum field model_extras_differ(const struct model_payment *now, const struct model_payment *then,
                               bool guesses)
{
    bool same = !guesses && now->conditions_count == then->conditions_count;
    for (uint32_t i = 0; same && i < now->conditions_count; i++) {
        const struct condition *a = &now->conditions[i];
        const struct condition *b = &then->conditions[i];
        same = a->side == b->side && a->has_min == b->has_min && a->has_max == b->has_max &&
               a->has_entries == b->has_entries && a->min == b->min && a->max == b->max &&
               a->entries == b->entries;
    }
    const uint64_t raises = now->follows == FIELD_RAISE ? now->original : 0;
    const uint64_t raised = then->follows == FIELD_RAISE ? then->original : 0;
    const uint64_t lowers = now->follows == FIELD_LOWER ? now->original : 0;
    const uint64_t lowered = then->follows == FIELD_LOWER ? then->original : 0;
    return now->total != then->total                     ? FIELD_TOTAL
           : !same                                       ? FIELD_CONDITIONS
           : now->keep != then->keep                     ? FIELD_KEEP
           : raises != raised                            ? FIELD_RAISE
           : now->all_captures != then->all_captures     ? FIELD_ALL_CAPTURES
           : lowers != lowered                           ? FIELD_LOWER
           : now->use_expiring != then->use_expiring     ? FIELD_USE_EXPIRING
           : now->extend_seconds != then->extend_seconds ? FIELD_HOLD_SECONDS
                                                         : FIELD_NONE;
}
