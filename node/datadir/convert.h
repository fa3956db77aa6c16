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
 * Brings the ledger in this directory, which nobody writes, into this program's format: made anew
 * beside it, and exchanged in one step. One that is so already is left alone, and one that can not
 * be opened at all: who opens it next says why. Errors as above.
 */
enum status MUST_CHECK convert_ledger(const char *path, uint64_t map_bytes, char *error,
                                      size_t error_size);

#endif
