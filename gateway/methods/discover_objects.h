/* The schemas of the objects in results and errors, as field tables for the OpenRPC document. */
#ifndef GATEWAY_DISCOVER_OBJECTS_H
#define GATEWAY_DISCOVER_OBJECTS_H

#include "ledger/model/form.h"

#define OBJECT(schema, ...) extern const struct field_spec schema[];
#include "gateway/methods/results.def"

struct named_schema {
    const char *name;                /* in components.schemas */
    const struct field_spec *fields; /* ends with a NULL name */
};

/* Ends with an entry whose name is NULL. */
extern const struct named_schema named_schemas[];

#endif
