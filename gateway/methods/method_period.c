/* period.get, and the parameters of reads by effective time. */
#include "gateway/methods/method_table.h"
#include "ledger/dates/dates.h"

void fields_slot_time(struct fields *fields, uint32_t index, int64_t *time_ns)
{
    fields_time(fields, index, time_ns);
    if (*time_ns % DATE_SLOT_NS != 0) {
        fields_fail(fields, index, CODE_FIELD_INVALID,
                    "must lie on a quarter of an hour. A day ends at 00:00:00 of the next day");
    }
}

void fields_effective(struct fields *fields, uint32_t index, struct query *query)
{
    query->effective = fields_has(fields, index);
    fields_slot_time(fields, index, &query->effective_before_ns);
}

static const struct field_spec specs[] = {FIELDS_READ_MODE};
static const struct field_spec results[] = {FIELDS_POSITION};

static enum code parse(const struct value *params, struct call *call, bool *immediate,
                       struct failure *failure)
{
    (void)immediate;
    struct fields fields = fields_read(params, specs, ARRAY_COUNT(specs), PARENT_NONE, failure);
    call_set_query(call, QUERY_PERIOD);
    fields_read_mode(&fields, 0, call);
    return fields.code;
}

const struct method method_period_get = {
    .name = "period.get",
    .right = RIGHT_USER,
    .summary = "Returns the period close, the time zone and the limits for effective_at",
    .parse = parse,
    .params = specs,
    .params_count = ARRAY_COUNT(specs),
    .object = period_schema,
    .results = results,
    .results_count = ARRAY_COUNT(results),
};
