/*
 * The marker file `scrub`: when the last complete pass ended, and where the present one stands. It
 * is a hint. Without it, or if it is about another ledger file, the scrub begins again.
 */
#ifndef NODE_SCRUB_MARKER_H
#define NODE_SCRUB_MARKER_H

#include "ledger/scrub/scrub.h"

/* `dir_fd` is the data directory, and `ledger_path` the LMDB directory. A failure is ignored. */
void scrub_marker_write(int dir_fd, const char *ledger_path, struct scrub *scrub,
                        int64_t complete_ns);

/* Sets *complete_ns if the marker is about this ledger file. True: the scrub continues a pass. */
bool scrub_marker_read(int dir_fd, const char *ledger_path, struct scrub *scrub,
                       int64_t *complete_ns);

#endif
