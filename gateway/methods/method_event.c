/*
 * event.list: what happened in the ledger, one event for each seq; also as a long poll.
 * event.subscribe and event.unsubscribe: the same, pushed.
 */
#include "base/check.h"
#include "gateway/methods/method_table.h"
#include "ledger/model/access.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    LIST_ACCOUNTS,
    LIST_TYPES,
    LIST_USER,
    LIST_FROM,
    LIST_TO,
    LIST_ORDER,
    LIST_WAIT,
    LIST_LIMIT,
    LIST_CURSOR,
    LIST_WITHOUT_ACCOUNTS,
    LIST_MIN_SEQ
};

static const char *const orders[] = {"oldest", "newest", NULL};

static const struct field_spec list_specs[] = {
    {"accounts", TYPE_EVENT_ACCOUNTS, false, "only events that involve these accounts"},
    {"types", TYPE_EVENT_TYPES, false, "only events of these types"},
    {"user", TYPE_USER, false, "only events of requests sent by this user"},
    {"from", TYPE_POINT, false, "start after this point; default: the beginning"},
    {"to", TYPE_POINT, false, "end at this point; default: now"},
    {"order", TYPE_CHOICE, false, "sort order; default oldest first", .choices = orders},
    {"wait", TYPE_BOOLEAN, false, "true: long poll, which waits a few seconds for an event"},
    {"limit", TYPE_LIMIT, false, "events per page; default 100"},
    {"cursor", TYPE_CURSOR, false, "continue after this cursor, from an earlier page or an event"},
    {"without_accounts", TYPE_BOOLEAN, false, "true: only events that name no account"},
    FIELDS_READ_MODE,
    FIELD_FINAL_SPEC,
};

/* ---- the filter ----------------------------------------------------------------------------- */

static void accounts_read(struct fields *fields, uint32_t index, struct event_filter *filter)
{
    const struct value *list = fields->values[index];
    for (const struct value *one = value_first(list); one != NULL; one = value_next(one)) {
        const struct text pattern = value_text(one);
        if (value_kind(one) != VALUE_STRING || !pattern_valid(pattern)) {
            fields_fail(fields, index, CODE_ID_INVALID,
                        "each must be an account id or a pattern such as \"customer:*\", with the "
                        "* alone or after one of : . _ -");
            return;
        }
        struct event_accounts *accounts = &filter->accounts[filter->accounts_count++];
        memcpy(accounts->pattern, pattern.data, pattern.size);
        accounts->size = (uint8_t)pattern.size;
    }
}

static void types_read(struct fields *fields, uint32_t index, struct event_filter *filter)
{
    const struct value *list = fields->values[index];
    for (const struct value *one = value_first(list); one != NULL; one = value_next(one)) {
        const uint32_t type =
            value_kind(one) == VALUE_STRING ? event_type_find(value_text(one)) : 0;
        if (type == 0) {
            char message[FAILURE_MESSAGE_BYTES_MAX];
            const struct text name = value_text(one);
            (void)snprintf(message, sizeof message,
                           "unknown event type: %.*s; examples are payment.posted, "
                           "payment.refused, account.opened",
                           (int)(name.size < 48 ? name.size : 48), name.data);
            fields_fail(fields, index, CODE_FIELD_INVALID, message);
            return;
        }
        filter->types |= (u128)1 << type;
    }
}

/* How many elements a list has, which must be 1 to so many; 0: it is not given. */
static uint32_t list_count(struct fields *fields, uint32_t index, uint32_t count_max)
{
    if (fields->code != CODE_OK || !fields_has(fields, index)) {
        return 0;
    }
    const struct value *list = fields->values[index];
    const uint32_t count = value_kind(list) == VALUE_ARRAY ? value_count(list) : 0;
    if (count < 1 || count > count_max) {
        char message[64];
        (void)snprintf(message, sizeof message, "must be an array of 1 to %u strings", count_max);
        fields_fail(fields, index, CODE_FIELD_INVALID, message);
        return 0;
    }
    return count;
}

static void filter_read(struct fields *fields, uint32_t accounts, uint32_t types, uint32_t user,
                        struct call *call)
{
    const uint32_t accounts_count = list_count(fields, accounts, EVENT_ACCOUNTS_MAX);
    const uint32_t types_count = list_count(fields, types, EVENT_TYPES_MAX);
    call->query.filters = &call->filter;
    call->query.filters_count = 1;
    struct event_filter *filter =
        calloc(1, sizeof *filter + accounts_count * sizeof filter->accounts[0]);
    if (filter == NULL) {
        fields_fail(fields, accounts, CODE_OVERLOADED, NULL);
        return;
    }
    call->filter = filter;
    if (accounts_count > 0) {
        accounts_read(fields, accounts, filter);
    }
    if (types_count > 0) {
        types_read(fields, types, filter);
    }
    struct text id = TEXT("");
    fields_account_id(fields, user, &id);
    memcpy(filter->user.id, id.data, id.size);
}

/* ---- event.list ----------------------------------------------------------------------------- */

static void cursor_read(struct fields *fields, uint32_t index, struct query *query)
{
    if (fields->code != CODE_OK || !fields_has(fields, index)) {
        return;
    }
    const struct value *value = fields->values[index];
    query->has_after =
        value_kind(value) == VALUE_STRING && event_cursor_parse(value_text(value), &query->after);
    if (!query->has_after) {
        fields_fail(fields, index, CODE_CURSOR_INVALID, NULL);
    }
    query->cursor_seq = query->after.seq;
}

/* Who waits, waits for what is yet to come. */
static void wait_read(struct fields *fields, struct call *call)
{
    fields_boolean(fields, LIST_WAIT, &call->rpc.waits);
    if (call->rpc.waits && (!call->query.oldest_first || call->query.to.kind != POINT_NOW)) {
        fields_fail(fields, LIST_WAIT, CODE_FIELDS_EXCLUSIVE,
                    "wait cannot be used with to, or with newest-first order");
    }
    call->query.live = call->rpc.waits;
    call->query.until_seq = SEQ_MAX;
}

static enum code list_parse(const struct value *params, struct call *call, bool *immediate,
                            struct failure *failure)
{
    (void)immediate;
    struct fields fields =
        fields_read(params, list_specs, ARRAY_COUNT(list_specs), PARENT_NONE, failure);
    int64_t limit = LIST_ITEMS_DEFAULT;
    uint32_t order = 0;
    call_set_query(call, QUERY_EVENT_LIST);
    struct query *query = &call->query;
    filter_read(&fields, LIST_ACCOUNTS, LIST_TYPES, LIST_USER, call);
    if (call->filter != NULL) {
        fields_boolean(&fields, LIST_WITHOUT_ACCOUNTS, &call->filter->without_accounts);
        if (call->filter->without_accounts && fields_has(&fields, LIST_ACCOUNTS)) {
            fields_fail(&fields, LIST_WITHOUT_ACCOUNTS, CODE_FIELDS_EXCLUSIVE,
                        "accounts and without_accounts cannot be used together");
        }
    }
    fields_point(&fields, LIST_FROM, &query->from);
    fields_point(&fields, LIST_TO, &query->to);
    fields_choice(&fields, LIST_ORDER, &order);
    query->oldest_first = order == 0;
    wait_read(&fields, call);
    fields_integer(&fields, LIST_LIMIT, 1, LIST_ITEMS_MAX, &limit);
    query->limit = (uint32_t)limit;
    cursor_read(&fields, LIST_CURSOR, query);
    fields_read_mode(&fields, LIST_MIN_SEQ, call);
    fields_final(&fields, call);
    return fields.code;
}

static const struct field_spec list_results[] = {
    {"events", TYPE_ARRAY, true,
     "per event: cursor, type, seq, term, time, and the affected object", .schema = "Event"},
    {"cursor", TYPE_CURSOR, true,
     "cursor of the next page; null on the last page in newest-first order"},
    {"end", TYPE_BOOLEAN, true, "true: there are no more events yet"},
    FIELDS_POSITION,
    FIELDS_PROVISIONAL,
};

const struct method method_event_list = {
    .name = "event.list",
    .summary = "Lists events, one for each seq",
    .right = RIGHT_USER,
    .parse = list_parse,
    .params = list_specs,
    .params_count = ARRAY_COUNT(list_specs),
    .results = list_results,
    .results_count = ARRAY_COUNT(list_results),
};

/* ---- event.subscribe, event.unsubscribe ----------------------------------------------------- */

enum { FOLLOW_ACCOUNTS, FOLLOW_TYPES, FOLLOW_USER, FOLLOW_FROM, FOLLOW_CURSOR };

static const struct field_spec follow_specs[] = {
    {"accounts", TYPE_EVENT_ACCOUNTS, false, "as in event.list"},
    {"types", TYPE_EVENT_TYPES, false, "only events of these types"},
    {"user", TYPE_USER, false, "only events of requests sent by this user"},
    {"from", TYPE_POINT, false, "start after this point; default: now"},
    {"cursor", TYPE_CURSOR, false, "resume after this event; overrides from"},
    FIELD_FINAL_SPEC,
};

static enum code subscribe_parse(const struct value *params, struct call *call, bool *immediate,
                                 struct failure *failure)
{
    (void)immediate;
    struct fields fields =
        fields_read(params, follow_specs, ARRAY_COUNT(follow_specs), PARENT_NONE, failure);
    call_set_query(call, QUERY_EVENT_LIST);
    filter_read(&fields, FOLLOW_ACCOUNTS, FOLLOW_TYPES, FOLLOW_USER, call);
    fields_point(&fields, FOLLOW_FROM, &call->query.from);
    fields_final(&fields, call);
    cursor_read(&fields, FOLLOW_CURSOR, &call->query);
    call->query.oldest_first = true;
    call->query.live = true;
    call->query.begin_only = true;
    return fields.code;
}

static const struct field_spec subscribe_results[] = {
    {"subscription", TYPE_INTEGER, true, "subscription number, included in each notification"},
    {"cursor", TYPE_CURSOR, true, "the position after which the subscription starts"},
    FIELDS_PROVISIONAL,
};

const struct method method_event_subscribe = {
    .name = "event.subscribe",
    .summary = "Subscribes to events, which are pushed as notifications; requires a WebSocket",
    .right = RIGHT_USER,
    .parse = subscribe_parse,
    .params = follow_specs,
    .params_count = ARRAY_COUNT(follow_specs),
    .results = subscribe_results,
    .results_count = ARRAY_COUNT(subscribe_results),
};

static const struct field_spec unsubscribe_specs[] = {
    {"subscription", TYPE_INTEGER, true, "the number that event.subscribe returned"},
};

static enum code unsubscribe_parse(const struct value *params, struct call *call, bool *immediate,
                                   struct failure *failure)
{
    int64_t number = 0;
    struct fields fields = fields_read(params, unsubscribe_specs, ARRAY_COUNT(unsubscribe_specs),
                                       PARENT_NONE, failure);
    fields_integer(&fields, 0, 1, UINT32_MAX, &number);
    call->rpc.subscription = (uint32_t)number;
    *immediate = true;
    return fields.code;
}

static const struct field_spec unsubscribe_results[] = {
    {"subscription", TYPE_INTEGER, true, "number of the canceled subscription"},
    {"cursor", TYPE_CURSOR, true, "the position that the subscription reached"},
};

const struct method method_event_unsubscribe = {
    .name = "event.unsubscribe",
    .summary = "Cancels a subscription of this connection",
    .right = RIGHT_USER,
    .parse = unsubscribe_parse,
    .params = unsubscribe_specs,
    .params_count = ARRAY_COUNT(unsubscribe_specs),
    .results = unsubscribe_results,
    .results_count = ARRAY_COUNT(unsubscribe_results),
};
