/* Looks up the numbers of a command's accounts and currencies, before the rules see it. */
#include "ledger/rules/resolve.h"

#include "base/check.h"
#include "ledger/model/commands.h"
#include "ledger/model/level.h"

static void resolve_account(struct view *view, struct ref *ref)
{
    assert(ref->number == 0);
    if (!state_account_number(view, ref->text, &ref->number)) {
        ref->number = 0;
    }
}

static void resolve_currency(struct view *view, struct ref *ref)
{
    uint32_t number = 0;
    assert(ref->number == 0);
    if (ref->text.size > 0 && state_currency_number(view, ref->text, &number)) {
        ref->number = number;
    }
}

static void resolve_user(struct view *view, struct ref *ref)
{
    assert(ref->number == 0);
    if (!state_user_number(view, ref->text, &ref->number)) {
        ref->number = 0;
    }
}

static void resolve_legs(struct view *view, struct payment *payment)
{
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        struct leg *leg = &payment->legs[i];
        resolve_account(view, &leg->debit);
        resolve_account(view, &leg->credit);
        resolve_currency(view, &leg->currency);
    }
}

void resolve(struct view *view, struct command *command)
{
    const struct command_row *row = command_row(command->kind);
    if (command->kind == COMMAND_PAYMENT) {
        if (!payment_follows(&command->payment)) {
            resolve_legs(view, &command->payment);
        }
        return; /* else the client names no account */
    }
    for (uint32_t i = 0; i < row->fields_count; i++) {
        const struct field_spec *field = &row->fields[i];
        if (field->type == TYPE_ACCOUNT && field_given(field, &command->payment)) {
            resolve_account(view, field_at(field, command_body(command)));
        } else if (field->type == TYPE_USER) {
            resolve_user(view, field_at(field, command_body(command)));
        } else if (field->type == TYPE_CURRENCY) {
            resolve_currency(view, field_at(field, command_body(command)));
        }
    }
}

static bool ref_holds(struct view *view, const struct ref *ref, enum table table,
                      void (*resolve_one)(struct view *view, struct ref *ref))
{
    if (ref->number != 0 || ref->text.size == 0 || view_level(view) < LEVEL_LEADER_CHECKED) {
        return ref->number <= view->count[table];
    }
    struct ref found = *ref;
    resolve_one(view, &found);
    return found.number == 0;
}

bool resolve_holds(struct view *view, const struct payment *payment)
{
    bool holds = true;
    for (uint32_t i = 0; holds && i < payment->legs_count; i++) {
        const struct leg *leg = &payment->legs[i];
        holds = ref_holds(view, &leg->debit, TABLE_ACCOUNTS, resolve_account) &&
                ref_holds(view, &leg->credit, TABLE_ACCOUNTS, resolve_account) &&
                ref_holds(view, &leg->currency, TABLE_CURRENCIES, resolve_currency);
    }
    return holds;
}

uint32_t resolve_own_currency(struct view *view, const struct leg *leg)
{
    const uint32_t currency = state_account_currency(view, leg->debit.number);
    return currency == state_account_currency(view, leg->credit.number) ? currency : 0;
}

void resolve_drop_own_currencies(struct view *view, struct command *command)
{
    struct payment *payment = &command->payment;
    for (uint32_t i = 0; command->kind == COMMAND_PAYMENT && i < payment->legs_count; i++) {
        struct ref *currency = &payment->legs[i].currency;
        if (currency->number != 0 &&
            currency->number == resolve_own_currency(view, &payment->legs[i])) {
            *currency = (struct ref){0};
        }
    }
}

bool names_only(const struct command *command)
{
    const struct payment *payment = &command->payment;
    if (command->kind != COMMAND_PAYMENT) {
        const struct command_row *row = command_row(command->kind);
        return form_names_only(row->fields, row->fields_count, payment);
    }
    if (payment->step != STEP_NONE) {
        return payment->legs_count == 0;
    }
    if (payment->decided || payment->has_end || payment->divided || payment->kind == KIND_EXPIRY) {
        return false;
    }
    if (payment_follows(payment)) {
        const bool needs_amounts =
            payment->kind == KIND_LOWER || payment_is_forced_capture(payment);
        return !payment->has_legs && !payment->use_expiring &&
               (payment->has_amounts || !needs_amounts);
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const struct leg *leg = &payment->legs[i];
        if ((leg->debit.number | leg->credit.number | leg->currency.number) != 0) {
            return false;
        }
    }
    return true;
}
