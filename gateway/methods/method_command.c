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
     "posted, or pending; of a hold: held, captured, released or expired",
     .schema = "PaymentStatus"},
    FIELDS_POSITION,
    {"replayed", TYPE_BOOLEAN, true, "the outcome was recorded before"},
    {"balances", TYPE_ARRAY, true,
     "per account: account, posted, held, available; a replay has no held and available",
     .schema = "AccountBalance"},
    {"legs", TYPE_ARRAY, false,
     "capture, release, refund: per leg: debit, credit, amount, currency", .schema = "LegResult"},
};

static const struct field_spec account_results[] = {
    FIELDS_ACCOUNT(true),
    FIELDS_POSITION,
    {"replayed", TYPE_BOOLEAN, true, "it was so already"},
};

static const struct field_spec currency_results[] = {
    {"code", TYPE_CURRENCY_CODE, true, "code of the currency"},
    {"scale", TYPE_SCALE, true, "decimals of its minor unit"},
    FIELDS_POSITION,
    {"replayed", TYPE_BOOLEAN, true, "it existed already with the same fields"},
};

static const struct field_spec level_results[] = {
    {"level", TYPE_INTEGER, true, "of the ledger from now on"},
    FIELDS_POSITION,
    {"replayed", TYPE_BOOLEAN, true, "it was there already"},
};

static const struct field_spec user_results[] = {
    {"id", TYPE_ACCOUNT_ID, true, "id of the user"},
    {"role", TYPE_CHOICE, true, "what he may", .choices = role_names},
    {"accounts", TYPE_PATTERNS, true, "from which accounts"},
    {"frozen", TYPE_BOOLEAN, true, "his keys let nobody in"},
    {"rate", TYPE_INTEGER, true, "requests a second at each node; 0: any number"},
    {"maker", TYPE_ACCOUNT_ID, false, "the payer who made him, and may have his keys"},
    {"keys", TYPE_ARRAY, true, "keys that were not ended: number, until (null: without an end)",
     .schema = "Key"},
    {"changed_seq", TYPE_INTEGER, true, "seq of the newest change of the user or his keys"},
    FIELDS_POSITION,
    {"replayed", TYPE_BOOLEAN, true, "it was so already"},
};

static const struct field_spec access_results[] = {
    {"closed", TYPE_BOOLEAN, true, "nobody may do anything without a key"},
    {"admins", TYPE_ARRAY, true, "ids of all administrators", .schema = "AccountId"},
    {"mandates", TYPE_ARRAY, true, "ids of live mandates made without a key: the oldest 1000",
     .schema = "AccountId"},
    {"mandates_count", TYPE_INTEGER, true, "how many of them there are"},
    FIELDS_POSITION,
    {"replayed", TYPE_BOOLEAN, true, "it was so already"},
};

static const struct field_spec mandate_results[] = {
    {"id", TYPE_ACCOUNT_ID, true, "id of the mandate"},
    {"holder", TYPE_USER, true, "who may pay by it"},
    {"debit", TYPE_PATTERN, true, "from which accounts"},
    {"credit", TYPE_PATTERN, true, "to which"},
    {"currency", TYPE_CURRENCY_CODE, false, "in which currency"},
    {"max", TYPE_MAX, false, "at most so much"},
    {"per", TYPE_CHOICE, false, "what max is for", .choices = period_names},
    {"giver", TYPE_USER, false, "whose right it lends; left out: an administrator gave it"},
    {"until", TYPE_TIME_NULL, true, "its end; null: none"},
    {"available", TYPE_BALANCE_NULL, true, "what its limit has left; null: it has none"},
    {"resets_at", TYPE_TIME_NULL, true, "when all of max is there again; null: never"},
    {"ended", TYPE_BOOLEAN, true, "it has ended"},
    {"created_seq", TYPE_INTEGER, true, "seq of its making"},
    FIELDS_POSITION,
    {"replayed", TYPE_BOOLEAN, true, "it was so already"},
};

static const struct field_spec rule_results[] = {
    {"id", TYPE_ACCOUNT_ID, true, "id of the rule"},
    {"debit", TYPE_PATTERN, true, "from which accounts"},
    {"credit", TYPE_PATTERN, true, "to which"},
    {"currency", TYPE_CURRENCY_CODE, true, "in which currency"},
    {"max", TYPE_MAX, true, "at most so much"},
    {"per", TYPE_CHOICE, true, "what max is for", .choices = period_names},
    {"approvers", TYPE_USERS, false, "what is beyond max waits for them"},
    {"need", TYPE_INTEGER, false, "how many of them must agree"},
    {"within_seconds", TYPE_INTEGER, false, "how long it waits"},
    {"ended", TYPE_BOOLEAN, true, "it has ended"},
    {"created_seq", TYPE_INTEGER, true, "seq of its making"},
    FIELDS_POSITION,
    {"replayed", TYPE_BOOLEAN, true, "it was so already"},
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
