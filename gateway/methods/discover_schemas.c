/*
 * Writes the schemas of the OpenRPC document. List rows and events take their members from the
 * tables of the methods and commands, so a new field appears everywhere that it is sent.
 */
#include "gateway/methods/discover_schemas.h"

#include "base/check.h"
#include "gateway/methods/field_json.h"
#include "gateway/methods/params.h"
#include "ledger/api/event.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

enum { SCHEMA_NAME_BYTES = 48, SCHEMA_PATH_BYTES = 80, MEMBERS_MAX = 32 };

/* ---- fields and objects --------------------------------------------------------------------- */

static void ref_field_write(struct json_writer *writer, const char *name)
{
    char path[SCHEMA_PATH_BYTES];
    (void)snprintf(path, sizeof path, "#/components/schemas/%s", name);
    json_field_string(writer, "$ref", path);
}

static void ref_object_write(struct json_writer *writer, const char *name)
{
    json_object_open(writer);
    ref_field_write(writer, name);
    json_object_close(writer);
}

/* `words` ends with NULL. */
static void enum_fields_write(struct json_writer *writer, const char *const *words)
{
    json_field_string(writer, "type", "string");
    json_key(writer, "enum");
    json_array_open(writer);
    for (; *words != NULL; words++) {
        json_string(writer, *words);
    }
    json_array_close(writer);
}

void schema_field_write(struct json_writer *writer, const struct field_spec *field)
{
    json_object_open(writer);
    if (field->type == TYPE_CHOICE) {
        enum_fields_write(writer, field->choices);
    } else if (field->type == TYPE_CHOICES) {
        json_field_string(writer, "type", "array");
        json_key(writer, "items");
        json_object_open(writer);
        enum_fields_write(writer, field->choices);
        json_object_close(writer);
    } else if (field->type == TYPE_ARRAY && field->schema != NULL) {
        json_field_string(writer, "type", "array");
        json_key(writer, "items");
        ref_object_write(writer, field->schema);
    } else {
        ref_field_write(writer,
                        field->schema != NULL ? field->schema : field_json[field->type].name);
    }
    json_field_string(writer, "description", field->text);
    if (field->not_null) {
        json_field_boolean(writer, "x-not-null", true);
    }
    json_object_close(writer);
}

static void object_fields_write(struct json_writer *writer, const struct field_spec *fields,
                                uint32_t count)
{
    json_field_string(writer, "type", "object");
    json_key(writer, "properties");
    json_object_open(writer);
    for (uint32_t i = 0; i < count; i++) {
        json_key(writer, fields[i].name);
        schema_field_write(writer, &fields[i]);
    }
    json_object_close(writer);
    json_key(writer, "required");
    json_array_open(writer);
    for (uint32_t i = 0; i < count; i++) {
        if (fields[i].required) {
            json_string(writer, fields[i].name);
        }
    }
    json_array_close(writer);
}

static void schema_object_write(struct json_writer *writer, const struct field_spec *fields,
                                uint32_t count)
{
    json_object_open(writer);
    object_fields_write(writer, fields, count);
    json_object_close(writer);
}

/* ---- parameters ----------------------------------------------------------------------------- */

struct schema_object {
    const char *name; /* in components.schemas */
    const struct field_spec *fields;
    uint32_t count;
};

/* An array parameter and its element. Unlike a result, the element allows no other members. */
static void request_array_write(struct json_writer *writer, const char *name, uint32_t items_max,
                                const struct schema_object *item)
{
    json_key(writer, name);
    json_object_open(writer);
    json_field_string(writer, "type", "array");
    json_field_unsigned(writer, "minItems", 1);
    json_field_unsigned(writer, "maxItems", items_max);
    json_key(writer, "items");
    ref_object_write(writer, item->name);
    json_object_close(writer);
    json_key(writer, item->name);
    json_object_open(writer);
    object_fields_write(writer, item->fields, item->count);
    json_field_boolean(writer, "additionalProperties", false);
    json_object_close(writer);
}

/* ---- plain values --------------------------------------------------------------------------- */

static const struct {
    const char *name;
    const char *schema;
} values[] = {
    {"PaymentKind", "{\"type\":\"string\",\"enum\":[\"hold\",\"capture\",\"release\",\"refund\","
                    "\"raise\",\"lower\",\"expiry\"]}"},
    {"PaymentStatus", "{\"type\":\"string\",\"enum\":[\"posted\",\"pending\",\"refused\",\"held\","
                      "\"captured\",\"released\",\"expired\",\"raised\",\"lowered\"]}"},
    {"LegAccount", "{\"type\":\"string\",\"pattern\":\"^[A-Za-z0-9:._-]{0,64}$\",\"description\":"
                   "\"empty in a refused refund or capture whose legs match no original\"}"},
    {"ClockState", "{\"type\":\"string\",\"enum\":[\"none\",\"sure\",\"held\",\"guess\"]}"},
    {"Sum", "{\"type\":\"string\",\"x-amount\":true,\"pattern\":\"^(0|-?[1-9][0-9]{0,57})$\"}"},
    {"Offset", "{\"type\":\"integer\"}"},
    {"ErrorClass", "{\"type\":\"integer\",\"minimum\":-32768,\"maximum\":-32000}"},
    {"BooleanOrNull", "{\"oneOf\":[{\"type\":\"boolean\"},{\"type\":\"null\"}]}"},
    {"Counters", "{\"type\":\"object\",\"additionalProperties\":{\"type\":\"integer\"}}"},
};

static void values_write(struct json_writer *writer)
{
    for (uint32_t i = 0; i < TYPE_COUNT; i++) {
        if (field_json[i].schema != NULL) {
            json_key(writer, field_json[i].name);
            json_raw(writer, text_of(field_json[i].schema));
        }
    }
    for (size_t i = 0; i < ARRAY_COUNT(values); i++) {
        json_key(writer, values[i].name);
        json_raw(writer, text_of(values[i].schema));
    }
}

static void enum_write(struct json_writer *writer, const char *name, const char *const *words)
{
    json_key(writer, name);
    json_object_open(writer);
    enum_fields_write(writer, words);
    json_object_close(writer);
}

static void error_codes_write(struct json_writer *writer)
{
    const char *names[UINT8_MAX + 1] = {NULL}; /* a code is stored in one byte */
    uint32_t count = 0;
    const struct code_info *infos = code_table(&count);
    assert(count < ARRAY_COUNT(names));
    for (uint32_t i = 0; i < count; i++) {
        names[i] = infos[i].name;
    }
    enum_write(writer, "ErrorCode", names);
}

/* ---- objects derived from results ----------------------------------------------------------- */

struct members {
    struct field_spec list[MEMBERS_MAX];
    uint32_t count;
};

static struct field_spec *members_add(struct members *members, const struct field_spec *fields,
                                      uint32_t count)
{
    assert(members->count + count <= MEMBERS_MAX);
    struct field_spec *added = &members->list[members->count];
    memcpy(added, fields, count * sizeof *fields);
    members->count += count;
    return added;
}

void schema_result_write(struct json_writer *writer, const struct method *method)
{
    struct members members = {.count = 0};
    for (uint32_t i = 0; method->object != NULL && method->object[i].name != NULL; i++) {
        (void)members_add(&members, &method->object[i], 1);
    }
    for (uint32_t i = 0; i < method->results_count; i++) {
        (void)members_add(&members, &method->results[i], 1);
    }
    schema_object_write(writer, members.list, members.count);
}

/* The result of payment.create, except that a very large response omits balances. */
static void batch_result_write(struct json_writer *writer)
{
    const struct method create = method_row((enum method_kind)COMMAND_PAYMENT);
    struct members members = {.count = 0};
    for (uint32_t i = 0; i < create.results_count; i++) {
        struct field_spec *member = members_add(&members, &create.results[i], 1);
        member->required = member->required && strcmp(member->name, "balances") != 0;
    }
    json_key(writer, "BatchResult");
    schema_object_write(writer, members.list, members.count);
}

/* An item of payment.simulate, and its result: that of payment.create, without a trace. */
static void simulation_schemas_write(struct json_writer *writer)
{
    static const struct field_spec own[] = {
        {"would", TYPE_STRING, true, "the status that it would have", .schema = "PaymentStatus"},
        {"error", TYPE_OBJECT, false, "why it would be refused", .schema = "RpcError"},
    };
    static const char omitted[] = " id status seq term time pending_seq ";
    struct field_spec specs[FIELDS_MAX];
    const uint32_t count = simulated_fields(specs);
    request_array_write(writer, "SimulatedItems", SIMULATE_ITEMS_MAX,
                        &(struct schema_object){"SimulatedItem", specs, count});
    const struct method create = method_row((enum method_kind)COMMAND_PAYMENT);
    struct members members = {.count = 0};
    (void)members_add(&members, own, ARRAY_COUNT(own));
    for (uint32_t i = 0; i < create.results_count; i++) {
        char word[SCHEMA_NAME_BYTES];
        (void)snprintf(word, sizeof word, " %s ", create.results[i].name);
        if (strstr(omitted, word) == NULL) {
            members_add(&members, &create.results[i], 1)->required =
                strcmp(word, " replayed ") == 0;
        }
    }
    json_key(writer, "Simulated");
    schema_object_write(writer, members.list, members.count);
}

/* ---- events --------------------------------------------------------------------------------- */

/* Fills `names` with the event types, or only those of payments, and ends it with NULL. */
static void event_types_list(bool only_payments, const char *names[EVENT_TYPES])
{
    uint32_t count = 0;
    for (uint32_t type = 1; type < EVENT_TYPES; type++) {
        if (event_type_name(type) != NULL && (!only_payments || event_is_payment(type))) {
            names[count++] = event_type_name(type);
        }
    }
    names[count] = NULL;
}

/* "account.opened" becomes "AccountOpenedEvent". All payment events share one schema. */
static void event_schema_name(uint32_t kind, char name[SCHEMA_NAME_BYTES])
{
    const char *type = kind == COMMAND_PAYMENT ? "payment" : event_type_name(kind);
    size_t size = 0;
    assert(strlen(type) + sizeof "Event" <= SCHEMA_NAME_BYTES);
    for (size_t i = 0; type[i] != '\0'; i++) {
        const bool starts_word = i == 0 || !isalpha((unsigned char)type[i - 1]);
        if (isalpha((unsigned char)type[i])) {
            name[size++] = (char)(starts_word ? toupper((unsigned char)type[i]) : type[i]);
        }
    }
    memcpy(name + size, "Event", sizeof "Event");
}

static void payment_event_add(struct members *members)
{
    for (uint32_t i = 0; i < method_payment_get.results_count; i++) {
        if (strcmp(method_payment_get.results[i].name, "balances") != 0) {
            (void)members_add(members, &method_payment_get.results[i], 1);
        }
    }
}

static void command_event_add(struct members *members, const struct command_row *row)
{
    static const struct field_spec end[] = {
        {"by", TYPE_USER, false, "the user who sent the request"},
        FIELDS_POSITION,
    };
    for (uint32_t i = 0; i < row->fields_count; i++) {
        if (!row->fields[i].retry_free) {
            struct field_spec *member = members_add(members, &row->fields[i], 1);
            member->required = member->required || field_has_default(member);
            member->not_null = false; /* a rule for requests */
        }
        if (row->fields[i].type == TYPE_METADATA) {
            (void)members_add(members, &(struct field_spec)FIELD_METADATA_ERASED, 1);
        }
    }
    (void)members_add(members, end, ARRAY_COUNT(end));
}

static void event_schema_write(struct json_writer *writer, uint32_t kind)
{
    const char *types[EVENT_TYPES] = {event_type_name(kind)};
    const struct field_spec head[] = {
        {"cursor", TYPE_STRING, true, "continues after this event"},
        {"type", TYPE_CHOICE, true, "what happened", .choices = types},
    };
    struct members members = {.count = 0};
    (void)members_add(&members, head, ARRAY_COUNT(head));
    if (kind == COMMAND_PAYMENT) {
        event_types_list(true, types);
        payment_event_add(&members);
    } else {
        command_event_add(&members, command_row(kind));
    }
    char name[SCHEMA_NAME_BYTES];
    event_schema_name(kind, name);
    json_key(writer, name);
    schema_object_write(writer, members.list, members.count);
}

static void event_schemas_write(struct json_writer *writer)
{
    const char *types[EVENT_TYPES];
    event_types_list(false, types);
    enum_write(writer, "EventType", types);
    for (uint32_t kind = METHOD_FIRST; kind < COMMAND_KINDS; kind++) {
        event_schema_write(writer, kind);
    }
    json_key(writer, "Event");
    json_object_open(writer);
    json_key(writer, "oneOf");
    json_array_open(writer);
    for (uint32_t kind = METHOD_FIRST; kind < COMMAND_KINDS; kind++) {
        char name[SCHEMA_NAME_BYTES];
        event_schema_name(kind, name);
        ref_object_write(writer, name);
    }
    json_array_close(writer);
    json_object_close(writer);
}

void schemas_write(struct json_writer *writer)
{
    const struct command_row *payment = command_row(COMMAND_PAYMENT);
    json_object_open(writer);
    values_write(writer);
    error_codes_write(writer);
    request_array_write(writer, field_json[TYPE_LEGS].name, LEGS_MAX,
                        &(struct schema_object){"Leg", leg_fields, LEG_FIELDS});
    request_array_write(writer, field_json[TYPE_CONDITIONS].name, CONDITIONS_MAX,
                        &(struct schema_object){"Condition", condition_fields, CONDITION_FIELDS});
    request_array_write(
        writer, field_json[TYPE_ITEMS].name, BATCH_ITEMS_MAX,
        &(struct schema_object){"BatchItem", payment->fields, payment->fields_count});
    for (const struct named_schema *named = named_schemas; named->name != NULL; named++) {
        json_key(writer, named->name);
        schema_result_write(writer, &(struct method){.object = named->fields});
    }
    json_key(writer, "Payment");
    schema_result_write(writer, &method_payment_get);
    batch_result_write(writer);
    simulation_schemas_write(writer);
    event_schemas_write(writer);
    json_object_close(writer);
}
