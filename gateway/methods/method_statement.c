/*
 * account.statement: what came to an account and what left it, within a span.
 */
#include "base/check.h"
#include "gateway/methods/method_table.h"

#include <string.h>

enum {
    SPAN_ID,
    SPAN_FROM,
    SPAN_TO,
    SPAN_EFFECTIVE_FROM,
    SPAN_EFFECTIVE,
    SPAN_AT,
    SPAN_LIMIT,
    SPAN_CURSOR,
    SPAN_ORDER,
    SPAN_WITH_METADATA,
    SPAN_WITH_EXPIRING,
    SPAN_MIN_SEQ
};

static const char *const orders[] = {"oldest", "newest", NULL};

static const struct field_spec specs[] = {
    {"id", TYPE_ACCOUNT_ID, true, "id of the account"},
    {"from", TYPE_POINT, false, "start after this point; default: the account's opening"},
    {"to", TYPE_POINT, false, "end at this point; default: now"},
    {"effective_from", TYPE_TIME, false, "with effective_before: start at this effective time"},
    FIELD_EFFECTIVE_SPEC,
    {"at", TYPE_POINT, false, "with effective_before: as known at this point; default: now"},
    {"limit", TYPE_LIMIT, false, "lines per page; default 100"},
    {"cursor", TYPE_CURSOR, false, "cursor from the previous page; null: first page"},
    {"order", TYPE_CHOICE, false, "sort order; default oldest first", .choices = orders},
    {"with_metadata", TYPE_BOOLEAN, false, "add the metadata of each payment and of its original"},
    {"with_expiring", TYPE_BOOLEAN, false,
     "add the expiring credit that was spent, refunded or expired"},
    FIELDS_READ_MODE,
    FIELD_FINAL_SPEC,
};

/* Mixed up, they would make an empty statement, which looks like an account that nobody used. */
static void span_check(struct fields *fields, const struct query *query)
{
    const struct point *from = &query->from;
    const struct point *to = &query->to;
    if (from->kind == to->kind && (to->seq < from->seq || to->time_ns < from->time_ns)) {
        fields_fail(fields, SPAN_TO, CODE_FIELD_INVALID, "must not be before from");
    }
}

static void effective_parse(struct fields *fields, struct query *query)
{
    if (fields_has(fields, SPAN_FROM) || fields_has(fields, SPAN_TO)) {
        fields_fail(fields, fields_has(fields, SPAN_FROM) ? SPAN_FROM : SPAN_TO,
                    CODE_FIELDS_EXCLUSIVE,
                    "from and to cannot be used with effective_from, effective_before or at");
    }
    if (!fields_has(fields, SPAN_EFFECTIVE)) {
        fields_fail(fields, SPAN_EFFECTIVE, CODE_MISSING_FIELD,
                    "is required with effective_from and at");
    }
    fields_slot_time(fields, SPAN_EFFECTIVE_FROM, &query->effective_from_ns);
    fields_effective(fields, SPAN_EFFECTIVE, query);
    fields_point(fields, SPAN_AT, &query->to);
    if (query->effective_before_ns < query->effective_from_ns) {
        fields_fail(fields, SPAN_EFFECTIVE, CODE_FIELD_INVALID,
                    "must not be before effective_from");
    }
}

/* Takes a number and the dash after it off the text. */
static bool number_take(struct text *text, u128 *number)
{
    const char *dash = memchr(text->data, '-', text->size);
    if (dash == NULL || !u128_parse(text->data, (size_t)(dash - text->data), number)) {
        return false;
    }
    *text = (struct text){dash + 1, text->size - (size_t)(dash + 1 - text->data)};
    return true;
}

/*
 * "57-120": the last line shown, and the seq at which the span ends. Without the second the
 * balances of a span up to now would be others on each page. A node that is behind it waits, also
 * where it was asked for its state at once. A statement by effective time puts the slot in front.
 */
void fields_span_cursor(struct fields *fields, uint32_t index, struct call *call)
{
    if (fields->code != CODE_OK || !fields_has(fields, index)) {
        return;
    }
    struct text text = value_text(fields->values[index]);
    const bool has_slot = call->query.effective && call->query.kind == QUERY_STATEMENT;
    u128 slot = 0;
    u128 last = 0;
    u128 to = 0;
    if ((has_slot && !number_take(&text, &slot)) || !number_take(&text, &last) ||
        !u128_parse(text.data, text.size, &to) || slot > UINT32_MAX || last == 0 || last > to ||
        to > SEQ_MAX) {
        fields_fail(fields, index, CODE_CURSOR_INVALID, NULL);
        return;
    }
    call->query.cursor = (uint64_t)last;
    call->query.cursor_slot = (uint32_t)slot;
    call_continue_at(call, (uint64_t)to);
}

void call_continue_at(struct call *call, uint64_t seq)
{
    call->query.to = (struct point){.kind = POINT_SEQ, .seq = seq};
    call->query.cursor_seq = seq;
}

static enum code parse(const struct value *params, struct call *call, bool *immediate,
                       struct failure *failure)
{
    (void)immediate;
    struct fields fields = fields_read(params, specs, ARRAY_COUNT(specs), PARENT_NONE, failure);
    struct text id = TEXT("");
    int64_t limit = LIST_ITEMS_DEFAULT;
    uint32_t order = 0;
    call_set_query(call, QUERY_STATEMENT);
    fields_account_id(&fields, SPAN_ID, &id);
    fields_point(&fields, SPAN_FROM, &call->query.from);
    fields_point(&fields, SPAN_TO, &call->query.to);
    span_check(&fields, &call->query);
    if (fields_has(&fields, SPAN_EFFECTIVE_FROM) || fields_has(&fields, SPAN_EFFECTIVE) ||
        fields_has(&fields, SPAN_AT)) {
        effective_parse(&fields, &call->query);
    }
    fields_integer(&fields, SPAN_LIMIT, 1, LIST_ITEMS_MAX, &limit);
    fields_choice(&fields, SPAN_ORDER, &order);
    call->query.newest_first = order == 1;
    fields_boolean(&fields, SPAN_WITH_METADATA, &call->query.with_metadata);
    fields_boolean(&fields, SPAN_WITH_EXPIRING, &call->query.with_expiring);
    fields_read_mode(&fields, SPAN_MIN_SEQ, call);
    fields_final(&fields, call);
    fields_span_cursor(&fields, SPAN_CURSOR, call);
    memcpy(call->query.account, id.data, id.size);
    call->query.account_size = (uint8_t)id.size;
    call->query.limit = (uint32_t)limit;
    return fields.code;
}

static const struct field_spec results[] = {
    {"lines", TYPE_ARRAY, true,
     "per payment: seq, time, payment, kind, original, original_reference, reference, "
     "debits, credits, posted, counterpart",
     .schema = "StatementLine"},
    {"cursor", TYPE_CURSOR, true, "cursor of the next page; null on the last page"},
    FIELDS_POSITION,
    FIELDS_PROVISIONAL,
};

const struct method method_account_statement = {
    .name = "account.statement",
    .right = RIGHT_USER,
    .summary = "Returns an account's payments in a period, with the balance after each",
    .parse = parse,
    .params = specs,
    .params_count = ARRAY_COUNT(specs),
    .object = statement_schema,
    .results = results,
    .results_count = ARRAY_COUNT(results),
};
