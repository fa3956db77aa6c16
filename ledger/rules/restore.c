/* Finds what was counted in the records of a hold and its raises, so it needs no table. */
#include "ledger/rules/restore.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/rule.h"
#include "ledger/rules/limit.h"

#include <stddef.h>

/* What the walk needs to know of a mandate or rule. */
struct limit {
    uint64_t seq;
    enum period per;
    bool is_mandate;
    bool restores; /* and is live */
};

/* Each raise may name the same limits, so their rows are read, and their counters lowered, once. */
struct restoring {
    struct view *view;
    struct decision *decision; /* of the payment that ends the hold or the wait */
    bool unapproved;           /* it ends a wait */
    uint32_t legs_count;
    uint32_t mandates_count; /* in decision->counted */
    u128 *lowered; /* of each leg: what later lowerings have freed of the raises still to visit */
    uint32_t limits_count;
    struct limit limits[COVERS_MAX];
    /* For each place of decision->counted: the legs that get something back, and how much. */
    uint64_t legs[COVERS_MAX];
    u128 (*amounts)[LEGS_MAX];
};

static bool is_nothing(const u128 amounts[LEGS_MAX], uint32_t count)
{
    u128 any = 0;
    for (uint32_t i = 0; i < count; i++) {
        any |= amounts[i];
    }
    return any == 0;
}

static bool limit_find(struct restoring *restoring, uint64_t seq, struct limit *limit)
{
    for (uint32_t i = 0; i < restoring->limits_count; i++) {
        if (restoring->limits[i].seq == seq) {
            *limit = restoring->limits[i];
            return true;
        }
    }
    struct rule rule;
    if (!state_rule(restoring->view, seq, &rule)) {
        return false;
    }
    const bool restores = restoring->unapproved ? rule.restores_unapproved
                                                : rule.restores || MUTANT("every-limit-restores");
    *limit =
        (struct limit){.seq = seq,
                       .per = rule.per,
                       .is_mandate = rule.holder != 0,
                       .restores = restores && rule_is_live(&rule, restoring->decision->time_ns)};
    if (restoring->limits_count < COVERS_MAX) {
        restoring->limits[restoring->limits_count++] = *limit;
    }
    return true;
}

/*
 * Adds the legs to decision->counted, and notes their amounts. It does neither if that list has as
 * many mandates as one payment may change.
 */
static void cover_add(struct restoring *restoring, const struct limit *limit,
                      const struct payment *freed, uint64_t legs)
{
    struct covers *counted = &restoring->decision->counted;
    uint32_t place = 0;
    while (place < counted->count && counted->list[place].seq != limit->seq) {
        place++;
    }
    if (place == counted->count) {
        if (place == COVERS_MAX ||
            (limit->is_mandate && restoring->mandates_count == IN_FORCE_MAX)) {
            return;
        }
        restoring->mandates_count += limit->is_mandate ? 1 : 0;
        covers_add(counted, limit->seq, legs);
    }
    counted->list[place].legs |= legs;
    for (uint32_t i = 0; i < freed->legs_count; i++) {
        const u128 before = restoring->legs[place] != 0 ? restoring->amounts[place][i] : 0;
        restoring->amounts[place][i] =
            before + ((legs & leg_bit(i)) != 0 ? freed->legs[i].amount : 0);
    }
    restoring->legs[place] |= legs;
}

static void counters_lower(struct restoring *restoring, const struct rule *rule,
                           const struct payment *freed, uint64_t legs)
{
    while (legs != 0) {
        const struct share share = share_take(rule, freed, &legs);
        uint8_t key[COUNTER_KEY_BYTES];
        struct counter counter;
        state_counter(restoring->view, rule->seq, share.account, &counter);
        if (counter.used < share.amount || counter.resets_ns <= restoring->decision->time_ns) {
            view_fail(restoring->view, STATUS_CORRUPT); /* the counter's row is outdated */
            return;
        }
        counter.used -= share.amount;
        counter.changed_seq = restoring->decision->seq;
        view_put(restoring->view, TABLE_COUNTERS, counter_key(key, rule->seq, share.account),
                 &counter);
    }
}

/* Notes that the legs of `freed` return to the limits that counted them at `then_ns`. */
static void covers_restore(struct restoring *restoring, const struct covers *counted,
                           int64_t then_ns, const struct payment *freed)
{
    const int64_t now_ns = restoring->decision->time_ns;
    const int64_t counted_ns = MUTANT("restores-into-later-period") ? now_ns : then_ns;
    const uint64_t moving = legs_moving(freed);
    restoring->view->rows_read += counted->count * freed->legs_count / WORK_MATCHES_PER_ROW;
    for (uint32_t i = 0; i < counted->count; i++) {
        const uint64_t legs = counted->list[i].legs & moving;
        struct limit limit;
        if (legs != 0 && limit_find(restoring, counted->list[i].seq, &limit) && limit.restores &&
            now_ns < period_resets_ns(limit.per, counted_ns)) {
            cover_add(restoring, &limit, freed, legs);
        }
    }
}

/* Lowers the counters by what was noted. All records of a hold have the accounts of `payment`. */
static void restoring_finish(struct restoring *restoring, const struct payment *payment)
{
    const struct covers *counted = &restoring->decision->counted;
    struct payment freed;
    memcpy(&freed, payment,
           offsetof(struct payment, legs) + payment->legs_count * sizeof(struct leg));
    for (uint32_t place = 0; place < counted->count; place++) {
        struct rule rule;
        if (restoring->legs[place] == 0 ||
            !state_rule(restoring->view, counted->list[place].seq, &rule)) {
            continue;
        }
        for (uint32_t i = 0; i < freed.legs_count; i++) {
            /* NOLINTNEXTLINE(clang-analyzer-core.uninitialized.Assign): set with legs[place] */
            freed.legs[i].amount = restoring->amounts[place][i];
        }
        counters_lower(restoring, &rule, &freed, restoring->legs[place]);
    }
}

static u128 take(u128 *from, u128 wanted)
{
    const u128 taken = wanted < *from ? wanted : *from;
    *from -= taken;
    return taken;
}

/*
 * Takes from `rest` what a raise at seq still reserves, and restores that. Returns the
 * seq of the hold's follower before this one, or 0.
 */
static uint64_t record_restore(struct restoring *restoring, uint64_t seq, u128 rest[LEGS_MAX])
{
    struct decision then;
    struct command command;
    struct payment *freed = &command.payment;
    struct text form;
    restoring->view->walked_records++;
    if (!state_record(restoring->view, seq, &then, &form)) {
        return 0;
    }
    struct reader reader = reader_of(form.data, form.size);
    if (command_read(&reader, &command, NULL) != STATUS_OK || command.kind != COMMAND_PAYMENT ||
        freed->legs_count != restoring->legs_count) {
        view_fail(restoring->view, STATUS_CORRUPT);
        return 0;
    }
    for (uint32_t i = 0; i < freed->legs_count; i++) {
        const bool lowers = freed->kind == KIND_LOWER && !MUTANT("lowered-restored-twice");
        restoring->lowered[i] += lowers ? freed->legs[i].amount : 0;
        u128 reserved = payment_reserves(freed) ? freed->legs[i].amount : 0;
        reserved -= take(&restoring->lowered[i], reserved);
        freed->legs[i].amount = take(&rest[i], reserved);
    }
    covers_restore(restoring, &then.counted, then.time_ns, freed);
    return then.follower_before;
}

static uint32_t mandates_counted(struct view *view, const struct covers *counted)
{
    uint32_t count = 0;
    struct rule rule;
    for (uint32_t i = 0; i < counted->count && state_rule(view, counted->list[i].seq, &rule); i++) {
        count += rule.holder != 0 ? 1 : 0;
    }
    return count;
}

static u128 amount_freed(const struct payment *payment, const u128 held[LEGS_MAX], uint32_t leg)
{
    const bool captures = payment->kind == KIND_CAPTURE && !MUTANT("captured-is-restored");
    const u128 amount = payment->legs[leg].amount;
    return payment->kind == KIND_LOWER ? amount
           : !captures                 ? held[leg]
           : amount < held[leg]        ? held[leg] - amount
                                       : 0;
}

/* The record at which the walk back begins; 0: the hold was neither raised nor lowered. */
static uint64_t walk_start(const struct followed *followed)
{
    return followed->raise_seq > followed->lower_seq ? followed->raise_seq : followed->lower_seq;
}

bool restore_is_long(struct view *view, const struct uuid *hold)
{
    struct followed followed;
    uint64_t seq = 0;
    if (!state_payment_seq(view, hold, &seq)) {
        return false;
    }
    state_followed(view, seq, 0, &followed);
    seq = followed.raise_seq != 0 && followed.status == PAYMENT_PLAIN ? walk_start(&followed) : 0;
    uint32_t changes = 0;
    for (uint32_t records = 1; seq != 0; records++) {
        struct decision then;
        struct command command;
        struct text form;
        if (!state_record(view, seq, &then, &form)) {
            return false;
        }
        struct reader reader = reader_of(form.data, form.size);
        const bool is_refund = command_read(&reader, &command, NULL) == STATUS_OK &&
                               command.payment.kind == KIND_REFUND;
        changes += is_refund ? 0 : 1;
        if (changes > LONG_HOLD_CHANGES || records > LONG_HOLD_RECORDS) {
            return true;
        }
        seq = then.follower_before;
    }
    return false;
}

void restore_limits(struct view *view, const struct payment *payment, const struct original *hold,
                    const u128 held[LEGS_MAX], struct decision *decision)
{
    assert(payment_ends_hold(payment) || payment->kind == KIND_LOWER);
    if (!payment->force) {
        decision->counted.count = 0; /* a rebuild passes in what it will find here again */
    }
    if ((view->count[TABLE_RULES] | view->count[TABLE_MANDATES]) == 0) {
        return;
    }
    const struct followed *followed = &hold->followed;
    u128 lowered[LEGS_MAX] = {0};
    u128 amounts[COVERS_MAX][LEGS_MAX]; /* not zeroed: it is large */
    struct restoring restoring = {.view = view,
                                  .decision = decision,
                                  .legs_count = payment->legs_count,
                                  .lowered = lowered,
                                  .amounts = amounts};
    u128 of_raises[LEGS_MAX] = {0};
    struct payment of_hold; /* only its amounts */
    of_hold.legs_count = payment->legs_count;
    restoring.mandates_count = mandates_counted(view, &decision->counted);
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        u128 freed = amount_freed(payment, held, i);
        of_raises[i] = take(&freed, followed->raised[i] - followed->lowered_raises[i]);
        of_hold.legs[i].amount = take(&freed, hold->command.payment.legs[i].amount);
    }
    covers_restore(&restoring, &hold->counted, hold->time_ns, &of_hold);
    uint64_t seq = walk_start(followed);
    for (uint32_t i = 0;
         i < RESTORE_RECORDS_MAX && seq != 0 && !is_nothing(of_raises, payment->legs_count); i++) {
        seq = record_restore(&restoring, seq, of_raises);
    }
    restoring_finish(&restoring, payment);
}

void restore_unapproved(struct view *view, const struct payment *step, struct decision *decision)
{
    u128 amounts[COVERS_MAX][LEGS_MAX];
    struct restoring restoring = {
        .view = view, .decision = decision, .unapproved = true, .amounts = amounts};
    struct decision then;
    struct text form;
    assert(payment_turned_down(decision->wait.status));
    decision->counted.count = 0; /* as in restore_limits */
    if (state_record(view, decision->wait.first_seq, &then, &form)) {
        covers_restore(&restoring, &then.counted, then.time_ns, step);
        restoring_finish(&restoring, step);
    }
}
