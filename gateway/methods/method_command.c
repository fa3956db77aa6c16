/*
 * The methods that are commands of the ledger: each is made from its row in ledger/commands.c.
 */
#include "base/check.h"
#include "gateway/methods/method_table.h"
#include "gateway/methods/params.h"
#include "gateway/methods/request_about.h"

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
     "with an original, up_to or use_expiring: per leg: debit, credit, amount, currency",
     .schema = "LegResult"},
};

static const struct field_spec change_results[] = {
    FIELDS_POSITION,
    {"replayed", TYPE_BOOLEAN, true, "true if the request changed nothing"},
};

static const struct field_spec currency_results[] = {
    FIELDS_POSITION,
    {"replayed", TYPE_BOOLEAN, true, "it already existed with the same fields"},
};

static const struct field_spec level_results[] = {
    {"level", TYPE_INTEGER, true, "the ledger's feature level after this request"},
    FIELDS_POSITION,
    {"replayed", TYPE_BOOLEAN, true, "the ledger was already at this level"},
};

static const struct field_spec erasure_results[] = {
    {"record", TYPE_INTEGER, true, "as given in the request"},
    {"record_time", TYPE_TIME, true, "as given in the request"},
    FIELDS_POSITION,
    {"replayed", TYPE_BOOLEAN, true, "always false: a repeated erasure takes a new seq"},
};

static const struct {
    const struct field_spec *fields;
    uint32_t count;
    const struct field_spec *object;
} results[] = {
    [SHOWN_PAYMENT] = {payment_results, ARRAY_COUNT(payment_results)},
    [SHOWN_ACCOUNT] = {change_results, ARRAY_COUNT(change_results), account_schema},
    [SHOWN_CURRENCY] = {currency_results, ARRAY_COUNT(currency_results), currency_created_schema},
    [SHOWN_LEVEL] = {level_results, ARRAY_COUNT(level_results)},
    [SHOWN_USER] = {change_results, ARRAY_COUNT(change_results), user_schema},
    [SHOWN_ACCESS] = {change_results, ARRAY_COUNT(change_results), access_schema},
    [SHOWN_ERASURE] = {erasure_results, ARRAY_COUNT(erasure_results)},
    [SHOWN_PERIOD] = {change_results, ARRAY_COUNT(change_results), period_schema},
    [SHOWN_MANDATE] = {change_results, ARRAY_COUNT(change_results), mandate_schema},
    [SHOWN_RULE] = {change_results, ARRAY_COUNT(change_results), rule_schema},
};

/* ---- params --------------------------------------------------------------------------------- */

static void debit_imply(struct fields *fields, uint32_t index, struct rule_create *rule)
{
    rule->debit = TEXT("*");
    if (!rule->each_credit) {
        fields_fail(fields, index, CODE_MISSING_FIELD,
                    "a rule needs the accounts whose debits it limits; to limit what accounts "
                    "receive, set each to credit");
    }
}

static void omissions_check(struct fields *fields, struct command *command)
{
    for (uint32_t i = 0; i < fields->count && fields->code == CODE_OK; i++) {
        const char *needed = field_needed(command, &fields->specs[i]);
        if (fields->specs[i].implied && !fields_has(fields, i)) {
            debit_imply(fields, i, &command->rule_create);
        } else if (needed != NULL && !fields_has(fields, i)) {
            fields_fail(fields, i, CODE_MISSING_FIELD, needed);
        } else if (needed == NULL && fields->specs[i].number == FIELD_PER &&
                   fields_has(fields, i)) {
            assert(fields->specs[i - 1].number == FIELD_MAX);
            fields_fail(fields, i - 1, CODE_MISSING_FIELD,
                        "per needs max; for a mandate without a limit, omit per too");
        }
    }
}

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
    omissions_check(&fields, command);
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
                           .object = results[row->shown].object,
                           .results = results[row->shown].fields,
                           .results_count = results[row->shown].count};
}
