/* Writes the fields that were given, in the order of the rows. */
#include "gateway/methods/params.h"

#include "gateway/methods/field_json.h"
#include "gateway/methods/payment_conditions.h"
#include "ledger/model/access.h"
#include "ledger/model/rule.h"

static void field_write(struct json_writer *writer, const struct field_spec *field,
                        const void *object, bool always)
{
    if (field->type == TYPE_METADATA && field_given(field, object) &&
        metadata_is_erased(field_text(field, object))) {
        json_field_boolean(writer, "metadata_erased", true);
    } else if (always || field->required || field_given(field, object)) {
        json_key(writer, field->name);
        field_json_write(writer, field, object);
    }
}

static void legs_write(struct json_writer *writer, const struct payment *payment)
{
    json_array_open(writer);
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        json_object_open(writer);
        for (uint32_t k = 0; k < LEG_FIELDS; k++) {
            field_write(writer, &leg_fields[k], &payment->legs[i], false);
        }
        json_object_close(writer);
    }
    json_array_close(writer);
}

static void amounts_write(struct json_writer *writer, const struct payment *payment)
{
    json_array_open(writer);
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        json_u128(writer, payment->legs[i].amount);
    }
    json_array_close(writer);
}

/* What stands in the legs of a payment: they themselves, or their amounts alone. */
static void in_legs_write(struct json_writer *writer, const struct field_spec *field,
                          const struct payment *payment)
{
    const bool follows = payment_follows(payment);
    if (field->type == TYPE_LEGS && !follows && !payment->short_form) {
        json_key(writer, field->name);
        legs_write(writer, payment);
    } else if (field->type == TYPE_AMOUNTS && payment->divided) {
        json_field_u128(writer, "amount", payment->total);
    } else if (field->type == TYPE_AMOUNTS && follows && payment->has_amounts) {
        json_key(writer, field->name);
        amounts_write(writer, payment);
    } else if (field->type == TYPE_CONDITIONS) {
        conditions_json_write(writer, payment);
    }
}

bool field_has_default(const struct field_spec *field)
{
    /* Nodes of all releases show the same event for a debit rule. */
    return field->has == 0 && (field->type == TYPE_CHOICE || field->type == TYPE_OVERDRAFT) &&
           field->number != FIELD_EACH;
}

const char *field_needed(const struct command *command, const struct field_spec *field)
{
    const bool is_rule = command->kind == COMMAND_RULE_CREATE;
    if (field->number == FIELD_ROLE && command->kind == COMMAND_USER_CREATE) {
        return "a role is required: read, pay, operate or admin";
    }
    if (field->number == FIELD_PER && (is_rule || command->rule_create.has_max)) {
        return "a limit needs its period: day, week, month, year or total for the sum of payments, "
               "or payment for each one alone";
    }
    if (field->number == FIELD_NEED && command->rule_create.approvers.count > 1) {
        return "with several approvers, give the number of approvals that a payment needs";
    }
    return NULL;
}

/* Writes what it means that a record has omitted a field which requests need. */
static void needed_default_write(struct json_writer *writer, const struct field_spec *field)
{
    if (field->number == FIELD_NEED) {
        json_field_unsigned(writer, field->name, 1);
        return;
    }
    const unsigned choice = field->number == FIELD_ROLE ? ROLE_DEFAULT : PERIOD_PAYMENT;
    json_field_string(writer, field->name, field->choices[choice]);
}

void command_fields_write(struct json_writer *writer, const struct command *command, bool defaults)
{
    const struct command_row *row = command_row(command->kind);
    const bool short_form = command->kind == COMMAND_PAYMENT && command->payment.short_form &&
                            !payment_follows(&command->payment);
    for (uint32_t i = 0; i < row->fields_count; i++) {
        const struct field_spec *field = &row->fields[i];
        if (field_in_legs(field)) {
            in_legs_write(writer, field, &command->payment);
        } else if (!defaults && field_needed(command, field) != NULL &&
                   !field_given(field, &command->payment)) {
            needed_default_write(writer, field);
        } else if ((short_form || !field->shorthand) && !(defaults && field->retry_free)) {
            field_write(writer, field, &command->payment, defaults && field_has_default(field));
        }
    }
    if (command->kind == COMMAND_PAYMENT && command->payment.extends) {
        json_field_unsigned(writer, "hold_seconds", command->payment.hold_seconds);
    }
}

void command_params_write(struct json_writer *writer, const struct command *command)
{
    json_object_open(writer);
    command_fields_write(writer, command, false);
    json_object_close(writer);
}

void command_request_write(struct json_writer *writer, const struct command *command)
{
    struct command again = *command;
    if (again.kind == COMMAND_ACCOUNT_UPDATE) {
        again.account_update.has_if_seq = false;
    } else if (again.kind == COMMAND_USER_UPDATE) {
        again.user_update.has_if_seq = false;
    } else if (again.kind == COMMAND_MANDATE_UPDATE || again.kind == COMMAND_RULE_UPDATE) {
        again.rule_update.has_if_seq = false;
    }
    json_object_open(writer);
    json_field_string(writer, "method", command_row(command->kind)->method);
    json_key(writer, "params");
    command_params_write(writer, &again);
    json_object_close(writer);
}
