/*
 * The values that fields of commands have, one row for each type, and the form of a whole command
 * as a walk over its fields.
 */
#include "ledger/model/form.h"

#include "base/check.h"
#include "ledger/model/access.h"
#include "ledger/model/codec.h"
#include "ledger/model/reference.h"

#include <string.h>

/* ---- one value ----------------------------------------------------------------------------- */

static void uuid_write(struct buffer *out, const void *value)
{
    write_uuid(out, value);
}

static bool uuid_read(struct reader *reader, void *value)
{
    return read_uuid(reader, value);
}

static void text_write(struct buffer *out, const void *value)
{
    const struct text *text = value;
    write_text(out, *text);
}

static bool account_id_read(struct reader *reader, void *value)
{
    return read_account_id(reader, value);
}

static bool currency_code_read(struct reader *reader, void *value)
{
    return read_currency_code(reader, value);
}

static bool reference_read(struct reader *reader, void *value)
{
    struct text *text = value;
    *text = read_text(reader, REFERENCE_BYTES_MAX);
    return text->size > 0;
}

static bool tier_read(struct reader *reader, void *value)
{
    struct text *tier = value;
    *tier = read_text(reader, TIER_BYTES_MAX);
    return tier_valid(*tier);
}

static bool zone_read(struct reader *reader, void *value)
{
    struct text *zone = value;
    *zone = read_text(reader, ZONE_NAME_BYTES_MAX);
    return zone_name_valid(*zone);
}

static bool metadata_read(struct reader *reader, void *value)
{
    struct text *text = value;
    *text = read_text(reader, METADATA_BYTES_MAX);
    return metadata_size_valid(*text);
}

void ref_write(struct buffer *out, const struct ref *ref)
{
    assert(ref->number != 0 || ref->text.size > 0);
    write_varint(out, ref->number);
    if (ref->number == 0) {
        write_text(out, ref->text);
    }
}

static void any_ref_write(struct buffer *out, const void *value)
{
    ref_write(out, value);
}

static bool account_read(struct reader *reader, void *value)
{
    struct ref *ref = value;
    *ref = (struct ref){.number = read_varint(reader)};
    return ref->number != 0 || read_account_id(reader, &ref->text);
}

static bool currency_read(struct reader *reader, void *value)
{
    struct ref *ref = value;
    *ref = (struct ref){0};
    return read_number(reader, CURRENCIES_MAX, &ref->number) &&
           (ref->number != 0 || read_currency_code(reader, &ref->text));
}

static void amount_write(struct buffer *out, const void *value)
{
    const u128 *amount = value;
    assert(*amount > 0 && *amount < STORED_AMOUNT_LIMIT);
    write_varint128(out, *amount);
}

static bool amount_read(struct reader *reader, void *value)
{
    return read_amount(reader, value);
}

/* 0: unlimited, else the limit + 1. */
static void overdraft_write(struct buffer *out, const void *value)
{
    const struct overdraft *overdraft = value;
    assert(overdraft->limit < STORED_AMOUNT_LIMIT);
    write_varint128(out, overdraft->kind == OVERDRAFT_UNLIMITED ? 0 : overdraft->limit + 1);
}

static bool overdraft_read(struct reader *reader, void *value)
{
    const u128 coded = read_varint128(reader);
    struct overdraft *overdraft = value;
    *overdraft = (struct overdraft){.kind = coded == 0 ? OVERDRAFT_UNLIMITED : OVERDRAFT_LIMIT,
                                    .limit = coded == 0 ? 0 : coded - 1};
    return overdraft->limit < STORED_AMOUNT_LIMIT;
}

static void time_write(struct buffer *out, const void *value)
{
    const int64_t *time_ns = value;
    write_time(out, *time_ns);
}

static bool time_read(struct reader *reader, void *value)
{
    int64_t *time_ns = value;
    *time_ns = read_time(reader);
    return true;
}

static void byte_write(struct buffer *out, const void *value)
{
    const uint8_t *byte = value;
    write_u8(out, *byte);
}

static bool scale_read(struct reader *reader, void *value)
{
    uint8_t *scale = value;
    *scale = read_u8(reader);
    return *scale <= CURRENCY_SCALE_MAX;
}

static bool byte_read(struct reader *reader, void *value)
{
    uint8_t *byte = value;
    *byte = read_u8(reader);
    return true;
}

/* The second byte of a set is there only if it is not 0. This bit of the given fields says so. */
#define GIVEN_WIDE_CHOICES (UINT64_C(1) << 27)

static void choices_write(struct buffer *out, const void *value)
{
    const uint16_t set = *(const uint16_t *)value;
    write_u8(out, (uint8_t)set);
    if (set > UINT8_MAX) {
        write_u8(out, (uint8_t)(set >> 8));
    }
}

static bool choices_read(struct reader *reader, void *value)
{
    *(uint16_t *)value = read_u8(reader);
    return true;
}

static bool wide_choices_read(struct reader *reader, void *value)
{
    *(uint16_t *)value = read_u16(reader);
    return *(uint16_t *)value > UINT8_MAX;
}

static void flag_write(struct buffer *out, const void *value)
{
    const bool *flag = value;
    write_u8(out, *flag ? 1 : 0);
}

static bool flag_read(struct reader *reader, void *value)
{
    const uint8_t byte = read_u8(reader);
    bool *flag = value;
    *flag = byte != 0;
    return byte <= 1;
}

static void patterns_write(struct buffer *out, const void *value)
{
    const struct patterns *patterns = value;
    assert(patterns->count >= 1 && patterns->count <= USER_PATTERNS_MAX);
    write_u8(out, (uint8_t)patterns->count);
    for (uint32_t i = 0; i < patterns->count; i++) {
        write_text(out, patterns->list[i]);
    }
}

static bool patterns_read(struct reader *reader, void *value)
{
    struct patterns *patterns = value;
    const uint8_t count = read_u8(reader);
    patterns->count = count;
    for (uint32_t i = 0; i < count && i < USER_PATTERNS_MAX; i++) {
        patterns->list[i] = read_text(reader, ACCOUNT_ID_BYTES_MAX);
        if (reader->failed || !pattern_valid(patterns->list[i])) {
            return false;
        }
    }
    return count >= 1 && count <= USER_PATTERNS_MAX;
}

static bool pattern_read(struct reader *reader, void *value)
{
    struct text *pattern = value;
    *pattern = read_text(reader, ACCOUNT_ID_BYTES_MAX);
    return !reader->failed && pattern_valid(*pattern);
}

bool patterns_are_ids(const struct patterns *patterns)
{
    bool are = true;
    for (uint32_t i = 0; are && i < patterns->count; i++) {
        are = account_id_valid(patterns->list[i]);
        for (uint32_t k = 0; are && k < i; k++) {
            are = !text_equal(patterns->list[i], patterns->list[k]);
        }
    }
    return are;
}

static bool users_read(struct reader *reader, void *value)
{
    return patterns_read(reader, value) && patterns_are_ids(value);
}

static void max_write(struct buffer *out, const void *value)
{
    const u128 *max = value;
    assert(*max < AMOUNT_LIMIT);
    write_varint128(out, *max);
}

static bool max_read(struct reader *reader, void *value)
{
    u128 *max = value;
    return read_limit(reader, max) && *max < AMOUNT_LIMIT;
}

static void digest_write(struct buffer *out, const void *value)
{
    const struct digest *digest = value;
    write_bytes(out, digest->bytes, sizeof(digest->bytes));
}

static bool digest_read(struct reader *reader, void *value)
{
    struct digest *digest = value;
    const uint8_t *bytes = read_bytes(reader, sizeof(digest->bytes));
    if (bytes != NULL) {
        memcpy(digest->bytes, bytes, sizeof(digest->bytes));
    }
    return bytes != NULL;
}

static void integer_write(struct buffer *out, const void *value)
{
    const uint64_t *integer = value;
    assert(*integer <= SEQ_MAX);
    write_varint(out, *integer);
}

static bool integer_read(struct reader *reader, void *value)
{
    return read_number(reader, SEQ_MAX, value);
}

static bool text_same(const void *a, const void *b)
{
    const struct text *text_a = a;
    const struct text *text_b = b;
    return text_equal(*text_a, *text_b);
}

static bool references_same(const void *a, const void *b)
{
    return reference_same(*(const struct text *)a, *(const struct text *)b);
}

/* What had no number when it was recorded is compared by its text. */
static bool ref_same(const void *a, const void *b)
{
    const struct ref *request = a;
    const struct ref *seen = b;
    return seen->number != 0 ? request->number == seen->number
                             : text_equal(request->text, seen->text);
}

static bool overdraft_same(const void *a, const void *b)
{
    const struct overdraft *one = a;
    const struct overdraft *other = b;
    return one->kind == other->kind &&
           (one->kind == OVERDRAFT_UNLIMITED || one->limit == other->limit);
}

static bool patterns_same(const void *a, const void *b)
{
    const struct patterns *one = a;
    const struct patterns *other = b;
    bool same = one->count == other->count;
    for (uint32_t i = 0; same && i < one->count; i++) {
        same = text_equal(one->list[i], other->list[i]);
    }
    return same;
}

static bool patterns_none(const void *value)
{
    const struct patterns *patterns = value;
    return patterns->count == 0;
}

static bool text_none(const void *value)
{
    const struct text *text = value;
    return text->size == 0;
}

static bool ref_none(const void *value)
{
    const struct ref *ref = value;
    return ref->number == 0 && ref->text.size == 0;
}

static bool overdraft_none(const void *value)
{
    const struct overdraft *overdraft = value;
    return overdraft->kind == OVERDRAFT_LIMIT && overdraft->limit == 0;
}

/* ---- the types ----------------------------------------------------------------------------- */

struct type_row {
    size_t size; /* of the value in C; 0: no command has this type, or payments alone */
    void (*write)(struct buffer *out, const void *value);
    /* False on damage. What the reader finds missing is checked once, at the end. */
    bool (*read)(struct reader *reader, void *value);
    /* Both NULL where the value's bytes say it: they are the same, or all zero. */
    bool (*same)(const void *a, const void *b);
    bool (*none)(const void *value);
};

static const struct type_row types[TYPE_COUNT] = {
    [TYPE_UUID] = {sizeof(struct uuid), uuid_write, uuid_read},
    [TYPE_ACCOUNT_ID] = {sizeof(struct text), text_write, account_id_read, text_same, text_none},
    [TYPE_ACCOUNT] = {sizeof(struct ref), any_ref_write, account_read, ref_same, ref_none},
    [TYPE_CURRENCY_CODE] = {sizeof(struct text), text_write, currency_code_read, text_same,
                            text_none},
    [TYPE_CURRENCY] = {sizeof(struct ref), any_ref_write, currency_read, ref_same, ref_none},
    [TYPE_AMOUNT] = {sizeof(u128), amount_write, amount_read},
    [TYPE_OVERDRAFT] = {sizeof(struct overdraft), overdraft_write, overdraft_read, overdraft_same,
                        overdraft_none},
    [TYPE_TIME] = {sizeof(int64_t), time_write, time_read},
    [TYPE_REFERENCE] = {sizeof(struct text), text_write, reference_read, references_same,
                        text_none},
    [TYPE_METADATA] = {sizeof(struct text), text_write, metadata_read, text_same, text_none},
    [TYPE_SCALE] = {sizeof(uint8_t), byte_write, scale_read},
    [TYPE_INTEGER] = {sizeof(uint64_t), integer_write, integer_read},
    [TYPE_BOOLEAN] = {sizeof(bool), flag_write, flag_read},
    [TYPE_CHOICE] = {sizeof(uint8_t), byte_write, byte_read},
    [TYPE_CHOICES] = {sizeof(uint16_t), choices_write, choices_read},
    [TYPE_USER] = {sizeof(struct ref), any_ref_write, account_read, ref_same, ref_none},
    [TYPE_PATTERNS] = {sizeof(struct patterns), patterns_write, patterns_read, patterns_same,
                       patterns_none},
    [TYPE_PATTERN] = {sizeof(struct text), text_write, pattern_read, text_same, text_none},
    [TYPE_USERS] = {sizeof(struct patterns), patterns_write, users_read, patterns_same,
                    patterns_none},
    [TYPE_MAX] = {sizeof(u128), max_write, max_read},
    [TYPE_DIGEST] = {sizeof(struct digest), digest_write, digest_read},
    [TYPE_TIER] = {sizeof(struct text), text_write, tier_read, text_same, text_none},
    [TYPE_ZONE] = {sizeof(struct text), text_write, zone_read, text_same, text_none},
};

static const struct type_row *type_of(const struct field_spec *field)
{
    const struct type_row *type = &types[field->type];
    assert(type->size > 0);
    return type;
}

static bool is_none(const struct type_row *type, const void *value)
{
    static const uint8_t zeros[sizeof(struct digest)];
    assert(type->none != NULL || type->size <= sizeof(zeros));
    return type->none != NULL ? type->none(value) : memcmp(value, zeros, type->size) == 0;
}

static bool is_ref(const struct field_spec *field)
{
    return field->type == TYPE_ACCOUNT || field->type == TYPE_CURRENCY || field->type == TYPE_USER;
}

struct text field_text(const struct field_spec *field, const void *object)
{
    if (is_ref(field)) {
        const struct ref *ref = field_value(field, object);
        return ref->text;
    }
    if (type_of(field)->same != text_same) {
        return TEXT("");
    }
    const struct text *text = field_value(field, object);
    return *text;
}

static uint8_t given_mark(const struct field_spec *field)
{
    return field->is != 0 ? field->is : 1;
}

bool field_given(const struct field_spec *field, const void *object)
{
    const uint8_t *has = (const uint8_t *)object + field->has;
    return field->has != 0 ? *has == given_mark(field)
                           : !is_none(type_of(field), field_value(field, object));
}

bool field_same(const struct field_spec *field, const void *a, const void *b)
{
    const struct type_row *type = type_of(field);
    const void *value_a = field_value(field, a);
    const void *value_b = field_value(field, b);
    return type->same != NULL ? type->same(value_a, value_b)
                              : memcmp(value_a, value_b, type->size) == 0;
}

void field_give(const struct field_spec *field, void *object, bool given)
{
    uint8_t *has = (uint8_t *)object + field->has;
    if (field->has != 0 && (given || field->is == 0)) {
        *has = given ? given_mark(field) : 0;
    }
    if (field->has == 0 || given) {
        memset(field_at(field, object), 0, type_of(field)->size);
    }
}

static bool choice_known(const struct field_spec *field, const void *object)
{
    const uint8_t *choice = field_value(field, object);
    if (field->type == TYPE_CHOICES) {
        return *(const uint16_t *)field_value(field, object) >> field_choices_count(field) == 0;
    }
    return field->type != TYPE_CHOICE || *choice < field_choices_count(field);
}

/* ---- all fields ---------------------------------------------------------------------------- */

void form_write(struct buffer *out, const struct field_spec *fields, uint32_t count,
                const void *object)
{
    uint64_t given = 0;
    uint64_t bit = 1;
    for (uint32_t i = 0; i < count; i++) {
        if (!fields[i].required) {
            given |= field_given(&fields[i], object) ? bit : 0;
            bit <<= 1;
        }
        if (fields[i].type == TYPE_CHOICES && field_given(&fields[i], object) &&
            *(const uint16_t *)field_value(&fields[i], object) > UINT8_MAX) {
            given |= GIVEN_WIDE_CHOICES;
        }
    }
    write_varint(out, given);
    for (uint32_t i = 0; i < count; i++) {
        if (fields[i].required || field_given(&fields[i], object)) {
            type_of(&fields[i])->write(out, field_value(&fields[i], object));
        }
    }
}

enum status form_read(struct reader *reader, const struct field_spec *fields, uint32_t count,
                      void *object)
{
    uint64_t given = read_varint(reader);
    bool has_wide = (given & GIVEN_WIDE_CHOICES) != 0;
    given &= ~GIVEN_WIDE_CHOICES;
    for (uint32_t i = 0; i < count && !reader->failed; i++) {
        const struct field_spec *field = &fields[i];
        const bool is_given = field->required || (given & 1) != 0;
        given >>= field->required ? 0 : 1;
        field_give(field, object, is_given);
        const bool is_wide = has_wide && is_given && field->type == TYPE_CHOICES;
        has_wide = has_wide && !is_wide;
        if (is_given && (!(is_wide ? wide_choices_read
                                   : type_of(field)->read)(reader, field_at(field, object)) ||
                         !choice_known(field, object))) {
            return STATUS_INVALID;
        }
        if (is_given != (field->required || field_given(field, object))) {
            return STATUS_INVALID; /* "none" has one form: no bit */
        }
    }
    if (reader->failed) {
        return STATUS_INVALID;
    }
    return given == 0 && !has_wide ? STATUS_OK : STATUS_NEWER;
}

bool form_names_only(const struct field_spec *fields, uint32_t count, const void *object)
{
    for (uint32_t i = 0; i < count; i++) {
        const struct ref *ref = field_value(&fields[i], object);
        if (is_ref(&fields[i]) && ref->number != 0) {
            return false;
        }
    }
    return true;
}
