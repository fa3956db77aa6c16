/*
 * Describes the nested objects that gateway/render writes. A member added there belongs here too;
 * then run scripts/update-openrpc.
 */
#include "gateway/methods/discover_objects.h"

#include "base/check.h"

/* ---- payments ------------------------------------------------------------------------------- */

static const struct field_spec account_balance[] = {
    {"account", TYPE_ACCOUNT, true, "id of the account"},
    {"posted", TYPE_BALANCE, true, "its balance after the payment"},
    {"held", TYPE_BALANCE, false, "its outgoing holds; omitted in replays and reads"},
    {"available", TYPE_BALANCE_NULL, false, "null: unlimited; omitted in replays and reads"},
};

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
    {"refunded", TYPE_AMOUNT, false, "the part that has been refunded"},
};

static const struct field_spec approval[] = {
    {"rule", TYPE_ACCOUNT_ID, true, "id of the rule that requires approval"},
    {"need", TYPE_INTEGER, true, "how many approvals the rule requires"},
    {"by", TYPE_ARRAY, true, "the users who have approved", .schema = "AccountId"},
};

static const struct field_spec batch_outcome[] = {
    {"result", TYPE_OBJECT, false, "present unless the item failed", .schema = "BatchResult"},
    {"error", TYPE_OBJECT, false, "present if the item failed", .schema = "RpcError"},
};

static const struct field_spec batch_refusal[] = {
    {"index", TYPE_INTEGER, true, "position of the item in the batch, from 0"},
    {"error", TYPE_OBJECT, true, "why the item failed", .schema = "RpcError"},
};

static const struct field_spec statement_line[] = {
    {"seq", TYPE_INTEGER, true, "seq of the payment"},
    {"time", TYPE_TIME, true, "ledger time of the payment"},
    {"payment", TYPE_UUID, true, "id of the payment"},
    {"kind", TYPE_STRING, false, "omitted for a plain payment", .schema = "PaymentKind"},
    {"original", TYPE_UUID, false, "the captured hold or the refunded payment"},
    {"original_reference", TYPE_REFERENCE, false, "reference of the original"},
    {"reference", TYPE_REFERENCE, false, "reference of the payment"},
    {"debits", TYPE_BALANCE, true, "sum of the payment's debits to this account"},
    {"credits", TYPE_BALANCE, true, "sum of the payment's credits to this account"},
    {"posted", TYPE_BALANCE, true, "balance after the payment"},
    {"counterpart", TYPE_ACCOUNT, false, "the other account, if there is exactly one"},
};

/* ---- currencies and users ------------------------------------------------------------------- */

static const struct field_spec currency[] = {
    {"code", TYPE_CURRENCY_CODE, true, "code of the currency"},
    {"scale", TYPE_SCALE, true, "decimals of its minor unit"},
    {"accounts", TYPE_INTEGER, false, "number of accounts; needs read access to all accounts"},
    {"created_seq", TYPE_INTEGER, true, "seq of its creation"},
    {"created_at", TYPE_TIME, true, "ledger time of its creation"},
};

static const struct field_spec total[] = {
    {"currency", TYPE_CURRENCY, true, "code of the currency"},
    {"scale", TYPE_SCALE, true, "decimals of its minor unit"},
    {"debits_posted", TYPE_TURNOVER, true, "sum of all posted debits"},
    {"credits_posted", TYPE_TURNOVER, true, "sum of all posted credits"},
    {"debits_held", TYPE_TURNOVER, true, "sum of all debits on hold"},
    {"credits_held", TYPE_TURNOVER, true, "sum of all credits on hold"},
    {"accounts", TYPE_INTEGER, true, "number of accounts"},
};

static const struct field_spec sums[] = {
    {"accounts", TYPE_INTEGER, true, "number of accounts"},
    {"posted", TYPE_BALANCE, true, "sum of their balances", .schema = "Sum"},
    {"held", TYPE_TURNOVER, true, "sum of their outgoing holds"},
};

static const struct field_spec key[] = {
    {"number", TYPE_INTEGER, true, "number of the API key, for key.end"},
    {"until", TYPE_TIME_NULL, true, "when the key expires; null: never"},
};

/* ---- the cluster ---------------------------------------------------------------------------- */

static const struct field_spec problem[] = {
    {"code", TYPE_STRING, true, "name of the health problem"},
    {"node", TYPE_INTEGER, true, "the affected node; 0: the whole cluster"},
    {"severity", TYPE_CHOICE, true, "how urgent it is",
     .choices = (const char *const[]){"error", "notice", NULL}},
    {"since", TYPE_TIME_NULL, true, "when it began; null: not known"},
    {"over", TYPE_BOOLEAN, true, "it has ended recently"},
    {"text", TYPE_STRING, true, "what is wrong"},
    {"help", TYPE_STRING, true, "what to do"},
};

static const struct field_spec recent_errors[] = {
    {"all", TYPE_INTEGER, true, "requests that were not served"},
    {"overloaded", TYPE_INTEGER, true, "those that failed with overloaded"},
    {"unknown", TYPE_INTEGER, true, "those whose outcome is unknown"},
};

static const struct field_spec node_status[] = {
    {"id", TYPE_INTEGER, true, "number of the node"},
    {"role", TYPE_STRING, true, "its Raft role, or unknown"},
    {"term", TYPE_INTEGER, true, "its Raft term"},
    {"seq", TYPE_INTEGER, true, "the last seq that it has applied"},
    {"index", TYPE_INTEGER, true, "the last Raft index that it has applied"},
    {"digest", TYPE_DIGEST, true, "digest of its state at seq"},
    {"votes", TYPE_BOOLEAN, true, "it is a voting member"},
    {"reachable", TYPE_BOOLEAN, true, "the responding node can reach it"},
    {"clock_offset_ns", TYPE_INTEGER, true, "its clock minus the ledger's", .schema = "Offset"},
    {"client", TYPE_STRING, true, "the address that it advertises to clients"},
    {"version", TYPE_STRING, true, "version of its program"},
    {"level_known", TYPE_INTEGER, true, "the highest feature level that its program supports"},
    {"heard", TYPE_TIME_NULL, true, "when the responding node last heard from it"},
    {"behind_seconds", TYPE_INTEGER, true, "its replication lag"},
    {"disk_free_bytes", TYPE_INTEGER, true, "free space for its data directory"},
    {"memory_bytes", TYPE_INTEGER, true, "memory that it uses"},
    {"memory_limit_bytes", TYPE_INTEGER, true, "memory that it may use"},
    {"certificate_ends", TYPE_TIME_NULL, true, "when its certificate expires"},
    {"started", TYPE_TIME_NULL, true, "when its process started"},
    {"counters", TYPE_OBJECT, true, "its counters", .schema = "Counters"},
};

static const struct field_spec node_clock[] = {
    {"id", TYPE_INTEGER, true, "number of the node"},
    {"reachable", TYPE_BOOLEAN, true, "the responding node can reach it"},
    {"offset_ms", TYPE_INTEGER, true, "its clock minus the ledger's", .schema = "Offset"},
};

/* ---- errors --------------------------------------------------------------------------------- */

static const struct field_spec rpc_error[] = {
    {"code", TYPE_INTEGER, true, "the JSON-RPC class of the error", .schema = "ErrorClass"},
    {"message", TYPE_STRING, true, "for people; programs use data.code"},
    {"data", TYPE_OBJECT, true, "for programs", .schema = "ErrorData"},
};

static const struct field_spec error_data[] = {
    {"code", TYPE_STRING, true, "name of the error", .schema = "ErrorCode"},
    {"param", TYPE_STRING, false, "path of the parameter at fault"},
    {"retryable", TYPE_BOOLEAN, true, "the same request may succeed later"},
    {"recorded", TYPE_BOOLEAN, true, "the id is consumed; null: the outcome is unknown",
     .schema = "BooleanOrNull"},
    {"account", TYPE_ACCOUNT, false, "the account that caused the error"},
    {"by", TYPE_USER, false, "not_approved: the user who rejected the payment"},
    {"method", TYPE_STRING, false, "not_allowed: the method"},
    {"changed_seq", TYPE_INTEGER, false, "changed_meanwhile: seq of the latest change"},
    {"posted", TYPE_BALANCE, false, "account_not_empty: the balance"},
    {"held", TYPE_BALANCE, false, "account_not_empty: the amount on hold"},
    {"currency", TYPE_CURRENCY, false, "currency of available and needed"},
    {"available", TYPE_BALANCE, false, "what is left of the funds, the limit or the original"},
    {"needed", TYPE_BALANCE, false, "what the payment needs"},
    {"sweep", TYPE_BOOLEAN, false, "true: available is what all sources of a sweep have together"},
    {"mandate", TYPE_ACCOUNT_ID, false, "the mandate that refused the payment"},
    {"rule", TYPE_ACCOUNT_ID, false, "the rule that refused the payment"},
    {"resets_at", TYPE_TIME_NULL, false, "limit_exceeded: when the limit resets; null: never"},
    {"status", TYPE_STRING, false, "status of the payment that the request names",
     .schema = "PaymentStatus"},
    {"payment", TYPE_UUID, false, "another payment that caused the error"},
    {"original", TYPE_OBJECT, false, "the earlier request that it conflicts with",
     .schema = "ErrorOriginal"},
    {"seq", TYPE_INTEGER, false, "seq of the recorded refusal, or of the state that was read"},
    {"term", TYPE_INTEGER, false, "Raft term at seq"},
    {"time", TYPE_TIME, false, "ledger time at seq"},
    {"replayed", TYPE_BOOLEAN, false, "the refusal was recorded before this request"},
    {"retry_after_ms", TYPE_INTEGER, false, "how long to wait before a retry"},
    {"trace", TYPE_STRING, false, "identifies the request in the node's log"},
};

static const struct field_spec error_original[] = {
    {"status", TYPE_STRING, true, "its status", .schema = "PaymentStatus"},
    {"seq", TYPE_INTEGER, true, "its seq"},
    {"time", TYPE_TIME, true, "its ledger time"},
};

const struct schema_object schema_objects[] = {
    {"AccountBalance", account_balance, ARRAY_COUNT(account_balance)},
    {"LegResult", leg_result, ARRAY_COUNT(leg_result)},
    {"Approval", approval, ARRAY_COUNT(approval)},
    {"BatchOutcome", batch_outcome, ARRAY_COUNT(batch_outcome)},
    {"BatchRefusal", batch_refusal, ARRAY_COUNT(batch_refusal)},
    {"StatementLine", statement_line, ARRAY_COUNT(statement_line)},
    {"Currency", currency, ARRAY_COUNT(currency)},
    {"Total", total, ARRAY_COUNT(total)},
    {"Sums", sums, ARRAY_COUNT(sums)},
    {"Key", key, ARRAY_COUNT(key)},
    {"Problem", problem, ARRAY_COUNT(problem)},
    {"RecentErrors", recent_errors, ARRAY_COUNT(recent_errors)},
    {"NodeStatus", node_status, ARRAY_COUNT(node_status)},
    {"NodeClock", node_clock, ARRAY_COUNT(node_clock)},
    {"RpcError", rpc_error, ARRAY_COUNT(rpc_error)},
    {"ErrorData", error_data, ARRAY_COUNT(error_data)},
    {"ErrorOriginal", error_original, ARRAY_COUNT(error_original)},
    {NULL},
};
