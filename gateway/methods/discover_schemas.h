/* The JSON Schemas of the OpenRPC document, written from field tables. */
#ifndef GATEWAY_DISCOVER_SCHEMAS_H
#define GATEWAY_DISCOVER_SCHEMAS_H

#include "gateway/json/json.h"
#include "ledger/model/form.h"

/* Writes the schema of one field, with its description. */
void schema_field_write(struct json_writer *writer, const struct field_spec *field);

/* Writes the schema of a result object. Later versions may add members to such an object. */
void schema_object_write(struct json_writer *writer, const struct field_spec *fields,
                         uint32_t count);

/* Writes the value of components.schemas: every named schema. */
void schemas_write(struct json_writer *writer);

#endif
