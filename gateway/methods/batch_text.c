/*
 * The short way of large batches: payment.batch in its plain form becomes the request form in one
 * pass over the text, without a tree. Plain is: jsonrpc, id, method and params in this order, and
 * payments in the short form with an id and perhaps a currency. Nothing is refused here. What is
 * not plain, or wrong, is left to the long way (method_batch.c); fuzz_message holds the two equal.
 */
#include "gateway/methods/batch_text.h"

#include "base/check.h"
#include "gateway/json/look.h"
#include "gateway/methods/method_table.h"

enum {
    SEEN_ID = 1,
    SEEN_DEBIT = 2,
    SEEN_CREDIT = 4,
    SEEN_AMOUNT = 8,
    SEEN_NEEDED = 15,
    SEEN_CURRENCY = 16
};

/* The member's bit; 0: unknown, or its value is wrong. */
static unsigned member_read(struct text key, struct text value, struct payment *payment)
{
    struct leg *leg = &payment->legs[0];
    if (text_equal(key, TEXT("id"))) {
        return uuid_parse(value, &payment->id) ? SEEN_ID : 0;
    }
    if (text_equal(key, TEXT("debit"))) {
        leg->debit.text = value;
        return account_id_valid(value) ? SEEN_DEBIT : 0;
    }
    if (text_equal(key, TEXT("credit"))) {
        leg->credit.text = value;
        return account_id_valid(value) ? SEEN_CREDIT : 0;
    }
    if (text_equal(key, TEXT("amount"))) {
        return amount_text_read(value, &leg->amount) == CODE_OK ? SEEN_AMOUNT : 0;
    }
    if (text_equal(key, TEXT("currency"))) {
        leg->currency.text = value;
        return currency_code_valid(value) ? SEEN_CURRENCY : 0;
    }
    return 0;
}

static bool item_read(struct look *look, struct payment *payment)
{
    unsigned seen = 0;
    payment->legs[0].currency.text = TEXT("");
    if (!look_mark(look, '{')) {
        return false;
    }
    do {
        struct text key;
        struct text value;
        if (!look_key(look, &key) || !look_string(look, &value)) {
            return false;
        }
        const unsigned bit = member_read(key, value, payment);
        if (bit == 0 || (seen & bit) != 0) {
            return false;
        }
        seen |= bit;
    } while (look_mark(look, ','));
    return look_mark(look, '}') && (seen & SEEN_NEEDED) == SEEN_NEEDED;
}

static bool items_read(struct look *look, const struct sender *sender, struct buffer *form,
                       uint32_t *count)
{
    struct command command = {.kind = COMMAND_PAYMENT,
                              .sender = *sender,
                              .payment = {.short_form = true, .legs_count = 1}};
    if (!look_mark(look, '[')) {
        return false;
    }
    do {
        if (*count == BATCH_ITEMS_MAX || !item_read(look, &command.payment)) {
            return false;
        }
        command_write(form, &command);
        ++*count;
    } while (look_mark(look, ','));
    return look_mark(look, ']');
}

struct params {
    struct sender sender; /* who has logged in */
    bool has_mode, has_results;
    bool atomic, brief;
    uint32_t count;
};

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
        return params->count == 0 && items_read(look, &params->sender, form, &params->count);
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
    struct params params = {.sender = call->sender};
    assert(form->size == 0);
    request_write_head(form, REQUEST_INDEPENDENT, BATCH_ITEMS_MAX);
    const size_t head_size = form->size;
    if (!envelope_begin_read(&look, &request->id) || !params_read(&look, &params, form) ||
        !look_mark(&look, '}') || look.at != look.end) {
        return false;
    }
    batch_head_write(form, head_size, batch_mode(params.atomic, params.brief), params.count);
    request->has_method = true;
    request->method = METHOD_PAYMENT_BATCH;
    request->items_count = params.count;
    request->brief = params.brief;
    call->kind = CALL_EXECUTE;
    call->read_mode = READ_LINEARIZABLE;
    call->min_seq = 0;
    return !form->failed;
}
