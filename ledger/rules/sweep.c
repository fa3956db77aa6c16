/* Decides how much each up_to leg takes. Overdraft and incoming legs never add to it. */
#include "ledger/rules/sweep.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/level.h"

struct sweep {
    u128 amounts[LEGS_MAX]; /* of an up_to leg: 0 until it is decided */
    uint64_t from_credit;   /* a bit for each leg whose source is its credit account */
    u128 fixed;             /* sum of the fixed legs */
    u128 swept;             /* sum of the up_to legs */
    uint32_t short_leg;     /* the last up_to leg that stayed below its ceiling */
};

static u128 least(u128 a, u128 b)
{
    return a < b ? a : b;
}

/* What the account still has after the fixed legs and the up_to legs decided so far. */
static u128 room_of(const struct account *source, const struct payment *payment,
                    const struct sweep *sweep)
{
    const i128 credit_line = MUTANT("room-includes-overdraft") ? (i128)source->overdraft_limit : 0;
    const i128 posted = account_posted(source) + credit_line;
    u128 room = posted > 0 ? (u128)posted : 0;
    room -= least(room, account_held(source));
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const struct ref *lowered = payment_side(payment, 2 * i + (source->debit_normal ? 1 : 0));
        room -= lowered->number == source->number ? least(room, sweep->amounts[i]) : 0;
    }
    return room;
}

/* False if an account is unknown. */
static bool leg_decide(struct view *view, const struct payment *payment, uint32_t index,
                       struct sweep *sweep)
{
    const struct leg *leg = &payment->legs[index];
    struct account source;
    if (leg->debit.number == 0 || leg->credit.number == 0 ||
        !state_account(view, leg->debit.number, &source)) {
        return false;
    }
    const bool from_debit = !source.debit_normal;
    if (!from_debit && !state_account(view, leg->credit.number, &source)) {
        return false;
    }
    const bool from_credit = source.debit_normal;
    const u128 ceiling = payment_ceiling(payment, index);
    u128 amount = from_debit || from_credit ? least(ceiling, room_of(&source, payment, sweep)) : 0;
    if (payment->has_total) {
        amount = least(amount, payment->total - sweep->fixed - sweep->swept);
    }
    sweep->amounts[index] = amount;
    sweep->from_credit |= from_credit ? leg_bit(index) : 0;
    sweep->swept += amount;
    sweep->short_leg = amount < ceiling ? index : sweep->short_leg;
    return true;
}

static bool sweep_decide(struct view *view, const struct payment *payment, struct sweep *sweep)
{
    assert(payment->up_to);
    *sweep = (struct sweep){0};
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        sweep->amounts[i] = payment->legs[i].up_to ? 0 : payment->legs[i].amount;
        sweep->fixed += sweep->amounts[i];
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        if (payment->legs[i].up_to && !leg_decide(view, payment, i, sweep)) {
            return false;
        }
    }
    return true;
}

void sweep_resolve(struct view *view, struct payment *payment)
{
    struct sweep sweep;
    assert(!payment->decided);
    if (!sweep_decide(view, payment, &sweep)) {
        return;
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        struct leg *leg = &payment->legs[i];
        leg->asked = leg->amount;
        leg->amount = sweep.amounts[i];
        leg->from_credit = (sweep.from_credit & leg_bit(i)) != 0;
    }
    payment->decided = true;
}

bool sweep_allows(struct view *view, const struct payment *payment, struct decision *decision)
{
    struct sweep sweep;
    bool same = sweep_decide(view, payment, &sweep) && payment->decided;
    for (uint32_t i = 0; same && i < payment->legs_count; i++) {
        same = payment->legs[i].amount == sweep.amounts[i];
    }
    if (!same && view_level(view) >= LEVEL_LEADER_CHECKED) {
        decision->code = CODE_INTERNAL; /* the leader had other balances: the payment is void */
        return false;
    }
    const bool with_fixed = payment->has_total || MUTANT("fee-on-empty-sweep");
    const u128 reached = sweep.swept + (with_fixed ? sweep.fixed : 0);
    const u128 needed = payment->has_total ? payment->total : 1;
    if (same && reached >= needed) {
        return true;
    }
    decision->code = CODE_INSUFFICIENT_FUNDS;
    decision->leg = sweep.short_leg;
    decision->field =
        (sweep.from_credit & leg_bit(sweep.short_leg)) != 0 ? FIELD_CREDIT : FIELD_DEBIT;
    decision->available = (i128)reached;
    decision->needed = needed;
    return false;
}
