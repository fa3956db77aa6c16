/*
 * What was at a moment. Each record has the balance after each of its entries and leads back to the
 * entry before it and to one further back (ledger/model/history.h), so nothing is kept for this: a
 * point becomes a seq by halving, since log time never goes back, and an account's newest payment
 * up to there says what it had.
 */
#ifndef LEDGER_PAST_H
#define LEDGER_PAST_H

#include "ledger/api/query.h"
#include "ledger/storage/store.h"

/* The ledger time of a record that exists. */
enum status MUST_CHECK past_time(struct store_txn *txn, uint64_t seq, int64_t *time_ns);

/* The newest seq that belongs to the state at the point. One that is yet to come is now. */
enum status MUST_CHECK past_seq(struct store_txn *txn, const struct position *position,
                                const struct point *point, uint64_t *seq);

/* How many accounts had been opened by then: numbers are given in the order of openings. */
enum status MUST_CHECK past_accounts(struct store_txn *txn, const struct position *position,
                                     uint64_t seq, uint64_t *count);

/* What a payment did to one account. */
struct visit {
    uint64_t seq;          /* 0: the account had no payment yet */
    uint64_t first, last;  /* its entries there; 0 */
    i128 posted;           /* after them */
    u128 held;             /* likewise */
    uint64_t previous_seq; /* the payment before; 0: none */
    uint64_t next_seq;     /* only from past_at_seq: the payment after; 0: none */
    uint32_t cost;         /* past_cost of the payment */
    uint64_t far_seq;      /* where the look-up jumps next; private */
};

/* What a record counts against LIST_RECORDS_MAX if it is only decoded, and no account is read. */
static inline uint32_t past_cost(const struct decision *decision)
{
    enum { SIDES_PER_LOOK = 16 };
    return 1 + decision->sides_count / SIDES_PER_LOOK;
}

/* Of a payment of the account. STATUS_NOT_FOUND where it is none, or has no part in it. */
enum status MUST_CHECK past_visit(struct store_txn *txn, uint64_t account, uint64_t seq,
                                  struct visit *visit);

/* The account's newest payment up to a seq. `looked` grows by the records that were read. */
enum status MUST_CHECK past_at_seq(struct store_txn *txn, const struct account *account,
                                   uint64_t seq, struct visit *visit, uint32_t *looked);
/* The payment with the account's entry of this number, which there is. */
enum status MUST_CHECK past_at_entry(struct store_txn *txn, const struct account *account,
                                     uint64_t number, struct visit *visit, uint32_t *looked);

#endif
