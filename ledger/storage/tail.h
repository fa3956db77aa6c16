/*
 * The newest records in memory, for readers on other threads: what was applied and perhaps is not
 * in the ledger's file yet. One thread adds, at the end of each entry; all may read. It is a ring:
 * who asks for what is gone, or not there yet, finds it in the file once that was written.
 */
#ifndef LEDGER_TAIL_H
#define LEDGER_TAIL_H

#include "ledger/model/types.h"

struct tail;

/*
 * Accounts, roughly: many numbers share a mark. With them a reader passes over the payments of
 * other accounts without decoding them. Zeroed: none.
 */
struct tail_marks {
    uint64_t bits[TAIL_MARKS / 64];
};

void tail_marks_add(struct tail_marks *marks, uint64_t account);

enum status MUST_CHECK tail_open(struct tail **tail);
/* NULL is fine. */
void tail_close(struct tail *tail);

/* ---- the thread that applies ---------------------------------------------------------------- */

/* Forgets everything; the next record has the seq behind this one, the next account the number. */
void tail_begin(struct tail *tail, uint64_t seq, uint64_t accounts_count);
/* The next record, and the next account. Nobody sees them before tail_tell. `debit` and `credit`:
 * numbers of the only two accounts that the record is about; 0: it may be about any. */
void tail_add(struct tail *tail, struct text record, uint64_t debit, uint64_t credit);
void tail_add_account(struct tail *tail, const struct account *account);
/* Notes the id of the payment at this seq, for tail_id_seq. */
void tail_add_id(struct tail *tail, const struct uuid *id, uint64_t seq);
/* The command at seq `erasure` has erased the metadata of `record`. */
void tail_erase(struct tail *tail, uint64_t record, uint64_t erasure);
/* Shows what was added since: it ends at this seq, and with so many accounts. */
void tail_tell(struct tail *tail, uint64_t seq, uint64_t accounts_count);

/* ---- any thread ----------------------------------------------------------------------------- */

/* The newest seq that was told. */
uint64_t tail_seq(const struct tail *tail);
/* No query shows an event after this seq, whether from here or from the file. At first: SEQ_MAX. */
void tail_confirm(struct tail *tail, uint64_t seq);
uint64_t tail_confirmed(const struct tail *tail);
/* The seq of the newest erasure; 0: none since the tail was opened. */
uint64_t tail_erasure_seq(const struct tail *tail);

/*
 * Whether a record after `after` may be erased, but still readable in the ring or in a file that
 * ends at `written`. The reader must then wait for the next commit.
 */
bool tail_awaits_erasure(const struct tail *tail, uint64_t after, uint64_t written);

/* Of the ring of records, as far as it was ever written to. */
uint64_t tail_bytes(struct tail *tail);

/*
 * Copies records from this seq on, each as a varint size and its bytes: at most so many bytes, but
 * one at least. Gives their number; 0: the first of them is not there.
 */
uint32_t tail_read(struct tail *tail, uint64_t seq, size_t bytes_max, struct buffer *out);

/* The first seq from this one on that may be about such an account, or is not there; at most
 * `last`. */
uint64_t tail_skip(struct tail *tail, uint64_t seq, uint64_t last, const struct tail_marks *marks);

/*
 * The newest seq that may have a payment with this id, or the one before `tried` unless that is 0.
 * It is only a hint, so compare the record's id. 0: there is no more.
 */
uint64_t tail_id_seq(const struct tail *tail, const struct uuid *id, uint64_t tried);

/* The id and the currency of an account that was opened lately. */
bool tail_account(struct tail *tail, uint64_t number, char id[ACCOUNT_ID_BYTES_MAX],
                  uint8_t *id_size, uint32_t *currency);

#endif
