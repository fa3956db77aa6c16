/*
 * Finds journal records that are in their erased form, although no metadata.erase names them. The
 * digest cannot show this, because it covers the erased form of every record.
 *
 * Such a record is not always a fault. Its erasure may come after the last record that was read, or
 * a restore to an earlier point may have dropped the erasure.
 */
#ifndef LEDGER_UNCOVERED_H
#define LEDGER_UNCOVERED_H

#include "ledger/archive/archive.h"

/* Zeroed: empty. It takes one bit for each record from the first erased one on. */
struct uncovered {
    struct buffer bits;
    uint64_t base; /* the seq of the first bit */
};

struct uncovered_found {
    uint64_t count;
    uint64_t first; /* the lowest seq; 0 if there is none */
};

/* Leaves it empty. */
void uncovered_close(struct uncovered *uncovered);

/* Both take records in the order of their seqs, and skip corrupt ones. */
void uncovered_add_piece(struct uncovered *uncovered, const struct archive_piece *piece);
enum status MUST_CHECK uncovered_add_ledger(struct uncovered *uncovered, struct ledger *ledger);

/* Forgets the erased records after this seq. */
void uncovered_trim(struct uncovered *uncovered, uint64_t seq);

struct uncovered_found uncovered_find(const struct uncovered *uncovered);

#endif
