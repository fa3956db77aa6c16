/* The JSON Schemas of the OpenRPC document, written from field tables. */
#ifndef GATEWAY_DISCOVER_SCHEMAS_H
#define GATEWAY_DISCOVER_SCHEMAS_H

#include "gateway/methods/method_table.h"

/* Writes the schema of one field, with its description. */
void schema_field_write(struct json_writer *writer, const struct field_spec *field);

/* Writes the schema of a method's result. Later versions may add members to a result. */
void schema_result_write(struct json_writer *writer, const struct method *method);

/* Writes the value of components.schemas: every named schema. */
void schemas_write(struct json_writer *writer);

#endif
