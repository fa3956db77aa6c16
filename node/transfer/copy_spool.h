/*
 * Buffers a copy of the ledger in an unlinked file, between LMDB and a peer. LMDB holds one read
 * transaction while it writes the copy, and the ledger cannot reuse freed pages meanwhile. The
 * spool lets that transaction end at the speed of the local disk, however slow the peer is.
 *
 * The spool leaves the node's reserves alone. If the disk cannot hold the whole copy, the file
 * becomes a ring and LMDB waits for the peer. The spool aborts the copy when it has used up most of
 * the capacity that the map or the disk had above its reserve.
 */
#ifndef NODE_COPY_SPOOL_H
#define NODE_COPY_SPOOL_H

#include "ledger/ledger.h"

struct copy_spool;

struct copy_spool_options {
    const char *dir; /* on the ledger's disk; outlives the spool */
    uint64_t disk_reserve_bytes;
    uint64_t map_reserve_bytes;
};

/* Starts to copy the newest committed state, in two threads. STATUS_IO, STATUS_NO_MEMORY. */
enum status MUST_CHECK copy_spool_open(struct copy_spool **spool, struct ledger *ledger,
                                       const struct copy_spool_options *options);

/*
 * Waits for the next bytes; *size is 0 at the end of a complete copy. One thread. STATUS_LIMIT: the
 * copy was aborted to protect this node, and the log says why. STATUS_TIMEOUT: LMDB wrote nothing
 * for COPY_STALL_MS. Otherwise the errors of ledger_copy, and STATUS_IO.
 */
enum status MUST_CHECK copy_spool_read(struct copy_spool *spool, uint8_t *bytes, size_t size_max,
                                       size_t *size);

/* Ends the read transaction if it is still open, and frees the file. NULL is fine. */
void copy_spool_close(struct copy_spool *spool);

#endif
