/*
 * The seqs of the records that name some accounts, in order, without reading the other records.
 * Each account has four sources: its history, its opening, and its rows in `account_events` by
 * number and by id. A record is under the id if no account had that id at the time.
 */
#ifndef LEDGER_TRAIL_H
#define LEDGER_TRAIL_H

#include "ledger/api/party.h"
#include "ledger/storage/store.h"

enum { TRAIL_ACCOUNTS_MAX = 16, TRAIL_AHEAD_MAX = 64, TRAIL_SOURCES = 4 };

struct trail_account {
    struct text id;
    struct account account;          /* number 0: there is none */
    uint64_t next[TRAIL_SOURCES];    /* 0: the source has ended */
    uint32_t ahead_count;            /* A history links only backwards, so it is read in pieces. */
    uint64_t ahead[TRAIL_AHEAD_MAX]; /* descending */
};

struct trail {
    struct store_txn *txn;
    bool forward;
    bool begun;
    uint32_t count;
    struct trail_account accounts[TRAIL_ACCOUNTS_MAX];
};

void trail_init(struct trail *trail, struct store_txn *txn, bool forward);
/* Before the first trail_next. The id is borrowed; number 0: no account has it. */
enum status MUST_CHECK trail_add(struct trail *trail, struct text id, uint64_t number);
/* The nearest seq beyond `from` in the trail's direction, or 0. After the first call, `from` is the
 * seq that the previous call gave. */
enum status MUST_CHECK trail_next(struct trail *trail, uint64_t from, uint64_t *seq);

#endif
