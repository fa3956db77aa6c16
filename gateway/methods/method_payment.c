/* payment.get and payment.list. */
#include "base/check.h"
#include "gateway/methods/method_table.h"
#include "ledger/model/reference.h"

#include <string.h>

/* ---- payment.get ---------------------------------------------------------------------------- */

enum { GET_ID, GET_REFERENCE, GET_MIN_SEQ };

static const struct field_spec get_specs[] = {
    {"id", TYPE_UUID, false, "id of the payment"},
    {"reference", TYPE_REFERENCE, false,
     "look up a posted payment by its reference instead of its id"},
    FIELDS_READ_MODE,
};

static const struct field_spec get_results[] = {
    {"id", TYPE_UUID, true, "id of the payment"},
    FIELDS_KIND,
    {"original_reference", TYPE_REFERENCE, false,
     "reference of the original payment; for a refund of a capture, that of the hold"},
    {"status", TYPE_STRING, true,
     "posted, refused or pending; for a hold: held, captured, released, expired",
     .schema = "PaymentStatus"},
    FIELDS_POSITION,
    {"legs", TYPE_ARRAY, true,
     "per leg: debit, credit, amount, currency; if posted: debit_balance, credit_balance, "
     "debit_entry, credit_entry; if not zero: refunded, or captured for a hold",
     .schema = "LegResult"},
    {"by", TYPE_USER, false,
     "the sender; shown to the sender and to users who can read all accounts"},
    {"balances", TYPE_ARRAY, false, "posted: per account: account, posted",
     .schema = "AccountBalance"},
    {"error", TYPE_OBJECT, false, "refused: the recorded error", .schema = "RpcError"},
    {"total", TYPE_AMOUNT, false, "as given in the request"},
    {"conditions", TYPE_CONDITIONS, false, "as given, on the accounts that the user sees"},
    {"valid_until", TYPE_TIME, false, "as given in the request"},
    {"effective_at", TYPE_TIME, false, "as given in the request"},
    {"reference", TYPE_REFERENCE, false, "as given in the request"},
    {"metadata", TYPE_METADATA, false, "as given in the request"},
    FIELD_METADATA_ERASED,
};

static enum code get_parse(const struct value *params, struct call *call, bool *immediate,
                           struct failure *failure)
{
    (void)immediate;
    struct fields fields =
        fields_read(params, get_specs, ARRAY_COUNT(get_specs), PARENT_NONE, failure);
    struct text reference = TEXT("");
    call_set_query(call, QUERY_PAYMENT_GET);
    if (fields_has(&fields, GET_ID) == fields_has(&fields, GET_REFERENCE)) {
        const bool both = fields_has(&fields, GET_ID);
        fields_fail(&fields, both ? GET_REFERENCE : GET_ID,
                    both ? CODE_FIELDS_EXCLUSIVE : CODE_MISSING_FIELD,
                    both ? "id and reference cannot be used together" : NULL);
    }
    fields_uuid(&fields, GET_ID, &call->query.id);
    fields_any_string(&fields, GET_REFERENCE, REFERENCE_BYTES_MAX, &reference);
    memcpy(call->query.reference, reference.data, reference.size);
    call->query.reference_size = (uint8_t)reference.size;
    fields_read_mode(&fields, GET_MIN_SEQ, call);
    return fields.code;
}

const struct method method_payment_get = {
    .name = "payment.get",
    .right = RIGHT_USER,
    .summary = "Returns one payment, posted or refused",
    .parse = get_parse,
    .params = get_specs,
    .params_count = ARRAY_COUNT(get_specs),
    .results = get_results,
    .results_count = ARRAY_COUNT(get_results),
};

/* ---- payment.list --------------------------------------------------------------------------- */

enum {
    LIST_ACCOUNT,
    LIST_ORIGINAL,
    LIST_STATUS,
    LIST_PREFIX,
    LIST_REFERENCE_PREFIX,
    LIST_FROM,
    LIST_TO,
    LIST_ORDER,
    LIST_PARTY,
    LIST_LIMIT,
    LIST_CURSOR,
    LIST_MIN_SEQ
};

static const char *const orders[] = {"newest", "oldest", NULL};
static const char *const statuses[] = {"held", "pending", NULL};

static const struct field_spec list_specs[] = {
    {"account", TYPE_ACCOUNT_ID, false,
     "list this account's history; alternatives: original, status, prefix, reference_prefix"},
    {"original", TYPE_UUID, false,
     "list the refunds, capture or release of this payment, newest first"},
    {"status", TYPE_CHOICE, false, "list open holds or pending payments, next to expire first",
     .choices = statuses},
    {"prefix", TYPE_STRING, false, "list only ids with this prefix, sorted by id"},
    {"reference_prefix", TYPE_STRING, false,
     "list payments whose reference has this prefix, sorted by reference"},
    {"from", TYPE_POINT, false, "start after this point; default: the account's opening"},
    {"to", TYPE_POINT, false, "end at this point; default: now"},
    {"order", TYPE_CHOICE, false, "sort order; default newest first", .choices = orders},
    {"party", TYPE_ACCOUNT_ID, false, "with status: only payments from or to this account"},
    {"limit", TYPE_LIMIT, false, "payments per page; default 100"},
    {"cursor", TYPE_CURSOR, false, "cursor from the previous page; null: first page"},
    FIELDS_READ_MODE,
    FIELD_FINAL_SPEC,
};

/* One field says which payments; only an account's have a span and an order to choose. */
static enum query_kind list_kind(struct fields *fields)
{
    static const enum query_kind kinds[] = {[LIST_ACCOUNT] = QUERY_PAYMENT_LIST,
                                            [LIST_ORIGINAL] = QUERY_FOLLOWER_LIST,
                                            [LIST_STATUS] = QUERY_HOLD_LIST,
                                            [LIST_PREFIX] = QUERY_ID_LIST,
                                            [LIST_REFERENCE_PREFIX] = QUERY_ID_LIST};
    uint32_t which = LIST_FROM;
    for (uint32_t i = LIST_ACCOUNT; i <= LIST_REFERENCE_PREFIX; i++) {
        if (fields_has(fields, i) && which != LIST_FROM) {
            fields_fail(fields, i, CODE_FIELDS_EXCLUSIVE,
                        i == LIST_STATUS && which == LIST_ACCOUNT
                            ? "use party with this field, not account"
                            : "account, original, status, prefix and reference_prefix cannot be "
                              "used together");
        } else if (fields_has(fields, i)) {
            which = i;
        }
    }
    if (which == LIST_FROM) {
        fields_fail(fields, LIST_ACCOUNT, CODE_MISSING_FIELD,
                    "one of account, original, status, prefix or reference_prefix is required");
        return QUERY_PAYMENT_LIST;
    }
    for (uint32_t i = LIST_FROM; i <= LIST_ORDER && which != LIST_ACCOUNT; i++) {
        if (fields_has(fields, i)) {
            fields_fail(fields, i, CODE_FIELDS_EXCLUSIVE, "from, to and order require account");
        }
    }
    if (fields_has(fields, LIST_PARTY) && which != LIST_STATUS) {
        fields_fail(fields, LIST_PARTY, CODE_FIELDS_EXCLUSIVE, "party requires status");
    }
    return kinds[which];
}

/* The span of the ids that begin so. */
static void prefix_read(struct fields *fields, struct query *query)
{
    struct text prefix = TEXT("");
    fields_string(fields, LIST_PREFIX, UUID_TEXT_BYTES - 1, &prefix);
    if (prefix.size > 0 && !uuid_span(prefix, &query->id, &query->id_last)) {
        fields_fail(fields, LIST_PREFIX, CODE_ID_INVALID, "must be a prefix of a UUID");
    }
}

static void reference_prefix_read(struct fields *fields, struct query *query)
{
    struct text prefix = TEXT("");
    fields_any_string(fields, LIST_REFERENCE_PREFIX, REFERENCE_BYTES_MAX, &prefix);
    query->reference_size = (uint8_t)reference_prefix_key(prefix, query->reference).size;
    if (prefix.size > 0 && query->reference_size == 0) {
        fields_fail(fields, LIST_REFERENCE_PREFIX, CODE_FIELD_INVALID,
                    "must have a visible character, and at most 128 bytes in NFC");
    }
}

static enum code list_parse(const struct value *params, struct call *call, bool *immediate,
                            struct failure *failure)
{
    (void)immediate;
    struct fields fields =
        fields_read(params, list_specs, ARRAY_COUNT(list_specs), PARENT_NONE, failure);
    struct text account = TEXT("");
    int64_t limit = LIST_ITEMS_DEFAULT;
    uint32_t order = 0;
    uint32_t status = 0;
    call_set_query(call, list_kind(&fields));
    fields_account_id(&fields, LIST_ACCOUNT, &account);
    fields_account_id(&fields, LIST_PARTY, &account);
    fields_uuid(&fields, LIST_ORIGINAL, &call->query.id);
    fields_choice(&fields, LIST_STATUS, &status);
    call->query.pending = status == 1;
    prefix_read(&fields, &call->query);
    reference_prefix_read(&fields, &call->query);
    fields_point(&fields, LIST_FROM, &call->query.from);
    fields_point(&fields, LIST_TO, &call->query.to);
    fields_choice(&fields, LIST_ORDER, &order);
    call->query.oldest_first = order == 1;
    fields_integer(&fields, LIST_LIMIT, 1, LIST_ITEMS_MAX, &limit);
    fields_read_mode(&fields, LIST_MIN_SEQ, call);
    fields_final(&fields, call);
    if (call->query.kind == QUERY_PAYMENT_LIST) {
        fields_span_cursor(&fields, LIST_CURSOR, call);
    } else {
        fields_cursor(&fields, LIST_CURSOR, &call->query.cursor);
    }
    if (fields.code != CODE_OK) {
        return fields.code;
    }
    assert(account.size <= ACCOUNT_ID_BYTES_MAX);
    memcpy(call->query.account, account.data, account.size);
    call->query.account_size = (uint8_t)account.size;
    call->query.limit = (uint32_t)limit;
    return CODE_OK;
}

static const struct field_spec list_results[] = {
    {"payments", TYPE_ARRAY, true, "payments as returned by payment.get", .schema = "Payment"},
    {"cursor", TYPE_CURSOR, true, "cursor of the next page; null on the last page"},
    FIELDS_POSITION,
    FIELDS_PROVISIONAL,
};

const struct method method_payment_list = {
    .name = "payment.list",
    .right = RIGHT_USER,
    .summary =
        "Lists payments by account, original payment, status, or a prefix of id or reference",
    .parse = list_parse,
    .params = list_specs,
    .params_count = ARRAY_COUNT(list_specs),
    .results = list_results,
    .results_count = ARRAY_COUNT(list_results),
};
