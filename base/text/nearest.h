/*
 * Suggests the known name that is nearest to a mistyped one.
 */
#ifndef BASE_NEAREST_H
#define BASE_NEAREST_H

#include "base/bytes.h"

#include <stdint.h>

enum {
    NEAREST_NAME_BYTES_MAX = 32, /* longer names are never compared */
    NEAREST_EDITS_MAX = 3,
};

/* Set `given` and leave the rest zero, offer every known name, then print `hint`. */
struct nearest {
    struct text given;
    uint32_t edits;                         /* to the name in `hint` */
    char hint[NEAREST_NAME_BYTES_MAX + 24]; /* "; did you mean 'NAME'?", or "" if none is near */
};

/*
 * A name is near if it takes at most one edit for every three of its bytes, and at most
 * NEAREST_EDITS_MAX. An edit inserts, deletes or replaces a byte, or swaps two adjacent ones.
 * Of equally near names the first one wins.
 */
void nearest_offer(struct nearest *nearest, const char *name);

#endif
