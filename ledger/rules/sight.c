/* Decides what a user sees, and takes the rest out of what he is shown. */
#include "ledger/rules/sight.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/record.h"
#include "ledger/model/rule.h"
#include "ledger/rules/rights.h"

const struct user *sight_viewer(const struct user *user)
{
    const bool sees_all = user == NULL || user->number == 0 || user->role == ROLE_ADMIN ||
                          user->role == ROLE_OPERATE || user_has_pattern(user, TEXT("*"));
    return sees_all ? NULL : user;
}

const struct user *sight_viewer_find(struct view *view, uint64_t number, struct user *room)
{
    if (number == 0 || number > USER_LOCAL) {
        return NULL;
    }
    const struct user *user = rights_sender(view, number);
    if (user == NULL) {
        *room = (struct user){.number = number, .role = ROLE_READ};
        user = room;
    }
    return sight_viewer(user);
}

bool sight_account(const struct user *viewer, struct text id)
{
    return viewer == NULL || (id.size > 0 && user_has_account(viewer, id));
}

bool sight_sender(const struct user *viewer, struct text id)
{
    return viewer == NULL || text_equal(id, text_of(viewer->id));
}

/* ---- what was recorded ---------------------------------------------------------------------- */

static bool has_nameless(struct view *view, const struct user *viewer, const struct ref *ref)
{
    struct account account;
    return ref->text.size == 0 && ref->number != 0 && state_account(view, ref->number, &account) &&
           sight_account(viewer, (struct text){.data = account.id, .size = account.id_size});
}

/* Also once it is decided: he must learn what came of his word. */
static bool waits_for(struct view *view, const struct user *viewer, const struct wait *wait)
{
    struct rule rule;
    bool found = wait->sender == viewer->number;
    for (uint32_t i = 0; i < wait->count && !found; i++) {
        found =
            state_rule(view, wait->rules[i].seq, &rule) && approver_bit(&rule, viewer->number) != 0;
    }
    return found;
}

/* Names come first: they may be borrowed from the view. */
static bool takes_part(struct view *view, const struct user *viewer, const struct command *command,
                       const struct wait *wait)
{
    const struct payment *payment = &command->payment;
    const bool has_accounts = !payment_follows(payment) || payment->has_legs;
    const uint32_t sides = has_accounts ? 2 * payment->legs_count : 0;
    bool found = command->sender.user == viewer->number;
    for (uint32_t side = 0; side < sides && !found; side++) {
        found = sight_account(viewer, payment_side(payment, side)->text);
    }
    for (uint32_t side = 0; side < sides && !found; side++) {
        found = has_nameless(view, viewer, payment_side(payment, side));
    }
    return found || (payment_waited(wait->status) && waits_for(view, viewer, wait));
}

bool sight_takes_part(struct view *view, const struct user *viewer, const struct command *payment)
{
    static const struct wait none;
    return viewer == NULL || takes_part(view, viewer, payment, &none);
}

static bool record_find(struct view *view, uint64_t seq, struct record *record,
                        struct command *command)
{
    struct text bytes;
    if (!view_get(view, TABLE_PAYMENTS, key_of_number(&seq), &bytes) ||
        record_read_full(bytes, seq, record, command) != STATUS_OK) {
        view_fail(view, STATUS_CORRUPT);
        return false;
    }
    return true;
}

/* if_absent: the answer where no payment has the id. */
static bool sees_id(struct view *view, const struct user *viewer, const struct uuid *id,
                    bool if_absent)
{
    uint64_t seq = 0;
    struct record record;
    struct command command;
    if (!state_payment_seq(view, id, &seq)) {
        return if_absent;
    }
    return record_find(view, seq, &record, &command) &&
           takes_part(view, viewer, &command, &record.decision.wait);
}

bool sight_hides(struct view *view, const struct user *viewer, const struct uuid *id)
{
    return viewer != NULL && !sees_id(view, viewer, id, true);
}

/* What is neither a payment nor about an account is for those who see all. */
static bool sees_command(struct view *view, const struct user *viewer,
                         const struct command *command, const struct wait *wait)
{
    const struct command_row *row = command_row(command->kind);
    const struct field_spec *first = &row->fields[0];
    if (row->shown == SHOWN_PAYMENT) {
        /* Nobody has sent the end of a hold: it is seen with the hold. */
        return takes_part(view, viewer, command, wait) ||
               (command->payment.kind == KIND_END &&
                sees_id(view, viewer, &command->payment.id, false));
    }
    return row->shown == SHOWN_ACCOUNT &&
           (sight_account(viewer, field_text(first, &command->payment)) ||
            (first->type == TYPE_ACCOUNT &&
             has_nameless(view, viewer, field_value(first, &command->payment))));
}

enum sight sight_record(struct view *view, const struct user *viewer, const struct command *command,
                        const struct decision *decision)
{
    if (viewer == NULL) {
        return SIGHT_WHOLE;
    }
    if (!sees_command(view, viewer, command, &decision->wait)) {
        return SIGHT_NONE;
    }
    /* One that is named and was never recorded is an item of the same aborted batch. */
    const bool is_own = command->sender.user == viewer->number;
    return !uuid_valid(&decision->payment) || sees_id(view, viewer, &decision->payment, is_own)
               ? SIGHT_WHOLE
               : SIGHT_ALONE;
}

bool sight_can_judge(struct view *view, const struct command *command,
                     const struct decision *decision)
{
    uint64_t seq = 0;
    if (command->kind != COMMAND_PAYMENT) {
        return true;
    }
    return (command->payment.kind != KIND_END ||
            state_payment_seq(view, &command->payment.id, &seq)) &&
           (!uuid_valid(&decision->payment) || state_payment_seq(view, &decision->payment, &seq));
}

enum sight sight_seq(struct view *view, const struct user *viewer, uint64_t seq)
{
    struct record record;
    struct command command;
    if (viewer == NULL) {
        return SIGHT_WHOLE;
    }
    return record_find(view, seq, &record, &command)
               ? sight_record(view, viewer, &command, &record.decision)
               : SIGHT_NONE;
}

/* ---- veils ---------------------------------------------------------------------------------- */

void sight_veil_balances(const struct user *viewer, struct outcome *outcome)
{
    uint32_t kept = 0;
    if (viewer == NULL || MUTANT("foreign-balance-shown")) {
        return;
    }
    if (outcome->main.size > 0 && !sight_account(viewer, outcome->main) &&
        !MUTANT("foreign-credit-shown")) {
        outcome->main = TEXT("");
    }
    for (uint32_t i = 0; i < outcome->rows_count; i++) {
        if (sight_account(viewer, outcome->rows[i].account)) {
            outcome->rows[kept++] = outcome->rows[i];
        }
    }
    outcome->rows_count = kept;
}

/* What binds a payer is not the payee's business, and the other way round. */
static bool sees_limit(const struct user *viewer, const struct payment_shown *shown)
{
    const struct leg *leg = &shown->payment.legs[shown->outcome.leg];
    if (shown->outcome.limit.kind == LIMIT_CREDIT_RULE && !MUTANT("payee-limit-shown")) {
        return sight_account(viewer, leg->credit.text);
    }
    return sight_sender(viewer, text_of(shown->by.id)) || sight_account(viewer, leg->debit.text);
}

/* The code and the field stay: he must know what to mend. */
static void refusal_veil(const struct user *viewer, struct payment_shown *shown)
{
    struct outcome *outcome = &shown->outcome;
    const struct leg *leg = &shown->payment.legs[outcome->leg];
    switch ((int)outcome->code) {
    case CODE_EXCEEDS_ORIGINAL:
        return; /* its amounts are the original's, no balances */
    case CODE_INSUFFICIENT_FUNDS:
    case CODE_ACCOUNT_FROZEN:
    case CODE_ACCOUNT_CLOSED:
    case CODE_ACCOUNT_EXPIRED:
        if (!sight_account(viewer, outcome->subject)) {
            outcome->subject = TEXT("");
            outcome->available = 0;
        }
        return;
    case CODE_LIMIT_EXCEEDED:
    case CODE_APPROVAL_NEEDED:
        if (!sees_limit(viewer, shown)) {
            outcome->subject = TEXT("");
            outcome->currency = TEXT("");
            outcome->available = 0;
            outcome->needed = 0;
        }
        return;
    case CODE_CURRENCY_MISMATCH:
        if (!sight_account(viewer, outcome->subject)) {
            outcome->currency = TEXT("");
        }
        return;
    default:
        if (outcome->needed != 0 &&
            (!sight_account(viewer, leg->debit.text) || !sight_account(viewer, leg->credit.text))) {
            outcome->currency = TEXT("");
            outcome->available = 0;
            outcome->needed = 0;
        }
    }
}

/* The amounts in a refused sweep would tell what its sources hold. */
static void sweep_veil(const struct user *viewer, struct payment_shown *shown)
{
    struct outcome *outcome = &shown->outcome;
    for (uint32_t i = 0; outcome->needed != 0 && i < shown->payment.legs_count; i++) {
        const struct leg *leg = &shown->payment.legs[i];
        if (leg->up_to &&
            !sight_account(viewer, leg->from_credit ? leg->credit.text : leg->debit.text)) {
            outcome->currency = TEXT("");
            outcome->available = 0;
            outcome->needed = 0;
        }
    }
}

static void conditions_veil(const struct user *viewer, struct payment_shown *shown)
{
    struct payment *payment = &shown->payment;
    struct outcome *outcome = &shown->outcome;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < payment->conditions_count; i++) {
        if (sight_account(viewer, payment_side(payment, payment->conditions[i].side)->text)) {
            payment->conditions[kept++] = payment->conditions[i];
        }
    }
    payment->conditions_count = kept;
    payment->has_conditions = kept > 0;
    if (outcome->code == CODE_CONDITION_FAILED && !sight_account(viewer, outcome->subject)) {
        outcome->field = FIELD_NONE;
        outcome->leg = 0;
        outcome->subject = TEXT("");
    }
}

/* A user with none of its accounts, such as an approver, may not see the payment's original. */
static void original_veil(const struct user *viewer, struct payment_shown *shown)
{
    bool found = shown->original_reference.size == 0;
    for (uint32_t side = 0; side < 2 * shown->payment.legs_count && !found; side++) {
        found = sight_account(viewer, payment_side(&shown->payment, side)->text);
    }
    shown->original_reference = found ? shown->original_reference : TEXT("");
}

void sight_veil_payment(const struct user *viewer, enum sight sight, struct payment_shown *shown)
{
    if (viewer == NULL) {
        return;
    }
    refusal_veil(viewer, shown);
    if (shown->payment.up_to) {
        sweep_veil(viewer, shown);
    }
    if (shown->payment.has_conditions) {
        conditions_veil(viewer, shown);
    }
    sight_veil_balances(viewer, &shown->outcome);
    for (uint32_t side = 0;
         payment_shown_has_entries(shown) && side < 2 * shown->payment.legs_count; side++) {
        if (!sight_account(viewer, payment_side(&shown->payment, side)->text)) {
            shown->entries[side] = (struct entry_shown){.number = 0};
        }
    }
    if (sight != SIGHT_WHOLE) {
        shown->outcome.payment = (struct uuid){0};
    }
    if (!sight_sender(viewer, text_of(shown->by.id))) {
        shown->by.id[0] = '\0';
        original_veil(viewer, shown);
    }
}

void sight_veil_event(const struct user *viewer, enum sight sight, struct event_shown *event)
{
    assert(sight != SIGHT_NONE);
    if (event_is_payment(event->type)) {
        sight_veil_payment(viewer, sight, &event->payment); /* what is held goes with its entry */
        if (viewer != NULL && event->payment.payment.step != STEP_NONE) {
            original_veil(viewer, &event->payment); /* `by` is the approver here */
        }
    } else if (!sight_sender(viewer, text_of(event->by.id))) {
        event->by.id[0] = '\0';
    }
}

void sight_veil_currency(const struct user *viewer, struct currency_shown *shown)
{
    if (viewer != NULL) {
        *shown = (struct currency_shown){.code = shown->code,
                                         .scale = shown->scale,
                                         .seq = shown->seq,
                                         .term = shown->term,
                                         .time_ns = shown->time_ns,
                                         .accounts_count = ACCOUNTS_UNSEEN};
    }
}
