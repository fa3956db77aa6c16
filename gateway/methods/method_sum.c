/* account.sum. Its cursor is a struct sum in hexadecimal. */
#include "base/check.h"
#include "gateway/methods/method_table.h"
#include "ledger/api/sum.h"

#include <string.h>

enum { SUM_CURRENCY, SUM_PREFIX, SUM_AT, SUM_EFFECTIVE, SUM_CURSOR, SUM_MIN_SEQ };

static const struct field_spec specs[] = {
    {"currency", TYPE_CURRENCY, true, "only accounts in this currency"},
    {"prefix", TYPE_ACCOUNT_ID, false, "only accounts whose ids start with this text"},
    {"at", TYPE_POINT, false, "the balances at that point; default: now"},
    FIELD_EFFECTIVE_SPEC,
    {"cursor", TYPE_CURSOR, false, "from the previous result; repeat the other parameters"},
    FIELDS_READ_MODE,
    FIELD_FINAL_SPEC,
};

static const struct field_spec results[] = {
    {"cursor", TYPE_CURSOR, true, "if not null, the sums are missing: call again with it"},
    {"currency", TYPE_CURRENCY, false, "code of the currency"},
    {"scale", TYPE_SCALE, false, "decimals of its minor unit"},
    {"credit_normal", TYPE_OBJECT, false, "sums of the credit-normal accounts", .schema = "Sums"},
    {"debit_normal", TYPE_OBJECT, false, "sums of the debit-normal accounts", .schema = "Sums"},
    {"seq", TYPE_INTEGER, false, "all balances are those at this seq"},
    {"term", TYPE_INTEGER, false, "Raft term at seq"},
    {"time", TYPE_TIME, false, "ledger time at seq"},
    FIELDS_PROVISIONAL,
};

static void cursor_parse(struct fields *fields, struct call *call)
{
    static const char digits[] = "0123456789abcdef";
    const struct text text = value_text(fields->values[SUM_CURSOR]);
    uint8_t bytes[SUM_BYTES_MAX] = {0};
    bool valid = text.size % 2 == 0 && text.size / 2 <= sizeof(bytes);
    for (size_t i = 0; valid && i < text.size; i++) {
        const char *digit = memchr(digits, text.data[i], sizeof(digits) - 1);
        valid = digit != NULL;
        bytes[i / 2] = (uint8_t)(bytes[i / 2] << 4 | (valid ? digit - digits : 0));
    }
    struct reader reader = reader_of(bytes, valid ? text.size / 2 : 0);
    struct sum sum;
    if (!sum_read(&reader, &sum) || reader_left(&reader) != 0) {
        fields_fail(fields, SUM_CURSOR, CODE_CURSOR_INVALID, NULL);
        return;
    }
    write_bytes(&call->request, bytes, text.size / 2);
    call_continue_at(call, sum.seq);
}

static enum code parse(const struct value *params, struct call *call, bool *immediate,
                       struct failure *failure)
{
    (void)immediate;
    struct fields fields = fields_read(params, specs, ARRAY_COUNT(specs), PARENT_NONE, failure);
    struct text code = TEXT("");
    call_set_query(call, QUERY_SUM);
    fields_currency_code(&fields, SUM_CURRENCY, &code);
    fields_prefix(&fields, SUM_PREFIX, &call->query);
    fields_point(&fields, SUM_AT, &call->query.to);
    fields_effective(&fields, SUM_EFFECTIVE, &call->query);
    fields_read_mode(&fields, SUM_MIN_SEQ, call);
    fields_final(&fields, call);
    write_text(&call->request, code);
    if (fields.code == CODE_OK && fields_has(&fields, SUM_CURSOR)) {
        cursor_parse(&fields, call);
    }
    call->query.bytes = (struct text){(const char *)call->request.data, call->request.size};
    return fields.code;
}

const struct method method_account_sum = {
    .name = "account.sum",
    .right = RIGHT_USER,
    .summary = "Adds up the balances of many accounts, now or at a point in the past",
    .parse = parse,
    .params = specs,
    .params_count = ARRAY_COUNT(specs),
    .results = results,
    .results_count = ARRAY_COUNT(results),
};
