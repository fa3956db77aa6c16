/*
 * Can a node run on this file system? The probe tries each operation that the node, raft and LMDB
 * depend on, some of which they first use after hours, and removes what it made.
 */
#ifndef NODE_FILE_SYSTEM_H
#define NODE_FILE_SYSTEM_H

#include "base/status.h"

#include <stddef.h>

enum file_system_result {
    FILE_SYSTEM_FINE, /* also where a full or failing disk prevents the probe: its users will say so
                       */
    FILE_SYSTEM_VOLATILE, /* it works, but its files are in memory */
    FILE_SYSTEM_LACKING   /* a feature is missing, or raft/ or ledger/ is a mount or a link */
};

/*
 * Probes the data directory, or the nearest directory above it that exists. `with_raft` adds raft's
 * own probe, which each start of raft runs anyway. `text` gets a sentence unless the result is
 * FILE_SYSTEM_FINE.
 */
enum file_system_result file_system_probe(const char *data, bool with_raft, char *text,
                                          size_t size);

/* Prints a warning if a link or a mount in the data directory would stop the node's next start. */
void file_system_layout_warn(const char *data);

/* True on tmpfs and ramfs. */
bool file_system_is_in_memory(const char *path);

#endif
