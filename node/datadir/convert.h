/*
 * A ledger in another store format, older or newer, is made anew from its records: these and the
 * position are the same in all formats (docs/internals/formats.md). All failures leave a sentence
 * in `error`, and the ledger as it was.
 */
#ifndef NODE_CONVERT_H
#define NODE_CONVERT_H

#include "ledger/ledger.h"

struct remade {
    struct ledger *ledger;  /* open, as ledger_replay_all leaves it; the caller closes it */
    struct position source; /* of the one that it was made from */
};

/*
 * Makes the ledger of the directory `from` anew in the empty one `to`, and compares their digests.
 * STATUS_CORRUPT, STATUS_NEWER (its level), STATUS_IO, STATUS_FULL, STATUS_NO_MEMORY.
 */
enum status MUST_CHECK convert_remake(const char *from, const char *to, uint64_t map_bytes,
                                      struct remade *remade, char *error, size_t error_size);

/*
 * Brings the ledger in this directory, which nobody writes, into this program's format. It rebuilds
 * the ledger in PATH.next (next_ledger.h), continuing any earlier work, and exchanges the two. A
 * ledger that has this format is exchanged only if PATH.next is usable, and is never an error. A
 * ledger that does not open is left to its next user. Errors as above, and STATUS_AGAIN:
 * `payledgerd rebuild` is running.
 */
enum status MUST_CHECK convert_ledger(const char *path, uint64_t map_bytes, char *error,
                                      size_t error_size);

struct convert_watch {
    void (*on_format)(void *data, uint32_t format); /* before anything changes; may be NULL */
    void (*on_progress)(void *data, uint64_t seq, uint64_t last);
    void *data;
};

/* The same at a node's start. A failed conversion keeps PATH.next if a later run can use it. */
enum status MUST_CHECK convert_node_ledger(const char *path, uint64_t map_bytes,
                                           const struct convert_watch *watch, char *error,
                                           size_t error_size);

#endif
