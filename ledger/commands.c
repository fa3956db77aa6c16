/* The commands of the ledger: one row for each. */
#include "ledger/model/commands.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/level.h"
#include "ledger/model/rule.h"
#include "ledger/rules/rights.h"

#include <stddef.h>

#include "ledger/command_fields.def"

static const struct command_row rows[] = {
    [COMMAND_CURRENCY_CREATE] = {.method = "currency.create",
                                 .level = 1,
                                 .summary = "Creates a currency; safe to retry",
                                 .fields = currency_create_fields,
                                 .fields_count = ARRAY_COUNT(currency_create_fields),
                                 .event = "currency.created",
                                 .shown = SHOWN_CURRENCY,
                                 .does = DOES_MAKE,
                                 .seen = currency_create_seen,
                                 .decide = currency_create_decide,
                                 .effect = currency_create_effect,
                                 .scrub = currency_create_scrub},
    [COMMAND_ACCOUNT_OPEN] = {.method = "account.open",
                              .level = 1,
                              .summary = "Opens an account; safe to retry",
                              .fields = account_open_fields,
                              .fields_count = ARRAY_COUNT(account_open_fields),
                              .event = "account.opened",
                              .shown = SHOWN_ACCOUNT,
                              .roles = FOR_PAY,
                              .allowed = account_open_allowed,
                              .does = DOES_MAKE,
                              .seen = account_open_seen,
                              .decide = account_open_decide,
                              .effect = account_open_effect,
                              .scrub = account_open_scrub},
    [COMMAND_PAYMENT] = {.method = "payment.create",
                         .level = 1,
                         .summary = "Posts a payment: all its legs or none",
                         .fields = payment_fields,
                         .fields_count = ARRAY_COUNT(payment_fields),
                         .event = "payment.posted",
                         .shown = SHOWN_PAYMENT,
                         .roles = FOR_PAY | FOR_READ,
                         .allowed = payment_create_allowed,
                         .does = DOES_MAKE,
                         .seen = payment_create_seen,
                         .decide = payment_create_decide,
                         .effect = payment_create_effect,
                         .scrub = payment_create_scrub},
    [COMMAND_LEVEL_RAISE] =
        {.method = "cluster.upgrade",
         .summary = "Raises the feature level once all nodes support it; cannot be undone",
         .fields = level_raise_fields,
         .fields_count = ARRAY_COUNT(level_raise_fields),
         .event = "cluster.upgraded",
         .shown = SHOWN_LEVEL,
         .roles = FOR_OPERATE,
         .does = DOES_CHANGE,
         .seen = level_raise_seen,
         .decide = level_raise_decide,
         .effect = level_raise_effect,
         .scrub = level_raise_scrub},
    [COMMAND_ACCOUNT_UPDATE] = {.method = "account.update",
                                .level = 1,
                                .summary = "Changes an account's state, overdraft, metadata, tier "
                                           "or expiry; retry only with if_seq",
                                .fields = account_update_fields,
                                .fields_count = ARRAY_COUNT(account_update_fields),
                                .event = "account.updated",
                                .shown = SHOWN_ACCOUNT,
                                .roles = FOR_OPERATE | FOR_PAY,
                                .allowed = account_update_allowed,
                                .does = DOES_CHANGE,
                                .seen = account_update_seen,
                                .decide = account_update_decide,
                                .effect = account_update_effect,
                                .scrub = account_update_scrub},
    [COMMAND_USER_CREATE] = {.method = "user.create",
                             .event = "user.created",
                             .level = 1,
                             .summary = "Creates a user; safe to retry",
                             .fields = user_create_fields,
                             .fields_count = ARRAY_COUNT(user_create_fields),
                             .roles = FOR_PAY,
                             .allowed = user_create_allowed,
                             .shown = SHOWN_USER,
                             .does = DOES_GRANT,
                             .seen = user_create_seen,
                             .decide = user_create_decide,
                             .effect = user_create_effect,
                             .scrub = user_create_scrub},
    [COMMAND_USER_UPDATE] =
        {.method = "user.update",
         .event = "user.updated",
         .level = 1,
         .summary = "Changes a user's permissions or frozen state; retry only with if_seq",
         .fields = user_update_fields,
         .fields_count = ARRAY_COUNT(user_update_fields),
         .shown = SHOWN_USER,
         .roles = FOR_PAY | FOR_OPERATE,
         .allowed = user_update_allowed,
         .does = DOES_CHANGE,
         .seen = user_update_seen,
         .decide = user_update_decide,
         .effect = user_update_effect,
         .scrub = user_update_scrub},
    [COMMAND_KEY_CREATE] = {.method = "key.create",
                            .event = "key.created",
                            .level = 1,
                            .summary = "Adds an API key to a user; safe to retry",
                            .fields = key_create_fields,
                            .fields_count = ARRAY_COUNT(key_create_fields),
                            .roles = FOR_PAY,
                            .allowed = key_create_allowed,
                            .shown = SHOWN_USER,
                            .does = DOES_CHANGE,
                            .seen = key_create_seen,
                            .decide = key_create_decide,
                            .effect = key_create_effect,
                            .scrub = key_create_scrub},
    [COMMAND_KEY_END] = {.method = "key.end",
                         .event = "key.ended",
                         .level = 1,
                         .summary = "Revokes an API key permanently; safe to retry",
                         .fields = key_end_fields,
                         .fields_count = ARRAY_COUNT(key_end_fields),
                         .roles = FOR_PAY,
                         .allowed = key_end_allowed,
                         .shown = SHOWN_USER,
                         .does = DOES_CHANGE,
                         .seen = key_end_seen,
                         .decide = key_end_decide,
                         .effect = key_end_effect,
                         .scrub = key_end_scrub},
    [COMMAND_ACCESS_SET] = {.method = "access.set",
                            .event = "access.changed",
                            .level = 1,
                            .summary =
                                "Makes authentication required or optional; read before a retry",
                            .fields = access_set_fields,
                            .fields_count = ARRAY_COUNT(access_set_fields),
                            .shown = SHOWN_ACCESS,
                            .does = DOES_CHANGE,
                            .seen = access_set_seen,
                            .decide = access_set_decide,
                            .effect = access_set_effect,
                            .scrub = access_set_scrub},
    [COMMAND_MANDATE_CREATE] =
        {.method = "mandate.create",
         .event = "mandate.created",
         .level = 1,
         .summary = "Lets a user pay from accounts that it does not own; safe to retry",
         .fields = mandate_create_fields,
         .fields_count = ARRAY_COUNT(mandate_create_fields),
         .shown = SHOWN_MANDATE,
         .roles = FOR_PAY,
         .allowed = mandate_create_allowed,
         .does = DOES_GRANT,
         .seen = rule_create_seen,
         .decide = rule_create_decide,
         .effect = rule_create_effect,
         .scrub = rule_create_scrub},
    [COMMAND_MANDATE_END] = {.method = "mandate.end",
                             .event = "mandate.ended",
                             .level = 1,
                             .summary = "Ends a mandate permanently; safe to retry",
                             .fields = rule_end_fields,
                             .fields_count = ARRAY_COUNT(rule_end_fields),
                             .shown = SHOWN_MANDATE,
                             .roles = FOR_PAY,
                             .allowed = mandate_end_allowed,
                             .does = DOES_CHANGE,
                             .seen = rule_end_seen,
                             .decide = rule_end_decide,
                             .effect = rule_end_effect,
                             .scrub = rule_end_scrub},
    [COMMAND_RULE_CREATE] =
        {.method = "rule.create",
         .event = "rule.created",
         .level = 1,
         .summary = "Sets a spending limit or approval requirement on accounts; safe to retry",
         .fields = rule_create_fields,
         .fields_count = ARRAY_COUNT(rule_create_fields),
         .shown = SHOWN_RULE,
         .does = DOES_BIND,
         .seen = rule_create_seen,
         .decide = rule_create_decide,
         .effect = rule_create_effect,
         .scrub = rule_create_scrub},
    [COMMAND_RULE_END] = {.method = "rule.end",
                          .event = "rule.ended",
                          .level = 1,
                          .summary = "Ends a rule permanently; safe to retry",
                          .fields = rule_end_fields,
                          .fields_count = ARRAY_COUNT(rule_end_fields),
                          .shown = SHOWN_RULE,
                          .does = DOES_CHANGE,
                          .seen = rule_end_seen,
                          .decide = rule_end_decide,
                          .effect = rule_end_effect,
                          .scrub = rule_end_scrub},
    [COMMAND_METADATA_ERASE] = {.method = "metadata.erase",
                                .event = "metadata.erased",
                                .level = LEVEL_ERASURE,
                                .summary =
                                    "Erases the metadata of a record permanently; safe to retry",
                                .fields = metadata_erase_fields,
                                .fields_count = ARRAY_COUNT(metadata_erase_fields),
                                .shown = SHOWN_ERASURE,
                                .does = DOES_CHANGE,
                                .seen = metadata_erase_seen,
                                .decide = metadata_erase_decide,
                                .effect = metadata_erase_effect,
                                .scrub = metadata_erase_scrub},
    [COMMAND_PERIOD_SET] =
        {.method = "period.set",
         .event = "period.changed",
         .level = LEVEL_PERIOD,
         .summary = "Closes or reopens a period, or limits dates; retry only with if_seq",
         .fields = period_set_fields,
         .fields_count = ARRAY_COUNT(period_set_fields),
         .shown = SHOWN_PERIOD,
         .roles = FOR_READ | FOR_PAY | FOR_OPERATE,
         .allowed = period_set_allowed,
         .does = DOES_CHANGE,
         .seen = period_set_seen,
         .decide = period_set_decide,
         .effect = period_set_effect,
         .scrub = period_set_scrub},
    [COMMAND_MANDATE_UPDATE] =
        {.method = "mandate.update",
         .event = "mandate.updated",
         .level = LEVEL_CARDS,
         .summary = "Changes a mandate's limit or end, keeping its count; read before a retry",
         .fields = mandate_update_fields,
         .fields_count = ARRAY_COUNT(mandate_update_fields),
         .shown = SHOWN_MANDATE,
         .roles = FOR_PAY,
         .allowed = mandate_update_allowed,
         .does = DOES_CHANGE,
         .seen = rule_update_seen,
         .decide = rule_update_decide,
         .effect = rule_update_effect,
         .scrub = rule_update_scrub},
    [COMMAND_RULE_UPDATE] = {.method = "rule.update",
                             .event = "rule.updated",
                             .level = LEVEL_CARDS,
                             .summary =
                                 "Changes a rule's limit, keeping its counts; read before a retry",
                             .fields = rule_update_fields,
                             .fields_count = ARRAY_COUNT(rule_update_fields),
                             .shown = SHOWN_RULE,
                             .does = DOES_CHANGE,
                             .seen = rule_update_seen,
                             .decide = rule_update_decide,
                             .effect = rule_update_effect,
                             .scrub = rule_update_scrub},
    NEXT_ROW /* only where upgrades are tested */
};
static_assert(ARRAY_COUNT(rows) == COMMAND_KINDS, "each kind has its row");

const struct command_row *command_row(uint32_t kind)
{
    return kind > 0 && kind < COMMAND_KINDS ? &rows[kind] : NULL;
}

struct text command_text(const struct command *command, enum field field)
{
    const struct command_row *row = command_row(command->kind);
    for (uint32_t i = 0; i < row->fields_count; i++) {
        const struct field_spec *spec = &row->fields[i];
        if (spec->number == field && !field_in_legs(spec)) {
            /* command_read leaves the value of an omitted field undefined. */
            const bool given = spec->required || field_given(spec, &command->payment);
            return given ? field_text(spec, &command->payment) : TEXT("");
        }
    }
    return TEXT("");
}

const char *field_name(enum field field)
{
    for (uint32_t kind = 1; kind < COMMAND_KINDS && field != FIELD_NONE; kind++) {
        for (uint32_t i = 0; i < rows[kind].fields_count; i++) {
            if (rows[kind].fields[i].number == field) {
                return rows[kind].fields[i].name;
            }
        }
    }
    for (uint32_t i = 0; i < CONDITION_FIELDS; i++) {
        if (condition_fields[i].number == field) {
            return condition_fields[i].name;
        }
    }
    assert(field == FIELD_NONE);
    return "";
}

static uint32_t may_level(uint16_t may)
{
    return (may & MAY_RATE) != 0                       ? LEVEL_ADVICE
           : (may & (MAY_FORCE_PAY | MAY_EXPIRE)) != 0 ? LEVEL_CARDS
           : (may & MAY_PERIOD) != 0                   ? LEVEL_BOOKS
                                                       : LEVEL_WALLET;
}

/* Some fields have gained values in later levels. */
static uint32_t field_level(const struct field_spec *field, const struct command *command)
{
    if (field->number == FIELD_MAY && field_given(field, &command->payment)) {
        return may_level(*(const uint16_t *)field_value(field, &command->payment));
    }
    return field->number == FIELD_PER && command->rule_create.per >= PERIOD_WEEK ? LEVEL_PAYEES
                                                                                 : field->level;
}

uint32_t command_level(const struct command *command)
{
    const struct command_row *row = command_row(command->kind);
    if (command->kind == COMMAND_PAYMENT && payment_forces_debit(&command->payment)) {
        return payment_reserves(&command->payment) && !MUTANT("hold-forced-below-level")
                   ? LEVEL_ADVICE
                   : LEVEL_CARDS;
    }
    uint32_t level = command_has_odd_reference(command) ? LEVEL_REFERENCE_FORMS : row->level;
    for (uint32_t i = 0; i < row->fields_count; i++) {
        const struct field_spec *field = &row->fields[i];
        const uint32_t needed = field_level(field, command);
        level = needed > level && field_given(field, &command->payment) ? needed : level;
    }
    return level;
}
