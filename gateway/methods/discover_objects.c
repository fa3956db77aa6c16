/* Generates the schemas of results.def, and names those that other schemas refer to. */
#include "gateway/methods/discover_objects.h"

#include "ledger/model/commands.h"
#include "ledger/model/rule.h"

/* clang-format off */
#define OBJECT(schema, ...) const struct field_spec schema[] = {
#define FIELD(name, value, type, ...) {name, type, true, __VA_ARGS__},
#define FIELD_IF(name, condition, value, type, ...) {name, type, false, __VA_ARGS__},
#define SCHEMA_ONLY(name, type, ...) {name, type, false, __VA_ARGS__},
#define WRITE_IF(...)
#define END {NULL}};
/* clang-format on */
#include "gateway/methods/results.def"

/* gateway/render/ writes the next three objects by hand. A member added there belongs here too. */

static const struct field_spec leg_result[] = {
    {"debit", TYPE_ACCOUNT, true, "the debited account", .schema = "LegAccount"},
    {"credit", TYPE_ACCOUNT, true, "the credited account", .schema = "LegAccount"},
    {"amount", TYPE_MAX, true, "minor units"},
    {"currency", TYPE_CURRENCY, false, "currency of both accounts"},
    {"debit_balance", TYPE_BALANCE, false, "balance of the debited account after this leg"},
    {"credit_balance", TYPE_BALANCE, false, "balance of the credited account after this leg"},
    {"debit_entry", TYPE_INTEGER, false, "number of this entry in the debited account"},
    {"credit_entry", TYPE_INTEGER, false, "number of this entry in the credited account"},
    {"debit_held", TYPE_BALANCE, false, "in events: what the debited account has on hold"},
    {"credit_held", TYPE_BALANCE, false, "in events: what the credited account has on hold"},
    {"asked", TYPE_AMOUNT, false, "the ceiling of an up_to leg"},
    {"raised", TYPE_AMOUNT, false, "the sum of the raises of a hold"},
    {"captured", TYPE_AMOUNT, false, "the part of a hold that was captured"},
    {"refunded", TYPE_AMOUNT, false,
     "the part that has been refunded; of a hold, from all its captures"},
    {"lowered", TYPE_AMOUNT, false, "the part of a hold that lower has freed"},
    {"excess", TYPE_AMOUNT, false,
     "the part of captured that forced captures took beyond the hold"},
    {NULL},
};

static const struct field_spec batch_outcome[] = {
    {"result", TYPE_OBJECT, false, "present unless the item failed", .schema = "BatchResult"},
    {"error", TYPE_OBJECT, false, "present if the item failed", .schema = "RpcError"},
    {NULL},
};

static const struct field_spec batch_refusal[] = {
    {"index", TYPE_INTEGER, true, "position of the item in the batch, from 0"},
    {"error", TYPE_OBJECT, true, "why the item failed", .schema = "RpcError"},
    {NULL},
};

const struct named_schema named_schemas[] = {
    {"AccountBalance", balance_schema},
    {"LegResult", leg_result},
    {"Approval", approval_schema},
    {"BatchOutcome", batch_outcome},
    {"BatchRefusal", batch_refusal},
    {"StatementLine", line_schema},
    {"Currency", currency_schema},
    {"Total", total_schema},
    {"Sums", sums_schema},
    {"Key", key_schema},
    {"Problem", problem_schema},
    {"RecentErrors", recent_errors_schema},
    {"NewestBackup", newest_backup_schema},
    {"BackupCheck", backup_check_schema},
    {"OffSiteCopy", off_site_schema},
    {"NodeStatus", node_status_schema},
    {"BusyClient", busy_client_schema},
    {"NodeClock", node_clock_schema},
    {"RpcError", error_schema},
    {"ErrorData", error_data_schema},
    {"ErrorOriginal", error_original_schema},
    {"Account", account_past_schema},
    {"User", user_schema},
    {"Mandate", mandate_schema},
    {"Rule", rule_schema},
    {NULL},
};
