/*
 * Refunds, holds, captures and releases in the model: every posted payment stands in a list, and
 * what is left of one is what those that followed it, counted anew each time, have not taken.
 */
#include "tests/support/model_internal.h"

#include "tests/support/check.h"

#include <string.h>

const struct model_posted *model_posted_payment(const struct model *model, uint64_t id)
{
    const uint64_t place = id < model->records_count ? model->list_places[id] : 0;
    return place == 0 ? NULL : &model->list[place - 1];
}

void model_left(const struct model *model, const struct model_posted *original, uint64_t place,
                struct model_leg left[LEGS_MAX])
{
    memcpy(left, original->legs, original->legs_count * sizeof(*left));
    for (uint32_t i = 0; i < original->legs_count; i++) {
        u128 taken = 0;
        for (uint64_t at = place; at != 0; at = model->list[at - 1].before) {
            const struct model_posted *follower = &model->list[at - 1];
            *(follower->follows == FIELD_RAISE ? &left[i].amount : &taken) +=
                follower->follows == FIELD_REFUND && original->ends_ns != 0
                    ? 0
                    : follower->legs[i].amount;
        }
        assert_true(left[i].amount >= taken);
        left[i].before = left[i].amount;
        left[i].amount -= taken;
    }
}

static u128 followers_sum(const struct model *model, const struct model_posted *original,
                          enum field follows, uint32_t leg)
{
    u128 sum = 0;
    for (uint64_t at = original->newest; at != 0; at = model->list[at - 1].before) {
        sum += model->list[at - 1].follows == follows ? model->list[at - 1].legs[leg].amount : 0;
    }
    return sum;
}

u128 model_captured(const struct model *model, const struct model_posted *hold, uint32_t leg)
{
    return followers_sum(model, hold, FIELD_CAPTURE, leg);
}

u128 model_refunded(const struct model *model, const struct model_posted *hold, uint32_t leg)
{
    u128 sum = followers_sum(model, hold, FIELD_REFUND, leg);
    for (uint64_t at = hold->newest; at != 0; at = model->list[at - 1].before) {
        sum += followers_sum(model, &model->list[at - 1], FIELD_REFUND, leg);
    }
    return sum;
}

/* What a new payment may take. The refunds of a hold and its captures share what was captured. */
static void left_for(const struct model *model, const struct model_payment *payment,
                     const struct model_posted *original, struct model_leg left[LEGS_MAX])
{
    const struct model_posted *hold = payment->all_captures ? original
                                      : original->follows == FIELD_CAPTURE
                                          ? &model->list[original->original - 1]
                                          : NULL;
    model_left(model, original, original->newest, left);
    for (uint32_t i = 0; hold != NULL && i < hold->legs_count; i++) {
        assert_true(model_refunded(model, hold, i) <= model_captured(model, hold, i));
        const u128 rest = model_captured(model, hold, i) - model_refunded(model, hold, i);
        left[i].amount = hold == original || rest < left[i].amount ? rest : left[i].amount;
    }
}

/* 1 + id of the newest capture of a hold; 0: it has none. */
static uint64_t newest_capture(const struct model *model, const struct model_posted *hold)
{
    uint64_t place = hold->newest;
    while (place != 0 && model->list[place - 1].follows != FIELD_CAPTURE) {
        place = model->list[place - 1].before;
    }
    return place == 0 ? 0 : model->list[place - 1].id + 1;
}

static enum payment_status status_of(const struct model *model, const struct model_posted *posted)
{
    if (posted->ends_ns == 0) {
        return posted->follows == FIELD_RELEASE                 ? PAYMENT_RELEASED
               : posted->follows == FIELD_RAISE                 ? PAYMENT_RAISED
               : posted->follows != FIELD_NONE || posted->swept ? PAYMENT_POSTED
                                                                : PAYMENT_PLAIN;
    }
    bool open = posted->expired_seq == 0;
    if (open && posted->newest != 0) {
        const struct model_posted *newest = &model->list[posted->newest - 1];
        while (newest->follows == FIELD_REFUND) {
            newest = &model->list[newest->before - 1];
        }
        struct model_leg left[LEGS_MAX];
        model_left(model, posted, posted->newest, left);
        open = newest->follows == FIELD_RAISE;
        for (uint32_t i = 0; i < posted->legs_count; i++) {
            open = open || (newest->keep && left[i].amount > 0);
        }
    }
    return open                                 ? PAYMENT_HELD
           : newest_capture(model, posted) != 0 ? PAYMENT_CAPTURED
           : posted->expired_seq != 0           ? PAYMENT_EXPIRED
                                                : PAYMENT_RELEASED;
}

enum payment_status model_status(const struct model *model, uint64_t id)
{
    return status_of(model, model_posted_payment(model, id));
}

static void hold_add(struct model *model, uint64_t place)
{
    if (model->holds_count == model->holds_capacity) {
        model->holds_capacity = model->holds_capacity == 0 ? 1024 : 2 * model->holds_capacity;
        model->holds = realloc(model->holds, model->holds_capacity * sizeof(*model->holds));
        assert_non_null(model->holds);
    }
    model->holds[model->holds_count] = place;
    model->holds_count++;
}

void model_list_add(struct model *model, const struct model_payment *payment, int64_t time_ns)
{
    if (model->list_count == model->list_capacity) {
        model->list_capacity = model->list_capacity == 0 ? 1024 : 2 * model->list_capacity;
        model->list = realloc(model->list, model->list_capacity * sizeof(*model->list));
        assert_non_null(model->list);
    }
    struct model_posted *posted = &model->list[model->list_count];
    *posted = (struct model_posted){.id = payment->id,
                                    .follows = payment->follows,
                                    .made_ns = time_ns,
                                    .keep = payment->keep,
                                    .swept = model_is_sweep(payment),
                                    .legs_count = payment->legs_count,
                                    .legs = calloc(payment->legs_count, sizeof(struct model_leg))};
    assert_non_null(posted->legs);
    memcpy(posted->legs, payment->legs, payment->legs_count * sizeof(struct model_leg));
    model->list_count++;
    model->list_places[payment->id] = model->list_count;
    if (payment->hold_seconds != 0 && payment->follows == FIELD_NONE) {
        posted->ends_ns = time_ns + (int64_t)payment->hold_seconds * 1000000000;
        hold_add(model, model->list_count - 1);
    }
    if (posted->follows != FIELD_NONE) {
        posted->original = model->list_places[payment->original - 1];
        posted->before = model->list[posted->original - 1].newest;
        model->list[posted->original - 1].newest = model->list_count;
    }
    if (posted->follows == FIELD_RAISE) {
        struct model_posted *hold = &model->list[posted->original - 1];
        const int64_t asked_ns = time_ns + (int64_t)payment->extend_seconds * 1000000000;
        const int64_t latest_ns = hold->made_ns + (int64_t)400 * 86400 * 1000000000;
        posted->ends_before_ns = hold->ends_ns;
        if (asked_ns > hold->ends_ns) {
            hold->ends_ns = asked_ns < latest_ns ? asked_ns : latest_ns;
        }
    }
}

/* Takes the newest ones out again. */
void model_list_cut(struct model *model, uint64_t count)
{
    model_rules_cut(model, count);
    while (model->list_count > count) {
        model->list_count--;
        const struct model_posted *posted = &model->list[model->list_count];
        if (posted->follows != FIELD_NONE) {
            model->list[posted->original - 1].newest = posted->before;
        }
        if (posted->follows == FIELD_RAISE) {
            model->list[posted->original - 1].ends_ns = posted->ends_before_ns;
        }
        if (posted->ends_ns != 0 && model->holds_count > 0) {
            model->holds_count--;
        }
        model->list_places[posted->id] = 0;
        free(posted->legs);
    }
}

/* A hold may be captured or released, anything else that moved money be refunded, but no refund. */
static bool fits(const struct model_payment *payment, const struct model_posted *original)
{
    if (payment->follows != FIELD_REFUND || payment->all_captures) {
        return original->ends_ns != 0;
    }
    return original->ends_ns == 0 &&
           (original->follows == FIELD_NONE || original->follows == FIELD_CAPTURE);
}

/* Who refunds a hold is told its capture. */
static bool refuse_kind(const struct model *model, const struct model_payment *payment,
                        const struct model_posted *original, struct model_outcome *outcome)
{
    outcome->owner = newest_capture(model, original);
    return model_refuse(outcome, CODE_ORIGINAL_DIFFERS,
                        payment->all_captures ? FIELD_ALL_CAPTURES : payment->follows, 0);
}

static bool check_held(const struct model *model, const struct model_payment *payment,
                       const struct model_posted *hold, struct model_outcome *outcome)
{
    const enum payment_status status = status_of(model, hold);
    if (status == PAYMENT_HELD && outcome->time_ns < hold->ends_ns) {
        return true;
    }
    outcome->owner = status == PAYMENT_RELEASED ? model->list[hold->newest - 1].id + 1
                                                : newest_capture(model, hold);
    return model_refuse(outcome, CODE_HOLD_ENDED, payment->follows, 0);
}

static enum field excess_field(const struct model *model, const struct model_payment *payment,
                               const struct model_posted *original, enum field field)
{
    return payment->all_captures && newest_capture(model, original) == 0 ? FIELD_ALL_CAPTURES
                                                                         : field;
}

/* Gives a payment with one total the amounts of its legs. */
static bool divide(const struct model *model, const struct model_posted *original,
                   struct model_payment *payment, struct model_outcome *outcome)
{
    const u128 total = payment->legs[0].amount;
    u128 sum = 0;
    left_for(model, payment, original, payment->legs);
    for (uint32_t i = 0; i < original->legs_count; i++) {
        sum += payment->legs[i].amount;
    }
    if (total > sum) {
        outcome->available = (i128)sum;
        outcome->needed = total;
        outcome->owner = payment->original;
        return model_refuse(outcome, CODE_EXCEEDS_ORIGINAL,
                            excess_field(model, payment, original, FIELD_AMOUNTS), 0);
    }
    model_divide(total, payment->legs, original->legs_count);
    return true;
}

/* From here on a raise is judged like a hold of the added amounts. */
static bool raise_whole(const struct model *model, const struct model_payment *payment,
                        const struct model_posted *hold, struct model_payment *whole)
{
    model_left(model, hold, hold->newest, whole->legs);
    for (uint32_t i = 0; i < hold->legs_count; i++) {
        whole->legs[i].amount = payment->amounts_given ? payment->legs[i].amount : 0;
        whole->legs[i].currency = MODEL_NONE;
        whole->legs[i].up_to = false;
    }
    whole->hold_seconds = 1;
    return true;
}

static bool check_left(const struct model *model, const struct model_payment *payment,
                       const struct model_posted *original, struct model_payment *whole,
                       struct model_outcome *outcome)
{
    u128 sum = 0;
    struct model_leg lefts[LEGS_MAX];
    left_for(model, payment, original, lefts);
    for (uint32_t i = 0; i < original->legs_count; i++) {
        const struct model_leg *leg = &original->legs[i];
        const bool back = payment->follows == FIELD_REFUND;
        const u128 left = lefts[i].amount;
        const u128 amount = payment->amounts_given ? payment->legs[i].amount : left;
        whole->legs[i] = (struct model_leg){.debit = back ? leg->credit : leg->debit,
                                            .credit = back ? leg->debit : leg->credit,
                                            .currency = MODEL_NONE,
                                            .amount = amount};
        sum += amount;
        if (amount > left) {
            outcome->available = (i128)left;
            outcome->needed = amount;
            outcome->owner = payment->original;
            return model_refuse(outcome, CODE_EXCEEDS_ORIGINAL,
                                excess_field(model, payment, original, FIELD_AMOUNTS), i);
        }
    }
    if (sum == 0) {
        outcome->needed = original->legs[0].amount;
        outcome->owner = payment->original;
        return model_refuse(outcome, CODE_EXCEEDS_ORIGINAL,
                            excess_field(model, payment, original, payment->follows), 0);
    }
    return true;
}

bool model_follow_whole(const struct model *model, const struct model_payment *payment,
                        struct model_payment *whole, struct model_outcome *outcome)
{
    const struct model_record *kept = &model->records[payment->original - 1];
    const struct model_posted *original = model_posted_payment(model, payment->original - 1);
    const enum payment_status wait = kept->outcome.wait.status;
    if (original == NULL || wait == PAYMENT_PENDING || payment_turned_down(wait)) {
        return model_refuse(outcome,
                            kept->payment == NULL ? CODE_PAYMENT_NOT_FOUND : CODE_ORIGINAL_DIFFERS,
                            payment->follows, 0);
    }
    if (!fits(payment, original)) {
        return refuse_kind(model, payment, original, outcome);
    }
    const bool divides = model_divides(model, payment, original->legs_count,
                                       model_has_one_payer(original->legs, original->legs_count));
    if (payment->amounts_given && payment->legs_count != original->legs_count && !divides) {
        return model_refuse(outcome, CODE_ORIGINAL_DIFFERS, FIELD_AMOUNTS, 0);
    }
    if (payment->follows != FIELD_REFUND && !check_held(model, payment, original, outcome)) {
        return false;
    }
    *whole = *payment;
    whole->legs_count = original->legs_count;
    if (payment->follows == FIELD_RAISE) {
        return raise_whole(model, payment, original, whole);
    }
    return (!divides || divide(model, original, whole, outcome)) &&
           check_left(model, whole, original, whole, outcome);
}

/* ---- what is held -------------------------------------------------------------------------- */

u128 model_held(const struct model_account *account)
{
    return account->debit_normal ? account->credits_held : account->debits_held;
}

void model_hold(struct model_books *books, const struct model_leg *legs, uint32_t count, bool back)
{
    for (uint32_t i = 0; i < count; i++) {
        const u128 amount = back ? 0 - legs[i].amount : legs[i].amount;
        books->accounts[legs[i].debit].debits_held += amount;
        books->accounts[legs[i].credit].credits_held += amount;
        books->currencies[books->accounts[legs[i].debit].currency].held += amount;
    }
}

uint64_t model_end(struct model *model, int64_t time_ns, uint64_t id)
{
    struct model_posted *next = NULL;
    uint64_t open = 0;
    for (uint64_t i = 0; i < model->holds_count; i++) {
        struct model_posted *hold = &model->list[model->holds[i]];
        if (status_of(model, hold) != PAYMENT_HELD) {
            continue;
        }
        model->holds[open] = model->holds[i];
        open++;
        const bool first = next == NULL || hold->ends_ns < next->ends_ns;
        next = (id != 0 ? hold->id == id : first) ? hold : next;
    }
    model->holds_count = open;
    assert_non_null(next);
    assert_true(next->ends_ns <= time_ns);
    model->seq++;
    next->expired_seq = model->seq;
    next->expired_ns = time_ns;
    struct model_leg left[LEGS_MAX];
    model_left(model, next, next->newest, left);
    model_hold(&model->books, left, next->legs_count, true);
    for (uint32_t i = 0; i < next->legs_count; i++) {
        model->books.accounts[next->legs[i].debit].entries++;
        model->books.accounts[next->legs[i].credit].entries++;
    }
    return next->id;
}
