/*
 * The short way of large batches: payment.batch in its plain form becomes the request form in one
 * pass over the text, without a tree. Plain is: jsonrpc, id, method and params in this order, and
 * payments with an id, one leg or `legs`, and perhaps an ASCII reference and metadata. Nothing is
 * refused here. What is not plain, or wrong, is left to the long way (method_batch.c); fuzz_message
 * holds the two equal.
 */
#include "gateway/methods/batch_text.h"

#include "base/check.h"
#include "gateway/json/look.h"
#include "gateway/methods/method_table.h"

enum {
    SEEN_DEBIT = 1,
    SEEN_CREDIT = 2,
    SEEN_AMOUNT = 4,
    SEEN_WHOLE_LEG = 7,
    SEEN_CURRENCY = 8,
    SEEN_ID = 16,
    SEEN_LEGS = 32,
    SEEN_REFERENCE = 64,
    SEEN_METADATA = 128
};

enum { ITEM_DEPTH = 4 }; /* the request, `params`, `items` and the item enclose metadata */

struct params {
    struct sender sender; /* who has logged in */
    bool has_mode, has_results;
    bool atomic, brief;
    uint32_t count;
    uint32_t odd_reference; /* as in struct rpc_request */
    struct json_scan scan;  /* checks metadata */
    /* The message's size, with each value of metadata counted as JSON_BYTES_PER_VALUE. */
    size_t weight;
};

/* Like look_string, but faster on long strings, and it accepts U+007F. */
static bool string_read(struct look *look, struct text *string)
{
    if (look->at == look->end || *look->at != '"') {
        return false;
    }
    *string = (struct text){look->at + 1, (size_t)(look->end - look->at) - 1};
    string->size = json_plain_size(*string);
    look->at = string->data + string->size;
    return look->at < look->end && *look->at++ == '"';
}

/* Steps over this quoted key and its colon, if the key is next. */
static inline bool key_take(struct look *look, struct text quoted)
{
    if ((size_t)(look->end - look->at) < quoted.size ||
        memcmp(look->at, quoted.data, quoted.size) != 0) {
        return false;
    }
    struct look after = {look->at + quoted.size, look->end};
    if (!look_mark(&after, ':')) {
        return false;
    }
    *look = after;
    return true;
}

/* Reads a member of a leg and returns its bit, or 0 if it is unknown or invalid. */
static unsigned leg_member_read(struct look *look, struct leg *leg)
{
    if (key_take(look, TEXT("\"debit\""))) {
        struct text *id = &leg->debit.text;
        return string_read(look, id) && account_id_valid(*id) ? SEEN_DEBIT : 0;
    }
    if (key_take(look, TEXT("\"credit\""))) {
        struct text *id = &leg->credit.text;
        return string_read(look, id) && account_id_valid(*id) ? SEEN_CREDIT : 0;
    }
    if (key_take(look, TEXT("\"amount\""))) {
        struct text amount;
        return string_read(look, &amount) && amount_text_read(amount, &leg->amount) == CODE_OK
                   ? SEEN_AMOUNT
                   : 0;
    }
    struct text *code = &leg->currency.text;
    return key_take(look, TEXT("\"currency\"")) && string_read(look, code) &&
                   currency_code_valid(*code)
               ? SEEN_CURRENCY
               : 0;
}

/* False if the member was invalid or is a duplicate. */
static bool seen_add(unsigned *seen, unsigned bit)
{
    const unsigned before = *seen;
    *seen |= bit;
    return *seen != before;
}

static bool legs_read(struct look *look, struct payment *payment)
{
    payment->legs_count = 0;
    if (!look_mark(look, '[')) {
        return false;
    }
    do {
        if (payment->legs_count == LEGS_MAX || !look_mark(look, '{')) {
            return false;
        }
        struct leg *leg = &payment->legs[payment->legs_count++];
        unsigned seen = 0;
        leg->currency.text = TEXT("");
        do {
            if (!seen_add(&seen, leg_member_read(look, leg))) {
                return false;
            }
        } while (look_mark(look, ','));
        if (!look_mark(look, '}') || (seen & SEEN_WHOLE_LEG) != SEEN_WHOLE_LEG) {
            return false;
        }
    } while (look_mark(look, ','));
    return look_mark(look, ']');
}

static bool metadata_read(struct look *look, struct params *params, struct text *metadata)
{
    const size_t left = (size_t)(look->end - look->at);
    const struct text text = {look->at, left < METADATA_BYTES_MAX ? left : METADATA_BYTES_MAX};
    if (left == 0 || *look->at != '{' ||
        json_check_first(&params->scan, text, metadata) != CODE_OK) {
        return false;
    }
    params->weight += (size_t)params->scan.values_count * JSON_BYTES_PER_VALUE;
    params->weight -= metadata->size;
    look->at += metadata->size;
    return true;
}

/* As leg_member_read, for a member of a payment. */
static unsigned member_read(struct look *look, struct params *params, struct payment *payment)
{
    if (key_take(look, TEXT("\"id\""))) {
        struct text id;
        return string_read(look, &id) && uuid_parse(id, &payment->id) ? SEEN_ID : 0;
    }
    if (key_take(look, TEXT("\"legs\""))) {
        return legs_read(look, payment) ? SEEN_LEGS : 0;
    }
    if (key_take(look, TEXT("\"reference\""))) {
        struct text *text = &payment->reference;
        return string_read(look, text) && text->size >= 1 && text->size <= REFERENCE_BYTES_MAX
                   ? SEEN_REFERENCE
                   : 0;
    }
    if (key_take(look, TEXT("\"metadata\""))) {
        return metadata_read(look, params, &payment->metadata) ? SEEN_METADATA : 0;
    }
    return leg_member_read(look, &payment->legs[0]);
}

static bool item_read(struct look *look, struct params *params, struct payment *payment)
{
    unsigned seen = 0;
    payment->legs_count = 1;
    payment->legs[0].currency.text = TEXT("");
    if (!look_mark(look, '{')) {
        return false;
    }
    do {
        if (!seen_add(&seen, member_read(look, params, payment))) {
            return false;
        }
    } while (look_mark(look, ','));
    payment->short_form = (seen & SEEN_LEGS) == 0;
    payment->has_reference = (seen & SEEN_REFERENCE) != 0;
    payment->has_metadata = (seen & SEEN_METADATA) != 0;
    return look_mark(look, '}') && (seen & SEEN_ID) != 0 &&
           (payment->short_form ? (seen & SEEN_WHOLE_LEG) == SEEN_WHOLE_LEG
                                : (seen & (SEEN_WHOLE_LEG | SEEN_CURRENCY)) == 0);
}

static __attribute__((flatten)) bool items_read(struct look *look, struct params *params,
                                                struct buffer *form)
{
    struct command command = {.kind = COMMAND_PAYMENT, .sender = params->sender};
    if (!look_mark(look, '[')) {
        return false;
    }
    do {
        if (params->count == BATCH_ITEMS_MAX || !item_read(look, params, &command.payment)) {
            return false;
        }
        command_write(form, &command);
        params->count++;
        if (params->odd_reference == 0 && command_has_odd_reference(&command)) {
            params->odd_reference = params->count;
        }
    } while (look_mark(look, ','));
    return look_mark(look, ']');
}

/* One of two words, given once; *is_second says which. */
static bool choice_read(struct text value, struct text first, struct text second, bool *has,
                        bool *is_second)
{
    *is_second = text_equal(value, second);
    const bool valid = !*has && (*is_second || text_equal(value, first));
    *has = true;
    return valid;
}

static bool param_read(struct look *look, struct text key, struct params *params,
                       struct buffer *form)
{
    struct text value;
    if (text_equal(key, TEXT("items"))) {
        return params->count == 0 && items_read(look, params, form);
    }
    if (!look_string(look, &value)) {
        return false;
    }
    if (text_equal(key, TEXT("mode"))) {
        return choice_read(value, TEXT("independent"), TEXT("atomic"), &params->has_mode,
                           &params->atomic);
    }
    return text_equal(key, TEXT("results")) &&
           choice_read(value, TEXT("all"), TEXT("refused"), &params->has_results, &params->brief);
}

static bool params_read(struct look *look, struct params *params, struct buffer *form)
{
    struct text key;
    if (!look_mark(look, '{')) {
        return false;
    }
    do {
        if (!look_key(look, &key) || !param_read(look, key, params, form)) {
            return false;
        }
    } while (look_mark(look, ','));
    return look_mark(look, '}') && params->has_mode && params->count > 0;
}

/* Up to the value of "params". */
static bool envelope_begin_read(struct look *look, struct request_id *id)
{
    struct text key;
    struct text value;
    return look_mark(look, '{') && look_key(look, &key) && text_equal(key, TEXT("jsonrpc")) &&
           look_string(look, &value) && text_equal(value, TEXT("2.0")) && look_mark(look, ',') &&
           look_key(look, &key) && text_equal(key, TEXT("id")) && look_id(look, id) &&
           look_mark(look, ',') && look_key(look, &key) && text_equal(key, TEXT("method")) &&
           look_string(look, &value) && text_equal(value, TEXT("payment.batch")) &&
           look_mark(look, ',') && look_key(look, &key) && text_equal(key, TEXT("params"));
}

bool batch_text_read(struct text text, struct call *call)
{
    struct rpc_request *request = &call->rpc;
    struct buffer *form = &call->request;
    struct look look = {.at = text.data, .end = text.data + text.size};
    struct params params = {.sender = call->sender, .weight = text.size};
    assert(form->size == 0);
    request_write_head(form, REQUEST_INDEPENDENT, BATCH_ITEMS_MAX);
    const size_t head_size = form->size;
    json_scan_init(&params.scan, METADATA_BYTES_MAX, METADATA_BYTES_MAX);
    params.scan.depth_max = JSON_DEPTH_MAX - ITEM_DEPTH;
    const bool plain = envelope_begin_read(&look, &request->id) &&
                       params_read(&look, &params, form) && look_mark(&look, '}') &&
                       look.at == look.end;
    json_scan_deinit(&params.scan);
    /* Only metadata is dense enough to exceed a message's limit on values. */
    if (!plain || form->failed || params.weight > MESSAGE_BYTES_MAX) {
        return false;
    }
    batch_head_write(form, head_size, batch_mode(params.atomic, params.brief), params.count);
    request->has_method = true;
    request->method = METHOD_PAYMENT_BATCH;
    request->items_count = params.count;
    request->brief = params.brief;
    request->odd_reference = params.atomic ? params.odd_reference : 0;
    call->kind = CALL_EXECUTE;
    call->read_mode = READ_LINEARIZABLE;
    call->min_seq = 0;
    return !form->failed;
}
