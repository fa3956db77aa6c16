/*
 * The types of fields as clients know them: their schema, their values in JSON and on the command
 * line. Behind ledger/model/form.h, which has their values in C and in the log.
 */
#ifndef GATEWAY_FIELD_JSON_H
#define GATEWAY_FIELD_JSON_H

#include "gateway/json/json.h"
#include "ledger/model/form.h"

struct fields;

struct field_json {
    const char *name;   /* in components.schemas of the OpenRPC document */
    const char *schema; /* NULL: written by code, or under the same name by another type */

    /* Of types that commands have. Reads a field that is present, see gateway/methods/fields.h. */
    void (*fill)(struct fields *fields, uint32_t index, void *value);
    void (*write)(struct json_writer *writer, const void *value);
    const char *option; /* what help calls such a value: "AMOUNT"; NULL: an option without one */
};

extern const struct field_json field_json[TYPE_COUNT];

/* The value of a command's field. */
void field_json_write(struct json_writer *writer, const struct field_spec *field,
                      const void *object);
/* What help calls the value of its option: "AMOUNT", "open|frozen|closed"; "": it takes none. */
void field_json_option(const struct field_spec *field, char *text, size_t size);

/* Writes the words of a TYPE_CHOICES value as an array. */
void choices_json_write(struct json_writer *writer, const char *const *choices, uint16_t set);

#endif
