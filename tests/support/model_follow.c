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

bool model_follower_posts(enum field follows)
{
    return follows != FIELD_RELEASE && follows != FIELD_RAISE && follows != FIELD_LOWER;
}

void model_left(const struct model *model, const struct model_posted *original, uint64_t place,
                struct model_leg left[LEGS_MAX])
{
    memcpy(left, original->legs, original->legs_count * sizeof(*left));
    for (uint32_t i = 0; i < original->legs_count; i++) {
        u128 taken = 0;
        left[i].excess = left[i].lowered = 0;
        for (uint64_t at = place; at != 0; at = model->list[at - 1].before) {
            const enum field follows = model->list[at - 1].follows;
            const struct model_leg *leg = &model->list[at - 1].legs[i];
            const bool takes =
                follows != FIELD_RAISE && (follows != FIELD_REFUND || original->ends_ns == 0);
            left[i].amount += follows == FIELD_RAISE ? leg->amount : leg->excess;
            left[i].lowered += follows == FIELD_LOWER ? leg->amount : 0;
            taken += takes ? leg->amount : 0;
        }
        assert_true(left[i].amount >= taken);
        left[i].before = left[i].amount;
        left[i].amount -= taken;
    }
}

/*
 * Goes through the life of one leg of a hold. The hold and each raise are a lot. A capture takes
 * from the oldest lots, and a lower from the newest.
 */
u128 model_freed(const struct model *model, const struct model_posted *part, uint32_t leg)
{
    enum { STEPS_MAX = 4096 };
    static const struct model_posted *steps[STEPS_MAX]; /* newest first, and the hold last */
    static u128 lots[STEPS_MAX];
    const struct model_posted *hold =
        part->follows == FIELD_RAISE ? &model->list[part->original - 1] : part;
    uint32_t count = 0;
    for (uint64_t at = hold->newest; at != 0; at = model->list[at - 1].before) {
        assert_true(count + 1 < STEPS_MAX);
        steps[count++] = &model->list[at - 1];
    }
    steps[count++] = hold;
    uint32_t own = 0;
    u128 lowered = 0;
    for (uint32_t i = count; i-- > 0;) {
        const bool lowers = steps[i]->follows == FIELD_LOWER;
        u128 rest = steps[i]->legs[leg].amount - steps[i]->legs[leg].excess;
        lots[i] = steps[i] == hold || steps[i]->follows == FIELD_RAISE ? rest : 0;
        own = steps[i] == part ? i : own;
        for (uint32_t k = i + 1; k < count && (lowers || steps[i]->follows == FIELD_CAPTURE); k++) {
            const uint32_t lot = lowers ? k : count + i - k;
            const u128 taken = rest < lots[lot] ? rest : lots[lot];
            lots[lot] -= taken;
            rest -= taken;
            lowered += lowers && steps[lot] == part ? taken : 0;
        }
    }
    return lowered + (model_status(model, hold->id) == PAYMENT_HELD ? 0 : lots[own]);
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

u128 model_excess(const struct model *model, const struct model_posted *hold, uint32_t leg)
{
    u128 sum = 0;
    for (uint64_t at = hold->newest; at != 0; at = model->list[at - 1].before) {
        sum += model->list[at - 1].legs[leg].excess;
    }
    return sum;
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
    for (uint32_t i = 0; payment->is_late && i < original->legs_count; i++) {
        left[i].amount = 0;
    }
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

/* The newest follower that changed what a hold holds; NULL: there is none. */
static const struct model_posted *newest_change(const struct model *model,
                                                const struct model_posted *hold)
{
    uint64_t at = hold->newest;
    while (at != 0 &&
           (model->list[at - 1].follows == FIELD_REFUND || model->list[at - 1].is_late)) {
        at = model->list[at - 1].before;
    }
    return at == 0 ? NULL : &model->list[at - 1];
}

static bool was_captured_in_time(const struct model *model, const struct model_posted *hold)
{
    uint64_t at = hold->newest;
    while (at != 0 &&
           (model->list[at - 1].follows != FIELD_CAPTURE || model->list[at - 1].is_late)) {
        at = model->list[at - 1].before;
    }
    return at != 0;
}

static enum payment_status status_of(const struct model *model, const struct model_posted *posted)
{
    if (posted->ends_ns == 0) {
        const bool is_plain = posted->follows == FIELD_NONE && !posted->swept &&
                              !posted->use_expiring && !posted->forced;
        return posted->follows == FIELD_RELEASE ? PAYMENT_RELEASED
               : posted->follows == FIELD_RAISE ? PAYMENT_RAISED
               : posted->follows == FIELD_LOWER ? PAYMENT_LOWERED
               : is_plain                       ? PAYMENT_PLAIN
                                                : PAYMENT_POSTED;
    }
    const struct model_posted *newest = newest_change(model, posted);
    bool open = posted->expired_seq == 0;
    if (open && newest != NULL) {
        struct model_leg left[LEGS_MAX];
        model_left(model, posted, posted->newest, left);
        open = newest->follows == FIELD_RAISE || newest->follows == FIELD_LOWER;
        for (uint32_t i = 0; i < posted->legs_count; i++) {
            open = open || (newest->keep && left[i].amount > 0);
        }
    }
    return open                                  ? PAYMENT_HELD
           : was_captured_in_time(model, posted) ? PAYMENT_CAPTURED
           : posted->expired_seq != 0            ? PAYMENT_EXPIRED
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
                                    .use_expiring = payment->use_expiring,
                                    .is_late = payment->is_late,
                                    .is_expiry = payment->is_expiry,
                                    .swept = model_is_sweep(payment),
                                    .forced = payment->force,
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
    return original->ends_ns == 0 && !original->is_expiry &&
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

/* A forced capture may follow a hold that has ended. */
static bool check_held(const struct model *model, const struct model_posted *hold,
                       struct model_payment *whole, struct model_outcome *outcome)
{
    const enum payment_status status = status_of(model, hold);
    whole->is_late = status != PAYMENT_HELD;
    if ((whole->force && whole->follows == FIELD_CAPTURE) ||
        (status == PAYMENT_HELD && outcome->time_ns < hold->ends_ns)) {
        return true;
    }
    outcome->owner = newest_capture(model, hold);
    if (outcome->owner == 0 && status == PAYMENT_RELEASED) {
        outcome->owner = newest_change(model, hold)->id + 1;
    }
    return model_refuse(outcome, CODE_HOLD_ENDED, whole->follows, 0);
}

static bool may_exceed(const struct model_payment *payment)
{
    return payment->force && payment->follows == FIELD_CAPTURE;
}

static enum field excess_field(const struct model *model, const struct model_payment *payment,
                               const struct model_posted *original, enum field field)
{
    return payment->all_captures && newest_capture(model, original) == 0 ? FIELD_ALL_CAPTURES
                                                                         : field;
}

/* Gives a payment with one total the amounts of its legs. */
static bool divide(const struct model *model, const struct model_books *books,
                   const struct model_posted *original, struct model_payment *whole,
                   struct model_outcome *outcome)
{
    const u128 total = whole->legs[0].amount;
    u128 sum = 0;
    left_for(model, whole, original, whole->legs);
    for (uint32_t i = 0; i < original->legs_count; i++) {
        sum += whole->legs[i].amount;
    }
    if (total > sum && may_exceed(whole)) {
        if (whole->use_expiring) {
            model_credit_take(books, total - sum, whole, outcome->time_ns);
        }
        return whole->use_expiring ||
               model_refuse(outcome, CODE_ORIGINAL_DIFFERS, FIELD_AMOUNTS, 0);
    }
    if (total > sum) {
        outcome->available = (i128)sum;
        outcome->needed = total;
        outcome->owner = whole->original;
        return model_refuse(outcome, CODE_EXCEEDS_ORIGINAL,
                            excess_field(model, whole, original, FIELD_AMOUNTS), 0);
    }
    if (model_has_one_payer(original->legs, original->legs_count)) {
        model_divide(total, whole->legs, original->legs_count);
    } else {
        model_take_in_order(total, whole->legs, original->legs_count,
                            whole->follows != FIELD_CAPTURE);
    }
    return true;
}

/* From here on a raise is judged like a hold of the added amounts. */
static void raise_whole(const struct model *model, const struct model_payment *payment,
                        const struct model_posted *hold, bool divides, struct model_payment *whole)
{
    model_left(model, hold, hold->newest, whole->legs);
    for (uint32_t i = 0; i < hold->legs_count; i++) {
        whole->legs[i].amount = payment->amounts_given && !divides ? payment->legs[i].amount : 0;
        whole->legs[i].currency = MODEL_NONE;
        whole->legs[i].up_to = false;
    }
    whole->hold_seconds = 1;
}

static bool check_left(const struct model *model, const struct model_posted *original,
                       struct model_payment *whole, struct model_outcome *outcome)
{
    u128 sum = 0;
    u128 sum_left = 0;
    struct model_leg lefts[LEGS_MAX];
    left_for(model, whole, original, lefts);
    for (uint32_t i = 0; i < original->legs_count; i++) {
        const struct model_leg *leg = &original->legs[i];
        const bool back = whole->follows == FIELD_REFUND;
        const u128 left = lefts[i].amount;
        const u128 amount = whole->amounts_given ? whole->legs[i].amount : left;
        whole->legs[i] = (struct model_leg){.debit = back ? leg->credit : leg->debit,
                                            .credit = back ? leg->debit : leg->credit,
                                            .currency = MODEL_NONE,
                                            .amount = amount,
                                            .excess = amount > left ? amount - left : 0,
                                            .before = lefts[i].before};
        sum += amount;
        sum_left += left;
        if (amount > left && !may_exceed(whole)) {
            outcome->available = (i128)left;
            outcome->needed = amount;
            outcome->owner = whole->original;
            return model_refuse(outcome, CODE_EXCEEDS_ORIGINAL,
                                excess_field(model, whole, original, FIELD_AMOUNTS), i);
        }
    }
    if (whole->follows == FIELD_LOWER && sum == sum_left) {
        uint32_t leg = 0;
        while (whole->legs[leg].amount == 0) {
            leg++;
        }
        outcome->needed = whole->short_form ? sum : whole->legs[leg].amount;
        outcome->available = (i128)outcome->needed;
        outcome->owner = whole->original;
        return model_refuse(outcome, CODE_EXCEEDS_ORIGINAL, FIELD_AMOUNTS,
                            whole->short_form ? 0 : leg);
    }
    if (sum == 0) {
        outcome->needed = original->legs[0].amount;
        outcome->owner = whole->original;
        return model_refuse(outcome, CODE_EXCEEDS_ORIGINAL,
                            excess_field(model, whole, original, whole->follows), 0);
    }
    return true;
}

/* A leg with its raises and its excess stays an amount. Other raises are checked with the funds. */
static bool check_gross(const struct model_payment *whole, struct model_outcome *outcome)
{
    for (uint32_t i = 0; i < whole->legs_count; i++) {
        const struct model_leg *leg = &whole->legs[i];
        const u128 room = AMOUNT_LIMIT - 1 - leg->before;
        if (model_fresh(whole, i) > room && (leg->excess > 0 || leg->lowered > 0)) {
            outcome->available = (i128)(room + leg->amount - model_fresh(whole, i));
            outcome->needed = leg->amount;
            const struct model_leg *shown = whole->use_expiring && whole->short_form
                                                ? &whole->legs[whole->legs_count - 1]
                                                : leg;
            outcome->about = (uint64_t)1 << shown->debit | (uint64_t)1 << shown->credit;
            return model_refuse(outcome, CODE_OVERFLOW, whole->follows, i);
        }
    }
    return true;
}

bool model_follow_whole(const struct model *model, const struct model_books *books,
                        const struct model_payment *payment, struct model_payment *whole,
                        struct model_outcome *outcome)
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
    const bool divides = model_divides(model, payment, kept);
    if (payment->amounts_given && payment->legs_count != original->legs_count && !divides) {
        return model_refuse(outcome, CODE_ORIGINAL_DIFFERS, FIELD_AMOUNTS, 0);
    }
    whole->legs_count = original->legs_count;
    whole->use_expiring = original->use_expiring;
    if (payment->follows != FIELD_REFUND && !check_held(model, original, whole, outcome)) {
        return false;
    }
    if (payment->follows == FIELD_RAISE) {
        raise_whole(model, payment, original, divides, whole);
        if (divides) {
            model_credit_take(books, payment->legs[0].amount, whole, outcome->time_ns);
        }
        return check_gross(whole, outcome);
    }
    return (!divides || divide(model, books, original, whole, outcome)) &&
           check_left(model, original, whole, outcome) && check_gross(whole, outcome);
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
    model_dues_update(&model->books, time_ns);
    return next->id;
}
