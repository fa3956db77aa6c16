/*
 * The methods that are commands of the ledger: each is made from its row in ledger/commands.c.
 */
#include "base/check.h"
#include "gateway/methods/method_table.h"
#include "gateway/methods/request_about.h"
#include "ledger/model/rule.h"

/* ---- results -------------------------------------------------------------------------------- */

static const struct field_spec payment_results[] = {
    {"id", TYPE_UUID, true, "id of the payment"},
    FIELDS_KIND,
    {"status", TYPE_STRING, true,
     "posted or pending; for a hold: held, captured, released or expired",
     .schema = "PaymentStatus"},
    FIELDS_POSITION,
    {"replayed", TYPE_BOOLEAN, true, "true for an idempotent replay of an earlier outcome"},
    {"balances", TYPE_ARRAY, true,
     "per account: account, posted, held, available; a replay has no held and available",
     .schema = "AccountBalance"},
    {"legs", TYPE_ARRAY, false,
     "capture, release, refund, raise, or with up_to: per leg: debit, credit, amount, currency",
     .schema = "LegResult"},
};

static const struct field_spec account_results[] = {
    FIELDS_ACCOUNT(true),
    FIELDS_POSITION,
    {"replayed", TYPE_BOOLEAN, true, "true if the request changed nothing"},
};

static const struct field_spec currency_results[] = {
    {"code", TYPE_CURRENCY_CODE, true, "code of the currency"},
    {"scale", TYPE_SCALE, true, "decimals of its minor unit"},
    FIELDS_POSITION,
    {"replayed", TYPE_BOOLEAN, true, "it already existed with the same fields"},
};

static const struct field_spec level_results[] = {
    {"level", TYPE_INTEGER, true, "the ledger's feature level after this request"},
    FIELDS_POSITION,
    {"replayed", TYPE_BOOLEAN, true, "the ledger was already at this level"},
};

static const struct field_spec user_results[] = {
    {"id", TYPE_ACCOUNT_ID, true, "id of the user"},
    {"role", TYPE_CHOICE, true, "the user's role", .choices = role_names},
    {"accounts", TYPE_PATTERNS, true, "accounts to pay from"},
    {"frozen", TYPE_BOOLEAN, true, "true: the user's API keys are disabled"},
    {"rate", TYPE_INTEGER, true, "requests per second at each node; 0: no limit"},
    {"maker", TYPE_ACCOUNT_ID, false,
     "the parent user, who created this user and may hold its API keys"},
    {"keys", TYPE_ARRAY, true, "API keys that are not revoked: number, until (null: never expires)",
     .schema = "Key"},
    {"changed_seq", TYPE_INTEGER, true, "seq of the latest change to the user or its API keys"},
    FIELDS_POSITION,
    {"replayed", TYPE_BOOLEAN, true, "true if the request changed nothing"},
};

static const struct field_spec access_results[] = {
    {"closed", TYPE_BOOLEAN, true, "true: every request requires an API key"},
    {"admins", TYPE_ARRAY, true, "ids of all administrators", .schema = "AccountId"},
    {"mandates", TYPE_ARRAY, true,
     "ids of the oldest 1000 active mandates that were created without authentication",
     .schema = "AccountId"},
    {"mandates_count", TYPE_INTEGER, true, "total number of such mandates"},
    FIELDS_POSITION,
    {"replayed", TYPE_BOOLEAN, true, "true if the request changed nothing"},
};

static const struct field_spec mandate_results[] = {
    {"id", TYPE_ACCOUNT_ID, true, "id of the mandate"},
    {"holder", TYPE_USER, true, "the user who can pay with the mandate"},
    {"debit", TYPE_PATTERN, true, "accounts to pay from"},
    {"credit", TYPE_PATTERN, true, "accounts to pay to"},
    {"currency", TYPE_CURRENCY_CODE, false, "the currency that it applies to"},
    {"max", TYPE_MAX, false, "the spending limit"},
    {"per", TYPE_CHOICE, false, "the period that max applies to", .choices = period_names},
    {"giver", TYPE_USER, false,
     "the user who delegated the permission; omitted if an administrator granted it"},
    {"until", TYPE_TIME_NULL, true, "when it expires; null: never"},
    {"available", TYPE_BALANCE_NULL, true, "the remaining limit; null: no limit"},
    {"resets_at", TYPE_TIME_NULL, true, "when the limit resets; null: never"},
    {"ended", TYPE_BOOLEAN, true, "true: it is no longer active"},
    {"created_seq", TYPE_INTEGER, true, "seq of its creation"},
    FIELDS_POSITION,
    {"replayed", TYPE_BOOLEAN, true, "true if the request changed nothing"},
};

static const struct field_spec rule_results[] = {
    {"id", TYPE_ACCOUNT_ID, true, "id of the rule"},
    {"debit", TYPE_PATTERN, true, "accounts to pay from"},
    {"credit", TYPE_PATTERN, true, "accounts to pay to"},
    {"currency", TYPE_CURRENCY_CODE, true, "the currency that it applies to"},
    {"max", TYPE_MAX, true, "the spending limit"},
    {"per", TYPE_CHOICE, true, "the period that max applies to", .choices = period_names},
    {"approvers", TYPE_USERS, false, "users who can approve payments above max"},
    {"need", TYPE_INTEGER, false, "number of approvals required"},
    {"within_seconds", TYPE_INTEGER, false, "seconds allowed for approval"},
    {"ended", TYPE_BOOLEAN, true, "true: it is no longer active"},
    {"created_seq", TYPE_INTEGER, true, "seq of its creation"},
    FIELDS_POSITION,
    {"replayed", TYPE_BOOLEAN, true, "true if the request changed nothing"},
};

static const struct {
    const struct field_spec *fields;
    uint32_t count;
} results[] = {
    [SHOWN_PAYMENT] = {payment_results, ARRAY_COUNT(payment_results)},
    [SHOWN_ACCOUNT] = {account_results, ARRAY_COUNT(account_results)},
    [SHOWN_CURRENCY] = {currency_results, ARRAY_COUNT(currency_results)},
    [SHOWN_LEVEL] = {level_results, ARRAY_COUNT(level_results)},
    [SHOWN_USER] = {user_results, ARRAY_COUNT(user_results)},
    [SHOWN_ACCESS] = {access_results, ARRAY_COUNT(access_results)},
    [SHOWN_MANDATE] = {mandate_results, ARRAY_COUNT(mandate_results)},
    [SHOWN_RULE] = {rule_results, ARRAY_COUNT(rule_results)},
};

/* ---- params --------------------------------------------------------------------------------- */

static enum code fields_parse(const struct value *params, int32_t item, bool oversized,
                              struct command *command, struct failure *failure,
                              char metadata[METADATA_BYTES_MAX])
{
    const struct command_row *row = command_row(command->kind);
    if (command->kind == COMMAND_PAYMENT) {
        return payment_parse(params, item, oversized, metadata, &command->payment, failure);
    }
    struct fields fields =
        fields_read(params, row->fields, row->fields_count, PARENT_NONE, failure);
    fields.metadata_room = metadata;
    fields.oversized = oversized;
    fields_fill(&fields, command_body(command));
    return fields.code;
}

enum code command_fields_parse(const struct call *call, const struct value *object, int32_t item,
                               char metadata[METADATA_BYTES_MAX], struct command *command,
                               struct failure *failure)
{
    const enum code code = fields_parse(object, item, false, command, failure, metadata);
    /* The id is the first field: it was read before any amount. */
    if (code != CODE_AMOUNT_OUT_OF_RANGE || call->ledger == NULL ||
        !ledger_has_oversized(call->ledger, command)) {
        return code;
    }
    return fields_parse(object, item, true, command, failure, metadata);
}

static enum code command_parse(const struct value *params, struct call *call, bool *immediate,
                               struct failure *failure)
{
    (void)immediate;
    /* Not zeroed: it is large, and each field is set. */
    struct command command;
    char metadata[METADATA_BYTES_MAX];
    command.kind = (enum command_kind)call->rpc.method;
    command.sender = call->sender;
    const enum code code = command_fields_parse(call, params, -1, metadata, &command, failure);
    if (code != CODE_OK) {
        if (command.kind == COMMAND_PAYMENT) {
            about_malformed(&call->rpc.about, params, failure);
        }
        return code;
    }
    about_command(&call->rpc.about, &command, 0);
    call->rpc.odd_reference = command_has_odd_reference(&command) ? 1 : 0;
    call->kind = CALL_EXECUTE;
    request_write_head(&call->request, REQUEST_SINGLE, 1);
    command_write(&call->request, &command);
    return CODE_OK;
}

struct method method_of_command(const struct command_row *row)
{
    return (struct method){.name = row->method,
                           .right = RIGHT_USER, /* the ledger asks for more: row->roles */
                           .summary = row->summary,
                           .parse = command_parse,
                           .params = row->fields,
                           .params_count = row->fields_count,
                           .results = results[row->shown].fields,
                           .results_count = results[row->shown].count};
}
