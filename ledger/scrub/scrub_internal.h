/*
 * What the scrub's files share: scrub.c runs the pass, scrub_rows.c checks a row of each table.
 */
#ifndef LEDGER_SCRUB_INTERNAL_H
#define LEDGER_SCRUB_INTERNAL_H

#include "ledger/model/record.h"
#include "ledger/scrub/scrub.h"

/* What the accounts of a currency add up to. */
struct scrub_sum {
    struct u192 debits_posted, credits_posted, debits_held, credits_held;
    struct u192 open_holds;
    uint64_t accounts;
};

/*
 * What the rows say minus what the records say, both as of the beginning of the pass. Each is 0 at
 * its end. The last two find a stale row even after a later payment has updated it, because that
 * payment then links to an older record than it should.
 */
struct scrub_unmatched {
    uint64_t user_events; /* rows of the index by user */
    uint64_t entries;     /* of accounts */
    uint64_t followers;   /* the distances in seqs along each chain of linked payments, added up */
};

struct scrub {
    struct store *store;
    enum scrub_mode mode;
    struct store_txn *txn;
    uint32_t stage; /* 0: the counts, before the walk through the first table */
    struct store_walk walk;
    struct position begin;       /* as of the beginning of the pass */
    struct position now;         /* as of this transaction */
    uint64_t rows[TABLE_COUNT];  /* at the beginning of the pass */
    uint64_t owned[TABLE_COUNT]; /* that records say must be there (scrub_owns) */
    struct scrub_unmatched unmatched;
    uint64_t rows_all;
    uint64_t rows_checked;
    uint64_t table_rows;    /* of the table that is walked */
    uint64_t last_number;   /* there, where its keys are without gaps */
    uint64_t ids_counted;   /* rows of payment_ids that lead to a record of the beginning */
    struct scrub_sum *sums; /* by currency number; CURRENCIES_MAX + 1 */
    /* By account number: how many entries this pass has seen it have. That count never falls, so
     * only a later entry needs a look-up of the account. May be NULL. */
    uint64_t *entries;
    /* Likewise, in a pass in pieces: what the payer's row has counted (scrub_rules.c). */
    uint64_t *counted;
    const struct scrub_known *known; /* may be NULL */
    uint64_t passed_over;            /* contradictions of the present pass */
    bool contradicts;                /* the last STATUS_CORRUPT was one: */
    struct scrub_finding finding;
    enum table shown_table; /* where people look for it */
    size_t shown_size;
    char shown_key[KEY_BYTES_MAX];
    struct record record; /* scratch */
    struct command command;
};

static inline bool overdraft_is(const struct account *account, const struct overdraft *overdraft)
{
    return account->overdraft_kind == (uint8_t)overdraft->kind &&
           account->overdraft_limit == overdraft->limit;
}

/*
 * Of a command's scrub function: the record at seq has made a row of that table, or has it now.
 * Each row must be said once: the end of the pass compares their number.
 */
void scrub_owns(struct scrub *scrub, enum table table, uint64_t seq);

/* Makes `entries` and `counted` anew, with zeros for the accounts of `begin`. */
void scrub_entries_begin(struct scrub *scrub);
void scrub_entries_end(struct scrub *scrub);

/* The payment that this row leads to becomes `record` and `command`: one that took its id. */
enum status MUST_CHECK scrub_payment_at(struct scrub *scrub, const struct store_row *row,
                                        uint64_t seq);
/* Of the hold or wait that `record` began: is it in table due exactly if it should be? */
enum status MUST_CHECK scrub_is_due(struct scrub *scrub, const struct store_row *row, bool due);
/* Of a record of a payment that waited, in `record`; and of its row in table followed. */
enum status MUST_CHECK scrub_wait(struct scrub *scrub, const struct store_row *row);
enum status MUST_CHECK scrub_wait_row(struct scrub *scrub, const struct store_row *row,
                                      uint64_t seq, const struct followed *followed);
/* Of the hold in `record` and `command`: is it in table due, or has it ended? */
enum status MUST_CHECK scrub_hold(struct scrub *scrub, const struct store_row *row);
/* Of the posted payment in `record` and `command`, which follows another one: does that know it? */
enum status MUST_CHECK scrub_follower(struct scrub *scrub, const struct store_row *row);
/* Of a refund, or of the decision that ends its wait: the row of its hold, if it has one. */
enum status MUST_CHECK scrub_refund(struct scrub *scrub, const struct store_row *row);
/* Of the record in `record` and `command`: does it have its rows in the indexes by account? */
enum status MUST_CHECK scrub_events_indexed(struct scrub *scrub, const struct store_row *row,
                                            uint64_t seq);
enum status MUST_CHECK scrub_due_indexed(struct scrub *scrub, const struct store_row *row,
                                         int64_t ends_ns);
/* Of the payment in `record` and `command`: does it have its rows in account_dates? */
enum status MUST_CHECK scrub_dates_indexed(struct scrub *scrub, const struct store_row *row);
/* Of the payment in `record` and `command`: have the counters that it moved come so far? */
enum status MUST_CHECK scrub_counted(struct scrub *scrub, const struct store_row *row);

/* Of an account's row: its counters under rules. */
enum status MUST_CHECK scrub_payer(struct scrub *scrub, const struct store_row *row,
                                   uint64_t account);

/* Of the row of an expiring account; and of any account that `command` has opened. */
enum status MUST_CHECK scrub_expiring_account(struct scrub *scrub, const struct store_row *row,
                                              const struct account *account);
enum status MUST_CHECK scrub_credit_opened(struct scrub *scrub, const struct store_row *row,
                                           const struct account *account);

/* A contradiction, which a row of that table has; gives STATUS_CORRUPT. */
enum status scrub_damage(struct scrub *scrub, enum table table, struct text key, const char *what);
/* A contradiction of the row that is looked at. */
enum status scrub_wrong(struct scrub *scrub, const struct store_row *row, const char *what);
/* Of a row that this one leads to: that it is missing is damage of this one. */
enum status scrub_referred(struct scrub *scrub, const struct store_row *row, enum status status,
                           const char *what);
/* The same status, but STATUS_OK for a contradiction that is known. */
enum status scrub_passed(struct scrub *scrub, enum status status);
/* Checks the row of a key, as the walk through its table would. STATUS_NOT_FOUND. */
enum status MUST_CHECK scrub_row(struct scrub *scrub, enum table table, struct text key);

#endif
