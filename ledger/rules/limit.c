/*
 * Decides whether a payment fits into all mandates and rules that cover it. Nothing is counted
 * before all of them have agreed. Only ledger/rules/restore.c gives anything back.
 */
#include "ledger/rules/limit.h"

#include "base/check.h"
#include "base/mutant.h"
#include "base/system/clock.h"
#include "ledger/model/level.h"
#include "ledger/model/rule.h"
#include "ledger/rules/sight.h"

/* Far above every limit, and far enough below 2^128 for one more payment. */
#define COUNT_MAX ((u128)1 << 127)

enum { SHARE_LEGS_PER_MATCH = 4 }; /* share_take passes so many in the time of one match */

/* The side of a leg that a rule limits. An expiring account pays as its main account. */
static uint32_t side_limited(const struct rule *rule, const struct payment *payment, uint32_t leg)
{
    return rule->each_credit ? 2 * leg + 1 : 2 * payment_party_leg(payment, leg);
}

static const struct account *account_at(const struct plan *plan, uint32_t side)
{
    return &plan->accounts[plan->side_account[side]];
}

static uint64_t account_counted(const struct rule *rule, const struct payment *payment,
                                uint32_t leg)
{
    const bool is_own = MUTANT("credit-has-own-counter") && !rule->each_credit;
    return payment_side(payment, is_own ? 2 * leg : side_limited(rule, payment, leg))->number;
}

struct share share_take(const struct rule *rule, const struct payment *payment, uint64_t *legs)
{
    assert(*legs != 0);
    struct share share = {.leg = (uint32_t)__builtin_ctzll(*legs)};
    assert(share.leg < payment->legs_count);
    share.account = rule->holder != 0 ? 0 : account_counted(rule, payment, share.leg);
    for (uint32_t i = share.leg; i < payment->legs_count; i++) {
        if ((*legs & leg_bit(i)) != 0 &&
            (rule->holder != 0 || account_counted(rule, payment, i) == share.account)) {
            share.amount += payment->legs[i].amount;
            *legs &= ~leg_bit(i);
        }
    }
    return share;
}

static int64_t window_time_ns(const struct decision *decision)
{
    return MUTANT("window-by-node-clock") ? clock_wall_ns(clock_system()) : decision->time_ns;
}

/* Adds to *matches the patterns of `except` that it may have compared. */
static uint64_t legs_covered(const struct rule *rule, const struct payment *payment,
                             const struct plan *plan, uint32_t *matches)
{
    uint64_t legs = 0;
    if (rule->exempt_forced &&
        (payment->kind == KIND_REFUND ? payment->force || MUTANT("every-refund-exempt")
                                      : payment->force && MUTANT("forced-payment-exempt"))) {
        return 0;
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const uint32_t party = MUTANT("credit-passes-rules") ? i : payment_party_leg(payment, i);
        const uint32_t side = 2 * party + (rule->each_credit ? 1 : 0);
        if (rule_counts(rule, account_at(plan, side))) {
            const struct account *other = account_at(plan, side ^ 1);
            legs |=
                rule_takes_other(rule, (struct text){other->id, other->id_size}) ? leg_bit(i) : 0;
            *matches += rule->except_count;
        }
    }
    return legs;
}

uint64_t legs_moving(const struct payment *payment)
{
    uint64_t legs = 0;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        legs |= payment->legs[i].amount > 0 ? leg_bit(i) : 0;
    }
    return legs;
}

/* Whether it counts a share of the payment without comparing it with `max`. */
static bool only_counts(const struct rule *rule, const struct payment *payment,
                        const struct plan *plan, uint32_t leg)
{
    if (rule->holder != 0) {
        return payment->kind == KIND_CAPTURE && !MUTANT("mandate-refuses-excess");
    }
    return (payment_forces_debit(payment) &&
            (rule->counts_forced || MUTANT("force-passes-rules"))) ||
           (rule->counts_all_tiers && !MUTANT("other-tiers-refused") &&
            !rule_applies(rule, account_at(plan, side_limited(rule, payment, leg))));
}

static bool refuse(const struct rule *rule, const struct share *share, u128 left,
                   struct decision *decision)
{
    decision->code = CODE_LIMIT_EXCEEDED;
    decision->field = FIELD_AMOUNT;
    decision->leg = share->leg;
    decision->rule = rule->seq;
    decision->available = (i128)left;
    decision->needed = share->amount;
    decision->counted.count = 0;
    return false;
}

/*
 * A balance rule against the legs that it covers. Only a payment that posts at once is netted: a
 * capture or an approval is never judged, and a capture can leave out the legs that pay.
 */
static bool balance_allows(struct view *view, const struct rule *rule,
                           const struct payment *payment, const struct plan *plan, uint64_t legs,
                           bool waits, struct decision *decision)
{
    const bool holds = payment_reserves(payment);
    const bool nets =
        (!holds || MUTANT("hold-is-netted")) && (!waits || MUTANT("pending-is-netted"));
    uint32_t matches = 0;
    legs &= legs_moving(payment);
    while (legs != 0) {
        struct share share = share_take(rule, payment, &legs);
        const uint32_t index = plan->side_account[2 * share.leg + 1];
        u128 debits = 0;
        u128 credits = 0;
        for (uint32_t i = 0; i < payment->legs_count; i++) {
            debits += plan->side_account[2 * i] == index ? payment->legs[i].amount : 0;
            credits += plan->side_account[2 * i + 1] == index ? payment->legs[i].amount : 0;
        }
        matches += 2 * payment->legs_count / SHARE_LEGS_PER_MATCH;
        /* The plan's copy has this payment already. */
        const i128 undone = (holds ? 0 : (i128)debits) - (i128)credits;
        const u128 room = rule_room(rule, &plan->accounts[index], undone);
        const u128 offset = nets ? debits : 0;
        if (share.amount > offset + room && !only_counts(rule, payment, plan, share.leg)) {
            share.amount -= offset;
            return refuse(rule, &share, room, decision);
        }
    }
    view->rows_read += matches / WORK_MATCHES_PER_ROW;
    return true;
}

/* One mandate or rule against the legs that it covers. False: it refuses them. */
static bool rule_allows(struct view *view, const struct rule *rule, const struct payment *payment,
                        const u128 *earlier, const struct plan *plan, uint64_t legs,
                        struct decision *decision, struct beyond *beyond)
{
    /* A limit per payment applies to a hold with all its raises, or all its captures. */
    const bool whole_hold = (payment->kind == KIND_RAISE || payment->kind == KIND_CAPTURE) &&
                            rule->per == PERIOD_PAYMENT;
    legs &= whole_hold ? UINT64_MAX : legs_moving(payment);
    uint32_t matches = 0;
    for (uint64_t rest = rule->has_max ? legs : 0; rest != 0;) {
        const uint64_t before = rest;
        struct share share = share_take(rule, payment, &rest);
        matches += (payment->legs_count - share.leg) / SHARE_LEGS_PER_MATCH;
        for (uint32_t i = 0; whole_hold && share.amount > 0 && i < payment->legs_count; i++) {
            share.amount += (before & ~rest & leg_bit(i)) != 0 ? earlier[i] : 0;
        }
        struct counter counter = {0};
        if (rule->per != PERIOD_PAYMENT) {
            state_counter(view, rule->seq, share.account, &counter);
        }
        if (MUTANT("tier-starts-afresh") && rule->has_tier &&
            counter.changed_seq <
                account_at(plan, side_limited(rule, payment, share.leg))->tier_seq) {
            counter.used = 0;
        }
        const bool dated = MUTANT("limit-by-effective-time") && payment->has_effective_at;
        const u128 left = counter_left(&counter, rule,
                                       dated ? payment->effective_at_ns : window_time_ns(decision));
        if (share.amount <= left || only_counts(rule, payment, plan, share.leg)) {
            continue;
        }
        if (rule->approvers_count > 0) {
            beyond->leg = beyond->count == 0 ? share.leg : beyond->leg;
            beyond->seqs[beyond->count++] = rule->seq;
            return true;
        }
        if (MUTANT("refused-counted")) {
            limits_count(view, payment, decision);
        }
        return refuse(rule, &share, left, decision);
    }
    view->rows_read += matches / WORK_MATCHES_PER_ROW;
    if (legs != 0 && rule->per != PERIOD_PAYMENT) {
        covers_add(&decision->counted, rule->seq, legs);
    }
    return true;
}

/* A simulation leaves no record, so it must not test the limits of a payee that is hidden. */
static uint64_t legs_received(const struct payment *payment, const struct plan *plan)
{
    if (payment->kind == KIND_REFUND && !MUTANT("refund-is-received")) {
        return 0;
    }
    uint64_t legs = UINT64_MAX;
    for (uint32_t i = 0; plan->simulated && i < payment->legs_count; i++) {
        const bool is_seen =
            sight_account(sight_viewer(plan->payer), text_of(account_at(plan, 2 * i + 1)->id));
        legs &= is_seen || MUTANT("simulation-probes-payee") ? UINT64_MAX : ~leg_bit(i);
    }
    return legs;
}

/*
 * The credit rules come last. A payer then cannot test them with a payment that its own limits
 * refuse anyway, and a balance rule knows whether the payment will wait.
 */
static bool rules_allow(struct view *view, const struct payment *payment, const u128 *earlier,
                        const struct plan *plan, struct decision *decision, struct beyond *beyond)
{
    struct rules room; /* not zeroed: it is large */
    const struct rules *rules = state_rules(view, &room);
    uint32_t matches = rules->count * payment->legs_count;
    const uint64_t received = legs_received(payment, plan);
    bool allowed = true;
    for (uint32_t i = 0; i < rules->count && allowed; i++) {
        const struct rule *rule = &rules->list[rules->order[i]];
        const uint64_t legs = legs_covered(rule, payment, plan, &matches) &
                              (rule->each_credit ? received : UINT64_MAX);
        if (legs == 0) {
            continue;
        }
        view->rows_read++;
        allowed = rule->per == PERIOD_BALANCE
                      ? balance_allows(view, rule, payment, plan, legs, beyond->count > 0, decision)
                      : rule_allows(view, rule, payment, earlier, plan, legs, decision, beyond);
    }
    view->rows_read += 1 + matches / WORK_MATCHES_PER_ROW;
    return allowed;
}

bool limits_allow(struct view *view, const struct payment *payment, const u128 *earlier,
                  const struct plan *plan, struct decision *decision, struct beyond *beyond)
{
    struct rule rule;
    assert(decision->code == CODE_OK && decision->counted.count == 0);
    beyond->count = 0;
    for (uint32_t i = 0; i < plan->mandates.count && !(i > 0 && MUTANT("one-mandate-counted"));
         i++) {
        const struct cover *cover = &plan->mandates.list[i];
        if (state_rule_of(view, TABLE_MANDATES, cover->seq, &rule) &&
            !rule_allows(view, &rule, payment, earlier, plan, cover->legs, decision, beyond)) {
            return false;
        }
    }
    return view->count[TABLE_RULES] == 0 ||
           (MUTANT("hold-passes-rule") && payment_holds(payment)) ||
           rules_allow(view, payment, earlier, plan, decision, beyond);
}

static uint64_t legs_counted(const struct covers *counted, uint64_t rule_seq)
{
    for (uint32_t i = 0; i < counted->count; i++) {
        if (counted->list[i].seq == rule_seq) {
            return counted->list[i].legs;
        }
    }
    return 0;
}

bool limits_were_passed(struct view *view, const struct payment *payment, uint64_t seq,
                        const struct covers *mandates)
{
    struct covers counted;
    bool passed = state_counted(view, seq, &counted);
    for (uint32_t i = 0; i < mandates->count && passed; i++) {
        struct rule mandate;
        uint64_t legs = mandates->list[i].legs;
        passed = state_rule_of(view, TABLE_MANDATES, mandates->list[i].seq, &mandate);
        if (passed && mandate.has_max) {
            passed =
                mandate.per == PERIOD_PAYMENT
                    ? share_take(&mandate, payment, &legs).amount <= mandate.max
                    : (legs & legs_moving(payment) & ~legs_counted(&counted, mandate.seq)) == 0;
        }
    }
    return passed;
}

void limits_refuse_beyond(const struct beyond *beyond, struct decision *decision)
{
    assert(beyond->count > 0);
    decision->code = CODE_APPROVAL_NEEDED;
    decision->field = FIELD_AMOUNT;
    decision->leg = beyond->leg;
    decision->rule = beyond->seqs[0];
    decision->counted.count = 0;
}

static void share_count(struct view *view, const struct rule *rule, const struct share *share,
                        const struct decision *decision)
{
    const int64_t time_ns = window_time_ns(decision);
    uint8_t key[COUNTER_KEY_BYTES];
    struct counter counter;
    state_counter(view, rule->seq, share->account, &counter);
    if (time_ns >= counter.resets_ns) {
        counter.resets_ns = period_resets_ns(rule->per, time_ns);
        counter.used = 0;
    }
    counter.used =
        counter.used + share->amount < COUNT_MAX ? counter.used + share->amount : COUNT_MAX;
    counter.first_seq = counter.first_seq != 0 ? counter.first_seq : decision->seq;
    counter.changed_seq = decision->seq;
    view_put(view, TABLE_COUNTERS, counter_key(key, rule->seq, share->account), &counter);
}

/* A rule in force is borrowed, and anything else is read into *room. NULL: the view has failed. */
static const struct rule *limit_find(struct view *view, const struct rules *rules, uint64_t seq,
                                     struct rule *room)
{
    for (uint32_t i = 0; rules != NULL && i < rules->count; i++) {
        if (rules->list[i].seq == seq) {
            view->rows_read++;
            return &rules->list[i];
        }
    }
    return state_rule(view, seq, room) ? room : NULL;
}

void limits_count(struct view *view, const struct payment *payment, const struct decision *decision)
{
    if (payment->kind == KIND_RAISE && MUTANT("raise-not-counted")) {
        return;
    }
    struct rules room;
    const struct rules *rules = view->count[TABLE_RULES] != 0 ? state_rules(view, &room) : NULL;
    for (uint32_t i = 0; i < decision->counted.count; i++) {
        const struct cover *cover = &decision->counted.list[i];
        struct rule other;
        const struct rule *rule = limit_find(view, rules, cover->seq, &other);
        for (uint64_t rest = cover->legs; rest != 0 && rule != NULL;) {
            const struct share share = share_take(rule, payment, &rest);
            share_count(view, rule, &share, decision);
        }
    }
}

uint32_t limits_counters_max(struct view *view, uint32_t legs_count, uint32_t ends_count)
{
    struct in_force rules;
    const bool any = view->count[TABLE_RULES] != 0 && state_in_force(view, 0, &rules);
    const bool restores = view_level(view) >= LEVEL_WALLET && view->count[TABLE_MANDATES] != 0;
    return IN_FORCE_MAX * (1 + (restores ? ends_count : 0)) + (any ? rules.count * legs_count : 0);
}
