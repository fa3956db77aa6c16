/*
 * One payment as JSON, for payment.create and payment.batch; payment.get and payment.list.
 */
#include "base/check.h"
#include "gateway/methods/method_table.h"
#include "gateway/methods/payment_conditions.h"
#include "ledger/model/extras.h"
#include "ledger/model/reference.h"

#include <string.h>

/* Places in the rows of payment.create (ledger/commands.c). */
enum {
    PAYMENT_ID,
    PAYMENT_DEBIT,
    PAYMENT_CREDIT,
    PAYMENT_AMOUNT,
    PAYMENT_CURRENCY,
    PAYMENT_LEGS,
    PAYMENT_REFUND = 10,
    PAYMENT_AMOUNTS = 11,
    PAYMENT_HOLD_SECONDS = 12,
    PAYMENT_CAPTURE = 13,
    PAYMENT_RELEASE = 14,
    PAYMENT_FORCE = 15,
    PAYMENT_UP_TO = 16,
    PAYMENT_TOTAL = 17,
    PAYMENT_CONDITIONS = 18,
    PAYMENT_KEEP = 19,
    PAYMENT_RAISES = 20,
    PAYMENT_ALL_CAPTURES = 21
};

/* ---- one payment ---------------------------------------------------------------------------- */

/* What follows another payment has that one's legs: of them it may name the amounts. */
static void follower_check(struct fields *fields)
{
    static const uint32_t others[] = {PAYMENT_DEBIT, PAYMENT_CREDIT, PAYMENT_CURRENCY, PAYMENT_LEGS,
                                      PAYMENT_HOLD_SECONDS};
    static const uint32_t kinds[] = {PAYMENT_REFUND, PAYMENT_CAPTURE, PAYMENT_RELEASE,
                                     PAYMENT_RAISES};
    uint32_t given = 0;
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        given += fields_has(fields, kinds[i]) ? 1 : 0;
        if (fields_has(fields, kinds[i]) && value_kind(fields->values[kinds[i]]) == VALUE_BOOLEAN) {
            fields_fail(fields, kinds[i], CODE_ID_INVALID,
                        "must be the id of an earlier payment; to create a hold, use hold_seconds");
        }
        if (given > 1) {
            fields_fail(fields, kinds[i], CODE_FIELDS_EXCLUSIVE,
                        "refund, capture, release and raise cannot be used together");
        }
    }
    for (size_t i = 0; i < ARRAY_COUNT(others); i++) {
        const bool extends =
            others[i] == PAYMENT_HOLD_SECONDS && fields_has(fields, PAYMENT_RAISES);
        if (fields_has(fields, others[i]) && !extends) {
            fields_fail(fields, others[i], CODE_FIELDS_EXCLUSIVE,
                        "not allowed here: the accounts are those of the original payment");
        }
    }
    if (fields_has(fields, PAYMENT_AMOUNT) && fields_has(fields, PAYMENT_AMOUNTS)) {
        fields_fail(fields, PAYMENT_AMOUNTS, CODE_FIELDS_EXCLUSIVE,
                    "amounts and amount cannot be used together");
    }
    if (fields_has(fields, PAYMENT_RELEASE) &&
        (fields_has(fields, PAYMENT_AMOUNT) || fields_has(fields, PAYMENT_AMOUNTS))) {
        fields_fail(fields, PAYMENT_RELEASE, CODE_FIELDS_EXCLUSIVE,
                    "a release takes no amount: it frees the whole hold");
    }
}

/* Before it is read as any integer, whose bounds would mislead. */
static void hold_check(struct fields *fields)
{
    int64_t seconds = 0;
    if (fields_has(fields, PAYMENT_HOLD_SECONDS) &&
        (!value_integer(fields->values[PAYMENT_HOLD_SECONDS], &seconds) || seconds < 1 ||
         seconds > HOLD_SECONDS_MAX)) {
        fields_fail(fields, PAYMENT_HOLD_SECONDS, CODE_FIELD_INVALID,
                    "must be an integer from 1 to 34560000 (400 days)");
    }
}

/* Either legs or the short form, whole. */
static void form_check(struct fields *fields)
{
    static const uint32_t shorts[] = {PAYMENT_DEBIT, PAYMENT_CREDIT, PAYMENT_AMOUNT};
    if (fields->code != CODE_OK) {
        return;
    }
    if (fields_has(fields, PAYMENT_FORCE) && !fields_has(fields, PAYMENT_REFUND)) {
        fields_fail(fields, PAYMENT_FORCE, CODE_FIELDS_EXCLUSIVE, "force requires refund");
    }
    if (fields_has(fields, PAYMENT_REFUND) || fields_has(fields, PAYMENT_CAPTURE) ||
        fields_has(fields, PAYMENT_RELEASE) || fields_has(fields, PAYMENT_RAISES)) {
        follower_check(fields);
        return;
    }
    if (fields_has(fields, PAYMENT_AMOUNTS)) {
        fields_fail(fields, PAYMENT_AMOUNTS, CODE_FIELDS_EXCLUSIVE,
                    "amounts requires refund, capture or raise");
        return;
    }
    if (!fields_has(fields, PAYMENT_LEGS)) {
        for (size_t i = 0; i < ARRAY_COUNT(shorts); i++) {
            if (!fields_has(fields, shorts[i])) {
                fields_fail(fields, shorts[i], CODE_MISSING_FIELD, NULL);
            }
        }
        return;
    }
    for (size_t i = 0; i < ARRAY_COUNT(shorts); i++) {
        if (fields_has(fields, shorts[i])) {
            fields_fail(fields, PAYMENT_LEGS, CODE_FIELDS_EXCLUSIVE,
                        "legs cannot be used with debit, credit or amount");
        }
    }
    if (fields_has(fields, PAYMENT_CURRENCY)) {
        fields_fail(fields, PAYMENT_CURRENCY, CODE_FIELDS_EXCLUSIVE,
                    "with legs, give the currency in each leg");
    }
}

static enum code leg_parse(const struct fields *outer, const struct value *object,
                           struct parent parent, struct leg *leg)
{
    struct fields fields = fields_read(object, leg_fields, LEG_FIELDS, parent, outer->failure);
    fields.oversized = outer->oversized;
    fields_fill(&fields, leg);
    return fields.code;
}

static void legs_parse(struct fields *fields, struct payment *payment)
{
    if (fields->code != CODE_OK) {
        return;
    }
    const struct value *legs = fields->values[PAYMENT_LEGS];
    if (value_kind(legs) != VALUE_ARRAY) {
        fields_fail(fields, PAYMENT_LEGS, CODE_FIELD_INVALID, "must be an array");
        return;
    }
    uint32_t count = value_count(legs);
    if (count == 0 || count > LEGS_MAX) {
        fields_fail(fields, PAYMENT_LEGS, CODE_TOO_MANY_LEGS, NULL);
        return;
    }
    struct parent parent = fields->parent;
    payment->legs_count = count;
    parent.leg = 0;
    for (const struct value *v = value_first(legs); v != NULL; v = value_next(v)) {
        fields->code = leg_parse(fields, v, parent, &payment->legs[parent.leg]);
        if (fields->code != CODE_OK) {
            return;
        }
        payment->up_to = payment->up_to || payment->legs[parent.leg].up_to;
        parent.leg++;
    }
}

/* The amounts of a payment that follows another one: one, one for each leg, or none. */
static void amounts_parse(struct fields *fields, struct payment *payment)
{
    payment->short_form = fields_has(fields, PAYMENT_AMOUNT);
    payment->has_amounts = payment->short_form || fields_has(fields, PAYMENT_AMOUNTS);
    payment->has_legs = false;
    payment->legs_count = payment->short_form ? 1 : 0;
    if (fields->code != CODE_OK || !fields_has(fields, PAYMENT_AMOUNTS)) {
        return;
    }
    const struct value *amounts = fields->values[PAYMENT_AMOUNTS];
    const uint32_t count = value_kind(amounts) == VALUE_ARRAY ? value_count(amounts) : 0;
    if (count == 0 || count > LEGS_MAX) {
        fields_fail(fields, PAYMENT_AMOUNTS, CODE_FIELD_INVALID,
                    "must be an array with a string for each leg of the original");
        return;
    }
    u128 any = 0;
    for (const struct value *v = value_first(amounts); v != NULL; v = value_next(v)) {
        u128 *amount = &payment->legs[payment->legs_count].amount;
        *amount = 0;
        const enum code code = amount_read(v, amount);
        if (code != CODE_OK && code != CODE_AMOUNT_ZERO) {
            fields_fail(fields, PAYMENT_AMOUNTS, code, NULL);
            return;
        }
        any |= *amount;
        payment->legs_count++;
    }
    if (any == 0) {
        fields_fail(fields, PAYMENT_AMOUNTS, CODE_AMOUNT_ZERO,
                    "at least one amount must be greater than zero");
    }
}

/* Which fields from level 2 on go with which others. */
static void extras_check(struct fields *fields)
{
    const bool raises = fields_has(fields, PAYMENT_RAISES);
    const bool captures = fields_has(fields, PAYMENT_CAPTURE);
    const bool has_amount =
        fields_has(fields, PAYMENT_AMOUNT) || fields_has(fields, PAYMENT_AMOUNTS);
    const bool follows = raises || captures || fields_has(fields, PAYMENT_REFUND) ||
                         fields_has(fields, PAYMENT_RELEASE);
    for (uint32_t i = PAYMENT_UP_TO; follows && i <= PAYMENT_CONDITIONS; i++) {
        if (fields_has(fields, i)) {
            fields_fail(fields, i, CODE_FIELDS_EXCLUSIVE, "only a payment or a hold can have it");
        }
    }
    if (fields_has(fields, PAYMENT_UP_TO) && fields_has(fields, PAYMENT_LEGS)) {
        fields_fail(fields, PAYMENT_UP_TO, CODE_FIELDS_EXCLUSIVE,
                    "with legs, set up_to in each leg");
    }
    if (fields_has(fields, PAYMENT_KEEP) && !captures) {
        fields_fail(fields, PAYMENT_KEEP, CODE_FIELDS_EXCLUSIVE, "keep needs capture");
    }
    if (fields_has(fields, PAYMENT_ALL_CAPTURES) && !fields_has(fields, PAYMENT_REFUND)) {
        fields_fail(fields, PAYMENT_ALL_CAPTURES, CODE_FIELDS_EXCLUSIVE,
                    "all_captures needs refund");
    }
    if (raises && !has_amount && !fields_has(fields, PAYMENT_HOLD_SECONDS)) {
        fields_fail(fields, PAYMENT_AMOUNT, CODE_MISSING_FIELD,
                    "raise needs amount, amounts or hold_seconds");
    }
}

/* Reads what depends on the legs, or on the amounts. */
static void extras_parse(struct fields *fields, struct payment *payment)
{
    payment->extends = payment->kind == KIND_RAISE && fields_has(fields, PAYMENT_HOLD_SECONDS);
    if (payment->keep && !payment->has_amounts) {
        fields_fail(fields, PAYMENT_AMOUNT, CODE_MISSING_FIELD, "keep needs amount or amounts");
    }
    if (payment->has_total && !payment_total_fits(payment)) {
        fields_fail(fields, PAYMENT_TOTAL, CODE_FIELD_INVALID,
                    payment->up_to
                        ? "must be above the sum of the fixed legs, and at most the sum of all legs"
                        : "needs a leg with up_to");
    }
    if (fields_has(fields, PAYMENT_CONDITIONS)) {
        conditions_parse(fields, PAYMENT_CONDITIONS, payment);
    }
}

static enum code parse_with(const struct field_spec *specs, const struct value *object,
                            int32_t item, bool oversized, char metadata[METADATA_BYTES_MAX],
                            struct payment *payment, struct failure *failure)
{
    const struct command_row *row = command_row(COMMAND_PAYMENT);
    struct fields fields = fields_read(object, specs, row->fields_count,
                                       (struct parent){.item = item, .leg = -1}, failure);
    assert(row->fields[PAYMENT_LEGS].type == TYPE_LEGS);
    fields.metadata_room = metadata;
    fields.oversized = oversized;
    form_check(&fields);
    bool has_extras = false;
    for (uint32_t i = PAYMENT_UP_TO; i < fields.count; i++) {
        has_extras = has_extras || fields.values[i] != NULL;
    }
    if (has_extras) {
        extras_check(&fields);
    } else {
        fields.count = PAYMENT_UP_TO; /* fields_fill has less to visit */
    }
    hold_check(&fields);
    payment->extras = 0;
    payment->kind = KIND_PLAIN;
    payment->step = STEP_NONE;
    fields_fill(&fields, payment);
    if (fields.code != CODE_OK) {
        return fields.code; /* not all of the payment was filled in */
    }
    if (payment_follows(payment)) {
        amounts_parse(&fields, payment);
    } else {
        payment->short_form = !fields_has(&fields, PAYMENT_LEGS);
        payment->legs_count = 1;
        payment->legs[0].up_to = payment->up_to;
        if (!payment->short_form) {
            legs_parse(&fields, payment);
        }
    }
    if (has_extras && fields.code == CODE_OK) {
        extras_parse(&fields, payment);
    }
    return fields.code;
}

enum code payment_parse(const struct value *object, int32_t item, bool oversized,
                        char metadata[METADATA_BYTES_MAX], struct payment *payment,
                        struct failure *failure)
{
    return parse_with(command_row(COMMAND_PAYMENT)->fields, object, item, oversized, metadata,
                      payment, failure);
}

uint32_t simulated_fields(struct field_spec specs[FIELDS_MAX])
{
    const struct command_row *row = command_row(COMMAND_PAYMENT);
    memcpy(specs, row->fields, row->fields_count * sizeof(*specs));
    specs[PAYMENT_ID].required = false;
    return row->fields_count;
}

enum code simulated_parse(const struct value *object, int32_t item,
                          char metadata[METADATA_BYTES_MAX], struct payment *payment,
                          struct failure *failure)
{
    struct field_spec specs[FIELDS_MAX];
    (void)simulated_fields(specs);
    payment->id = (struct uuid){0};
    const enum code code = parse_with(specs, object, item, false, metadata, payment, failure);
    while (!uuid_valid(&payment->id)) {
        random_bytes(payment->id.bytes, sizeof(payment->id.bytes));
    }
    return code;
}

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

/* The first release listed newest first, and its cursor was only the seq of the last payment. */
static bool cursor_is_bare(const struct fields *fields, const struct query *query)
{
    if (fields->code != CODE_OK || !fields_has(fields, LIST_CURSOR) || query->oldest_first) {
        return false;
    }
    const struct text text = value_text(fields->values[LIST_CURSOR]);
    return memchr(text.data, '-', text.size) == NULL;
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
    if (call->query.kind == QUERY_PAYMENT_LIST && !cursor_is_bare(&fields, &call->query)) {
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
