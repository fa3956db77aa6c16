/*
 * Parts of the record codec (record_write and record_read are in ledger/storage/store.h) for
 * readers that need less, or more, than a whole record.
 */
#ifndef LEDGER_RECORD_H
#define LEDGER_RECORD_H

#include "ledger/storage/store.h"

/* All but the sides (sides_count is 0), and the form unread. False on damage. */
bool record_head_read(struct reader *reader, uint64_t seq, struct decision *decision,
                      struct text *form);

/* The record together with its command. STATUS_INVALID on damage; both are then undefined. */
enum status MUST_CHECK record_read_full(struct text bytes, uint64_t seq, struct record *record,
                                        struct command *command);

/* Of the part that says where a payment was counted: a count, then a seq and legs for each. */
enum { COUNTED_BYTES_MAX = 2 + COVERS_MAX * (8 + 10) };

#endif
