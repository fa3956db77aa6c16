/*
 * A piece of a ledger's archive: all records from one seq to another, of whole entries, and the
 * digest that they lead to. Who has all pieces has the ledger, as it was after each entry
 * (replay.h). Its form is in docs/internals/formats.md.
 */
#ifndef LEDGER_ARCHIVE_H
#define LEDGER_ARCHIVE_H

#include "ledger/ledger.h"

/* A piece ends behind the entry by which it has so many. Who writes or reads one has it in memory.
 */
enum { ARCHIVE_PIECE_BYTES = 16 * 1024 * 1024 };
/* The records of that entry state both balances of each leg, so they can take about 30 times as
 * much as the entry in the Raft log. */
enum { ARCHIVE_PIECE_BYTES_MAX = ARCHIVE_PIECE_BYTES + 64 * ENTRY_BYTES_MAX };
enum { ARCHIVE_HEAD_BYTES = 64 };

struct archive_piece {
    struct digest cluster_id; /* whose ledger it is */
    uint32_t level;           /* what a program must know to read it */
    uint64_t first, last;
    struct digest digest; /* after the last */
    size_t bytes_enough;  /* for archive_write: in place of ARCHIVE_PIECE_BYTES, unless 0 */
    struct text records;  /* borrowed from what was read: a text each */
};

/* Between two short read transactions, which keep LMDB from using old pages again: so many bytes
 * were read in the last one. With 0, between two parts of other work. */
typedef void (*archive_rest)(void *data, size_t bytes);

/*
 * Appends the piece that begins at piece->first, behind one that leads to piece->digest, and ends
 * at `last` at the latest, where an entry ends. Sets the piece's level, last, digest and
 * records, which borrow from `out`. Any thread or process that has the ledger open. STATUS_CORRUPT,
 * STATUS_IO, STATUS_NO_MEMORY.
 */
enum status MUST_CHECK archive_write(struct ledger *ledger, struct archive_piece *piece,
                                     uint64_t last, archive_rest rest, void *data,
                                     struct buffer *out);

/* Writes a piece whose records are at hand into the empty buffer `out`. */
void archive_encode(const struct archive_piece *piece, struct buffer *out);

struct archive_start {
    struct digest cluster_id;
    uint32_t level;
    int64_t time_ns; /* of the first record */
};

/* Reads the head and the first record of a piece, without a checksum. False if they are malformed.
 */
bool archive_peek(struct text bytes, struct archive_start *start);

/* Is `part` the beginning of `piece`, in the same cluster? Erasures make no difference. */
bool archive_begins_with(const struct archive_piece *piece, const struct archive_piece *part);

/* STATUS_CORRUPT: something is missing or was changed; STATUS_NEWER: of a later program. */
enum status MUST_CHECK archive_read(struct text bytes, struct archive_piece *piece);

/* Do the pieces that begin with these bytes name different clusters? Checks nothing else. */
bool archive_heads_differ(const uint8_t one[ARCHIVE_HEAD_BYTES],
                          const uint8_t other[ARCHIVE_HEAD_BYTES]);

/* Drops the piece's records up to this seq. Possibly none is left. */
void archive_skip(struct archive_piece *piece, uint64_t seq);

/* Do its records lead from the digest before them to its own? STATUS_CORRUPT: they do not. */
enum status MUST_CHECK archive_verify(const struct archive_piece *piece,
                                      const struct digest *before);

/* The last seq of the entry whose first record the reader of piece.records is at, and its time; 0
 * on damage. */
uint64_t archive_entry(struct reader records, uint64_t first, int64_t *time_ns);

#endif
