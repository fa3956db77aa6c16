#include "base/text/nearest.h"

#include <stdio.h>

static uint32_t least(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

/* The optimal string alignment distance. */
static uint32_t edit_distance(struct text a, struct text b)
{
    uint8_t edits[NEAREST_NAME_BYTES_MAX + 1][NEAREST_NAME_BYTES_MAX + 1] = {{0}};
    for (uint32_t i = 0; i <= a.size; i++) {
        for (uint32_t j = 0; j <= b.size; j++) {
            uint32_t best = i + j;
            if (i > 0 && j > 0) {
                best = least(least(edits[i - 1][j], edits[i][j - 1]) + 1,
                             edits[i - 1][j - 1] + (a.data[i - 1] == b.data[j - 1] ? 0U : 1U));
            }
            if (i > 1 && j > 1 && a.data[i - 1] == b.data[j - 2] &&
                a.data[i - 2] == b.data[j - 1]) {
                best = least(best, edits[i - 2][j - 2] + 1U);
            }
            edits[i][j] = (uint8_t)best;
        }
    }
    return edits[a.size][b.size];
}

void nearest_offer(struct nearest *nearest, const char *name)
{
    const struct text given = nearest->given;
    const struct text known = text_of(name);
    if (given.size > NEAREST_NAME_BYTES_MAX || known.size > NEAREST_NAME_BYTES_MAX) {
        return;
    }
    const uint32_t allowed = least((uint32_t)known.size / 3, NEAREST_EDITS_MAX);
    if (given.size > known.size + allowed || known.size > given.size + allowed) {
        return;
    }
    const uint32_t edits = edit_distance(given, known);
    if (edits <= allowed && (nearest->hint[0] == '\0' || edits < nearest->edits)) {
        nearest->edits = edits;
        (void)snprintf(nearest->hint, sizeof(nearest->hint), "; did you mean '%s'?", name);
    }
}
