/*
 * Decides whose approval counts, when there are enough, and when it is too late.
 */
#include "ledger/rules/approval.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/rule.h"
#include "ledger/rules/execute.h"
#include "ledger/rules/hold.h"
#include "ledger/rules/original.h"
#include "ledger/rules/rights.h"
#include "ledger/rules/sight.h"

/* ---- the beginning -------------------------------------------------------------------------- */

/* Who has the keys of a user: he who made him, where that was no administrator. */
static uint64_t principal_of(struct view *view, uint64_t number)
{
    struct user user;
    const bool made = number != 0 && number < USER_LOCAL && state_user(view, number, &user) &&
                      user_is_lent(&user);
    return made && !MUTANT("senders-agent-approves") ? user.maker : number;
}

/* Those who stand behind a payment: they are its first pair of eyes, and never the second. */
struct circle {
    uint32_t count;
    uint64_t users[1 + IN_FORCE_MAX];
};

static void circle_find(struct view *view, uint64_t sender, const struct covers *mandates,
                        struct circle *circle)
{
    circle->count = 1;
    circle->users[0] = principal_of(view, sender);
    for (uint32_t i = 0; i < mandates->count && !MUTANT("lender-approves"); i++) {
        struct rule mandate;
        if (state_rule(view, mandates->list[i].seq, &mandate) && mandate.lent) {
            circle->users[circle->count++] = principal_of(view, mandate.giver);
        }
    }
}

static uint16_t barred_find(struct view *view, const struct rule *rule, const struct circle *circle)
{
    uint32_t barred = 0;
    for (uint32_t i = 0; i < rule->approvers_count; i++) {
        const uint64_t principal = principal_of(view, rule->approvers[i]);
        for (uint32_t k = 0; k < circle->count; k++) {
            barred |= circle->users[k] == principal ? 1U << i : 0;
        }
    }
    return (uint16_t)barred;
}

void approval_begin(struct view *view, const struct command *command, const struct plan *plan,
                    const struct beyond *beyond, struct decision *decision)
{
    const struct payment *payment = &command->payment;
    struct wait *wait = &decision->wait;
    struct circle circle;
    assert(beyond->count > 0 && !payment_holds(payment));
    circle_find(view, command->sender.user, &plan->mandates, &circle);
    *wait = (struct wait){.status = PAYMENT_PENDING,
                          .first_seq = decision->seq,
                          .sender = command->sender.user,
                          .ends_ns = payment->has_valid_until ? payment->valid_until_ns : INT64_MAX,
                          .count = beyond->count};
    struct rule rule;
    for (uint32_t i = 0; i < beyond->count && state_rule(view, beyond->seqs[i], &rule); i++) {
        const int64_t ends_ns = seconds_later_ns(decision->time_ns, rule.within_seconds);
        wait->ends_ns = ends_ns < wait->ends_ns ? ends_ns : wait->ends_ns;
        wait->rules[i] =
            (struct wait_rule){.seq = rule.seq, .barred = barred_find(view, &rule, &circle)};
        view->rows_read += apply_work_of_approvers(payment, rule.approvers_count);
    }
}

/* ---- steps ---------------------------------------------------------------------------------- */

/* False where the payment that took seq does not wait. */
static bool step_fill(struct view *view, uint64_t seq, enum payment_step which,
                      struct payment *step)
{
    struct followed followed;
    struct command first;
    state_followed(view, seq, 0, &followed);
    if (followed.status != PAYMENT_PENDING || !state_command(view, seq, &first)) {
        return false;
    }
    *step = first.payment;
    step->step = (uint8_t)which;
    return true;
}

uint64_t approval_resolve(struct view *view, struct payment *step)
{
    uint64_t seq = 0;
    assert(step->step != STEP_NONE && step->legs_count == 0);
    if (!state_payment_seq(view, &step->id, &seq)) {
        return 0;
    }
    (void)step_fill(view, seq, (enum payment_step)step->step, step);
    return seq;
}

bool approval_end(struct view *view, uint64_t seq, struct command *end)
{
    end->kind = COMMAND_PAYMENT;
    end->sender = (struct sender){0};
    return step_fill(view, seq, STEP_DEADLINE, &end->payment);
}

/* The leader filled it in from this payment; no other money may move under its id. */
static bool is_step_of(const struct payment *step, const struct payment *first)
{
    bool same = step->kind == first->kind && step->force == first->force &&
                step->all_captures == first->all_captures &&
                step->use_expiring == first->use_expiring &&
                step->legs_count == first->legs_count &&
                step->has_effective_at == first->has_effective_at &&
                step->effective_at_ns == first->effective_at_ns &&
                IMPLIES(payment_follows(first), uuid_equal(&step->original, &first->original));
    for (uint32_t i = 0; same && i < first->legs_count; i++) {
        same = step->legs[i].debit.number == first->legs[i].debit.number &&
               step->legs[i].credit.number == first->legs[i].credit.number &&
               step->legs[i].amount == first->legs[i].amount;
    }
    return same;
}

/* What a user's word is to a payment, in the rule where it is most. */
struct word {
    bool named;  /* among the approvers */
    bool counts; /* and not barred */
    bool is_new; /* and not given before */
};

/* One approval stands in all rules that name him. */
static struct word word_take(struct view *view, uint64_t user, bool approves, struct wait *wait)
{
    struct word word = {0};
    struct rule rule;
    for (uint32_t i = 0; i < wait->count && state_rule(view, wait->rules[i].seq, &rule); i++) {
        struct wait_rule *of = &wait->rules[i];
        const uint16_t named = approver_bit(&rule, user);
        const uint16_t counts = named & (uint16_t)~of->barred;
        word.named = word.named || named != 0;
        word.counts = word.counts || counts != 0;
        word.is_new = word.is_new || (counts & ~of->approved) != 0;
        if (approves) {
            of->approved |= counts;
        }
    }
    return word;
}

/* Who is frozen now may have been robbed of his key before. */
static bool all_agree(struct view *view, const struct wait *wait)
{
    for (uint32_t i = 0; i < wait->count; i++) {
        struct rule rule;
        struct user user;
        uint32_t count = 0;
        if (!state_rule(view, wait->rules[i].seq, &rule)) {
            return false;
        }
        for (uint32_t k = 0; k < rule.approvers_count; k++) {
            const bool approved = (wait->rules[i].approved >> k & 1) != 0;
            count += approved && rights_user(view, rule.approvers[k], &user) ? 1 : 0;
        }
        if (count < rule.need) {
            return false;
        }
    }
    return true;
}

/* Could he send it now, with the same key? Not by a mandate that never counted it. */
static bool sender_may_still(struct view *view, const struct command *first,
                             const struct wait *wait, int64_t time_ns)
{
    struct user room = {.number = 0}; /* the view's has the approver */
    const struct user *payer = NULL;
    struct covers mandates = {0};
    struct decision trial = {.seq = wait->first_seq, .time_ns = time_ns};
    return rights_judge(view, first, time_ns, &room, &payer) == CODE_OK &&
           (payer == NULL ||
            (rights_on_legs(view, payer, &first->payment, NULL, &trial, &mandates) &&
             limits_were_passed(view, &first->payment, wait->first_seq, &mandates)));
}

/* At its end it is too late, whether the leader has come to it yet or not. */
static bool is_late(const struct wait *wait, int64_t time_ns)
{
    return MUTANT("approved-at-the-deadline") ? time_ns > wait->ends_ns : time_ns >= wait->ends_ns;
}

static enum payment_status status_after(struct view *view, enum payment_step step,
                                        const struct command *first, const struct wait *wait,
                                        int64_t time_ns)
{
    if (step == STEP_DEADLINE || is_late(wait, time_ns)) {
        return PAYMENT_LAPSED;
    }
    if (step == STEP_REJECT) {
        return PAYMENT_REFUSED;
    }
    if (!all_agree(view, wait)) {
        return PAYMENT_PENDING;
    }
    return sender_may_still(view, first, wait, time_ns) ? PAYMENT_APPROVED : PAYMENT_REFUSED;
}

enum code approval_decide(struct view *view, const struct command *step, const struct plan *plan,
                          struct decision *decision)
{
    const enum payment_step which = (enum payment_step)step->payment.step;
    const uint64_t user = step->sender.user;
    uint64_t seq = 0;
    struct command first;
    struct wait wait;
    if (!state_payment_seq(view, &step->payment.id, &seq) || !state_wait(view, seq, &wait) ||
        !state_command(view, seq, &first)) {
        return CODE_NOT_FOUND;
    }
    const bool approves = which == STEP_APPROVE && !is_late(&wait, decision->time_ns);
    const struct word word = word_take(view, user, approves, &wait);
    /* To say no harms nobody for good: administrators may do so, too. */
    const bool allowed = which == STEP_APPROVE ? word.counts
                         : which == STEP_REJECT
                             ? word.named || user == first.sender.user || plan->payer == NULL
                             : decision->time_ns >= wait.ends_ns;
    if (!allowed) {
        return sight_hides(view, sight_viewer(plan->payer), &step->payment.id) ? CODE_NOT_FOUND
                                                                               : CODE_NOT_ALLOWED;
    }
    if (wait.status != PAYMENT_PENDING) {
        return CODE_ALREADY_EXISTS;
    }
    if (!is_step_of(&step->payment, &first.payment)) {
        return CODE_NOT_FOUND;
    }
    wait.status = status_after(view, which, &first, &wait, decision->time_ns);
    if (wait.status == PAYMENT_PENDING && !word.is_new) {
        return CODE_ALREADY_EXISTS;
    }
    decision->wait = wait;
    return payment_turned_down(wait.status) ? CODE_NOT_APPROVED : CODE_OK;
}

void approval_effect(struct view *view, const struct payment *payment,
                     const struct decision *decision)
{
    const struct wait *wait = &decision->wait;
    const struct followed followed = {
        .status = wait->status, .newest_seq = decision->seq, .legs_count = payment->legs_count};
    assert(payment_waited(wait->status));
    state_followed_put(view, wait->first_seq, &followed);
    if (payment->step == STEP_NONE) {
        state_due_put(view, wait->ends_ns, wait->first_seq);
    } else if (wait->status != PAYMENT_PENDING) {
        state_due_delete(view, wait->ends_ns, wait->first_seq);
        if (payment_follows(payment)) {
            original_settle(view, payment, decision);
        }
    }
}
