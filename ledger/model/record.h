/*
 * The record codec, and parts of it for readers that need less, or more, than a whole record.
 */
#ifndef LEDGER_RECORD_H
#define LEDGER_RECORD_H

#include "ledger/model/entry.h"
#include "ledger/model/state.h"

/* A record of table payments, decoded. */
struct record {
    struct decision decision; /* sides as recorded */
    struct uuid id;           /* payments */
    struct text form;         /* entry form of the command */
};

void record_write(struct buffer *out, struct text form, const struct decision *decision);
/* STATUS_INVALID on any damage; *record is then undefined. */
enum status MUST_CHECK record_read(struct text bytes, uint64_t seq, struct record *record);

/* All but the sides (sides_count is 0), and the form unread. False on damage. */
bool record_head_read(struct reader *reader, uint64_t seq, struct decision *decision,
                      struct text *form);

/* The record together with its command. STATUS_INVALID on damage; both are then undefined. */
enum status MUST_CHECK record_read_full(struct text bytes, uint64_t seq, struct record *record,
                                        struct command *command);

/*
 * Completes a command that was read from a record's form: erased metadata becomes an empty text.
 * False if the record has a salt or hash but no metadata.
 */
bool record_metadata_take(const struct decision *decision, struct command *command);

/* Whether the record has erasable metadata that is not erased yet. */
bool record_is_readable(struct text record);

/*
 * The erased form of a readable record, written to `room`. Any other record, also one that is
 * corrupt before its legs, is returned unchanged. Two copies of a record are the same if their
 * erased forms are.
 */
struct text record_erased(struct text record, char room[RECORD_BYTES_MAX]);

/* Adds a record to a digest. Every digest covers the erased form, so an erasure changes none. */
void record_hash(struct hasher *hasher, struct text record);

/* Of the part that says where a payment was counted: a count, then a seq and legs for each. */
enum { COUNTED_BYTES_MAX = 2 + COVERS_MAX * (8 + 10) };

#endif
