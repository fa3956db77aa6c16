/*
 * The table `account_dates`: the difference between an account's balance by effective time and its
 * balance by ledger time. docs/internals/storage.md explains the slots and tiers.
 *
 * Amounts and sums are credits minus debits, in two's complement. Rows never change: each continues
 * the sum of the row before it in its bucket, so one seek gives a bucket's sum at any seq.
 */
#ifndef LEDGER_DATES_H
#define LEDGER_DATES_H

#include "ledger/storage/store.h"

#define DATE_SLOT_NS ((int64_t)DATE_SLOT_SECONDS * 1000000000)

enum {
    DATE_TIERS = 3,
    DATE_KEY_BYTES = 8 + 3 + 8,                   /* at most */
    DATE_ROWS_MAX = 2 * LEGS_MAX * DATE_TIERS * 2 /* of one record */
};

/* DATE_GROUP_SLOTS. Only tests change it, and only before they create a store. */
extern uint32_t date_group_slots;

/* Names a row. A bucket is a slot in tier 0, and a group of buckets of the tier below otherwise. */
struct date_key {
    uint64_t account;
    uint8_t tier;
    uint32_t bucket;
    uint64_t seq;
};

/* A row that a record adds, with the amount by which it changes its bucket's sum. */
struct date_change {
    struct date_key key;
    struct u192 amount;
};

/* A place in the order of a statement. Seq 0 is the start of the slot. */
struct date_place {
    uint32_t slot;
    uint64_t seq;
};

static inline uint32_t date_slot(int64_t time_ns)
{
    return time_ns > 0 ? (uint32_t)(time_ns / DATE_SLOT_NS) : 0;
}

/* `time_ns` is the ledger time of the record that posted the payment. */
static inline int64_t payment_effective_ns(const struct payment *payment, int64_t time_ns)
{
    return payment->has_effective_at ? payment->effective_at_ns : time_ns;
}

static inline bool command_is_dated(const struct command *command)
{
    return command->kind == COMMAND_PAYMENT && command->payment.has_effective_at;
}

/* Did this record of the payment move its money? */
bool record_posts(const struct payment *payment, const struct decision *decision);

/* Lists the rows of a payment's record and returns their number. */
uint32_t dates_changes(const struct payment *payment, const struct decision *decision,
                       struct date_change changes[DATE_ROWS_MAX]);
/* Writes them. Call it once for each record of a dated payment. Errors go to the view. */
void dates_put(struct store_view *store, const struct payment *payment,
               const struct decision *decision);

/* The sum of the key's bucket, up to and including the key's seq. */
enum status MUST_CHECK dates_sum(struct store_txn *txn, const struct date_key *key,
                                 struct u192 *sum);
/* Moves the key to the next row of its account and tier. STATUS_NOT_FOUND if there is none. */
enum status MUST_CHECK dates_next(struct store_txn *txn, struct date_key *key);
/* The same for the previous row. */
enum status MUST_CHECK dates_previous(struct store_txn *txn, struct date_key *key);
/* The sum of all slots before `slot`, as of `seq`. Adds the number of seeks to *seeks. */
enum status MUST_CHECK dates_before(struct store_txn *txn, uint64_t account, uint32_t slot,
                                    uint64_t seq, struct u192 *sum, uint32_t *seeks);

/* The stored settings of period.set. */
enum status MUST_CHECK dates_period(struct store_txn *txn, struct period_settings *settings);

struct text date_key_write(const struct date_key *key, uint8_t bytes[DATE_KEY_BYTES]);
/* False if the size is wrong. */
bool date_key_read(struct text bytes, struct date_key *key);

#endif
