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

/* Of the part that says where a payment was counted: a count, then a seq and legs for each. */
enum { COUNTED_BYTES_MAX = 2 + COVERS_MAX * (8 + 10) };

#endif
