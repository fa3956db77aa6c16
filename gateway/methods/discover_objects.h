/* The objects nested in results and errors, as field tables for the OpenRPC document. */
#ifndef GATEWAY_DISCOVER_OBJECTS_H
#define GATEWAY_DISCOVER_OBJECTS_H

#include "ledger/model/form.h"

struct schema_object {
    const char *name; /* in components.schemas */
    const struct field_spec *fields;
    uint32_t count;
};

/* Ends with an entry whose name is NULL. */
extern const struct schema_object schema_objects[];

#endif
