/*
 * A line of JSON: the params of payment.create. It goes out as it is; without an id it is also read
 * for what it pays. Amounts are minor units as strings, as in the protocol: anything that looks
 * like another unit is refused with what it would have to be.
 */
#include "cli/batch/batch_parse.h"

#include "base/check.h"
#include "base/system/clock.h"
#include "base/text/amount.h"
#include "base/text/nearest.h"
#include "cli/console/console.h"
#include "gateway/methods/method.h"
#include "ledger/model/commands.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A member that is there and not null, which means the same as leaving it out. */
static const struct value *given(const struct value *object, const char *name)
{
    const struct value *value = value_member(object, name);
    return value == NULL || value_kind(value) == VALUE_NULL ? NULL : value;
}

/* The amount is no string of minor units. Says what it would be as one, where that is clear. */
static enum status amount_fail(struct batch_parser *parser, const char *path,
                               const struct value *amount, struct text currency)
{
    const struct text text =
        value_kind(amount) == VALUE_NUMBER ? value_source(amount) : value_text(amount);
    const bool point = text.size > 0 && memchr(text.data, '.', text.size) != NULL;
    uint8_t scale = 0;
    u128 minor = 0;
    char wanted[U128_TEXT_BYTES];
    if (!parser->options->scale(parser->options->data, currency, &scale)) {
        return STATUS_AGAIN;
    }
    if (point && amount_parse(text, scale, &minor) == AMOUNT_OK && minor > 0) {
        (void)u128_format(minor, wanted);
        return batch_fail(parser, "%samount: %.*s is not in minor units, write \"%s\"", path,
                          batch_shown(text), text.data, wanted);
    }
    char example[AMOUNT_TEXT_BYTES];
    amount_format(500, scale, example);
    return batch_fail(
        parser,
        "%samount '%.*s': must be a string of minor units, greater than zero: \"500\" is %s %.*s",
        path, batch_shown(text), text.data, example, (int)currency.size, currency.data);
}

static void example_keep(struct batch_parser *parser, const struct batch_example *example)
{
    if (parser->file->example.line == 0) {
        parser->file->example = *example;
    }
}

/* A leg that names no currency has that of its accounts. */
static enum status leg_currency(struct batch_parser *parser, const struct value *leg,
                                const char *path, char code[CURRENCY_CODE_BYTES_MAX + 1])
{
    const struct text debit = member_text(leg, "debit");
    const struct text credit = member_text(leg, "credit");
    const struct text currency = member_text(leg, "currency");
    if (given(leg, "currency") == NULL) {
        enum status status = parser->options->currency(parser->options->data, debit, credit, code);
        if (status == STATUS_NOT_FOUND) {
            return batch_fail(parser,
                              "%scurrency is missing, and you can read neither %.*s nor %.*s", path,
                              (int)debit.size, debit.data, (int)credit.size, credit.data);
        }
        return status;
    }
    if (!currency_code_valid(currency)) {
        return batch_fail(parser, "%scurrency '%.*s': must be like EUR", path,
                          batch_shown(currency), currency.data);
    }
    memcpy(code, currency.data, currency.size);
    code[currency.size] = '\0';
    return STATUS_OK;
}

static enum status leg_read(struct batch_parser *parser, const struct value *leg, const char *path)
{
    static const char *const sides[] = {"debit", "credit"};
    for (size_t i = 0; i < ARRAY_COUNT(sides); i++) {
        const struct text id = member_text(leg, sides[i]);
        if (!account_id_valid(id)) {
            return batch_fail(parser, "%s%s '%.*s': " ACCOUNT_ID_FORM, path, sides[i],
                              batch_shown(id), id.data);
        }
    }
    if (given(leg, "up_to") != NULL) {
        return batch_fail(
            parser,
            "%sup_to: a payment with this field needs its own id, and is sent without --name",
            path);
    }
    const struct value *amount = given(leg, "amount");
    if (amount == NULL) {
        return batch_fail(parser, "%samount is missing", path);
    }
    struct batch_example example = {.line = parser->line};
    enum status status = leg_currency(parser, leg, path, example.currency);
    if (status != STATUS_OK) {
        return status;
    }
    const struct text currency = text_of(example.currency);
    const struct text digits = value_text(amount);
    if (!u128_parse(digits.data, digits.size, &example.minor) || example.minor == 0 ||
        example.minor >= AMOUNT_LIMIT) {
        return amount_fail(parser, path, amount, currency);
    }
    batch_content_leg(parser, member_text(leg, "debit"), member_text(leg, "credit"), currency,
                      example.minor);
    example_keep(parser, &example);
    return STATUS_OK;
}

/* Who gives ids is shown the unit too, where the line says all. */
static void own_example(struct batch_parser *parser, const struct value *root)
{
    struct batch_example example = {.line = parser->line};
    const struct text digits = member_text(root, "amount");
    const struct text currency = member_text(root, "currency");
    if (currency_code_valid(currency) && u128_parse(digits.data, digits.size, &example.minor) &&
        example.minor < AMOUNT_LIMIT) {
        memcpy(example.currency, currency.data, currency.size);
        example_keep(parser, &example);
    }
}

/* Names a misspelt field, before the line is blamed for what that field would have said. */
static enum status fields_exist(struct batch_parser *parser, const struct value *root)
{
    const struct command_row *row = command_row(COMMAND_PAYMENT);
    for (const struct value *field = value_first(root); field != NULL; field = value_next(field)) {
        uint32_t i = 0;
        while (i < row->fields_count && strcmp(row->fields[i].name, value_name(field)) != 0) {
            i += 1;
        }
        if (i == row->fields_count) {
            struct nearest nearest = {.given = text_of(value_name(field))};
            for (i = 0; i < row->fields_count; i++) {
                nearest_offer(&nearest, row->fields[i].name);
            }
            return batch_fail(parser, "there is no such field as '%.60s'%s", value_name(field),
                              nearest.hint);
        }
    }
    return STATUS_OK;
}

/* A field that is not known here might say what is paid: such a line must have its own id. */
static enum status fields_known(struct batch_parser *parser, const struct value *root)
{
    static const char *const known[] = {"debit",       "credit",       "amount",
                                        "currency",    "legs",         "reference",
                                        "valid_until", "effective_at", "metadata"};
    for (const struct value *field = value_first(root); field != NULL; field = value_next(field)) {
        size_t i = 0;
        while (i < ARRAY_COUNT(known) && strcmp(known[i], value_name(field)) != 0) {
            i += 1;
        }
        if (i == ARRAY_COUNT(known)) {
            return batch_fail(parser,
                              "%.60s: a payment with this field needs its own id, and must be sent "
                              "without --name",
                              value_name(field));
        }
    }
    return STATUS_OK;
}

/* What a line without an id pays. */
static enum status content_read(struct batch_parser *parser, const struct value *root,
                                struct batch_item *item)
{
    const struct value *legs = given(root, "legs");
    const uint32_t count = legs == NULL ? 1 : value_count(legs);
    enum status status = fields_exist(parser, root);
    status = status == STATUS_OK ? batch_content_begin(parser, count) : status;
    status = status == STATUS_OK ? fields_known(parser, root) : status;
    if (status != STATUS_OK) {
        return status;
    }
    if (count == 0 || count > LEGS_MAX || (legs != NULL && value_kind(legs) != VALUE_ARRAY)) {
        return batch_fail(parser, "legs: must be an array of 1 to %d", LEGS_MAX);
    }
    if (legs == NULL) {
        status = leg_read(parser, root, "");
    }
    const struct value *leg = value_first(legs);
    for (uint32_t index = 0; leg != NULL && status == STATUS_OK; index++, leg = value_next(leg)) {
        char path[32];
        (void)snprintf(path, sizeof(path), "legs[%u].", index);
        status = leg_read(parser, leg, path);
    }
    if (status != STATUS_OK) {
        return status;
    }
    return batch_content_end(parser, member_text(root, "reference"), item);
}

/* How it is paid: what the ledger compares with an earlier payment, beside what is paid. */
static void notes_read(const struct value *root, struct batch_item *item)
{
    const struct value *metadata = given(root, "metadata");
    if (metadata != NULL && value_first(metadata) != NULL) {
        const struct text source = value_source(metadata);
        item->metadata = item->offset + (size_t)(source.data - value_source(root).data);
        item->metadata_size = source.size;
    }
}

static enum status line_parse(struct batch_parser *parser, struct text text,
                              const struct value **root)
{
    struct failure failure;
    enum code code = message_parse(parser->reader, text, root, &failure);
    if (code != CODE_OK) {
        return batch_fail(parser, "%s",
                          failure.message[0] != '\0' ? failure.message : "not valid JSON");
    }
    if (value_kind(*root) != VALUE_OBJECT || value_first(*root) == NULL) {
        return batch_fail(parser, "must be a JSON object with the params of payment.create");
    }
    return STATUS_OK;
}

/*
 * Asks the gateway's parser, as the node will: a line that can not be sent refuses the file, before
 * anything is paid.
 */
static enum status item_check(struct batch_parser *parser, const struct batch_item *item)
{
    struct buffer params;
    struct buffer text;
    struct call call;
    struct message message;
    struct failure failure = {.code = CODE_OK};
    buffer_init(&params, MESSAGE_BYTES_MAX);
    buffer_init(&text, MESSAGE_BYTES_MAX);
    call_init(&call);
    batch_item_write(parser->file, item, (struct batch_try){0}, &params);
    message_write_request(&text, 1, TEXT("payment.create"),
                          (struct text){(const char *)params.data, params.size});
    enum status status = params.failed || text.failed ? STATUS_NO_MEMORY : STATUS_OK;
    if (status == STATUS_OK &&
        (message_read(parser->reader, (struct text){(const char *)text.data, text.size}, &message,
                      &failure) != CODE_OK ||
         method_prepare(message.first, &call, &failure) != PREPARED_CALL)) {
        const char *why =
            failure.message[0] != '\0' ? failure.message : code_info(failure.code)->text;
        status =
            batch_fail(parser, "%s%s%s", failure.param, failure.param[0] != '\0' ? ": " : "", why);
    }
    call_deinit(&call);
    buffer_deinit(&text);
    buffer_deinit(&params);
    return status;
}

static enum status line_take(struct batch_parser *parser, const struct value *root)
{
    struct batch_item item = {.offset = parser->file->json.size};
    const struct value *id = value_member(root, "id");
    enum status status = id == NULL ? content_read(parser, root, &item)
                                    : batch_own_id(parser, value_text(id), &item);
    if (status != STATUS_OK) {
        return status;
    }
    if (id != NULL) {
        own_example(parser, root);
    } else {
        notes_read(root, &item);
    }
    (void)time_parse(member_text(root, "effective_at"), &item.effective_at_ns);
    item.is_refund = uuid_parse(member_text(root, "refund"), &item.original);
    item.all_captures = member_boolean(root, "all_captures");
    item.is_raise = uuid_parse(member_text(root, "raise"), &item.original);
    item.is_hold = !item.is_raise && given(root, "hold_seconds") != NULL;
    parser->file->holds_count += item.is_hold || item.is_raise ? 1 : 0;
    parser->file->refunds_count += item.is_refund ? 1 : 0;
    const struct text source = value_source(root);
    write_bytes(&parser->file->json, source.data, source.size);
    status = batch_item_end(parser, &item);
    return status == STATUS_OK ? item_check(parser, &item) : status;
}

static const char *blanks_skip(const char *at)
{
    return at + strspn(at, " \t\r\n");
}

/* Behind the string that begins at `at`. */
static const char *string_skip(const char *at)
{
    for (at++; *at != '"'; at++) {
        at += *at == '\\' ? 1 : 0;
    }
    return at + 1;
}

/* Cuts the member "id", which is null, out of the text of a valid object. */
static void id_cut(char *object)
{
    uint32_t depth = 0;
    char *comma = NULL; /* before the member, and then the one behind it */
    char *at = object;
    while (*at != '\0' &&
           (depth != 1 || strncmp(at, "\"id\"", 4) != 0 || *blanks_skip(at + 4) != ':')) {
        comma = depth == 1 && *at == ',' ? at : comma;
        depth += *at == '{' || *at == '[' ? 1 : 0;
        depth -= *at == '}' || *at == ']' ? 1 : 0;
        at = *at == '"' ? at + (string_skip(at) - at) : at + 1;
    }
    if (*at == '\0') {
        return; /* its name is written with escapes: the line stays as it is, and is refused */
    }
    const char *end = blanks_skip(blanks_skip(at + 4) + 1) + strlen("null");
    const bool last = *blanks_skip(end) != ',';
    char *begin = last && comma != NULL ? comma : at;
    end = last ? end : blanks_skip(end) + 1;
    memmove(begin, end, strlen(end) + 1);
}

enum status batch_json_line(struct batch_parser *parser)
{
    const struct value *root = NULL;
    enum status status = line_parse(parser, parser->lines.text, &root);
    if (status != STATUS_OK) {
        return status;
    }
    const struct value *id = value_member(root, "id");
    if (id == NULL || value_kind(id) != VALUE_NULL) {
        return line_take(parser, root);
    }
    /* Programs write null for what is not there. The id that the line gets needs its place. */
    char *text = strndup(parser->lines.text.data, parser->lines.text.size);
    if (text == NULL) {
        return STATUS_NO_MEMORY;
    }
    id_cut(text);
    status = line_parse(parser, text_of(text), &root);
    if (status == STATUS_OK) {
        status = line_take(parser, root);
    }
    free(text);
    return status;
}
