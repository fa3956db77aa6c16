/*
 * Reading the fields of one JSON object strictly. A value that has a code of its own (ids, amounts,
 * times, cursors) is refused with that code whatever is wrong with it, its type included.
 */
#include "gateway/methods/fields.h"

#include "base/check.h"
#include "base/mutant.h"
#include "base/system/clock.h"
#include "base/text/nearest.h"
#include "gateway/json/json.h"
#include "gateway/json/plain_text.h"
#include "gateway/methods/field_json.h"

#include <stdio.h>
#include <string.h>

void parent_path(struct parent parent, const char *name, char *path, size_t path_size)
{
    assert(path_size > 0);
    char item[32] = "";
    char leg[32] = "";
    if (parent.item >= 0) {
        (void)snprintf(item, sizeof item, "items[%d]", (int)parent.item);
    }
    if (parent.leg >= 0) {
        (void)snprintf(leg, sizeof leg, "%s%s[%d]", item[0] != '\0' ? "." : "",
                       parent.of_conditions ? "conditions" : "legs", (int)parent.leg);
    }
    const char *dot = name[0] != '\0' && (item[0] != '\0' || leg[0] != '\0') ? "." : "";
    /* Keys of the client may be long; the path is cut then (failure_set cuts it at a character). */
    (void)snprintf(path, path_size, "%s%s%s%s", item, leg, dot, name);
}

static void fail_at(struct fields *fields, const char *name, enum code code, const char *message)
{
    assert(code != CODE_OK);
    if (fields->code != CODE_OK) {
        return;
    }
    char path[2 * FAILURE_PARAM_BYTES_MAX];
    parent_path(fields->parent, name, path, sizeof path);
    fields->code = code;
    failure_set(fields->failure, code, path, message);
}

static void fail_unknown(struct fields *fields, const char *name)
{
    struct nearest nearest = {.given = text_of(name)};
    bool has_metadata = fields->parent.leg >= 0 && !fields->parent.of_conditions;
    const char *side = strcmp(name, "from") == 0 ? "debit"
                       : strcmp(name, "to") == 0 ? "credit"
                                                 : "";
    for (uint32_t i = 0; i < fields->count; i++) {
        if (strcmp(fields->specs[i].name, side) == 0) {
            fail_at(fields, name, CODE_UNKNOWN_FIELD,
                    "unknown field; money moves from the account in `debit` to that in `credit`");
            return;
        }
        nearest_offer(&nearest, fields->specs[i].name);
        has_metadata = has_metadata || strcmp(fields->specs[i].name, "metadata") == 0;
    }
    char message[FAILURE_MESSAGE_BYTES_MAX];
    (void)snprintf(message, sizeof message, "unknown field%s",
                   nearest.hint[0] != '\0' || !has_metadata ? nearest.hint
                   : fields->parent.leg >= 0 ? "; put your own data in the payment's `metadata`"
                                             : "; put your own data in `metadata`");
    fail_at(fields, name, CODE_UNKNOWN_FIELD, message);
}

void fields_fail(struct fields *fields, uint32_t index, enum code code, const char *message)
{
    assert(index < fields->count);
    fail_at(fields, fields->specs[index].name, code, message);
}

void fields_null_reject(struct fields *fields, uint32_t index, const char *message)
{
    if ((fields->nulls >> index & 1) != 0) {
        fields_fail(fields, index, CODE_FIELD_INVALID, message);
    }
}

struct fields fields_read(const struct value *object, const struct field_spec *specs,
                          uint32_t count, struct parent parent, struct failure *failure)
{
    assert(count <= FIELDS_MAX);
    struct fields fields = {.specs = specs, .count = count, .parent = parent, .failure = failure};
    if (object != NULL && value_kind(object) != VALUE_OBJECT) {
        fail_at(&fields, "", CODE_FIELD_INVALID, "must be an object");
        return fields;
    }
    const struct value *member = value_first(object);
    for (; member != NULL; member = value_next(member)) {
        const char *name = value_name(member);
        uint32_t index = 0;
        while (index < count &&
               (specs[index].name[0] != name[0] || strcmp(specs[index].name, name) != 0)) {
            index++;
        }
        if (index == count) {
            fail_unknown(&fields, name);
            return fields;
        }
        if (field_is_mandatory(&specs[index]) || value_kind(member) != VALUE_NULL) {
            fields.values[index] = member;
        } else if (specs[index].not_null) {
            fields_fail(&fields, index, CODE_FIELD_INVALID,
                        "must not be null: give a value, or omit the field");
        } else {
            fields.nulls |= 1U << index;
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        if (field_is_mandatory(&specs[i]) && fields.values[i] == NULL) {
            fields_fail(&fields, i, CODE_MISSING_FIELD, NULL);
        }
    }
    return fields;
}

bool fields_has(const struct fields *fields, uint32_t index)
{
    assert(index < fields->count);
    return fields->values[index] != NULL;
}

/* The value to read; NULL where it is absent or something failed before. */
static const struct value *value_at(const struct fields *fields, uint32_t index)
{
    assert(index < fields->count);
    return fields->code == CODE_OK ? fields->values[index] : NULL;
}

void fields_uuid(struct fields *fields, uint32_t index, struct uuid *uuid)
{
    const struct value *value = value_at(fields, index);
    if (value != NULL && !uuid_parse(value_text(value), uuid)) {
        fields_fail(
            fields, index, CODE_ID_INVALID,
            fields->specs[index].number == FIELD_ID
                ? "must be a UUID, such as 0198d2c4-a0f0-7c3e-9b1f-5a1122334455. Generate one for "
                  "each "
                  "payment and reuse it for retries; your own order number goes in `reference`"
                : "must be a UUID: the id of an existing payment. If you have only a reference, "
                  "payment.get finds it by `reference`");
    }
}

void fields_account_id(struct fields *fields, uint32_t index, struct text *id)
{
    const struct value *value = value_at(fields, index);
    if (value == NULL) {
        return;
    }
    struct text text = value_text(value);
    if (!account_id_valid(text)) {
        fields_fail(fields, index, CODE_ID_INVALID,
                    "an account id must be 1 to 64 characters of A-Z a-z 0-9 : . _ -");
        return;
    }
    *id = text;
}

void fields_currency_code(struct fields *fields, uint32_t index, struct text *code)
{
    const struct value *value = value_at(fields, index);
    if (value == NULL) {
        return;
    }
    struct text text = value_text(value);
    if (!currency_code_valid(text)) {
        fields_fail(fields, index, CODE_ID_INVALID,
                    "a currency must be 2 to 12 characters of A-Z 0-9 and start with a letter");
        return;
    }
    *code = text;
}

enum code amount_read(const struct value *value, u128 *amount)
{
    return value_kind(value) == VALUE_STRING ? amount_text_read(value_text(value), amount)
                                             : CODE_AMOUNT_NOT_STRING;
}

enum code amount_text_read(struct text text, u128 *amount)
{
    u128 parsed = 0;
    if (!u128_parse(text.data, text.size, &parsed)) {
        return CODE_AMOUNT_INVALID;
    }
    if (parsed == 0) {
        return CODE_AMOUNT_ZERO;
    }
    if (parsed >= AMOUNT_LIMIT) {
        return CODE_AMOUNT_OUT_OF_RANGE;
    }
    *amount = MUTANT("amounts-as-doubles") ? (u128)(double)parsed : parsed;
    return CODE_OK;
}

enum code fields_amount_read(const struct fields *fields, uint32_t index, u128 *amount)
{
    const enum code code = amount_read(fields->values[index], amount);
    if (code != CODE_AMOUNT_OUT_OF_RANGE || !fields->oversized) {
        return code;
    }
    const struct text text = value_text(fields->values[index]);
    return u128_parse(text.data, text.size, amount) && *amount < STORED_AMOUNT_LIMIT ? CODE_OK
                                                                                     : code;
}

/* Digits, and at most one point among them: 1999, "19.99". */
static bool is_decimal(struct text text, bool *has_point)
{
    uint32_t points = 0;
    for (size_t i = 0; i < text.size; i++) {
        points += text.data[i] == '.' ? 1 : 0;
        if (text.data[i] != '.' && !json_is_digit(text.data[i])) {
            return false;
        }
    }
    *has_point = points == 1;
    return text.size > 0 && text.size <= AMOUNT_DIGITS_MAX && points <= 1;
}

void fields_amount_fail(struct fields *fields, uint32_t index, enum code code,
                        const char *otherwise)
{
    const struct value *value = fields->values[index];
    const bool is_number = value_kind(value) == VALUE_NUMBER;
    const struct text text = is_number ? value_source(value) : value_text(value);
    char message[160];
    bool has_point = false;
    if (text.size > 1 && text.data[0] == '-' && json_is_digit(text.data[1])) {
        fields_fail(fields, index, code,
                    otherwise != NULL ? otherwise
                                      : "an amount cannot be negative: swap debit and credit, or "
                                        "use `refund` to return a payment");
        return;
    }
    if (!is_decimal(text, &has_point) || (!has_point && !is_number)) {
        fields_fail(fields, index, code, otherwise);
        return;
    }
    (void)snprintf(message, sizeof message,
                   has_point ? "%.*s is not in minor units: for 19.99 EUR write \"1999\""
                             : "%.*s is not a string: for 19.99 EUR write \"1999\"",
                   (int)text.size, text.data);
    fields_fail(fields, index, code, message);
}

void fields_amount(struct fields *fields, uint32_t index, u128 *amount)
{
    const struct value *value = value_at(fields, index);
    if (value == NULL) {
        return;
    }
    enum code code = fields_amount_read(fields, index, amount);
    if (code != CODE_OK) {
        fields_amount_fail(fields, index, code, NULL);
    }
}

void fields_time(struct fields *fields, uint32_t index, int64_t *time_ns)
{
    const struct value *value = value_at(fields, index);
    if (value != NULL && !time_parse(value_text(value), time_ns)) {
        fields_fail(fields, index, CODE_TIMESTAMP_INVALID,
                    "a time must be RFC 3339, ending in Z or an offset such as +01:00, and in the "
                    "years 1970 to 2261");
    }
}

void fields_integer(struct fields *fields, uint32_t index, int64_t min, int64_t max,
                    int64_t *integer)
{
    assert(min <= max);
    const struct value *value = value_at(fields, index);
    if (value == NULL) {
        return;
    }
    int64_t read = 0;
    if (!value_integer(value, &read) || read < min || read > max) {
        char message[96];
        (void)snprintf(message, sizeof message, "must be an integer from %lld to %lld",
                       (long long)min, (long long)max);
        fields_fail(fields, index, CODE_FIELD_INVALID, message);
        return;
    }
    *integer = read;
}

void fields_boolean(struct fields *fields, uint32_t index, bool *boolean)
{
    const struct value *value = value_at(fields, index);
    if (value != NULL && !value_boolean(value, boolean)) {
        fields_fail(fields, index, CODE_FIELD_INVALID, "must be true or false");
    }
}

void fields_any_string(struct fields *fields, uint32_t index, size_t size_max, struct text *text)
{
    const struct value *value = value_at(fields, index);
    if (value == NULL) {
        return;
    }
    struct text read = value_text(value);
    if (value_kind(value) != VALUE_STRING || read.size == 0 || read.size > size_max) {
        char message[96];
        (void)snprintf(message, sizeof message, "must be a string of 1 to %zu bytes", size_max);
        fields_fail(fields, index, CODE_FIELD_INVALID, message);
        return;
    }
    *text = read;
}

void fields_string(struct fields *fields, uint32_t index, size_t size_max, struct text *text)
{
    struct text read = TEXT("");
    fields_any_string(fields, index, size_max, &read);
    const char *fault = plain_text_fault(read);
    if (fault != NULL) {
        fields_fail(fields, index, CODE_FIELD_INVALID, fault);
    } else if (read.size > 0) {
        *text = read;
    }
}

void fields_metadata(struct fields *fields, uint32_t index, struct text *source)
{
    char *room = fields->metadata_room;
    const struct value *value = value_at(fields, index);
    if (value == NULL) {
        return;
    }
    if (value_kind(value) != VALUE_OBJECT) {
        fields_fail(fields, index, CODE_FIELD_INVALID, "must be an object");
        return;
    }
    struct text read = value_source(value);
    if (read.size > METADATA_BYTES_MAX) {
        assert(room != NULL);
        /* A retry by another library may be longer than the payment that stands. */
        read = (struct text){room, json_shorten(read, METADATA_BYTES_MAX, room)};
    }
    if (read.size == 0) {
        fields_fail(fields, index, CODE_METADATA_TOO_LARGE, NULL);
        return;
    }
    *source = read;
}

void fields_cursor(struct fields *fields, uint32_t index, uint64_t *cursor)
{
    const struct value *value = value_at(fields, index);
    if (value == NULL || value_kind(value) == VALUE_NULL) {
        return;
    }
    struct text text = value_text(value);
    u128 read = 0;
    if (!u128_parse(text.data, text.size, &read) || read == 0 || read > UINT64_MAX) {
        fields_fail(fields, index, CODE_CURSOR_INVALID, NULL);
        return;
    }
    *cursor = (uint64_t)read;
}

void fields_point(struct fields *fields, uint32_t index, struct point *point)
{
    const struct value *value = value_at(fields, index);
    struct point read = {.kind = POINT_TIME};
    int64_t seq = 0;
    if (value == NULL) {
        return;
    }
    if (value_integer(value, &seq) && seq >= 0) {
        read = (struct point){.kind = POINT_SEQ, .seq = (uint64_t)seq};
    } else if (!time_parse(value_text(value), &read.time_ns)) {
        fields_fail(fields, index, CODE_TIMESTAMP_INVALID,
                    "must be a seq such as 120, or a time such as \"2026-12-01T00:00:00Z\"");
        return;
    }
    *point = read;
}

/* must be "independent" or "atomic" */
static void choice_fail(struct fields *fields, uint32_t index)
{
    const struct field_spec *field = &fields->specs[index];
    const uint32_t count = field_choices_count(field);
    char message[160];
    (void)snprintf(message, sizeof message, "must be %s",
                   field->type == TYPE_CHOICES ? "an array of " : "");
    for (uint32_t i = 0; i < count; i++) {
        const size_t used = strlen(message);
        (void)snprintf(message + used, sizeof message - used, "%s\"%s\"",
                       i == 0           ? ""
                       : i + 1 == count ? " or "
                                        : ", ",
                       field->choices[i]);
    }
    fields_fail(fields, index, CODE_FIELD_INVALID, message);
}

static bool choice_find(const struct field_spec *field, const struct value *value, uint32_t *choice)
{
    for (uint32_t i = 0; value_kind(value) == VALUE_STRING && field->choices[i] != NULL; i++) {
        if (text_equal(value_text(value), text_of(field->choices[i]))) {
            *choice = i;
            return true;
        }
    }
    return false;
}

void fields_choice(struct fields *fields, uint32_t index, uint32_t *choice)
{
    const struct value *value = value_at(fields, index);
    if (value != NULL && !choice_find(&fields->specs[index], value, choice)) {
        choice_fail(fields, index);
    }
}

void fields_choices(struct fields *fields, uint32_t index, uint16_t *set)
{
    const struct value *array = fields->values[index];
    bool valid = value_kind(array) == VALUE_ARRAY;
    for (const struct value *item = valid ? value_first(array) : NULL; valid && item != NULL;
         item = value_next(item)) {
        uint32_t choice = 0;
        valid = choice_find(&fields->specs[index], item, &choice);
        *set |= (uint16_t)(1U << choice);
    }
    if (!valid) {
        choice_fail(fields, index);
    }
}

void fields_fill(struct fields *fields, void *object)
{
    for (uint32_t i = 0; i < fields->count && fields->code == CODE_OK; i++) {
        const struct field_spec *field = &fields->specs[i];
        if (field_in_legs(field)) {
            continue;
        }
        assert(field_json[field->type].fill != NULL);
        field_give(field, object, fields_has(fields, i));
        if (fields_has(fields, i)) {
            field_json[field->type].fill(fields, i, field_at(field, object));
        }
    }
}
