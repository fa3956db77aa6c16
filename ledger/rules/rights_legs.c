/*
 * May a user pay these legs: from his own accounts, or else by mandates? It goes by names: whether
 * there is such an account is nobody's business who may not pay from it.
 */
#include "ledger/rules/rights.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/rule.h"
#include "ledger/rules/credit/terms.h"

#define GIVER_LOOKS 3U /* how often a leg is compared with the patterns of a mandate's giver */

/* What rights ask about an account. */
struct party {
    struct own_name id;
    bool debit_normal;
    bool barred;       /* it expires, and the payer has no `expire` for it */
    uint32_t currency; /* 0: there is no such account */
};

struct parties {
    struct party debit, credit;
};

static void party_find(struct view *view, const struct user *payer, const struct ref *ref,
                       struct party *party)
{
    struct account account;
    *party = (struct party){.currency = 0};
    if (ref->number == 0) {
        name_set(&party->id, ref->text);
    } else if (state_account(view, ref->number, &account)) {
        name_set(&party->id, (struct text){.data = account.id, .size = account.id_size});
        party->debit_normal = account.debit_normal;
        party->currency = account.currency;
        party->barred = account.main != 0 && !credit_is_managed_by(view, &account, payer);
    }
}

/* Readers and operators have accounts, too: to see them. */
static bool owns(const struct user *user, const struct party *party)
{
    return user->role == ROLE_ADMIN ||
           (user->role == ROLE_PAY && user_has_account(user, name_text(&party->id)));
}

static bool may_pay(const struct user *user, const struct parties *leg)
{
    return owns(user, &leg->debit) &&
           (!leg->credit.debit_normal || owns(user, &leg->credit) || MUTANT("credit-side-free"));
}

static bool lends_debit(const struct rule *mandate, const struct party *debit)
{
    return pattern_takes(name_text(&mandate->debit), name_text(&debit->id)) &&
           (mandate->currency == 0 || debit->currency == 0 || mandate->currency == debit->currency);
}

static bool lends_credit(const struct rule *mandate, const struct party *credit)
{
    return payee_fits(name_text(&mandate->credit), name_text(&credit->id), credit->debit_normal);
}

/* The legs of a payment while they are judged, a bit for each. */
struct legs {
    uint32_t count;
    uint64_t foreign;   /* that the payer may not pay by himself */
    uint64_t covered;   /* of these: by a mandate */
    uint64_t debitable; /* of these: the debit account is not what he lacks */
    uint64_t collected; /* of these: by a till's mandate */
    struct parties list[LEGS_MAX];
};

/* A till acts for the payee. Only an administrator can say so: a payer would name his friend. */
static bool is_of_till(const struct rule *mandate)
{
    return !mandate->lent && !text_equal(name_text(&mandate->credit), TEXT("*"));
}

/* While its giver is frozen it allows nothing, but binds: else to freeze him would lift a limit. */
static void mandate_cover(struct view *view, const struct rule *mandate, struct legs *legs,
                          struct covers *mandates)
{
    const bool lent = mandate->lent && !MUTANT("giver-not-asked");
    struct user giver;
    uint64_t covered = 0;
    uint32_t matches = legs->count;
    if (lent && !state_user(view, mandate->giver, &giver)) {
        return;
    }
    const uint64_t allowing = lent && giver.frozen ? 0 : UINT64_MAX;
    for (uint32_t i = 0; i < legs->count; i++) {
        const struct parties *leg = &legs->list[i];
        if ((legs->foreign & leg_bit(i)) == 0 || !lends_debit(mandate, &leg->debit)) {
            continue;
        }
        matches += 1U + (lent ? GIVER_LOOKS * giver.patterns_count : 0U);
        if (lent && !owns(&giver, &leg->debit)) {
            continue;
        }
        legs->debitable |= leg_bit(i) & allowing;
        if (lends_credit(mandate, &leg->credit) && (!lent || may_pay(&giver, leg))) {
            covered |= leg_bit(i);
        }
    }
    view->rows_read += matches / WORK_MATCHES_PER_ROW;
    if (covered != 0) {
        covers_add(mandates, mandate->seq, covered);
        legs->covered |= covered & allowing;
        legs->collected |= is_of_till(mandate) ? covered : 0;
    }
}

static void mandates_cover(struct view *view, const struct user *payer,
                           const struct decision *decision, struct legs *legs,
                           struct covers *mandates)
{
    struct in_force held;
    (void)state_in_force(view, payer->number, &held);
    for (uint32_t i = 0; i < held.count && held.seqs[i] < decision->seq; i++) {
        struct rule mandate;
        if (state_rule_of(view, TABLE_MANDATES, held.seqs[i], &mandate) &&
            rule_is_live(&mandate, decision->time_ns)) {
            mandate_cover(view, &mandate, legs, mandates);
        }
    }
}

/* Names the first of these legs. */
static bool refuse(struct decision *decision, uint64_t lacking, uint64_t debitable)
{
    assert(lacking != 0);
    decision->code = CODE_NOT_ALLOWED;
    decision->leg = (uint32_t)__builtin_ctzll(lacking);
    decision->field = (debitable & leg_bit(decision->leg)) != 0 ? FIELD_CREDIT : FIELD_DEBIT;
    return false;
}

/*
 * The legs of which a capture gives a part back, and its sender is no till. Whatever he holds, the
 * payer is none, nor a user whose keys the payer draws.
 */
static uint64_t legs_cut(struct view *view, const struct user *sender,
                         const struct payment *capture, const u128 *held, const struct legs *legs)
{
    struct user maker;
    const struct user *principal =
        user_is_lent(sender) && state_user(view, sender->maker, &maker) ? &maker : sender;
    uint64_t cut = 0;
    assert(held != NULL);
    for (uint32_t i = 0; i < legs->count; i++) {
        const bool is_till =
            (legs->collected & leg_bit(i)) != 0 &&
            (!owns(principal, &legs->list[i].debit) || owns(principal, &legs->list[i].credit));
        cut |= capture->legs[i].amount < held[i] && !is_till ? leg_bit(i) : 0;
    }
    return cut;
}

/* What was authorized before can end in any way, and what was spent can be refunded. */
static bool expiring_allowed(const struct payment *payment, const struct legs *legs,
                             uint64_t needed, struct decision *decision)
{
    const bool continues =
        payment_only_frees(payment) || (payment->kind == KIND_CAPTURE && !payment->force);
    for (uint32_t i = 0; i < legs->count && !continues && !MUTANT("credit-named-freely"); i++) {
        const struct parties *leg = &legs->list[i];
        if ((needed & leg_bit(i)) != 0 &&
            (leg->debit.barred || (leg->credit.barred && payment->kind != KIND_REFUND))) {
            return refuse(decision, leg_bit(i), leg->debit.barred ? 0 : leg_bit(i));
        }
    }
    return true;
}

bool rights_on_legs(struct view *view, const struct user *payer, const struct payment *payment,
                    const u128 *held, struct decision *decision, struct covers *mandates)
{
    const bool ends_hold = payment->kind == KIND_CAPTURE || payment_only_frees(payment);
    uint64_t to_others = 0;
    uint64_t needed = 0; /* the legs that need a right */
    uint64_t to_own = 0; /* of a refund or raise: the credit account cannot be what it lacks */
    struct legs legs;    /* not zeroed: it is large */
    legs.count = payment->legs_count;
    legs.foreign = legs.covered = legs.debitable = legs.collected = 0;
    mandates->count = 0;
    for (uint32_t i = 0; i < legs.count; i++) {
        struct parties *leg = &legs.list[i];
        if (i > 0 && payment->use_expiring) {
            *leg = legs.list[0];
        } else {
            party_find(view, payer, &payment->legs[payment_party_leg(payment, i)].debit,
                       &leg->debit);
            party_find(view, payer, &payment->legs[payment_party_leg(payment, i)].credit,
                       &leg->credit);
        }
        to_others |= ends_hold && !owns(payer, &leg->credit) ? leg_bit(i) : 0;
        const bool needs = ends_hold || payment->extends || payment_ceiling(payment, i) > 0;
        needed |= needs ? leg_bit(i) : 0;
        /* A limit per payment also counts the legs of the hold that a raise leaves as they are. */
        if ((needs || payment->kind == KIND_RAISE) && !may_pay(payer, leg)) {
            legs.foreign |= leg_bit(i);
            legs.debitable |= owns(payer, &leg->debit) ? leg_bit(i) : 0;
            to_own |= payment_follows(payment) && !ends_hold && owns(payer, &leg->credit)
                          ? leg_bit(i)
                          : 0;
        }
    }
    if (!expiring_allowed(payment, &legs, needed, decision)) {
        return false;
    }
    if (payment_forces_debit(payment) && legs.foreign != 0 &&
        !(ends_hold && MUTANT("payee-forces-capture")) && !MUTANT("mandate-forces-payment")) {
        return refuse(decision, legs.foreign, legs.debitable);
    }
    if (ends_hold && to_others == 0) {
        return true;
    }
    if (payment_releases(payment) || (payment->kind == KIND_LOWER && !MUTANT("payer-lowers"))) {
        return refuse(decision, to_others, to_others);
    }
    const uint64_t not_owned = legs.foreign & needed & ~legs.debitable;
    if (payment->force && payment->kind == KIND_REFUND && not_owned != 0 &&
        !MUTANT("force-by-mandate")) {
        return refuse(decision, not_owned, 0);
    }
    if (legs.foreign != 0 && payer->role != ROLE_OPERATE) {
        mandates_cover(view, payer, decision, &legs, mandates);
    }
    if ((legs.foreign & needed & ~legs.covered) != 0) {
        return refuse(decision, legs.foreign & needed & ~legs.covered, legs.debitable & ~to_own);
    }
    const uint64_t cut = payment->kind == KIND_CAPTURE && !MUTANT("payer-captures-less") &&
                                 !(payment->keep && MUTANT("payer-captures-with-keep"))
                             ? legs_cut(view, payer, payment, held, &legs) & to_others
                             : 0;
    return cut == 0 || refuse(decision, cut, cut);
}
