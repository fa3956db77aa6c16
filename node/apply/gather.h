/* Payments that come close to each other wait a moment and share a log entry. */
#ifndef NODE_GATHER_H
#define NODE_GATHER_H

#include <stdbool.h>
#include <stdint.h>

/* The last entry: when it was made, and how many commands waited then. Zeroed: none yet. */
struct gather {
    uint64_t entry_at_ns;
    uint64_t entry_commands;
    uint64_t missing, left_ns; /* during a wait: for how many more commands, and how long at most */
};

/*
 * Whether the `commands` that wait now should wait on; ask again when `missing` or `left_ns` says.
 * False: their entry is to be made now, and is noted as the last one.
 */
bool gather_waits(struct gather *gather, uint64_t now_ns, uint64_t commands);

#endif
