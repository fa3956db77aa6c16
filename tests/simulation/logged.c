#include "tests/simulation/logged.h"

#include "base/check.h"
#include "ledger/model/extras.h"
#include "tests/simulation/agents.h"
#include "tests/simulation/oracle.h"
#include "tests/simulation/sent.h"
#include "tests/simulation/stale.h"
#include "tests/simulation/updates.h"

#include <stdlib.h>

static struct {
    int account_of[MODEL_ACCOUNTS + 1]; /* by the ledger's number */
    int currency_of[MODEL_CURRENCIES + 1];
    uint32_t accounts_count, currencies_count;
} opened;

void logged_open(const struct model_command *command)
{
    if (command->kind == COMMAND_ACCOUNT_OPEN) {
        opened.account_of[++opened.accounts_count] = command->account;
    } else {
        opened.currency_of[++opened.currencies_count] = command->currency;
    }
}

int logged_account(const struct ref *ref)
{
    if (ref->number != 0) {
        if (ref->number > opened.accounts_count) {
            world_fail("an entry names account number %llu, which is not open",
                       (unsigned long long)ref->number);
        }
        return opened.account_of[ref->number];
    }
    for (int i = 0; i < MODEL_ACCOUNTS; i++) {
        if (text_equal(ref->text, text_of(model_account_name(i)))) {
            return i;
        }
    }
    world_fail("an entry names an unknown account");
}

static int currency_of(const struct ref *ref)
{
    if (ref->number != 0) {
        assert(ref->number <= opened.currencies_count);
        return opened.currency_of[ref->number];
    }
    return ref->text.size == 0 ? MODEL_NONE : sent_currency(ref->text);
}

void logged_unopened_rename(struct payment *payment)
{
    payment_as_asked(payment);
    for (uint32_t i = 0; !payment_follows(payment) && i < payment->legs_count; i++) {
        struct leg *leg = &payment->legs[i];
        if (leg->debit.number > opened.accounts_count) {
            leg->debit = sent_account(&payment->id, 2 * i);
        }
        if (leg->credit.number > opened.accounts_count) {
            leg->credit = sent_account(&payment->id, 2 * i + 1);
        }
        if (leg->currency.number > opened.currencies_count) {
            leg->currency = (struct ref){0};
        }
    }
}

struct model_payment *logged_payment(const struct payment *logged)
{
    const struct payment *from = sent_as_asked(logged);
    uint64_t number = payment_number(&from->id);
    if (number == 0 || number >= PAYMENTS_MAX) {
        world_fail("an entry has a payment that nobody sent");
    }
    struct model_payment *payment = calloc(1, sizeof(*payment));
    assert(payment != NULL);
    payment->id = number;
    payment->short_form = from->short_form;
    payment->valid_until_ns = from->has_valid_until ? from->valid_until_ns : 0;
    payment->reference = sent_reference(from);
    payment->hold_seconds = from->kind == KIND_HOLD ? from->hold_seconds : 0;
    sent_extras_take(from, payment);
    if (payment_follows(from)) {
        payment->follows = payment_kind_field(from); /* its legs are the leader's */
        payment->original = payment_number(&from->original) + 1;
        payment->amounts_given = from->has_amounts;
        payment->legs_count = from->has_amounts ? from->legs_count : 0;
        for (uint32_t i = 0; i < payment->legs_count; i++) {
            payment->legs[i].amount = from->legs[i].amount;
        }
        sent_compare(payment);
        return payment;
    }
    payment->legs_count = from->legs_count;
    for (uint32_t i = 0; i < from->legs_count; i++) {
        payment->legs[i] = (struct model_leg){.debit = logged_account(&from->legs[i].debit),
                                              .credit = logged_account(&from->legs[i].credit),
                                              .currency = currency_of(&from->legs[i].currency),
                                              .up_to = from->legs[i].up_to,
                                              .amount = from->legs[i].amount};
    }
    sent_compare(payment);
    return payment;
}

static struct model_credit credit_of(const struct account_open *open)
{
    if (!open->has_expires_at) {
        return (struct model_credit){0};
    }
    const bool pays_any = text_equal(open->pays, TEXT("*"));
    return (struct model_credit){
        .expires_ns = open->expires_at_ns,
        .main = logged_account(&open->main),
        .pays = pays_any ? MODEL_PAYS_ANY : logged_account(&(struct ref){.text = open->pays}),
        .expires_to = logged_account(&open->expires_to)};
}

struct model_command logged_command(const struct command *from)
{
    struct model_command command = {.kind = from->kind,
                                    .sender = (int)from->sender.user,
                                    .sender_key = (uint32_t)from->sender.key};
    switch (from->kind) {
    case COMMAND_CURRENCY_CREATE:
        command.currency = sent_currency(from->currency_create.code);
        command.scale = from->currency_create.scale;
        break;
    case COMMAND_ACCOUNT_OPEN:
        command.account = logged_account(&(struct ref){.text = from->account_open.id});
        command.currency = currency_of(&from->account_open.currency);
        command.debit_normal = from->account_open.debit_normal;
        command.unlimited = from->account_open.overdraft.kind == OVERDRAFT_UNLIMITED;
        command.limit = from->account_open.overdraft.limit;
        command.credit = credit_of(&from->account_open);
        break;
    case COMMAND_PAYMENT:
        command.payment = logged_payment(&from->payment);
        break;
    case COMMAND_ACCOUNT_UPDATE:
        command.account = logged_account(&from->account_update.account);
        updates_take(&from->account_update, &command);
        command.is_in_log = stale_begun();
        break;
    case COMMAND_LEVEL_RAISE:
        command.level = from->level_raise.to;
        break;
    case COMMAND_METADATA_ERASE:
        command.erase = from->metadata_erase;
        break;
    case COMMAND_USER_CREATE:
    case COMMAND_USER_UPDATE:
    case COMMAND_KEY_CREATE:
    case COMMAND_KEY_END:
    case COMMAND_ACCESS_SET:
    case COMMAND_MANDATE_CREATE:
    case COMMAND_MANDATE_END:
    case COMMAND_RULE_CREATE:
    case COMMAND_RULE_END:
    case COMMAND_MANDATE_UPDATE:
    case COMMAND_RULE_UPDATE:
        return agents_command(from);
    case COMMAND_PERIOD_SET:
        command.period = from->period_set;
        break;
    case COMMAND_KINDS:
        assert(false);
    }
    return command;
}
