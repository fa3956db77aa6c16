/*
 * The commands of the ledger. Fields are added at the end of a command, and optional: their order
 * is that of the bytes in the log.
 */
#include "ledger/model/commands.h"

#include "base/check.h"
#include "ledger/model/level.h"
#include "ledger/model/rule.h"
#include "ledger/rules/rights.h"

#include <stddef.h>

/* Rows are {name, type, required, text, number, offset}; further columns by their names. */

static const struct field_spec currency_create_fields[] = {
    {"code", TYPE_CURRENCY_CODE, true, "code of the currency", FIELD_CODE,
     offsetof(struct currency_create, code)},
    {"scale", TYPE_SCALE, true, "decimals of its minor unit", FIELD_SCALE,
     offsetof(struct currency_create, scale)},
};

static const struct field_spec account_open_fields[] = {
    {"id", TYPE_ACCOUNT_ID, true, "id of the new account", FIELD_ID,
     offsetof(struct account_open, id)},
    {"currency", TYPE_CURRENCY, true, "its one currency", FIELD_CURRENCY,
     offsetof(struct account_open, currency)},
    {"normal", TYPE_CHOICE, false, "the side on which it grows; default credit", FIELD_NORMAL,
     offsetof(struct account_open, debit_normal), .choices = account_normal_names},
    {"overdraft", TYPE_OVERDRAFT, false, "how far available may reach below zero; default \"0\"",
     FIELD_OVERDRAFT, offsetof(struct account_open, overdraft)},
    NEXT_FIELD /* only where upgrades are tested */
};

const struct field_spec leg_fields[LEG_FIELDS] = {
    {"debit", TYPE_ACCOUNT, true, "account to debit", FIELD_DEBIT, offsetof(struct leg, debit)},
    {"credit", TYPE_ACCOUNT, true, "account to credit", FIELD_CREDIT, offsetof(struct leg, credit)},
    {"amount", TYPE_AMOUNT, true, "minor units", FIELD_AMOUNT, offsetof(struct leg, amount)},
    {"currency", TYPE_CURRENCY, false, "must be the currency of both accounts", FIELD_CURRENCY,
     offsetof(struct leg, currency)},
};

/* The short form writes the first leg. */
enum { LEG_0 = offsetof(struct payment, legs) };

static const struct field_spec payment_fields[] = {
    {"id", TYPE_UUID, true, "id of the payment and its idempotency key", FIELD_ID,
     offsetof(struct payment, id)},
    {"debit", TYPE_ACCOUNT, false, "short form: account to debit", FIELD_DEBIT,
     LEG_0 + offsetof(struct leg, debit), .shorthand = true},
    {"credit", TYPE_ACCOUNT, false, "short form: account to credit", FIELD_CREDIT,
     LEG_0 + offsetof(struct leg, credit), .shorthand = true},
    {"amount", TYPE_AMOUNT, false, "short form: minor units", FIELD_AMOUNT,
     LEG_0 + offsetof(struct leg, amount), .shorthand = true},
    {"currency", TYPE_CURRENCY, false, "short form: must be the currency of both accounts",
     FIELD_CURRENCY, LEG_0 + offsetof(struct leg, currency), .shorthand = true},
    {"legs", TYPE_LEGS, false, "1 to 64 legs instead of the short form", FIELD_LEGS,
     offsetof(struct payment, legs)},
    {"valid_until", TYPE_TIME, false, "refused once log time is past it", FIELD_VALID_UNTIL,
     offsetof(struct payment, valid_until_ns), .has = offsetof(struct payment, has_valid_until),
     .retry_free = true},
    {"effective_at", TYPE_TIME, false, "business time, only kept", FIELD_EFFECTIVE_AT,
     offsetof(struct payment, effective_at_ns), .has = offsetof(struct payment, has_effective_at)},
    {"reference", TYPE_REFERENCE, false, "unique in the cluster when given", FIELD_REFERENCE,
     offsetof(struct payment, reference), .has = offsetof(struct payment, has_reference)},
    {"metadata", TYPE_METADATA, false, "any object, kept as given", FIELD_METADATA,
     offsetof(struct payment, metadata), .has = offsetof(struct payment, has_metadata)},
    {"refund", TYPE_UUID, false, "id of a posted payment: gives its money back, all that is left",
     FIELD_REFUND, offsetof(struct payment, original), .has = offsetof(struct payment, kind),
     .is = KIND_REFUND},
    {"amounts", TYPE_AMOUNTS, false,
     "with refund or capture: for each leg of the original, \"0\" allowed", FIELD_AMOUNTS,
     offsetof(struct payment, legs), .shorthand = true},
    {"hold_seconds", TYPE_INTEGER, false, "hold the money for so long, and post nothing yet",
     FIELD_HOLD_SECONDS, offsetof(struct payment, hold_seconds),
     .has = offsetof(struct payment, kind), .is = KIND_HOLD},
    {"capture", TYPE_UUID, false, "id of a hold: posts it; what is not taken is given back",
     FIELD_CAPTURE, offsetof(struct payment, original), .has = offsetof(struct payment, kind),
     .is = KIND_CAPTURE},
    {"release", TYPE_UUID, false, "id of a hold: all is given back", FIELD_RELEASE,
     offsetof(struct payment, original), .has = offsetof(struct payment, kind), .is = KIND_RELEASE},
    {"force", TYPE_BOOLEAN, false,
     "with refund: also from a frozen account, or below its limit; administrators only",
     FIELD_FORCE, offsetof(struct payment, force)},
};

static const struct field_spec account_update_fields[] = {
    {"id", TYPE_ACCOUNT, true, "id of the account", FIELD_ID,
     offsetof(struct account_update, account)},
    {"state", TYPE_CHOICE, false, "open; frozen: it pays nothing; closed: nor is it paid",
     FIELD_STATE, offsetof(struct account_update, state),
     .has = offsetof(struct account_update, has_state), .choices = account_state_names},
    {"overdraft", TYPE_OVERDRAFT, false, "how far available may reach below zero", FIELD_OVERDRAFT,
     offsetof(struct account_update, overdraft),
     .has = offsetof(struct account_update, has_overdraft)},
    {"if_seq", TYPE_INTEGER, false, "only if nobody has changed it after this seq", FIELD_IF_SEQ,
     offsetof(struct account_update, if_seq), .has = offsetof(struct account_update, has_if_seq),
     .retry_free = true},
};

static const struct field_spec user_create_fields[] = {
    {"id", TYPE_ACCOUNT_ID, true, "id of the new user", FIELD_ID, offsetof(struct user_create, id)},
    {"role", TYPE_CHOICE, false, "read, pay, operate or admin; default pay", FIELD_ROLE,
     offsetof(struct user_create, role), .has = offsetof(struct user_create, has_role),
     .choices = role_names},
    {"accounts", TYPE_PATTERNS, false,
     "accounts that he pays from: ids, \"customer:*\", \"*\"; default ID and ID:*", FIELD_ACCOUNTS,
     offsetof(struct user_create, accounts)},
    {"fingerprint", TYPE_DIGEST, false, "SHA-256 of his first key's text", FIELD_FINGERPRINT,
     offsetof(struct user_create, fingerprint),
     .has = offsetof(struct user_create, has_fingerprint)},
    {"rate", TYPE_INTEGER, false, "requests a second at each node; 0: any number", FIELD_RATE,
     offsetof(struct user_create, rate), .has = offsetof(struct user_create, has_rate)},
};

static const struct field_spec user_update_fields[] = {
    {"id", TYPE_USER, true, "id of the user", FIELD_ID, offsetof(struct user_update, user)},
    {"role", TYPE_CHOICE, false, "read, pay, operate or admin", FIELD_ROLE,
     offsetof(struct user_update, role), .has = offsetof(struct user_update, has_role),
     .choices = role_names},
    {"accounts", TYPE_PATTERNS, false, "accounts that he pays from, instead of those before",
     FIELD_ACCOUNTS, offsetof(struct user_update, accounts)},
    {"frozen", TYPE_BOOLEAN, false, "true: his keys let nobody in", FIELD_FROZEN,
     offsetof(struct user_update, frozen), .has = offsetof(struct user_update, has_frozen)},
    {"if_seq", TYPE_INTEGER, false, "only if nobody has changed him after this seq", FIELD_IF_SEQ,
     offsetof(struct user_update, if_seq), .has = offsetof(struct user_update, has_if_seq),
     .retry_free = true},
    {"rate", TYPE_INTEGER, false, "requests a second at each node; 0: any number", FIELD_RATE,
     offsetof(struct user_update, rate), .has = offsetof(struct user_update, has_rate)},
};

static const struct field_spec key_create_fields[] = {
    {"user", TYPE_USER, true, "whose key it is", FIELD_USER, offsetof(struct key_create, user)},
    {"fingerprint", TYPE_DIGEST, true, "SHA-256 of the key's text", FIELD_FINGERPRINT,
     offsetof(struct key_create, fingerprint)},
    {"until", TYPE_TIME, false, "it lets nobody in from then on", FIELD_UNTIL,
     offsetof(struct key_create, until_ns), .has = offsetof(struct key_create, has_until)},
};

static const struct field_spec key_end_fields[] = {
    {"user", TYPE_USER, true, "whose key it is", FIELD_USER, offsetof(struct key_end, user)},
    {"number", TYPE_INTEGER, true, "number of the key", FIELD_NUMBER,
     offsetof(struct key_end, number)},
};

static const struct field_spec access_set_fields[] = {
    {"closed", TYPE_BOOLEAN, true, "true: nobody may do anything without a key", FIELD_CLOSED,
     offsetof(struct access_set, closed)},
};

static const struct field_spec mandate_create_fields[] = {
    {"id", TYPE_ACCOUNT_ID, true, "id of the new mandate", FIELD_ID,
     offsetof(struct rule_create, id)},
    {"holder", TYPE_USER, true, "who may pay by it", FIELD_HOLDER,
     offsetof(struct rule_create, holder)},
    {"debit", TYPE_PATTERN, true, "from which accounts: an id, or as customer:* how they begin",
     FIELD_DEBIT, offsetof(struct rule_create, debit)},
    {"credit", TYPE_PATTERN, false, "to which; default: all that are credit-normal", FIELD_CREDIT,
     offsetof(struct rule_create, credit)},
    {"currency", TYPE_CURRENCY, false, "only in this one", FIELD_CURRENCY,
     offsetof(struct rule_create, currency)},
    {"max", TYPE_MAX, false, "at most so much, with currency; default: no limit", FIELD_MAX,
     offsetof(struct rule_create, max), .has = offsetof(struct rule_create, has_max)},
    {"per", TYPE_CHOICE, false, "what max is for; days and months in UTC; default payment",
     FIELD_PER, offsetof(struct rule_create, per), .choices = period_names},
    {"until", TYPE_TIME, false, "it allows nothing from then on", FIELD_UNTIL,
     offsetof(struct rule_create, until_ns), .has = offsetof(struct rule_create, has_until)},
};

static const struct field_spec rule_create_fields[] = {
    {"id", TYPE_ACCOUNT_ID, true, "id of the new rule", FIELD_ID, offsetof(struct rule_create, id)},
    {"debit", TYPE_PATTERN, true, "the accounts that it binds, each alone", FIELD_DEBIT,
     offsetof(struct rule_create, debit)},
    {"currency", TYPE_CURRENCY, true, "it binds only payments in this one", FIELD_CURRENCY,
     offsetof(struct rule_create, currency)},
    {"max", TYPE_MAX, true, "at most so much", FIELD_MAX, offsetof(struct rule_create, max)},
    {"credit", TYPE_PATTERN, false, "only what they pay to these; default: to all", FIELD_CREDIT,
     offsetof(struct rule_create, credit)},
    {"per", TYPE_CHOICE, false, "what max is for; days and months in UTC; default payment",
     FIELD_PER, offsetof(struct rule_create, per), .choices = period_names},
    {"approvers", TYPE_USERS, false, "what is beyond max waits for them, and is not refused",
     FIELD_APPROVERS, offsetof(struct rule_create, approvers)},
    {"need", TYPE_INTEGER, false, "how many of them must agree; default 1", FIELD_NEED,
     offsetof(struct rule_create, need), .has = offsetof(struct rule_create, has_need)},
    {"within_seconds", TYPE_INTEGER, false, "how long it waits; default 86400",
     FIELD_WITHIN_SECONDS, offsetof(struct rule_create, within_seconds),
     .has = offsetof(struct rule_create, has_within_seconds)},
};

static const struct field_spec rule_end_fields[] = {
    {"id", TYPE_ACCOUNT_ID, true, "the id that it was made with", FIELD_ID,
     offsetof(struct rule_end, id)},
};

static const struct field_spec level_raise_fields[] = {
    {"to", TYPE_INTEGER, false, "the level; default: the newest that a node runs", FIELD_TO,
     offsetof(struct level_raise, to)},
};

static const struct command_row rows[] = {
    [COMMAND_CURRENCY_CREATE] = {.method = "currency.create",
                                 .level = 1,
                                 .summary = "Creates a currency; the same fields again give the "
                                            "same answer",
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
                              .summary = "Opens an account; the same fields again give the same "
                                         "answer",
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
    [COMMAND_LEVEL_RAISE] = {.method = "cluster.upgrade",
                             .summary = "Turns on what is new, once all nodes know it; there is no "
                                        "way back",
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
                                .summary = "Changes an account's state or overdraft; what is so "
                                           "already takes no seq",
                                .fields = account_update_fields,
                                .fields_count = ARRAY_COUNT(account_update_fields),
                                .event = "account.updated",
                                .shown = SHOWN_ACCOUNT,
                                .roles = FOR_OPERATE,
                                .allowed = account_update_allowed,
                                .does = DOES_CHANGE,
                                .seen = account_update_seen,
                                .decide = account_update_decide,
                                .effect = account_update_effect,
                                .scrub = account_update_scrub},
    [COMMAND_USER_CREATE] = {.method = "user.create",
                             .event = "user.created",
                             .level = 1,
                             .summary = "Makes a user; the same fields again give the same answer",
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
         .summary = "Changes what a user may, or freezes him; what is so already takes no seq",
         .fields = user_update_fields,
         .fields_count = ARRAY_COUNT(user_update_fields),
         .shown = SHOWN_USER,
         .roles = FOR_OPERATE,
         .allowed = user_update_allowed,
         .does = DOES_CHANGE,
         .seen = user_update_seen,
         .decide = user_update_decide,
         .effect = user_update_effect,
         .scrub = user_update_scrub},
    [COMMAND_KEY_CREATE] = {.method = "key.create",
                            .event = "key.created",
                            .level = 1,
                            .summary =
                                "Gives a user a further key; the same key again changes nothing",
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
                         .summary = "Ends a key, for ever; one that has ended stays so",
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
                            .summary = "Closes the ledger to all without a key, or opens it again; "
                                       "what is so already takes no seq",
                            .fields = access_set_fields,
                            .fields_count = ARRAY_COUNT(access_set_fields),
                            .shown = SHOWN_ACCESS,
                            .does = DOES_CHANGE,
                            .seen = access_set_seen,
                            .decide = access_set_decide,
                            .effect = access_set_effect,
                            .scrub = access_set_scrub},
    [COMMAND_MANDATE_CREATE] = {.method = "mandate.create",
                                .event = "mandate.created",
                                .level = 1,
                                .summary = "Lets a user pay from accounts that are not his; the "
                                           "same fields again give the same answer",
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
                             .summary = "Ends a mandate, for ever; one that has ended stays so",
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
    [COMMAND_RULE_CREATE] = {.method = "rule.create",
                             .event = "rule.created",
                             .level = 1,
                             .summary = "Limits what anybody may pay from some accounts; the same "
                                        "fields again give the same answer",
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
                          .summary = "Ends a rule, for ever; one that has ended stays so",
                          .fields = rule_end_fields,
                          .fields_count = ARRAY_COUNT(rule_end_fields),
                          .shown = SHOWN_RULE,
                          .does = DOES_CHANGE,
                          .seen = rule_end_seen,
                          .decide = rule_end_decide,
                          .effect = rule_end_effect,
                          .scrub = rule_end_scrub},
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
        if (row->fields[i].number == field && !field_in_legs(&row->fields[i])) {
            return field_text(&row->fields[i], &command->payment);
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
    assert(field == FIELD_NONE);
    return "";
}
