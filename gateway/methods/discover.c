/*
 * rpc.discover: the OpenRPC 1.2 document, made from the tables that the parsers use.
 */
#include "base/check.h"
#include "gateway/methods/discover_schemas.h"
#include "gateway/methods/method_table.h"
#include "gateway/methods/params.h"
#include "ledger/model/level.h"

/* True if a call may change the ledger or the cluster. */
static bool method_writes(enum method_kind kind)
{
    return method_executes(kind) || kind == METHOD_CLUSTER_ADD || kind == METHOD_CLUSTER_REMOVE ||
           kind == METHOD_CLUSTER_LEAD || kind == METHOD_CLUSTER_CLOCK;
}

/* The result member that holds the rows of a paged list; NULL for any other method. */
static const char *method_rows(const struct method *method)
{
    const char *rows = NULL;
    bool paged = false;
    for (uint32_t i = 0; i < method->results_count; i++) {
        const struct field_spec *member = &method->results[i];
        rows = member->type == TYPE_ARRAY ? member->name : rows;
        paged = paged || member->type == TYPE_CURSOR;
    }
    return paged ? rows : NULL;
}

static void params_write(struct json_writer *writer, enum method_kind kind,
                         const struct method *method, bool required)
{
    const struct command empty = {.kind = (enum command_kind)kind};
    for (uint32_t i = 0; i < method->params_count; i++) {
        const struct field_spec *spec = &method->params[i];
        if (required != (field_is_mandatory(spec) || field_needed(&empty, spec) != NULL)) {
            continue;
        }
        json_object_open(writer);
        json_field_string(writer, "name", spec->name);
        json_field_string(writer, "summary", spec->text);
        json_field_boolean(writer, "required", required);
        json_key(writer, "schema");
        schema_field_write(writer, spec);
        json_object_close(writer);
    }
}

static void method_write(struct json_writer *writer, enum method_kind kind)
{
    const struct method row = method_row(kind);
    const struct method *method = &row;
    const char *rows = method_rows(method);
    json_object_open(writer);
    json_field_string(writer, "name", method->name);
    json_field_string(writer, "summary", method->summary);
    json_field_string(writer, "paramStructure", "by-name");
    json_field_boolean(writer, "x-writes", method_writes(kind));
    if (rows != NULL) {
        json_field_string(writer, "x-rows", rows);
    }
    json_key(writer, "params");
    json_array_open(writer);
    params_write(writer, kind, method, true); /* OpenRPC wants the required ones first */
    params_write(writer, kind, method, false);
    json_array_close(writer);
    json_key(writer, "result");
    json_object_open(writer);
    json_field_string(writer, "name", "result");
    json_key(writer, "schema");
    schema_result_write(writer, method);
    json_object_close(writer);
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
                      "JSON-RPC 2.0 over WebSocket or POST at /v1. If the cluster requires "
                      "authentication, send `Authorization: Bearer KEY` or call session.login");
    json_object_close(writer);
    json_key(writer, "methods");
    json_array_open(writer);
    for (uint32_t i = METHOD_FIRST; i < METHOD_COUNT; i++) {
        method_write(writer, (enum method_kind)i);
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
