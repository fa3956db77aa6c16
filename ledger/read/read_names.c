/* Names a command's accounts and currencies; what was not given stays so. */
#include "ledger/read/read.h"

#include "ledger/model/commands.h"
#include "ledger/model/record.h"

static enum status field_named(struct store_txn *txn, const struct field_spec *field, void *object)
{
    if (field->type != TYPE_ACCOUNT && field->type != TYPE_CURRENCY && field->type != TYPE_USER) {
        return STATUS_OK;
    }
    struct ref *ref = field_at(field, object);
    const uint64_t number = ref->number;
    if (number == 0) {
        return STATUS_OK;
    }
    uint32_t currency = 0;
    const enum status status =
        field->type == TYPE_ACCOUNT ? store_account_id(txn, number, &ref->text, &currency)
        : field->type == TYPE_USER  ? store_user_id(txn, number, &ref->text)
                                    : store_currency_code(txn, (uint32_t)number, &ref->text);
    ref->number = 0;
    return status;
}

/* A payment without a currency is in that of its accounts, whatever it is. */
static enum status currency_given(struct store_txn *txn, struct leg *leg)
{
    uint32_t number = 0;
    if (leg->currency.number != 0 || leg->currency.text.size != 0 || leg->debit.number == 0) {
        return STATUS_OK;
    }
    const enum status status = store_account_currency(txn, leg->debit.number, &number);
    leg->currency.number = number;
    return status;
}

static enum status legs_named(struct store_txn *txn, struct payment *payment)
{
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < payment->legs_count && status == STATUS_OK; i++) {
        status = currency_given(txn, &payment->legs[i]);
        for (uint32_t k = 0; k < LEG_FIELDS && status == STATUS_OK; k++) {
            status = field_named(txn, &leg_fields[k], &payment->legs[i]);
        }
    }
    return status;
}

enum status command_named(struct store_txn *txn, struct command *command)
{
    if (command->kind == COMMAND_PAYMENT) {
        return legs_named(txn, &command->payment);
    }
    const struct command_row *row = command_row(command->kind);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < row->fields_count && status == STATUS_OK; i++) {
        status = field_named(txn, &row->fields[i], command_body(command));
    }
    return status;
}

enum status recall_names(struct store_txn *txn, struct command *command)
{
    return store_referred(command_named(txn, command));
}

static enum status void_account_rename(struct store_txn *txn, const struct position *position,
                                       uint64_t seq, struct ref *ref)
{
    struct account account = {.seq = UINT64_MAX};
    const enum status status = ref->number != 0 && ref->number <= position->accounts_count
                                   ? store_account(txn, ref->number, &account)
                                   : STATUS_OK;
    if (status == STATUS_OK && ref->number != 0 && account.seq > seq) {
        *ref = (struct ref){.text = TEXT(VOID_ACCOUNT_ID)};
    }
    return store_referred(status);
}

static enum status void_currency_drop(struct store_txn *txn, const struct position *position,
                                      uint64_t seq, struct ref *ref)
{
    struct currency currency = {.seq = UINT64_MAX};
    const enum status status = ref->number != 0 && ref->number <= position->currencies_count
                                   ? store_currency(txn, (uint32_t)ref->number, &currency)
                                   : STATUS_OK;
    if (status == STATUS_OK && ref->number != 0 && currency.seq > seq) {
        *ref = (struct ref){0};
    }
    return store_referred(status);
}

enum status read_any_command(struct store_txn *txn, const struct position *position, uint64_t seq,
                             struct record *record, struct command *command)
{
    enum status status = store_command(txn, seq, record, command);
    if (status != STATUS_OK || command->kind != COMMAND_PAYMENT ||
        record->decision.code != CODE_BATCH_ABORTED) {
        return status;
    }
    for (uint32_t i = 0; i < command->payment.legs_count && status == STATUS_OK; i++) {
        struct leg *leg = &command->payment.legs[i];
        status = void_account_rename(txn, position, seq, &leg->debit);
        if (status == STATUS_OK) {
            status = void_account_rename(txn, position, seq, &leg->credit);
        }
        if (status == STATUS_OK) {
            status = void_currency_drop(txn, position, seq, &leg->currency);
        }
    }
    return status;
}
