/*
 * Decides what may follow a payment: nobody gets back more of a leg than it posted, and a hold ends
 * once.
 */
#include "ledger/rules/original.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/extras.h"
#include "ledger/model/level.h"
#include "ledger/rules/cards/total.h"
#include "ledger/rules/hold.h"
#include "ledger/rules/sight.h"

/* The hold is consulted at every level, so that `all_captures` is right for older holds too. */
static void hold_find(struct view *view, const struct payment *payment, struct original *original)
{
    const struct payment *first = &original->command.payment;
    original->hold = NULL;
    if (payment->kind != KIND_REFUND || original->code != CODE_OK) {
        return;
    }
    if (payment->all_captures && first->kind == KIND_HOLD) {
        original->hold = &original->followed;
        original->hold_seq = original->seq;
    } else if (first->kind == KIND_CAPTURE && !MUTANT("capture-refund-skips-hold")) {
        if (!state_payment_seq(view, &first->original, &original->hold_seq)) {
            view_fail(view, STATUS_CORRUPT);
            return;
        }
        original->hold = &original->hold_room;
        state_followed(view, original->hold_seq, first->legs_count, original->hold);
        if (original->hold->newest_seq < original->seq) {
            view_fail(view, STATUS_CORRUPT); /* the hold's row lacks this capture */
        }
    }
}

/* False where there is none, or after an error of the view. */
static bool original_find(struct view *view, const struct payment *payment,
                          struct original *original)
{
    struct payment_seen seen;
    if (!state_payment(view, &payment->original, &seen)) {
        return false;
    }
    struct reader reader = reader_of(seen.command.data, seen.command.size);
    if (command_read(&reader, &original->command, NULL) != STATUS_OK) {
        view_fail(view, STATUS_CORRUPT);
        return false;
    }
    original->seq = seen.now_seq;
    original->code =
        seen.code == CODE_APPROVAL_NEEDED && MUTANT("pending-is-followed") ? CODE_OK : seen.code;
    original->time_ns = seen.time_ns;
    original->has_waited = seen.now_seq != seen.seq;
    covers_copy(&original->counted, &seen.counted);
    struct payment *first = &original->command.payment;
    state_followed(view, seen.now_seq, first->legs_count, &original->followed);
    if (original->code != CODE_OK && (first->decided || (first->use_expiring && first->divided))) {
        /* The refusal of what follows a refused payment must not show its decided amounts. */
        payment_as_asked(first);
    }
    original->is_over = payment_is_forced_capture(payment) &&
                        original->followed.status != PAYMENT_PLAIN &&
                        !MUTANT("ended-hold-still-pays");
    hold_find(view, payment, original);
    return view->error == STATUS_OK;
}

/*
 * The same, if the viewer may see it. The command that was just read usually shows that. It is read
 * again if it was refused, and so can have borrowed names, or if it had approvers.
 */
static bool original_find_visible(struct view *view, const struct user *viewer,
                                  const struct payment *payment, struct original *original)
{
    return original_find(view, payment, original) &&
           (original->code == CODE_OK && !original->has_waited
                ? sight_takes_part(view, viewer, &original->command)
                : !sight_hides(view, viewer, &payment->original));
}

/* Payments and captures are refunded. Holds are captured, released, raised, lowered, or refunded
 * with `all_captures`. */
static bool is_of_kind(const struct payment *payment, const struct payment *original)
{
    return payment->kind == KIND_REFUND && !payment->all_captures
               ? payment_is_plain(original) || original->kind == KIND_CAPTURE
               : original->kind == KIND_HOLD;
}

/* A refund goes the other way. */
static struct leg leg_of(const struct payment *payment, const struct payment *original, uint32_t i)
{
    const struct ref debit = {.number = original->legs[i].debit.number};
    const struct ref credit = {.number = original->legs[i].credit.number};
    return (struct leg){.debit = payment->kind == KIND_REFUND ? credit : debit,
                        .credit = payment->kind == KIND_REFUND ? debit : credit};
}

/* A refund of a hold or of a capture gets at most what the hold has captured and not refunded. */
static u128 amount_left(const struct original *original, uint32_t leg)
{
    const struct followed *hold = original->hold;
    const u128 left = followed_left(&original->followed, &original->command.payment, leg);
    if (hold == NULL) {
        return original->is_over ? 0 : left;
    }
    const u128 captured = hold->taken[leg] + (MUTANT("held-is-refunded") ? left : 0);
    const u128 unrefunded = captured > hold->refunded[leg] ? captured - hold->refunded[leg] : 0;
    return hold == &original->followed || unrefunded < left ? unrefunded : left;
}

static int64_t end_of(const struct original *hold)
{
    return hold_ends_now_ns(&hold->followed, hold_ends_ns(&hold->command.payment, hold->time_ns));
}

/* What a payment that names no amount takes of a leg. */
static u128 amount_implied(const struct payment *payment, const struct original *original,
                           uint32_t leg)
{
    if (payment->kind == KIND_RAISE) {
        return 0;
    }
    /* The refusal of a hold that has ended shows the hold's own amounts. */
    return payment->kind == KIND_REFUND || original->followed.status == PAYMENT_PLAIN
               ? amount_left(original, leg)
               : original->command.payment.legs[leg].amount;
}

/* Returns how much of the payment's total can be divided (total_divide). */
static u128 shares_find(struct view *view, const struct payment *payment,
                        const struct original *original, int64_t time_ns, u128 shares[LEGS_MAX])
{
    const struct payment *first = &original->command.payment;
    u128 left[LEGS_MAX];
    for (uint32_t i = 0; i < first->legs_count; i++) {
        left[i] = payment->kind == KIND_RAISE ? 0 : amount_left(original, i);
    }
    return total_divide(view, payment, first, left, time_ns, shares);
}

void original_resolve(struct view *view, const struct user *viewer, struct payment *payment,
                      int64_t time_ns)
{
    struct original original;
    assert(payment_follows(payment) && !payment->has_legs);
    if (!original_find_visible(view, viewer, payment, &original)) {
        return;
    }
    const struct payment *first = &original.command.payment;
    const bool divides = total_is_divisible(view, payment, first);
    if (!is_of_kind(payment, first) || first->legs_count == 0 ||
        (payment->has_amounts && payment->legs_count != first->legs_count && !divides)) {
        return;
    }
    for (uint32_t i = 0; i < first->legs_count; i++) {
        if (first->legs[i].debit.number == 0 || first->legs[i].credit.number == 0) {
            return; /* it was refused: there was no such account, or payment */
        }
    }
    u128 shares[LEGS_MAX];
    if (divides) {
        payment->divided = true;
        payment->total = payment->legs[0].amount;
        (void)shares_find(view, payment, &original, time_ns, shares);
    }
    for (uint32_t i = 0; i < first->legs_count; i++) {
        const u128 amount = divides                ? shares[i]
                            : payment->has_amounts ? payment->legs[i].amount
                                                   : amount_implied(payment, &original, i);
        payment->legs[i] = leg_of(payment, first, i);
        payment->legs[i].amount = amount;
    }
    payment->legs_count = first->legs_count;
    payment->has_legs = true;
    payment->use_expiring = first->use_expiring;
}

static bool refuse(struct decision *decision, enum code code, enum field field)
{
    decision->code = code;
    decision->field = field;
    return false;
}

/* The leader filled them in from this original; no other may stand in the log. */
static bool legs_are_its_own(const struct payment *payment, const struct payment *first)
{
    bool same = payment->has_legs && payment->legs_count == first->legs_count &&
                payment->use_expiring == first->use_expiring;
    for (uint32_t i = 0; same && i < first->legs_count; i++) {
        const struct leg leg = leg_of(payment, first, i);
        same = payment->legs[i].debit.number == leg.debit.number &&
               payment->legs[i].credit.number == leg.credit.number;
    }
    return same;
}

/* A leader with an outdated row of table `followed` fills in other amounts than these. */
static bool amounts_are_implied(const struct payment *payment, const struct original *original)
{
    bool same = true;
    for (uint32_t i = 0; same && i < payment->legs_count; i++) {
        same = payment->legs[i].amount == amount_implied(payment, original, i);
    }
    return same;
}

static bool total_is_left(struct view *view, const struct payment *payment,
                          const struct original *original, struct decision *decision)
{
    u128 shares[LEGS_MAX] = {0};
    bool same = total_is_divisible(view, payment, &original->command.payment);
    const u128 left = same ? shares_find(view, payment, original, decision->time_ns, shares) : 0;
    for (uint32_t i = 0; same && i < payment->legs_count; i++) {
        same = payment->legs[i].amount == shares[i];
    }
    /* Nothing says which leg an excess belongs to. */
    if (!same || (payment->total > left && payment_is_forced_capture(payment))) {
        return refuse(decision, CODE_ORIGINAL_DIFFERS, FIELD_AMOUNTS);
    }
    if (payment->total > left || (payment->total == left && payment->kind == KIND_LOWER)) {
        decision->available = (i128)left;
        decision->needed = payment->total;
        return refuse(decision, CODE_EXCEEDS_ORIGINAL, FIELD_AMOUNTS);
    }
    return true;
}

/* Each leg for itself: else money of one payee would be given back by another. */
static bool has_left(const struct payment *payment, const struct original *original,
                     struct decision *decision)
{
    u128 any = 0;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const u128 left = amount_left(original, i);
        const u128 amount = payment->legs[i].amount;
        any |= amount;
        if (amount > left && !(i > 0 && MUTANT("one-leg-is-bound"))) {
            decision->leg = i;
            decision->available = (i128)left;
            decision->needed = amount;
            return refuse(decision, CODE_EXCEEDS_ORIGINAL, FIELD_AMOUNTS);
        }
    }
    if (any == 0) {
        /* All that is left was asked for, and that is nothing. */
        decision->needed = original->command.payment.legs[0].amount;
        return refuse(decision, CODE_EXCEEDS_ORIGINAL, payment_kind_field(payment));
    }
    return true;
}

/* To free all of a hold is to release it. The refusal names the first leg with an amount. */
static bool keeps_some(const struct payment *lower, const struct original *hold,
                       struct decision *decision)
{
    uint32_t first = 0;
    for (uint32_t i = lower->legs_count; i-- > 0;) {
        if (lower->legs[i].amount < amount_left(hold, i) || MUTANT("lower-frees-all")) {
            return true;
        }
        first = lower->legs[i].amount > 0 ? i : first;
    }
    decision->leg = first;
    decision->needed = lower->legs[first].amount;
    decision->available = (i128)decision->needed;
    return refuse(decision, CODE_EXCEEDS_ORIGINAL, FIELD_AMOUNTS);
}

/*
 * A leg with all its raises and its excess is still an amount, whatever was lowered of it. For a
 * raise of a leg that was never lowered, hold_allows checks this.
 */
static bool gross_fits(const struct payment *payment, const struct original *hold,
                       struct decision *decision)
{
    const struct followed *followed = &hold->followed;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const u128 gross =
            followed_whole(followed, &hold->command.payment, i) + followed->lowered[i];
        const u128 left = payment->kind == KIND_RAISE ? 0 : amount_left(hold, i);
        const u128 amount = payment->legs[i].amount;
        if (amount > left && gross + amount - left >= AMOUNT_LIMIT &&
            (payment->kind == KIND_CAPTURE || followed->lowered[i] > 0)) {
            decision->leg = i;
            decision->needed = amount;
            decision->available = (i128)(AMOUNT_LIMIT - 1 + left) - (i128)gross;
            return refuse(decision, CODE_OVERFLOW, FIELD_AMOUNT);
        }
    }
    return true;
}

static bool amounts_fit(struct view *view, const struct payment *payment,
                        const struct original *original, struct decision *decision)
{
    if (payment->divided && !total_is_left(view, payment, original, decision)) {
        return false;
    }
    if (payment->kind == KIND_RAISE || payment_is_forced_capture(payment)) {
        return gross_fits(payment, original, decision);
    }
    return payment->divided ||
           (has_left(payment, original, decision) &&
            (payment->kind != KIND_LOWER || keeps_some(payment, original, decision)));
}

/* The newest capture of a hold, or else its release; none where it ran out. */
static void name_ender(struct view *view, const struct followed *followed,
                       struct decision *decision)
{
    if (followed->capture_seq != 0) {
        (void)state_payment_id(view, followed->capture_seq, &decision->payment);
    } else if (followed->status == PAYMENT_CAPTURED || followed->status == PAYMENT_RELEASED) {
        (void)state_payment_id(view, followed->newest_seq, &decision->payment);
    }
}

/* At its end it is over, whether the leader has come to it yet or not. */
static bool is_still_held(struct view *view, const struct payment *payment,
                          const struct original *original, struct decision *decision)
{
    const int64_t ends_ns = end_of(original);
    const bool past = decision->time_ns >= ends_ns + (MUTANT("ends-late") ? 1 : 0);
    if (original->followed.status == PAYMENT_PLAIN && past == (payment->kind == KIND_END)) {
        return true;
    }
    name_ender(view, &original->followed, decision);
    return refuse(decision, CODE_HOLD_ENDED, payment_kind_field(payment));
}

static void held_fill(const struct payment *payment, const struct original *original,
                      u128 held[LEGS_MAX])
{
    const bool forgets = payment->kind == KIND_END && MUTANT("expiry-returns-first-amount");
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const u128 first = original->command.payment.legs[i].amount;
        held[i] = payment->kind == KIND_RAISE
                      ? followed_whole(&original->followed, &original->command.payment, i)
                  : forgets ? first
                            : amount_left(original, i);
    }
}

bool original_allows(struct view *view, const struct user *viewer, const struct payment *payment,
                     struct decision *decision, struct original *original, u128 held[LEGS_MAX])
{
    const enum field field = payment_kind_field(payment);
    if (!original_find_visible(view, viewer, payment, original)) {
        return refuse(decision, CODE_PAYMENT_NOT_FOUND, field);
    }
    const struct payment *first = &original->command.payment;
    if (original->code == CODE_OK && payment->all_captures && first->kind != KIND_HOLD) {
        return refuse(decision, CODE_ORIGINAL_DIFFERS, FIELD_ALL_CAPTURES);
    }
    if (original->code != CODE_OK || !is_of_kind(payment, first)) {
        /* Who names a hold to be refunded means its capture. */
        if (original->followed.status == PAYMENT_CAPTURED || original->followed.capture_seq != 0) {
            name_ender(view, &original->followed, decision);
        }
        return refuse(decision, CODE_ORIGINAL_DIFFERS, field);
    }
    if (!legs_are_its_own(payment, first)) {
        return refuse(decision, CODE_ORIGINAL_DIFFERS, FIELD_AMOUNTS);
    }
    if (!payment->has_amounts && view_level(view) >= LEVEL_LEADER_CHECKED &&
        !amounts_are_implied(payment, original)) {
        return refuse(decision, CODE_INTERNAL, FIELD_NONE);
    }
    if (payment->kind != KIND_REFUND && !payment_is_forced_capture(payment) &&
        !(payment->force && MUTANT("forced-raise-revives")) &&
        !is_still_held(view, payment, original, decision)) {
        return false;
    }
    held_fill(payment, original, held);
    const bool fits = amounts_fit(view, payment, original, decision);
    if (!fits && decision->code == CODE_EXCEEDS_ORIGINAL && payment->all_captures &&
        original->followed.status != PAYMENT_CAPTURED && original->followed.capture_seq == 0) {
        decision->field = FIELD_ALL_CAPTURES;
    }
    return fits;
}

void original_recall(struct view *view, const struct payment *payment, struct original *original,
                     u128 held[LEGS_MAX])
{
    if (!original_find(view, payment, original) ||
        original->command.payment.legs_count != payment->legs_count) {
        view_fail(view, STATUS_CORRUPT); /* it was there when this was decided */
        return;
    }
    held_fill(payment, original, held);
}

/* An extension never shortens a hold, and ends at most HOLD_SECONDS_MAX after it was made. */
static void hold_raise(struct view *view, const struct payment *raise, struct original *hold,
                       struct decision *decision)
{
    struct followed *followed = &hold->followed;
    const int64_t before_ns = end_of(hold);
    const int64_t latest_ns = seconds_later_ns(hold->time_ns, HOLD_SECONDS_MAX);
    int64_t ends_ns = raise->extends ? seconds_later_ns(decision->time_ns, raise->hold_seconds) : 0;
    ends_ns = ends_ns < latest_ns ? ends_ns : latest_ns;
    if (ends_ns > before_ns) {
        state_due_delete(view, before_ns, hold->seq);
        state_due_put(view, ends_ns, hold->seq);
    }
    followed->ends_ns = ends_ns > before_ns ? ends_ns : before_ns;
    followed->raise_seq = decision->seq;
    decision->ends_ns = followed->ends_ns;
    for (uint32_t i = 0; i < raise->legs_count; i++) {
        followed->raised[i] += raise->legs[i].amount;
    }
}

/* The newest raises are freed first, and the hold's own amount last. */
static void hold_lower(const struct payment *lower, struct original *hold, uint64_t seq)
{
    struct followed *followed = &hold->followed;
    followed->ends_ns = end_of(hold);
    followed->lower_seq = seq;
    for (uint32_t i = 0; i < lower->legs_count; i++) {
        const u128 amount = lower->legs[i].amount;
        const u128 raises = followed->raised[i] - followed->lowered_raises[i];
        followed->lowered[i] += amount;
        followed->lowered_raises[i] += MUTANT("lower-frees-oldest") ? 0
                                       : amount < raises            ? amount
                                                                    : raises;
    }
}

/* Ends the hold, unless a capture keeps a rest. Once anything is captured, it ends as captured. */
static void hold_take(struct view *view, const struct payment *payment, struct original *hold,
                      uint64_t seq)
{
    struct followed *followed = &hold->followed;
    u128 kept = 0;
    for (uint32_t i = 0; payment->keep && i < payment->legs_count; i++) {
        kept |= amount_left(hold, i);
    }
    if (payment->kind == KIND_CAPTURE &&
        (payment->keep || payment->force || followed->ends_ns != 0)) {
        followed->ends_ns = end_of(hold);
        followed->capture_seq = seq;
    }
    /* A hold that has ended keeps its status, since its reference may have another owner now. */
    if (kept == 0 &&
        (followed->status == PAYMENT_PLAIN || !payment->force || MUTANT("late-capture-revives"))) {
        const bool captured = payment->kind == KIND_CAPTURE ||
                              (followed->capture_seq != 0 && !MUTANT("part-frees-reference"));
        followed->status = captured ? PAYMENT_CAPTURED : payment_kinds[payment->kind].status;
        state_due_delete(view, end_of(hold), hold->seq);
    }
}

/* Writes the original's row, and that of its hold if a refund has changed it. */
static void original_put(struct view *view, struct original *original, uint64_t seq)
{
    if (original->hold != NULL) {
        original->hold->refund_seq = seq;
    }
    if (original->hold == &original->hold_room) {
        state_followed_put(view, original->hold_seq, original->hold);
    }
    state_followed_put(view, original->seq, &original->followed);
}

static void hold_refund(struct followed *hold, const struct payment *refund, bool pending)
{
    if (hold->capture_seq == 0 && hold->status == PAYMENT_CAPTURED) {
        hold->capture_seq = hold->newest_seq; /* refunds may follow the one capture now */
    }
    for (uint32_t i = 0; i < refund->legs_count; i++) {
        hold->refunded[i] += refund->legs[i].amount;
        hold->refunding[i] += pending ? refund->legs[i].amount : 0;
    }
}

void original_follow(struct view *view, const struct payment *payment, struct original *original,
                     struct decision *decision)
{
    assert(payment->has_legs);
    if (view->error != STATUS_OK) {
        return;
    }
    struct followed *followed = &original->followed;
    const bool pending = decision->wait.status == PAYMENT_PENDING;
    if (original->hold != NULL) {
        hold_refund(original->hold, payment, pending);
    }
    decision->follower_before = followed->newest_seq;
    followed->newest_seq = decision->seq;
    const bool takes =
        payment->kind != KIND_RAISE && payment->kind != KIND_LOWER && !payment->all_captures;
    for (uint32_t i = 0; takes && i < payment->legs_count; i++) {
        /* Before an atomic batch is judged its refunds may add up to more than there is. */
        const u128 amount = payment_releases(payment) ? 0 : payment->legs[i].amount;
        const u128 taken = followed->taken[i] + amount;
        if (payment_is_forced_capture(payment) && amount > amount_left(original, i)) {
            followed->excess[i] += amount - amount_left(original, i);
        }
        followed->taken[i] = taken < STORED_AMOUNT_LIMIT ? taken : STORED_AMOUNT_LIMIT - 1;
        followed->pending[i] += pending ? amount : 0;
    }
    if (payment->kind == KIND_RAISE) {
        hold_raise(view, payment, original, decision);
    } else if (payment->kind == KIND_LOWER) {
        hold_lower(payment, original, decision->seq);
    } else if (payment->kind != KIND_REFUND) {
        hold_take(view, payment, original, decision->seq);
    }
    original_put(view, original, decision->seq);
}

/* False if less is pending than the refund has. */
static bool pending_settle(const struct payment *refund, bool posted, u128 *taken, u128 *pending)
{
    for (uint32_t i = 0; i < refund->legs_count; i++) {
        const u128 amount = refund->legs[i].amount;
        if (amount > pending[i]) {
            return false;
        }
        pending[i] -= amount;
        taken[i] -= posted ? 0 : amount;
    }
    return true;
}

void original_settle(struct view *view, const struct payment *refund,
                     const struct decision *decision)
{
    const bool posted = decision->wait.status == PAYMENT_APPROVED;
    struct original original;
    struct followed *followed = &original.followed;
    if (!original_find(view, refund, &original) || followed->newest_seq == 0 ||
        (!refund->all_captures &&
         !pending_settle(refund, posted, followed->taken, followed->pending)) ||
        (original.hold != NULL &&
         !pending_settle(refund, posted || MUTANT("rejected-refund-stays"), original.hold->refunded,
                         original.hold->refunding))) {
        view_fail(view, STATUS_CORRUPT);
        return;
    }
    original_put(view, &original, decision->seq);
}

bool original_gave_reference_back(struct view *view, uint64_t seq)
{
    struct followed followed;
    state_followed(view, seq, 0, &followed);
    return payment_came_to_nothing(followed.status);
}

void original_end(struct view *view, uint64_t seq, struct command *end)
{
    struct payment *payment = &end->payment;
    end->kind = COMMAND_PAYMENT;
    end->sender = (struct sender){0};
    *payment = (struct payment){.kind = KIND_END};
    if (state_payment_id(view, seq, &payment->id)) {
        payment->original = payment->id;
        original_resolve(view, NULL, payment, 0); /* only a total depends on the time */
    }
    if (!payment->has_legs) {
        view_fail(view, STATUS_CORRUPT); /* a row of table due led here */
    }
}
