/* Judges and counts the excess as if it were a payment with the legs of the capture. */
#include "ledger/rules/cards/excess.h"

#include "base/mutant.h"
#include "ledger/model/rule.h"
#include "ledger/rules/limit.h"

#include <stddef.h>

static void excess_payment(const struct payment *capture, const u128 held[LEGS_MAX],
                           struct payment *excess)
{
    memcpy(excess, capture,
           offsetof(struct payment, legs) + capture->legs_count * sizeof(struct leg));
    for (uint32_t i = 0; i < capture->legs_count && !MUTANT("held-part-counted-again"); i++) {
        excess->legs[i].amount = excess_of(capture, held, i);
    }
}

static bool mandate_names(const struct rule *mandate, const struct plan *plan, uint32_t leg)
{
    const struct account *debit = &plan->accounts[plan->side_account[2 * leg]];
    const struct account *credit = &plan->accounts[plan->side_account[2 * leg + 1]];
    return mandate->currency == debit->currency &&
           pattern_takes(name_text(&mandate->debit), text_of(debit->id)) &&
           payee_fits(name_text(&mandate->credit), text_of(credit->id), credit->debit_normal);
}

/* The hold's record does not say which mandates covered a leg of 0, so their patterns decide. */
static void mandates_find(struct view *view, uint64_t hold_seq, const struct payment *hold,
                          int64_t time_ns, struct plan *plan)
{
    struct covers counted = {.count = 0};
    plan->mandates.count = 0;
    (void)state_counted(view, hold_seq, &counted);
    for (uint32_t k = 0; k < counted.count && !MUTANT("excess-skips-mandate"); k++) {
        struct rule mandate;
        uint64_t legs = counted.list[k].legs;
        if (!state_rule(view, counted.list[k].seq, &mandate) || mandate.holder == 0 ||
            !rule_is_live(&mandate, time_ns)) {
            continue;
        }
        for (uint32_t i = 0; i < hold->legs_count; i++) {
            const bool named = hold->legs[i].amount == 0 &&
                               mandate_names(&mandate, plan, payment_party_leg(hold, i));
            legs |= named ? leg_bit(i) : 0;
        }
        covers_add(&plan->mandates, mandate.seq, legs);
    }
}

bool excess_allowed(struct view *view, const struct payment *capture, struct plan *plan,
                    struct decision *decision)
{
    struct payment excess;
    struct command hold;
    struct followed followed;
    struct beyond beyond;
    uint64_t hold_seq = 0;
    excess_payment(capture, plan->held, &excess);
    if (legs_moving(&excess) == 0 || MUTANT("excess-passes-rules") ||
        (view->count[TABLE_RULES] | view->count[TABLE_MANDATES]) == 0 ||
        !state_payment_seq(view, &capture->original, &hold_seq) ||
        !state_command(view, hold_seq, &hold)) {
        return true;
    }
    mandates_find(view, hold_seq, &hold.payment, decision->time_ns, plan);
    state_followed(view, hold_seq, capture->legs_count, &followed);
    u128 captured[LEGS_MAX];
    for (uint32_t i = 0; i < capture->legs_count; i++) {
        captured[i] = followed.taken[i] + capture->legs[i].amount - excess.legs[i].amount;
    }
    if (limits_allow(view, &excess, captured, plan, decision, &beyond) && beyond.count > 0 &&
        !MUTANT("excess-needs-no-approval")) {
        limits_refuse_beyond(&beyond, decision);
    }
    return decision->code == CODE_OK;
}

void excess_count(struct view *view, const struct payment *capture, const u128 held[LEGS_MAX],
                  struct decision *decision)
{
    struct payment excess;
    struct covers *counted = &decision->counted;
    uint32_t kept = 0;
    excess_payment(capture, held, &excess);
    /* A rebuild passes in the recorded list, which also has the legs that were restored. */
    for (uint32_t i = 0; i < counted->count; i++) {
        const uint64_t legs = counted->list[i].legs & legs_moving(&excess);
        counted->list[kept] = (struct cover){.seq = counted->list[i].seq, .legs = legs};
        kept += legs != 0 ? 1 : 0;
    }
    counted->count = kept;
    limits_count(view, &excess, decision);
}
