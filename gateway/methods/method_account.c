/*
 * account.get, and the lists of accounts, currencies, users, mandates, rules and totals.
 */
#include "base/check.h"
#include "gateway/methods/method_table.h"

#include <string.h>

/* The id or prefix that the query is about; empty where none was given. */
static void account_set(struct query *query, struct text id)
{
    assert(id.size <= ACCOUNT_ID_BYTES_MAX);
    memcpy(query->account, id.data, id.size);
    query->account_size = (uint8_t)id.size;
}

enum { GET_ID, GET_AT, GET_EFFECTIVE, GET_MIN_SEQ };

static const struct field_spec get_specs[] = {
    {"id", TYPE_ACCOUNT_ID, true, "id of the account"},
    {"at", TYPE_POINT, false, "read the state at this point; default: now"},
    FIELD_EFFECTIVE_SPEC,
    FIELDS_READ_MODE,
    FIELD_FINAL_SPEC,
};

static const struct field_spec get_results[] = {FIELDS_POSITION, FIELDS_PROVISIONAL};

static enum code get_parse(const struct value *params, struct call *call, bool *immediate,
                           struct failure *failure)
{
    (void)immediate;
    struct fields fields =
        fields_read(params, get_specs, ARRAY_COUNT(get_specs), PARENT_NONE, failure);
    struct text id = TEXT("");
    call_set_query(call, QUERY_ACCOUNT_GET);
    fields_account_id(&fields, GET_ID, &id);
    fields_point(&fields, GET_AT, &call->query.to);
    fields_effective(&fields, GET_EFFECTIVE, &call->query);
    fields_read_mode(&fields, GET_MIN_SEQ, call);
    fields_final(&fields, call);
    account_set(&call->query, id);
    call->kind = query_is_scan(&call->query) ? CALL_SCAN : CALL_READ;
    return fields.code;
}

const struct method method_account_get = {
    .name = "account.get",
    .right = RIGHT_USER,
    .summary = "Returns one account with its balances",
    .parse = get_parse,
    .params = get_specs,
    .params_count = ARRAY_COUNT(get_specs),
    .object = account_past_schema,
    .results = get_results,
    .results_count = ARRAY_COUNT(get_results),
};

/* ---- lists ---------------------------------------------------------------------------------- */

enum { LIST_LIMIT, LIST_CURSOR, LIST_MIN_SEQ, TOTALS_BEFORE = LIST_MIN_SEQ + 2 };

static const struct field_spec list_specs[] = {
    {"limit", TYPE_LIMIT, false, "rows per page; default 100"},
    {"cursor", TYPE_CURSOR, false, "cursor from the previous page; null: first page"},
    FIELDS_READ_MODE,
    {"before", TYPE_TIME, false, "also return the debits posted before this quarter of an hour"},
};
static_assert(ARRAY_COUNT(list_specs) == TOTALS_BEFORE + 1, "only the totals have the last one");

static enum code list_parse(const struct value *params, enum query_kind kind, struct call *call,
                            struct failure *failure)
{
    const uint32_t count = kind == QUERY_TOTALS ? ARRAY_COUNT(list_specs) : TOTALS_BEFORE;
    struct fields fields = fields_read(params, list_specs, count, PARENT_NONE, failure);
    call_set_query(call, kind);
    if (kind == QUERY_TOTALS) {
        call->query.has_before = fields_has(&fields, TOTALS_BEFORE);
        fields_slot_time(&fields, TOTALS_BEFORE, &call->query.before_ns);
    }
    /* Totals without limit and cursor are complete, in one answer: the query's limit is 0. */
    int64_t limit =
        kind == QUERY_TOTALS && !fields_has(&fields, LIST_CURSOR) ? 0 : LIST_ITEMS_DEFAULT;
    fields_integer(&fields, LIST_LIMIT, 1, LIST_ITEMS_MAX, &limit);
    fields_cursor(&fields, LIST_CURSOR, &call->query.cursor);
    fields_read_mode(&fields, LIST_MIN_SEQ, call);
    call->query.limit = (uint32_t)limit;
    return fields.code;
}

void fields_prefix(struct fields *fields, uint32_t index, struct query *query)
{
    struct text prefix = TEXT("");
    if (fields_has(fields, index) && !account_id_valid(value_text(fields->values[index]))) {
        fields_fail(fields, index, CODE_ID_INVALID,
                    "must be an id prefix without *: 1 to 64 characters of A-Z a-z 0-9 : . _ -");
    }
    fields_account_id(fields, index, &prefix);
    account_set(query, prefix);
}

enum {
    ACCOUNTS_PREFIX,
    ACCOUNTS_AT,
    ACCOUNTS_EFFECTIVE,
    ACCOUNTS_LIMIT,
    ACCOUNTS_CURSOR,
    ACCOUNTS_MIN_SEQ,
    ACCOUNTS_MAIN = ACCOUNTS_MIN_SEQ + 3
};

static const struct field_spec account_list_specs[] = {
    {"prefix", TYPE_ACCOUNT_ID, false, "list only accounts with this id prefix, sorted by id"},
    {"at", TYPE_POINT, false, "read the state at this point; default: now"},
    FIELD_EFFECTIVE_SPEC,
    {"limit", TYPE_LIMIT, false, "rows per page; default 100"},
    {"cursor", TYPE_CURSOR, false, "cursor from the previous page; null: first page"},
    FIELDS_READ_MODE,
    FIELD_FINAL_SPEC,
    {"main", TYPE_ACCOUNT_ID, false,
     "list only the expiring accounts of this account, expired ones too"},
};

static void main_parse(struct fields *fields, struct query *query)
{
    struct text main = TEXT("");
    if (fields_has(fields, ACCOUNTS_PREFIX)) {
        fields_fail(fields, ACCOUNTS_MAIN, CODE_FIELDS_EXCLUSIVE,
                    "main and prefix cannot be used together");
    }
    fields_account_id(fields, ACCOUNTS_MAIN, &main);
    account_set(query, main);
    query->of_main = true;
}

static enum code account_list_parse(const struct value *params, struct call *call, bool *immediate,
                                    struct failure *failure)
{
    (void)immediate;
    struct fields fields = fields_read(params, account_list_specs, ARRAY_COUNT(account_list_specs),
                                       PARENT_NONE, failure);
    int64_t limit = LIST_ITEMS_DEFAULT;
    call_set_query(call, QUERY_ACCOUNT_LIST);
    fields_prefix(&fields, ACCOUNTS_PREFIX, &call->query);
    if (fields_has(&fields, ACCOUNTS_MAIN)) {
        main_parse(&fields, &call->query);
    }
    fields.count = ACCOUNTS_MAIN; /* fields_final reads the last one */
    fields_point(&fields, ACCOUNTS_AT, &call->query.to);
    fields_integer(&fields, ACCOUNTS_LIMIT, 1, LIST_ITEMS_MAX, &limit);
    fields_effective(&fields, ACCOUNTS_EFFECTIVE, &call->query);
    fields_read_mode(&fields, ACCOUNTS_MIN_SEQ, call);
    fields_final(&fields, call);
    if (call->query.effective) {
        fields_span_cursor(&fields, ACCOUNTS_CURSOR, call); /* a trial balance needs one state */
    } else {
        fields_cursor(&fields, ACCOUNTS_CURSOR, &call->query.cursor);
    }
    call->query.limit = (uint32_t)limit;
    return fields.code;
}

static const struct field_spec account_list_results[] = {
    {"accounts", TYPE_ARRAY, true, "accounts as returned by account.get, in order of opening",
     .schema = "Account"},
    {"cursor", TYPE_CURSOR, true, "cursor of the next page; null on the last page"},
    FIELDS_POSITION,
    FIELDS_PROVISIONAL,
};

const struct method method_account_list = {
    .name = "account.list",
    .right = RIGHT_USER,
    .summary = "Lists accounts, page by page",
    .parse = account_list_parse,
    .params = account_list_specs,
    .params_count = ARRAY_COUNT(account_list_specs),
    .results = account_list_results,
    .results_count = ARRAY_COUNT(account_list_results),
};

static enum code currency_list_parse(const struct value *params, struct call *call, bool *immediate,
                                     struct failure *failure)
{
    (void)immediate;
    return list_parse(params, QUERY_CURRENCY_LIST, call, failure);
}

static const struct field_spec currency_list_results[] = {
    {"currencies", TYPE_ARRAY, true,
     "currencies with code, scale, accounts, created_seq, created_at", .schema = "Currency"},
    {"cursor", TYPE_CURSOR, true, "cursor of the next page; null on the last page"},
    FIELDS_POSITION,
};

const struct method method_currency_list = {
    .name = "currency.list",
    .right = RIGHT_USER,
    .summary = "Lists currencies, page by page",
    .parse = currency_list_parse,
    .params = list_specs,
    .params_count = TOTALS_BEFORE,
    .results = currency_list_results,
    .results_count = ARRAY_COUNT(currency_list_results),
};

static enum code user_list_parse(const struct value *params, struct call *call, bool *immediate,
                                 struct failure *failure)
{
    (void)immediate;
    return list_parse(params, QUERY_USER_LIST, call, failure);
}

static const struct field_spec user_list_results[] = {
    {"users", TYPE_ARRAY, true, "users as returned by user.create, in order of creation",
     .schema = "User"},
    {"cursor", TYPE_CURSOR, true, "cursor of the next page; null on the last page"},
    FIELDS_POSITION,
};

const struct method method_user_list = {
    .name = "user.list",
    .right = RIGHT_OPERATE,
    .summary = "Lists users with their API keys, page by page",
    .parse = user_list_parse,
    .params = list_specs,
    .params_count = TOTALS_BEFORE,
    .results = user_list_results,
    .results_count = ARRAY_COUNT(user_list_results),
};

enum { MANDATES_HOLDER, MANDATES_LIMIT, MANDATES_CURSOR, MANDATES_MIN_SEQ };

static const struct field_spec mandate_list_specs[] = {
    {"holder", TYPE_USER, false, "list only the mandates that this user holds"},
    {"limit", TYPE_LIMIT, false, "rows per page; default 100"},
    {"cursor", TYPE_CURSOR, false, "cursor from the previous page; null: first page"},
    FIELDS_READ_MODE,
};

static enum code mandate_list_parse(const struct value *params, struct call *call, bool *immediate,
                                    struct failure *failure)
{
    (void)immediate;
    struct fields fields = fields_read(params, mandate_list_specs, ARRAY_COUNT(mandate_list_specs),
                                       PARENT_NONE, failure);
    struct text holder = TEXT("");
    int64_t limit = LIST_ITEMS_DEFAULT;
    call_set_query(call, QUERY_MANDATE_LIST);
    fields_account_id(&fields, MANDATES_HOLDER, &holder);
    fields_integer(&fields, MANDATES_LIMIT, 1, LIST_ITEMS_MAX, &limit);
    fields_cursor(&fields, MANDATES_CURSOR, &call->query.cursor);
    fields_read_mode(&fields, MANDATES_MIN_SEQ, call);
    account_set(&call->query, holder);
    call->query.limit = (uint32_t)limit;
    return fields.code;
}

static const struct field_spec mandate_list_results[] = {
    {"mandates", TYPE_ARRAY, true, "mandates as returned by mandate.create, oldest first",
     .schema = "Mandate"},
    {"cursor", TYPE_CURSOR, true, "cursor of the next page; null on the last page"},
    FIELDS_POSITION,
};

const struct method method_mandate_list = {
    .name = "mandate.list",
    .right = RIGHT_USER,
    .summary = "Lists active mandates with their remaining limits",
    .parse = mandate_list_parse,
    .params = mandate_list_specs,
    .params_count = ARRAY_COUNT(mandate_list_specs),
    .results = mandate_list_results,
    .results_count = ARRAY_COUNT(mandate_list_results),
};

enum { RULES_LIMIT, RULES_CURSOR, RULES_MIN_SEQ, RULES_STALE, RULES_ACCOUNT };

static const struct field_spec rule_list_specs[] = {
    {"limit", TYPE_LIMIT, false, "rows per page; default 100"},
    {"cursor", TYPE_CURSOR, false, "cursor from the previous page; null: first page"},
    FIELDS_READ_MODE,
    {"account", TYPE_ACCOUNT_ID, false,
     "list only the rules that limit this account, with available and resets_at"},
};
static_assert(ARRAY_COUNT(rule_list_specs) == RULES_ACCOUNT + 1, "the account comes last");

static enum code rule_list_parse(const struct value *params, struct call *call, bool *immediate,
                                 struct failure *failure)
{
    (void)immediate;
    struct fields fields =
        fields_read(params, rule_list_specs, ARRAY_COUNT(rule_list_specs), PARENT_NONE, failure);
    struct text account = TEXT("");
    int64_t limit = LIST_ITEMS_DEFAULT;
    call_set_query(call, QUERY_RULE_LIST);
    fields_integer(&fields, RULES_LIMIT, 1, LIST_ITEMS_MAX, &limit);
    fields_cursor(&fields, RULES_CURSOR, &call->query.cursor);
    fields_read_mode(&fields, RULES_MIN_SEQ, call);
    fields_account_id(&fields, RULES_ACCOUNT, &account);
    account_set(&call->query, account);
    call->query.limit = (uint32_t)limit;
    return fields.code;
}

static const struct field_spec rule_list_results[] = {
    {"rules", TYPE_ARRAY, true, "rules as returned by rule.create, oldest first", .schema = "Rule"},
    {"cursor", TYPE_CURSOR, true, "cursor of the next page; null on the last page"},
    FIELDS_POSITION,
};

const struct method method_rule_list = {
    .name = "rule.list",
    .right = RIGHT_USER,
    .summary = "Lists active rules, or those of one account with their remaining limits",
    .parse = rule_list_parse,
    .params = rule_list_specs,
    .params_count = ARRAY_COUNT(rule_list_specs),
    .results = rule_list_results,
    .results_count = ARRAY_COUNT(rule_list_results),
};

static enum code totals_parse(const struct value *params, struct call *call, bool *immediate,
                              struct failure *failure)
{
    (void)immediate;
    return list_parse(params, QUERY_TOTALS, call, failure);
}

static const struct field_spec totals_results[] = {
    {"totals", TYPE_ARRAY, true,
     "per currency: currency, scale, debits_posted, credits_posted, debits_held, credits_held, "
     "accounts",
     .schema = "Total"},
    {"cursor", TYPE_CURSOR, true, "cursor of the next page; null on the last page"},
    FIELDS_POSITION,
};

const struct method method_ledger_totals = {
    .name = "ledger.totals",
    .right = RIGHT_OVERSEE,
    .summary = "Returns the sums over all accounts for each currency, paged only if limit or "
               "cursor is given; debits equal credits",
    .parse = totals_parse,
    .params = list_specs,
    .params_count = ARRAY_COUNT(list_specs),
    .results = totals_results,
    .results_count = ARRAY_COUNT(totals_results),
};
