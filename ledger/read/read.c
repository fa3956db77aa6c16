/*
 * Records become outcomes and views: numbers become names again, and the balances that each entry
 * carries become the balances after the whole payment.
 */
#include "ledger/read/read.h"

#include "base/check.h"
#include "ledger/model/extras.h"
#include "ledger/model/record.h"
#include "ledger/read/read_rules.h"
#include "ledger/read/read_wait.h"

#include <stdio.h>
#include <string.h>

void account_shown_of(const struct account *account, const struct currency *currency,
                      struct account_shown *view)
{
    assert(account != NULL && currency != NULL && view != NULL);
    assert(account->currency == currency->number);
    const bool unlimited = account->overdraft_kind == OVERDRAFT_UNLIMITED;
    *view = (struct account_shown){
        .id = {.data = account->id, .size = account->id_size},
        .currency = text_of(currency->code),
        .scale = currency->scale,
        .state = (enum account_state)account->state,
        .debit_normal = account->debit_normal,
        .overdraft_kind = unlimited ? OVERDRAFT_UNLIMITED : OVERDRAFT_LIMIT,
        .overdraft_limit = unlimited ? 0 : account->overdraft_limit,
        .posted = account_posted(account),
        .held = account_held(account),
        .available = unlimited ? 0 : account_available(account),
        .debits_posted = account->debits_posted,
        .credits_posted = account->credits_posted,
        .debits_held = account->debits_held,
        .credits_held = account->credits_held,
        .entries = account->entries_count,
        .changed_seq = account_changed_seq(account),
        .metadata_seq = account->metadata_seq,
        .tier = account_tier(account),
        .seq = account->seq,
        .term = account->term,
        .time_ns = account->time_ns,
    };
}

void currency_shown_of(const struct currency *currency, struct currency_shown *view)
{
    assert(currency != NULL && view != NULL);
    *view = (struct currency_shown){
        .code = text_of(currency->code),
        .scale = currency->scale,
        .seq = currency->seq,
        .term = currency->term,
        .time_ns = currency->time_ns,
        .debits_posted = currency->debits_posted,
        .credits_posted = currency->credits_posted,
        .debits_held = currency->debits_held,
        .credits_held = currency->credits_held,
        .accounts_count = currency->accounts_count,
    };
}

enum status read_sender(struct store_txn *txn, uint64_t user, struct sender_shown *by)
{
    struct text id = TEXT("");
    if (user > USER_LOCAL) {
        (void)snprintf(by->id, sizeof(by->id), USER_LOCAL_PREFIX "%u",
                       (unsigned)(user - USER_LOCAL));
        return STATUS_OK;
    }
    const enum status status = user == 0 ? STATUS_OK : store_user_id(txn, user, &id);
    assert(id.size < sizeof(by->id));
    memcpy(by->id, id.data, id.size);
    by->id[id.size] = '\0';
    /* Items of a batch are aborted unjudged: a broken node may have named anybody. */
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* The account's id in the place of its number; *currency is its currency, 0 where there is none. */
static enum status name_account(struct store_txn *txn, struct ref *ref, uint32_t *currency)
{
    const uint64_t number = ref->number;
    *currency = 0;
    ref->number = 0;
    return number == 0 ? STATUS_OK
                       : store_referred(store_account_id(txn, number, &ref->text, currency));
}

/* Names both accounts and the currency: where none was asked for, that of the debit account. */
static enum status name_leg(struct store_txn *txn, struct leg *leg)
{
    uint32_t own = 0;
    uint32_t ignored = 0;
    enum status status = name_account(txn, &leg->debit, &own);
    if (status == STATUS_OK) {
        status = name_account(txn, &leg->credit, &ignored);
    }
    const uint32_t number = leg->currency.number != 0      ? (uint32_t)leg->currency.number
                            : leg->currency.text.size == 0 ? own
                                                           : 0;
    leg->currency.number = 0;
    return status == STATUS_OK && number != 0
               ? store_referred(store_currency_code(txn, number, &leg->currency.text))
               : status;
}

/*
 * The balance of an account after the whole payment is that after its last entry in it. Sides come
 * in the order in which they were posted, so later ones overwrite earlier ones.
 */
static void rows_fill(const struct decision *decision, const struct payment_shown *view,
                      struct outcome *outcome)
{
    uint64_t accounts[OUTCOME_ROWS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < decision->sides_count; i++) {
        const struct entry_side *side = &decision->sides[i];
        uint32_t row = 0;
        while (row < count && accounts[row] != side->account) {
            row++;
        }
        if (row == count) {
            const struct leg *leg = &view->payment.legs[i / 2];
            accounts[row] = side->account;
            outcome->rows[row] =
                (struct outcome_row){.account = i % 2 == 0 ? leg->debit.text : leg->credit.text};
            count++;
        }
        outcome->rows[row].posted = side->balance_after;
    }
    outcome->rows_count = decision->code == CODE_OK ? count : 0; /* a wait may end in a refusal */
}

/* The account, currency or reference that a refusal is about. */
static struct text subject_of(const struct decision *decision, const struct payment_shown *view)
{
    if (decision->code == CODE_CONDITION_FAILED) {
        return payment_side(&view->payment, view->payment.conditions[decision->leg].side)->text;
    }
    assert(decision->leg == 0 || decision->leg < view->payment.legs_count);
    const struct leg *leg = &view->payment.legs[decision->leg];
    if (decision->field == FIELD_DEBIT) {
        return leg->debit.text;
    }
    if (decision->field == FIELD_CREDIT) {
        return leg->credit.text;
    }
    if (decision->field == FIELD_CURRENCY) {
        return leg->currency.text;
    }
    return decision->field == FIELD_REFERENCE ? view->payment.reference : TEXT("");
}

/* The client of a payment that follows one names no accounts: they are its original's. */
static enum field field_sent(const struct payment *payment, enum field field)
{
    const bool of_leg = field == FIELD_DEBIT || field == FIELD_CREDIT || field == FIELD_AMOUNT ||
                        field == FIELD_CURRENCY;
    return payment_follows(payment) && of_leg ? payment_kind_field(payment) : field;
}

static void outcome_fill(const struct record *record, const struct payment_shown *view,
                         bool short_form, struct outcome *outcome)
{
    const struct decision *decision = &record->decision;
    outcome->code = decision->code;
    outcome->kind = decision->kind;
    outcome->replayed = false;
    outcome->keeps_id = decision->keeps_id;
    outcome->short_form = short_form;
    outcome->seq = decision->seq;
    outcome->term = decision->term;
    outcome->time_ns = decision->time_ns;
    outcome->id = record->id;
    outcome->field = field_sent(&view->payment, decision->field);
    outcome->leg = decision->leg;
    outcome->subject = subject_of(decision, view);
    outcome->available = decision->available;
    outcome->needed = decision->needed;
    outcome->currency = TEXT("");
    outcome->wanted = TEXT("");
    outcome->payment = decision->payment;
    outcome->original = (struct standing){0};
    outcome->misfit = (struct misfit){0};
    outcome->status = PAYMENT_PLAIN; /* see status_fill */
    outcome->main.size = 0;
    if (decision->has_expiring) {
        outcome->main = payment_side(&view->payment, payment_main_side(&view->payment))->text;
        outcome->expiring = decision->expiring;
    }
    rows_fill(decision, view, outcome);
}

/*
 * Which account is in which currency: the first of the leg that is not in the one asked for, or,
 * where none was, the credit account, that is not in the debit account's. An account never changes
 * its currency: a replay says the same.
 */
static enum status mismatch_fill(struct store_txn *txn, const struct leg *leg,
                                 const struct leg *named, struct outcome *outcome)
{
    struct ref debit = leg->debit;
    struct ref credit = leg->credit;
    uint32_t debit_currency = 0;
    uint32_t credit_currency = 0;
    enum status status = name_account(txn, &debit, &debit_currency);
    if (status == STATUS_OK) {
        status = name_account(txn, &credit, &credit_currency);
    }
    if (status != STATUS_OK) {
        return status;
    }
    const bool asked = leg->currency.number != 0 || leg->currency.text.size > 0;
    const bool is_debit = asked && debit_currency != leg->currency.number;
    outcome->subject = is_debit ? debit.text : credit.text;
    outcome->wanted = named->currency.text;
    return store_referred(
        store_currency_code(txn, is_debit ? debit_currency : credit_currency, &outcome->currency));
}

/* How a hold stands now; one whose end nobody has come to yet is still held. *ends_ns is 0 unless
 * the hold has been raised or captured in parts. */
static enum status hold_status(struct store_txn *txn, uint64_t seq, enum payment_status *now,
                               int64_t *ends_ns)
{
    struct followed followed;
    const enum status status = store_followed(txn, seq, &followed);
    *now = status == STATUS_OK && followed.status != PAYMENT_PLAIN ? followed.status : PAYMENT_HELD;
    *ends_ns = status == STATUS_OK ? followed.ends_ns : 0;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status ended_fill(struct store_txn *txn, const struct decision *decision,
                              const struct payment *payment, struct outcome *outcome)
{
    uint64_t seq = 0;
    int64_t ends_ns = 0;
    enum status status = store_payment_seq(txn, &payment->original, &seq);
    outcome->status = PAYMENT_HELD;
    if (status == STATUS_OK) {
        status = hold_status(txn, seq, &outcome->status, &ends_ns);
    }
    /* Held, and ended by a payment: both are items of an atomic batch of which nothing
     * happened, or the end is. Else it ran out, and its end was not in the log yet. */
    if (!uuid_valid(&decision->payment)) {
        outcome->status = outcome->status == PAYMENT_HELD ? PAYMENT_EXPIRED : outcome->status;
        outcome->misfit.ended_ns = ends_ns != 0 ? ends_ns : outcome->misfit.ended_ns;
    } else if (outcome->status == PAYMENT_HELD && ends_ns != 0 && decision->time_ns >= ends_ns) {
        outcome->status = PAYMENT_CAPTURED;
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status status_fill(struct store_txn *txn, const struct decision *decision,
                               struct payment_shown *view)
{
    struct payment *payment = &view->payment;
    if (decision->code == CODE_HOLD_ENDED) {
        return ended_fill(txn, decision, payment, &view->outcome);
    }
    if (decision->code != CODE_OK) {
        return STATUS_OK;
    }
    view->outcome.status = payment_first_status(payment);
    if (payment->kind != KIND_HOLD) {
        return STATUS_OK;
    }
    const enum status status =
        hold_status(txn, decision->seq, &view->outcome.status, &payment->ends_ns);
    payment->has_end = payment->ends_ns != 0;
    return status;
}

/* A refusal shows only what was sent: the decided amounts would give balances away. */
static void extras_fill(const struct decision *decision, const struct payment *recorded,
                        struct payment *shown)
{
    if (recorded->has_conditions) {
        shown->conditions_count = recorded->conditions_count;
        memcpy(shown->conditions, recorded->conditions, sizeof(shown->conditions));
    }
    if (recorded->decided && !decision_has_effect(decision)) {
        payment_as_asked(shown);
    }
    if (recorded->use_expiring && recorded->divided && !decision_has_effect(decision)) {
        payment_legs_merge(shown);
    }
    shown->has_end = decision->ends_ns != 0;
    shown->ends_ns = decision->ends_ns;
}

/* A sweep that has taken enough can still lack funds, in one of its other accounts. */
static bool sweep_fell_short(const struct payment *payment)
{
    u128 reached = 0;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        reached += payment->has_total || payment->legs[i].up_to ? payment->legs[i].amount : 0;
    }
    return reached < (payment->has_total ? payment->total : 1);
}

/* All that its record tells; the status is the caller's. */
static enum status payment_fill(struct store_txn *txn, const struct record *record,
                                const struct payment *payment, struct payment_shown *view)
{
    const struct decision *decision = &record->decision;
    /* Only the legs that there are: the struct is large. */
    memcpy(&view->payment, payment,
           offsetof(struct payment, legs) + payment->legs_count * sizeof(struct leg));
    if (payment_has_extras(payment)) {
        extras_fill(decision, payment, &view->payment);
    }
    for (uint32_t i = 0; i < view->payment.legs_count; i++) {
        const enum status status = name_leg(txn, &view->payment.legs[i]);
        if (status != STATUS_OK) {
            return status;
        }
    }
    for (uint32_t i = 0; i < decision->sides_count; i++) {
        view->entries[i] = (struct entry_shown){.balance = decision->sides[i].balance_after,
                                                .number = decision->sides[i].number};
    }
    outcome_fill(record, view, payment->short_form, &view->outcome);
    const struct leg *named = &view->payment.legs[decision->leg];
    if (decision->needed != 0) {
        view->outcome.currency = named->currency.text;
    }
    if (decision->code == CODE_EXCEEDS_ORIGINAL) {
        view->outcome.payment = payment->original;
    }
    if (decision->code == CODE_INSUFFICIENT_FUNDS && payment->up_to && sweep_fell_short(payment)) {
        view->outcome.payment = record->id;
    }
    if (decision->code == CODE_CURRENCY_MISMATCH) {
        return mismatch_fill(txn, &payment->legs[decision->leg],
                             decision->field == FIELD_TOTAL ? &view->payment.legs[0] : named,
                             &view->outcome);
    }
    return decision->rule != 0 ? read_rule_refusal(txn, decision, &view->outcome) : STATUS_OK;
}

/* A payment's record, decoded; STATUS_NOT_FOUND also where the seq is another command's. */
static enum status payment_record(struct store_txn *txn, uint64_t seq, struct record *record,
                                  struct command *command)
{
    const enum status status = store_command(txn, seq, record, command);
    return status == STATUS_OK && command->kind != COMMAND_PAYMENT ? STATUS_NOT_FOUND : status;
}

/* All but what was taken of it since. */
static enum status recorded_fill(struct store_txn *txn, uint64_t seq, struct payment_shown *view)
{
    struct record record;
    struct command command;
    enum status status = payment_record(txn, seq, &record, &command);
    const struct wait *wait = &record.decision.wait;
    if (status == STATUS_OK && wait->status == PAYMENT_PENDING) {
        status = read_record_now(txn, &record, &command);
    }
    if (status == STATUS_OK) {
        status = payment_fill(txn, &record, &command.payment, view);
    }
    if (status == STATUS_OK && payment_waited(wait->status)) {
        status = read_sender(txn, wait->sender, &view->by);
        return status == STATUS_OK ? read_wait(txn, wait, &command, view) : status;
    }
    if (status == STATUS_OK) {
        status = read_sender(txn, command.sender.user, &view->by);
    }
    if (status == STATUS_OK && code_has_misfit(record.decision.code)) {
        status = misfit_find(txn, &record.decision, &command.payment, &view->outcome.misfit);
    }
    return status == STATUS_OK ? status_fill(txn, &record.decision, view) : status;
}

/* As this very payment left it. */
static enum payment_status status_then(const struct decision *decision,
                                       const struct payment *payment)
{
    if (decision->code == CODE_HOLD_ENDED && !uuid_valid(&decision->payment)) {
        return PAYMENT_EXPIRED; /* else it was captured or released, by the payment that it names */
    }
    return decision->code == CODE_OK ? payment_first_status(payment) : PAYMENT_PLAIN;
}

enum status read_payment_then(struct store_txn *txn, const struct record *record,
                              const struct command *command, struct payment_shown *view)
{
    const struct payment *payment = &command->payment;
    const struct wait *wait = &record->decision.wait;
    const enum status status = payment_fill(txn, record, payment, view);
    if (status == STATUS_OK) {
        view->outcome.status = status_then(&record->decision, payment);
        memset(view->taken, 0, payment->legs_count * sizeof(view->taken[0]));
        memset(view->refunded, 0, payment->legs_count * sizeof(view->refunded[0]));
        view->original_reference = TEXT("");
    }
    return status == STATUS_OK && payment_waited(wait->status) ? read_wait(txn, wait, command, view)
                                                               : status;
}

/* Of a payment that none followed there is no row. */
static enum status taken_fill(struct store_txn *txn, uint64_t seq, struct payment_shown *view)
{
    const uint32_t legs_count = view->payment.legs_count;
    struct followed followed;
    const enum status status = store_followed(txn, seq, &followed);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return status;
    }
    if (status == STATUS_OK && followed.legs_count != legs_count) {
        return STATUS_CORRUPT;
    }
    for (uint32_t i = 0; i < legs_count; i++) {
        view->taken[i] = status == STATUS_OK ? followed.taken[i] - followed.pending[i] : 0;
        view->raised[i] = status == STATUS_OK ? followed.raised[i] : 0;
        view->lowered[i] = status == STATUS_OK ? followed.lowered[i] : 0;
        view->excess[i] = status == STATUS_OK ? followed.excess[i] : 0;
        view->refunded[i] = status == STATUS_OK ? followed.refunded[i] - followed.refunding[i] : 0;
    }
    return STATUS_OK;
}

enum status read_original_reference(struct store_txn *txn, const struct payment *payment,
                                    struct text *reference)
{
    bool follows = payment_follows(payment);
    struct uuid id = payment->original;
    *reference = TEXT("");
    for (uint32_t i = 0; follows && i < ORIGINALS_MAX; i++) {
        struct record record;
        struct command command;
        uint64_t seq = 0;
        enum status status = store_payment_seq(txn, &id, &seq);
        if (status == STATUS_OK) {
            status = payment_record(txn, seq, &record, &command);
        }
        if (status != STATUS_OK) {
            return store_referred(status);
        }
        if (command.payment.has_reference) {
            *reference = command.payment.reference;
        }
        follows = payment_follows(&command.payment);
        id = command.payment.original;
    }
    return STATUS_OK;
}

enum status read_payment(struct store_txn *txn, uint64_t seq, struct payment_shown *view)
{
    assert(txn != NULL && view != NULL && seq > 0);
    const enum status status = recorded_fill(txn, seq, view);
    view->original_reference = TEXT("");
    return status == STATUS_OK ? taken_fill(txn, view->outcome.seq, view) : status;
}

enum status read_outcome(struct store_txn *txn, uint64_t seq, bool short_form,
                         struct outcome *outcome)
{
    assert(txn != NULL && outcome != NULL && seq > 0);
    struct payment_shown view;
    const enum status status = recorded_fill(txn, seq, &view);
    if (status != STATUS_OK) {
        return status;
    }
    *outcome = view.outcome;
    outcome->short_form = short_form;
    outcome->replayed = code_recorded(outcome->code) || outcome->keeps_id;
    return STATUS_OK;
}
