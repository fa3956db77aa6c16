/* Any bytes as a file of payments: refused with a sentence, or items that are whole. */
#include "cli/batch/batch_file.h"

#include "base/text/encoding.h"
#include "gateway/json/json.h"
#include "tests/support/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool scale_of(void *data, struct text currency, uint8_t *scale)
{
    (void)data;
    *scale = (uint8_t)(currency.size % 4);
    return true;
}

static enum status currency_of(void *data, struct text debit, struct text credit,
                               char code[CURRENCY_CODE_BYTES_MAX + 1])
{
    (void)data;
    if (debit.size == credit.size) {
        return STATUS_NOT_FOUND;
    }
    memcpy(code, "EUR", sizeof("EUR"));
    return STATUS_OK;
}

static bool is_prefix(void *data, struct text currency)
{
    (void)data;
    return currency.size < 3;
}

static void items_check(const struct batch_file *file)
{
    struct json_scan scan;
    struct buffer json;
    json_scan_init(&scan, MESSAGE_BYTES_MAX, MESSAGE_BYTES_MAX);
    buffer_init(&json, MESSAGE_BYTES_MAX);
    for (uint32_t i = 0; i < file->items_count; i++) {
        const struct batch_item item = batch_file_item(file, i);
        assert(item.number < item.equals && item.group <= i);
        buffer_clear(&json);
        batch_item_write(file, &item, (struct batch_try){item.number, 0}, &json);
        assert(json_check(&scan, (struct text){(const char *)json.data, json.size}) == CODE_OK);
    }
    buffer_deinit(&json);
    json_scan_deinit(&scan);
}

static void parse(struct text text, const struct batch_options *options)
{
    struct batch_file file;
    char error[BATCH_ERROR_BYTES];
    const enum status status = batch_file_parse(&file, text, options, error);
    if (status != STATUS_OK) {
        assert(status == STATUS_INVALID && error[0] != '\0');
        return;
    }
    items_check(&file);
    batch_file_deinit(&file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct batch_options options = {
        .name = "fuzz", .scale = scale_of, .currency = currency_of, .is_prefix = is_prefix};
    struct text text = {(const char *)data, size};
    struct buffer decoded;
    buffer_init(&decoded, MESSAGE_BYTES_MAX);
    if (encoding_decode(&text, &decoded) == NULL) {
        parse(text, &options);
        options.layout = (struct batch_layout){.given = true,
                                               .names = {[COLUMN_CREDIT] = "payee"},
                                               .values = {[COLUMN_DEBIT] = "bank"},
                                               .ignored = {"note"},
                                               .ignored_count = 1,
                                               .major_units = true,
                                               .mark = AMOUNT_MARK_COMMA};
        parse(text, &options);
    }
    buffer_deinit(&decoded);
    return 0;
}
