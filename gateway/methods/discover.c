/*
 * rpc.discover: the OpenRPC 1.2 document, made from the tables that the parsers use.
 */
#include "base/check.h"
#include "gateway/methods/field_json.h"
#include "gateway/methods/method_table.h"
#include "ledger/model/level.h"

#include <stdio.h>

/* {"$ref":"#/components/schemas/Amount"} or {"type":"string","enum":["credit","debit"]}, with a
 * description beside it. */
static void reference_write(struct json_writer *writer, const struct field_spec *spec)
{
    json_object_open(writer);
    if (spec->type == TYPE_CHOICE) {
        json_field_string(writer, "type", "string");
        json_key(writer, "enum");
        json_array_open(writer);
        for (uint32_t i = 0; i < field_choices_count(spec); i++) {
            json_string(writer, spec->choices[i]);
        }
        json_array_close(writer);
    } else {
        char path[64];
        (void)snprintf(path, sizeof path, "#/components/schemas/%s", field_json[spec->type].name);
        json_field_string(writer, "$ref", path);
    }
    json_field_string(writer, "description", spec->text);
    json_object_close(writer);
}

/* {"type":"object","properties":{...},"required":[...]} */
static void object_schema_write(struct json_writer *writer, const struct field_spec *specs,
                                uint32_t count, bool closed)
{
    json_object_open(writer);
    json_field_string(writer, "type", "object");
    json_key(writer, "properties");
    json_object_open(writer);
    for (uint32_t i = 0; i < count; i++) {
        json_key(writer, specs[i].name);
        reference_write(writer, &specs[i]);
    }
    json_object_close(writer);
    json_key(writer, "required");
    json_array_open(writer);
    for (uint32_t i = 0; i < count; i++) {
        if (specs[i].required) {
            json_string(writer, specs[i].name);
        }
    }
    json_array_close(writer);
    if (closed) {
        json_field_boolean(writer, "additionalProperties", false);
    }
    json_object_close(writer);
}

static void array_schema_write(struct json_writer *writer, const struct field_spec *specs,
                               uint32_t count, uint32_t items_max)
{
    json_object_open(writer);
    json_field_string(writer, "type", "array");
    json_field_unsigned(writer, "minItems", 1);
    json_field_unsigned(writer, "maxItems", items_max);
    json_key(writer, "items");
    object_schema_write(writer, specs, count, true);
    json_object_close(writer);
}

static void method_write(struct json_writer *writer, const struct method *method)
{
    json_object_open(writer);
    json_field_string(writer, "name", method->name);
    json_field_string(writer, "summary", method->summary);
    json_field_string(writer, "paramStructure", "by-name");
    json_key(writer, "params");
    json_array_open(writer);
    for (uint32_t i = 0; i < method->params_count; i++) {
        const struct field_spec *spec = &method->params[i];
        json_object_open(writer);
        json_field_string(writer, "name", spec->name);
        json_field_string(writer, "summary", spec->text);
        json_field_boolean(writer, "required", spec->required);
        json_key(writer, "schema");
        reference_write(writer, spec);
        json_object_close(writer);
    }
    json_array_close(writer);
    json_key(writer, "result");
    json_object_open(writer);
    json_field_string(writer, "name", "result");
    json_key(writer, "schema");
    object_schema_write(writer, method->results, method->results_count, false);
    json_object_close(writer);
    json_object_close(writer);
}

static void schemas_write(struct json_writer *writer)
{
    json_object_open(writer);
    const struct command_row *payment = command_row(COMMAND_PAYMENT);
    for (uint32_t i = 0; i < TYPE_COUNT; i++) {
        const struct field_json *type = &field_json[i];
        if (i == TYPE_LEGS) {
            json_key(writer, type->name);
            array_schema_write(writer, leg_fields, LEG_FIELDS, LEGS_MAX);
        } else if (i == TYPE_ITEMS) {
            json_key(writer, type->name);
            array_schema_write(writer, payment->fields, payment->fields_count, BATCH_ITEMS_MAX);
        } else if (type->schema != NULL) {
            json_key(writer, type->name);
            json_raw(writer, text_of(type->schema));
        }
    }
    json_object_close(writer);
}

static void errors_write(struct json_writer *writer)
{
    uint32_t count = 0;
    const struct code_info *infos = code_table(&count);
    json_object_open(writer);
    for (uint32_t i = 0; i < count; i++) {
        json_key(writer, infos[i].name);
        json_object_open(writer);
        json_field_signed(writer, "code", infos[i].rpc_number);
        json_field_string(writer, "message", infos[i].text);
        json_object_close(writer);
    }
    json_object_close(writer);
}

void discover_write(struct json_writer *writer)
{
    json_object_open(writer);
    json_field_string(writer, "openrpc", "1.2.6");
    json_key(writer, "info");
    json_object_open(writer);
    json_field_string(writer, "title", "payledger");
    json_field_string(writer, "version", PAYLEDGER_VERSION);
    json_field_unsigned(writer, "x-level", LEVEL_NEWEST);
    json_field_string(writer, "description",
                      "JSON-RPC 2.0 over WebSocket or POST at /v1. A closed cluster wants a key: "
                      "`Authorization: Bearer KEY`, or session.login");
    json_object_close(writer);
    json_key(writer, "methods");
    json_array_open(writer);
    for (uint32_t i = METHOD_FIRST; i < METHOD_COUNT; i++) {
        const struct method method = method_row((enum method_kind)i);
        method_write(writer, &method);
    }
    json_array_close(writer);
    json_key(writer, "components");
    json_object_open(writer);
    json_key(writer, "schemas");
    schemas_write(writer);
    json_key(writer, "errors");
    errors_write(writer);
    json_object_close(writer);
    json_object_close(writer);
}
