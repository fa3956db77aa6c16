/*
 * What each type of field is in JSON and on the command line: one row for each. Those that commands
 * have are read and written, too; ledger/model/form.c has their bytes.
 */
#include "gateway/methods/field_json.h"

#include "base/check.h"
#include "gateway/methods/fields.h"
#include "ledger/model/access.h"

#include <stdio.h>

/* ---- from JSON ------------------------------------------------------------------------------ */

static void uuid_fill(struct fields *fields, uint32_t index, void *value)
{
    fields_uuid(fields, index, value);
}

static void account_id_fill(struct fields *fields, uint32_t index, void *value)
{
    fields_account_id(fields, index, value);
}

static void account_fill(struct fields *fields, uint32_t index, void *value)
{
    struct ref *ref = value;
    fields_account_id(fields, index, &ref->text);
}

static void currency_code_fill(struct fields *fields, uint32_t index, void *value)
{
    fields_currency_code(fields, index, value);
}

static void currency_fill(struct fields *fields, uint32_t index, void *value)
{
    struct ref *ref = value;
    fields_currency_code(fields, index, &ref->text);
}

static void amount_fill(struct fields *fields, uint32_t index, void *value)
{
    fields_amount(fields, index, value);
}

/* "0", a positive amount, or "unlimited". */
static void overdraft_fill(struct fields *fields, uint32_t index, void *value)
{
    struct overdraft *overdraft = value;
    const struct value *given = fields->values[index];
    if (text_equal(value_text(given), TEXT("unlimited"))) {
        overdraft->kind = OVERDRAFT_UNLIMITED;
        return;
    }
    const enum code code = fields_amount_read(fields, index, &overdraft->limit);
    if (code != CODE_OK && code != CODE_AMOUNT_ZERO) {
        fields_amount_fail(fields, index, code,
                           code == CODE_AMOUNT_INVALID
                               ? "an overdraft must be \"0\", an amount, or \"unlimited\""
                               : NULL);
    }
}

static void choice_fill(struct fields *fields, uint32_t index, void *value)
{
    uint8_t *choice = value;
    uint32_t read = 0;
    fields_choice(fields, index, &read);
    *choice = (uint8_t)read;
}

static void choices_fill(struct fields *fields, uint32_t index, void *value)
{
    fields_choices(fields, index, value);
}

static void time_fill(struct fields *fields, uint32_t index, void *value)
{
    fields_time(fields, index, value);
}

static void reference_fill(struct fields *fields, uint32_t index, void *value)
{
    fields_any_string(fields, index, REFERENCE_BYTES_MAX, value);
}

static void metadata_fill(struct fields *fields, uint32_t index, void *value)
{
    fields_metadata(fields, index, value);
}

static void scale_fill(struct fields *fields, uint32_t index, void *value)
{
    int64_t read = 0;
    uint8_t *scale = value;
    fields_integer(fields, index, 0, CURRENCY_SCALE_MAX, &read);
    *scale = (uint8_t)read;
}

static void integer_fill(struct fields *fields, uint32_t index, void *value)
{
    int64_t read = 0;
    uint64_t *integer = value;
    fields_integer(fields, index, 0, (int64_t)SEQ_MAX, &read);
    *integer = (uint64_t)read;
}

static void boolean_fill(struct fields *fields, uint32_t index, void *value)
{
    fields_boolean(fields, index, value);
}

static bool patterns_take(const struct value *given, struct patterns *patterns)
{
    bool valid = value_kind(given) == VALUE_ARRAY && value_count(given) >= 1 &&
                 value_count(given) <= USER_PATTERNS_MAX;
    const struct value *item = valid ? value_first(given) : NULL;
    for (; item != NULL && valid; item = value_next(item)) {
        valid = pattern_valid(value_text(item));
        patterns->list[patterns->count++] = value_text(item);
    }
    return valid;
}

static void patterns_fill(struct fields *fields, uint32_t index, void *value)
{
    const struct value *given = fields->values[index];
    const bool excepts_none = fields->specs[index].number == FIELD_EXCEPT &&
                              value_kind(given) == VALUE_ARRAY && value_count(given) == 0;
    if (!excepts_none && !patterns_take(given, value)) {
        fields_fail(fields, index, CODE_FIELD_INVALID,
                    "must be 1 to 8 account ids or patterns: [\"shop\",\"customer:*\"]");
    }
}

static void users_fill(struct fields *fields, uint32_t index, void *value)
{
    if (!patterns_take(fields->values[index], value) || !patterns_are_ids(value)) {
        fields_fail(fields, index, CODE_FIELD_INVALID, "must be 1 to 8 distinct user ids");
    }
}

static void pattern_fill(struct fields *fields, uint32_t index, void *value)
{
    struct text *pattern = value;
    *pattern = value_text(fields->values[index]);
    if (!pattern_valid(*pattern)) {
        fields_fail(fields, index, CODE_FIELD_INVALID,
                    "must be one account id, or a prefix with * after one of : . _ - (customer:*)");
    }
}

static void tier_fill(struct fields *fields, uint32_t index, void *value)
{
    struct text *tier = value;
    *tier = value_text(fields->values[index]);
    if (value_kind(fields->values[index]) != VALUE_STRING || !tier_valid(*tier)) {
        fields_fail(fields, index, CODE_FIELD_INVALID,
                    "must be a string with up to 32 of A-Z a-z 0-9 : . _ -, or empty for no tier");
    }
}

static void zone_fill(struct fields *fields, uint32_t index, void *value)
{
    struct text *zone = value;
    *zone = value_text(fields->values[index]);
    if (value_kind(fields->values[index]) != VALUE_STRING || !zone_name_valid(*zone)) {
        fields_fail(fields, index, CODE_FIELD_INVALID,
                    "must be a time zone such as Europe/Berlin, UTC or +01:00, or empty for none");
    }
}

static void max_fill(struct fields *fields, uint32_t index, void *value)
{
    const enum code code = amount_read(fields->values[index], value);
    if (code != CODE_OK && code != CODE_AMOUNT_ZERO) {
        fields_amount_fail(fields, index, code, NULL);
    }
}

static void digest_fill(struct fields *fields, uint32_t index, void *value)
{
    if (!digest_parse(value_text(fields->values[index]), value)) {
        fields_fail(fields, index, CODE_FIELD_INVALID, "must be a SHA-256 as 64 digits of 0-9 a-f");
    }
}

/* ---- to JSON -------------------------------------------------------------------------------- */

static void uuid_write(struct json_writer *writer, const void *value)
{
    char id[UUID_TEXT_BYTES];
    uuid_format(value, id);
    json_string(writer, id);
}

static void text_write(struct json_writer *writer, const void *value)
{
    const struct text *text = value;
    json_text(writer, *text);
}

static void name_write(struct json_writer *writer, const void *value)
{
    const struct ref *ref = value;
    json_text(writer, ref->text);
}

static void amount_write(struct json_writer *writer, const void *value)
{
    const u128 *amount = value;
    json_u128(writer, *amount);
}

static void overdraft_write(struct json_writer *writer, const void *value)
{
    const struct overdraft *overdraft = value;
    if (overdraft->kind == OVERDRAFT_UNLIMITED) {
        json_string(writer, "unlimited");
    } else {
        json_u128(writer, overdraft->limit);
    }
}

static void time_write(struct json_writer *writer, const void *value)
{
    const int64_t *time_ns = value;
    json_time(writer, *time_ns);
}

static void metadata_write(struct json_writer *writer, const void *value)
{
    const struct text *source = value;
    json_raw_line(writer, *source);
}

static void scale_write(struct json_writer *writer, const void *value)
{
    const uint8_t *scale = value;
    json_unsigned(writer, *scale);
}

static void integer_write(struct json_writer *writer, const void *value)
{
    const uint64_t *integer = value;
    json_unsigned(writer, *integer);
}

static void boolean_write(struct json_writer *writer, const void *value)
{
    const bool *boolean = value;
    json_boolean(writer, *boolean);
}

static void patterns_write(struct json_writer *writer, const void *value)
{
    const struct patterns *patterns = value;
    json_array_open(writer);
    for (uint32_t i = 0; i < patterns->count; i++) {
        json_text(writer, patterns->list[i]);
    }
    json_array_close(writer);
}

static void digest_write(struct json_writer *writer, const void *value)
{
    char text[DIGEST_HEX_BYTES];
    digest_format(value, text);
    json_string(writer, text);
}

/* ---- the types ------------------------------------------------------------------------------ */

/* x-amount tells code generators that a string holds minor units. */
#define MONEY "\"type\":\"string\",\"x-amount\":true,"

/*
 * {name, schema, fill, write, option}. Code generators know a type that may be null as `oneOf`, and
 * stumble over a list of types.
 */
const struct field_json field_json[TYPE_COUNT] = {
    [TYPE_UUID] = {"Uuid", "{\"type\":\"string\",\"format\":\"uuid\"}", uuid_fill, uuid_write,
                   "UUID"},
    [TYPE_ACCOUNT_ID] = {"AccountId",
                         "{\"type\":\"string\",\"pattern\":\"^[A-Za-z0-9:._-]{1,64}$\"}",
                         account_id_fill, text_write, "ID"},
    [TYPE_ACCOUNT] = {"AccountId", NULL, account_fill, name_write, "ACCOUNT"},
    [TYPE_CURRENCY_CODE] = {"CurrencyCode",
                            "{\"type\":\"string\",\"pattern\":\"^[A-Z][A-Z0-9]{1,11}$\"}",
                            currency_code_fill, text_write, "CODE"},
    [TYPE_CURRENCY] = {"CurrencyCode", NULL, currency_fill, name_write, "CURRENCY"},
    [TYPE_AMOUNT] = {"Amount",
                     "{" MONEY "\"pattern\":\"^[1-9][0-9]{0,37}$\","
                     "\"description\":\"minor units, below 2^112\"}",
                     amount_fill, amount_write, "AMOUNT"},
    [TYPE_BALANCE] = {"Balance", "{" MONEY "\"pattern\":\"^(0|-?[1-9][0-9]{0,37})$\","
                                 "\"description\":\"minor units\"}"},
    [TYPE_BALANCE_NULL] =
        {"Available",
         "{\"oneOf\":[{\"$ref\":\"#/components/schemas/Balance\"},{\"type\":\"null\"}],"
         "\"description\":\"minor units; null where there is no limit\"}"},
    [TYPE_TURNOVER] = {"Turnover", "{" MONEY "\"pattern\":\"^(0|[1-9][0-9]{0,57})$\","
                                   "\"description\":\"minor units, below 2^192\"}"},
    [TYPE_OVERDRAFT] = {"Overdraft", "{" MONEY "\"pattern\":\"^(0|[1-9][0-9]{0,37}|unlimited)$\"}",
                        overdraft_fill, overdraft_write, "AMOUNT|unlimited"},
    /* Its schema, words and option are those of the field. */
    [TYPE_CHOICE] = {"Choice", NULL, choice_fill, NULL, NULL},
    [TYPE_CHOICES] = {"Choices", NULL, choices_fill, NULL, "WORD,..."},
    [TYPE_USER] = {"AccountId", NULL, account_fill, name_write, "USER"},
    [TYPE_PATTERNS] =
        {"Patterns",
         "{\"type\":\"array\",\"minItems\":1,\"maxItems\":8,\"items\":{\"type\":\"string\","
         "\"pattern\":\"^([A-Za-z0-9:._-]{1,64}|([A-Za-z0-9:._-]{0,62}[:._-])?[*])$\"}}",
         patterns_fill, patterns_write, "ACCOUNT,..."},
    [TYPE_PATTERN] =
        {"Pattern",
         "{\"type\":\"string\","
         "\"pattern\":\"^([A-Za-z0-9:._-]{1,64}|([A-Za-z0-9:._-]{0,62}[:._-])?[*])$\"}",
         pattern_fill, text_write, "PATTERN"},
    [TYPE_USERS] = {"Users",
                    "{\"type\":\"array\",\"minItems\":1,\"maxItems\":8,"
                    "\"items\":{\"$ref\":\"#/components/schemas/AccountId\"}}",
                    users_fill, patterns_write, "USER,..."},
    [TYPE_MAX] = {"Max",
                  "{" MONEY "\"pattern\":\"^(0|[1-9][0-9]{0,37})$\","
                  "\"description\":\"minor units, below 2^112\"}",
                  max_fill, amount_write, "AMOUNT"},
    [TYPE_TIME] = {"Time",
                   "{\"type\":\"string\",\"format\":\"date-time\","
                   "\"description\":\"RFC 3339, zero to nine decimals\"}",
                   time_fill, time_write, "TIME"},
    [TYPE_TIME_NULL] =
        {"TimeOrNull",
         "{\"oneOf\":[{\"$ref\":\"#/components/schemas/Time\"},{\"type\":\"null\"}]}"},
    [TYPE_POINT] = {"Point", "{\"oneOf\":[{\"$ref\":\"#/components/schemas/Integer\"},"
                             "{\"$ref\":\"#/components/schemas/Time\"}],"
                             "\"description\":\"just after a seq, or just before a time\"}"},
    [TYPE_EVENT_ACCOUNTS] =
        {"EventAccounts",
         "{\"type\":\"array\",\"minItems\":1,\"maxItems\":64,\"items\":{\"type\":\"string\","
         "\"maxLength\":64},\"description\":\"account ids, or patterns such as customer:*\"}"},
    [TYPE_EVENT_TYPES] = {"EventTypes", "{\"type\":\"array\",\"minItems\":1,\"maxItems\":32,"
                                        "\"items\":{\"$ref\":\"#/components/schemas/EventType\"}}"},
    [TYPE_REFERENCE] = {"Reference", "{\"type\":\"string\",\"minLength\":1,\"maxLength\":128}",
                        reference_fill, text_write, "TEXT"},
    [TYPE_METADATA] = {"Metadata", "{\"type\":\"object\",\"description\":\"at most 4096 bytes\"}",
                       metadata_fill, metadata_write, "JSON"},
    [TYPE_LEGS] = {"Legs", NULL},
    [TYPE_CONDITIONS] = {"Conditions", NULL},
    [TYPE_AMOUNTS] = {"Amounts", "{\"type\":\"array\",\"minItems\":1,\"maxItems\":64,"
                                 "\"items\":{\"$ref\":\"#/components/schemas/Max\"}}"},
    [TYPE_ITEMS] = {"Items", NULL},
    [TYPE_SCALE] = {"Scale", "{\"type\":\"integer\",\"minimum\":0,\"maximum\":18}", scale_fill,
                    scale_write, "N"},
    [TYPE_LIMIT] = {"Limit", "{\"type\":\"integer\",\"minimum\":1,\"maximum\":1000}"},
    [TYPE_CURSOR] = {"Cursor", "{\"oneOf\":[{\"type\":\"string\"},{\"type\":\"null\"}]}"},
    [TYPE_INTEGER] = {"Integer",
                      "{\"type\":\"integer\",\"minimum\":0,"
                      "\"maximum\":9007199254740992}",
                      integer_fill, integer_write, "N"},
    [TYPE_INTEGER_NULL] = {"IntegerOrNull",
                           "{\"oneOf\":[{\"type\":\"integer\"},{\"type\":\"null\"}]}"},
    [TYPE_BOOLEAN] = {"Boolean", "{\"type\":\"boolean\"}", boolean_fill, boolean_write,
                      "true|false"},
    [TYPE_STRING] = {"String", "{\"type\":\"string\"}"},
    [TYPE_DIGEST] = {"Digest", "{\"type\":\"string\",\"pattern\":\"^[0-9a-f]{64}$\"}", digest_fill,
                     digest_write, "SHA256"},
    [TYPE_TIER] = {"Tier", "{\"type\":\"string\",\"pattern\":\"^[A-Za-z0-9:._-]{0,32}$\"}",
                   tier_fill, text_write, "TIER"},
    [TYPE_ZONE] = {"Zone",
                   "{\"type\":\"string\",\"pattern\":\"^([A-Z+-][A-Za-z0-9/_:+-]{0,62})?$\"}",
                   zone_fill, text_write, "ZONE"},
    [TYPE_ARRAY] = {"Array", "{\"type\":\"array\",\"items\":{}}"},
    [TYPE_OBJECT] = {"Object", "{\"type\":\"object\"}"},
};

static_assert(LEGS_MAX == 64 && BATCH_ITEMS_MAX == 8192 && LIST_ITEMS_MAX == 1000 &&
                  METADATA_BYTES_MAX == 4096 && CURRENCY_SCALE_MAX == 18 && TIER_BYTES_MAX == 32 &&
                  ZONE_NAME_BYTES_MAX == 63,
              "the texts above name these bounds");

void choices_json_write(struct json_writer *writer, const char *const *choices, uint16_t set)
{
    json_array_open(writer);
    for (uint32_t i = 0; choices[i] != NULL; i++) {
        if ((set >> i & 1) != 0) {
            json_string(writer, choices[i]);
        }
    }
    json_array_close(writer);
}

void field_json_write(struct json_writer *writer, const struct field_spec *field,
                      const void *object)
{
    const void *value = field_value(field, object);
    if (field->type == TYPE_CHOICE) {
        const uint8_t *choice = value;
        assert(*choice < field_choices_count(field));
        json_string(writer, field->choices[*choice]);
        return;
    }
    if (field->type == TYPE_CHOICES) {
        choices_json_write(writer, field->choices, *(const uint16_t *)value);
        return;
    }
    field_json[field->type].write(writer, value);
}

void field_json_option(const struct field_spec *field, char *text, size_t size)
{
    const char *option = field_json[field->type].option;
    size_t used = 0;
    assert(size > 0);
    text[0] = '\0';
    if (field->type != TYPE_CHOICE) {
        (void)snprintf(text, size, "%s", option != NULL ? option : "");
        return;
    }
    for (uint32_t i = 0; i < field_choices_count(field) && used < size; i++) {
        used +=
            (size_t)snprintf(text + used, size - used, "%s%s", i > 0 ? "|" : "", field->choices[i]);
    }
    assert(used < size);
}
