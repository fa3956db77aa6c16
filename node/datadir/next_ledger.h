/*
 * PATH.next: the ledger that is rebuilt from the journal of the ledger in PATH, to replace it. It
 * is committed piece by piece, so any process may continue it. Every failure leaves a sentence in
 * `error`, and the source as it was.
 */
#ifndef NODE_NEXT_LEDGER_H
#define NODE_NEXT_LEDGER_H

#include "ledger/archive/archive.h"

enum { NEXT_LEDGER_PATH_BYTES = PATH_BYTES_MAX + 64 };

struct next_ledger {
    /* Set by the caller. */
    const char *source_path;
    uint64_t map_bytes;
    uint64_t reserve_bytes; /* of the disk's free space, which the rebuild leaves alone */
    archive_rest rest;      /* may be NULL */
    void (*on_progress)(void *data, uint64_t seq, uint64_t last);
    void *data;

    char path[NEXT_LEDGER_PATH_BYTES];
    bool is_locked; /* then lock_fd is open */
    int lock_fd;
    struct ledger *ledger;
    uint64_t last;    /* the seq that next_ledger_follow is heading for */
    bool lacks_space; /* it stopped before the disk was full */
    char error[2 * NEXT_LEDGER_PATH_BYTES];
};

/* Estimates the size of `source` after a conversion, also on failure. It needs no lock.
 * STATUS_MAP_FULL, STATUS_FULL: the map or the disk is too small. */
enum status MUST_CHECK next_ledger_estimate(struct next_ledger *next, struct ledger *source,
                                            uint64_t *megabytes);

/* Locks the directory, and creates it if `creates`. STATUS_AGAIN: another process has the lock.
 * STATUS_NOT_FOUND, STATUS_IO. */
enum status MUST_CHECK next_ledger_lock(struct next_ledger *next, bool creates);

/*
 * Opens the work of an earlier run, and checks it for up to SCRUB_START_MS. STATUS_NOT_FOUND: there
 * is none, or it is corrupt. STATUS_FOREIGN: it has another store format. The errors of an open.
 */
enum status MUST_CHECK next_ledger_resume(struct next_ledger *next);

/* Discards the directory's content, and opens an empty ledger. */
enum status MUST_CHECK next_ledger_clear(struct next_ledger *next);

/*
 * Replays all that `source` has written, and compares the digests. If the records so far are from
 * another history, it starts over if `starts_over`. STATUS_CORRUPT, STATUS_FULL, STATUS_MAP_FULL
 * and other errors of writes.
 */
enum status MUST_CHECK next_ledger_follow(struct next_ledger *next, struct ledger *source,
                                          bool starts_over);

/* Stores the source's position `end`, and exchanges the two directories. No process may write the
 * source. The directory then holds the old ledger, so close it without `keeps`. */
enum status MUST_CHECK next_ledger_install(struct next_ledger *next, const struct position *end);

/* Whether a later run can use what there is after this failure. */
bool next_ledger_can_resume(const struct next_ledger *next, enum status status);

/* Releases the lock. Deletes the directory unless `keeps`, or another process has the lock. */
void next_ledger_close(struct next_ledger *next, bool keeps);

#endif
